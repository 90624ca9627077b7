import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { resultsDir } from '../../../lab/paths';
import { COMMANDS, type Command, type Use } from './commands';
import { mustRun, type Result, runInProcess } from './in-process';
import { Stage } from './stage';
import { STATES, type State } from './states';
import type { Subject } from './subject';
import { MERGE_CELLS, OUTCOMES_OF, type Outcome, STATE_NAMES, type StateName } from './table';

/** A command that is still waiting after this time fails its cell. It is less than any wait for readiness. */
const TIME_LIMIT = ['--timeout', '50s'];

const NEVER_PRINTED = {
  'a stack trace': /^\s+at .*:\d+:\d+\)?$/m,
  'a timeout': /did not finish in time|timed out|timeout after|gave up/i,
  'an empty list or value': /known: *(\.|$)|\bundefined\b|\bNaN\b|\b[Aa]ll 0 |\b0 of 0\b/m,
};

/** These do not end the lockout of a killed restore, as the first command about its topology does. */
const ABOUT_NO_TOPOLOGY = ['run', 'remove-engine', 'ls'];

/** For cells that need a topology of their own. The smallest shape has most turns, to save time. */
const ROTATION: readonly TopologyShape[] = [
  'replication',
  'sentinel',
  'replication',
  'cluster',
  'replication',
];

interface Cell {
  readonly name: string;
  readonly command: Command;
  readonly outcome: Outcome;
  readonly shape: TopologyShape;
  /** Whether the next cell needs a new topology. */
  readonly changes: boolean;
}

/** The cells of a state. Those that can share a topology come first. */
function cellsOf(state: StateName): Cell[] {
  const column = STATE_NAMES.indexOf(state);
  const { shapes = ['replication'], shapeFor } = STATES[state];
  const rotation = ROTATION.filter((shape) => shapes.includes(shape));
  const cells = [...OUTCOMES_OF].map(([name, outcomes], row): Cell => {
    const [command, outcome] = [
      requireTopologyExists(COMMANDS[name]),
      requireTopologyExists(outcomes[column]),
    ];
    // A run removes what killed runs have left.
    const sweeps = name === 'run' && state === 'left by a killed run';
    const changes = sweeps || (command.changes !== undefined && ['ok', 'warn'].includes(outcome));
    const rotated = requireTopologyExists(changes ? rotation[(row + column) % rotation.length] : shapes[0]);
    const needed = shapeFor?.[name] ?? command.shape;
    const shape = needed && shapes.includes(needed) ? needed : rotated;
    return { name, command: sweeps ? { ...command, changes: 'data' } : command, outcome, shape, changes };
  });
  const rank = ({ changes, shape }: Cell): number => (changes ? 2 : Number(shape !== shapes[0]));
  return cells.sort((a, b) => rank(a) - rank(b));
}

/** The commands that a message proposes, with NAME for the topology. Removing it or looking at it is no way out. */
function proposedIn(output: string, { argument }: Subject): string[] {
  const whole = [...output.matchAll(/redis-topology-lab ([a-z].*)$/gm)].map(([, line = '']) =>
    line.replaceAll(argument, 'NAME'),
  );
  const named = [...output.matchAll(/“([a-z][a-z-]*)( --[a-z-]+)?”/g)].flatMap(
    ([, name = '', option = '']) => (name in COMMANDS ? `${name} NAME${option}` : []),
  );
  return whole.length > 0 ? whole.filter((line) => !/^(down|status) /.test(line)) : named;
}

function expectOutcome({ outcome }: Cell, { reason }: State, { code, output }: Result): void {
  for (const [what, pattern] of Object.entries(NEVER_PRINTED)) expect(output, what).not.toMatch(pattern);
  expect(code, output).toBe(['ok', 'warn', 'noop'].includes(outcome) ? 0 : 1);
  const nothing = /Nothing to do|nothing to repair|Nothing was moved/;
  if (outcome === 'ok') expect(output).not.toMatch(nothing);
  else if (outcome === 'noop') expect(output).toMatch(nothing);
  else expect(output).toMatch(outcome === 'n/a' ? /cluster/i : requireTopologyExists(reason));
}

/** Starts what is stopped first: keys on a volume count as long as they come back. */
async function expectKeysKept(subject: Subject): Promise<void> {
  if (subject.keys.length === 0) return;
  if ((await subject.withRole('master')).length === 0) await mustRun('start', subject.name);
  await subject.expectKeys(subject.keys);
}

const needsDocker = ({ command, changes }: Cell): boolean => changes && command.needsDocker === true;

/** Declares a test for each cell of a state that works on any engine, and one for the commands that its refusals propose. */
export const checkState = (name: StateName): void =>
  checkCells(
    name,
    cellsOf(name).filter((cell) => !needsDocker(cell)),
    '',
  );

