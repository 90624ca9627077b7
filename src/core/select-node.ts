import { Failure } from './model/failure';
import { isRoleName, joinNames } from './model/node-names';
import { isPaused } from './model/node-presence';
import type { NodeSnapshot, TopologySnapshot } from './model/snapshot';
import { text } from './model/text';
import { findNodeByName, hasContainer, observedRole } from './model/topology';

/**
 * Finds a node by one of its names, or the first that has the role `master`, `replica` or `sentinel`.
 * @param selector the first master if omitted
 * @throws Failure that lists the nodes
 */
export function selectNode(topology: TopologySnapshot, selector?: string): NodeSnapshot {
  const role = selector ?? 'master';
  // Names come first: in many Compose files, a container is named "master", whatever its role is now.
  if (!isRoleName(role) || topology.nodes.some(({ name }) => name === selector))
    return findNodeByName(topology, role);
  const match = topology.nodes.find((node) => observedRole(node) === role);
  if (match) return match;
  throw new Failure(text('No {0} of {1} is responding', role, topology.name), {
    why: `known: ${joinNames(topology.nodes) || 'none'}`,
  });
}

/**
 * Finds nodes in order to do something with their containers.
 * @param selectors as for {@link selectNode}; if empty, all nodes that have a container
 * @throws Failure
 */
export function selectContainerNodes(
  topology: TopologySnapshot,
  selectors: readonly string[],
): NodeSnapshot[] {
  if (selectors.length === 0) return topology.nodes.filter(hasContainer);
  const nodes = [...new Set(selectors.map((one) => selectNode(topology, one)))];
  const withoutContainer = nodes.find(({ container }) => !container);
  if (withoutContainer) throw new Failure(text('{0} has no container on this engine', withoutContainer.name));
  return nodes;
}

/**
 * `unpause master` undoes `pause master`, although another node may be master by now. So a role means a paused node.
 * @returns the paused node's name; otherwise the selector
 * @throws Failure if several nodes could be meant
 */
export function resolvePausedNodeName({ nodes }: TopologySnapshot, selector: string): string {
  if (!isRoleName(selector) || nodes.some(({ name }) => name === selector)) return selector;
  const isSentinel = selector === 'sentinel';
  const names = nodes
    .filter((node) => isPaused(node) && (node.intendedRole === 'sentinel') === isSentinel)
    .map(({ name }) => name);
  if (names.length <= 1 || isSentinel) return names[0] ?? selector;
  throw new Failure(text('Several nodes are paused, and they cannot tell their roles'), {
    next: text('Name the one that you mean: {0}.', names.join(', ')),
  });
}
