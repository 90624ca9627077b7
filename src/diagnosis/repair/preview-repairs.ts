import type { Application } from '../../core/application';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { assertFindingsShown } from '../../core/model/conditions';
import { describeWithCause, Failure, requireTopologyExists, withAdvice } from '../../core/model/failure';
import type { NextStartPrediction } from '../../core/model/observed/next-start';
import type { TopologyExamination } from '../../core/model/rules/examination';
import { isAboutDeliberateSetting } from '../../core/model/rules/owners-choice';
import {
  type Finding,
  findingToRepair,
  type RepairableFinding,
  repairableFindings,
} from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text, withEditorWording } from '../../core/model/text';
import { hasContainer } from '../../core/model/topology';
import { groupBy } from '../../core/model/util/collections';
import type { NodeCommandStep } from '../../topologies/failover/failover-plan';
import { unintendedProblemsIn } from '../findings/repairs/recheck';
import { findingShortName, resolveFindingId } from '../repair-plans/finding-name';
import {
  type PermanentConfigEdit,
  planPermanentEdits,
  withoutOverruledEdits,
} from '../repair-plans/lasting-edits';
import { adviceWithCommands } from '../repair-plans/manual-steps';
import type { RepairPlan, RepairStrategy } from '../repair-plans/repair-plan';
import { findingsRepairedByDefault } from '../repair-plans/repair-rounds';
import { formatStepCommands } from '../repair-plans/repair-step';
import {
  type RepairStrategyChoice,
  StrategyNeededFailure,
  selectPlanByStrategy,
  strategiesOf,
} from '../repair-plans/strategy';
import { readNetworkAddressesEntry } from './network-addresses-entry';
import { prepareRepair } from './prepare-repair';

/** A plan's steps, as shown before anything is sent. */
export const previewStepsOf = ({ steps }: RepairPlan): NodeCommandStep[] =>
  steps.map((step) => ({ what: step.what, node: step.node.name, commands: formatStepCommands(step) }));

/** A finding, and how it would be repaired now. */
export interface FindingRepairPlan {
  /** Includes the evidence that the finding is based on. */
  readonly examinedTopology: TopologySnapshot;
  readonly finding: RepairableFinding;
  readonly plan: RepairPlan;
  /** Empty if there is nothing to choose. */
  readonly strategies: readonly RepairStrategy[];
  /**
   * The edits for the user's own files or commands, as far as the containers show them. See {@link
   * editsForUnreadableFiles}.
   */
  readonly permanentEdits: readonly PermanentConfigEdit[];
}

export interface RepairRequest {
  /** A finding's name or id; undefined for all that can be repaired, and those that turn up meanwhile. */
  readonly findingNameOrId?: string | undefined;
  readonly strategy?: RepairStrategyChoice;
  /** Whether the user's files are to be changed, which may help although the servers cannot be repaired. */
  readonly patchesFiles?: boolean;
  /** The rules whose problems in those files the user accepts. */
  readonly ignoredRuleIds?: readonly string[] | undefined;
}

export interface RepairPreview {
  readonly examinedTopology: TopologySnapshot;
  readonly plans: readonly FindingRepairPlan[];
  /** The problems that these plans do not address. */
  readonly remainingProblems: readonly Finding[];
  /** Remarks about the advice that the plans leave out. */
  readonly remarks: readonly Text[];
  /** With the patch for the user's files, as far as it is known before the servers are repaired. */
  readonly nextStartPrediction: NextStartPrediction | undefined;
}

/**
 * Plans what a repair would do. A finding whose repair is refused or needs a decision does not hold up the others.
 * Changes nothing.
 * @throws Failure or StrategyNeededFailure if every repair is refused or needs a decision
 */
