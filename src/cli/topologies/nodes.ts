import type { Command } from 'commander';
import { assertActionPossible } from '../../core/model/conditions';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { readTopology } from '../../topologies/find-topologies';
import type { NodeActionName } from '../../topologies/node-actions/node-actions';
import { proposeNodeAction } from '../../topologies/node-actions/propose-node-action';
import { waitUntilTopologyReady } from '../../topologies/up/bring-up';
import type { CliInvocation } from '../core/invocation';
import { ACCEPT_LOSS_OPTION, addTopologyCommandWithDryRun, allowNodeAsFirstArgument } from '../core/options';
import { renderForCli } from '../core/output';
import { printDryRunPlans } from '../core/plans';
import { createNodeCommandAction, createRequiredNodeCommandAction } from './arguments/node-arguments';

const NODE_ACTION_COMMANDS: readonly (readonly [
  action: NodeActionName,
  description: string,
  sample: string,
])[] = [
  ['start', 'start nodes that were stopped or killed', 'shop --wait'],
  ['stop', 'stop nodes, which may save their data first', 'shop replica'],
  ['restart', 'restart nodes one after another', 'shop shop-6380'],
  ['kill', 'end nodes at once, like a crash', 'shop master --wait'],
  ['pause', 'freeze nodes: connections stay open, but nothing responds', 'shop master'],
  ['unpause', 'let paused nodes continue', 'shop'],
];

export function addCommands(program: Command): void {
  for (const [action, description, exampleArgs] of NODE_ACTION_COMMANDS) {
    const actionCommand = allowNodeAsFirstArgument(
      addTopologyCommandWithDryRun(program, `${action} ${exampleArgs}`, description),
    );
    const nodeHelp =
      'names of nodes, containers or Compose services, or master, replica or sentinel for the first with that role';
    const needsNode = action === 'kill' || action === 'pause';
    const createCommandHandler = needsNode ? createRequiredNodeCommandAction : createNodeCommandAction;
    actionCommand
      .argument('[node...]', needsNode ? nodeHelp : `${nodeHelp}; all if omitted`)
      .option('--wait', 'then wait until clients can use the topology, for example after a failover')
      .option(...ACCEPT_LOSS_OPTION)
      .action(
        createCommandHandler(async (invocation, topology, nodeNames) => {
          const { app, out, operation, options } = invocation;
          const proposal = await proposeNodeAction(app, topology, action, nodeNames, operation.signal);
          if (options.dryRun) return printDryRunPlans(invocation, proposal);
          const { nodes, summary, remarks } = await out.showSlowSteps(() => proposal.run(operation));
          if (actionCommand.opts().wait)
            await out
              .showSlowSteps(() => waitUntilUsable(invocation, topology))
              .catch((error: unknown) => {
                for (const message of [summary, ...remarks]) out.printNote(renderForCli(message));
                throw error;
              });
          out.printResult(
            { action, nodes, notes: remarks.map(renderForCli) },
            [summary, ...remarks].map(renderForCli),
          );
        }),
      );
  }
}

/** Does not wait for a state that only another command can bring about. @throws Failure, Cancelled */
async function waitUntilUsable({ app, operation }: CliInvocation, topology: TopologySnapshot): Promise<void> {
  // The nodes of a discovered topology may be about to be started by the tool that created them.
  if (topology.origin === 'created') assertActionPossible(await readTopology(app, topology.id), 'wait');
  await waitUntilTopologyReady(app, topology, operation, 'running');
}
