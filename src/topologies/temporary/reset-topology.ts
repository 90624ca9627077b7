import { isDeepStrictEqual } from 'node:util';
import { Failure } from '../../core/model/failure';
import { maskDirectiveValue } from '../../core/model/mask';
import { isInternalClient, parseClientList, parseCommandCounts } from '../../core/model/parse/client-list';
import { parseInfo } from '../../core/model/parse/info';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { asArray } from '../../core/model/util/json';
import type { RedisReply } from '../../core/redis/reply';
import { isDataNodeHandle, type NodeHandle } from '../nodes/node-handle';
import { awaitAllThenThrow, ConditionNotMet, waitUntil } from '../nodes/wait';
import { checkContainersRunning, runReadinessChecks } from '../verify/verify-topology';

export interface RunningTopology {
  readonly spec: Spec;
  readonly nodes: readonly NodeHandle[];
}

/** How a server is set up: all that should be the same for every run. */
export interface NodeConfigState {
  readonly settings: ReadonlyMap<string, string>;
  /** The lines of ACL LIST. */
  readonly users: readonly string[];
  /** The facts that are never restored: the server's process, role, modules, slots and peers. */
  readonly identity: readonly unknown[];
}

/** Sorted, because servers answer in the order of a hash table. */
const sortedPairsOf = (reply: unknown): [string, string][] => [...(flatReplyToMap(reply) ?? [])].sort();

/** Sends commands that must all succeed. @throws NoRouteError, NoReplyError, ServerError */
function runAll(node: NodeHandle, commands: readonly (string | readonly string[])[]): Promise<RedisReply[]> {
  const argLists = commands.map((one) => (typeof one === 'string' ? one.split(' ') : one));
  return node.connection.runAllOrThrow(argLists);
}

const IDENTITY_INFO_FIELDS = [
  'run_id',
  'role',
  'master_host',
  'master_port',
  'connected_slaves',
  'sentinel_simulate_failure_flags',
];

const MASTER_IDENTITY_FIELD_PATTERN =
  /^(?:name|ip|port|flags|quorum|config-epoch|down-after-milliseconds|failover-timeout|parallel-syncs|.*-script)$/;

/** @throws NoRouteError, NoReplyError; ServerError, also before Redis 7 */
export async function readNodeConfigState(node: NodeHandle): Promise<NodeConfigState> {
  const roleCommands = isDataNodeHandle(node)
    ? ['CONFIG GET *', 'MODULE LIST']
    : ['SENTINEL CONFIG GET *', 'SENTINEL DEBUG', 'SENTINEL MASTERS'];
  const [infoReply, users, settings, modulesOrDebug, masters] = await runAll(node, [
    'INFO',
    'ACL LIST',
    ...roleCommands,
  ]);
  const info = parseInfo(String(infoReply));
  const [clusterNodes = ''] =
    info.get('cluster_enabled') === '1' ? await runAll(node, ['CLUSTER NODES']) : [];
  const lines = String(clusterNodes).split('\n');
  return {
    settings: new Map(sortedPairsOf(settings)),
    users: asArray(users).map(String),
    identity: [
      IDENTITY_INFO_FIELDS.map((field) => info.get(field)),
      isDataNodeHandle(node) ? asArray(modulesOrDebug).map(String).sort() : modulesOrDebug,
      asArray(masters).map((master) =>
        sortedPairsOf(master).filter(([field]) => MASTER_IDENTITY_FIELD_PATTERN.test(field)),
      ),
      lines.map((line) => line.split(' ')[0]).sort(),
      lines
        .find((line) => line.includes('myself'))
        ?.split(' ')
        .slice(8),
    ],
  };
}

