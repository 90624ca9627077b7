import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { builtInEngineSocket, stopBuiltInEngine } from '../src/core/docker/built-in-engine';
import { listTopologyContainers } from '../src/core/docker/containers/list-containers';
import { listTopologyVolumes } from '../src/core/docker/volumes/volumes';
import { LABEL } from '../src/core/stored/labels';
import { removeTopologyResources } from '../src/topologies/removal/remove-topology';
import { copyBuiltImages } from '../test/built-in/copy-images';
import { bundleEngine, startCopy } from '../test/built-in/own-engine';
import { Fixture } from '../test/fixtures/fixture';
import { useBuiltInEngine } from '../test/lab/built-in-engine';
import { findEngine } from '../test/lab/engine';
import { composeCommand } from '../test/lab/engines/compose';
import { programOf } from '../test/lab/engines/program';
import { buildExtension } from '../test/lab/extension-package';
import { ensureImages, LAB_IMAGES } from '../test/lab/images';
import { live } from '../test/lab/lifetime';
import { withAnyLock } from '../test/lab/lock';
import { cacheDir, projectDir, resultsDir } from '../test/lab/paths';
import { run as runProgram } from '../test/lab/run';
import { type Say, timedSay } from '../test/lab/say';
import { requireRoot } from '../test/lab/unavailable';
import { runChanges } from '../test/search/change-round';
import { DataRounds } from '../test/search/data-rounds';
import { LosslessRounds } from '../test/search/lossless-rounds';
import { PartitionRounds } from '../test/search/partitions/partition-rounds';
import { planChanges } from '../test/search/plan-changes';
import { planRound } from '../test/search/plan-round';
import { runRound } from '../test/search/run-round';
import { SEQUENCE_IMAGES } from '../test/search/sequences/plan-sequence';
import { compareBuilds, readResults } from '../test/search/sequences/report';
import { SequenceRounds } from '../test/search/sequences/sequence-rounds';
import { FaultRounds } from '../test/search/setups/fault-rounds';
import { STATE_IMAGES } from '../test/search/states/plan-state';
import { StateRounds } from '../test/search/states/state-rounds';

/** The next seed: without `--seed`, a search continues where the last one ended. */
const nextFile = join(resultsDir, 'search-next-seed');

interface SearchOptions {
  /** Seed of the first round; it increases by one each round. */
  readonly seed: number;
  readonly rounds: number;
  /** Run only these seeds, and leave the next search's first seed as it is. */
  readonly seeds: readonly number[] | undefined;
  /** No new round starts after this time, ms. */
  readonly forMs: number;
  /** Number of concurrent rounds; they spend most of their time waiting. */
  readonly atOnce: number;
  /** Only take generated data sets through the operations, and skip the rounds with faults. */
  readonly data: boolean;
  /** Only change versions and settings, and remove containers and networks. */
  readonly changes: boolean;
  /** Only do what users do, with the settings that they use, to topologies that are already damaged. */
  readonly states: boolean;
  /** Only run our lossless operations while a window watches, which must report no loss. */
  readonly lossless: boolean;
  /** Only run sequences of writes, stops and starts, and keep account of the writes. */
  readonly sequences: boolean;
  /** Run those sequences in which two clients write all the time. */
  readonly busy: boolean;
  /** Only run sequences that begin with a partition and end with a heal. Needs Docker. */
  readonly partitions: boolean;
  /** The name under which the results of sequences are kept. */
  readonly build: string;
  /** Run nothing, and judge the last of these files with results of sequences against the others. */
  readonly compare: readonly string[] | undefined;
  /** The server images to choose from. */
  readonly images: readonly string[];
  /** Only diagnose and repair Compose setups in which one thing was changed. Needs Docker. */
  readonly faults: boolean;
  /** Use Docker instead of the built-in engine. */
  readonly docker: boolean;
  /** Print the steps of each round as they happen, not only those of failed rounds. */
  readonly verbose: boolean;
}

