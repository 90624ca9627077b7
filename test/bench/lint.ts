import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ProjectLint } from '../../src/compose/lint/lint-project';
import { silentLog } from '../../src/core/model/log';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { cachedFolder } from '../lab/cached-folder';
import { median } from '../lab/median';
import { projectDir } from '../lab/paths';
import { run as runProgram } from '../lab/run';
import type { Say } from '../lab/say';
import { clusterProject, crowdedProject, type Files, sentinelProject } from './lint/projects';

const RUNS = 11;
const KEYSTROKES = 31;
const OURS = join(projectDir, 'dist-npm', 'main.js');
const DCLINT = '3.1.0';

interface Project {
  readonly folder: string;
  readonly files: Files;
  readonly isBroken: boolean;
}

/** `lint` of six nodes beside DCLint, of sixty beside six, and the check that follows a keystroke. Needs no engine. */
export async function run(say: Say): Promise<BenchResult> {
  const dclint = await installDclint(say);
  await runProgram(process.execPath, ['scripts/build-npm.mjs'], { cwd: projectDir, timeoutMs: 300_000 });
  const top = mkdtempSync(join(tmpdir(), 'bench-lint-'));
  const rows: BenchRow[] = [];
  try {
    for (const [shape, filesOf] of Object.entries({ sentinel: sentinelProject, cluster: clusterProject }))
      for (const isBroken of [false, true]) {
        const name = `${isBroken ? 'broken' : 'healthy'} ${shape}`;
        const written = (nodes: number): Project => {
          const [folder, files] = [join(top, `${name} ${nodes}`), filesOf(nodes, isBroken)];
          mkdirSync(folder);
          for (const [file, content] of Object.entries(files)) writeFileSync(join(folder, file), content);
          return { folder, files, isBroken };
        };
        say(name);
        rows.push(...rowsOf(name, written(6), written(60), dclint));
      }
    rows.push(...fixRows(mkdtempSync(join(top, 'fix-'))));
  } finally {
    rmSync(top, { recursive: true });
  }
  return { section: 'lint', rows };
}

async function installDclint(say: Say): Promise<string> {
  const folder = await cachedFolder(`dclint-${DCLINT}`, async (into) => {
    say(`installing dclint ${DCLINT}`);
    const options = ['--prefix', into, '--ignore-scripts', '--no-fund', '--no-audit'];
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: process.env.BENCH_CA_CERTS || undefined };
    await runProgram('npm', ['install', ...options, `dclint@${DCLINT}`], {
      cwd: into,
      env,
      timeoutMs: 300_000,
    });
  });
  return join(folder, 'node_modules', 'dclint', 'bin', 'dclint.cjs');
}

function rowsOf(name: string, small: Project, large: Project, dclint: string): BenchRow[] {
  const [ours = 0, theirs = 0, oursLarge = 0] = medians(RUNS, [
    () => lint(small),
    () => runNode(small, /compose\.yaml[\s\S]*problems? /, dclint, 'compose.yaml'),
    () => lint(large),
  ]);
  const [typed = 0, typedLarge = 0] = medians(KEYSTROKES, [
    (i) => keystroke(small, i),
    (i) => keystroke(large, i),
  ]);
  return [
    compared(`${name}: 6 nodes, against dclint`, ours, theirs, 1, RUNS),
    compared(`${name}: 60 nodes, against 6`, oursLarge, ours, 12, RUNS),
    compared(`${name}: 60 nodes, against 6, in process`, typedLarge, typed, 12, KEYSTROKES),
    {
      what: `${name}: a keystroke`,
      ours: typed,
      unit: 'ms',
      goal: '<= 50',
      met: typed <= 50,
      runs: KEYSTROKES,
    },
  ];
}

const PRINT_PEAK = `data:text/javascript,process.on('exit',()=>console.log(process.resourceUsage().maxRSS))`;

function fixRows(folder: string): BenchRow[] {
  const project = { folder, files: crowdedProject(), isBroken: true };
  const peaks: number[] = [];
  const [checked = 0, fixed = 0] = medians(RUNS, [
    () => {
      writeFileSync(join(folder, 'compose.yaml'), project.files['compose.yaml']);
      lint(project);
    },
    () => {
      const printed = runNode(
        project,
        /^No problems found in 1 /m,
        '--import',
        PRINT_PEAK,
        OURS,
        'lint',
        'compose.yaml',
        '--fix',
      );
      peaks.push(Number(printed.trim().split('\n').at(-1)) / 1024);
    },
  ]);
  const peak = median(peaks);
  return [
    compared('--fix of 60 nodes, against lint', fixed, checked, 5, RUNS),
    {
      what: '--fix of 60 nodes: peak memory',
      ours: peak,
      unit: 'MB',
      goal: '<= 200',
      met: peak <= 200,
      runs: RUNS,
    },
  ];
}

function compared(what: string, ours: number, theirs: number, goal: number, runs: number): BenchRow {
  const ratio = ours / theirs;
  return { what, ours, theirs, ratio, unit: 'ms', goal: `ratio <= ${goal}`, met: ratio <= goal, runs };
}

/** They take turns, so that a change in the machine's load affects all. ms */
function medians(runs: number, works: readonly ((run: number) => void)[]): number[] {
  const rounds = Array.from({ length: runs }, (_, i) =>
    works.map((work) => {
      const began = performance.now();
      work(i);
      return performance.now() - began;
    }),
  );
  return works.map((_, i) => median(rounds.map((round) => round[i] ?? 0)));
}

const lint = (project: Project): string =>
  runNode(
    project,
    project.isBroken ? /^\d+ (error|warning).* found in 1 /m : /^No problems found in 1 /,
    OURS,
    'lint',
    'compose.yaml',
  );

/** @throws Error unless the output shows that the program has done its work */
function runNode({ folder }: Project, expected: RegExp, ...args: string[]): string {
  const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' });
  if (!expected.test(stdout)) throw new Error(`${args.join(' ')} in ${folder} printed: ${stdout}${stderr}`);
  return stdout;
}

/** Each text is new, so that the Compose file is parsed again. */
function keystroke({ folder, files, isBroken }: Project, typed: number): void {
  const file = join(folder, 'compose.yaml');
  const content = `# ${'x'.repeat(typed)}\n${files['compose.yaml']}`;
  const { result } = new ProjectLint(
    { folder, files: [file], envFiles: [] },
    { log: silentLog, readUnsavedFile: (path) => (path === file ? content : undefined) },
  );
  if (result.problems.length > 0 !== isBroken)
    throw new Error(`${file} has ${result.problems.length} problems`);
}
