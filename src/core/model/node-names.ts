/** The names by which users can refer to a node. */
import { Failure } from './failure';
import type { NodeSnapshot } from './snapshot';
import { nameList, render, type Text, text } from './text';

/** A role name stands for the node that currently has the role, and never for a container or service of that name. */
export const isRoleName = (name: string): boolean => ['master', 'replica', 'sentinel'].includes(name);

/** The nodes with this name or id; else those in the container of this name; else those of this Compose service. */
export function findNodesByName(nodes: readonly NodeSnapshot[], name: string): NodeSnapshot[] {
  const exactMatch = nodes.find((node) => node.name === name || node.id === name);
  if (exactMatch || isRoleName(name)) return exactMatch ? [exactMatch] : [];
  const inContainer = nodes.filter(({ container }) => container?.name === name);
  return inContainer.length > 0
    ? inContainer
    : nodes.filter(({ container }) => container?.composeService === name);
}

/** A name fits no node of a topology, or several. */
export class UnresolvedNodeName extends Failure {
  constructor(
    readonly requestedName: string,
    readonly matches: readonly NodeSnapshot[],
    allNodes: readonly NodeSnapshot[],
  ) {
    const isAmbiguous = matches.length > 0;
    super(
      isAmbiguous
        ? text('The name {0} is ambiguous', requestedName)
        : text('There is no node {0}', requestedName),
      isAmbiguous
        ? { next: text('It fits these nodes: {0}', joinNames(matches)) }
        : { why: `known: ${joinNames(allNodes) || 'none'}` },
    );
  }
}

export const joinNames = (nodes: readonly { readonly name: string }[]): string =>
  nodes.map((n) => n.name).join(', ');

/** The names of up to three nodes; more would make a sentence too long. */
export const shortNameList = (nodes: readonly { readonly name: string }[]): Text =>
  nameList([...nodes.slice(0, 3).map(({ name }) => name), ...(nodes.length > 3 ? ['…'] : [])]);

/** {@link shortNameList} as a string, for findings and repairs, which are grouped by comparing their arguments. */
export const joinFirstThreeNames = (nodes: readonly { readonly name: string }[]): string =>
  render(shortNameList(nodes));

/** With a longer topology name, a narrow side bar cuts off the end of `NAME-sentinel-1`. */
const MAX_TOPOLOGY_PREFIX_LENGTH = 13;

/** A node's name where room is short and its topology is evident: without the topology's name, if that is long. */
export function shortNodeName(
  { name }: { readonly name: string },
  topology: { readonly name: string },
): string {
  const { length } = topology.name;
  const isPrefixed = name.startsWith(topology.name) && /^[-_]./.test(name.slice(length));
  return isPrefixed && length > MAX_TOPOLOGY_PREFIX_LENGTH ? name.slice(length + 1) : name;
}
