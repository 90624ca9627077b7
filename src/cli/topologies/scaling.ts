import { Argument, type Command } from 'commander';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { mastersOf } from '../../core/model/topology';
import { loadedTopology } from '../../topologies/loaded-topology';
import {
  type NamedAddition,
  proposeAddition,
  proposeNodeRemovals,
  type RemovalProposal,
} from '../../topologies/scaling/scaling';
import { theMasters, UsageError } from '../core/arguments/usage-error';
import { performOn } from '../core/find-topology';
import { type Invocation, isAgreed } from '../core/invocation';
import {
  ACCEPT_LOSS,
  changingCommand,
  orNode,
  type StrategyOptions,
  whole,
  withStrategy,
  YES,
} from '../core/options';
import { say } from '../core/output';
import { checked, plainPlan, planLines, showPlans, unchanged } from '../core/plans';
import { onSomeNodes } from './arguments/node-arguments';
import { checkMasters } from './arguments/wrong-nodes';

export function addCommands(program: Command): void {
  changingCommand(program, 'add shop replica --of shop-7000', 'add nodes')
    .addArgument(
      new Argument('<what>', 'shard: a master without slots').choices(['replica', 'shard', 'sentinels']),
    )
    .option('--of <master>', 'the master that a replica follows; needed if there are several')
    .option('--replicas <n>', 'replicas of a new shard (default: 1)', whole)
    .option('--count <n>', 'how many sentinels (default: 3 if there are none yet, otherwise 1)', whole)
    .option(...ACCEPT_LOSS)
    .action(
      (name: string, kind: NamedAddition['kind'], wanted: Omit<NamedAddition, 'kind'>, command: Command) =>
        performOn(command, name, async (invocation, topology) => {
          const { app, out, operation, options } = invocation;
          if (kind === 'replica' && wanted.of === undefined) assertOneMaster(topology, name);
          const { error } = checkMasters(command, topology, kind === 'replica' ? ['--of'] : [], true);
          if (error) throw error;
          const proposal = await proposeAddition(app, topology, { ...wanted, kind });
          if (options.dryRun) return showPlans(invocation, proposal);
          const { nodes, summary } = await proposal.run(operation);
          out.result({ added: nodes, summary: say(summary) }, [summary, ...proposal.remarks].map(say));
        }),
    );

  withStrategy(
    orNode(changingCommand(program, 'remove-node shop shop-7005 --yes', 'remove a node with its data')),
  )
    .argument('[node]', 'its name')
    .option(...YES)
    .option(...ACCEPT_LOSS)
    .action(
      onSomeNodes(async (invocation, found, [node]) => {
        const { command, app, operation } = invocation;
        const { strategy, way } = command.opts<StrategyOptions>();
        const topology = await loadedTopology(app, found, 'removeNode', operation, node);
        return removeNode(invocation, proposeNodeRemovals(app, topology, node, strategy ?? way));
      }),
    );
}

/** @throws UsageError */
function assertOneMaster(topology: TopologySnapshot, name: string): void {
  const masters = mastersOf(topology);
  const [first, second] = masters;
  if (first && second)
    throw new UsageError(text('A new replica needs --of with its master'), {
      choices: theMasters(masters),
      example: ['add', name, 'replica', '--of', first.name],
      remedies: ['chooseMaster'],
    });
}

/** @returns false if the caller agreed without choosing between several strategies */
async function removeNode(invocation: Invocation, proposals: readonly RemovalProposal[]): Promise<boolean> {
  const { out, operation } = invocation;
  const [first, ...others] = proposals;
  const only = first && others.length === 0 ? await checked(invocation, first) : undefined;
  if (only && isAgreed(invocation)) {
    const { nodes, summary } = await only.run(operation);
    out.result({ removed: nodes, summary: say(summary) }, say(summary));
    return true;
  }
  out.result(
    { ways: (only ? [only] : proposals).map((one) => ({ strategy: one.plan.way, ...plainPlan(one) })) },
    only
      ? [...planLines(only), unchanged(invocation)]
      : [
          ...proposals.flatMap((one) => [`--strategy ${one.plan.way}`, ...planLines(one), '']),
          'Nothing has been changed. To do it, add --yes and one --strategy.',
        ],
  );
  return !isAgreed(invocation);
}