/** Declares the other cells of a state. */
export function checkOnDocker(name: StateName): void {
  const cells = cellsOf(name).filter(needsDocker);
  if (cells.length > 0) describe(name, () => checkCells(name, cells, '-docker'));
}

function checkCells(name: StateName, all: readonly Cell[], suffix: string): void {
  const state = STATES[name];
  const transcript = join(resultsDir, 'states', `${name.replaceAll(' ', '-')}${suffix}.log`);
  /** The shape in which each was proposed. */
  const proposed = new Map<string, TopologyShape>();
  let stage: Stage;
  let shared: Subject | undefined;

  async function run(how: Use['run']): Promise<Result> {
    const began = performance.now();
    const result = await (typeof how === 'function' ? how() : runInProcess(...TIME_LIMIT, ...how));
    const line = typeof how === 'function' ? 'mcp' : how.join(' ');
    const ms = Math.round(performance.now() - began);
    appendFileSync(transcript, `$ ${line}\n${result.output}[exit ${result.code}, ${ms} ms]\n\n`);
    return result;
  }

  async function discard(subject: Subject | undefined): Promise<void> {
    await subject?.killWorker();
    await stage.clear();
  }

  async function discardShared(): Promise<void> {
    const subject = shared;
    shared = undefined;
    try {
      if (subject) await expectKeysKept(subject);
    } finally {
      await discard(subject);
    }
  }

  async function checkCell(cell: Cell, subject: Subject): Promise<void> {
    const { command, outcome, changes } = cell;
    const use = await command.use(subject, stage);
    const before = await subject.containers();
    const result = await run(use.run);
    const isUnchanged = String(await subject.containers()) === String(before);
    if (!changes && !isUnchanged) shared = undefined;
    // Only its own line says something about this topology.
    const lines = result.output
      .split('\n')
      .filter((line) => cell.name !== 'ls' || line.includes(subject.name));
    expectOutcome(cell, state, { ...result, output: lines.join('\n') });
    if (!changes) expect(isUnchanged, 'its containers are as they were').toBe(true);
    if (outcome === 'no') {
      const lines = proposedIn(result.output, subject);
      for (const line of lines) proposed.set(line, cell.shape);
      if (lines.length === 0) expect(result.output).toMatch(state.advice ?? /a command that helps/);
    }
    if (['ok', 'warn'].includes(outcome) || (outcome === 'fail' && !command.changes))
      await use.effect(result);
    if (changes && state.isTemporary) {
      const left = await subject.look();
      if (cell.name === 'run') expect(left, 'the next run removes it').toBeUndefined();
      else expect(left?.temporaryState, 'no run will empty or remove it').toBeUndefined();
    }
    if (changes && command.changes !== 'data') await expectKeysKept(subject);
    else if (!changes) await subject.expectKeysUntouched(ABOUT_NO_TOPOLOGY.includes(cell.name));
  }

  beforeAll(() => {
    stage = new Stage();
    mkdirSync(join(resultsDir, 'states'), { recursive: true });
    writeFileSync(transcript, '');
  });
  afterEach(() => void vi.unstubAllEnvs());
  afterAll(() => discardShared().finally(() => stage.dispose()));

  function declare(cells: readonly Cell[]): void {
    for (const cell of cells)
      test(`${cell.name}: ${cell.outcome} (${cell.shape})`, async () => {
        const hasLeftState = state.isTemporary && !(await shared?.look())?.temporaryState;
        if (cell.changes || shared?.spec.shape !== cell.shape || hasLeftState) await discardShared();
        // Each wait takes ten seconds. `up` and the shared topology meet the lease of the killed process.
        stage.skipsLapse = cell.changes && cell.name !== 'up';
        const subject = shared ?? (await state.reach(stage, cell.shape));
        if (!cell.changes) shared = subject;
        try {
          await checkCell(cell, subject);
        } finally {
          if (subject !== shared) await discard(subject);
        }
      });

    if (!cells.some(({ outcome }) => outcome === 'no') || state.advice) return;
    test('the commands that the refusals propose work', async () => {
      await discardShared();
      const lines = [...proposed];
      proposed.clear();
      expect(lines).not.toEqual([]);
      for (const [line, shape] of lines) {
        const subject = await state.reach(stage, shape);
        try {
          const { code, output } = await run(line.replace('NAME', subject.argument).split(' '));
          expect(code, output).toBe(0);
          await mustRun('verify', subject.name);
          await subject.expectKeys(subject.keys);
        } finally {
          await discard(subject);
        }
      }
    });
  }

  const guardsEveryChange = (cell: Cell): boolean => MERGE_CELLS[name].includes(cell.name);
  declare(all.filter(guardsEveryChange));
  describe('further commands', { tags: ['release'] }, () =>
    declare(all.filter((cell) => !guardsEveryChange(cell))),
  );
}
