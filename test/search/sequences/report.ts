import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { formatTable } from '../../lab/table';
import { describeFinding, FINDINGS, type FindingKind, faultsOf, type SequenceResult } from './result';
import { describeSetup, describeStep } from './sequence';

/** From the mildest to the worst. */
const LOSSES: readonly FindingKind[] = ['excusedLoss', 'backedUpLoss', 'silentLoss'];

const UNEXCUSED: readonly FindingKind[] = ['outdatedMaster', 'backedUpLoss', 'silentLoss'];

const has = ({ findings }: SequenceResult, kind: FindingKind): boolean =>
  findings.some((one) => one.kind === kind);

/** While clients write, chance decides whether a crash loses anything, so that says nothing about a build. */
const comparedLosses = ({ sequence }: SequenceResult): readonly FindingKind[] =>
  LOSSES.filter((kind) => kind !== 'excusedLoss' || !sequence.setup.workload);

const worstLoss = (result: SequenceResult): number =>
  comparedLosses(result).findLastIndex((kind) => has(result, kind));

/** Of a seed that was run again, the last result counts. */
export function readResults(file: string): SequenceResult[] {
  const lines = readFileSync(file, 'utf8').split('\n').filter(Boolean);
  const results = lines.map((line) => JSON.parse(line) as SequenceResult);
  const bySeed = new Map(results.map((result) => [result.sequence.seed, result]));
  return [...bySeed.values()].sort((a, b) => a.sequence.seed - b.sequence.seed);
}

/** How many sequences of each build have each kind of finding, and what they add up to. */
export function countFindings(builds: readonly (readonly SequenceResult[])[]): string {
  const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
  const row = (heading: string, count: (result: SequenceResult) => number | boolean) => [
    heading,
    ...builds.map((results) => sum(results.map((result) => Number(count(result))))),
  ];
  const of = (kind: FindingKind, { findings }: SequenceResult) => findings.filter((one) => one.kind === kind);
  const names = builds.map((results) => results[0]?.build ?? '');
  const kinds = Object.keys(FINDINGS) as FindingKind[];
  const sequences = [
    row('All', () => 1),
    ...kinds.map((kind) => row(FINDINGS[kind], (one) => has(one, kind))),
  ];
  const losses = ({ findings }: SequenceResult) => findings.filter(({ kind }) => UNEXCUSED.includes(kind));
  const totals = [
    row('Losses without an excuse', (one) => losses(one).length),
    row('Refusals', (one) => of('refusal', one).length),
    row('Backups', (one) => one.backups),
  ];
  if (builds.flat().some(({ writes }) => writes))
    totals.push(
      row('Acknowledged writes', ({ writes = 0 }) => writes),
      ...kinds
        .filter((kind) => LOSSES.includes(kind) || UNEXCUSED.includes(kind))
        .map((kind) =>
          row(`  ${FINDINGS[kind]}`, (one) => sum(of(kind, one).map(({ writes = 0 }) => writes))),
        ),
    );
  return `${formatTable(['Sequences', ...names], sequences)}\n\n${formatTable(['In all', ...names], totals)}`;
}

/** Its steps, what is wrong with it, and the command that repeats it. */
export function describeResult(result: SequenceResult, complaints: readonly string[]): string {
  const { sequence, outcomes, again, build } = result;
  const steps = sequence.steps.map(
    (step, i) =>
      `${i}: ${describeStep(step)}${outcomes[i] === 'done' ? '' : ` (${outcomes[i] ?? 'not reached'})`}`,
  );
  return [
    `sequence ${sequence.seed} on ${build}: ${describeSetup(sequence.setup)}`,
    steps.join('; '),
    ...complaints,
    `Again: ${again}`,
  ].join('\n  ');
}

/** What a build does worse than an older one did in the same sequence. */
export function regressions(now: SequenceResult, old: SequenceResult): string[] {
  if (!isDeepStrictEqual(now.sequence, old.sequence))
    throw new Error(
      `seed ${now.sequence.seed} stood for another sequence on ${old.build}; run it there again`,
    );
  if (has(old, 'error')) return [];
  const wasHarmless = worstLoss(old) < 0 && !has(old, 'outdatedMaster');
  const isWorse = ({ kind, step }: SequenceResult['findings'][number]): boolean => {
    if (kind === 'refusal') return wasHarmless && old.outcomes[step] === 'done';
    if (kind === 'notWhole') return wasHarmless && !has(old, kind);
    return comparedLosses(now).indexOf(kind) > worstLoss(old);
  };
  return now.findings
    .filter(isWorse)
    .map((finding) => `Worse than ${old.build}: ${describeFinding(finding)}`);
}

/** Judges the last build, by itself and against the others. */
export function compareBuilds(builds: readonly (readonly SequenceResult[])[]): {
  text: string;
  passed: boolean;
} {
  const [newest = [], older] = [builds.at(-1), builds.slice(0, -1)];
  const find = (results: readonly SequenceResult[], { sequence }: SequenceResult) =>
    results.filter((one) => one.sequence.seed === sequence.seed);
  const offences = newest.flatMap((result) => {
    const worse = older
      .flatMap((results) => find(results, result))
      .flatMap((old) => regressions(result, old));
    const complaints = [...faultsOf(result.findings, result.sequence).map(describeFinding), ...worse];
    return complaints.length > 0
      ? [{ text: describeResult(result, complaints), isWorse: worse.length > 0 }]
      : [];
  });
  const shared = builds.map((results) =>
    results.filter((one) => builds.every((all) => find(all, one).length > 0)),
  );
  const areAllShared = shared.every((results, i) => results.length === builds[i]?.length);
  const parts = [
    ...offences.map(({ text }) => text),
    countFindings(builds),
    ...(areAllShared ? [] : [`The seeds that ran on every build:\n\n${countFindings(shared)}`]),
    `${newest[0]?.build} fails ${offences.length} sequences, and is worse than an older build in ${offences.filter(({ isWorse }) => isWorse).length}`,
  ];
  return { text: parts.join('\n\n'), passed: offences.length === 0 };
}
