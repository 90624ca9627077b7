/** Reads what topologies/start-stop/newest-copy has to know of a node: from its replies, its log and its files. */

import { inspectContainer } from '../../../core/docker/containers/containers';
import { readLogTail } from '../../../core/docker/containers/logs';
import type { Engine } from '../../../core/docker/engine';
import { isExecRunning } from '../../../core/docker/exec/exec';
import { type Freeze, readAbsences } from '../../../core/docker/records/absence-records';
import { lastOf } from '../../../core/model/config/directives';
import { type Copy, UNKNOWN_COPY } from '../../../core/model/copies/copy';
import { type DataFiles, listFiles, stoppedCopy } from '../../../core/model/copies/examined-copy';
import { hasUnnamedSync, historyIn, type LoggedHistory } from '../../../core/model/copies/read-log';
import { copyInMemory } from '../../../core/model/copies/running-copy';
import {
  type FilePart,
  isSameStop,
  markOf,
  type StopMark,
  type StopRecord,
} from '../../../core/model/copies/stop-record';
import type { TakeDownRecord } from '../../../core/model/copies/take-down-record';
import { isFailure, warnOf } from '../../../core/model/failure';
import { isPaused, isUp } from '../../../core/model/node-presence';
import { hasSearchModule, INDEX_COUNT } from '../../../core/model/parse/beside-keys';
import { type Info, keysIn, replicationFacts, serverFacts } from '../../../core/model/parse/info';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { containerOf, masterOf, nodeAt, serversBeside } from '../../../core/model/topology';
import type { NodeControl } from '../../../core/monitor/roles';
import { readStartup, type Startup } from '../../../core/startup/read-startup';
import { hasSyncSnapshot, LOG_LINES } from '../../backup/snapshots/data-files';
import type { Server } from '../../nodes/node-handle';
import { readInfo } from '../../nodes/node-state';
import { findDataFiles, findSnapshot } from './data-files';
import type { Member } from './shard';

export interface Examined {
  readonly startup: Startup;
  readonly files: DataFiles | undefined;
  /** Those files one by one, also if a synchronization has left them. Undefined if they could not be read. */
  readonly listed?: readonly FilePart[] | undefined;
  readonly history: LoggedHistory | undefined;
  /** Whether its configuration tells where its files would be. */
  readonly isLocated: boolean;
}

export const startupOf = async (monitor: NodeControl, node: NodeSnapshot): Promise<Startup> =>
  readStartup(await monitor.connect(), containerOf(node).id);

/** The id of the node at an address, or else that address. */
export const idAt = (topology: TopologySnapshot, host: string, port: number): string =>
  nodeAt(topology, host, port)?.id ?? `${host}:${port}`;

/** @param address as `host:port` */
export const idOfAddress = (topology: TopologySnapshot, address: string): string =>
  idAt(topology, address.replace(/:\d+$/, ''), Number(address.split(':').at(-1)));

/**
 * A node's reply to INFO ALL, and if it has no keys, whether it has search indexes.
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function readFullInfo(monitor: NodeControl, node: NodeSnapshot): Promise<Info> {
  const info = await readInfo(monitor, node, 'all');
  if (keysIn(info) > 0 || !hasSearchModule(info)) return info;
  const [indexes] = await (await monitor.connectionTo(node.id)).batch([['FT._LIST']]);
  // A server that does not tell may have some.
  return new Map([...info, [INDEX_COUNT, String(Array.isArray(indexes) ? indexes.length : 1)]]);
}

/** @param info what {@link readFullInfo} returned, if it replied */
export function memberOf(topology: TopologySnapshot, node: NodeSnapshot, info: Info | undefined): Member {
  const { id } = node;
  if (!info) return { id, state: isUp(node) ? 'silent' : 'stopped', copy: UNKNOWN_COPY, follows: undefined };
  const host = info.get('master_host');
  const follows =
    host && (masterOf(node, topology)?.id ?? idAt(topology, host, Number(info.get('master_port'))));
  return {
    id,
    state: 'running',
    copy: copyInMemory(info),
    follows,
    isLinked: info.get('master_link_status') === 'up',
  };
}

