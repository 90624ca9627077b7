import { constants } from 'node:os';
import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import { BUILT_IN, SWARM } from '../docker/endpoint';
import { FAULTS } from '../domain/drill/plan-drill';
import { Cancelled, Failure } from '../domain/failure';
import { NEWEST_REDIS } from '../domain/official-images';
import type { Shape, Spec } from '../domain/spec';
import { text } from '../domain/text';
import { readTopologyFile } from '../domain/topology-file';
import { createApplication, removeEngine, version } from './application';
import type { Addition, AddOptions, AgreedOptions, DrillOptions, ProgramsOptions } from './operations';
import { Output } from './output';
import type { Invocation } from './topologies';
import {
  isTopologyFile,
  randomName,
  readFileOf,
  specOf,
  type TopologyFields,
  usualClients,
} from './topology-fields';

/** The options of every command. */
interface CommonOptions {
  readonly engine?: string;
  readonly publishOn?: string;
  readonly encryptNetwork?: true;
  readonly json?: true;
  readonly verbose?: true;
  /** ms */
  readonly timeout?: number;
}

/** Exit codes: all is well, something failed or is not well, and the command itself was wrong. */
export const [OK, FAILED, MISUSED] = [0, 1, 2];

/** Work of a command. Whatever it returns becomes the exit code: nothing and true mean success. */
type Work = (invocation: Invocation & { readonly deadline: AbortSignal | undefined }) => Promise<unknown>;

/** Commands that change nothing: they can end at once. */
const READING = ['ls', 'status', 'env', 'diagnose'];

/** npm passes Ctrl-C on to a command that the terminal has told already. Only a later one is a second one. ms */
const SAME_CTRL_C_MS = 1000;

const FALLBACK =
  'No Docker engine was found, so the built-in engine was started. It keeps running; “redis-topology-lab remove-engine --yes” removes it.';

/** @param topology what the command is about, for advice after a failure */
async function perform(command: Command, topology: string | undefined, work: Work): Promise<void> {
  const options = command.optsWithGlobals<CommonOptions>();
  const out = new Output({ json: options.json === true, verbose: options.verbose === true });
  // These two concern only what we create, and finding the rest takes time.
  const discovery = !['run', 'up'].includes(command.name());
  const app = createApplication({ ...options, discovery, onFallback: () => out.note(FALLBACK) }, out.log);
  // Anything may end an operation: Ctrl-C, a CI system, or the time limit. It then cleans up.
  const interrupted = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => interrupted.abort(signal));
  // Whoever presses Ctrl-C again does not want to wait for that, unless it is meant for another program.
  if (!['run', 'mcp'].includes(command.name()))
    process.once('SIGINT', () => {
      const at = performance.now();
      process.on('SIGINT', () => {
        if (performance.now() - at > SAME_CTRL_C_MS) process.exit(128 + constants.signals.SIGINT);
      });
    });
  const deadline = options.timeout === undefined ? undefined : AbortSignal.timeout(options.timeout);
  const signal = deadline ? AbortSignal.any([interrupted.signal, deadline]) : interrupted.signal;
  try {
    const operation = { signal, step: out.step.bind(out) };
    const working = work({ app, out, operation, deadline });
    const code = await (READING.includes(command.name())
      ? Promise.race([working, cancelledBy(signal)])
      : working);
    process.exitCode = typeof code === 'number' ? code : code === false ? FAILED : OK;
  } catch (error) {
    const by: NodeJS.Signals | undefined = interrupted.signal.reason;
    process.exitCode = by ? 128 + constants.signals[by] : FAILED;
    if (!(error instanceof Cancelled)) out.failure(error, topology);
    else if (deadline?.aborted)
      out.failure(new Failure(text('“{0}” was not done in time and was canceled', command.name())), topology);
  } finally {
    out.clear();
    await app.close();
  }
}

/** Rejects with {@link Cancelled} when the signal is aborted. */
const cancelledBy = (signal: AbortSignal): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Cancelled())));

const duration = (given: string): number => {
  const [, number, unit = 's'] = /^(\d+(?:\.\d+)?)\s*(ms|s|m|h)?$/.exec(given) ?? [];
  if (number === undefined) throw new InvalidArgumentError('Use a number and a unit, such as 90s or 10m.');
  return Math.round(
    Number(number) * { ms: 1, s: 1000, m: 60_000, h: 3_600_000 }[unit as 'ms' | 's' | 'm' | 'h'],
  );
};

