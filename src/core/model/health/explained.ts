import { clientRefusal, writeRefusal } from '../answers/refusals';
import { isBeingWired } from '../exercise-steps';
import type { Finding } from '../rules/rule';
import type { RuleId } from '../rules/rule-id';
import { slotsWithout, uniteSlots } from '../slot-ranges';
import { lostSlots, slotOwners } from '../slots/slot-owners';
import type { Activity, Effects, NodeSnapshot, TopologySnapshot, UnreachableReason } from '../snapshot';
import { type Text, text } from '../text';
import { dataNodes, masterOf, nodeAt, observedRole, sentinelNodes } from '../topology';
import { isSilent, nodeHealth } from './node-health';
import { exitCodeOf, outageOf } from './outage';

// The one place that decides which symptoms the operations on a topology explain.

type NodeEffect = Exclude<keyof Effects, 'slots' | 'removesAll'>;

export const isBeingRemoved = ({ activities = [] }: TopologySnapshot): boolean =>
  activities.some(({ effects, endedAt }) => effects.removesAll && endedAt === undefined);

const affects = ({ activities = [] }: TopologySnapshot, id: string, ...kinds: NodeEffect[]): boolean =>
  activities.some(({ effects }) => kinds.some((kind) => effects[kind]?.includes(id)));

const isSwitching = ({ activities = [] }: TopologySnapshot): boolean =>
  activities.some(({ effects }) => effects.switches?.length);

/** How a server fails to answer while it starts or shuts down. */
const IN_TRANSIT: readonly UnreachableReason[] = ['timeout', 'refused', 'loading', 'protocol', 'route'];

function whyAway(node: NodeSnapshot, { effects, since, endedAt }: Activity): Text | undefined {
  const { id, answer, container } = node;
  const starts = effects.starts?.includes(id);
  const stops = effects.stops?.includes(id) && endedAt === undefined;
  const words = starts ? text('starting') : stops ? text('stopping') : undefined;
  if (answer.kind === 'unreachable') {
    if (answer.reason === 'loading')
      return starts || effects.loads?.includes(id) || effects.switches?.includes(id)
        ? text('loading data')
        : undefined;
    const isNew = endedAt !== undefined && answer.since > endedAt;
    const isFault = isNew || container?.machineIsAway || clientRefusal(node);
    return !isFault && IN_TRANSIT.includes(answer.reason) ? words : undefined;
  }
  if (answer.kind !== 'notRunning' || endedAt !== undefined) return undefined;
  if (container?.state === 'created' || container?.state === 'removing') return words;
  if (container?.state !== 'exited') return undefined;
  // A server that is asked to stop exits with 0, so one that is killed meanwhile is told apart.
  if (answer.since > since && !(stops && exitCodeOf(container) === '0')) return undefined;
  return stops && !starts ? text('stopped') : words;
}

const awayWords = (node: NodeSnapshot, { activities = [] }: TopologySnapshot): Text | undefined =>
  activities.flatMap((activity) => whyAway(node, activity) ?? []).at(-1);

/** Whether a node does not respond, and no operation is the reason. */
export const hasFailed = (node: NodeSnapshot | undefined, snapshot: TopologySnapshot): boolean =>
  node !== undefined && isSilent(node) && !explainNode(node, snapshot);

/** What to say about a node instead of its symptom; undefined if it has none, or one that nothing explains. */
export function explainNode(node: NodeSnapshot, snapshot: TopologySnapshot): Text | undefined {
  if (!snapshot.activities) return undefined;
  if (isBeingRemoved(snapshot)) return text('being removed');
  if (isSilent(node)) return awayWords(node, snapshot);
  const { id, answer } = node;
  if (answer.kind === 'pending') return affects(snapshot, id, 'starts') ? text('starting') : undefined;
  if (['ok', 'pending'].includes(nodeHealth(node, snapshot).level)) return undefined;
  const waiting = text('waiting for other nodes');
  if (answer.kind === 'sentinel') {
    const [view] = answer.views;
    const master = view && nodeAt(snapshot, view.masterIp, view.masterPort);
    if (answer.tilt || hasFailed(master, snapshot)) return undefined;
    if (view?.quorumVerdict.startsWith('OK')) return isSwitching(snapshot) ? waiting : undefined;
    const peers = sentinelNodes(snapshot);
    const isExpected =
      peers.some((peer) => affects(snapshot, peer.id, 'starts', 'stops', 'resets')) &&
      !peers.some((peer) => hasFailed(peer, snapshot));
    return isExpected ? waiting : undefined;
  }
  if (answer.kind !== 'data') return undefined;
  if (answer.cluster?.state === 'fail') {
    const isMasterAway = snapshot.nodes.some(
      (one) => affects(snapshot, one.id, 'starts', 'stops') && affects(snapshot, one.id, 'switches'),
    );
    return isMasterAway || affects(snapshot, id, 'starts', 'stops') ? waiting : undefined;
  }
  if (answer.replication.role === 'master')
    return !writeRefusal(answer.server) && affects(snapshot, id, 'switches', 'starts', 'stops')
      ? nodeHealth(node, snapshot).sentence
      : undefined;
  if (hasFailed(masterOf(node, snapshot), snapshot)) return undefined;
  return affects(snapshot, id, 'starts', 'stops', 'switches', 'loads')
    ? text('waiting for its master')
    : undefined;
}