/** For a digest in a label, from which weak passwords could otherwise be guessed. */
export const configStateWithoutSecrets = ({ settings, users, identity }: NodeConfigState): unknown => [
  [...settings].map(([name, value]) => [name, maskDirectiveValue(name, value)]),
  users.map((line) => line.replace(/ #[\da-f]{64}/g, ' #')),
  identity,
];

/** A topology that needs longer is replaced sooner than it is repaired. */
const RESET_TIMEOUT_MS = 3000;

export const changedSinceCreationFailure = (name: string, why: string): Failure =>
  new Failure(text('{0} has changed since it was created', name), { why });

/** @throws Failure that names the nodes that are not running */
export function assertAllNodesRunning(topology: TopologySnapshot): void {
  const failedChecks = topology.nodes
    .map((node) => checkContainersRunning({ ...topology, nodes: [node] }))
    .filter(({ outcome }) => outcome === 'failed');
  if (failedChecks.length > 0)
    throw new Failure(text('Not all of its nodes are running'), {
      why: failedChecks.flatMap(({ evidence }) => evidence).join('; '),
    });
}

/** Commands whose effect cannot be read back, or would return with a restart. */
const IRREVERSIBLE_COMMAND_PATTERN =
  /^(?:debug|config\|rewrite|acl\|save|module\|(?:load|unload)|_?ft\.(?:dictadd|debug|config\|set))/;

/** Only the run that has a topology knows its secrets well enough to tell whether these have changed one. */
const SECRET_COMMAND_PATTERN = /^(?:config\|set|acl\|setuser)/;

/** Setting these back would not undo what they did to the server's files. */
const FILE_SETTING_PATTERN = /^(?:appendonly|dir|dbfilename)$/;

/** Zeroes the statistics. The count of LATENCY RESET then shows that nobody else has done so. */
export async function resetServerStatistics(nodes: readonly NodeHandle[]): Promise<void> {
  await awaitAllThenThrow(
    nodes
      .filter(isDataNodeHandle)
      .map((node) => runAll(node, ['CONFIG RESETSTAT', 'LATENCY RESET', 'ACL LOG RESET', 'SLOWLOG RESET'])),
  );
}

/** @returns the commands that were called since the statistics were reset */
async function assertCommandsUnused(node: NodeHandle, ...patterns: readonly RegExp[]): Promise<string[]> {
  const counts = parseCommandCounts(parseInfo(String(await node.connection.run(['INFO', 'commandstats']))));
  if (!counts.has('latency|reset')) throw changedSinceCreationFailure(node.name, 'its statistics were reset');
  for (const [command, { executed: done }] of counts)
    if (done > 0 && patterns.some((pattern) => pattern.test(command)))
      throw changedSinceCreationFailure(node.name, `${command.replace('|', ' ').toUpperCase()} was used`);
  return [...counts.keys()];
}

/** The commands with a key that we send ourselves to watch a server (core/redis/queries/query-access.ts, core/redis/usage-meter.ts). */
const MONITOR_PROBE_COMMAND_PATTERN = /^(?:pfcount|memory\|usage)$/;

/**
 * Whether a command works with data, by its entry in the reply to COMMAND INFO. Reading counts too: a worker that polls a
 * queue would take the jobs of the next run.
 */
function usesData(entry: unknown): boolean {
  const [, , , firstKey, , , categories] = asArray(entry);
  return (
    Number(firstKey) > 0 ||
    asArray(categories).some((name) => /^@(?:write|blocking|scripting|stream)$/.test(String(name)))
  );
}

const writesData = (entry: unknown): boolean =>
  usesData(entry) && !asArray(asArray(entry)[2]).includes('readonly');

/**
 * A program that connects for each job is in no list of clients, but its commands are counted.
 * @param indicatesUse which commands, by their entries in the reply to COMMAND INFO, show that the server was used
 */
async function assertNoDataCommandsRun(
  node: NodeHandle,
  indicatesUse: (entry: unknown) => boolean,
): Promise<void> {
  const commands = await assertCommandsUnused(node, IRREVERSIBLE_COMMAND_PATTERN, SECRET_COMMAND_PATTERN);
  // A replica also counts what its master sent it while the last run was being emptied.
  if (node.role !== 'master') return;
  const [entries] = await runAll(node, [['COMMAND', 'INFO', ...commands]]);
  const usedCommands = commands.filter(
    (name, i) => !MONITOR_PROBE_COMMAND_PATTERN.test(name) && indicatesUse(asArray(entries)[i]),
  );
  if (usedCommands.length > 0)
    throw changedSinceCreationFailure(
      node.name,
      `a program has sent ${usedCommands.join(', ').replaceAll('|', ' ').toUpperCase()} since the last run`,
    );
}

/** Makes sure that nothing has worked with the data since the last run. @throws Failure, NoRouteError, NoReplyError, ServerError */
export async function assertDataUntouched(nodes: readonly NodeHandle[]): Promise<void> {
  await awaitAllThenThrow(
    nodes.filter(isDataNodeHandle).map((node) => assertNoDataCommandsRun(node, usesData)),
  );
}

/** Takes reads out of the statistics. @throws Failure if anything else was done; NoRouteError, NoReplyError, ServerError */
export async function clearReadsFromStatistics(nodes: readonly NodeHandle[]): Promise<void> {
  await awaitAllThenThrow(
    nodes.filter(isDataNodeHandle).map((node) => assertNoDataCommandsRun(node, writesData)),
  );
  await resetServerStatistics(nodes);
}

/** Takes back the settings and users of a run. @throws Failure if anything else differs; NoRouteError, NoReplyError, ServerError */
export async function restoreNodeConfig(node: NodeHandle, baseline: NodeConfigState): Promise<void> {
  const currentSetup = await readNodeConfigState(node);
  if (!isDeepStrictEqual(currentSetup.identity, baseline.identity))
    throw changedSinceCreationFailure(node.name, 'it was restarted, or its role, slots or peers changed');
  if (isDataNodeHandle(node)) {
    await assertCommandsUnused(node, IRREVERSIBLE_COMMAND_PATTERN);
    const userNamesOf = ({ users }: NodeConfigState): string[] =>
      users.map((line) => line.split(' ')[1] ?? '');
    const addedUsers = userNamesOf(currentSetup).filter((name) => !userNamesOf(baseline).includes(name));
    const changedSettings = [...baseline.settings].filter(
      ([name, value]) => currentSetup.settings.get(name) !== value && !FILE_SETTING_PATTERN.test(name),
    );
    await runAll(node, [
      ...changedSettings.map((setting) => ['CONFIG', 'SET', ...setting]),
      ...addedUsers.map((name) => ['ACL', 'DELUSER', name]),
    ]);
  }
  if (!isDeepStrictEqual(await readNodeConfigState(node), baseline))
    throw changedSinceCreationFailure(node.name, 'its settings or users changed');
}

/**
 * Makes sure that no program has used a server since the last run, or is still connected to it.
 * @throws Failure, Cancelled, NoRouteError, NoReplyError, ServerError
 */
export async function assertNodeUnused(node: NodeHandle, signal: AbortSignal): Promise<void> {
  await assertDataUntouched([node]);
  const hasNoClients = async (): Promise<true | ConditionNotMet> => {
    const clients = parseClientList(String(await node.connection.run(['CLIENT', 'LIST'])));
    return clients.every(isInternalClient) || new ConditionNotMet('a program is still connected');
  };
  // Our own connections have no name for a moment.
  await waitUntil(text('Checking {0}', node.name), hasNoClients, { signal, timeoutMs: 1000 });
}

/**
 * Deletes all keys, scripts and functions, and checks that the topology is ready and that every node is empty.
 * @throws Failure, Cancelled, NoRouteError, NoReplyError, ServerError
 */
export async function flushTopology({ spec, nodes }: RunningTopology, signal: AbortSignal): Promise<void> {
  const dataNodes = nodes.filter(isDataNodeHandle);
  await awaitAllThenThrow(
    dataNodes.map((node) =>
      runAll(node, [
        'CLIENT UNPAUSE',
        'SCRIPT FLUSH',
        ...(node.role === 'master' ? ['FUNCTION FLUSH', 'FLUSHALL'] : []),
      ]),
    ),
  );
  const failedCheck = (await runReadinessChecks(spec, nodes, RESET_TIMEOUT_MS, signal)).find(
    ({ outcome }) => outcome === 'failed',
  );
  if (failedCheck)
    throw new Failure(text('The topology is not ready'), { why: failedCheck.evidence.join('; ') });
  await awaitAllThenThrow(
    dataNodes.map(async (node) => {
      await waitUntil(text('Checking {0}', node.name), () => checkIsEmpty(node), {
        signal,
        timeoutMs: RESET_TIMEOUT_MS,
      });
      // Otherwise, a restart would load the snapshot of an earlier run.
      const [appendOnly] = await runAll(node, ['CONFIG GET appendonly']);
      if (!asArray(appendOnly).includes('yes')) await runAll(node, ['SAVE']);
    }),
  );
  await resetServerStatistics(nodes);
}

async function checkIsEmpty(node: NodeHandle): Promise<true | ConditionNotMet> {
  const [infoReply, functions, modules] = await runAll(node, [
    'INFO memory keyspace',
    'FUNCTION LIST',
    'MODULE LIST',
  ]);
  const [indexes] = asArray(modules).flat().includes('search') ? await runAll(node, ['FT._LIST']) : [];
  const info = parseInfo(String(infoReply));
  if ([...info.keys()].some((field) => /^db\d+$/.test(field)))
    return new ConditionNotMet('it still has keys');
  if (asArray(indexes).length > 0) return new ConditionNotMet('it still has search indexes');
  return (
    (info.get('number_of_cached_scripts') === '0' && asArray(functions).length === 0) ||
    new ConditionNotMet('it still has scripts')
  );
}
