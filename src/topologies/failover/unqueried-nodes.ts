import { isMasterAccordingToPeers } from '../../core/model/cluster-facts';
import { Failure, withNothingChanged } from '../../core/model/failure';
import { allSentinelViews } from '../../core/model/health/node-health';
import type { ClientListEntry } from '../../core/model/parse/client-list';
import { isMajority } from '../../core/model/sizes';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  findNodeAt,
  findNodeByName,
  hostOf,
  masterOf,
  observedRole,
  refusesOurPassword,
  topologyStructure,
} from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';

/** Stops an operation that needs replies from these nodes. @throws Failure if one of them refuses our password */
export function assertPasswordAccepted(nodes: readonly NodeSnapshot[]): void {
  const names = nodes.filter(refusesOurPassword).map(({ name }) => name);
  if (names.length > 0)
    throw new Failure(
      text('This operation depends on {0}, which cannot be queried without a password', names.join(', ')),
      {
        next: withNothingChanged(text('Use {0}, then try again.', userActionTitle('enterPassword'))),
        remedies: ['enterPassword'],
      },
    );
}

/**
 * Describes what a promotion risks because of nodes that run but cannot be queried: one may still be master, or have
 * newer data.
 * @throws Failure if a password is all that is missing
 */
export function describeUnreachableNodeRisks(snapshot: TopologySnapshot, replicaId: string): Text[] {
  const { shards } = topologyStructure(snapshot);
  const replica = findNodeByName(snapshot, replicaId);
  // Locked masters of other shards would count as lost, and be denied their vote.
  const hasMasterMajority = isMajority(shards.filter(({ master }) => master).length, shards.length);
  const affectedShards = shards.filter(
    ({ master, replicas }) => replicas.includes(replica) || (!master && !hasMasterMajority),
  );
  assertPasswordAccepted(affectedShards.flatMap(({ replicas }) => replicas));
  const oldMaster = masterOf(replica, snapshot);
  // We cannot kill a container that nobody lists. A cluster's master stops by itself once it is cut off.
  if (!oldMaster?.container && snapshot.shape !== 'cluster' && snapshot.unreachableMachines)
    return snapshot.unreachableMachines.map(({ name }) =>
      text(
        'The machine {0} cannot be asked. If the old master is on it, that may still be running, and any further writes that it accepts will be lost.',
        name,
      ),
    );
  return oldMaster && isMasterAccordingToPeers(oldMaster, snapshot)
    ? [
        text(
          '{0} is still running as master, and cannot be told to give up that role. Any further writes that it accepts will be lost.',
          oldMaster.name,
        ),
      ]
    : [];
}

/** Names the connected replicas that cannot be redirected. They lose nothing, because a replica passes writes on. */
export function unredirectedReplicaRemarks(snapshot: TopologySnapshot, masterId: string): Text[] {
  const { name, pollResult } = findNodeByName(snapshot, masterId);
  if (pollResult.kind !== 'data' || pollResult.replication.role !== 'master' || pollResult.cluster) return [];
  return pollResult.replication.replicas
    .flatMap(({ ip, port }) => findNodeAt(snapshot, ip, port) ?? [])
    .filter((replica) => refusesOurPassword(replica) || !replica.container)
    .map((replica) => text('{0} could not be reconfigured, so it still replicates {1}.', replica.name, name));
}

/** A sentinel as a data node sees it. */
export interface SentinelClientEntry {
  /** The beginning of its id. */
  readonly id: string;
  readonly host: string;
}

/** Sentinels ping every second. The connection of one that is frozen or cut off stays open. */
const MAX_IDLE_SECONDS = 5;

/** The live sentinels among a server's clients, by the names of their connections (sentinelSetClientName). */
export const findSentinelClients = (clients: readonly ClientListEntry[]): SentinelClientEntry[] =>
  clients.flatMap(({ name, host, idleSeconds }) => {
    const id = /^sentinel-([0-9a-f]{8})-cmd$/.exec(name)?.[1];
    return id && idleSeconds <= MAX_IDLE_SECONDS ? { id, host } : [];
  });

/**
 * The connected sentinels that would not learn of a new master. Those that we can ask are told, and if they are a
 * majority, they tell the peers that they know.
 */
export function findUnnotifiableSentinels(
  clients: readonly SentinelClientEntry[],
  snapshot: TopologySnapshot,
): SentinelClientEntry[] {
  const views = allSentinelViews(snapshot).map(({ view }) => view);
  const hasMajority = views.every(({ otherSentinels }) =>
    isMajority(views.length, otherSentinels.length + 1),
  );
  const isSentinelDown = (node: NodeSnapshot | undefined): boolean =>
    node?.container !== undefined &&
    node.intendedRole === 'sentinel' &&
    !observedRole(node) &&
    !refusesOurPassword(node);
  const informedIds = [
    ...snapshot.nodes.flatMap(({ pollResult }) => (pollResult.kind === 'sentinel' ? pollResult.myId : [])),
    ...views
      .flatMap(({ otherSentinels }) => otherSentinels)
      .flatMap(({ runId, ip, port }) =>
        hasMajority || isSentinelDown(findNodeAt(snapshot, ip, port)) ? runId : [],
      ),
  ];
  // Before Redis 6.2, a sentinel does not tell its id.
  const isMatchedByHostOnly = (node: NodeSnapshot): boolean =>
    isSentinelDown(node) || (node.pollResult.kind === 'sentinel' && node.pollResult.myId === '');
  const informedHosts = snapshot.nodes.filter(isMatchedByHostOnly).map(hostOf);
  return clients.filter(
    ({ id, host }) =>
      !informedIds.some((informedId) => informedId.startsWith(id)) && !informedHosts.includes(host),
  );
}
