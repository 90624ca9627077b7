/**
 * Rules for what `repair` may do beyond the plans that it showed: merge them, and continue with problems that turn up.
 */
import { isAboutDeliberateSetting } from '../../core/model/rules/owners-choice';
import { type Repair, type RepairKind, repairRemedy } from '../../core/model/rules/remedy';
import { type Finding, type RepairableFinding, repairableFindings } from '../../core/model/rules/rule';
import { joinTexts, type Text, text } from '../../core/model/text';
import type { RepairPlan } from './repair-plan';
import type { RepairStep } from './repair-step';

/** Repairs that do the same to each of their nodes, whichever others are among them. */
const PER_NODE_REPAIRS: readonly RepairKind[] = [
  'setConfig',
  'setMasterPassword',
  'allowPartialCoverage',
  'allowPromotion',
  'makeReadOnly',
  'enablePersistence',
  'repoint',
];

/**
 * A key that is equal for repairs that differ only in their nodes; undefined for a repair that cannot be merged with
 * another.
 */
export function repairMergeKey(repair: Repair): string | undefined {
  return PER_NODE_REPAIRS.includes(repair.kind)
    ? JSON.stringify({ ...repair, nodes: [], replicas: [] })
    : undefined;
}

/**
 * The findings that are repaired when none is named: the repairable ones except the owner's choices, and those of their
 * symptoms that need the same repair on another node.
 */
export function findingsRepairedByDefault(allFindings: readonly Finding[]): RepairableFinding[] {
  const findings = allFindings.filter((finding) => !isAboutDeliberateSetting(finding));
  const causes = repairableFindings(findings);
  return repairableFindings(
    findings.map((finding) => {
      const { repairOnRequest: withheld, causedBy } = finding;
      const cause = causes.find(({ id }) => id === causedBy);
      const key = withheld && repairMergeKey(withheld);
      const needsSameRepair =
        withheld && cause && key !== undefined && key === repairMergeKey(cause.remedy.repair);
      return needsSameRepair ? { ...finding, remedy: repairRemedy(withheld) } : finding;
    }),
  );
}

/** Merges repairs into one for all their nodes. They must have the same {@link repairMergeKey}. */
export function mergeRepairs(first: Repair, others: readonly Repair[]): Repair {
  const ids = [...new Set([first, ...others].flatMap(nodeIdsOf))];
  if ('replicas' in first) return { ...first, replicas: ids };
  return 'nodes' in first ? { ...first, nodes: ids } : first;
}

function nodeIdsOf(repair: Repair): readonly string[] {
  if ('replicas' in repair) return repair.replicas;
  return 'nodes' in repair ? repair.nodes : [];
}

/** Steps that neither stop a server nor change who is master. */
const NON_DISRUPTIVE_STEPS: readonly RepairStep['kind'][] = [
  'command',
  'returnKeys',
  'endMoves',
  'join',
  'start',
  'release',
];

/**
 * Returns why a plan that nobody has seen must not run, or undefined if it may. Every side effect of a plan counts
 * unless it is marked as routine, so a side effect that a planner adds later stops it too.
 * @param agreedPlans the plans that the user agreed to. A side effect that one of them named is not new, but a loss of
 * data always is
 */
export function findUnagreedRisk(plan: RepairPlan, agreedPlans: readonly RepairPlan[]): Text | undefined {
  const {
    sideEffects,
    routineSideEffects = [],
    overwrites = [],
    replicasLosingKeys = [],
    steps,
    repair,
  } = plan;
  const disruptiveStep = steps.find(({ kind }) => !NON_DISRUPTIVE_STEPS.includes(kind));
  const mayLoseData =
    (overwrites.length > 0 && !completesAgreedLinks(plan, agreedPlans)) ||
    replicasLosingKeys.length > 0 ||
    ['forgetNodes', 'separateTwins'].includes(repair.kind);
  const agreedSideEffectKeys = new Set(agreedPlans.flatMap((one) => one.sideEffects.map(({ key }) => key)));
  const newSideEffects = sideEffects.filter(
    (sideEffect) =>
      !routineSideEffects.includes(sideEffect) &&
      (mayLoseData || disruptiveStep !== undefined || !agreedSideEffectKeys.has(sideEffect.key)),
  );
  const disruptionRisk = disruptiveStep
    ? text('The repair would restart or promote {0}', disruptiveStep.node.name)
    : undefined;
  return joinTexts(newSideEffects, '; ') ?? disruptionRisk;
}

/**
 * Whether a plan only connects cluster replicas to the masters that an agreed plan was to connect them to. A replica that
 * hears of its master's new address by gossip, rather than from that master, keeps dialing the old one, and which comes
 * first is chance. Its data is compared and backed up again.
 */
function completesAgreedLinks(
  { repair, overwrites = [] }: RepairPlan,
  agreedPlans: readonly RepairPlan[],
): boolean {
  const agreedOverwrites = agreedPlans.flatMap((one) => one.overwrites ?? []);
  return (
    repair.kind === 'reintroduceNodes' &&
    overwrites.every(
      ({ node, sourceNodeId: by, needsConsent }) =>
        !needsConsent && agreedOverwrites.some((one) => one.node === node && one.sourceNodeId === by),
    )
  );
}

function stepKey(step: RepairStep): string {
  const { kind, node, what } = step;
  return JSON.stringify([
    kind,
    node.id,
    what.key,
    'action' in step && step.action,
    'masterIdToKill' in step && step.masterIdToKill,
  ]);
}

/** Whether a plan that was made anew has no step, side effect or loss that the confirmed ones did not have. */
export function isCoveredByPlans(plan: RepairPlan, confirmedPlans: readonly RepairPlan[]): boolean {
  const effectsOf = ({ steps, replicasLosingKeys = [], overwrites = [] }: RepairPlan): string[] => [
    ...steps.map(stepKey),
    ...replicasLosingKeys.map((id) => `discards ${id}`),
    ...overwrites.map(({ node, sourceNodeId: by }) => `overwrites ${node} ${by}`),
  ];
  const confirmedEffects = new Set(confirmedPlans.flatMap(effectsOf));
  const confirmedSideEffectKeys = new Set(
    confirmedPlans.flatMap(({ sideEffects }) => sideEffects.map(({ key }) => key)),
  );
  return (
    effectsOf(plan).every((effect) => confirmedEffects.has(effect)) &&
    plan.sideEffects.every(
      (sideEffect) =>
        confirmedSideEffectKeys.has(sideEffect.key) || plan.routineSideEffects?.includes(sideEffect),
    )
  );
}

/**
 * A fingerprint that is equal before and after a round that has changed nothing. A finding whose repair has become
 * smaller counts as progress.
 */
export const findingsFingerprint = (findings: readonly Finding[]): string =>
  findings
    .map(({ id, remedy }) => `${id} ${remedy.kind === 'action' ? JSON.stringify(remedy.repair) : ''}`)
    .sort()
    .join('\n');
