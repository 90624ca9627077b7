import { afterAll, expect, test } from 'vitest';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { observedRole } from '../../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../../src/features';
import { runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { killNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { Fixture, node, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
const app = createHeadlessApplication(fixture.monitor, 'shop', '1.1.0');
afterAll(() => fixture.dispose());

test('what happened to one topology is not in the activity of another that was started with it', {
  tags: ['core'],
}, async () => {
  const create = async () => fixture.create(await fixture.spec('replication', 'redis:8.8', { replicas: 1 }));
  const role = (t: TopologySnapshot, wanted: string) => node(t, (n) => observedRole(n) === wanted);
  const [split, sound] = [await create(), await create()];
  const [old, replica] = [role(split, 'master'), role(sound, 'replica')];
  await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id, replica.id]);
  await fixture.run(role(split, 'replica'), 'REPLICAOF', 'NO', 'ONE');
  const chosen = [
    { node: old, topology: split },
    { node: replica, topology: sound },
  ];
  expect(await runNodeAction(app, 'start', chosen, work())).toHaveLength(1);
  const told = ({ id }: TopologySnapshot) =>
    app.activity.latestEntries(id, 20).flatMap(({ what, severity }) => {
      const entry = render(what);
      return entry.startsWith('Started') ? [[severity, entry]] : [];
    });
  expect(told(split)).toEqual([['warning', expect.stringContaining('is now a second master')]]);
  expect(told(sound)).toEqual([['info', `Started ${replica.name}`]]);
});
