import { causedBy, errorMessage, existing, Failure } from '../../core/model/failure';
import { SLOT_COUNT } from '../../core/model/slot-ranges';
import type { MigrationEstimate, Move } from '../../core/model/slots/migration-progress';
import { readSlotStats, type SlotMetric, type SlotStats, UNTOLD } from '../../core/model/slots/slot-stats';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { mastersOf } from '../../core/model/topology';
import type { NodeControl, ServerAccess } from '../../core/monitor/roles';
import { timeLimits } from '../../core/time-limits';
import { safeMethod } from './check-moves';
import { countMoves, keysIn } from './count-keys';
import { estimateBytes } from './measure-slots';
import { monitoredOwners } from './migration-node';
import { movesProblem } from './plans/moves';

/**
 * Estimates a migration: the keys as counted by their owners, their size, and the method that would be used.
 * @param moves may be out of date, or come from another program
 * @throws Failure if the moves are not possible, or an owner does not respond
 */
export async function estimateMigration(
  monitor: NodeControl,
  topologyId: string,
  moves: readonly Move[],
): Promise<MigrationEstimate> {
  await monitor.connect();
  const topology = existing(monitor.store.get(topologyId));
  const problem = movesProblem(topology, moves);
  if (problem) throw new Failure(problem);
  const nodeOf = (id: string) => topology.nodes.find((n) => n.id === id);
  const counted = await countMoves(moves, monitoredOwners(monitor, topology));
  const sizes = await Promise.all(
    counted.map(async (move) => {
      const { name = move.from, answer } = nodeOf(move.from) ?? {};
      const allKeys = answer?.kind === 'data' ? answer.server.keys : 0;
      return estimateBytes(await monitor.connectionTo(move.from), move, allKeys).catch((error: unknown) => {
        throw new Failure(text('{0} is not responding', name), causedBy(error));
      });
    }),
  );
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  const keys = keysIn(counted);
  const { method, why } = await safeMethod(monitor, topology, counted);
  return { keys, bytes: Math.round(bytes), method, why };
}

const ALL_SLOTS = ['CLUSTER', 'SLOT-STATS', 'SLOTSRANGE', '0', `${SLOT_COUNT - 1}`] as const;

/**
 * Asks all responding masters at once for their statistics per slot. Masters that refuse or respond too late are listed
 * with the reason; the others' numbers remain valid.
 * @throws Failure when the topology is gone or has no responding master
 */
export async function slotHeat(monitor: ServerAccess, topologyId: string): Promise<SlotStats> {
  const topology = existing(monitor.store.get(topologyId));
  const masters = mastersOf(topology);
  if (masters.length === 0) throw new Failure(text('No master of {0} is responding.', topology.name));
  const at = monitor.now();
  const metrics: Partial<Record<SlotMetric, number[]>> = {};
  const put = (metric: SlotMetric, slot: number, value: number) => {
    metrics[metric] ??= new Array<number>(SLOT_COUNT).fill(UNTOLD);
    metrics[metric][slot] = value;
  };
  const ask = async ({ id, name }: NodeSnapshot): Promise<SlotStats['silent']> => {
    try {
      readSlotStats(await (await monitor.connectionTo(id)).run(ALL_SLOTS, timeLimits.reply), put);
      return [];
    } catch (error) {
      return [{ node: name, why: errorMessage(error) }];
    }
  };
  const silent = await Promise.all(masters.map(ask));
  return { at, metrics, silent: silent.flat() };
}
