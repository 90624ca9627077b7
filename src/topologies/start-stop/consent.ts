import { inspectContainer } from '../../core/docker/containers/containers';
import { writeTakeDownRecord } from '../../core/docker/records/take-down-records';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { containerOf } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { examine } from './newest-copy/read-member';

/** Records that the user has given up what only this node has, so that its next start does not ask again. @throws Failure */
export async function recordConsent(
  monitor: NodeControl,
  topology: TopologySnapshot,
  node: NodeSnapshot,
): Promise<void> {
  const engine = await monitor.connect();
  const { State } = await inspectContainer(engine, containerOf(node).id);
  await writeTakeDownRecord(engine, topology, {
    kind: 'consent',
    topology: topology.id,
    node: node.id,
    container: containerOf(node).id,
    startedAt: State.StartedAt,
    files: State.Running ? undefined : (await examine(monitor, topology, node)).listed,
  });
}
