import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { observedRole } from '../../../core/model/topology';
import type { TopologyReader } from '../../../core/monitor/roles';
import type { NodeConnection } from '../../../core/redis/connection';
import { nodeRef, replicaOfCommand } from '../../failover/failover-plan';

/**
 * Gives a restarted server the role that it had. It starts with the role in its command or file, which may be from
 * before a failover.
 * @param before the topology before the restart
 * @param role the server's reply to ROLE
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function restoreRole(
  monitor: TopologyReader,
  before: TopologySnapshot,
  node: NodeSnapshot,
  connection: NodeConnection,
  role: unknown,
): Promise<void> {
  if (node.answer.kind !== 'data' || node.answer.cluster || !Array.isArray(role)) return;
  const was = node.answer.replication;
  const [is, host, port] = role;
  const wasFollowing =
    was.role === 'replica' &&
    replicaOfCommand({ ...nodeRef(node), ip: was.masterHost, port: was.masterPort });
  if (is === 'master') return wasFollowing ? void (await connection.run(wasFollowing)) : undefined;
  if (was.role === 'replica' && host === was.masterHost && Number(port) === was.masterPort) return;
  // After a failover, the sentinels decide whom it follows.
  if (await hasNewMaster(monitor, before)) return;
  await connection.run(wasFollowing || ['REPLICAOF', 'NO', 'ONE']);
}

async function hasNewMaster(monitor: TopologyReader, before: TopologySnapshot): Promise<boolean> {
  const mastersOf = ({ nodes }: TopologySnapshot): string[] =>
    nodes.filter((node) => observedRole(node) === 'master').map(({ name }) => name);
  const known = mastersOf(before);
  return mastersOf(await monitor.query(before.id)).some((name) => !known.includes(name));
}