/** Whether all data has exactly one master, apart from what the operations explain. */
export function areMastersExplained(snapshot: TopologySnapshot): boolean {
  if (isBeingWired(snapshot)) return true;
  const outage = outageOf(snapshot);
  if ((outage?.lost ? [outage.lost] : outage?.down)?.some((node) => hasFailed(node, snapshot))) return false;
  if (snapshot.shape === 'cluster') {
    const moving = (snapshot.activities ?? []).flatMap(({ effects }) => effects.slots ?? []);
    const slots = uniteSlots(moving, []);
    return [lostSlots(snapshot), slotOwners(snapshot).disputed].every(
      (some) => slotsWithout(some, slots).length === 0,
    );
  }
  const masters = dataNodes(snapshot).filter((node) => observedRole(node) === 'master');
  if (masters.length === 0) return isSwitching(snapshot);
  const others = masters.filter(({ id }) => !affects(snapshot, id, 'switches', 'starts', 'stops'));
  return masters.length === 1 || others.length <= (isSwitching(snapshot) ? 0 : 1);
}

const LINK: readonly RuleId[] = ['link-refused', 'link-unexplained', 'replica-behind', 'loading'];
/** How an operation keeps clients and automatic failovers out of its way. */
const HOLDS: readonly RuleId[] = [
  'held-back',
  'failover-disabled',
  'no-candidate',
  'sentinel-timeouts',
  'writes-paused',
];
const ABSENCE: readonly RuleId[] = [...LINK, 'hanging', 'not-listening', 'no-quorum', 'sentinels-apart'];

/** The findings that an effect causes on its nodes. */
const FINDINGS: Readonly<Record<NodeEffect, readonly RuleId[]>> = {
  starts: [...ABSENCE, ...HOLDS, 'refuses-all'],
  stops: [...ABSENCE, ...HOLDS, 'parts-removed', 'not-in-cluster', 'set-aside'],
  resets: ['no-quorum', 'quorum-too-large', 'sentinels-apart', 'no-candidate'],
  loads: [...LINK, ...HOLDS],
  switches: [
    ...LINK,
    ...HOLDS,
    'bare-master',
    'demoted-master',
    'lost-majority',
    'masters-differ',
    'no-master',
    'outdated-at-start',
    'owner-away',
    'refuses-all',
    'two-masters',
  ],
};

/** While a target stalls in an atomic migration, its replicas are held back. */
const OF_SLOTS: readonly RuleId[] = [
  'views-differ',
  'two-owners',
  'unassigned-slots',
  'held-back',
  'failover-disabled',
];

/** A finding that was there before an operation began is never explained by it. */
export function explainsFinding({ rule, nodes, since }: Finding, snapshot: TopologySnapshot): boolean {
  if (isBeingRemoved(snapshot)) return true;
  // Its record exists while a change runs, too.
  if (rule === 'unfinished-change') return (snapshot.activities ?? []).length > 0;
  const isIn = (rules: readonly string[]): boolean => rules.includes(rule);
  const follows = ({ effects }: Activity): boolean =>
    (isIn(OF_SLOTS) && Boolean(effects.slots?.length)) ||
    (Object.keys(FINDINGS) as NodeEffect[]).some(
      (kind) => isIn(FINDINGS[kind]) && effects[kind]?.some((id) => nodes.length === 0 || nodes.includes(id)),
    );
  return (
    (snapshot.activities ?? []).some((activity) => since >= activity.since && follows(activity)) &&
    !snapshot.nodes.some((node) => nodes.includes(node.id) && hasFailed(node, snapshot)) &&
    areMastersExplained(snapshot)
  );
}