function searchOptions(args: string[]): SearchOptions {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const options = {
    seed: text,
    seeds: text,
    rounds: text,
    for: text,
    'at-once': text,
    data: flag,
    changes: flag,
    states: flag,
    lossless: flag,
    sequences: flag,
    busy: flag,
    partitions: flag,
    build: text,
    compare: text,
    images: text,
    faults: flag,
    docker: flag,
    verbose: flag,
  } as const;
  const { values } = parseArgs({ args, options });
  const number = (name: 'seed' | 'rounds' | 'for' | 'at-once', otherwise: number): number => {
    const value = values[name] === undefined ? otherwise : Number(values[name]);
    if (Number.isNaN(value) || value < 0) throw new Error(`--${name} ${values[name]}: not a number`);
    return value;
  };
  const seeds = values.seeds?.split(',').map(Number);
  if (seeds?.some(Number.isNaN)) throw new Error(`--seeds ${values.seeds}: not numbers with commas between`);
  if (values.busy && !values.sequences) throw new Error('--busy needs --sequences');
  const last = existsSync(nextFile) ? Number(readFileSync(nextFile, 'utf8')) : 1;
  const usualImages =
    values.sequences || values.partitions ? SEQUENCE_IMAGES : values.states ? STATE_IMAGES : LAB_IMAGES;
  mkdirSync(resultsDir, { recursive: true });
  return {
    seed: number('seed', last),
    seeds,
    rounds: seeds?.length ?? number('rounds', Number.POSITIVE_INFINITY),
    forMs: number('for', Number.POSITIVE_INFINITY) * 60_000,
    atOnce: number('at-once', 1),
    data: values.data,
    changes: values.changes,
    states: values.states,
    lossless: values.lossless,
    sequences: values.sequences,
    busy: values.busy,
    partitions: values.partitions,
    build: values.build ?? 'current',
    compare: values.compare?.split(','),
    images: values.images?.split(',') ?? usualImages,
    faults: values.faults,
    docker: values.docker || values.faults || values.partitions,
    verbose: values.verbose,
  };
}

/** Runs rounds until their number or the time is reached. @returns the seeds of those that failed */
async function search(
  {
    seed: first,
    seeds,
    rounds,
    forMs,
    atOnce,
    data,
    changes,
    states,
    lossless,
    sequences,
    partitions,
    images,
    faults,
    verbose,
  }: SearchOptions,
  faultRounds: FaultRounds,
  stateRounds: StateRounds,
  sequenceRounds: SequenceRounds,
  partitionRounds: PartitionRounds,
  sockets: readonly string[],
  ending: AbortSignal,
  say: Say,
) {
  const failed: number[] = [];
  const end = Date.now() + forMs;
  const underWay = new Set<number>();
  let next = first;
  const workers = Array.from({ length: atOnce }, async (_, worker) => {
    const dataRounds = new DataRounds(images);
    const losslessRounds = new LosslessRounds(images);
    while (next < first + rounds && Date.now() < end && !ending.aborted) {
      const seed = seeds?.[next - first] ?? next;
      next++;
      underWay.add(seed);
      const all = !data && !changes && !states && !faults && !sequences && !partitions && !lossless;
      const survivesFaults = !all || (await passes(seed, images, verbose, say));
      const keepsData = !(all || data) || (await dataRounds.passes(seed, verbose, say));
      const survivesChanges = !(all || changes) || (await passesChanges(seed, images, verbose, say));
      const survivesDamage = !(all || states) || (await stateRounds.passes(seed, verbose, say));
      const isDiagnosed = !faults || (await faultRounds.passes(seed, verbose, say));
      const keepsWrites = !sequences || (await sequenceRounds.passes(seed, sockets[worker], verbose, say));
      const isHealed = !partitions || (await partitionRounds.passes(seed, verbose, say));
      const isSilent = !lossless || (await losslessRounds.passes(seed, verbose, say));
      if (
        !isSilent ||
        !survivesFaults ||
        !keepsData ||
        !survivesChanges ||
        !survivesDamage ||
        !isDiagnosed ||
        !isHealed ||
        !keepsWrites
      )
        failed.push(seed);
      underWay.delete(seed);
      if (!seeds) writeFileSync(nextFile, String(Math.min(next, ...underWay)));
    }
    await dataRounds.close();
    await losslessRounds.close();
  });
  await Promise.all(workers);
  return failed;
}

async function passes(seed: number, images: readonly string[], verbose: boolean, say: Say): Promise<boolean> {
  const plan = planRound(seed, images);
  const told = (line: string) => `${String(seed).padStart(5)} ${line}`;
  const round = await runRound(plan, (line) => verbose && console.log(told(line)));
  const { course, problems, acknowledged, unreplicated } = round;
  const passed = problems.length === 0;
  if (!passed && !verbose) console.log(course.map(told).join('\n'));
  say(
    [
      `round ${seed} ${passed ? 'passed' : 'FAILED'}: ${plan.shape} of ${plan.image}`,
      plan.steps.map(({ operation }) => operation).join(', '),
      `${acknowledged} writes, ${unreplicated} of them lost with a master that had not replicated them yet`,
    ].join('; '),
  );
  if (!passed) console.log(`Again: npm run search -- --images ${images.join()} --seed ${seed} --rounds 1`);
  return passed;
}

