/** Reads what topologies/start-stop/newest-copy has to know of a node: from its replies, its log and its files. */

import { inspectContainer } from '../../core/docker/containers/containers';
import { readLogTail } from '../../core/docker/containers/logs';
import type { Engine } from '../../core/docker/engine';
import { isExecRunning } from '../../core/docker/exec/exec';
import { type FreezeRecord, readAbsences } from '../../core/docker/records/absence-records';
import { readStartup, type Startup } from '../../core/docker/servers/read-startup';
import { lastDirectiveArgs } from '../../core/model/config/directives';
import { type DataCopy, UNKNOWN_COPY } from '../../core/model/copies/copy';
import { type DataFiles, listDataFiles, stoppedCopy } from '../../core/model/copies/examined-copy';
import { hasRdbChannelSync, type LoggedHistory, parseDataHistory } from '../../core/model/copies/read-log';
import { copyFromInfo } from '../../core/model/copies/running-copy';
import {
  type DataFilePart,
  isSameStop,
  type StopFingerprint,
  type StopRecord,
  stopFingerprintOf,
} from '../../core/model/copies/stop-record';
import type { TakeDownRecord } from '../../core/model/copies/take-down-record';
import { isFailure, warnOnError } from '../../core/model/failure';
import { hasProcess, isPaused } from '../../core/model/node-presence';
import { hasSearchModule, INDEX_COUNT_FIELD } from '../../core/model/parse/beside-keys';
import { type Info, keyCountIn, parseReplicationFacts, parseServerFacts } from '../../core/model/parse/info';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { findNodeAt, masterOf, otherNodesInContainer, requireContainer } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { hasSyncSnapshot, SYNC_LOG_LINES } from '../data-files/discard-sync-snapshots';
import type { NodeInTopology } from '../nodes/node-handle';
import { readInfo } from '../nodes/node-state';
import { findDataFiles, findSnapshot } from './data-files';
import type { ShardMember } from './shard';

export interface NodeInspection {
  readonly startup: Startup;
  readonly files: DataFiles | undefined;
  /** The data files one by one, also if a synchronization has left them. Undefined if they could not be read. */
  readonly fileParts?: readonly DataFilePart[] | undefined;
  readonly history: LoggedHistory | undefined;
  /** Whether its configuration tells where its files would be. */
  readonly hasKnownDataLocation: boolean;
}

export const readNodeStartup = async (monitor: NodeControl, node: NodeSnapshot): Promise<Startup> =>
  readStartup(await monitor.connect(), requireContainer(node).id);

/** The id of the node at an address, or else that address. */
export const nodeIdAt = (topology: TopologySnapshot, host: string, port: number): string =>
  findNodeAt(topology, host, port)?.id ?? `${host}:${port}`;

/** @param address as `host:port` */
export const idOfAddress = (topology: TopologySnapshot, address: string): string =>
  nodeIdAt(topology, address.replace(/:\d+$/, ''), Number(address.split(':').at(-1)));

/**
 * A node's reply to INFO ALL, and if it has no keys, whether it has search indexes.
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function readFullInfo(monitor: NodeControl, node: NodeSnapshot): Promise<Info> {
  const info = await readInfo(monitor, node, 'all');
  if (keyCountIn(info) > 0 || !hasSearchModule(info)) return info;
  const [indexes] = await (await monitor.connectionTo(node.id)).batch([['FT._LIST']]);
  // A server that does not tell may have some.
  return new Map([...info, [INDEX_COUNT_FIELD, String(Array.isArray(indexes) ? indexes.length : 1)]]);
}

/** @param info the result of {@link readFullInfo}, if the node replied */
export function toShardMember(
  topology: TopologySnapshot,
  node: NodeSnapshot,
  info: Info | undefined,
): ShardMember {
  const { id } = node;
  if (!info)
    return { id, state: hasProcess(node) ? 'silent' : 'stopped', copy: UNKNOWN_COPY, follows: undefined };
  const host = info.get('master_host');
  const follows =
    host && (masterOf(node, topology)?.id ?? nodeIdAt(topology, host, Number(info.get('master_port'))));
  return {
    id,
    state: 'running',
    copy: copyFromInfo(info),
    follows,
    isLinked: info.get('master_link_status') === 'up',
  };
}

