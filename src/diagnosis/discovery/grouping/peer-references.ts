import type { SentinelView } from '../../../core/model/snapshot';
import type { NodeReply } from './server-observation';

/** How one node refers to another. */
export interface PeerReference {
  readonly kind: 'master' | 'replica' | 'sentinel' | 'peer';
  /** The cluster node id, sentinel id, or run id. Empty if only the address is known. */
  readonly id: string;
  readonly ip: string;
  readonly port: number;
  /** The host name that a cluster node announces beside its address. */
  readonly hostname?: string | undefined;
  /**
   * Set for a replica's master while their link is up. Both then have the same replication id, which no other master
   * has.
   */
  readonly replicationId?: string | undefined;
  /** The mentioning node considers it down, so another server may have its address by now. */
  readonly gone?: boolean;
  /** For a master: the mentioning node is connected to it, so the address is right, even if it leads outside the engine. */
  readonly connected?: boolean;
  /** For a sentinel's master: the name under which it is monitored. */
  readonly name?: string;
}

/** What a sentinel reports about one of its masters. */
interface SentinelMentions {
  readonly name: string;
  readonly data: readonly [master: PeerReference, ...replicas: PeerReference[]];
  readonly sentinels: readonly PeerReference[];
}

/** The peers that a data node mentions. */
export function peerReferencesIn(pollResult: NodeReply): PeerReference[] {
  if (pollResult.kind === 'sentinel') return [];
  const { cluster, replication } = pollResult;
  if (cluster)
    return cluster.peers
      .filter(
        ({ id, ip, flags }) =>
          id !== cluster.myId && ip !== '' && !UNLOCATABLE_FLAGS.some((f) => flags.includes(f)),
      )
      .map(({ id, ip, port, hostname }) => ({ kind: 'peer', id, ip, port, hostname }));
  const replicas = (replication.replicas ?? []).map(
    ({ ip, port }): PeerReference => ({ kind: 'replica', id: '', ip, port }),
  );
  if (replication.role === 'master') return replicas;
  const { masterHost: ip, masterPort: port, linkStatus: link, replicationId, syncInProgress } = replication;
  const isConnected = link === 'up' || syncInProgress;
  return [
    {
      kind: 'master',
      id: '',
      ip,
      port,
      connected: isConnected,
      replicationId: link === 'up' ? replicationId : undefined,
    },
    ...replicas,
  ];
}

/** Flags of CLUSTER NODES entries that cannot be located: the node has not joined yet, or its address is unknown. */
const UNLOCATABLE_FLAGS = ['handshake', 'noaddr'];

/** The peers that a sentinel mentions, for each master it monitors. */
export function sentinelMentionsIn(pollResult: NodeReply): SentinelMentions[] {
  if (pollResult.kind !== 'sentinel') return [];
  const toReferences = (
    kind: PeerReference['kind'],
    peers: SentinelView['replicas' | 'otherSentinels'],
  ): PeerReference[] =>
    peers.map(({ runId: id, ip, port, flags }) => ({ kind, id, ip, port, gone: flags.includes('s_down') }));
  return pollResult.masterViews.map((view) => ({
    name: view.masterName,
    data: [
      {
        kind: 'master',
        name: view.masterName,
        id: view.masterRunId ?? '',
        ip: view.masterIp,
        port: view.masterPort,
        gone: view.flags.includes('s_down'),
        connected: !view.flags.includes('s_down') && !view.flags.includes('disconnected'),
      },
      ...toReferences('replica', view.replicas),
    ],
    sentinels: toReferences('sentinel', view.otherSentinels),
  }));
}

/**
 * A key that changes only when a poll result shows another server, other peers, slots or another role, or its first
 * keys, which is when servers must be grouped again.
 */
export function groupingKeyOf(pollResult: NodeReply): string {
  const mentions = [
    ...peerReferencesIn(pollResult),
    ...sentinelMentionsIn(pollResult).flatMap((m) => [m.name, ...m.data, ...m.sentinels]),
  ];
  const roleAndSlots = pollResult.kind === 'data' && [
    pollResult.replication.role,
    pollResult.cluster?.slotsAssigned,
  ];
  return JSON.stringify([pollResult.server.runId, pollResult.server.keyCount === 0, roleAndSlots, mentions]);
}
