import { start, succeed } from '../../../fixtures/command-line';
import { dataClient, type Recipe, startLogging, type Truth, type Variables } from './own-log';

/** A program in the JSON of a drill. */
export interface Reported {
  readonly name: string;
  readonly verdict: 'survived' | 'failed' | 'unknown';
  readonly outcome: string;
  readonly summary: string;
  readonly silentMs: number;
  readonly lostWrites?: number;
  readonly possiblyLostWrites: number;
  readonly advice: readonly {
    readonly code: readonly { readonly library: string; readonly line: string }[];
  }[];
}

export interface Compared {
  readonly recipe: Recipe;
  readonly truth: Truth & {
    /** Whether it only worked again after the fault had been undone. */
    readonly hung: boolean;
    readonly fine: boolean;
  };
  /** A BullMQ program has a second row, for the connection on which its worker waits. */
  readonly rows: readonly Reported[];
}

/** Runs one drill with all programs at once. @returns for each, what really happened and what was reported */
export async function drillWith(
  topology: string,
  fault: string,
  holdSeconds: number,
  recipes: readonly Recipe[],
): Promise<Compared[]> {
  const variables: Variables = JSON.parse(await succeed('env', topology, '--json'));
  const programs = await startLogging(recipes, variables);
  const from = Date.now();
  const drill = start(
    'drill',
    topology,
    '--fault',
    fault,
    '--hold',
    `${holdSeconds}s`,
    '--json',
    '--verbose',
  );
  let to = Number.NaN;
  // With this step, it stops watching programs.
  for await (const line of drill.lines) if (line === 'Checking the written keys') to = Date.now();
  const { stdout, stderr } = await drill.ended;
  const result: { programs?: Reported[]; longestOutageMs: number } = JSON.parse(stdout);
  const reported = result.programs;
  if (!reported) throw new Error(`${stdout}${stderr}`);
  const data = dataClient(variables);
  const compared = await Promise.all(
    programs.map(async (program) => {
      const { recipe } = program;
      const truth = await program.truth(data, from, to);
      const hung = truth.waitMs > result.longestOutageMs + holdSeconds * 1000 - 500;
      const rows = reported.filter(({ name }) => name.split(':')[0] === recipe.name);
      return { recipe, truth: { ...truth, hung, fine: !truth.dead && !hung && truth.lost === 0 }, rows };
    }),
  );
  for (const program of programs) program.stop();
  return compared;
}

/** Prints a line for each program, which `--verbose` shows. */
export function printComparison(all: readonly Compared[]): void {
  for (const { recipe, truth, rows } of all) {
    const { fine, dead, waitMs, blockedMs, lost, lastError } = truth;
    const wait = blockedMs ? `${waitMs} ms (blocked for ${blockedMs})` : `${waitMs} ms`;
    const own = `${fine ? 'fine' : dead ? `dead (${lastError})` : 'failed'}, ${wait}, ${lost} lost`;
    const said = rows.map((row) => `${row.name} ${row.verdict}, ${row.silentMs} ms: ${row.summary}`);
    process.stdout.write(`${recipe.name} | log: ${own} | report: ${said.join(' + ')}\n`);
  }
}
