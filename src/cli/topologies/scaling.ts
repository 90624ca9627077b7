import { Argument, type Command } from 'commander';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { mastersOf } from '../../core/model/topology';
import { waitForLoadedTopology } from '../../topologies/loaded-topology';
import {
  type NodeAdditionInput,
  proposeNodeAddition,
  proposeNodeRemovals,
  type RemovalProposal,
} from '../../topologies/scaling/scaling';
import { mastersListSentence, UsageError } from '../core/arguments/usage-error';
import { runCliCommandOnTopology } from '../core/find-topology';
import { type CliInvocation, isConfirmedByYes } from '../core/invocation';
import {
  ACCEPT_LOSS_OPTION,
  addTopologyCommandWithDryRun,
  allowNodeAsFirstArgument,
  parseWholeNumber,
  type StrategyOptions,
  withStrategyOptions,
  YES_OPTION,
} from '../core/options';
import { renderForCli } from '../core/output';
import {
  confirmationLines,
  confirmationToJson,
  nothingChangedLine,
  printDryRunPlans,
  withPredictedLossRemark,
} from '../core/plans';
import { createRequiredNodeCommandAction } from './arguments/node-arguments';
import { checkMasterOptions } from './arguments/wrong-nodes';

export function addCommands(program: Command): void {
  addTopologyCommandWithDryRun(program, 'add shop replica --of shop-7000', 'add nodes')
    .addArgument(
      new Argument('<what>', 'shard: a master without slots').choices(['replica', 'shard', 'sentinels']),
    )
    .option('--of <master>', 'the master that a replica follows; needed if there are several')
    .option('--replicas <n>', 'replicas of a new shard (default: 1)', parseWholeNumber)
    .option(
      '--count <n>',
      'how many sentinels (default: 3 if there are none yet, otherwise 1)',
      parseWholeNumber,
    )
    .option(...ACCEPT_LOSS_OPTION)
    .action(
      (
        name: string,
        kind: NodeAdditionInput['kind'],
        additionOptions: Omit<NodeAdditionInput, 'kind'>,
        command: Command,
      ) =>
        runCliCommandOnTopology(command, name, async (invocation, topology) => {
          const { app, out, operation, options } = invocation;
          if (kind === 'replica' && additionOptions.of === undefined) assertAtMostOneMaster(topology, name);
          const { error } = checkMasterOptions(command, topology, kind === 'replica' ? ['--of'] : [], true);
          if (error) throw error;
          const proposal = await proposeNodeAddition(app, topology, { ...additionOptions, kind });
          if (options.dryRun) return printDryRunPlans(invocation, proposal);
          const { nodes, summary } = await proposal.run(operation);
          out.printResult(
            { added: nodes, summary: renderForCli(summary) },
            [summary, ...proposal.remarks].map(renderForCli),
          );
        }),
    );

  withStrategyOptions(
    allowNodeAsFirstArgument(
      addTopologyCommandWithDryRun(
        program,
        'remove-node shop shop-7005 --yes',
        'remove a node with its data',
      ),
    ),
  )
    .argument('[node]', 'its name')
    .option(...YES_OPTION)
    .option(...ACCEPT_LOSS_OPTION)
    .action(
      createRequiredNodeCommandAction(async (invocation, selectedTopology, [node]) => {
        const { command, app, operation } = invocation;
        const { strategy, way } = command.opts<StrategyOptions>();
        const topology = await waitForLoadedTopology(app, selectedTopology, 'removeNode', operation, node);
        return runOrShowRemovalProposals(
          invocation,
          proposeNodeRemovals(app, topology, node, strategy ?? way),
        );
      }),
    );
}

/** @throws UsageError */
function assertAtMostOneMaster(topology: TopologySnapshot, name: string): void {
  const masters = mastersOf(topology);
  const [firstMaster, secondMaster] = masters;
  if (firstMaster && secondMaster)
    throw new UsageError(text('A new replica needs --of with its master'), {
      choices: mastersListSentence(masters),
      exampleArgs: ['add', name, 'replica', '--of', firstMaster.name],
      remedies: ['chooseMaster'],
    });
}

/** @returns false if the caller agreed without choosing between several strategies */
async function runOrShowRemovalProposals(
  invocation: CliInvocation,
  proposals: readonly RemovalProposal[],
): Promise<boolean> {
  const { out, operation } = invocation;
  const [firstProposal, ...otherProposals] = proposals;
  const singleProposal =
    firstProposal && otherProposals.length === 0
      ? await withPredictedLossRemark(invocation, firstProposal)
      : undefined;
  if (singleProposal && isConfirmedByYes(invocation)) {
    const { nodes, summary } = await singleProposal.run(operation);
    out.printResult({ removed: nodes, summary: renderForCli(summary) }, renderForCli(summary));
    return true;
  }
  out.printResult(
    {
      ways: (singleProposal ? [singleProposal] : proposals).map((one) => ({
        strategy: one.plan.strategy,
        ...confirmationToJson(one),
      })),
    },
    singleProposal
      ? [...confirmationLines(singleProposal), nothingChangedLine(invocation)]
      : [
          ...proposals.flatMap((one) => [`--strategy ${one.plan.strategy}`, ...confirmationLines(one), '']),
          'Nothing has been changed. To do it, add --yes and one --strategy.',
        ],
  );
  return !isConfirmedByYes(invocation);
}
