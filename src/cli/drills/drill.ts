import { type Command, Option } from 'commander';
import { proposeDrill } from '../../drills/drill/drill';
import { FAULT_NAMES, PREFERRED_FAULT_NAMES } from '../../drills/faults/fault-names';
import { changingCommand, orNode, withChoices } from '../core/options';
import { showPlans } from '../core/plans';
import { performOnNodes } from '../topologies/arguments/node-arguments';
import { drillOperation, faultMsOf, giveVerdict } from './drill-verdict';
import { type VerdictOptions, withVerdictOptions } from './verdict-options';

interface DrillOptions extends VerdictOptions {
  readonly fault: string;
}

export function addCommands(program: Command): void {
  const command = orNode(
    changingCommand(
      program,
      'drill shop --fault freeze --max-program-outage 15s --junit drill.xml',
      'break a node, and report what your programs and the drill’s test clients went through; the exit code is 1 if that was not as expected',
    ),
  )
    .argument('[node]', 'its name, or master, replica or sentinel; the first master if omitted')
    .addOption(
      withChoices(
        new Option('--fault <fault>', 'how to break it'),
        PREFERRED_FAULT_NAMES,
        FAULT_NAMES,
      ).default('kill'),
    );
  withVerdictOptions(command)
    .option('--compare', 'compare with the previous drill on this topology')
    .action((name: string, given: string | undefined, options: DrillOptions) =>
      performOnNodes(command, { name, nodes: [given ?? []].flat() }, async (invocation, topology, [node]) => {
        const request = { node, fault: options.fault, holdMs: faultMsOf(options) };
        const proposal = await proposeDrill(invocation.app, topology, request);
        if (invocation.options.dryRun) return showPlans(invocation, proposal);
        const beganAt = Date.now();
        return giveVerdict(
          invocation,
          topology,
          await proposal.run(drillOperation(invocation, options), invocation.operation.step),
          { ...options, beganAt },
        );
      }),
    );
}