export async function planRepairs(
  app: Application,
  topologyId: string,
  { findingNameOrId: finding, strategy, patchesFiles, ignoredRuleIds: ignore }: RepairRequest,
): Promise<RepairPreview> {
  const { topology, findings } = await examineForRepair(app, topologyId);
  const selectedFindings =
    finding === undefined ? findingsRepairedByDefault(findings) : [getRepairableFinding(findings, finding)];
  const attempts = await Promise.all(
    selectedFindings.map((one) => tryPlanRepairOfFinding(app, topology, one, strategy)),
  );
  const isUnrequestedAdvice = (one: Finding | undefined) => finding === undefined && one?.severity === 'info';
  const possiblePlans = attempts.flatMap((attempt) => (attempt instanceof Failure ? [] : attempt));
  const recreatingPlans = possiblePlans.filter(
    (one) => isUnrequestedAdvice(one.finding) && one.plan.steps.some(({ kind }) => kind === 'recreate'),
  );
  const plans = possiblePlans.filter((one) => !recreatingPlans.includes(one));
  const refusal = attempts.find(
    (attempt, i) => attempt instanceof Failure && !isUnrequestedAdvice(selectedFindings[i]),
  );
  const nextStart = await app.featureHooks.predictNextComposeStart(
    app,
    { topology, findings },
    finding === undefined ? [] : selectedFindings,
    ignore,
  );
  const isAllRefused = plans.length === 0 && refusal instanceof Failure;
  if (isAllRefused && refusal instanceof StrategyNeededFailure) throw refusal;
  if (isAllRefused && !(patchesFiles && nextStart?.problems.length))
    throw withLossWarning(refusal, nextStart);
  const remarks = [
    ...recreatingPlans.map((one) => recreationRemark(one.finding)),
    ...(finding === undefined ? deliberateChoiceRemarks(findings) : []),
  ];
  const isAddressed = ({ id, causedBy }: Finding) =>
    plans.some((one) => [id, causedBy].includes(one.finding.id));
  return {
    examinedTopology: topology,
    plans,
    remarks: isAllRefused ? [describeWithCause(refusal), ...remarks] : remarks,
    nextStartPrediction: nextStart,
    remainingProblems: unintendedProblemsIn(findings).filter((one) => !isAddressed(one)),
  };
}

const recreationRemark = (advice: Finding): Text =>
  withEditorWording(
    text(
      '{0}. This finding is only advice, and its repair recreates containers, so it is repaired only if you specify it by name: {1}',
      advice.what,
      findingShortName(advice),
    ),
    text(
      '{0}. This is only advice, and its repair recreates containers. To repair it anyway, choose Repair… on this finding in the dashboard.',
    ),
  );

/** Remarks on the owner's deliberate choices that are left alone, and on how to have them changed anyway. */
export const deliberateChoiceRemarks = (findings: readonly Finding[]): Text[] =>
  findings
    .filter((one) => isAboutDeliberateSetting(one) && findingToRepair(findings, one.id))
    .map((choice) => {
      const cliMessage = text(
        '{0}. This is left as you configured it. To change it, repair it by name: {1}',
        choice.what,
        findingShortName(choice),
      );
      // The dashboard has no button for a repair that is withheld.
      if (choice.repairOnRequest)
        return withEditorWording(cliMessage, text('{0}. This is left as you configured it.'));
      return withEditorWording(
        cliMessage,
        text(
          '{0}. This is left as you configured it. To change it, choose Repair… on this finding in the dashboard.',
        ),
      );
    });

/** A user whose repair is refused often tries `down` and `up` next. */
function withLossWarning(failure: Failure, nextStart: NextStartPrediction | undefined): Failure {
  const loss = nextStart?.problems.find(({ losesData }) => losesData);
  return loss ? withMoreAdvice(failure, [text('At the next start: {0}', loss.what)], ' ') : failure;
}

export const withMoreAdvice = (failure: Failure, extraAdvice: readonly Text[], separator: string): Failure =>
  withAdvice(failure, joinTexts([failure.next ?? [], extraAdvice].flat(), separator));

