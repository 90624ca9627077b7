import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { BenchResult, BenchRow } from '../test/lab/bench-row';
import { ensureImages, LAB_IMAGES } from '../test/lab/images';
import { live } from '../test/lab/lifetime';
import { projectDir } from '../test/lab/paths';
import { type Say, timedSay } from '../test/lab/say';
import { formatTable } from '../test/lab/table';
import { Setup } from './test/setup';

// Reading these certificates adds 0.18 s to every Node process that a benchmark starts. Downloads may need them.
process.env.BENCH_CA_CERTS = process.env.NODE_EXTRA_CA_CERTS ?? '';
delete process.env.NODE_EXTRA_CA_CERTS;

const benchDir = join(projectDir, 'test', 'bench');
const resultsFile = join(projectDir, 'bench-results.json');

interface Bench {
  run(say: Say): Promise<BenchResult>;
}

function fileOf(name: string): string {
  const file = join(benchDir, `${name}.ts`);
  if (!/^[\w-]+$/.test(name) || !existsSync(file)) {
    const names = readdirSync(benchDir).filter((entry) => entry.endsWith('.ts'));
    throw new Error(
      `npm run bench -- NAME, with one of: ${names.map((entry) => entry.slice(0, -3)).join(', ')}`,
    );
  }
  return file;
}

async function load(file: string): Promise<Bench> {
  const bench = (await import(pathToFileURL(file).href)) as Partial<Bench>;
  if (!bench.run) throw new Error(`${file} exports no run()`);
  return { run: bench.run };
}

/** Small numbers, such as percentages, keep two decimals; milliseconds are rounded. */
const rounded = (value: number): number => (value < 10 ? Number(value.toFixed(2)) : Math.round(value));

function print({ section, rows }: BenchResult): void {
  const cells = rows.map((row) => [
    row.what,
    rounded(row.ours),
    row.theirs === undefined ? '' : rounded(row.theirs),
    row.unit,
    row.ratio === undefined ? '' : row.ratio.toFixed(2),
    row.goal,
    row.met ? 'met' : 'NOT MET',
    row.runs,
  ]);
  console.log(`\n${formatTable([section, 'ours', 'theirs', 'unit', 'ratio', 'goal', '', 'runs'], cells)}\n`);
}

/** Merges rows into bench-results.json: rows of the same name are replaced, all others stay. */
function merge({ section, rows }: BenchResult): void {
  const before = existsSync(resultsFile) ? readFileSync(resultsFile, 'utf8') : '{}';
  const all = JSON.parse(before) as Record<string, readonly BenchRow[]>;
  const fresh = new Set(rows.map((row) => row.what));
  const kept = (all[section] ?? []).filter((row) => !fresh.has(row.what));
  writeFileSync(resultsFile, `${JSON.stringify({ ...all, [section]: [...kept, ...rows] }, null, 2)}\n`);
}

live(async (atEnd) => {
  const say = timedSay();
  const file = fileOf(process.argv[2] ?? '');
  const setup = new Setup(say);
  atEnd(() => setup.dispose());
  const needsEngine = !['lint', 'grade'].includes(process.argv[2] ?? '');
  if (needsEngine) await setup.provide(['engine']);
  // Only now: an engine that we started is not among the leftovers. Benchmarks choose names when they are loaded.
  Object.assign(process.env, setup.run.env);
  const bench = await load(file);
  if (needsEngine) await ensureImages(LAB_IMAGES, say);
  const result = await bench.run(say);
  print(result);
  merge(result);
  return 0;
});
