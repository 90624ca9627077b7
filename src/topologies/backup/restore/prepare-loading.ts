/** Decides whether the masters can load the data as snapshots instead of receiving each key. */

import { createHash } from 'node:crypto';
import { execInContainer } from '../../../core/docker/exec/exec';
import { DATA_DIR } from '../../../core/model/config/node-paths';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { requireContainer } from '../../../core/model/topology';
import type { EngineAccess, RedisServerAccess } from '../../../core/monitor/monitor-interfaces';
import {
  type ConnectedServer,
  queryConfigValue,
  queryInfo,
  replyField,
  replyItems,
  scanKeys,
  sum,
  tryInDatabase,
} from '../../nodes/keyspace';
import { awaitAllThenThrow } from '../../nodes/wait';
import { allowsDebugCommand } from './load-snapshot';
import type { LoadedBackupServer } from './loaded-server';
import { createShardMemoryCheck, type RestorePlan } from './prepare-restore';
import type { RestoreScope, RestoreTarget, RestoreTargetMaster } from './restore-target';

/** A master that gets all keys of one temporary server, and no others. */
export interface ShardRdbLoad {
  readonly source: LoadedBackupServer;
  readonly master: RestoreTargetMaster;
}

/** Less data is copied about as fast, and without a full synchronization. In bytes of memory. */
export const MIN_RDB_LOAD_BYTES = 8 * 2 ** 20;

/** A server that is loading answers its peers only after every 2 MB of the file. In ms. */
const MIN_FAILURE_DETECTION_TIMEOUT_MS = 5000;

/** The commands that loading and checking send. ACL DRYRUN also rejects commands that were renamed, and needs 7.0. */
const REQUIRED_COMMANDS = [
  'BGREWRITEAOF',
  'CLIENT KILL TYPE replica',
  'CONFIG GET dir',
  'CONFIG SET rdbcompression no',
  'DEBUG RELOAD',
  'DUMP key',
  'EVAL script 0',
  'HGETALL key',
  'HLEN key',
  'PEXPIRETIME key',
  'SCAN 0',
  'SCARD key',
  'SMEMBERS key',
  'TIME',
];

/**
 * Changes nothing.
 * @returns what each master loads, or for the log, why keys have to be copied
 * @throws Failure, Cancelled, NoRouteError, NoReplyError
 */
export async function planRdbLoading(
  { monitor, target }: RestoreScope,
  plan: RestorePlan,
  minBytes: number,
  signal: AbortSignal,
): Promise<ShardRdbLoad[] | string> {
  const sources = plan.sourceServers;
  const { topology } = target;
  if (plan.keyCount === 0 || sum(sources.map(({ memoryBytes: bytes }) => bytes)) < minBytes)
    return 'there is little data';
  if (topology.origin !== 'created') return 'its files belong to somebody else';
  if (plan.moduleData.kind !== 'flush') return 'modules keep data outside of keys';
  const nodeObstacle = whyNodesPreventRdbLoading(topology.nodes);
  if (nodeObstacle) return nodeObstacle;

  const loads: ShardRdbLoad[] = [];
  for (const source of sources.filter(({ keyCountByDatabase: keys }) => keys.size > 0)) {
    const master = await findSoleOwner(source, target, signal);
    if (!master || loads.some((load) => load.master === master)) return 'keys have to be redistributed';
    loads.push({ source, master });
  }
  const obstacles = await awaitAllThenThrow(
    loads.map(async (load) => {
      const reasons = await awaitAllThenThrow([
        whyMasterCannotLoadRdb(monitor, load.master),
        whyMemoryOrDiskIsShort(monitor, plan, load, loads, signal),
      ]);
      return reasons.flatMap((why) => (why ? [`${load.master.name}: ${why}`] : []));
    }),
  );
  return obstacles.flat()[0] ?? loads;
}

export function whyNodesPreventRdbLoading(nodes: readonly NodeSnapshot[]): string | undefined {
  const versions = new Set<string>();
  for (const { name, pollResult } of nodes) {
    if (pollResult.kind === 'sentinel') {
      if (pollResult.masterViews.some(({ downAfterMs }) => downAfterMs < MIN_FAILURE_DETECTION_TIMEOUT_MS))
        return `${name} could take a loading master for dead`;
      continue;
    }
    if (pollResult.kind !== 'data') return `${name} does not respond`;
    const { replication, server } = pollResult;
    if (replication.role === 'replica' && (replication.linkStatus !== 'up' || replication.replicas?.length))
      return `${name} is disconnected, or has replicas of its own`;
    versions.add(`${server.product} ${server.version}`);
  }
  return versions.size > 1 ? 'its nodes run different versions' : undefined;
}

