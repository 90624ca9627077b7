// Declares the tests for an entry of the catalog: its program fails a drill, gets the text that the report has printed, and
// passes the next one. The program's own log has to agree, and it must have no error on a healthy server.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type ExpectStatic, test } from 'vitest';
import { DEFAULT_HOLD_LIMIT_MS } from '../../../../../src/drills/faults/fault-options';
import { CLIENT_FRAMEWORKS, CLIENT_LIBRARIES } from '../../../../../src/drills/programs/advice/catalog';
import type { ClientFailureKind } from '../../../../../src/topologies/connection-code/libraries/failure-kinds';
import { quickFailover } from '../../../../fixtures/fixture';
import { isIndirect } from '../../../../fixtures/offline/indirect-advice';
import { codeBlocks, insertAdvice } from './insert-advice';
import { complaintsWhileHealthy, drill } from './run-logged';

/** A topology, and what happens to it. */
export interface Situation {
  readonly topology: readonly string[];
  readonly fault: readonly string[];
}

const FREEZE = ['--drill', 'freeze'];

export const sentinels = (downAfterMs: number): string[] => [
  ...['--shape', 'sentinel'],
  ...Object.entries(quickFailover(downAfterMs)).flatMap(([name, value]) => ['--set', `${name}=${value}`]),
];

const SENTINEL: Situation = { topology: sentinels(2000), fault: FREEZE };
const CLUSTER: Situation = { topology: ['--shape', 'cluster', '--set', 'nodeTimeoutMs=2000'], fault: FREEZE };
const ENDPOINT: Situation = { topology: [...sentinels(2000), '--endpoint'], fault: FREEZE };

const planned = (oldConnections: string): Situation => ({
  topology: ['--shape', 'replication', '--endpoint'],
  fault: ['--drill', 'failover', '--old-connections', oldConnections],
});

const SITUATIONS: Readonly<Record<ClientFailureKind, Situation>> = {
  silentEndpoint: ENDPOINT,
  blocking: ENDPOINT,
  subscription: ENDPOINT,
  readOnly: planned('keep'),
  silentSentinel: SENTINEL,
  silentCluster: CLUSTER,
  fixedSentinel: SENTINEL,
  fixedCluster: CLUSTER,
  script: planned('close'),
  exit: planned('close'),
  stopped: planned('keep'),
};

/** The old master never answers again, so that the idle connections of a pool cannot write to it when it continues. */
export const DEAD_MACHINE: Situation = { ...ENDPOINT, fault: [...FREEZE, '--old-connections', 'silent'] };

/** A client that reconnects before the failover sends AUTH to the frozen master, which must time out too. */
export const WITH_PASSWORD: Variant = {
  title: 'with a password',
  failure: 'silentEndpoint',
  situation: { topology: [...sentinels(5000), '--endpoint', '--auth', 'password'], fault: FREEZE },
};

export const IN_TRANSACTION: Variant = {
  title: 'in a transaction',
  failure: 'readOnly',
  argument: 'transaction',
};

interface Variant extends Partial<Pick<Program, 'command' | 'takes' | 'quietSeconds'>> {
  readonly title: string;
  readonly failure: ClientFailureKind;
  readonly situation?: Situation;
  /** For the program, after the failure. */
  readonly argument?: string;
}

interface Program {
  /** In `programs`. Its first argument is the failure, by which it chooses its client and its work. */
  readonly file: string;
  readonly command: (source: string) => Promise<string[]>;
  /** Which code is for this program, if the report also has some for a framework that looks the same. */
  readonly takes?: RegExp;
  /** Longer than its longest wait and its timeout. */
  readonly quietSeconds?: number;
  /** What the first report has to say. */
  readonly says?: RegExp;
  /** A part of the program for which no cure is known. It may still fail the drill, if the report says just that. */
  readonly incurable?: RegExp;
  readonly situations?: Partial<Record<ClientFailureKind, Situation>>;
  readonly variants?: readonly Variant[];
}

/** Long enough for the clients that need no advice to move. ms */
const FIRST_HOLD_MS = 8000;

const MAX_LINES_BESIDE_CODE = 12;

/** For saying that only the client is known. Each indirect form takes one more. */
const LINES_OF_DOUBT = 2;

