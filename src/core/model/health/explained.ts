import { awaitsManualSetup } from '../manual-mode';
import { whyServerRejectsClients, writeErrorCode } from '../poll-results/refusals';
import type { Finding } from '../rules/rule';
import type { RuleId } from '../rules/rule-id';
import { mergeSlotRanges, subtractSlots } from '../slot-ranges';
import { slotOwners, slotsWithoutLiveMaster } from '../slots/slot-owners';
import type {
  NodeSnapshot,
  OperationEffects,
  RunningOperation,
  TopologySnapshot,
  UnreachableReason,
} from '../snapshot';
import { type Text, text } from '../text';
import { dataNodes, findNodeAt, masterOf, observedRole, sentinelNodes } from '../topology';
import { isNotResponding, nodeHealth } from './node-health';
import { containerExitCode, outageOf } from './outage';

// The one place that decides which symptoms the operations on a topology explain.

type NodeEffect = Exclude<keyof OperationEffects, 'slots' | 'removesAll'>;

export const isTopologyBeingRemoved = ({ runningOperations = [] }: TopologySnapshot): boolean =>
  runningOperations.some(({ effects, endedAt }) => effects.removesAll && endedAt === undefined);

const isNodeAffectedBy = (
  { runningOperations = [] }: TopologySnapshot,
  id: string,
  ...kinds: NodeEffect[]
): boolean => runningOperations.some(({ effects }) => kinds.some((kind) => effects[kind]?.includes(id)));

const isSwitchingMasters = ({ runningOperations = [] }: TopologySnapshot): boolean =>
  runningOperations.some(({ effects }) => effects.switches?.length);

/** How a server fails to answer while it starts or shuts down. */
const START_OR_STOP_REASONS: readonly UnreachableReason[] = [
  'timeout',
  'refused',
  'loading',
  'protocol',
  'route',
];

function explainNoResponseByOperation(
  node: NodeSnapshot,
  { effects, since, endedAt }: RunningOperation,
): Text | undefined {
  const { id, pollResult, container } = node;
  const isStarting = effects.starts?.includes(id);
  const isStopping = effects.stops?.includes(id) && endedAt === undefined;
  const explanation = isStarting ? text('starting') : isStopping ? text('stopping') : undefined;
  if (pollResult.kind === 'unreachable') {
    if (pollResult.reason === 'loading')
      return isStarting || effects.loads?.includes(id) || effects.switches?.includes(id)
        ? text('loading data')
        : undefined;
    const beganAfterOperation = endedAt !== undefined && pollResult.since > endedAt;
    const isUnrelatedToOperation =
      beganAfterOperation || container?.isMachineUnreachable || whyServerRejectsClients(node);
    return !isUnrelatedToOperation && START_OR_STOP_REASONS.includes(pollResult.reason)
      ? explanation
      : undefined;
  }
  if (pollResult.kind !== 'notRunning' || endedAt !== undefined) return undefined;
  if (container?.state === 'created' || container?.state === 'removing') return explanation;
  if (container?.state !== 'exited') return undefined;
  // A server that is asked to stop exits with 0, so one that is killed meanwhile is told apart.
  if (pollResult.since > since && !(isStopping && containerExitCode(container) === '0')) return undefined;
  return isStopping && !isStarting ? text('stopped') : explanation;
}

const explainNoResponse = (
  node: NodeSnapshot,
  { runningOperations = [] }: TopologySnapshot,
): Text | undefined =>
  runningOperations.flatMap((operation) => explainNoResponseByOperation(node, operation) ?? []).at(-1);

/** Whether a node does not respond, and no operation is the reason. */
export const hasFailedUnexpectedly = (node: NodeSnapshot | undefined, snapshot: TopologySnapshot): boolean =>
  node !== undefined && isNotResponding(node) && !explainNodeSymptomByOperations(node, snapshot);

/**
 * The text to show for a node instead of its symptom; undefined if it has no symptom, or one that no operation
 * explains.
 */
export function explainNodeSymptomByOperations(
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
): Text | undefined {
  if (!snapshot.runningOperations) return undefined;
  if (isTopologyBeingRemoved(snapshot)) return text('being removed');
  if (isNotResponding(node)) return explainNoResponse(node, snapshot);
  const { id, pollResult } = node;
  if (pollResult.kind === 'pending')
    return isNodeAffectedBy(snapshot, id, 'starts') ? text('starting') : undefined;
  if (['ok', 'pending'].includes(nodeHealth(node, snapshot).level)) return undefined;
  const waitingText = text('waiting for other nodes');
  if (pollResult.kind === 'sentinel') {
    const [view] = pollResult.masterViews;
    const master = view && findNodeAt(snapshot, view.masterIp, view.masterPort);
    if (pollResult.isInTilt || hasFailedUnexpectedly(master, snapshot)) return undefined;
    if (view?.ckquorumReply.startsWith('OK')) return isSwitchingMasters(snapshot) ? waitingText : undefined;
    const peers = sentinelNodes(snapshot);
    const isExpected =
      peers.some((peer) => isNodeAffectedBy(snapshot, peer.id, 'starts', 'stops', 'resets')) &&
      !peers.some((peer) => hasFailedUnexpectedly(peer, snapshot));
    return isExpected ? waitingText : undefined;
  }
  if (pollResult.kind !== 'data') return undefined;
  if (pollResult.cluster?.state === 'fail') {
    const isMasterStartingOrStopping = snapshot.nodes.some(
      (one) =>
        isNodeAffectedBy(snapshot, one.id, 'starts', 'stops') &&
        isNodeAffectedBy(snapshot, one.id, 'switches'),
    );
    return isMasterStartingOrStopping || isNodeAffectedBy(snapshot, id, 'starts', 'stops')
      ? waitingText
      : undefined;
  }
  if (pollResult.replication.role === 'master')
    return !writeErrorCode(pollResult.server) && isNodeAffectedBy(snapshot, id, 'switches', 'starts', 'stops')
      ? nodeHealth(node, snapshot).sentence
      : undefined;
  if (hasFailedUnexpectedly(masterOf(node, snapshot), snapshot)) return undefined;
  return isNodeAffectedBy(snapshot, id, 'starts', 'stops', 'switches', 'loads')
    ? text('waiting for its master')
    : undefined;
}

