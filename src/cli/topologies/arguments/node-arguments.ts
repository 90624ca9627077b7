/** The operands of a command about nodes, in which the name of a node may stand in place of its topology. */
import type { Command } from 'commander';
import { isRoleName } from '../../../core/model/node-names';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { lookUpAsNodeName, NodeInsteadOfTopologyFailure } from '../../../topologies/find-topologies';
import { nodesListSentence, UsageError } from '../../core/arguments/usage-error';
import { EXIT_FAILED, EXIT_USAGE_ERROR } from '../../core/exit-codes';
import { ambiguousNodeError, openTopologyForCommand } from '../../core/find-topology';
import { type CliInvocation, type CommandRunOptions, runCliCommand } from '../../core/invocation';
import { chooseNodeForExample, toUsageErrorIfNodeUnresolved } from './wrong-nodes';

interface NodeOperands {
  readonly name: string | undefined;
  readonly nodeNames: readonly string[];
}

type NodeCommandHandler<Nodes = readonly string[]> = (
  invocation: CliInvocation,
  topology: TopologySnapshot,
  nodes: Nodes,
) => Promise<unknown>;

/** The topology of a node. @throws UsageError if several topologies have a node of that name */
function findTopologyOfNode(
  nodeMatch: NodeInsteadOfTopologyFailure,
  invocation: CliInvocation,
): Promise<TopologySnapshot> {
  const [{ topology, name: topologyOrNodeName }, secondMatch] = nodeMatch.owningTopologies;
  if (secondMatch) throw ambiguousNodeError(nodeMatch, invocation.command, 'before');
  invocation.setTopologyNameForErrorHints(topologyOrNodeName);
  return openTopologyForCommand(invocation, topology.id);
}

/** If a topology and a node have the same name, the topology wins. */
async function resolveOperands(
  invocation: CliInvocation,
  { name: topologyOrNodeName, nodeNames: nodes }: NodeOperands,
): Promise<[TopologySnapshot, readonly string[]]> {
  const [firstNode] = nodes;
  if (topologyOrNodeName === undefined) {
    const nodeMatch =
      firstNode === undefined || isRoleName(firstNode)
        ? undefined
        : await lookUpAsNodeName(invocation.app, firstNode);
    return [
      await (nodeMatch
        ? findTopologyOfNode(nodeMatch, invocation)
        : openTopologyForCommand(invocation, undefined)),
      nodes,
    ];
  }
  try {
    return [await openTopologyForCommand(invocation, topologyOrNodeName), nodes];
  } catch (error) {
    const takesSeveralNodes = invocation.command.registeredArguments.some(
      (one) => one.name() === 'node' && one.variadic,
    );
    if (!(error instanceof NodeInsteadOfTopologyFailure) || (firstNode !== undefined && !takesSeveralNodes))
      throw error;
    return [await findTopologyOfNode(error, invocation), [topologyOrNodeName, ...nodes]];
  }
}

/** Finds the topology of the operands, and runs the handler on it. @throws Failure, Cancelled */
export async function runNodeCommandHandler(
  invocation: CliInvocation,
  operands: NodeOperands,
  handler: NodeCommandHandler,
): Promise<unknown> {
  const [topology, nodes] = await resolveOperands(invocation, operands);
  try {
    return await handler(invocation, topology, nodes);
  } catch (error) {
    throw toUsageErrorIfNodeUnresolved(error, invocation.command, topology);
  }
}

/** Commander passes an optional node as a string, and several as an array. */
type NodeCommandAction = (
  topologyOrNodeName: string | undefined,
  nodeArgs: string | string[] | undefined,
  options: unknown,
  command: Command,
) => Promise<void>;

/** The action of a command whose arguments are a topology and nodes. */
export const createNodeCommandAction =
  (handler: NodeCommandHandler, traits?: CommandRunOptions): NodeCommandAction =>
  (topologyOrNodeName, nodeArgs = [], _, command) =>
    runCliCommand(
      command,
      topologyOrNodeName,
      (invocation) =>
        runNodeCommandHandler(
          invocation,
          { name: topologyOrNodeName, nodeNames: [nodeArgs].flat() },
          handler,
        ),
      traits,
    );

/** Like {@link createNodeCommandAction}, for a command that does nothing without a node. */
export const createRequiredNodeCommandAction =
  (handler: NodeCommandHandler<readonly [string, ...string[]]>): NodeCommandAction =>
  async (topologyOrNodeName, nodeArgs = [], options, command) => {
    let hasNode = [nodeArgs].flat().length > 0;
    const action = createNodeCommandAction((invocation, topology, [first, ...rest]) => {
      if (first === undefined) throw missingNodeError(command, topology);
      hasNode = true;
      return handler(invocation, topology, [first, ...rest]);
    });
    await action(topologyOrNodeName, nodeArgs, options, command);
    // A missing node is a usage error, also if the topology was not found.
    if (!hasNode && process.exitCode === EXIT_FAILED) process.exitCode = EXIT_USAGE_ERROR;
  };

function missingNodeError(
  command: Command,
  { name: topologyOrNodeName, nodes }: TopologySnapshot,
): UsageError {
  return new UsageError(text('“{0}” needs a node', command.name()), {
    choices: nodesListSentence(nodes),
    exampleArgs: [command.name(), topologyOrNodeName, chooseNodeForExample(nodes)?.name ?? 'NODE'],
  });
}