const whole = (given: string): number => {
  if (!/^\d+$/.test(given)) throw new InvalidArgumentError('Use a whole number.');
  return Number(given);
};

const field = (given: string, before: TopologyFields = {}): TopologyFields => {
  const [, name, value = ''] = /^(\w+)=(.*)$/s.exec(given) ?? [];
  if (name === undefined) throw new InvalidArgumentError('Use field=value.');
  return { ...before, [name]: parsed(value) };
};

function parsed(value: string): unknown {
  try {
    return JSON.parse(value);
  } catch {
    // Words need no quotes.
    return value;
  }
}

interface FieldOptions {
  readonly shape?: Shape;
  readonly image?: string;
  readonly masters?: number;
  readonly replicas?: number;
  readonly sentinels?: number;
  readonly port?: number;
  readonly password?: true;
  readonly tls?: true;
  readonly set?: TopologyFields;
}

/** Adds the options that describe a topology to create. */
const described = (command: Command): Command =>
  command
    .addOption(
      new Option('-s, --shape <shape>', 'kind of topology (default: replication)').choices([
        'replication',
        'sentinel',
        'cluster',
      ]),
    )
    .option('-i, --image <image>', `Redis or Valkey image (default: ${NEWEST_REDIS})`)
    .option('--masters <n>', 'masters of a cluster (default: 3)', whole)
    .option('--replicas <n>', 'replicas of each master (default: 2; 1 in a cluster)', whole)
    .option('--sentinels <n>', 'sentinels (default: 3)', whole)
    .option('--port <port>', 'first port of the data nodes', whole)
    .option('--password', 'require a password, which is generated')
    .option('--tls', 'accept TLS connections only')
    .option('--set <field=value>', 'any other field of a topology file; repeatable', field);