async function passesChanges(
  seed: number,
  images: readonly string[],
  verbose: boolean,
  say: Say,
): Promise<boolean> {
  const plan = planChanges(seed, images);
  const told = (line: string) => `${String(seed).padStart(5)} ${line}`;
  const { course, problem } = await runChanges(plan, (line) => verbose && console.log(told(line)));
  if (problem && !verbose) console.log(course.map(told).join('\n'));
  const kinds = plan.changes.map(({ kind }) => kind).join(', ');
  say(`changes ${seed} ${problem ? 'FAILED' : 'passed'}: ${plan.shape} of ${plan.image}; ${kinds}`);
  if (problem)
    console.log(`Again: npm run search -- --changes --images ${images.join()} --seed ${seed} --rounds 1`);
  return !problem;
}

live(async (atEnd, ending) => {
  const options = searchOptions(process.argv.slice(2));
  const say = timedSay();
  if (options.compare) {
    const { text, passed } = compareBuilds(options.compare.map(readResults));
    console.log(text);
    return passed ? 0 : 1;
  }
  /** @param ownEngines starts an engine for each worker, and returns their sockets */
  const run = async (ownEngines?: () => Promise<string[]>): Promise<number> => {
    await ensureImages(options.faults ? LAB_IMAGES : options.images, say);
    const takesOtherBuilds = options.faults || options.states || options.sequences || options.partitions;
    if (!options.lossless && !(takesOtherBuilds && process.env.LAB_COMMAND_LINE)) await buildExtension(say);
    if (options.busy && !process.env.LAB_COMMAND_LINE) {
      say('building the npm package, for its test library');
      await runProgram(process.execPath, ['scripts/build-npm.mjs'], { timeoutMs: 120_000, cwd: projectDir });
    }
    const sockets = (await ownEngines?.()) ?? [];
    const faultRounds = new FaultRounds();
    if (options.faults) {
      requireRoot();
      await composeCommand();
      await programOf('redis-cli', ['redis-tools']);
      atEnd(() => {
        say(faultRounds.score());
        return faultRounds.close();
      });
    }
    const stateRounds = new StateRounds(options.images);
    // Also after Ctrl-C, which is how a search without a limit ends.
    atEnd(async () => stateRounds.summarize(say));
    const sequenceRounds = new SequenceRounds(options, ending);
    atEnd(async () => sequenceRounds.summarize(say));
    const partitionRounds = new PartitionRounds(options, ending);
    atEnd(async () => partitionRounds.summarize(say));
    const failed = await search(
      options,
      faultRounds,
      stateRounds,
      sequenceRounds,
      partitionRounds,
      sockets,
      ending,
      say,
    );
    say(failed.length > 0 ? `failed: ${failed.join(', ')}` : 'every round passed');
    return failed.length > 0 ? 1 : 0;
  };
  if (options.docker) {
    const engine = await findEngine(say);
    atEnd(() => engine.stop());
    return run();
  }
  // A separate engine, so that tests and other topologies are not slowed down.
  return withAnyLock(['search-engine', 'search-engine-2'], async (name) => {
    const docker = { ...process.env };
    const folder = join(cacheDir, name);
    const command = bundleEngine(`${folder}.cjs`);
    const engine = await useBuiltInEngine(folder, command);
    // On a shared engine, every command of a sequence would list and query the topologies of all the others.
    const copies = Array.from(
      { length: options.sequences ? options.atOnce : 0 },
      (_, i) => `${folder}.${i + 1}`,
    );
    const startCopies = async (): Promise<string[]> => {
      await Promise.all(copies.map((copy) => startCopy(folder, copy, command)));
      return copies.map(builtInEngineSocket);
    };
    const stop = async (): Promise<void> => {
      await Promise.all([engine.stop(), ...copies.map((copy) => stopBuiltInEngine(copy, true))]);
    };
    atEnd(stop);
    try {
      await removeRemains();
      await copyBuiltImages(options.images, docker);
      return await run(startCopies);
    } finally {
      await stop();
    }
  });
});

/** Removes the topologies that a killed search left behind. */
async function removeRemains(): Promise<void> {
  const fixture = new Fixture();
  const engine = await fixture.engine();
  const containers = (await listTopologyContainers(engine)).map(({ rawLabels }) => rawLabels);
  const volumes = (await listTopologyVolumes(engine)).map(({ labels }) => labels);
  for (const id of new Set([...containers, ...volumes].map((labels) => labels[LABEL.topology] ?? '')))
    await removeTopologyResources(engine, id);
  await fixture.dispose();
}
