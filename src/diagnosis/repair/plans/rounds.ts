/** What `repair` may do beyond the plans that it showed: join them, and go on with problems that turn up. */
import { isOwnersChoice } from '../../../core/model/rules/owners-choice';
import { type Repair, type RepairKind, repairWith } from '../../../core/model/rules/remedy';
import { type Finding, type RepairableFinding, repairableFindings } from '../../../core/model/rules/rule';
import { joinTexts, type Text, text } from '../../../core/model/text';
import type { RepairPlan } from './repair-plan';
import type { RepairStep } from './repair-step';

/** Repairs that do the same to each of their nodes, whichever others are among them. */
const PER_NODE: readonly RepairKind[] = [
  'setConfig',
  'setMasterPassword',
  'allowPartialCoverage',
  'allowPromotion',
  'makeReadOnly',
  'enablePersistence',
  'repoint',
];

/** Equal for repairs that differ only in their nodes; undefined for one that cannot be joined with another. */
export function joinKey(repair: Repair): string | undefined {
  return PER_NODE.includes(repair.kind) ? JSON.stringify({ ...repair, nodes: [], replicas: [] }) : undefined;
}

/**
 * What is repaired without being named: the repairable findings but for the owner's choices, and those of their symptoms that
 * need the same repair on another node.
 */
export function findingsToRepair(all: readonly Finding[]): RepairableFinding[] {
  const findings = all.filter((finding) => !isOwnersChoice(finding));
  const causes = repairableFindings(findings);
  return repairableFindings(
    findings.map((finding) => {
      const { withheld, causedBy } = finding;
      const cause = causes.find(({ id }) => id === causedBy);
      const key = withheld && joinKey(withheld);
      const isSame = withheld && cause && key !== undefined && key === joinKey(cause.remedy.repair);
      return isSame ? { ...finding, remedy: repairWith(withheld) } : finding;
    }),
  );
}

/** One repair for the nodes of all. They must have the same {@link joinKey}. */
export function joinRepairs(first: Repair, others: readonly Repair[]): Repair {
  const ids = [...new Set([first, ...others].flatMap(nodesOf))];
  if ('replicas' in first) return { ...first, replicas: ids };
  return 'nodes' in first ? { ...first, nodes: ids } : first;
}

function nodesOf(repair: Repair): readonly string[] {
  if ('replicas' in repair) return repair.replicas;
  return 'nodes' in repair ? repair.nodes : [];
}

/** Steps that neither stop a server nor change who is master. */
const GENTLE_STEPS: readonly RepairStep['kind'][] = [
  'command',
  'returnKeys',
  'endMoves',
  'join',
  'start',
  'release',
];

/**
 * Why a plan that nobody has seen must not run; undefined if it may. Whatever a plan gives up counts, unless it is
 * marked as routine, so a cost that a planner adds later stops it too.
 * @param agreed the plans that the user agreed to. A cost that one of them named is not new, but a loss of data always is
 */
export function newRisk(plan: RepairPlan, agreed: readonly RepairPlan[]): Text | undefined {
  const { givesUp, routine = [], overwrites = [], discards = [], steps, repair } = plan;
  const drastic = steps.find(({ kind }) => !GENTLE_STEPS.includes(kind));
  const mayLoseData =
    (overwrites.length > 0 && !completesAgreedLinks(plan, agreed)) ||
    discards.length > 0 ||
    ['forgetNodes', 'separateTwins'].includes(repair.kind);
  const known = new Set(agreed.flatMap((one) => one.givesUp.map(({ key }) => key)));
  const costs = givesUp.filter(
    (cost) => !routine.includes(cost) && (mayLoseData || drastic !== undefined || !known.has(cost.key)),
  );
  const unstated = drastic ? text('The repair would restart or promote {0}', drastic.node.name) : undefined;
  return joinTexts(costs, '; ') ?? unstated;
}

/**
 * Whether a plan only connects cluster replicas to the masters that an agreed plan was to connect them to. A replica that
 * hears of its master's new address by gossip, rather than from that master, keeps dialing the old one, and which comes
 * first is chance. Its data is compared and backed up again.
 */
function completesAgreedLinks(
  { repair, overwrites = [] }: RepairPlan,
  agreed: readonly RepairPlan[],
): boolean {
  const known = agreed.flatMap((one) => one.overwrites ?? []);
  return (
    repair.kind === 'reintroduceNodes' &&
    overwrites.every(
      ({ node, by, needsConsent }) =>
        !needsConsent && known.some((one) => one.node === node && one.by === by),
    )
  );
}

function keyOf(step: RepairStep): string {
  const { kind, node, what } = step;
  return JSON.stringify([kind, node.id, what.key, 'how' in step && step.how, 'kills' in step && step.kills]);
}

/** Whether a plan that was made anew has no step, cost or loss that the confirmed ones did not have. */
export function isCoveredBy(plan: RepairPlan, confirmed: readonly RepairPlan[]): boolean {
  const partsOf = ({ steps, discards = [], overwrites = [] }: RepairPlan): string[] => [
    ...steps.map(keyOf),
    ...discards.map((id) => `discards ${id}`),
    ...overwrites.map(({ node, by }) => `overwrites ${node} ${by}`),
  ];
  const known = new Set(confirmed.flatMap(partsOf));
  const named = new Set(confirmed.flatMap(({ givesUp }) => givesUp.map(({ key }) => key)));
  return (
    partsOf(plan).every((part) => known.has(part)) &&
    plan.givesUp.every((cost) => named.has(cost.key) || plan.routine?.includes(cost))
  );
}

/** Equal before and after a round that has changed nothing. A finding whose repair has become smaller is progress. */
export const stateOf = (findings: readonly Finding[]): string =>
  findings
    .map(({ id, remedy }) => `${id} ${remedy.kind === 'action' ? JSON.stringify(remedy.repair) : ''}`)
    .sort()
    .join('\n');
