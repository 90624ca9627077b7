import { isAt } from '../addresses/addresses';
import type { SlotRange } from '../slot-ranges';
import type {
  Answer,
  ClusterPeer,
  IntendedRole,
  NodeSnapshot,
  SentinelEntry,
  SentinelView,
  TopologySnapshot,
} from '../snapshot';
import { oncePer } from '../util/collections';
import { changedSecretOf, turnsUsAway } from './refusals';

/** What a server says about another one. */
export interface PeerReport {
  readonly ip: string;
  readonly port: number;
  readonly role: IntendedRole;
  /** Whether the speaker is connected to it, and does not consider it down. */
  readonly isUp: boolean;
  /** Whether a replica is connected to its master, if the speaker knows. */
  readonly isLinked?: boolean;
  /** Its cluster id, sentinel id or run id, if the speaker knows. */
  readonly id?: string | undefined;
  readonly slots?: readonly SlotRange[];
}

/** Whether the node that lists this peer suspects that it is down, or has agreed on that with the others. */
export const isFailing = ({ flags }: ClusterPeer): boolean =>
  flags.includes('fail') || flags.includes('fail?');

/** Whether the node that lists this peer is connected to it and does not consider it down. */
export const isReached = (peer: ClusterPeer): boolean => peer.linkConnected && !isFailing(peer);

/** Whether a sentinel's flags for a server say that it does not reach it. */
export const isDown = (flags: readonly string[]): boolean =>
  flags.some((f) => f === 's_down' || f === 'o_down' || f === 'disconnected');

/** Whether a sentinel reaches neither its master nor any replica. It goes on holding elections, but can promote nobody. */
export const hasLostEveryone = ({ flags, replicas }: SentinelView): boolean =>
  [flags, ...replicas.map((replica) => replica.flags)].every((some) => some.includes('s_down'));

/** A replica acknowledges every second, but its master lists a silent one for a minute. */
const SILENT_SECONDS = 10;

type Listed = Omit<SentinelEntry, 'runId'> & { readonly runId: string | undefined };

const masterIn = ({ masterIp, masterPort, flags, masterRunId }: SentinelView): Listed => ({
  ip: masterIp,
  port: masterPort,
  flags,
  runId: masterRunId,
});

/** The master, the replicas and the other sentinels that a sentinel lists. */
export const serversIn = (view: SentinelView): Listed[] => [
  masterIn(view),
  ...view.replicas,
  ...view.otherSentinels,
];

function reportOn(role: IntendedRole, { ip, port, flags, runId }: Listed): PeerReport {
  return { ip, port, role, isUp: !isDown(flags), id: runId };
}

/** Everything that an answer says about other servers. */
export function peerReportsIn(answer: Answer): PeerReport[] {
  if (answer.kind === 'sentinel')
    return answer.views.flatMap((view): PeerReport[] => [
      reportOn('master', masterIn(view)),
      ...view.replicas.map((replica) => ({ ...reportOn('replica', replica), isLinked: replica.linkOk })),
      ...view.otherSentinels.map((sentinel) => reportOn('sentinel', sentinel)),
    ]);
  if (answer.kind !== 'data') return [];
  const { cluster, replication } = answer;
  if (cluster)
    return cluster.peers
      .filter(({ id, flags }) => id !== cluster.myId && !flags.includes('handshake'))
      .map((peer) => ({
        ...peer,
        role: peer.flags.includes('master') ? 'master' : 'replica',
        isUp: isReached(peer),
      }));
  const replicas = (replication.replicas ?? []).map(({ ip, port, state, lagSeconds }): PeerReport => {
    const isLinked = state === 'online';
    return { ip, port, role: 'replica', isUp: !isLinked || lagSeconds < SILENT_SECONDS, isLinked };
  });
  if (replication.role === 'master') return replicas;
  const { masterHost: ip, masterPort: port, link, syncInProgress } = replication;
  return [{ ip, port, role: 'master', isUp: link === 'up' || syncInProgress }, ...replicas];
}

/** Of several voices, one that reaches the server counts. */
export const bestOf = (said: readonly PeerReport[]): PeerReport | undefined =>
  said.find(({ isUp }) => isUp) ?? said[0];

export const allPeerReports = oncePer((nodes: readonly NodeSnapshot[]) =>
  nodes.flatMap(({ answer }) => peerReportsIn(answer)),
);

/** What the others say about a node that was not asked. Undefined for other nodes, and if nobody mentions it. */
export function peerReportOn(node: NodeSnapshot, { nodes }: TopologySnapshot): PeerReport | undefined {
  if (node.answer.kind !== 'notAsked' || changedSecretOf(node) !== undefined) return undefined;
  const said = bestOf(allPeerReports(nodes).filter(({ ip, port }) => isAt(node, ip, port)));
  // A replica may just be locked out, as we are. Sentinels and cluster nodes, which know ids, judge for themselves.
  return said?.role === 'master' && said.id === undefined && turnsUsAway(node)
    ? { ...said, isUp: true }
    : said;
}

/** Whether a node was not asked, and nobody says that it is down. */
export const isUnchecked = (node: NodeSnapshot, snapshot: TopologySnapshot): boolean =>
  node.answer.kind === 'notAsked' && peerReportOn(node, snapshot)?.isUp !== false;
