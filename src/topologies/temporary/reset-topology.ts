import { isDeepStrictEqual } from 'node:util';
import { Failure } from '../../core/model/failure';
import { maskValue } from '../../core/model/mask';
import { commandCounts, isInternal, parseClientList } from '../../core/model/parse/client-list';
import { parseInfo } from '../../core/model/parse/info';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { itemsIn } from '../../core/model/util/json';
import type { Reply } from '../../core/redis/reply';
import { isData, type NodeHandle } from '../nodes/node-handle';
import { NotYet, settleAll, waitUntil } from '../nodes/wait';
import { checkRunning, checkTopology } from '../verify/verify-topology';

export interface Running {
  readonly spec: Spec;
  readonly nodes: readonly NodeHandle[];
}

/** How a server is set up: all that should be the same for every run. */
export interface NodeSetup {
  readonly settings: ReadonlyMap<string, string>;
  /** The lines of ACL LIST. */
  readonly users: readonly string[];
  /** What is never put back: its process, role, modules, slots and peers. */
  readonly identity: readonly unknown[];
}

/** Sorted, because servers answer in the order of a hash table. */
const pairsOf = (reply: unknown): [string, string][] => [...(fieldsOf(reply) ?? [])].sort();

/** Sends commands that must all succeed. @throws NoRoute, NoReply, ServerError */
function runAll(node: NodeHandle, commands: readonly (string | readonly string[])[]): Promise<Reply[]> {
  const words = commands.map((one) => (typeof one === 'string' ? one.split(' ') : one));
  return node.connection.runAll(words);
}

const LASTING_INFO = [
  'run_id',
  'role',
  'master_host',
  'master_port',
  'connected_slaves',
  'sentinel_simulate_failure_flags',
];

const LASTING_OF_MASTER =
  /^(?:name|ip|port|flags|quorum|config-epoch|down-after-milliseconds|failover-timeout|parallel-syncs|.*-script)$/;

/** @throws NoRoute, NoReply; ServerError, also before Redis 7 */
export async function readSetup(node: NodeHandle): Promise<NodeSetup> {
  const own = isData(node)
    ? ['CONFIG GET *', 'MODULE LIST']
    : ['SENTINEL CONFIG GET *', 'SENTINEL DEBUG', 'SENTINEL MASTERS'];
  const [said, users, settings, fixed, masters] = await runAll(node, ['INFO', 'ACL LIST', ...own]);
  const info = parseInfo(String(said));
  const [members = ''] = info.get('cluster_enabled') === '1' ? await runAll(node, ['CLUSTER NODES']) : [];
  const lines = String(members).split('\n');
  return {
    settings: new Map(pairsOf(settings)),
    users: itemsIn(users).map(String),
    identity: [
      LASTING_INFO.map((field) => info.get(field)),
      isData(node) ? itemsIn(fixed).map(String).sort() : fixed,
      itemsIn(masters).map((master) => pairsOf(master).filter(([field]) => LASTING_OF_MASTER.test(field))),
      lines.map((line) => line.split(' ')[0]).sort(),
      lines
        .find((line) => line.includes('myself'))
        ?.split(' ')
        .slice(8),
    ],
  };
}

