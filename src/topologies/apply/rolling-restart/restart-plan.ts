import type { ConfigChange } from '../../../core/model/config/edit';
import { sentinelViews } from '../../../core/model/health/node-health';
import { namesOf } from '../../../core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { render, type Text, text } from '../../../core/model/text';
import { isReached, observedRole, topologyStructure } from '../../../core/model/topology';
import { distinctBy } from '../../../core/model/util/collections';
import { successorIn } from '../../failover/plan-failover';
import type { Values } from '../settings';

/** What is different about the nodes after a rolling restart. */
export interface NodeChange {
  readonly image?: string | undefined;
  /** For data nodes only. */
  readonly config?: ConfigChange | undefined;
}

/** The result of trying a change on temporary servers. */
export interface RestartCheck {
  /** Whether the old image reads what the new one writes; undefined if the image stays, or nothing could be tried. */
  readonly wayBack: boolean | undefined;
  /** The consequences that the trials have shown. */
  readonly notes: readonly Text[];
  /** What was tried, and what that did to the nodes. Only of interest before the change. */
  readonly tried?: readonly Text[];
  /** What a server reports for the changed directives; undefined if nothing could be tried yet. */
  readonly settings?: Values;
}

/** Each shard and each step has its notes, and many say the same. */
export const distinctTexts = (notes: readonly Text[]): Text[] => distinctBy(notes, render);

/** Podman lists images with their registry and tag. */
const shortImage = (image: string): string =>
  image.replace(/^(docker\.io\/|localhost\/)?(library\/)?/, '').replace(/:latest$/, '');

export const needsImage = ({ container }: NodeSnapshot, { image }: NodeChange): boolean =>
  image !== undefined && container !== undefined && shortImage(container.image) !== shortImage(image);

export const isDataNode = ({ intended }: NodeSnapshot): boolean => intended !== 'sentinel';

/** The nodes that may have to restart. A snapshot does not tell which ones have the configuration already. */
export const pendingNodes = ({ nodes }: TopologySnapshot, change: NodeChange): NodeSnapshot[] =>
  nodes.filter((node) => needsImage(node, change) || (change.config !== undefined && isDataNode(node)));

export const stoppedNodes = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ container }) => container?.state === 'exited');

export const loneMasters = (topology: TopologySnapshot): NodeSnapshot[] =>
  topologyStructure(topology).shards.flatMap(({ master, replicas }) =>
    master && replicas.length === 0 ? [master] : [],
  );

export type RestartStep =
  | { readonly kind: 'restart'; readonly node: NodeSnapshot }
  | { readonly kind: 'failover'; readonly node: NodeSnapshot; readonly to: NodeSnapshot };

/**
 * Replicas come first, because a new server reads what an old master sends, but not the reverse. That also makes a master
 * that was just failed over the next to restart.
 * @param pending ids of the nodes that lack the change
 */
export function nextStep(topology: TopologySnapshot, pending: ReadonlySet<string>): RestartStep | undefined {
  const [node] = ['replica', 'master', 'sentinel'].flatMap((role) =>
    topology.nodes.filter((one) => pending.has(one.id) && observedRole(one) === role),
  );
  if (!node) return undefined;
  const shard = topologyStructure(topology).shards.find(({ master }) => master?.id === node.id);
  const to = shard && (successorIn(shard, topology)?.node ?? shard.replicas[0]);
  return to ? { kind: 'failover', node, to } : { kind: 'restart', node };
}

/**
 * Why no node may be taken away now; undefined if one may.
 * @param pending ids of the nodes that lack the change. These may be unable to follow a master that has it
 */
export function unsettled(topology: TopologySnapshot, pending: ReadonlySet<string>): string | undefined {
  const { shards } = topologyStructure(topology);
  const excused = shards.flatMap(({ master, replicas }) =>
    master && !pending.has(master.id) ? replicas.filter(({ id }) => pending.has(id)) : [],
  );
  // A node that does not respond comes first: it is the cause of what the others report.
  for (const node of [...topology.nodes.filter((one) => !observedRole(one)), ...topology.nodes]) {
    const { name, answer, container } = node;
    if (answer.kind === 'unreachable') return `${name}: ${answer.cause}`;
    if (!observedRole(node)) return `${name}: ${container?.status}`;
    if (answer.kind !== 'data') continue;
    const { replication, cluster, server } = answer;
    if (server.loading) return `${name}: loading:1`;
    if (replication.role === 'replica' && replication.link === 'down' && !excused.includes(node))
      return `${name}: master_link_status:down`;
    if (cluster?.state === 'fail') return `${name}: cluster_state:fail`;
    const away = cluster?.peers.find((peer) => peer.id !== cluster.myId && !isReached(peer));
    if (away) return `${name} does not reach ${away.ip}:${away.port}`;
  }
  if (shards.some(({ master }) => !master)) return 'a master is missing';
  if (topology.shape !== 'cluster' && shards.length > 1) return `${shards.length} masters`;
  const ports = topology.nodes.map(({ port }) => port);
  for (const { node, view } of sentinelViews(topology)) {
    if (view.flags.join() !== 'master') return `${node}: ${view.flags.join()}`;
    const away = [...view.replicas, ...view.otherSentinels].find(
      ({ port, flags }) =>
        ports.includes(port) && (flags.includes('s_down') || flags.includes('disconnected')),
    );
    if (away) return `${node} does not reach ${away.ip}:${away.port}`;
  }
  return undefined;
}

/** The order of a rolling restart, and what clients will notice. */
export function describeRestart(topology: TopologySnapshot, change: NodeChange): Text[] {
  const pending = pendingNodes(topology, change);
  const lone = loneMasters(topology);
  const masters = pending.filter((node) => observedRole(node) === 'master');
  const stopped = namesOf(stoppedNodes(topology));
  const replicas = namesOf(pending.filter((node) => isDataNode(node) && !masters.includes(node)));
  const replaced = namesOf(masters.filter((node) => !lone.includes(node)));
  const alone = namesOf(masters.filter((node) => lone.includes(node)));
  const sentinels = namesOf(pending.filter((node) => !isDataNode(node)));
  return [
    stopped && text('Stopped nodes are started first: {0}.', stopped),
    replicas && text('Replicas restart one at a time, and their clients have to reconnect: {0}.', replicas),
    replaced &&
      text(
        'Masters fail over, then restart as replicas: {0}. Writes pause briefly, and clients have to find the new master.',
        replaced,
      ),
    alone &&
      text('Masters without a replica keep their data, but are unavailable while they restart: {0}.', alone),
    sentinels && text('Sentinels restart one at a time: {0}.', sentinels),
  ].filter((line) => line !== '');
}
