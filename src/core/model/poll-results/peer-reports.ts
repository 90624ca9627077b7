import { isNodeAtAddress } from '../addresses/addresses';
import type { SlotRange } from '../slot-ranges';
import type {
  ClusterPeer,
  IntendedRole,
  NodeSnapshot,
  PollResult,
  SentinelEntry,
  SentinelView,
  TopologySnapshot,
} from '../snapshot';
import { memoizeByObject } from '../util/collections';
import { deniesUsAccess, secretChangedSincePodStartOf } from './refusals';

/** What a server says about another one. */
export interface PeerReport {
  readonly ip: string;
  readonly port: number;
  readonly role: IntendedRole;
  /** Whether the reporting server is connected to the peer, and does not consider it down. */
  readonly isUp: boolean;
  /** Whether a replica is connected to its master, if the reporting server knows. */
  readonly isMasterLinkUp?: boolean;
  /** The peer's cluster id, sentinel id or run id, if the reporting server knows. */
  readonly id?: string | undefined;
  readonly slots?: readonly SlotRange[];
}

/** Whether the node that lists this peer suspects that it is down, or has agreed on that with the others. */
export const isPeerFailing = ({ flags }: ClusterPeer): boolean =>
  flags.includes('fail') || flags.includes('fail?');

/** Whether the node that lists this peer is connected to it and does not consider it down. */
export const isPeerReachable = (peer: ClusterPeer): boolean => peer.linkConnected && !isPeerFailing(peer);

/** Whether a sentinel's flags for a server say that it does not reach it. */
export const hasDownFlag = (flags: readonly string[]): boolean =>
  flags.some((f) => f === 's_down' || f === 'o_down' || f === 'disconnected');

/** Whether a sentinel reaches neither its master nor any replica. It goes on holding elections, but can promote nobody. */
export const seesAllDataNodesDown = ({ flags, replicas }: SentinelView): boolean =>
  [flags, ...replicas.map((replica) => replica.flags)].every((serverFlags) => serverFlags.includes('s_down'));

/** A replica acknowledges every second, but its master lists a silent one for a minute. */
const MAX_ACK_AGE_SECONDS = 10;

type ListedServer = Omit<SentinelEntry, 'runId'> & { readonly runId: string | undefined };

const listedMasterIn = ({ masterIp, masterPort, flags, masterRunId }: SentinelView): ListedServer => ({
  ip: masterIp,
  port: masterPort,
  flags,
  runId: masterRunId,
});

/** The master, the replicas and the other sentinels that a sentinel lists. */
export const serversInSentinelView = (view: SentinelView): ListedServer[] => [
  listedMasterIn(view),
  ...view.replicas,
  ...view.otherSentinels,
];

function toPeerReport(role: IntendedRole, { ip, port, flags, runId }: ListedServer): PeerReport {
  return { ip, port, role, isUp: !hasDownFlag(flags), id: runId };
}

/** Everything that a poll result says about other servers. */
export function peerReportsIn(pollResult: PollResult): PeerReport[] {
  if (pollResult.kind === 'sentinel')
    return pollResult.masterViews.flatMap((view): PeerReport[] => [
      toPeerReport('master', listedMasterIn(view)),
      ...view.replicas.map((replica) => ({
        ...toPeerReport('replica', replica),
        isMasterLinkUp: replica.isMasterLinkUp,
      })),
      ...view.otherSentinels.map((sentinel) => toPeerReport('sentinel', sentinel)),
    ]);
  if (pollResult.kind !== 'data') return [];
  const { cluster, replication } = pollResult;
  if (cluster)
    return cluster.peers
      .filter(({ id, flags }) => id !== cluster.myId && !flags.includes('handshake'))
      .map((peer) => ({
        ...peer,
        role: peer.flags.includes('master') ? 'master' : 'replica',
        isUp: isPeerReachable(peer),
      }));
  const replicas = (replication.replicas ?? []).map(({ ip, port, state, lagSeconds }): PeerReport => {
    const isLinked = state === 'online';
    return {
      ip,
      port,
      role: 'replica',
      isUp: !isLinked || lagSeconds < MAX_ACK_AGE_SECONDS,
      isMasterLinkUp: isLinked,
    };
  });
  if (replication.role === 'master') return replicas;
  const { masterHost: ip, masterPort: port, linkStatus: link, syncInProgress } = replication;
  return [{ ip, port, role: 'master', isUp: link === 'up' || syncInProgress }, ...replicas];
}

/** Of several reports on a server, one that says it is up wins. */
export const bestPeerReport = (reports: readonly PeerReport[]): PeerReport | undefined =>
  reports.find(({ isUp }) => isUp) ?? reports[0];

export const allPeerReports = memoizeByObject((nodes: readonly NodeSnapshot[]) =>
  nodes.flatMap(({ pollResult }) => peerReportsIn(pollResult)),
);

/** What the others say about a node that was not asked. Undefined for other nodes, and if nobody mentions it. */
export function peerReportOn(node: NodeSnapshot, { nodes }: TopologySnapshot): PeerReport | undefined {
  if (node.pollResult.kind !== 'notAsked' || secretChangedSincePodStartOf(node) !== undefined)
    return undefined;
  const report = bestPeerReport(
    allPeerReports(nodes).filter(({ ip, port }) => isNodeAtAddress(node, ip, port)),
  );
  // A replica may just be locked out, as we are. Sentinels and cluster nodes, which know ids, judge for themselves.
  return report?.role === 'master' && report.id === undefined && deniesUsAccess(node)
    ? { ...report, isUp: true }
    : report;
}

/** Whether a node was not asked, and nobody says that it is down. */
export const isUnpolledAndNotReportedDown = (node: NodeSnapshot, snapshot: TopologySnapshot): boolean =>
  node.pollResult.kind === 'notAsked' && peerReportOn(node, snapshot)?.isUp !== false;
