import { setTimeout as sleep } from 'node:timers/promises';
import { killContainer, pauseContainer, unpauseContainer } from '../../src/core/docker/containers/containers';
import type { Engine } from '../../src/core/docker/engine';
import {
  disconnectNetworks,
  readAttachedNetworks,
  reconnectNetworks,
} from '../../src/core/docker/networks/networks';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import { observedRole, requireContainer } from '../../src/core/model/topology';
import { possibleFaults } from '../../src/drills/drill/plan-drill';
import { shardOfNode } from '../../src/topologies/nodes/shard-roles';
import { pickOne } from '../lab/random';
import type { PlannedFault } from './plan-round';
import { lacking } from './recover';

export type NodeFault = 'kill' | 'pause' | 'cutOff' | 'powerCut';

/** What befalls nodes, chosen among those that there are now; a text says why nothing does. */
export interface ChosenFault {
  readonly kind: NodeFault;
  readonly victims: readonly NodeSnapshot[];
}

/**
 * Chooses whom a fault befalls. Data that nobody else has is not destroyed: that it is gone then would prove nothing.
 * @param taken ids of the nodes whose data an operation is taking away itself
 */
export function chooseFault(
  { befalls, pick }: PlannedFault,
  kind: NodeFault,
  topology: TopologySnapshot,
  taken: ReadonlySet<string>,
): ChosenFault | string {
  if (kind === 'powerCut') {
    const why =
      topology.spec?.persistence === 'aof' ? lacking(topology) : 'they keep nothing on disk at once';
    return why ?? { kind, victims: topology.nodes };
  }
  const running = topology.nodes.filter(({ container }) => container?.state === 'running');
  const victim = pickOne(
    running.filter((node) => observedRole(node) === befalls),
    pick,
  );
  if (!victim) return `there is no ${befalls}`;
  // Where nobody can be cut off, standing still comes closest.
  if (kind === 'cutOff' && !possibleFaults(victim, topology).includes('cutOff'))
    return { kind: 'pause', victims: [victim] };
  if (kind === 'kill' && befalls !== 'sentinel' && !othersHaveIt(topology, victim, taken))
    return `nobody else has the data of ${victim.name}`;
  return { kind, victims: [victim] };
}

/** Whether another node of a shard has all that one has, and will keep it. */
function othersHaveIt(topology: TopologySnapshot, node: NodeSnapshot, taken: ReadonlySet<string>): boolean {
  const shard = shardOfNode(topology, node.id);
  const family = shard ? [...shard.replicas, ...(shard.master ? [shard.master] : [])] : [];
  return family.some((other) => {
    if (other.id === node.id || taken.has(other.id) || other.pollResult.kind !== 'data') return false;
    const { replication } = other.pollResult;
    return replication.role === 'master' || (replication.linkStatus === 'up' && !replication.syncInProgress);
  });
}

/** Carries a fault out, and ends it after its time where it ends by itself. */
export async function inflict(engine: Engine, { kind, victims }: ChosenFault, forMs: number): Promise<void> {
  await Promise.all(
    victims.map(requireContainer).map(async ({ id }) => {
      switch (kind) {
        case 'kill':
        case 'powerCut':
          return killContainer(engine, id, 'SIGKILL');
        case 'pause':
          await pauseContainer(engine, id);
          await sleep(forMs);
          return unpauseContainer(engine, id);
        case 'cutOff': {
          const networks = await readAttachedNetworks(engine, id);
          await disconnectNetworks(engine, id, networks);
          await sleep(forMs);
          return reconnectNetworks(engine, id, networks);
        }
      }
    }),
  );
}
