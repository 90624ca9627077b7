/** Finds the nodes that a plan speaks of. No I/O: the dashboard shows commands with it. */

import { type Nodes, PLACEHOLDER } from '../../../core/model/exercise-plan';
import { notesOf } from '../../../core/model/exercise-progress';
import { Failure } from '../../../core/model/failure';
import { MASK } from '../../../core/model/mask';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import {
  dataNodes,
  hostOf,
  observedRole,
  rightfulMaster,
  sentinelNodes,
  votingMasters,
} from '../../../core/model/topology';
import { clusterIdOf } from '../../console/addresses';

/** In a cluster, `current-master` is any master, which then redirects. */
export function nodesCalled(name: string, topology: TopologySnapshot): NodeSnapshot[] {
  switch (name) {
    case 'data-nodes':
      return dataNodes(topology);
    case 'sentinels':
      return sentinelNodes(topology);
    case 'current-replicas':
      return topology.nodes.filter((node) => observedRole(node) === 'replica');
    case 'current-master':
      return topology.shape === 'cluster'
        ? votingMasters(topology).slice(0, 1)
        : [rightfulMaster(topology) ?? []].flat();
    default: {
      const own = notesOf(topology.exercise ?? {}, 'start')[0]?.names[name];
      return topology.nodes.filter((node) => node.name === own);
    }
  }
}

/** @throws Failure if a name stands for no node now, since a check of no nodes has not passed */
export const nodesFor = (on: Nodes, topology: TopologySnapshot): NodeSnapshot[] =>
  [on].flat().flatMap((name) => {
    const found = nodesCalled(name, topology);
    if (found.length > 0) return found;
    if (name === 'current-master') throw new Failure(text('There is no master to which clients could turn'));
    throw new Failure(
      name === 'current-replicas'
        ? text('No replica is responding')
        : text('The exercise needs the node “{0}”, which no longer exists', name),
    );
  });

/** Replaces placeholders, except those whose value is unknown now, such as the id of a node that does not respond. */
export const filledIn = (words: string, topology: TopologySnapshot, password: string = MASK): string =>
  words.replace(PLACEHOLDER, (all, name: string, part?: string) => {
    if (name === 'password') return password;
    const [node] = nodesCalled(name, topology);
    const parts = node && { name: node.name, host: hostOf(node), port: node.port, id: clusterIdOf(node) };
    return String(new Map(Object.entries(parts ?? {})).get(part ?? 'name') ?? all);
  });
