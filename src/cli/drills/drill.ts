import { basename } from 'node:path';
import { type Command, Option } from 'commander';
import { Cancelled } from '../../core/model/failure';
import { formatExactDuration } from '../../core/model/format';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { proposeDrill } from '../../drills/drill/drill';
import { DEFAULT_SCRIPT_TIMEOUT_MS, type Runbook, resolveScriptCommand } from '../../drills/drill/runbook';
import { FAULT_NAMES, PREFERRED_FAULT_NAMES } from '../../drills/faults/fault-names';
import { prepareProgramConnectionSettings } from '../../topologies/connection-code/program-access';
import { caCertificateFolder } from '../core/application';
import type { CliInvocation } from '../core/invocation';
import {
  addTopologyCommandWithDryRun,
  allowNodeAsFirstArgument,
  withVisibleAndHiddenChoices,
} from '../core/options';
import { printDryRunPlans } from '../core/plans';
import { createNodeCommandAction } from '../topologies/arguments/node-arguments';
import { startProgramInBackground } from '../user-program/run-program';
import { drillOperationContext, holdLimitMsOf, reportDrillVerdict } from './drill-verdict';
import {
  type DrillVerdictOptions,
  parseDurationUpToMaxHoldMs,
  withDrillVerdictOptions,
} from './verdict-options';

interface DrillCommandOptions extends DrillVerdictOptions {
  readonly fault?: string;
  readonly script?: string;
  /** ms */
  readonly scriptTimeout?: number;
}

/** @throws Failure if the script cannot be run, or could not connect */
async function prepareDrillScript(
  { app }: CliInvocation,
  { id }: TopologySnapshot,
  { script, scriptTimeout = DEFAULT_SCRIPT_TIMEOUT_MS }: DrillCommandOptions,
): Promise<Runbook | undefined> {
  if (script === undefined) return undefined;
  const [program, ...args] = await resolveScriptCommand(script);
  const { variables } = await prepareProgramConnectionSettings(app.monitor, id, caCertificateFolder());
  return {
    name: basename(script),
    timeoutMs: scriptTimeout,
    start: () => startProgramInBackground(program, args, variables),
  };
}

export function addCommands(program: Command): void {
  const command = allowNodeAsFirstArgument(
    addTopologyCommandWithDryRun(
      program,
      'drill shop --fault freeze --max-program-outage 15s --junit drill.xml',
      'break a node, and report what your programs and the drill’s test clients went through; the exit code is 1 if that was not as expected',
    ),
  )
    .argument('[node]', 'its name, or master, replica or sentinel; the first master if omitted')
    .addOption(
      withVisibleAndHiddenChoices(
        new Option('--fault <fault>', 'how to break it; kill by default, and none with --script'),
        PREFERRED_FAULT_NAMES,
        FAULT_NAMES,
      ),
    )
    .option(
      '--script <file>',
      'run your own procedure in place of a fault, or once --fault has taken effect; it gets the variables of “run”',
    )
    .option(
      '--script-timeout <duration>',
      `stop the script and fail after this time (default: ${formatExactDuration(DEFAULT_SCRIPT_TIMEOUT_MS)})`,
      parseDurationUpToMaxHoldMs,
    );
  withDrillVerdictOptions(command)
    .option('--compare', 'compare with the previous drill on this topology')
    .hook('preAction', () => {
      const { script, scriptTimeout } = command.opts<DrillCommandOptions>();
      if (scriptTimeout !== undefined && script === undefined)
        command.error("error: option '--script-timeout' needs '--script <file>'");
    })
    .action(
      createNodeCommandAction(async (invocation, topology, [node]) => {
        const options = command.opts<DrillCommandOptions>();
        const request = { node, fault: options.fault, holdMs: holdLimitMsOf(options) };
        const runbook = await prepareDrillScript(invocation, topology, options);
        const proposal = await proposeDrill(invocation.app, topology, request, undefined, runbook);
        if (invocation.options.dryRun) return printDryRunPlans(invocation, proposal);
        const beganAt = Date.now();
        const report = await proposal.run(
          drillOperationContext(invocation, options),
          invocation.operation.reportStep,
        );
        const hasPassed = await reportDrillVerdict(invocation, topology, report, { ...options, beganAt });
        // For the exit code of an interrupted command.
        if (report.script?.ending === 'canceled' && !invocation.timeoutSignal?.aborted) throw new Cancelled();
        return hasPassed;
      }),
    );
}