/** A log or a file that cannot be read is unknown, and keeps no node from starting. @throws Failure */
export async function examine(monitor: NodeControl, { node, topology }: Server): Promise<Examined> {
  const engine = await monitor.connect();
  const { id } = containerOf(node);
  const startup = await readStartup(engine, id);
  // Their logs are mixed, and only the command of one of them is known.
  if (serversBeside(node, topology.nodes).length > 0)
    return { startup, files: undefined, history: undefined, isLocated: false };
  const unread = warnOf(monitor.log, `the data of ${node.name}`, isFailure);
  const unknown = (error: unknown): 'unknown' => unread(error) ?? 'unknown';
  const [found, log] = await Promise.all([
    findDataFiles(engine, id, startup).catch(unknown),
    readLogTail(engine, id, LOG_LINES, undefined, { timestamps: topology.origin === 'discovered' }).catch(
      unknown,
    ),
  ]);
  const files =
    found === 'unknown' || (found && (await hasSyncSnapshot(monitor, { node, topology }, startup)))
      ? undefined
      : found;
  const snapshot =
    files?.kind === 'aof' && hasUnnamedSync(log)
      ? await findSnapshot(engine, id, startup.snapshotFile).catch(unknown)
      : undefined;
  // What is in the log may be from an earlier start, with other settings.
  const history = logsNotices(startup)
    ? historyIn(log, snapshot === 'unknown' ? undefined : snapshot?.position)
    : undefined;
  return {
    startup,
    files,
    listed: found === 'unknown' ? undefined : listFiles(found),
    history,
    isLocated: found !== 'unknown' && startup.persistence !== undefined && startup.dataFolder !== 'unknown',
  };
}

/** Whether a node has been the master at some time, according to its command or its log. */
export const hasBeenMaster = ({ startup, history }: Examined): boolean =>
  startup.mayFollow === undefined || history?.hasLed === true;

