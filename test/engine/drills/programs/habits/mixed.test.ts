// @module-tag release
// Work that comes and goes by chance must not be taken for work that has stopped.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { drillSideBySide, type Setting, TOLERANCE_MS } from './drill-side-by-side';
import { type OwnLog, startProgram } from './habits';

const PROGRAM = [process.execPath, join(__dirname, 'mixed-program.mjs')];

/** Its other tasks are too rare to wait for. */
const FREQUENT_TASKS = ['cache', 'order', 'session', 'view', 'transfer', 'limit', 'produce', 'consume'];

const tasksNotDoneSince = ({ done }: OwnLog, since: number): string[] =>
  FREQUENT_TASKS.filter((task) => !done.some(({ at, unit }) => at > since && unit.startsWith(task)));

test.each<Setting>([
  ['sentinel', 'freeze', 'forwarded'],
  ['sentinel', 'kill', 'forwarded'],
  ['cluster', 'kill', 'forwarded'],
  ['sentinel', 'freeze', 'sampled'],
  ['cluster', 'kill', 'sampled'],
])('%s, %s, %s: a good program with mixed, irregular work passes ten times in ten', (...setting) =>
  drillSideBySide(
    setting,
    async (variables, signal) => {
      const copies = [...'abcdefghij'].map((letter) => {
        const name = [...setting, letter].join('-');
        return { name, log: startProgram([...PROGRAM, name], variables, signal) };
      });
      const starting = () => copies.flatMap(({ log }) => tasksNotDoneSince(log, 0));
      await expect.poll(starting, { timeout: 60_000 }).toEqual([]);
      return copies;
    },
    async (copies, { programs, data, to }) => {
      expect.soft(programs.map(({ name }) => name).sort()).toEqual(copies.map(({ name }) => name));
      for (const { name, log } of copies) {
        await expect.poll(() => tasksNotDoneSince(log, to), { message: name, timeout: 30_000 }).toEqual([]);
        const kept = await data.smembers(`${name}:{b}`);
        const lost = log.unitsUntil(to).filter((unit) => unit.startsWith('order') && !kept.includes(unit));
        expect.soft(lost, `lost by ${name}`).toEqual([]);

        const program = programs.find((one) => one.name === name);
        const { verdict, silentMs, summary } = program ?? {};
        process.stdout.write(
          `${name} | log: ${log.longestWaitMs} ms | report: ${verdict}, ${silentMs} ms: ${summary}\n`,
        );
        expect.soft(verdict, JSON.stringify(program)).toBe('survived');
        // Its own pauses are no interruption, and must not make it miss a limit.
        expect.soft(silentMs, JSON.stringify(program)).toBeLessThanOrEqual(log.longestWaitMs + TOLERANCE_MS);
      }
    },
  ),
);
