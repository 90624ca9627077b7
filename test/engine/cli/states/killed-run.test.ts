// @module-tag release
// @module-tag linux
import { join } from 'node:path';
import { aroundAll, describe } from 'vitest';
import { useBuiltInEngine } from '../../../lab/built-in-engine';
import { ensureImages } from '../../../lab/images';
import { withLock } from '../../../lab/lock';
import { cacheDir } from '../../../lab/paths';
import { requireRoot } from '../../../lab/unavailable';
import { checkState } from './check-state';
import { IMAGE } from './subject';

// Any run removes what killed runs have left on its engine, also a run of another test file.
aroundAll(async (runTests) => {
  requireRoot();
  await withLock('states-engine', async () => {
    const engine = await useBuiltInEngine(join(cacheDir, 'states-engine'));
    try {
      await ensureImages([IMAGE], () => {});
      await runTests();
    } finally {
      await engine.stop();
    }
  });
});

describe('left by a killed run', () => checkState('left by a killed run'));
