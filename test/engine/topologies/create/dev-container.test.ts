// @module-tag release
// @module-tag docker
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import { Fixture } from '../../../fixtures/fixture';
import { projectDir } from '../../../lab/paths';
import { run } from '../../../lab/run';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

/**
 * A dev container has the host's engine socket and a network of its own, in which neither the published ports nor the
 * containers' addresses lead anywhere. This one also has the host's files, to run the same program.
 */
test('a topology can be created from inside another container', async () => {
  const IMAGE = 'redis:7.0';
  const { host } = (await fixture.engine()).endpoint;
  const spec = await fixture.spec('replication', IMAGE);
  const container = ['--rm', '--user', '0', '-v', '/:/host', '-e', `DOCKER_HOST=${host}`];
  const inside = ['--entrypoint', 'chroot', IMAGE, '/host', 'sh', '-c', 'cd "$0" && exec "$@"', projectDir];
  const script = join(__dirname, 'create-until-killed.ts');
  const create = [process.execPath, '--import', 'tsx', script, JSON.stringify(spec)];
  await run('docker', ['run', ...container, ...inside, ...create], { timeoutMs: 80_000 });

  await fixture.monitor.refresh();
  const made = fixture.monitor.store.topologies.find(({ name }) => name === spec.name);
  if (made) fixture.adopt(made.id);
  expect(made?.state).toBe('complete');
  expect(made && topologyHealth(made).level).toBe('ok');
});
