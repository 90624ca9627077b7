// @module-tag linux
// The reader agrees with every shell that `sh` may be, or says "unknown". LAB_SCRIPTS=10000 runs more scripts, and
// LAB_SCRIPTS=1@4711 only the one with that seed.
import { expect, onTestFinished, test } from 'vitest';
import {
  analyzeContainerStart,
  type KnownServerStart,
} from '../../../../src/core/startup/analyze-container-start';
import type { TracedText } from '../../../../src/core/startup/traced';
import { containerWith } from './container';
import { ENVIRONMENT, FILES, generateScript } from './generate-script';
import { RealShells, type ShellName, type Started } from './real-shells';

const [COUNT = 120, FIRST_SEED = 1] = process.env.LAB_SCRIPTS?.split('@').map(Number) ?? [];

/** Commands whose status the reader does not claim to know. */
const ASKS = /redis-cli|getent|grep -q port| -a -n |\$\(\(|%r/;

/** An unknown value stands for anything within one argument or line. */
const patternOf = (chars: TracedText): string =>
  chars.map(({ char, isUnknown }) => (isUnknown ? '[^\\n\\0]*' : char.replace(/[^\w\s]/, '\\$&'))).join('');

function differenceOf(read: KnownServerStart, real: Started): string | undefined {
  const args = (read.command ?? []).slice(1).map(({ chars }) => patternOf(chars));
  if (!new RegExp(`^${args.join('\0')}$`).test(real.args.join('\0')))
    return `arguments ${JSON.stringify([args, real.args])}`;
  const lines = read.directives.flatMap(({ origin }) =>
    origin.kind === 'line' ? patternOf(origin.chars) : [],
  );
  const realLines = real.file.split(/(?<=\n)/).filter((line) => !/^\s*(?:#|$)/.test(line));
  if (!new RegExp(`^${lines.join('')}$`).test(realLines.join('')))
    return `file ${JSON.stringify([lines, realLines])}`;
  return (read.isBehindShell ?? real.isBehindShell) === real.isBehindShell ? undefined : 'parent process';
}

test('of generated start scripts, the reader knows many, and misreads none', {
  timeout: 60_000 + COUNT * 200,
}, async () => {
  const shells = await RealShells.install();
  onTestFinished(() => shells.dispose());
  const counts = { listed: { all: 0, known: 0 }, odd: { all: 0, known: 0 } };
  const misread: string[] = [];
  let runs = 0;
  let failures = 0;
  for (let seed = FIRST_SEED; seed < FIRST_SEED + COUNT; seed++) {
    const { shell, script, isFile, args, isOdd } = generateScript(seed);
    const command = isFile ? [shell, 'start.sh', ...args] : [shell, '-c', script, 'name', ...args];
    const files = { ...FILES, 'start.sh': script };
    const read = analyzeContainerStart(containerWith(command, ENVIRONMENT, files));
    const count = counts[isOdd ? 'odd' : 'listed'];
    count.all++;
    if (read.kind !== 'server') continue;
    count.known++;
    const names: ShellName[] = shell === 'bash' ? ['bash'] : ['dash', 'bash', 'busybox'];
    for (const [i, name] of names.entries()) {
      const { starts, status } = shells.run(name, command, ENVIRONMENT, files, (seed + i) % 2 === 0);
      const [start] = starts;
      runs++;
      // A script may fail before its server starts, for a reason that only its run shows.
      if (!start && status !== 0 && ASKS.test(script)) {
        failures++;
        continue;
      }
      const difference = start && starts.length === 1 ? differenceOf(read, start) : `${starts.length} starts`;
      if (difference) misread.push(`seed ${seed}, ${name} as ${shell}: ${difference}\n${script}`);
    }
  }
  if (process.env.LAB_SCRIPTS)
    process.stdout.write(`${JSON.stringify({ ...counts, runs, failures, misread: misread.length })}\n`);
  expect(misread.slice(0, 10).join('\n\n')).toBe('');
  if (COUNT < 100) return;
  expect(counts.listed.known / counts.listed.all).toBeGreaterThan(0.6);
  expect(counts.odd.known / counts.odd.all).toBeGreaterThan(0.15);
  expect(failures / runs).toBeLessThan(0.05);
});
