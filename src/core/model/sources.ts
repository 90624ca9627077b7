import { Failure } from './failure';
import type { ProcessFacts } from './observed/process-facts';
import type { NodeSnapshot, TopologySnapshot } from './snapshot';
import { type Text, text } from './text';

/**
 * What a source of servers can do besides asking them for their state.
 *
 * - `change`: run operations.
 * - `probe`: send commands that only read, but are many, or are held back like a write.
 * - `containers`: inspect containers, their networks and their files.
 * - `members`: list every server that exists, with its address. An address without one is then known to be outdated.
 * - `processes`: tell whether a server's process runs, and how it ended.
 * - `logs`: read the output of servers.
 */
export type ServerSourceAbility = 'change' | 'probe' | 'containers' | 'members' | 'processes' | 'logs';

const ENGINE_ABILITIES: readonly ServerSourceAbility[] = [
  'change',
  'probe',
  'containers',
  'members',
  'processes',
  'logs',
];

/** A source that is not listed is read-only, and knows only what its servers reply. */
const ABILITIES_BY_ORIGIN: Partial<Record<TopologySnapshot['origin'], readonly ServerSourceAbility[]>> = {
  created: ENGINE_ABILITIES,
  discovered: ENGINE_ABILITIES,
  address: ['probe'],
  kubernetes: ['members', 'processes', 'logs'],
};

export const sourceHasAbility = (
  { origin }: Pick<TopologySnapshot, 'origin'>,
  ability: ServerSourceAbility,
): boolean => ABILITIES_BY_ORIGIN[origin]?.includes(ability) === true;

export const isReadOnly = (topology: Pick<TopologySnapshot, 'origin'>): boolean =>
  !sourceHasAbility(topology, 'change');

/** Refuses to change servers that are watched by address. @param next what to do instead */
export const readOnlyFailure = (next?: Text): Failure =>
  new Failure(
    text('Servers that are watched by address are read-only in Topology Lab, which never changes them.'),
    next && { next },
  );

/** Whether the source lists a node itself. Other nodes are known only from replies. */
export const hasContainerOrPod = (node: NodeSnapshot | undefined): boolean =>
  Boolean(node?.container ?? node?.pod);

/** Equal for nodes that share a loopback address; undefined if that is unknown. */
export const containerOrPodId = (node: NodeSnapshot | undefined): string | undefined =>
  node?.container?.id ?? node?.pod?.uid;

export const processFactsOf = ({ evidence, pod }: NodeSnapshot): ProcessFacts | undefined =>
  evidence?.container ?? pod;

/** The state and the status of a node's container, in the engine or in its pod. */
export const containerStatusOf = ({
  container,
  pod,
}: NodeSnapshot): { readonly state: string; readonly status: string } | undefined => container ?? pod;
