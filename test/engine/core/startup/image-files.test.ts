// @module-tag docker
import { expect, onTestFinished, test } from 'vitest';
import { readFileIfUnchangedFromImage } from '../../../../src/core/docker/files/files';
import { ByHand } from '../../../fixtures/by-hand';

test('what a container has written is not taken for its image’s file, even behind a link', async () => {
  const hand = new ByHand();
  onTestFinished(() => hand.dispose());
  const id = await hand.run(
    'one',
    'redis:8.0',
    'sh',
    '-c',
    'ln -s /data /link; echo a > /link/r.conf; echo b > /tmp/r.conf',
  );
  await hand.docker('wait', id);
  const engine = await hand.monitor.connect();
  expect(await readFileIfUnchangedFromImage(engine, id, '/link/r.conf')).toBeUndefined();
  expect(await readFileIfUnchangedFromImage(engine, id, '/tmp/r.conf')).toBeUndefined();
  const own = await readFileIfUnchangedFromImage(engine, id, '/usr/local/bin/docker-entrypoint.sh');
  expect(own?.content.toString()).toMatch(/^#!/);
});
