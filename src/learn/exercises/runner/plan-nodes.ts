/** Finds the nodes that a plan names. It does no I/O, because the dashboard shows commands with it. */

import { Failure } from '../../../core/model/failure';
import { SECRET_MASK } from '../../../core/model/mask';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import {
  authoritativeMaster,
  dataNodes,
  hostOf,
  observedRole,
  sentinelNodes,
  slotOwningMasters,
} from '../../../core/model/topology';
import { EXERCISE_PLACEHOLDER, type NodeSelector } from '../../../core/stored/exercise-plan';
import { exerciseNotesOfKind } from '../../../core/stored/exercise-progress';
import { clusterNodeIdOf } from '../../console/addresses';

/** In a cluster, `current-master` is any master, which then redirects. */
export function findNodesByPlanName(name: string, topology: TopologySnapshot): NodeSnapshot[] {
  switch (name) {
    case 'data-nodes':
      return dataNodes(topology);
    case 'sentinels':
      return sentinelNodes(topology);
    case 'current-replicas':
      return topology.nodes.filter((node) => observedRole(node) === 'replica');
    case 'current-master':
      return topology.shape === 'cluster'
        ? slotOwningMasters(topology).slice(0, 1)
        : [authoritativeMaster(topology) ?? []].flat();
    default: {
      const nodeName = exerciseNotesOfKind(topology.exercise ?? {}, 'start')[0]?.names[name];
      return topology.nodes.filter((node) => node.name === nodeName);
    }
  }
}

/** @throws Failure if a name stands for no node now, since a check of no nodes has not passed */
export const requireSelectedNodes = (selector: NodeSelector, topology: TopologySnapshot): NodeSnapshot[] =>
  [selector].flat().flatMap((name) => {
    const nodes = findNodesByPlanName(name, topology);
    if (nodes.length > 0) return nodes;
    if (name === 'current-master') throw new Failure(text('There is no master to which clients could turn'));
    throw new Failure(
      name === 'current-replicas'
        ? text('No replica is responding')
        : text('The exercise needs the node “{0}”, which no longer exists', name),
    );
  });

/** Replaces placeholders, except those whose value is unknown now, such as the id of a node that does not respond. */
export const fillExercisePlaceholders = (
  template: string,
  topology: TopologySnapshot,
  password: string = SECRET_MASK,
): string =>
  template.replace(EXERCISE_PLACEHOLDER, (placeholder, name: string, part?: string) => {
    if (name === 'password') return password;
    const [node] = findNodesByPlanName(name, topology);
    const parts = node && { name: node.name, host: hostOf(node), port: node.port, id: clusterNodeIdOf(node) };
    return String(new Map(Object.entries(parts ?? {})).get(part ?? 'name') ?? placeholder);
  });