export async function examineForRepair(
  { diagnostics }: Application,
  topologyId: string,
): Promise<TopologyExamination> {
  const examination = requireTopologyExists(await diagnostics.diagnose(topologyId));
  assertFindingsShown(examination.topology);
  return examination;
}

function getRepairableFinding(findings: readonly Finding[], nameOrId: string): RepairableFinding {
  const id = resolveFindingId(findings, nameOrId);
  const finding = findingToRepair(findings, id);
  if (finding) return finding;
  const { remedy, shellCommands: commands = [] } = findings.find((f) => f.id === id) ?? {};
  if (remedy?.kind === 'advice')
    throw new Failure(text('This cannot be repaired now: {0}', adviceWithCommands(remedy.text, commands)));
  const names = repairableFindings(findings).map(findingShortName);
  throw new Failure(text('This problem no longer exists.'), {
    why: `repairable now: ${names.join(', ') || 'nothing'}`,
  });
}

export async function tryPlanRepairOfFinding(
  app: Application,
  examinedTopology: TopologySnapshot,
  finding: RepairableFinding,
  strategy: RepairStrategyChoice,
): Promise<FindingRepairPlan | Failure> {
  const planResult = await prepareRepair(app, examinedTopology.id, finding.remedy.repair);
  const plan = selectPlanByStrategy(planResult, strategy);
  if (plan instanceof Failure) return plan;
  const edits = await readPermanentEdits(app, examinedTopology, plan);
  return { examinedTopology, finding, plan, strategies: strategiesOf(planResult), permanentEdits: edits };
}

/** Must be called before the repair, which may rewrite the files. */
export async function readPermanentEdits(
  { monitor, log }: Application,
  topology: TopologySnapshot,
  plan: RepairPlan,
): Promise<PermanentConfigEdit[]> {
  if (topology.origin !== 'discovered') return [];
  const engine = await monitor.connect();
  const sources = topology.nodes
    .filter(hasContainer)
    .filter(({ container }) => !container.isMachineUnreachable)
    .map(
      async ({ id, container }) =>
        [id, (await readServerStartup(engine, container.id)).configSource] as const,
    );
  const networks = new Set(
    topology.nodes
      .filter(({ container }) => !container?.isMachineUnreachable)
      .flatMap(({ evidence }) => evidence?.container?.networks ?? [])
      .flatMap(({ name, address, isStatic }) => (address && !isStatic ? name : [])),
  );
  const subnets = [...networks].map((name) => readNetworkAddressesEntry(engine, name, log));
  const [sourceEntries, subnetEntries] = await Promise.all([Promise.all(sources), Promise.all(subnets)]);
  return planPermanentEdits(plan, topology, new Map(sourceEntries), new Map(subnetEntries.flat()));
}

/** The preview of a plan that the user has chosen. @throws Failure */
export async function previewChosenPlan(
  app: Application,
  examinedTopology: TopologySnapshot,
  finding: RepairableFinding,
  plan: RepairPlan,
): Promise<RepairPreview> {
  const edits = await readPermanentEdits(app, examinedTopology, plan);
  return {
    examinedTopology,
    nextStartPrediction: undefined,
    plans: [{ examinedTopology, finding, plan, strategies: [], permanentEdits: edits }],
    remainingProblems: [],
    remarks: [],
  };
}

/** The edits for nodes whose files could not be read. */
export const editsForUnreadableFiles = (
  plans: readonly Pick<FindingRepairPlan, 'permanentEdits'>[],
  nextStart: NextStartPrediction | undefined,
): Text[] =>
  groupBy(
    withoutOverruledEdits(plans.flatMap(({ permanentEdits: edits }) => edits)).filter(
      ({ nodeIds }) => !nodeIds.every((id) => nextStart?.predictedNodeIds.includes(id)),
    ),
    ({ instruction: what }) => JSON.stringify(what),
  ).map(([{ instruction: what }]) => what);