function logsNotices({ directives }: Startup): boolean {
  const [level = 'notice'] = lastOf('loglevel', directives) ?? [];
  const [file = ''] = lastOf('logfile', directives) ?? [];
  return !/^(warning|nothing)$/i.test(level) && (file === '' || /^\/(dev|proc)\//.test(file));
}

/** What we know of a stopped node from elsewhere. */
interface Recorded {
  readonly records: readonly TakeDownRecord[];
  readonly stopRecord: StopRecord | undefined;
  /** Whether its files are known to lack writes. */
  readonly isUnsaved: boolean;
  /** The sentinels or the cluster take it for the master. */
  readonly isNamed: boolean;
}

/** @throws Failure */
export async function stoppedMember(
  monitor: NodeControl,
  { node, topology }: Server,
  { startup, files, listed, history, isLocated }: Examined,
  { records, stopRecord, isUnsaved, isNamed }: Recorded,
): Promise<Member> {
  const container = containerOf(node);
  const { State } = await inspectContainer(await monitor.connect(), container.id);
  // A container that was created again has left its volume as it was.
  const isNew = State.Status === 'created';
  const now = { startedAt: State.StartedAt, files: listed };
  const recorded = stopRecord && markOf(stopRecord);
  const lastStop = recorded && isSameStop(recorded, now, isNew) ? stopRecord : undefined;
  // A record from just before a stop has no files yet, but the record of that stop does.
  const isCurrent = (mark: StopMark): boolean =>
    isSameStop(!mark.files && mark.startedAt === recorded?.startedAt ? recorded : mark, now, isNew);
  const own = records
    .filter((one) => one.node === node.id || (one.kind === 'consent' && one.container === container.id))
    .filter((one) => one.kind !== 'hold' && isCurrent(one));
  const stop = own.find((one) => one.kind === 'stop');
  const exit = isNew ? 'unknown' : history?.saved || State.ExitCode === 0 ? 'clean' : 'crash';
  const isTurnedOff = files?.kind === 'aof' && monitor.hadAppendOnlyFile(container.id) === false;
  const saved =
    history?.saved ?? (exit === 'clean' && startup.persistence ? [startup.persistence] : undefined);
  const kind = isUnsaved || stop?.isUnsaved || isTurnedOff ? 'stale' : kindOf(files, isLocated, saved);
  const exitedAt = Math.max(1, Date.parse(State.FinishedAt) || 0);
  const configured = startup.mayFollow && idAt(topology, startup.mayFollow.ip, startup.mayFollow.port);
  const lastSource = history?.source && idOfAddress(topology, history.source);
  // A script that we cannot read will most likely do what it did last time.
  const follows = configured ?? (isLocated || history?.isMaster ? undefined : lastSource);
  const wasMaster =
    history?.isMaster ?? lastStop?.wasMaster ?? (stop !== undefined || isNamed || follows === undefined);

  const areFilesReplaced = stopRecord?.startedAt === State.StartedAt && !lastStop;
  const read = stoppedCopy(
    { kind, at: exitedAt, wasMaster, wasEmptied: lastStop?.wasEmptied, areFilesReplaced },
    { files, history, stopRecord },
  );
  const content = !files && isLocated ? 'blank' : read.content;
  const copy: Copy = {
    ...read,
    content,
    // An outdated file may have fewer, but for a master the higher count errs toward a backup.
    keys: content !== 'unknown' ? 0 : wasMaster || kind !== 'stale' ? lastStop?.keys : undefined,
    isWritableReplica: !wasMaster && lastOf('replica-read-only', startup.directives)?.[0] === 'no',
  };
  return {
    id: node.id,
    state: 'stopped',
    copy,
    follows,
    exit,
    masterUntil: wasMaster ? exitedAt : undefined,
    killedAt: lastStop?.killedAt,
    hasConfigFile: startup.configFile !== undefined,
    isGivenUp: own.some(({ kind }) => kind === 'consent'),
  };
}

/** @param saved the files that it completed as it exited; undefined if it was killed */
function kindOf(
  files: DataFiles | undefined,
  isLocated: boolean,
  saved: readonly string[] | undefined,
): Copy['kind'] {
  if (!files) return !isLocated && saved && saved.length > 0 ? 'whole' : 'stale';
  if (saved) return saved.includes(files.kind) ? 'whole' : 'stale';
  return files.kind === 'aof' ? 'cutShort' : 'stale';
}

/** The first stopped node that had this role when it exited. @throws Failure */
export async function stoppedAs(
  monitor: NodeControl,
  topology: TopologySnapshot,
  role: string,
): Promise<NodeSnapshot | undefined> {
  const stopped = topology.nodes.filter(({ container }) => container?.state === 'exited');
  if (role === 'sentinel') return stopped.find(({ intended }) => intended === role);
  if (role !== 'master' && role !== 'replica') return undefined;
  for (const node of stopped.filter(({ intended }) => intended !== 'sentinel')) {
    const { history, startup } = await examine(monitor, { node, topology });
    if ((history?.isMaster ?? startup.mayFollow === undefined) === (role === 'master')) return node;
  }
  return undefined;
}

/* A node that is paused or cut off still has its memory, but is not asked like the others. */

/** What we recorded when we paused a node. Undefined if somebody else paused it, or it has run since. @throws Failure */
export async function freezeOf(engine: Engine, node: NodeSnapshot): Promise<Freeze | undefined> {
  if (!isPaused(node)) return undefined;
  const record = (await readAbsences(engine))
    .filter((one) => one.kind === 'freeze')
    .find(({ container }) => container === node.container?.id);
  return record && (await isExecRunning(engine, record.exec)) ? record : undefined;
}

/**
 * To the others, an absent node is one that has crashed, and comes back with all that it had.
 * @param member what it would be if it had just sent that reply
 */
export function absentMember(member: Member, info: Info, hasConfigFile: boolean): Member {
  const leftAt = Number(info.get('server_time_usec')) / 1000;
  const { hints } = member.copy;
  const atMost = (time: number | undefined): number | undefined => time && Math.min(time, leftAt);
  return {
    ...member,
    state: 'stopped',
    exit: 'crash',
    isLinked: false,
    masterUntil: info.get('role') === 'master' ? leftAt : undefined,
    hasConfigFile,
    copy: {
      ...member.copy,
      hints: hints && {
        ...hints,
        changedAt: atMost(hints.changedAt),
        linkedUntil: atMost(hints.linkedUntil),
      },
    },
  };
}

/** A node with the reply that it has given us from inside its container. */
export function withReply(node: NodeSnapshot, info: Info): NodeSnapshot {
  const replication = replicationFacts(info);
  if (!replication) return node;
  const server = serverFacts(info);
  return {
    ...node,
    answer: { kind: 'data', at: Date.now(), tookMs: 0, server, replication, cluster: undefined },
  };
}
