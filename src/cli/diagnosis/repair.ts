import type { Command } from 'commander';
import {
  toPublicCheckGaps,
  toPublicFailoverConditions,
  toPublicFinding,
  toPublicRepairResult,
} from '../../api/core/public-topology';
import { conditionLeftByRepair } from '../../core/model/conditions';
import type { Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly, readOnlyFailure } from '../../core/model/sources';
import { text } from '../../core/model/text';
import { diagnoseTopology } from '../../diagnosis/findings/diagnose';
import { describeUncheckedInputs } from '../../diagnosis/findings/inputs';
import { verifyAndDiagnose } from '../../diagnosis/findings/verify';
import {
  editsForUnreadableFiles,
  planRepairs,
  previewStepsOf,
  type RepairPreview,
} from '../../diagnosis/repair/preview-repairs';
import { type RepairOutcome, repairTopology } from '../../diagnosis/repair/repair';
import { checksFromDiagnosis } from '../../diagnosis/watch/watch-address';
import { describeNodeCommandSteps } from '../../topologies/failover/failover-plan';
import { applyRepairToComposeFiles, hasRepairSucceeded } from '../compose/file-outcome';
import { createIgnoreRuleOption } from '../compose/rule-option';
import { STOP_SERVERS_OPTION } from '../compose/stop-option';
import { failureLines, translateForCli } from '../core/advice';
import type { IgnoredLintRulesOptions } from '../core/arguments/ignore-options';
import { createTopologyCommandAction, runCliCommandOnTopology, withUrlOptions } from '../core/find-topology';
import { type CliInvocation, isConfirmedByYes } from '../core/invocation';
import {
  ACCEPT_LOSS_OPTION,
  addReadOnlyTopologyCommand,
  addTopologyCommandWithDryRun,
  type StrategyOptions,
  withStrategyOptions,
  YES_OPTION,
} from '../core/options';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
import { failoverConditionLines } from '../topologies/failover-lines';
import { type RepairCallInfo, repairPreviewLines, repairResultLines } from './repair-lines';

export function addCommands(program: Command): void {
  withUrlOptions(
    addReadOnlyTopologyCommand(
      program,
      'verify shop',
      'check that a topology works; the exit code is 1 if a check fails',
    ),
  )
    .option('--write', 'write and delete test keys (default, unless the topology was created elsewhere)')
    .option('--no-write', 'only read')
    .action(createTopologyCommandAction(runVerify));

  withStrategyOptions(
    addTopologyCommandWithDryRun(
      program,
      'repair shop --yes',
      'repair what “status” found; the exit code is 1 if problems remain',
    ),
  )
    .argument('[finding]', 'its name from “status”, or its id; all if omitted')
    .option(...YES_OPTION)
    .option('--write', 'apply the patch to the files of a Compose project, so that the repair outlasts “up”')
    .option(...STOP_SERVERS_OPTION)
    .addOption(createIgnoreRuleOption())
    .option(...ACCEPT_LOSS_OPTION)
    .action((name: string, finding: string | undefined, options: RepairOptions, command: Command) =>
      runCliCommandOnTopology(command, name, async (invocation, { id }) => {
        const { app, operation } = invocation;
        const request = {
          findingNameOrId: finding,
          strategy: options.strategy ?? options.way,
          patchesFiles: options.write,
          ignoredRuleIds: options.ignore,
        };
        const { dryRun, verbose } = invocation.options;
        const call = { ...request, name, isBrief: !verbose, shortensPlans: !verbose && !dryRun };
        return isConfirmedByYes(invocation)
          ? printRepairResult(invocation, call, await repairTopology(app, id, request, operation))
          : printRepairPreview(invocation, call, await planRepairs(app, id, request));
      }),
    );
}