/** Whether all data has exactly one master, apart from what the operations explain. */
export function areMasterProblemsExplainedByOperations(snapshot: TopologySnapshot): boolean {
  if (awaitsManualSetup(snapshot)) return true;
  const outage = outageOf(snapshot);
  if (
    (outage?.lostMaster ? [outage.lostMaster] : outage?.downNodes)?.some((node) =>
      hasFailedUnexpectedly(node, snapshot),
    )
  )
    return false;
  if (snapshot.shape === 'cluster') {
    const movingSlots = (snapshot.runningOperations ?? []).flatMap(({ effects }) => effects.slots ?? []);
    const slots = mergeSlotRanges(movingSlots, []);
    return [slotsWithoutLiveMaster(snapshot), slotOwners(snapshot).disputedSlots].every(
      (ranges) => subtractSlots(ranges, slots).length === 0,
    );
  }
  const masters = dataNodes(snapshot).filter((node) => observedRole(node) === 'master');
  if (masters.length === 0) return isSwitchingMasters(snapshot);
  const unaffectedMasters = masters.filter(
    ({ id }) => !isNodeAffectedBy(snapshot, id, 'switches', 'starts', 'stops'),
  );
  return masters.length === 1 || unaffectedMasters.length <= (isSwitchingMasters(snapshot) ? 0 : 1);
}

const LINK_RULES: readonly RuleId[] = ['link-refused', 'link-unexplained', 'replica-behind', 'loading'];
/** The rules that find what an operation does to keep clients and automatic failovers out of its way. */
const PROMOTION_BLOCK_RULES: readonly RuleId[] = [
  'held-back',
  'failover-disabled',
  'no-candidate',
  'sentinel-timeouts',
  'writes-paused',
];
const NODE_DOWN_RULES: readonly RuleId[] = [
  ...LINK_RULES,
  'hanging',
  'not-listening',
  'no-quorum',
  'sentinels-apart',
];

/** The findings that an effect causes on its nodes. */
const RULES_BY_EFFECT: Readonly<Record<NodeEffect, readonly RuleId[]>> = {
  starts: [...NODE_DOWN_RULES, ...PROMOTION_BLOCK_RULES, 'refuses-all'],
  stops: [...NODE_DOWN_RULES, ...PROMOTION_BLOCK_RULES, 'parts-removed', 'not-in-cluster', 'set-aside'],
  resets: ['no-quorum', 'quorum-too-large', 'sentinels-apart', 'no-candidate'],
  loads: [...LINK_RULES, ...PROMOTION_BLOCK_RULES],
  switches: [
    ...LINK_RULES,
    ...PROMOTION_BLOCK_RULES,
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

/** While a target stalls in an atomic migration, the promotion of its replicas is blocked. */
const SLOT_MOVE_RULES: readonly RuleId[] = [
  'views-differ',
  'two-owners',
  'unassigned-slots',
  'held-back',
  'failover-disabled',
];

/** A finding that was there before an operation began is never explained by it. */
export function isFindingExplainedByOperations(
  { rule, nodes, since }: Finding,
  snapshot: TopologySnapshot,
): boolean {
  if (isTopologyBeingRemoved(snapshot)) return true;
  // The record of an unfinished change also exists while the change runs.
  if (rule === 'unfinished-change') return (snapshot.runningOperations ?? []).length > 0;
  const isRuleIn = (rules: readonly string[]): boolean => rules.includes(rule);
  const isCausedBy = ({ effects }: RunningOperation): boolean =>
    (isRuleIn(SLOT_MOVE_RULES) && Boolean(effects.slots?.length)) ||
    (Object.keys(RULES_BY_EFFECT) as NodeEffect[]).some(
      (kind) =>
        isRuleIn(RULES_BY_EFFECT[kind]) &&
        effects[kind]?.some((id) => nodes.length === 0 || nodes.includes(id)),
    );
  return (
    (snapshot.runningOperations ?? []).some(
      (operation) => since >= operation.since && isCausedBy(operation),
    ) &&
    !snapshot.nodes.some((node) => nodes.includes(node.id) && hasFailedUnexpectedly(node, snapshot)) &&
    areMasterProblemsExplainedByOperations(snapshot)
  );
}
