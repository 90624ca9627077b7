import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MigrationRegistry } from '../../../src/core/activity/running-migrations';
import { claimedSlotsOf } from '../../../src/core/model/cluster-facts';
import { toSlotRanges } from '../../../src/core/model/slot-ranges';
import type { SlotMove } from '../../../src/core/model/slots/migration-progress';
import { openSlots } from '../../../src/core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../../src/core/model/snapshot';
import { observedRole } from '../../../src/core/model/topology';
import type { EngineMonitor } from '../../../src/core/monitor/engine-monitor';
import { finishOpenSlotMoves, undoOpenSlotMoves } from '../../../src/topologies/slots/close-migration';
import { missing } from '../../fixtures/slot-data';
import { randomNumbers } from '../../lab/random';
import type { Say } from '../../lab/say';

const work = { signal: new AbortController().signal, reportStep() {} };

export interface KillRounds {
  readonly rounds: number;
  readonly seed: number;
  /** How many slots a mover is given. */
  readonly slots: number;
  /** It is killed within this time after its first slots have moved, ms. */
  readonly withinMs: number;
  /** As they were filled. */
  readonly keysPerSlot: number;
}

/** What was wrong after any of the rounds, and whether movers were hit while slots were open. */
export interface Killed {
  missing: number;
  open: number;
  /** Rounds in which slots were open after the kill. */
  hit: number;
}

/**
 * Again and again: a process that moves slots is killed at a random moment, then Finish and Undo in turn must leave every
 * key where it belongs and no slot open.
 */
export async function killMovers(
  monitor: EngineMonitor,
  id: string,
  { rounds, seed, slots, withinMs, keysPerSlot }: KillRounds,
  say: Say,
): Promise<Killed> {
  say(`random kill: seed ${seed}`);
  const random = randomNumbers(seed);
  const killed: Killed = { missing: 0, open: 0, hit: 0 };
  for (let round = 0; round < rounds; round++) {
    await moveUntilKilled(id, randomMove(await asked(monitor, id), slots, random), random() * withinMs);
    const open = openSlots(await asked(monitor, id)).length;
    if (open > 0) killed.hit++;
    const close = round % 2 === 0 ? finishOpenSlotMoves : undoOpenSlotMoves;
    await close({ monitor, operation: work }, new MigrationRegistry(), id);
    const after = await asked(monitor, id);
    const left = openSlots(after).length;
    const lost = await missing(monitor, after, keysPerSlot);
    killed.open += left;
    killed.missing += lost;
    say(`round ${round + 1}: ${open} open when killed, ${left} after ${close.name}, ${lost} keys missing`);
  }
  return killed;
}

async function asked(monitor: EngineMonitor, id: string): Promise<TopologySnapshot> {
  const topology = await monitor.queryNodes(id);
  if (!topology) throw new Error('no topology');
  return topology;
}

/** From the master that has most to one of the others. */
function randomMove(topology: TopologySnapshot, slots: number, random: () => number): SlotMove {
  const masters = topology.nodes
    .filter((n) => observedRole(n) === 'master')
    .map((n) => ({
      id: n.id,
      slots: claimedSlotsOf(n).flatMap(([a, b]) => Array.from({ length: b - a + 1 }, (_, i) => a + i)),
    }))
    .sort((a, b) => b.slots.length - a.slots.length);
  const [from, ...others] = masters;
  const to = others[Math.floor(random() * others.length)];
  if (!from || !to) throw new Error('no masters');
  const first = Math.floor(random() * Math.max(1, from.slots.length - slots));
  return { from: from.id, to: to.id, slots: toSlotRanges(from.slots.slice(first, first + slots)) };
}

/** Runs a mover in a process of its own and kills it some time after its first slots have moved. */
async function moveUntilKilled(id: string, move: SlotMove, afterMs: number): Promise<void> {
  const script = join(__dirname, 'move-until-killed.ts');
  const child = spawn(process.execPath, ['--import', 'tsx', script, id, JSON.stringify([move])], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = new Promise<number | null>((resolve) => child.on('exit', resolve));
  const began = new Promise<void>((resolve) => child.stdout.once('data', () => resolve()));
  await Promise.race([began, ended]);
  await sleep(afterMs);
  child.kill('SIGKILL');
  const code = await ended;
  if (code !== null && code !== 0) throw new Error(`the mover ended with ${code}`);
}