/** A log or a file that cannot be read is unknown, and keeps no node from starting. @throws Failure */
export async function inspectNode(
  monitor: NodeControl,
  { node, topology }: NodeInTopology,
): Promise<NodeInspection> {
  const engine = await monitor.connect();
  const { id } = requireContainer(node);
  const startup = await readStartup(engine, id);
  // The logs of servers in one container are mixed, and only the command of one of them is known.
  if (otherNodesInContainer(node, topology.nodes).length > 0)
    return { startup, files: undefined, history: undefined, hasKnownDataLocation: false };
  const warnUnreadable = warnOnError(monitor.log, `the data of ${node.name}`, isFailure);
  const asUnknown = (error: unknown): 'unknown' => warnUnreadable(error) ?? 'unknown';
  const [dataFiles, log] = await Promise.all([
    findDataFiles(engine, id, startup).catch(asUnknown),
    readLogTail(engine, id, SYNC_LOG_LINES, undefined, {
      timestamps: topology.origin === 'discovered',
    }).catch(asUnknown),
  ]);
  const files =
    dataFiles === 'unknown' || (dataFiles && (await hasSyncSnapshot(monitor, { node, topology }, startup)))
      ? undefined
      : dataFiles;
  const snapshot =
    files?.kind === 'aof' && hasRdbChannelSync(log)
      ? await findSnapshot(engine, id, startup.snapshotFile).catch(asUnknown)
      : undefined;
  // The log may be from an earlier start, with other settings.
  const history = logsNotices(startup)
    ? parseDataHistory(log, snapshot === 'unknown' ? undefined : snapshot?.position)
    : undefined;
  return {
    startup,
    files,
    fileParts: dataFiles === 'unknown' ? undefined : listDataFiles(dataFiles),
    history,
    hasKnownDataLocation:
      dataFiles !== 'unknown' && startup.persistence !== undefined && startup.dataFolder !== 'unknown',
  };
}

/** Whether a node has been the master at some time, according to its command or its log. */
export const hasBeenMaster = ({ startup, history }: NodeInspection): boolean =>
  startup.likelyReplicaOf === undefined || history?.hasBeenMaster === true;

