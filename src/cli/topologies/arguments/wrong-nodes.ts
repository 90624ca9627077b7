/** Usage errors for names that do not lead to the node that a command needs. */
import type { Command } from 'commander';
import { findNodesByName, isRoleName, UnresolvedNodeName } from '../../../core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { masterOf, mastersOf, observedRole } from '../../../core/model/topology';
import { closestWord } from '../../../core/model/util/closest-word';
import { type CommandLinePart, exampleArgsOf, parseCommandLineParts } from '../../core/arguments/typed-line';
import { mastersListSentence, UsageError } from '../../core/arguments/usage-error';

/** The node that a name probably stands for. */
function findNodeWithClosestName(name: string, nodes: readonly NodeSnapshot[]): NodeSnapshot | undefined {
  const names = nodes.flatMap((node) => [
    node.name,
    node.container?.name ?? [],
    node.container?.composeService ?? [],
  ]);
  return findNodesByName(nodes, closestWord(name, names.flat()) ?? name)[0];
}

/** For an example: the node that is least likely to be missed. */
export const chooseNodeForExample = (nodes: readonly NodeSnapshot[]): NodeSnapshot | undefined =>
  nodes.findLast(({ intendedRole: intended, container }) => container && intended !== 'sentinel') ?? nodes[0];

const noSuchNodeMessage = (flag: string, name: string): Text =>
  text('There is no node {0} for {1}', name, flag);

/**
 * Adds the flag and a working example to the failure about a node that the user has named. Other errors are returned
 * unchanged.
 */
export function toUsageErrorIfNodeUnresolved(
  error: unknown,
  command: Command,
  { nodes }: TopologySnapshot,
): unknown {
  if (!(error instanceof UnresolvedNodeName)) return error;
  const { requestedName, matches, what, why, next } = error;
  const parts = parseCommandLineParts(command);
  const wrongPart =
    parts.find(({ flag, value }) => flag && value === requestedName) ??
    parts.findLast(({ value }) => value === requestedName);
  const suggestedNode =
    matches[0] ?? findNodeWithClosestName(requestedName, nodes) ?? chooseNodeForExample(nodes);
  if (!wrongPart || !suggestedNode) return error;
  return new UsageError(
    wrongPart.flag && matches.length === 0 ? noSuchNodeMessage(wrongPart.flag, requestedName) : what,
    {
      why,
      choices: next,
      exampleArgs: exampleArgsOf(
        command,
        parts.with(parts.indexOf(wrongPart), { ...wrongPart, value: suggestedNode.name }),
      ),
    },
  );
}

/**
 * Checks the options that take a master. A node that does not respond passes: the plan says more about it.
 * @param flags the options that the command will use
 * @param allowsRoleName whether `master` can stand for a node
 * @returns the parts of the command line, with masters in place of the wrong values, and the first error
 */
export function checkMasterOptions(
  command: Command,
  topology: TopologySnapshot,
  flags: readonly string[],
  allowsRoleName = false,
): { readonly parts: readonly CommandLinePart[]; readonly error: UsageError | undefined } {
  const { nodes } = topology;
  const masters = mastersOf(topology);
  const enteredParts = parseCommandLineParts(command);
  // Of an option that cannot be repeated, the last value counts.
  const isEffective = ({ flag = '', option }: CommandLinePart, i: number): boolean =>
    flags.includes(flag) &&
    (option?.parseArg !== undefined || i === enteredParts.findLastIndex((one) => one.flag === flag));
  const masterOptions = enteredParts.filter(isEffective).map((part) => {
    const { flag = '', value = '' } = part;
    const matchingNodes = findNodesByName(nodes, value);
    const isRole = allowsRoleName && matchingNodes.length === 0 && value === 'master';
    return {
      part,
      value,
      named: matchingNodes,
      fault: isRole ? undefined : masterOptionProblem(flag, value, matchingNodes),
    };
  });
  const usedMasters = new Set(masterOptions.flatMap(({ named, fault }) => (fault ? [] : named)));
  const parts = enteredParts.map((part) => {
    const { fault, value = '', named = [] } = masterOptions.find((one) => one.part === part) ?? {};
    if (!fault) return part;
    const unusedMasters = masters.filter((node) => !usedMasters.has(node));
    const relatedMaster = named
      .map((node) => masterOf(node, topology) ?? node)
      .find((node) => unusedMasters.includes(node));
    const suggestedMaster =
      relatedMaster ?? findNodeWithClosestName(value, unusedMasters) ?? unusedMasters[0];
    if (suggestedMaster) usedMasters.add(suggestedMaster);
    return { ...part, value: suggestedMaster?.name ?? 'MASTER' };
  });
  const firstInvalid = masterOptions.find(({ fault }) => fault);
  if (!firstInvalid?.fault || masters.length === 0) return { parts, error: undefined };
  // A node whose container was removed gets different advice elsewhere.
  if (topology.missingParts?.nodes.some(({ name }) => name === firstInvalid.value))
    return { parts, error: undefined };
  const example = exampleArgsOf(command, parts);
  return {
    parts,
    error: new UsageError(firstInvalid.fault, {
      choices: mastersListSentence(masters),
      exampleArgs: example,
    }),
  };
}

function masterOptionProblem(
  flag: string,
  value: string,
  [node, secondMatch]: readonly NodeSnapshot[],
): Text | undefined {
  if (!node)
    return isRoleName(value) ? text('{0} needs the name of a master', flag) : noSuchNodeMessage(flag, value);
  if (secondMatch) return text('{0} needs one master, but the name {1} is ambiguous', flag, value);
  const role = observedRole(node) ?? 'master';
  return role === 'master' ? undefined : text('{0} needs a master, but {1} is a {2}', flag, value, role);
}
