// @module-tag release
// @module-tag docker
import { afterAll, beforeAll, expect, test } from 'vitest';
import { cli } from '../../../fixtures/command-line';
import { copyImage } from '../../../lab/engines/docker-at';
import { STALE_MIRROR, startWithStaleMirror } from '../../../lab/engines/stale-mirror';

let engine: Awaited<ReturnType<typeof startWithStaleMirror>>;
beforeAll(async () => {
  engine = await startWithStaleMirror();
  await copyImage('redis:7.0', engine.host);
}, 600_000);
afterAll(() => engine?.dispose(), 60_000);

test.each([404, 403, 0])(
  'a mirror that answers %i is named, with the prefix and the image that is there',
  { timeout: 200_000 },
  async (status) => {
    engine.answerWith(status);
    const { code, stderr } = await cli('up', 'first', '--engine', engine.host);
    expect(code).toBe(1);
    expect(stderr).toContain(`The engine pulls through ${STALE_MIRROR}`);
    expect(stderr).toContain('--registry-prefix');
    expect(stderr).toContain('has already: redis:7.0');
    expect(stderr).not.toMatch(/Check the name|docker login|is running/);
  },
);