function logsNotices({ directives }: Startup): boolean {
  const [level = 'notice'] = lastDirectiveArgs('loglevel', directives) ?? [];
  const [file = ''] = lastDirectiveArgs('logfile', directives) ?? [];
  return !/^(warning|nothing)$/i.test(level) && (file === '' || /^\/(dev|proc)\//.test(file));
}

/** The facts about a stopped node that come from other sources than its log and its files. */
interface RecordedFacts {
  readonly records: readonly TakeDownRecord[];
  readonly stopRecord: StopRecord | undefined;
  /** Whether its files are known to lack writes. */
  readonly isUnsaved: boolean;
  /** Whether the sentinels or the cluster take the node for the master. */
  readonly isNamedMaster: boolean;
}

/** @throws Failure */
export async function readStoppedMember(
  monitor: NodeControl,
  { node, topology }: NodeInTopology,
  { startup, files, fileParts, history, hasKnownDataLocation }: NodeInspection,
  { records, stopRecord, isUnsaved, isNamedMaster }: RecordedFacts,
): Promise<ShardMember> {
  const container = requireContainer(node);
  const { State } = await inspectContainer(await monitor.connect(), container.id);
  // A container that was created again has left its volume as it was.
  const isNew = State.Status === 'created';
  const currentMark = { startedAt: State.StartedAt, files: fileParts };
  const recordedMark = stopRecord && stopFingerprintOf(stopRecord);
  const lastStop = recordedMark && isSameStop(recordedMark, currentMark, isNew) ? stopRecord : undefined;
  // A record from just before a stop has no files yet, but the record of that stop does.
  const isCurrent = (mark: StopFingerprint): boolean =>
    isSameStop(
      !mark.files && mark.startedAt === recordedMark?.startedAt ? recordedMark : mark,
      currentMark,
      isNew,
    );
  const ownRecords = records
    .filter((one) => one.node === node.id || (one.kind === 'consent' && one.container === container.id))
    .filter((one) => one.kind !== 'hold' && isCurrent(one));
  const masterStopRecord = ownRecords.find((one) => one.kind === 'stop');
  const exit = isNew ? 'unknown' : history?.saved || State.ExitCode === 0 ? 'clean' : 'crash';
  const isTurnedOff = files?.kind === 'aof' && monitor.hadAppendOnlyFile(container.id) === false;
  const savedKinds =
    history?.saved ?? (exit === 'clean' && startup.persistence ? [startup.persistence] : undefined);
  const kind =
    isUnsaved || masterStopRecord?.isUnsaved || isTurnedOff
      ? 'stale'
      : copyKindOf(files, hasKnownDataLocation, savedKinds);
  const exitedAt = Math.max(1, Date.parse(State.FinishedAt) || 0);
  const configuredMaster =
    startup.likelyReplicaOf && nodeIdAt(topology, startup.likelyReplicaOf.ip, startup.likelyReplicaOf.port);
  const lastSource = history?.source && idOfAddress(topology, history.source);
  // A script that we cannot read will most likely do what it did last time.
  const follows = configuredMaster ?? (hasKnownDataLocation || history?.isMaster ? undefined : lastSource);
  const wasMaster =
    history?.isMaster ??
    lastStop?.wasMaster ??
    (masterStopRecord !== undefined || isNamedMaster || follows === undefined);

  const areFilesReplaced = stopRecord?.startedAt === State.StartedAt && !lastStop;
  const baseCopy = stoppedCopy(
    { kind, at: exitedAt, wasMaster, wasEmptied: lastStop?.wasEmptied, areFilesReplaced },
    { files, history, stopRecord },
  );
  const content = !files && hasKnownDataLocation ? 'blank' : baseCopy.content;
  const copy: DataCopy = {
    ...baseCopy,
    content,
    // An outdated file may have fewer, but for a master the higher count errs toward a backup.
    keys: content !== 'unknown' ? 0 : wasMaster || kind !== 'stale' ? lastStop?.keys : undefined,
    isWritableReplica: !wasMaster && lastDirectiveArgs('replica-read-only', startup.directives)?.[0] === 'no',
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
    isGivenUp: ownRecords.some(({ kind }) => kind === 'consent'),
  };
}

/** @param savedKinds the kinds of files that the server completed as it exited; undefined if it was killed */
function copyKindOf(
  files: DataFiles | undefined,
  hasKnownDataLocation: boolean,
  savedKinds: readonly string[] | undefined,
): DataCopy['kind'] {
  if (!files) return !hasKnownDataLocation && savedKinds && savedKinds.length > 0 ? 'whole' : 'stale';
  if (savedKinds) return savedKinds.includes(files.kind) ? 'whole' : 'stale';
  return files.kind === 'aof' ? 'cutShort' : 'stale';
}

/** The first stopped node that had this role when it exited. @throws Failure */
export async function findStoppedNodeWithRole(
  monitor: NodeControl,
  topology: TopologySnapshot,
  role: string,
): Promise<NodeSnapshot | undefined> {
  const stoppedNodes = topology.nodes.filter(({ container }) => container?.state === 'exited');
  if (role === 'sentinel') return stoppedNodes.find(({ intended }) => intended === role);
  if (role !== 'master' && role !== 'replica') return undefined;
  for (const node of stoppedNodes.filter(({ intended }) => intended !== 'sentinel')) {
    const { history, startup } = await inspectNode(monitor, { node, topology });
    if ((history?.isMaster ?? startup.likelyReplicaOf === undefined) === (role === 'master')) return node;
  }
  return undefined;
}

/* A node that is paused or cut off still has its memory, but is not asked like the others. */

/**
 * The record that we wrote when we paused a node. Undefined if somebody else paused it, or it has run since.
 * @throws Failure
 */
export async function readFreezeRecord(
  engine: Engine,
  node: NodeSnapshot,
): Promise<FreezeRecord | undefined> {
  if (!isPaused(node)) return undefined;
  const record = (await readAbsences(engine))
    .filter((one) => one.kind === 'freeze')
    .find(({ container }) => container === node.container?.id);
  return record && (await isExecRunning(engine, record.exec)) ? record : undefined;
}

/**
 * To the others, an absent node is one that has crashed, and comes back with all that it had.
 * @param member the member as it would be if it had just sent `info`
 */
export function absentMember(member: ShardMember, info: Info, hasConfigFile: boolean): ShardMember {
  const leftAt = Number(info.get('server_time_usec')) / 1000;
  const { hints } = member.copy;
  const capAtLeftAt = (time: number | undefined): number | undefined => time && Math.min(time, leftAt);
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
        changedAt: capAtLeftAt(hints.changedAt),
        linkedUntil: capAtLeftAt(hints.linkedUntil),
      },
    },
  };
}

/** A node with the reply that it has given us from inside its container. */
export function withInfoReply(node: NodeSnapshot, info: Info): NodeSnapshot {
  const replication = parseReplicationFacts(info);
  if (!replication) return node;
  const server = parseServerFacts(info);
  return {
    ...node,
    answer: { kind: 'data', at: Date.now(), tookMs: 0, server, replication, cluster: undefined },
  };
}
