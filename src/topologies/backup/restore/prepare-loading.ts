/** Decides whether the masters can load the data as snapshots instead of receiving each key. */

import { createHash } from 'node:crypto';
import { exec } from '../../../core/docker/exec/exec';
import { DATA_DIR } from '../../../core/model/config/node-paths';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { containerOf } from '../../../core/model/topology';
import type { ServerAccess } from '../../../core/monitor/roles';
import {
  fieldOf,
  infoOf,
  listOf,
  type Server,
  scanKeys,
  settingOf,
  sum,
  tryIn,
} from '../../compare-data/keyspace';
import { settleAll } from '../../nodes/wait';
import { allowsDebug } from './load-snapshot';
import type { LoadedServer } from './loaded-server';
import { type RestorePlan, roomCheck } from './prepare-restore';
import type { Master, RestoreTarget } from './restore-target';

/** A master that gets all keys of one temporary server, and no others. */
export interface ShardLoad {
  readonly source: LoadedServer;
  readonly master: Master;
}

/** Less data is copied about as fast, and without a full synchronization. In bytes of memory. */
export const LOAD_FROM_BYTES = 8 * 2 ** 20;

/** A server that is loading answers its peers only after every 2 MB of the file. In ms. */
const MIN_PATIENCE_MS = 5000;

/** What loading and checking send. ACL DRYRUN also rejects commands that were renamed, and needs 7.0. */
const COMMANDS = [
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
 * @throws Failure, Cancelled, NoRoute, NoReply
 */
export async function planLoading(
  plan: RestorePlan,
  leastBytes: number,
  signal: AbortSignal,
): Promise<ShardLoad[] | string> {
  const { monitor, from, to } = plan;
  const { topology } = to;
  if (plan.keys === 0 || sum(from.map(({ bytes }) => bytes)) < leastBytes) return 'there is little data';
  if (topology.origin !== 'created') return 'its files belong to somebody else';
  if (plan.moduleData.kind !== 'flush') return 'modules keep data outside of keys';
  const unfit = unfitNodes(topology.nodes);
  if (unfit) return unfit;

  const loads: ShardLoad[] = [];
  for (const source of from.filter(({ keys }) => keys.size > 0)) {
    const master = await soleOwner(source, to, signal);
    if (!master || loads.some((load) => load.master === master)) return 'keys have to be redistributed';
    loads.push({ source, master });
  }
  const obstacles = await settleAll(
    loads.map(async (load) => {
      const found = await settleAll([
        unfitServers(monitor, load.master),
        lackOfRoom(plan, load, loads, signal),
      ]);
      return found.flatMap((why) => (why ? [`${load.master.name}: ${why}`] : []));
    }),
  );
  return obstacles.flat()[0] ?? loads;
}

export function unfitNodes(nodes: readonly NodeSnapshot[]): string | undefined {
  const versions = new Set<string>();
  for (const { name, answer } of nodes) {
    if (answer.kind === 'sentinel') {
      if (answer.views.some(({ downAfterMs }) => downAfterMs < MIN_PATIENCE_MS))
        return `${name} could take a loading master for dead`;
      continue;
    }
    if (answer.kind !== 'data') return `${name} does not respond`;
    const { replication, server } = answer;
    if (replication.role === 'replica' && (replication.link !== 'up' || replication.replicas?.length))
      return `${name} is disconnected, or has replicas of its own`;
    versions.add(`${server.product} ${server.version}`);
  }
  return versions.size > 1 ? 'its nodes run different versions' : undefined;
}

/** Backups and files do not record their slots, so the names of the keys are read, up to the first that disagrees. */
async function soleOwner(
  source: Server,
  to: RestoreTarget,
  signal: AbortSignal,
): Promise<Master | undefined> {
  if (to.masters.length === 1) return to.masters[0];
  const owners = new Set<Master>();
  for await (const { keys } of scanKeys(source, signal)) {
    for (const key of keys) owners.add(to.ownerOf(key));
    if (owners.size > 1) return undefined;
  }
  return [...owners][0];
}

export async function unfitServers(monitor: ServerAccess, master: Master): Promise<string | undefined> {
  const { replicas } = master;
  const [user] = await tryIn(master, 0, [['ACL', 'WHOAMI']]);
  if (!(await mayRun(master, String(user), COMMANDS)) || !(await allowsDebug(monitor, master)))
    return 'a command is not allowed';
  const info = await infoOf(master);
  if (Number(info.get('connected_slaves')) !== replicas.length) return 'it has other replicas than expected';
  if (Number(info.get('blocked_clients')) > 0) return 'loaded keys would not wake its blocked clients';
  const timeout = Number(await settingOf(master, 'cluster-node-timeout'));
  if (info.get('cluster_enabled') === '1' && timeout < MIN_PATIENCE_MS)
    return 'the cluster could take it for dead while it loads';
  for (const { id, name } of replicas)
    if (!(await canReconnect({ name, connection: await monitor.connectionTo(id) }, master)))
      return `${name} might not be able to log in again`;
  return undefined;
}

async function mayRun(server: Server, user: string, commands: readonly string[]): Promise<boolean> {
  const questions = commands.map((command) => ['ACL', 'DRYRUN', user, ...command.split(' ')]);
  return (await tryIn(server, 0, questions)).every((reply) => String(reply) === 'OK');
}

/** A link outlives a change of the password, but only until it is cut. */
async function canReconnect(replica: Server, master: Server): Promise<boolean> {
  const user = (await settingOf(replica, 'masteruser')) || 'default';
  const password = await settingOf(replica, 'masterauth');
  const [reply] = await tryIn(master, 0, [['ACL', 'GETUSER', user]]);
  const has = (field: string, word: string): boolean =>
    listOf(fieldOf(listOf(reply), field))
      .map(String)
      .includes(word);
  const isAccepted = password
    ? has('passwords', createHash('sha256').update(password).digest('hex'))
    : password === '' && has('flags', 'nopass');
  return isAccepted && has('flags', 'on') && mayRun(master, user, ['PSYNC ? -1', 'REPLCONF']);
}

/** On each node, a snapshot, its successor and an append-only file can exist at once. */
const FILES_PER_NODE = 3;

/** A server that loads a snapshot ignores its maxmemory, and forks afterwards. */
const SPARE_FACTOR = 1.5;

async function lackOfRoom(
  plan: RestorePlan,
  { source, master }: ShardLoad,
  all: readonly ShardLoad[],
  signal: AbortSignal,
): Promise<string | undefined> {
  const engine = await plan.monitor.connect();
  const problemWith = await roomCheck(engine, plan, master);
  if (problemWith(source.bytes * SPARE_FACTOR)) return 'memory is short';
  // All nodes and temporary servers may share one disk.
  const needed = sum(
    all.map((load) => load.source.bytes * (1 + FILES_PER_NODE * (1 + load.master.replicas.length))),
  );
  const containers = [master.node, ...master.replicas].map(containerOf);
  for (const id of new Map(containers.map(({ machine, id }) => [machine, id])).values()) {
    const { stdout } = await exec(engine, id, ['stat', '-f', '-c', '%a %S', DATA_DIR], { signal });
    const [blocks = 0, blockBytes = 0] = stdout.split(' ').map(Number);
    if (!(blocks * blockBytes >= needed)) return 'disk space is short, or unknown';
  }
  return undefined;
}
