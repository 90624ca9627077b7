/** The names by which users can refer to a node. */
import { Failure } from './failure';
import type { NodeSnapshot } from './snapshot';
import { nameList, render, type Text, text } from './text';

/** These stand for the node that has the role now, and so never for a container or service of that name. */
export const isRoleName = (name: string): boolean => ['master', 'replica', 'sentinel'].includes(name);

/** The nodes with this name or id; else those in the container of this name; else those of this Compose service. */
export function nodesNamed(nodes: readonly NodeSnapshot[], name: string): NodeSnapshot[] {
  const own = nodes.find((node) => node.name === name || node.id === name);
  if (own || isRoleName(name)) return own ? [own] : [];
  const contained = nodes.filter(({ container }) => container?.name === name);
  return contained.length > 0 ? contained : nodes.filter(({ container }) => container?.service === name);
}

/** A name fits no node of a topology, or several. */
export class UnclearNode extends Failure {
  constructor(
    readonly wanted: string,
    readonly matches: readonly NodeSnapshot[],
    all: readonly NodeSnapshot[],
  ) {
    const isAmbiguous = matches.length > 0;
    super(
      isAmbiguous ? text('The name {0} is ambiguous', wanted) : text('There is no node {0}', wanted),
      isAmbiguous
        ? { next: text('It fits these nodes: {0}', namesOf(matches)) }
        : { why: `known: ${namesOf(all) || 'none'}` },
    );
  }
}

export const namesOf = (nodes: readonly { readonly name: string }[]): string =>
  nodes.map((n) => n.name).join(', ');

/** The names of up to three nodes; more would make a sentence too long. */
export const shortNameList = (nodes: readonly { readonly name: string }[]): Text =>
  nameList([...nodes.slice(0, 3).map(({ name }) => name), ...(nodes.length > 3 ? ['…'] : [])]);

/** The same as a string, for findings and repairs, which are grouped by comparing their arguments. */
export const someNames = (nodes: readonly { readonly name: string }[]): string =>
  render(shortNameList(nodes));

/** With a longer topology name, a narrow side bar cuts off the end of `NAME-sentinel-1`. */
const ROOM_FOR_TOPOLOGY_NAME = 13;

/** A node's name where room is short and its topology is evident: without the topology's name, if that is long. */
export function nameWithin({ name }: { readonly name: string }, topology: { readonly name: string }): string {
  const { length } = topology.name;
  const isPrefixed = name.startsWith(topology.name) && /^[-_]./.test(name.slice(length));
  return isPrefixed && length > ROOM_FOR_TOPOLOGY_NAME ? name.slice(length + 1) : name;
}
