import type { ContainerState, NodeSnapshot, TopologySnapshot } from './snapshot';

/** What the container's state allows. The state of its topology may allow less (capabilities.ts). */
export type ContainerCapability =
  'startable' | 'stoppable' | 'pausable' | 'unpausable' | 'reachable' | 'logs';

const CAPABILITIES_BY_STATE: Readonly<Record<ContainerState, readonly ContainerCapability[]>> = {
  running: ['stoppable', 'pausable', 'reachable', 'logs'],
  paused: ['unpausable', 'logs'],
  restarting: ['stoppable', 'logs'],
  created: ['startable', 'logs'],
  exited: ['startable', 'logs'],
  dead: [],
  removing: [],
};

export function containerCapabilities({ pod, container }: NodeSnapshot): readonly ContainerCapability[] {
  if (pod) return ['logs'];
  return container ? CAPABILITIES_BY_STATE[container.state] : [];
}

/** Whether no node runs, and every node can be started. */
export const areAllNodesStopped = ({ nodes }: Pick<TopologySnapshot, 'nodes'>): boolean =>
  nodes.length > 0 && nodes.every((node) => containerCapabilities(node).includes('startable'));