/** For a digest in a label, from which weak passwords could otherwise be guessed. */
export const withoutSecrets = ({ settings, users, identity }: NodeSetup): unknown => [
  [...settings].map(([name, value]) => [name, maskValue(name, value)]),
  users.map((line) => line.replace(/ #[\da-f]{64}/g, ' #')),
  identity,
];

/** A topology that needs longer is replaced sooner than it is repaired. ms */
const PATIENCE_MS = 3000;

export const notAsNew = (name: string, why: string): Failure =>
  new Failure(text('{0} has changed since it was created', name), { why });

/** @throws Failure that names the nodes that are not running */
export function assertRunning(topology: TopologySnapshot): void {
  const stopped = topology.nodes
    .map((node) => checkRunning({ ...topology, nodes: [node] }))
    .filter(({ outcome }) => outcome === 'failed');
  if (stopped.length > 0)
    throw new Failure(text('Not all of its nodes are running'), {
      why: stopped.flatMap(({ evidence }) => evidence).join('; '),
    });
}

/** Commands whose effect cannot be read back, or would return with a restart. */
const LEAVES_TRACES =
  /^(?:debug|config\|rewrite|acl\|save|module\|(?:load|unload)|_?ft\.(?:dictadd|debug|config\|set))/;

/** Only the run that has a topology knows its secrets well enough to tell whether these have changed one. */
const MAY_CHANGE_SECRETS = /^(?:config\|set|acl\|setuser)/;

/** Setting these back would not undo what they did to the server's files. */
const ABOUT_FILES = /^(?:appendonly|dir|dbfilename)$/;

/** Zeroes the statistics. The count of LATENCY RESET then shows that nobody else has done so. */
export async function resetStatistics(nodes: readonly NodeHandle[]): Promise<void> {
  await settleAll(
    nodes
      .filter(isData)
      .map((node) => runAll(node, ['CONFIG RESETSTAT', 'LATENCY RESET', 'ACL LOG RESET', 'SLOWLOG RESET'])),
  );
}

/** @returns the commands that were called since the statistics were reset */
async function refuseCommands(node: NodeHandle, ...kinds: readonly RegExp[]): Promise<string[]> {
  const counts = commandCounts(parseInfo(String(await node.connection.run(['INFO', 'commandstats']))));
  if (!counts.has('latency|reset')) throw notAsNew(node.name, 'its statistics were reset');
  for (const [command, { done }] of counts)
    if (done > 0 && kinds.some((kind) => kind.test(command)))
      throw notAsNew(node.name, `${command.replace('|', ' ').toUpperCase()} was used`);
  return [...counts.keys()];
}

/** The commands with a key that we send ourselves to watch a server (core/redis/queries/query-access.ts, core/redis/usage-meter.ts). */
const OWN_PROBES = /^(?:pfcount|memory\|usage)$/;

/**
 * Whether a command works with data, by its entry in the reply to COMMAND INFO. Reading counts too: a worker that polls a
 * queue would take the jobs of the next run.
 */
function usesData(entry: unknown): boolean {
  const [, , , firstKey, , , categories] = itemsIn(entry);
  return (
    Number(firstKey) > 0 ||
    itemsIn(categories).some((name) => /^@(?:write|blocking|scripting|stream)$/.test(String(name)))
  );
}

const writesData = (entry: unknown): boolean =>
  usesData(entry) && !itemsIn(itemsIn(entry)[2]).includes('readonly');

/**
 * A program that connects for each job is in no list of clients, but its commands are counted.
 * @param counts which commands, by their entries in the reply to COMMAND INFO, show that the server was used
 */
async function assertNoCommands(node: NodeHandle, counts: (entry: unknown) => boolean): Promise<void> {
  const commands = await refuseCommands(node, LEAVES_TRACES, MAY_CHANGE_SECRETS);
  // A replica also counts what its master sent it while the last run was being emptied.
  if (node.role !== 'master') return;
  const [entries] = await runAll(node, [['COMMAND', 'INFO', ...commands]]);
  const used = commands.filter((name, i) => !OWN_PROBES.test(name) && counts(itemsIn(entries)[i]));
  if (used.length > 0)
    throw notAsNew(
      node.name,
      `a program has sent ${used.join(', ').replaceAll('|', ' ').toUpperCase()} since the last run`,
    );
}

/** Makes sure that nothing has worked with the data since the last run. @throws Failure, NoRoute, NoReply, ServerError */
export async function assertUntouched(nodes: readonly NodeHandle[]): Promise<void> {
  await settleAll(nodes.filter(isData).map((node) => assertNoCommands(node, usesData)));
}

/** Takes reads out of the statistics. @throws Failure if anything else was done; NoRoute, NoReply, ServerError */
export async function forgetReads(nodes: readonly NodeHandle[]): Promise<void> {
  await settleAll(nodes.filter(isData).map((node) => assertNoCommands(node, writesData)));
  await resetStatistics(nodes);
}

/** Takes back the settings and users of a run. @throws Failure if anything else differs; NoRoute, NoReply, ServerError */
export async function restoreSetup(node: NodeHandle, before: NodeSetup): Promise<void> {
  const now = await readSetup(node);
  if (!isDeepStrictEqual(now.identity, before.identity))
    throw notAsNew(node.name, 'it was restarted, or its role, slots or peers changed');
  if (isData(node)) {
    await refuseCommands(node, LEAVES_TRACES);
    const namesOf = ({ users }: NodeSetup): string[] => users.map((line) => line.split(' ')[1] ?? '');
    const added = namesOf(now).filter((name) => !namesOf(before).includes(name));
    const changed = [...before.settings].filter(
      ([name, value]) => now.settings.get(name) !== value && !ABOUT_FILES.test(name),
    );
    await runAll(node, [
      ...changed.map((setting) => ['CONFIG', 'SET', ...setting]),
      ...added.map((name) => ['ACL', 'DELUSER', name]),
    ]);
  }
  if (!isDeepStrictEqual(await readSetup(node), before))
    throw notAsNew(node.name, 'its settings or users changed');
}

/** Makes sure that nobody has taken to a server while it was unused. @throws Failure, Cancelled, NoRoute, NoReply, ServerError */
export async function assertUnused(node: NodeHandle, signal: AbortSignal): Promise<void> {
  await assertUntouched([node]);
  const isAlone = async (): Promise<true | NotYet> => {
    const clients = parseClientList(String(await node.connection.run(['CLIENT', 'LIST'])));
    return clients.every(isInternal) || new NotYet('a program is still connected');
  };
  // Our own connections have no name for a moment.
  await waitUntil(text('Checking {0}', node.name), isAlone, { signal, timeoutMs: 1000 });
}

/**
 * Deletes all keys, scripts and functions, and checks that the topology is ready and that every node is empty.
 * @throws Failure, Cancelled, NoRoute, NoReply, ServerError
 */
export async function emptyTopology({ spec, nodes }: Running, signal: AbortSignal): Promise<void> {
  const data = nodes.filter(isData);
  await settleAll(
    data.map((node) =>
      runAll(node, [
        'CLIENT UNPAUSE',
        'SCRIPT FLUSH',
        ...(node.role === 'master' ? ['FUNCTION FLUSH', 'FLUSHALL'] : []),
      ]),
    ),
  );
  const failed = (await checkTopology(spec, nodes, PATIENCE_MS, signal)).find(
    ({ outcome }) => outcome === 'failed',
  );
  if (failed) throw new Failure(text('The topology is not ready'), { why: failed.evidence.join('; ') });
  await settleAll(
    data.map(async (node) => {
      await waitUntil(text('Checking {0}', node.name), () => isEmpty(node), {
        signal,
        timeoutMs: PATIENCE_MS,
      });
      // Otherwise, a restart would load the snapshot of an earlier run.
      const [appendOnly] = await runAll(node, ['CONFIG GET appendonly']);
      if (!itemsIn(appendOnly).includes('yes')) await runAll(node, ['SAVE']);
    }),
  );
  await resetStatistics(nodes);
}

async function isEmpty(node: NodeHandle): Promise<true | NotYet> {
  const [said, functions, modules] = await runAll(node, [
    'INFO memory keyspace',
    'FUNCTION LIST',
    'MODULE LIST',
  ]);
  const [indexes] = itemsIn(modules).flat().includes('search') ? await runAll(node, ['FT._LIST']) : [];
  const info = parseInfo(String(said));
  if ([...info.keys()].some((field) => /^db\d+$/.test(field))) return new NotYet('it still has keys');
  if (itemsIn(indexes).length > 0) return new NotYet('it still has search indexes');
  return (
    (info.get('number_of_cached_scripts') === '0' && itemsIn(functions).length === 0) ||
    new NotYet('it still has scripts')
  );
}
