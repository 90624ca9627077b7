/** Commands about nodes, in which the name of a node may stand in place of its topology. */
import type { Command } from 'commander';
import { isRoleName } from '../../../core/model/node-names';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { locateNode, NodeInsteadOfTopology } from '../../../topologies/find-topologies';
import { theNodes, UsageError } from '../../core/arguments/usage-error';
import { FAILED, MISUSED } from '../../core/exit-codes';
import { topologyFor } from '../../core/find-topology';
import { type Invocation, perform, type Traits } from '../../core/invocation';
import { explainUnclearNode, sampleNode, topologyNeeded } from './wrong-nodes';

interface Operands {
  /** The first one: a topology, or a node. */
  readonly name: string | undefined;
  readonly nodes: readonly string[];
}

type Work<Nodes = readonly string[]> = (
  invocation: Invocation,
  topology: TopologySnapshot,
  nodes: Nodes,
) => Promise<unknown>;

/** The topology of a node. @throws UsageError if several have one of that name */
function topologyOf(node: NodeInsteadOfTopology, invocation: Invocation): Promise<TopologySnapshot> {
  const [{ topology, name }, another] = node.homes;
  if (another) throw topologyNeeded(node, invocation.command, 'before');
  invocation.adviseOn(name);
  return topologyFor(invocation, topology.id);
}

/** A topology comes first: its name has always meant it, also if a node has the same. */
async function resolve(
  invocation: Invocation,
  { name, nodes }: Operands,
): Promise<[TopologySnapshot, readonly string[]]> {
  const [first] = nodes;
  if (name === undefined) {
    const node =
      first === undefined || isRoleName(first) ? undefined : await locateNode(invocation.app, first);
    return [await (node ? topologyOf(node, invocation) : topologyFor(invocation, undefined)), nodes];
  }
  try {
    return [await topologyFor(invocation, name), nodes];
  } catch (error) {
    const takesSeveral = invocation.command.registeredArguments.some(
      (one) => one.name() === 'node' && one.variadic,
    );
    if (!(error instanceof NodeInsteadOfTopology) || (first !== undefined && !takesSeveral)) throw error;
    return [await topologyOf(error, invocation), [name, ...nodes]];
  }
}

/** Finds the topology of the operands, and does the work on it. @throws Failure, Cancelled */
export async function workOnNodes(invocation: Invocation, operands: Operands, work: Work): Promise<unknown> {
  const [topology, nodes] = await resolve(invocation, operands);
  try {
    return await work(invocation, topology, nodes);
  } catch (error) {
    throw explainUnclearNode(error, invocation.command, topology);
  }
}

/** Commander passes an optional node as a word, and several as a list. */
type Action = (
  name: string | undefined,
  given: string | string[] | undefined,
  options: unknown,
  command: Command,
) => Promise<void>;

/** The action of a command whose arguments are a topology and nodes. */
export const onNodes =
  (work: Work, traits?: Traits): Action =>
  (name, given = [], _, command) =>
    perform(
      command,
      name,
      (invocation) => workOnNodes(invocation, { name, nodes: [given].flat() }, work),
      traits,
    );

/** Like {@link onNodes}, for a command that does nothing without a node. */
export const onSomeNodes =
  (work: Work<readonly [string, ...string[]]>): Action =>
  async (name, given = [], options, command) => {
    let hasNode = [given].flat().length > 0;
    const action = onNodes((invocation, topology, [first, ...more]) => {
      if (first === undefined) throw nodeNeeded(command, topology);
      hasNode = true;
      return work(invocation, topology, [first, ...more]);
    });
    await action(name, given, options, command);
    // A missing node is a usage error, also if the topology was not found.
    if (!hasNode && process.exitCode === FAILED) process.exitCode = MISUSED;
  };

function nodeNeeded(command: Command, { name, nodes }: TopologySnapshot): UsageError {
  return new UsageError(text('“{0}” needs a node', command.name()), {
    choices: theNodes(nodes),
    example: [command.name(), name, sampleNode(nodes)?.name ?? 'NODE'],
  });
}
