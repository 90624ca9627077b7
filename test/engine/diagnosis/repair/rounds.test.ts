// @module-tag release
import { afterAll, expect, test } from 'vitest';
import { observedRole } from '../../../../src/core/model/topology';
import { succeed } from '../../../fixtures/command-line';
import { Fixture } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

test('one run gives masterauth to all replicas together, and then to the masters, which turn out to lack it too', async () => {
  const t = await fixture.create(
    await fixture.spec('cluster', 'redis:8.0', { replicasPerMaster: 1, auth: 'password' }),
    { password: 'a secret' },
  );
  const { nodes } = await fixture.monitor.queryNodesOrThrow(t.id);
  const replicas = nodes.filter((node) => observedRole(node) === 'replica');
  for (const node of nodes) await fixture.run(node, 'CONFIG', 'SET', 'masterauth', '');
  for (const node of replicas) await fixture.run(node, 'CLIENT', 'KILL', 'TYPE', 'master');

  const { resolved, summary, repaired } = JSON.parse(await succeed('repair', t.name, '--yes', '--json'));
  expect([resolved, repaired.length]).toEqual([true, 4]);
  expect(summary).toMatch(/^Corrected the login of \S+, \S+, \S+\. Corrected the login of \S+, \S+, \S+$/);
  for (const node of nodes) expect(await fixture.run(node, 'CONFIG', 'GET', 'masterauth')).not.toContain('');
});