const LONG = { timeout: 600_000 };

async function expectCured(expect: ExpectStatic, program: Program & Variant): Promise<void> {
  const { file, failure, argument = '', takes, quietSeconds = 8, situation } = program;
  const { topology, fault } = situation ?? program.situations?.[failure] ?? SITUATIONS[failure];
  const source = readFileSync(join(__dirname, 'programs', file), 'utf8');
  const commandOf = async (code: string) => [...(await program.command(code)), failure, argument];

  const first = [...topology, ...fault, '--hold', `${FIRST_HOLD_MS}ms`];
  const before = await drill(first, await commandOf(source));
  process.stdout.write(`${before.report}\n`);
  const blocks = codeBlocks(before.report).filter((block) => takes?.test(block) ?? !isIndirect(block));
  expect([before.code, blocks.length > 0], before.said).toEqual([1, true]);
  expect(before.report, 'Code that this test runs is marked as untested').not.toContain('not tested');
  if (program.says) expect(before.report).toMatch(program.says);
  const prose = before.report
    .trimEnd()
    .split('\n')
    .filter((line) => !/^(?: {4}|$)/.test(line));
  const doubt = /ignore\sor\sreject/.test(before.report)
    ? LINES_OF_DOUBT + codeBlocks(before.report).filter(isIndirect).length
    : 0;
  expect.soft(prose.length, before.report).toBeLessThanOrEqual(MAX_LINES_BESIDE_CODE + doubt);

  const cured = await commandOf(insertAdvice(source, blocks));
  const advisedHold = /--hold\s(\d+)s/.exec(before.report)?.[1];
  const holdMs = advisedHold ? Number(advisedHold) * 1000 : DEFAULT_HOLD_LIMIT_MS;
  const [after, complaints] = await Promise.all([
    drill([...topology, ...fault, '--hold', `${holdMs}ms`], cured),
    complaintsWhileHealthy(
      topology.includes('--endpoint') ? planned('keep').topology : topology,
      cured,
      quietSeconds,
    ),
  ]);
  if (program.incurable && after.code === 1) {
    expect(after.report).toMatch(program.incurable);
    expect(codeBlocks(after.report), after.said).toEqual([]);
  } else {
    expect(after.code, `${blocks.join('\n')}\n${after.said}`).toBe(0);
  }
  expect(after.longestGapMs, after.said).toBeLessThan(holdMs);
  expect(complaints).toEqual([]);
}

/** For a library that has no entry: each variant takes one of the forms that are printed for its client. */
export function testWithoutEntry(title: string, program: Program): void {
  for (const variant of program.variants ?? [])
    test(`${title}: the printed ${variant.title} cures ${variant.failure}`, LONG, ({ expect }) =>
      expectCured(expect, { ...program, ...variant }),
    );
}

export function testEntry(title: string, program: Program): void {
  const tested = [...CLIENT_FRAMEWORKS, ...CLIENT_LIBRARIES].find((entry) => entry.title === title)?.tested;
  if (!tested) throw new Error(`The catalog has no tested entry ${title}`);
  const cures = program.incurable ? 'cures, but for what it calls incurable,' : 'cures';
  describe(title, () => {
    for (const failure of tested.failuresWithTestedCode)
      test(`the printed code ${cures} ${failure}`, LONG, ({ expect }) =>
        expectCured(expect, { ...program, title, failure }),
      );
    for (const variant of program.variants ?? [])
      test(`the printed code ${cures} ${variant.failure} ${variant.title}`, LONG, ({ expect }) =>
        expectCured(expect, { ...program, ...variant }),
      );
    for (const failure of tested.failuresSurvivedByDefault ?? [])
      test(`it needs no advice for ${failure}`, LONG, async ({ expect }) => {
        const { topology, fault } = SITUATIONS[failure];
        const command = await program.command(
          readFileSync(join(__dirname, 'programs', program.file), 'utf8'),
        );
        const { code, longestGapMs, said } = await drill([...topology, ...fault], [...command, failure, '']);
        expect(code, said).toBe(0);
        expect(longestGapMs, said).toBeLessThan(DEFAULT_HOLD_LIMIT_MS);
      });
  });
}
