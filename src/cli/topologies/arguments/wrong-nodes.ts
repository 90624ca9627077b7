/** Usage errors for names that do not lead to the node that a command needs. */
import type { Command } from 'commander';
import { isRoleName, nodesNamed, UnclearNode } from '../../../core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { masterOf, mastersOf, observedRole } from '../../../core/model/topology';
import { closestWord } from '../../../core/model/util/closest-word';
import type { NodeInsteadOfTopology } from '../../../topologies/find-topologies';
import { isOperand, lineOf, type Part, partsOf } from '../../core/arguments/typed-line';
import { theMasters, UsageError } from '../../core/arguments/usage-error';

/** The node that a name probably stands for. */
function closestNode(name: string, nodes: readonly NodeSnapshot[]): NodeSnapshot | undefined {
  const names = nodes.flatMap((node) => [
    node.name,
    node.container?.name ?? [],
    node.container?.service ?? [],
  ]);
  return nodesNamed(nodes, closestWord(name, names.flat()) ?? name)[0];
}

/** For an example: the node that is least likely to be missed. */
export const sampleNode = (nodes: readonly NodeSnapshot[]): NodeSnapshot | undefined =>
  nodes.findLast(({ intended, container }) => container && intended !== 'sentinel') ?? nodes[0];

const noNodeFor = (flag: string, name: string): Text => text('There is no node {0} for {1}', name, flag);

/** Adds the flag and a line that works to the failure for a node that the user has named. Others pass. */
export function explainUnclearNode(error: unknown, command: Command, { nodes }: TopologySnapshot): unknown {
  if (!(error instanceof UnclearNode)) return error;
  const { wanted, matches, what, why, next } = error;
  const parts = partsOf(command);
  const wrong =
    parts.find(({ flag, value }) => flag && value === wanted) ??
    parts.findLast(({ value }) => value === wanted);
  const better = matches[0] ?? closestNode(wanted, nodes) ?? sampleNode(nodes);
  if (!wrong || !better) return error;
  return new UsageError(wrong.flag && matches.length === 0 ? noNodeFor(wrong.flag, wanted) : what, {
    why,
    choices: next,
    example: lineOf(command, parts.with(parts.indexOf(wrong), { ...wrong, value: better.name })),
  });
}

/**
 * The error for a node's name that several topologies have.
 * @param use whether the example names the topology before the node, or in its place
 */
export function topologyNeeded(
  { what, next, homes }: NodeInsteadOfTopology,
  command: Command,
  use: 'before' | 'instead',
): UsageError {
  const parts = partsOf(command);
  const others = parts.filter(isOperand).slice(1);
  const home =
    homes.find(({ topology }) =>
      others.every(({ value = '' }) => nodesNamed(topology.nodes, value).length > 0),
    ) ?? homes[0];
  const rest = use === 'before' ? parts : parts.toSpliced(parts.findIndex(isOperand), 1);
  return new UsageError(what, { choices: next, example: lineOf(command, [{ value: home.name }, ...rest]) });
}

/**
 * Checks the options that take a master. A node that does not respond passes: the plan says more about it.
 * @param flags those that the command will use
 * @param takesRole whether `master` can stand for a node
 * @returns the command with masters in place of what is wrong, and the first error
 */
export function checkMasters(
  command: Command,
  topology: TopologySnapshot,
  flags: readonly string[],
  takesRole = false,
): { readonly parts: readonly Part[]; readonly error: UsageError | undefined } {
  const { nodes } = topology;
  const masters = mastersOf(topology);
  const typed = partsOf(command);
  // Of an option that cannot be repeated, the last value counts.
  const counts = ({ flag = '', option }: Part, i: number): boolean =>
    flags.includes(flag) &&
    (option?.parseArg !== undefined || i === typed.findLastIndex((one) => one.flag === flag));
  const given = typed.filter(counts).map((part) => {
    const { flag = '', value = '' } = part;
    const named = nodesNamed(nodes, value);
    const isRole = takesRole && named.length === 0 && value === 'master';
    return { part, value, named, fault: isRole ? undefined : faultOf(flag, value, named) };
  });
  const taken = new Set(given.flatMap(({ named, fault }) => (fault ? [] : named)));
  const parts = typed.map((part) => {
    const { fault, value = '', named = [] } = given.find((one) => one.part === part) ?? {};
    if (!fault) return part;
    const free = masters.filter((node) => !taken.has(node));
    const related = named.map((node) => masterOf(node, topology) ?? node).find((node) => free.includes(node));
    const better = related ?? closestNode(value, free) ?? free[0];
    if (better) taken.add(better);
    return { ...part, value: better?.name ?? 'MASTER' };
  });
  const first = given.find(({ fault }) => fault);
  if (!first?.fault || masters.length === 0) return { parts, error: undefined };
  // A node whose container was removed has a cure of its own.
  if (topology.missing?.nodes.some(({ name }) => name === first.value)) return { parts, error: undefined };
  const example = lineOf(command, parts);
  return { parts, error: new UsageError(first.fault, { choices: theMasters(masters), example }) };
}

function faultOf(flag: string, value: string, [node, another]: readonly NodeSnapshot[]): Text | undefined {
  if (!node) return isRoleName(value) ? text('{0} needs the name of a master', flag) : noNodeFor(flag, value);
  if (another) return text('{0} needs one master, but the name {1} is ambiguous', flag, value);
  const role = observedRole(node) ?? 'master';
  return role === 'master' ? undefined : text('{0} needs a master, but {1} is a {2}', flag, value, role);
}
