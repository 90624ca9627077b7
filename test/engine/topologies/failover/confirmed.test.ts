import { afterAll, expect, test } from 'vitest';
import { failOverTool } from '../../../../src/api/changing-tools';
import { observedRole } from '../../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../../src/features';
import { failOver } from '../../../../src/topologies/failover/failover';
import { Fixture, node, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

test('a failover that was confirmed does not demote the chosen replica if that has become master since', async () => {
  const app = createHeadlessApplication(fixture.monitor, 'a window', '1.0.0');
  const shown = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 2 }));
  const chosen = node(shown, (n) => observedRole(n) === 'replica');
  const input = { topology: shown.name, node: chosen.name };
  await failOverTool.confirm?.(app, input);
  await failOver(app, shown, chosen.id, work());

  const changed = 'The topology has changed since the plan was shown';
  await expect(failOver(app, shown, chosen.id, work())).rejects.toThrow(changed);
  await expect(
    failOverTool.invoke(app, input, { operation: work(), resolveKeyConflict: async () => 'leave' }),
  ).rejects.toThrow(changed);
  const now = await fixture.monitor.queryNodes(shown.id);
  expect(now?.nodes.filter((n) => observedRole(n) === 'master').map(({ id }) => id)).toEqual([chosen.id]);
});
