import type { ContainerRow } from '../../docker/container-row';
import type { Answer } from '../../domain/snapshot';
import type { Monitored } from './configuration';

/** How one node refers to another. */
export interface PeerReference {
  readonly kind: 'master' | 'replica' | 'sentinel' | 'peer';
  /** The cluster node id, sentinel id, or run id. Empty if only the address is known. */
  readonly id: string;
  readonly ip: string;
  readonly port: number;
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
  readonly data: readonly PeerReference[];
  readonly sentinels: readonly PeerReference[];
}

/** The peers that a data node mentions. */
export function peerReferences(answer: LiveAnswer): PeerReference[] {
  if (answer.kind === 'sentinel') return [];
  const { cluster, replication } = answer;
  if (cluster) {
    return cluster.peers
      .filter(
        ({ id, ip, flags }) =>
          id !== cluster.myId && ip !== '' && !NOT_MEMBERS.some((f) => flags.includes(f)),
      )
      .map(({ id, ip, port }) => ({ kind: 'peer', id, ip, port }));
  }
  if (replication.role === 'master')
    return replication.replicas.map(({ ip, port }) => ({ kind: 'replica', id: '', ip, port }));
  const { masterHost: ip, masterPort: port, link, replicationId, syncInProgress } = replication;
  const connected = link === 'up' || syncInProgress;
  return [
    { kind: 'master', id: '', ip, port, connected, replicationId: link === 'up' ? replicationId : undefined },
  ];
}

/** Flags of CLUSTER NODES entries that cannot be located: the node has not joined yet, or its address is unknown. */
const NOT_MEMBERS = ['handshake', 'noaddr'];

/** The peers that a sentinel mentions, for each master it monitors. */
export function sentinelMentions(answer: LiveAnswer): SentinelMentions[] {
  if (answer.kind !== 'sentinel') return [];
  return answer.views.map((view) => ({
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
      ...view.replicas.map(({ runId, ip, port, flags }) => ({
        kind: 'replica' as const,
        id: runId,
        ip,
        port,
        gone: flags.includes('s_down'),
      })),
    ],
    sentinels: view.otherSentinels.map(({ runId, ip, port, flags }) => ({
      kind: 'sentinel',
      id: runId,
      ip,
      port,
      gone: flags.includes('s_down'),
    })),
  }));
}

/** A key that changes only when an answer shows other peers, slots or another role, which is when servers must be grouped again. */
export function mentionKey(answer: LiveAnswer): string {
  const said = [
    ...peerReferences(answer),
    ...sentinelMentions(answer).flatMap((m) => [m.name, ...m.data, ...m.sentinels]),
  ];
  const own = answer.kind === 'data' && [answer.replication.role, answer.cluster?.slotsAssigned];
  return JSON.stringify([own, said]);
}

/** The answer of a node that is able to report on itself and others. */
export type LiveAnswer = Extract<Answer, { kind: 'data' | 'sentinel' }>;

/** A server in a container, in the form used for grouping. */
export interface ServerRecord {
  readonly row: ContainerRow;
  /** The port it listens on in its own network. */
  readonly port: number;
  /** Its second port if it accepts connections both with and without TLS. Peers may refer to it by either. */
  readonly otherPort?: number | undefined;
  /** Set if it uses TLS: whether it requires client certificates. */
  readonly tls?: 'server' | 'mutual' | undefined;
  /** Unique among all servers, and the same in every window. */
  readonly id: string;
  readonly name: string;
  readonly kind: 'data' | 'cluster' | 'sentinel';
  /** Its names in its networks. */
  readonly aliases: readonly string[];
  /** Created by this extension. Others may refer to it, but it already belongs to its own topology. */
  readonly ours: boolean;
  /**
   * It has not run since it was first seen. Other servers, its files, or its command must show whether it belongs to a
   * group.
   */
  readonly asleep?: boolean;
  /** Whether its container's command starts no other server. */
  readonly isOnlyServer?: boolean;
  /** It has never let us in, so its kind is only a guess. */
  readonly locked?: boolean;
  /** For a container that has stopped: the addresses that it had. The engine no longer lists them. */
  readonly hadAddresses?: readonly string[];
  /** Its current answer; undefined if it is not running or does not respond. */
  readonly told: LiveAnswer | undefined;
  /** Its latest known cluster node id, sentinel id, and run id. */
  readonly ids: readonly string[];
  /** The topology it was last part of. */
  readonly before: string | undefined;
  /** For a sentinel that is not running: the masters in its file. */
  readonly wouldMonitor?: readonly Monitored[];
  /** For a data node: the master in its command or file. */
  readonly wouldFollow?: { readonly ip: string; readonly port: number } | undefined;
}

/** Whether a port of the container belongs to this server. */
export const listensOn = ({ port, otherPort }: ServerRecord, at: number): boolean =>
  port === at || otherPort === at;

/** The ids by which others refer to the server that gave this answer. */
export function idsIn(answer: LiveAnswer): string[] {
  const own = answer.kind === 'sentinel' ? answer.myId : (answer.cluster?.myId ?? '');
  return [own, answer.server.runId].filter((id) => id !== '');
}

export function kindOfAnswer(answer: LiveAnswer): ServerRecord['kind'] {
  if (answer.kind === 'sentinel') return 'sentinel';
  return answer.cluster ? 'cluster' : 'data';
}

/** The port on the engine's host that leads to a container's port. In the host's network, both are the same. */
export function publishedPort({ hostNetwork, ports }: ContainerRow, port: number): number | undefined {
  return hostNetwork ? port : ports.find((p) => p.inside === port && p.outside)?.outside;
}
