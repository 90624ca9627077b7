// What really happened to each habit in a drill, by its own log and by the data.
import { expect } from 'vitest';
import type { ProgramResult } from '../../../../../src/cli/library-types';
import { type Drilled, drillSideBySide, HOLD_MS, type Setting } from './drill-side-by-side';
import { type Habit, habitCommand, type Language, NO_JOB, type OwnLog, startProgram } from './habits';

/** A program that has been waiting for this long in the end does not work. ms */
const DEAD_MS = 3000;

export interface Truth {
  readonly isFine: boolean;
  readonly waitMs: number;
  /** Another wait that the report may give. */
  readonly orWaitMs?: number;
  readonly lost: number;
  readonly lastError?: string | undefined;
  /** Whether its heartbeat went on in the end. */
  readonly beats?: boolean;
}

export interface Row {
  readonly habit: Habit;
  readonly title: string;
  readonly truth: Truth;
  readonly program: ProgramResult | undefined;
}

async function truthOf(
  habit: Habit,
  own: OwnLog,
  producer: OwnLog | undefined,
  drilled: Drilled,
): Promise<Truth> {
  const { data, from, to, hungAt } = drilled;
  const kept = new Set(await data.smembers(`${habit}:{b}`));
  const units = producer || habit === 'new-errors' ? [] : own.unitsUntil(to);
  const lost = new Set(units.filter((unit) => !kept.has(unit)));
  // A job that a replaced master hands out was never added, or is still there on the new one.
  const waiting = await data.lrange(`${habit}:{b}:jobs`, 0, -1);
  const added = new Set(producer?.unitsUntil(Date.now()).filter((unit) => !waiting.includes(unit)));
  const counts = (unit: string): boolean => (producer ? unit === NO_JOB || added.has(unit) : !lost.has(unit));
  const waits = [
    ...own.waits(from, to, counts),
    ...own.heartbeatWaits(from, to),
    ...(producer?.waits(from, to) ?? []),
  ];
  const wasWaitingAt = (moment: number, forMs: number): boolean =>
    waits.some(({ since, until, ms }) => since < moment && until >= moment && ms > forMs);
  // A lock expires whether or not the old master returns.
  const hasHung = habit !== 'own-lock' && wasWaitingAt(hungAt, HOLD_MS);
  return {
    isFine: lost.size === 0 && !hasHung && !wasWaitingAt(to, DEAD_MS),
    waitMs: Math.max(...waits.map(({ ms }) => ms)),
    // Sentinels close MONITOR on the node that they promote, so sampling can miss a dying task's one resent write.
    ...(!drilled.forward && habit === 'task-dies-shared' && { orWaitMs: to - from }),
    lost: lost.size,
    lastError: own.lastError,
    beats: Number(await data.get(`${habit}:{b}:beat`)) > to - DEAD_MS,
  };
}

/** Drills habits side by side. @param habits each with the lines of advice to add to it */
export async function drillHabits(
  language: Language,
  setting: Setting,
  habits: readonly { readonly habit: Habit; readonly lines?: readonly string[] }[],
): Promise<Row[]> {
  const built = await Promise.all(
    habits.map(async ({ habit, lines }) => ({ habit, command: await habitCommand(language, lines) })),
  );
  return drillSideBySide(
    setting,
    async (variables, signal) => {
      const all = built.map(({ habit, command }) => {
        const start = (part: Habit) => startProgram([...command, habit, part], variables, signal);
        return {
          habit,
          own: start(habit),
          producer: habit.startsWith('consumer') ? start('producer') : undefined,
        };
      });
      const starting = () =>
        all.filter(({ own, producer }) => [own, producer].some((log) => log && log.done.length < 3));
      await expect.poll(starting, { timeout: 60_000 }).toEqual([]);
      return all;
    },
    (all, drilled) => {
      const { programs } = drilled;
      expect.soft(programs.map(({ name }) => name).sort()).toEqual(all.map(({ habit }) => habit).sort());
      return Promise.all(
        all.map(async ({ habit, own, producer }) => ({
          habit,
          title: [language, ...setting, habit].join(', '),
          truth: await truthOf(habit, own, producer, drilled),
          program: programs.find(({ name }) => name === habit),
        })),
      );
    },
  );
}