/** @returns whether all checks passed */
async function runVerify(
  { app, out, operation }: CliInvocation,
  topology: TopologySnapshot,
  { write: writesTestKeys = topology.origin === 'created' }: { readonly write?: boolean },
): Promise<boolean> {
  const isReadOnlyTopology = isReadOnly(topology);
  if (isReadOnlyTopology && writesTestKeys) throw readOnlyFailure(text('Use {0}.', '--no-write'));
  const diagnosis = isReadOnlyTopology
    ? await diagnoseTopology(app, topology.id, operation.signal)
    : undefined;
  const { checks, failoverConditions: conditions = [] } = diagnosis
    ? { checks: checksFromDiagnosis(diagnosis), failoverConditions: diagnosis.failoverConditions }
    : await verifyAndDiagnose(app, topology, writesTestKeys, operation);
  const gaps = diagnosis?.uncheckedInputs ?? [];
  const passed = checks.every(({ outcome }) => outcome === 'passed');
  const lines = checks.flatMap(({ what, outcome, evidence }) =>
    outcome === 'passed'
      ? [`${STATUS_SYMBOLS.ok} ${renderForCli(what)}`]
      : [`${STATUS_SYMBOLS.error} ${renderForCli(what)}`, ...evidence.map((line) => `    ${line}`)],
  );
  const notChecked = [
    ...(writesTestKeys
      ? []
      : [`Writes were not checked.${isReadOnlyTopology ? '' : ' To check them, add --write.'}`]),
    ...[describeUncheckedInputs(gaps) ?? []].flat().map(renderForCli),
  ];
  out.printResult(
    {
      passed,
      writes: writesTestKeys,
      checks: checks.map(({ what, outcome, evidence }) => ({ what: renderForCli(what), outcome, evidence })),
      notChecked: diagnosis && toPublicCheckGaps(gaps, translateForCli),
      failoverConditions: toPublicFailoverConditions(conditions, translateForCli),
    },
    [
      ...lines,
      ...notChecked.map((note) => `${STATUS_SYMBOLS.off} ${note}`),
      ...failoverConditionLines(conditions),
    ],
  );
  return passed;
}

interface RepairOptions extends StrategyOptions, IgnoredLintRulesOptions {
  readonly write?: true;
}

const shouldWriteFiles = ({ command, options }: CliInvocation): boolean =>
  command.opts<RepairOptions>().write === true && !options.dryRun;

/** JSON has no field for what the text says about stopped nodes and unfinished topologies. */
function warnOfLeftoverState(
  { out, options }: CliInvocation,
  topology: TopologySnapshot,
  { name }: RepairCallInfo,
): void {
  const state = options.json && conditionLeftByRepair(topology);
  if (state) out.printNote(`${STATUS_SYMBOLS.warning} ${failureLines(state, name).join('\n')}`);
}

/** @returns false if nothing can be done about a problem, or if the files were to be changed and one is left */
async function printRepairPreview(
  invocation: CliInvocation,
  call: RepairCallInfo,
  preview: RepairPreview,
): Promise<boolean> {
  const shouldWrite = shouldWriteFiles(invocation);
  const { plans, remainingProblems: remaining, examinedTopology, nextStartPrediction: nextStart } = preview;
  const findingToJson = (finding: Finding) =>
    toPublicFinding(finding, examinedTopology.nodes, translateForCli);
  // The servers come first: their repair backs up what the patch would let them overwrite.
  const mustRepairServersFirst = plans.some(({ finding }) => finding.severity !== 'info');
  const files = await applyRepairToComposeFiles(
    invocation,
    nextStart,
    shouldWrite && !mustRepairServersFirst,
  );
  const plansJson = plans.map((findingPlan) => ({
    finding: findingToJson(findingPlan.finding),
    plan: [
      ...findingPlan.plan.sideEffects.map(renderForCli),
      ...describeNodeCommandSteps(previewStepsOf(findingPlan.plan)).map((line) => `  ${renderForCli(line)}`),
    ],
    strategies: findingPlan.strategies.map(({ name, label }) => ({ name, label: renderForCli(label) })),
    edits: [...(nextStart?.edits ?? []), ...editsForUnreadableFiles([findingPlan], nextStart)].map(
      renderForCli,
    ),
    ...files.data,
  }));
  warnOfLeftoverState(invocation, examinedTopology, call);
  invocation.out.printResult(
    plans.length > 0 ? plansJson : { repaired: [], remaining: remaining.map(findingToJson), ...files.data },
    repairPreviewLines(preview, files, call),
  );
  const hasNoRepair = plans.length === 0 && !nextStart?.patch;
  if (hasNoRepair && remaining.some(({ severity }) => severity !== 'info')) return false;
  return !shouldWrite || (!mustRepairServersFirst && files.areFilesFixed && remaining.length === 0);
}

/** @returns whether no problem is left, in the files too if they were to be changed */
async function printRepairResult(
  invocation: CliInvocation,
  call: RepairCallInfo,
  result: RepairOutcome,
): Promise<boolean> {
  const files = await applyRepairToComposeFiles(
    invocation,
    result.nextStartPrediction,
    shouldWriteFiles(invocation),
  );
  warnOfLeftoverState(invocation, result.examinedTopology, call);
  invocation.out.printResult(
    { ...toPublicRepairResult(result, translateForCli), ...files.data },
    repairResultLines(result, files, call),
  );
  return hasRepairSucceeded(result, files);
}
