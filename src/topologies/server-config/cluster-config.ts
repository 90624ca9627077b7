import { CLUSTER_BUS_PORT_OFFSET } from '../../core/model/cluster-facts';
import { lastDirectiveArgs, parseDirectives } from '../../core/model/config/directives';
import { serverSupports } from '../../core/model/images/server-capabilities';
import type { ServerVersion } from '../../core/model/images/server-version';
import { SLOT_COUNT, type SlotRange } from '../../core/model/slot-ranges';
import type { IntendedRole } from '../../core/model/snapshot';
import { type ClusterSpec, nodeCount } from '../../core/model/spec';

interface NewClusterNode extends Pick<NodesConfLine, 'address' | 'port'> {
  readonly shard: number | undefined;
  readonly role: IntendedRole;
}

/**
 * The lines of the nodes.conf that the members of a new cluster start with, in their order. Config epochs are distinct
 * (1 … masters).
 *
 * In a small cluster, a shard's last replica starts as its master, if it has one; the intended master starts as a replica
 * and takes over. The reason: a server that starts as master refuses writes for two seconds (CLUSTER_WRITABLE_DELAY,
 * cluster_legacy.c), but a replica that takes over does not. The detour halves the time it takes to create a small cluster.
 */
export function initialNodesConfLines(
  nodes: readonly NewClusterNode[],
  masterCount: number,
  randomId: () => string,
): NodesConfLine[] {
  const shards = splitSlotsEvenly(masterCount).map((range) => ({ shardId: randomId(), slots: [range] }));
  const nodesWithIds = nodes.map((member) => ({ ...member, id: randomId(), shard: member.shard ?? 0 }));
  return nodesWithIds.map(({ id, address, port, shard }, i) => {
    const { shardId = '', slots = [] } = shards[shard] ?? {};
    const shardNodes = nodesWithIds.filter((one) => one.shard === shard);
    const initialMaster = mastersStartAsReplicas(masterCount)
      ? shardNodes.at(-1)
      : shardNodes.find(({ role }) => role === 'master');
    const line = { id, address, port, shardId, epoch: shard + 1 };
    return initialMaster === nodesWithIds[i]
      ? { ...line, slots }
      : { ...line, slots: [], masterId: initialMaster?.id ?? '-' };
  });
}

export interface NodesConfLine {
  readonly id: string;
  readonly address: string;
  readonly port: number;
  readonly shardId: string;
  /** Replicas only. */
  readonly masterId?: string;
  readonly epoch: number;
  readonly slots: readonly SlotRange[];
}

/**
 * A complete nodes.conf: all members, slots and links are known from the start, so nodes need neither CLUSTER MEET nor
 * gossip to find each other. From 7.2 on, each line contains the shard id, which must match within a shard or the
 * server rejects the file, and the TLS port separately from the plain one. Before 7.2 there is one port, the one the
 * bus uses.
 */
export function nodesConfText(
  lines: readonly NodesConfLine[],
  myId: string,
  server: ServerVersion,
  tls: boolean,
): string {
  const hasAuxFields = serverSupports(server, 'nodesConfAuxFields');
  const textLines = lines.map((line) => {
    const aux = hasAuxFields ? `,,tls-port=${tls ? line.port : 0},shard-id=${line.shardId}` : '';
    const port = hasAuxFields && tls ? 0 : line.port;
    return [
      line.id,
      `${line.address}:${port}@${line.port + CLUSTER_BUS_PORT_OFFSET}${aux}`,
      `${line.id === myId ? 'myself,' : ''}${line.masterId === undefined ? 'master' : 'slave'}`,
      line.masterId ?? '-',
      '0',
      '0',
      String(line.epoch),
      'connected',
      ...line.slots.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`)),
    ].join(' ');
  });
  const epoch = Math.max(...lines.map((line) => line.epoch));
  return `${textLines.join('\n')}\nvars currentEpoch ${epoch} lastVoteEpoch 0\n`;
}

/** With more masters than this, taking over one after another would take longer than it saves. */
const MAX_MASTERS_FOR_TAKEOVER = 8;

/**
 * Whether the intended masters start as replicas and take over their shards, which saves two seconds (see
 * `initialNodesConfLines`). Only in small clusters: if a server learns that a node was a replica only after learning that it
 * is now master, it makes the two each other's replica and follows the cycle forever (Redis 7.2 to 8.0; valkey#1015,
 * valkey#609). That takes messages that overtake each other, which happens with many nodes on few cores.
 */
export const mastersStartAsReplicas = (masterCount: number): boolean =>
  masterCount <= MAX_MASTERS_FOR_TAKEOVER;

/**
 * Node timeout while a cluster is being formed, in ms. Role changes reach the other nodes within half of it. Every node
 * pings every other twice within it, so the timeout grows with the number of nodes, and in large clusters with its
 * square, which limits pings to 1,500 a second overall. With 2.5 s, the pings of 100 nodes kept two cores so busy that
 * some nodes never answered us. It is doubled for TLS: links must be up within half of it, which is short for
 * handshakes between all nodes on a busy machine.
 */
function formingNodeTimeoutMs(spec: ClusterSpec): number {
  const nodes = nodeCount(spec);
  return Math.max(300, nodes * 25, Math.round(1.3 * nodes ** 2)) * (spec.tls ? 2 : 1);
}

/**
 * Configuration lines for the time while the cluster is being formed. With such a short timeout, replicas would start
 * elections for masters that have not even started, so failover is off.
 */
export const clusterFormationConfigLines = (spec: ClusterSpec): string[] => [
  `cluster-node-timeout ${formingNodeTimeoutMs(spec)}`,
  'cluster-replica-no-failover yes',
];

/** Applies the settings the spec asks for once the cluster is formed. */
export const commandsAfterClusterFormation = (spec: ClusterSpec): string[][] => [
  ['CONFIG', 'SET', 'cluster-node-timeout', String(spec.nodeTimeoutMs)],
  ['CONFIG', 'SET', 'cluster-replica-no-failover', configuredNoFailover(spec.extraConfig) ?? 'no'],
  ['CONFIG', 'REWRITE'],
];

/**
 * The value in the user's own lines, taken as it is, because servers add new values, such as `if-empty` in Valkey 9.2.
 */
const configuredNoFailover = (lines: readonly string[]): string | undefined =>
  lastDirectiveArgs('cluster-replica-no-failover', parseDirectives(lines.join('\n')))?.[0];

/**
 * Splits the slots among masters into contiguous, even ranges, exactly as `redis-cli --cluster create` does
 * (redis-cli.c, clusterManagerCommandCreate): 3 masters get 0-5460, 5461-10922, 10923-16383.
 */
export function splitSlotsEvenly(masterCount: number): SlotRange[] {
  const slotsPerMaster = SLOT_COUNT / masterCount;
  const ranges: SlotRange[] = [];
  let first = 0;
  let cursor = 0;
  for (let i = 0; i < masterCount; i++) {
    const last = i === masterCount - 1 ? SLOT_COUNT - 1 : Math.round(cursor + slotsPerMaster - 1);
    ranges.push([first, Math.max(first, last)]);
    first = last + 1;
    cursor += slotsPerMaster;
  }
  return ranges;
}