/** The fields that options ask for, and no others. @param usual the shape if they name none */
function fieldsOf(options: FieldOptions, usual?: Shape): TopologyFields {
  const { shape, image, masters, replicas, sentinels, port, password, tls, set } = options;
  const quorum = sentinels === undefined ? undefined : Math.floor(sentinels / 2) + 1;
  const fields = {
    shape,
    image,
    masters,
    sentinels,
    quorum,
    firstPort: port,
    [(shape ?? usual) === 'cluster' ? 'replicasPerMaster' : 'replicas']: replicas,
    ...(password && { auth: 'password' }),
    ...(tls && { tls }),
    ...set,
  };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

/** What a command is to create, and what of it its options ask for. */
interface Wanted {
  readonly spec: Spec;
  readonly asked: TopologyFields;
  /** Identifies the topology file, if there is one. */
  readonly mark?: string;
}

/** The topology that a command's options describe. @throws Failure */
function wantedByOptions(command: Command, defaultName: string): Wanted {
  const options = command.optsWithGlobals<FieldOptions & CommonOptions>();
  const asked = fieldsOf(options);
  return { spec: specOf(asked, defaultName, options.engine), asked };
}

/**
 * The topology that a file describes, with what the options change. `up` creates the same as the editor does; `run` knows
 * where its client is.
 * @throws Failure
 */
async function wantedByFile(command: Command, path: string): Promise<Wanted> {
  const options = command.optsWithGlobals<FieldOptions & CommonOptions>();
  const { fields, spec, mark } = await readFileOf(path);
  const asked = fieldsOf(options, spec.shape);
  const clients = command.name() === 'run' ? usualClients(asked.shape ?? spec.shape, options.engine) : {};
  return { spec: readTopologyFile(JSON.stringify({ ...clients, ...fields, ...asked }), path), asked, mark };
}

/** All commands. What they do is loaded when they are run. */
export const program = new Command('redis-topology-lab')
  .description('Creates, breaks and repairs Redis and Valkey topologies in containers.')
  .version(version)
  .option(
    '--engine <engine>',
    `Docker context, address, “${BUILT_IN}”, or “${SWARM}” and a context (default: as docker does)`,
  )
  .option('--publish-on <address>', 'address on which ports are published (default: 127.0.0.1)')
  .option('--encrypt-network', 'encrypt the traffic between the machines of a Swarm')
  .option('--json', 'print results as JSON')
  .option('--verbose', 'print every step and the log to standard error')
  .option('--timeout <duration>', 'give up after this time, such as 90s or 10m', duration)
  .configureHelp({ showGlobalOptions: true })
  .exitOverride();

const example = (line: string) => `\nExample:\n  $ ${line}`;

described(program.command('run'))
  .description('run a program with a topology of its own, which is removed afterwards')
  .argument('<program...>', 'the program and its arguments, after --')
  .option(
    '--file <file>',
    'create the topology from a *.redis-topology.json; other options change what it says',
  )
  .addHelpText(
    'after',
    `
The program finds the topology through REDIS_URL, REDIS_HOST, REDIS_PORT, and REDIS_SENTINELS and
REDIS_SENTINEL_MASTER or REDIS_CLUSTER_NODES. Its exit code becomes that of this command.
${example('redis-topology-lab run --shape sentinel --image redis:8 -- npm test')}`,
  )
  .action((words: string[], options: FieldOptions & { file?: string }, command: Command) =>
    perform(command, undefined, async (invocation) => {
      const { run } = await import('./run');
      const name = randomName('run');
      const { spec } = options.file
        ? await wantedByFile(command, options.file)
        : wantedByOptions(command, name);
      const anyPorts = options.port === undefined;
      const { deadline } = invocation;
      return run(invocation, options.file ? { ...spec, name } : spec, words, { anyPorts, deadline });
    }),
  );

described(program.command('up'))
  .description('create a topology, or start its stopped nodes, and wait until it is ready')
  .argument(
    '[topology]',
    'its name, or a *.redis-topology.json, which options change; by default named like its shape',
  )
  .addHelpText('after', example('redis-topology-lab up shop --shape cluster --image valkey/valkey:9'))
  .action((wanted: string | undefined, options: FieldOptions, command: Command) =>
    perform(command, wanted, async (invocation) => {
      const { up } = await import('./topologies');
      const { spec, asked, mark } =
        wanted !== undefined && isTopologyFile(wanted)
          ? await wantedByFile(command, wanted)
          : wantedByOptions(command, wanted ?? options.shape ?? 'replication');
      return up(invocation, spec, asked, mark);
    }),
  );

program
  .command('down')
  .description('remove topologies with their data')
  .argument('<topology...>', 'names, ids, or files')
  .option('--keep-data', 'only stop them')
  .option('--yes', 'with --keep-data: stop them even if data is lost that is only in memory')
  .addHelpText('after', example('redis-topology-lab down shop'))
  .action((names: string[], { keepData, yes }: { keepData?: true; yes?: true }, command: Command) =>
    perform(command, names[0], async (invocation) =>
      (await import('./topologies')).down(invocation, names, keepData === true, yes === true),
    ),
  );

program
  .command('ls')
  .description('list all topologies on the engine')
  .addHelpText('after', example('redis-topology-lab ls --json'))
  .action((_, command: Command) =>
    perform(command, undefined, async (invocation) => (await import('./topologies')).ls(invocation)),
  );

const named = (name: string, description: string, line: string): Command =>
  program
    .command(name)
    .description(description)
    .argument('<topology>', 'its name, id, or file')
    .addHelpText('after', example(`redis-topology-lab ${line}`));

named('status', 'show nodes and findings; the exit code is 1 if something is wrong', 'status shop').action(
  (name: string, _, command: Command) =>
    perform(command, name, async (invocation) => (await import('./topologies')).status(invocation, name)),
);

named('env', 'print how programs on this machine connect', 'env shop').action(
  (name: string, _, command: Command) =>
    perform(command, name, async (invocation) => (await import('./topologies')).env(invocation, name)),
);

const PROGRAMS = [
  '--programs',
  'wait for connected programs to come back, and report what each went through',
] as const;

named(
  'failover',
  'fail over from a master to a replica, without losing an acknowledged write',
  'failover shop',
)
  .argument(
    '[node]',
    'the replica to promote, or the master to fail over; needed if there are several masters',
  )
  .option('--yes', 'if the master is lost, promote a replica without the writes that it lacks')
  .option(...PROGRAMS)
  .action(
    (name: string, node: string | undefined, options: AgreedOptions & ProgramsOptions, command: Command) =>
      perform(command, name, async (invocation) =>
        (await import('./operations')).failover(invocation, name, node, options),
      ),
  );

const list = (given: string, before: readonly string[] = []): readonly string[] => [...before, given];

named(
  'reshard',
  'move slots of a cluster while clients keep working',
  'reshard shop --slots 1000 --to shop-7000',
)
  .option('--to <master>', 'the master that receives slots')
  .option('--slots <n>', 'how many', whole)
  .option('--from <master>', 'take them from this master only; repeatable', list)
  .option('--drain <master>', 'move all slots away from this master')
  .option(...PROGRAMS)
  .action((name: string, options: ReshardOptions, command: Command) =>
    perform(command, name, async (invocation) => {
      const { drain, to, slots, from } = options;
      const request =
        drain === undefined
          ? { how: 'move' as const, to, slots, from }
          : { how: 'drain' as const, from: [drain] };
      return (await import('./operations')).reshard(invocation, name, request, options);
    }),
  );

interface ReshardOptions extends ProgramsOptions {
  readonly to?: string;
  readonly slots?: number;
  readonly from?: readonly string[];
  readonly drain?: string;
}

named('rebalance', 'give every master of a cluster its share of the slots', 'rebalance shop')
  .option(...PROGRAMS)
  .action((name: string, options: ProgramsOptions, command: Command) =>
    perform(command, name, async (invocation) =>
      (await import('./operations')).reshard(invocation, name, { how: 'rebalance' }, options),
    ),
  );

named('add', 'add nodes', 'add shop replica --of shop-7000')
  .addArgument(
    new Argument('<what>', 'shard: a master without slots').choices(['replica', 'shard', 'sentinels']),
  )
  .option('--of <master>', 'the master that a replica follows; needed if there are several')
  .option('--replicas <n>', 'replicas of a new shard (default: 1)', whole)
  .option('--count <n>', 'how many sentinels (default: 3 if there are none yet, otherwise 1)', whole)
  .action((name: string, what: Addition, options: AddOptions, command: Command) =>
    perform(command, name, async (invocation) =>
      (await import('./operations')).add(invocation, name, what, options),
    ),
  );

const agreed = (command: Command): Command =>
  command
    .option('--way <n>', 'which way to do it, if there are several', whole)
    .option('--yes', 'do it, instead of showing what would be done');

agreed(named('remove-node', 'remove a node with its data', 'remove-node shop shop-7005 --yes'))
  .argument('<node>', 'its name')
  .action((name: string, node: string, options: AgreedOptions, command: Command) =>
    perform(command, name, async (invocation) =>
      (await import('./operations')).removeNode(invocation, name, node, options),
    ),
  );

agreed(named('repair', 'repair what “status” found', 'repair shop --yes'))
  .argument('[finding]', 'its id; all that can be repaired if omitted')
  .action((name: string, finding: string | undefined, options: AgreedOptions, command: Command) =>
    perform(command, name, async (invocation) =>
      (await import('./operations')).repair(invocation, name, finding, options),
    ),
  );

named(
  'drill',
  'break a node while clients write, and report what they noticed; the exit code is 1 if that was not as expected',
  'drill shop --fault kill --max-outage 15s --max-lost 0 --junit drill.xml',
)
  .argument('[node]', 'the first master if omitted')
  .addOption(new Option('--fault <fault>', 'how to break it').choices(FAULTS).default('kill'))
  .option('--max-outage <duration>', 'how long clients may have to wait', duration)
  .option('--max-lost <n>', 'how many acknowledged writes may be lost', whole)
  .option('--junit <file>', 'write the result as JUnit XML')
  .option('--markdown <file>', 'write the whole report as Markdown')
  .action((name: string, node: string | undefined, options: DrillOptions, command: Command) =>
    perform(command, name, async (invocation) =>
      (await import('./operations')).drill(invocation, name, node, options),
    ),
  );

named(
  'diagnose',
  'print all that is known about a topology as Markdown, without secrets',
  'diagnose shop',
).action((name: string, _, command: Command) =>
  perform(command, name, async (invocation) => (await import('./operations')).diagnose(invocation, name)),
);

program
  .command('remove-engine')
  .description('stop the built-in engine, and delete all its topologies, their data, backups and images')
  .addHelpText('after', example('redis-topology-lab remove-engine --yes'))
  .requiredOption('--yes', 'really do it')
  .action((_, command: Command) =>
    perform(command, undefined, async ({ out }) => {
      await removeEngine();
      out.result({ removed: BUILT_IN }, 'The built-in engine was removed.');
    }),
  );

program
  .command('mcp')
  .description('serve the tools for assistants over the Model Context Protocol, on standard input and output')
  .addHelpText('after', example('claude mcp add redis -- npx redis-topology-lab mcp'))
  .action((_, command: Command) =>
    perform(command, undefined, async ({ app, operation }) =>
      (await import('./mcp')).serveTools(app, operation.signal),
    ),
  );
