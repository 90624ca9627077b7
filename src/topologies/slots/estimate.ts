import { causeOptionsOf, errorMessage, Failure, requireTopologyExists } from '../../core/model/failure';
import { SLOT_COUNT } from '../../core/model/slot-ranges';
import type { MigrationEstimate, SlotMove } from '../../core/model/slots/migration-progress';
import {
  readSlotStats,
  type SlotMetric,
  type SlotStats,
  UNKNOWN_SLOT_VALUE,
} from '../../core/model/slots/slot-stats';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { mastersOf } from '../../core/model/topology';
import type { RedisServerAccess, ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { timeLimits } from '../../core/time-limits';
import { chooseSafeMigrationMethod } from './check-moves';
import { countKeysOfMoves, totalKeysOf } from './count-keys';
import { estimateMoveBytes } from './measure-slots';
import { ownerLookupViaMonitor } from './migration-node';
import { describeSlotMovesProblem } from './plans/moves';
import { withUnresponsiveNode } from './unresponsive-node';

/**
 * Estimates a migration: the keys as counted by their owners, their size, and the method that would be used.
 * @param moves may be out of date, or come from another program
 * @throws Failure if the moves are not possible, or an owner does not respond
 */
export async function estimateMigration(
  monitor: ServerAndContainerAccess,
  topologyId: string,
  moves: readonly SlotMove[],
): Promise<MigrationEstimate> {
  await monitor.connect();
  const topology = requireTopologyExists(monitor.store.get(topologyId));
  const problem = describeSlotMovesProblem(topology, moves);
  if (problem) throw new Failure(problem);
  const nodeOf = (id: string) => topology.nodes.find((n) => n.id === id);
  const countedMoves = await countKeysOfMoves(moves, ownerLookupViaMonitor(monitor, topology));
  const sizes = await Promise.all(
    countedMoves.map(async (move) => {
      const { name = move.from, pollResult } = nodeOf(move.from) ?? {};
      const totalKeys = pollResult?.kind === 'data' ? pollResult.server.keyCount : 0;
      return estimateMoveBytes(await monitor.connectionTo(move.from), move, totalKeys).catch(
        (error: unknown) => {
          throw withUnresponsiveNode(
            new Failure(text('{0} could not be checked', name), causeOptionsOf(error)),
          );
        },
      );
    }),
  );
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  const keys = totalKeysOf(countedMoves);
  const { method, why } = await chooseSafeMigrationMethod(monitor, topology, countedMoves);
  return { keys, bytes: Math.round(bytes), method, why };
}

const SLOT_STATS_COMMAND = ['CLUSTER', 'SLOT-STATS', 'SLOTSRANGE', '0', `${SLOT_COUNT - 1}`] as const;

/**
 * Asks all responding masters at once for their statistics per slot. Masters that refuse or respond too late are listed
 * with the reason; the others' numbers remain valid.
 * @throws Failure when the topology is gone or has no responding master
 */
export async function querySlotStats(monitor: RedisServerAccess, topologyId: string): Promise<SlotStats> {
  const topology = requireTopologyExists(monitor.store.get(topologyId));
  const masters = mastersOf(topology);
  if (masters.length === 0) throw new Failure(text('No master of {0} is responding.', topology.name));
  const at = monitor.now();
  const metrics: Partial<Record<SlotMetric, number[]>> = {};
  const setMetric = (metric: SlotMetric, slot: number, value: number) => {
    metrics[metric] ??= new Array<number>(SLOT_COUNT).fill(UNKNOWN_SLOT_VALUE);
    metrics[metric][slot] = value;
  };
  const queryMaster = async ({ id, name }: NodeSnapshot): Promise<SlotStats['mastersWithoutStats']> => {
    try {
      readSlotStats(
        await (await monitor.connectionTo(id)).run(SLOT_STATS_COMMAND, timeLimits.reply),
        setMetric,
      );
      return [];
    } catch (error) {
      return [{ node: name, why: errorMessage(error) }];
    }
  };
  const failures = await Promise.all(masters.map(queryMaster));
  return { at, metrics, mastersWithoutStats: failures.flat() };
}
