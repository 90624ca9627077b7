import type { Command } from 'commander';
import { plainConditions, plainFinding, plainGaps, plainRepair } from '../../api/core/plain-topology';
import { leftByRepair } from '../../core/model/conditions';
import type { Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly, readOnlyFailure } from '../../core/model/sources';
import { text } from '../../core/model/text';
import { checksOf } from '../../diagnosis/addresses/watch-address';
import { diagnoseTopology } from '../../diagnosis/findings/diagnose';
import { describeGaps } from '../../diagnosis/findings/inputs';
import { verifyAndDiagnose } from '../../diagnosis/findings/verify';
import {
  guessedEdits,
  planRepairs,
  type RepairPreview,
  shownSteps,
} from '../../diagnosis/repair/preview-repairs';
import { type RepairResult, repairTopology } from '../../diagnosis/repair/repair';
import { stepLines } from '../../topologies/failover/failover-plan';
import { fileOutcome, hasSucceeded } from '../compose/file-outcome';
import { type IgnoreOptions, ignoreOption } from '../compose/rule-option';
import { STOP_SERVERS } from '../compose/stop-option';
import { failureLines, inCommands } from '../core/advice';
import { onTopology, performOn, withUrl } from '../core/find-topology';
import { type Invocation, isAgreed } from '../core/invocation';
import {
  ACCEPT_LOSS,
  changingCommand,
  readingCommand,
  type StrategyOptions,
  withStrategy,
  YES,
} from '../core/options';
import { SIGNS, say } from '../core/output';
import { failoverLines } from '../topologies/failover-lines';
import { previewLines, type RepairCall, resultLines } from './repair-lines';

export function addCommands(program: Command): void {
  withUrl(
    readingCommand(
      program,
      'verify shop',
      'check that a topology works; the exit code is 1 if a check fails',
    ),
  )
    .option('--write', 'write and delete test keys (default, unless the topology was created elsewhere)')
    .option('--no-write', 'only read')
    .action(onTopology(verify));

  withStrategy(
    changingCommand(
      program,
      'repair shop --yes',
      'repair what “status” found; the exit code is 1 if problems remain',
    ),
  )
    .argument('[finding]', 'its name from “status”, or its id; all if omitted')
    .option(...YES)
    .option('--write', 'apply the patch to the files of a Compose project, so that the repair outlasts “up”')
    .option(...STOP_SERVERS)
    .addOption(ignoreOption())
    .option(...ACCEPT_LOSS)
    .action((name: string, finding: string | undefined, options: RepairOptions, command: Command) =>
      performOn(command, name, async (invocation, { id }) => {
        const { app, operation } = invocation;
        const request = {
          finding,
          strategy: options.strategy ?? options.way,
          patchesFiles: options.write,
          ignore: options.ignore,
        };
        const { dryRun, verbose } = invocation.options;
        const call = { ...request, name, isBrief: !verbose, cutsPlans: !verbose && !dryRun };
        return isAgreed(invocation)
          ? repair(invocation, call, await repairTopology(app, id, request, operation))
          : preview(invocation, call, await planRepairs(app, id, request));
      }),
    );
}

/** @returns whether all checks passed */
async function verify(
  { app, out, operation }: Invocation,
  topology: TopologySnapshot,
  { write: writes = topology.origin === 'created' }: { readonly write?: boolean },
): Promise<boolean> {
  const isWatched = isReadOnly(topology);
  if (isWatched && writes) throw readOnlyFailure(text('Use {0}.', '--no-write'));
  const diagnosis = isWatched ? await diagnoseTopology(app, topology.id, operation.signal) : undefined;
  const { checks, conditions = [] } = diagnosis
    ? { checks: checksOf(diagnosis), conditions: diagnosis.conditions }
    : await verifyAndDiagnose(app, topology, writes, operation);
  const gaps = diagnosis?.gaps ?? [];
  const passed = checks.every(({ outcome }) => outcome === 'passed');
  const lines = checks.flatMap(({ what, outcome, evidence }) =>
    outcome === 'passed'
      ? [`${SIGNS.ok} ${say(what)}`]
      : [`${SIGNS.error} ${say(what)}`, ...evidence.map((line) => `    ${line}`)],
  );
  const notChecked = [
    ...(writes ? [] : [`Writes were not checked.${isWatched ? '' : ' To check them, add --write.'}`]),
    ...[describeGaps(gaps) ?? []].flat().map(say),
  ];
  out.result(
    {
      passed,
      writes,
      checks: checks.map(({ what, outcome, evidence }) => ({ what: say(what), outcome, evidence })),
      notChecked: diagnosis && plainGaps(gaps, inCommands),
      failoverConditions: plainConditions(conditions, inCommands),
    },
    [...lines, ...notChecked.map((note) => `${SIGNS.off} ${note}`), ...failoverLines(conditions)],
  );
  return passed;
}

interface RepairOptions extends StrategyOptions, IgnoreOptions {
  readonly write?: true;
}

const writesFiles = ({ command, options }: Invocation): boolean =>
  command.opts<RepairOptions>().write === true && !options.dryRun;

/** JSON has no place for what the text says about stopped nodes and unfinished topologies. */
function noteState({ out, options }: Invocation, topology: TopologySnapshot, { name }: RepairCall): void {
  const state = options.json && leftByRepair(topology);
  if (state) out.note(`${SIGNS.warning} ${failureLines(state, name).join('\n')}`);
}

/** @returns false if nothing can be done about a problem, or if the files were to be changed and one is left */
async function preview(invocation: Invocation, call: RepairCall, planned: RepairPreview): Promise<boolean> {
  const writes = writesFiles(invocation);
  const { plans, remaining, examined, nextStart } = planned;
  const plain = (finding: Finding) => plainFinding(finding, examined.nodes, inCommands);
  // The servers come first: their repair backs up what the patch would let them overwrite.
  const waits = plans.some(({ finding }) => finding.severity !== 'info');
  const files = await fileOutcome(invocation, nextStart, writes && !waits);
  const shown = plans.map((one) => ({
    finding: plain(one.finding),
    plan: [...one.plan.givesUp.map(say), ...stepLines(shownSteps(one.plan)).map((line) => `  ${say(line)}`)],
    strategies: one.strategies.map(({ name, label }) => ({ name, label: say(label) })),
    edits: [...(nextStart?.edits ?? []), ...guessedEdits([one], nextStart)].map(say),
    ...files.data,
  }));
  noteState(invocation, examined, call);
  invocation.out.result(
    plans.length > 0 ? shown : { repaired: [], remaining: remaining.map(plain), ...files.data },
    previewLines(planned, files, call),
  );
  const hasNoCure = plans.length === 0 && !nextStart?.patch;
  if (hasNoCure && remaining.some(({ severity }) => severity !== 'info')) return false;
  return !writes || (!waits && files.isDone && remaining.length === 0);
}

/** @returns whether no problem is left, in the files too if they were to be changed */
async function repair(invocation: Invocation, call: RepairCall, result: RepairResult): Promise<boolean> {
  const files = await fileOutcome(invocation, result.nextStart, writesFiles(invocation));
  noteState(invocation, result.examined, call);
  invocation.out.result(
    { ...plainRepair(result, inCommands), ...files.data },
    resultLines(result, files, call),
  );
  return hasSucceeded(result, files);
}