/** Backups and files do not record their slots, so the names of the keys are read, up to the first that disagrees. */
async function findSoleOwner(
  source: ConnectedServer,
  target: RestoreTarget,
  signal: AbortSignal,
): Promise<RestoreTargetMaster | undefined> {
  if (target.masters.length === 1) return target.masters[0];
  const owners = new Set<RestoreTargetMaster>();
  for await (const { keys } of scanKeys(source, signal)) {
    for (const key of keys) owners.add(target.masterOfKey(key));
    if (owners.size > 1) return undefined;
  }
  return [...owners][0];
}

export async function whyMasterCannotLoadRdb(
  monitor: RedisServerAccess,
  master: RestoreTargetMaster,
): Promise<string | undefined> {
  const { replicas } = master;
  const [user] = await tryInDatabase(master, 0, [['ACL', 'WHOAMI']]);
  if (
    !(await mayUserRunCommands(master, String(user), REQUIRED_COMMANDS)) ||
    !(await allowsDebugCommand(monitor, master))
  )
    return 'a command is not allowed';
  const info = await queryInfo(master);
  if (Number(info.get('connected_slaves')) !== replicas.length) return 'it has other replicas than expected';
  if (Number(info.get('blocked_clients')) > 0) return 'loaded keys would not wake its blocked clients';
  const timeout = Number(await queryConfigValue(master, 'cluster-node-timeout'));
  if (info.get('cluster_enabled') === '1' && timeout < MIN_FAILURE_DETECTION_TIMEOUT_MS)
    return 'the cluster could take it for dead while it loads';
  for (const { id, name } of replicas)
    if (!(await canReconnect({ name, connection: await monitor.connectionTo(id) }, master)))
      return `${name} might not be able to log in again`;
  return undefined;
}

async function mayUserRunCommands(
  server: ConnectedServer,
  user: string,
  commands: readonly string[],
): Promise<boolean> {
  const dryRuns = commands.map((command) => ['ACL', 'DRYRUN', user, ...command.split(' ')]);
  return (await tryInDatabase(server, 0, dryRuns)).every((reply) => String(reply) === 'OK');
}

/** A link outlives a change of the password, but only until it is cut. */
async function canReconnect(replica: ConnectedServer, master: ConnectedServer): Promise<boolean> {
  const user = (await queryConfigValue(replica, 'masteruser')) || 'default';
  const password = await queryConfigValue(replica, 'masterauth');
  const [reply] = await tryInDatabase(master, 0, [['ACL', 'GETUSER', user]]);
  const userHas = (field: string, value: string): boolean =>
    replyItems(replyField(replyItems(reply), field))
      .map(String)
      .includes(value);
  const isAccepted = password
    ? userHas('passwords', createHash('sha256').update(password).digest('hex'))
    : password === '' && userHas('flags', 'nopass');
  return isAccepted && userHas('flags', 'on') && mayUserRunCommands(master, user, ['PSYNC ? -1', 'REPLCONF']);
}

/** On each node, a snapshot, its successor and an append-only file can exist at once. */
const FILES_PER_NODE = 3;

/** A server that loads a snapshot ignores its maxmemory, and forks afterwards. */
const SPARE_FACTOR = 1.5;

async function whyMemoryOrDiskIsShort(
  monitor: EngineAccess,
  plan: RestorePlan,
  { source, master }: ShardRdbLoad,
  allLoads: readonly ShardRdbLoad[],
  signal: AbortSignal,
): Promise<string | undefined> {
  const engine = await monitor.connect();
  const findMemoryProblem = await createShardMemoryCheck(engine, plan, master);
  if (findMemoryProblem(source.memoryBytes * SPARE_FACTOR)) return 'memory is short';
  // All nodes and temporary servers may share one disk.
  const neededBytes = sum(
    allLoads.map(
      (load) => load.source.memoryBytes * (1 + FILES_PER_NODE * (1 + load.master.replicas.length)),
    ),
  );
  const containers = [master.node, ...master.replicas].map(requireContainer);
  for (const id of new Map(containers.map(({ machine, id }) => [machine, id])).values()) {
    const { stdout } = await execInContainer(engine, id, ['stat', '-f', '-c', '%a %S', DATA_DIR], { signal });
    const [blocks = 0, blockBytes = 0] = stdout.split(' ').map(Number);
    if (!(blocks * blockBytes >= neededBytes)) return 'disk space is short, or unknown';
  }
  return undefined;
}
