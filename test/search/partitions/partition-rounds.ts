import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { resultsDir } from '../../lab/paths';
import type { Say } from '../../lab/say';
import { SEQUENCE_IMAGES } from '../sequences/plan-sequence';
import { Programs } from '../sequences/programs';
import { describeSetup, describeStep, planPartitionSequence } from './plan-partition';
import { PartitionRun } from './run-partition';

interface Options {
  /** The name of the build that is tested, and of its folder of logs. */
  readonly build: string;
  readonly images: readonly string[];
}

/** Runs sequences with partitions on one build, and keeps their logs. */
export class PartitionRounds {
  readonly #began = Date.now();
  #rounds = 0;
  /** The seeds that have each kind of finding. */
  readonly #seeds = new Map<string, number[]>();
  /** How many writes had each fate. */
  readonly #fates = new Map<string, number>();

  constructor(
    private readonly options: Options,
    private readonly ending: AbortSignal,
  ) {}

  async passes(seed: number, verbose: boolean, say: Say): Promise<boolean> {
    const { build, images } = this.options;
    const sequence = planPartitionSequence(seed, images);
    const began = Date.now();
    const hear = (line: string) => verbose && say(`${seed} ${line}`);
    const { findings, fates, course, logs } = await new PartitionRun(sequence, new Programs(), hear).run();
    // What fails after Ctrl-C says nothing about the build.
    if (this.ending.aborted) return true;
    this.#rounds++;
    for (const [fate, count] of Object.entries(fates))
      this.#fates.set(fate, (this.#fates.get(fate) ?? 0) + count);
    for (const kind of new Set(findings.map((finding) => finding.kind)))
      this.#seeds.set(kind, [...(this.#seeds.get(kind) ?? []), seed]);
    const folder = join(resultsDir, 'partitions', build);
    const log = join(folder, `${seed}.log`);
    mkdirSync(folder, { recursive: true });
    writeFileSync(log, `${course.join('\n')}\n${logs}`);
    const seconds = Math.round((Date.now() - began) / 1000);
    const what = `${describeSetup(sequence.setup)}; ${sequence.steps.map(describeStep).join(', ')}`;
    say(`partition ${seed} ${findings.length > 0 ? 'FAILED' : 'passed'} in ${seconds} s: ${what}`);
    if (findings.length === 0) return true;
    const program = process.env.LAB_COMMAND_LINE;
    const again = [
      ...(program ? [`LAB_COMMAND_LINE=${program}`] : []),
      `npm run search -- --partitions --build ${build} --seeds ${seed}`,
      ...(images.join() === SEQUENCE_IMAGES.join() ? [] : [`--images ${images.join()}`]),
    ];
    const lines = [
      ...findings.map(({ kind, what }) => `${kind}: ${what}`),
      `Log: ${log}`,
      `Again: ${again.join(' ')}`,
    ];
    say(lines.map((line) => `  ${line}`).join('\n'));
    return false;
  }

  summarize(say: Say): void {
    if (this.#rounds === 0) return;
    const perMinute = (this.#rounds / (Date.now() - this.#began)) * 60_000;
    say(
      [
        `${this.#rounds} sequences with partitions, ${perMinute.toFixed(1)} a minute`,
        `Writes: ${[...this.#fates].map(([fate, count]) => `${count} ${fate}`).join(', ')}`,
        ...[...this.#seeds].map(([kind, seeds]) => `${kind}: ${seeds.join(', ')}`),
      ].join('\n'),
    );
  }
}
