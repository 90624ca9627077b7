/** Reads the facts that the shard planners need about a node, from its replies, its log and its files. */

import { inspectContainer } from '../../core/docker/containers/containers';
import { readLogTail } from '../../core/docker/containers/logs';
import type { Engine } from '../../core/docker/engine';
import { isExecRunning } from '../../core/docker/exec/exec';
import {
  type PausedContainerRecord,
  readPauseAndIsolationRecords,
} from '../../core/docker/records/absence-records';
import { readServerStartup, type ServerStartup } from '../../core/docker/servers/read-startup';
import { lastDirectiveArgs } from '../../core/model/config/directives';
import { type DataCopy, UNKNOWN_DATA_COPY } from '../../core/model/copies/copy';
import {
  type DataFiles,
  dataCopyOfStoppedServer,
  listDataFiles,
} from '../../core/model/copies/examined-copy';
import {
  hasRdbChannelSync,
  type LoggedDataHistory,
  parseDataHistory,
} from '../../core/model/copies/read-log';
import { dataCopyFromInfo } from '../../core/model/copies/running-copy';
import type { NodeShutdownRecord } from '../../core/model/copies/shutdown-record';
import {
  type DataFilePart,
  isSameStop,
  type StopFingerprint,
  type StopPositionRecord,
  stopFingerprintOf,
} from '../../core/model/copies/stop-record';
import { isFailure, warnOnError } from '../../core/model/failure';
import { isPaused, isRunningOrPaused } from '../../core/model/node-presence';
import {
  type InfoFields,
  keyCountIn,
  parseReplicationFacts,
  parseServerFacts,
} from '../../core/model/parse/info';
import { hasSearchModule, INDEX_COUNT_FIELD } from '../../core/model/parse/non-key-data';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { findNodeAt, masterOf, otherNodesInContainer, requireContainer } from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { hasLeftoverSyncRdb, MAX_SYNC_LOG_LINES } from '../data-files/discard-sync-snapshots';
import type { NodeInTopology } from '../nodes/node-handle';
import { readNodeInfo } from '../nodes/node-state';
import { findNodeDataFiles, findRdbFile } from './data-files';
import type { ShardMember } from './shard';

export interface NodeDataInspection {
  readonly startup: ServerStartup;
  readonly files: DataFiles | undefined;
  /** The data files one by one, also if a synchronization has left them. Undefined if they could not be read. */
  readonly fileParts?: readonly DataFilePart[] | undefined;
  readonly loggedHistory: LoggedDataHistory | undefined;
  /** Whether its configuration tells where its files would be. */
  readonly hasKnownDataLocation: boolean;
}

export const readNodeStartup = async (
  monitor: ServerAndContainerAccess,
  node: NodeSnapshot,
): Promise<ServerStartup> => readServerStartup(await monitor.connect(), requireContainer(node).id);

/** The id of the node at an address, or else that address. */
export const nodeIdAt = (topology: TopologySnapshot, host: string, port: number): string =>
  findNodeAt(topology, host, port)?.id ?? `${host}:${port}`;

/** @param address as `host:port` */
export const nodeIdOfAddress = (topology: TopologySnapshot, address: string): string =>
  nodeIdAt(topology, address.replace(/:\d+$/, ''), Number(address.split(':').at(-1)));

/**
 * A node's reply to INFO ALL, and if it has no keys, whether it has search indexes.
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
export async function readFullInfo(
  monitor: ServerAndContainerAccess,
  node: NodeSnapshot,
): Promise<InfoFields> {
  const info = await readNodeInfo(monitor, node, 'all');
  if (keyCountIn(info) > 0 || !hasSearchModule(info)) return info;
  const [indexes] = await (await monitor.connectionTo(node.id)).runAllSettled([['FT._LIST']]);
  // A server that does not tell may have some.
  return new Map([...info, [INDEX_COUNT_FIELD, String(Array.isArray(indexes) ? indexes.length : 1)]]);
}

/** @param info the result of {@link readFullInfo}, if the node replied */
export function toShardMember(
  topology: TopologySnapshot,
  node: NodeSnapshot,
  info: InfoFields | undefined,
): ShardMember {
  const { id } = node;
  if (!info)
    return {
      id,
      state: isRunningOrPaused(node) ? 'silent' : 'stopped',
      dataCopy: UNKNOWN_DATA_COPY,
      masterId: undefined,
    };
  const host = info.get('master_host');
  const masterId =
    host && (masterOf(node, topology)?.id ?? nodeIdAt(topology, host, Number(info.get('master_port'))));
  return {
    id,
    state: 'running',
    dataCopy: dataCopyFromInfo(info),
    masterId,
    isLinkUp: info.get('master_link_status') === 'up',
  };
}

/** A log or a file that cannot be read is unknown, and keeps no node from starting. @throws Failure */
export async function inspectNodeData(
  monitor: ServerAndContainerAccess,
  { node, topology }: NodeInTopology,
): Promise<NodeDataInspection> {
  const engine = await monitor.connect();
  const { id } = requireContainer(node);
  const startup = await readServerStartup(engine, id);
  // The logs of servers in one container are mixed, and only the command of one of them is known.
  if (otherNodesInContainer(node, topology.nodes).length > 0)
    return { startup, files: undefined, loggedHistory: undefined, hasKnownDataLocation: false };
  const warnUnreadable = warnOnError(monitor.log, `the data of ${node.name}`, isFailure);
  const asUnknown = (error: unknown): 'unknown' => warnUnreadable(error) ?? 'unknown';
  const [dataFiles, log] = await Promise.all([
    findNodeDataFiles(engine, id, startup).catch(asUnknown),
    readLogTail(engine, id, MAX_SYNC_LOG_LINES, undefined, {
      timestamps: topology.origin === 'discovered',
    }).catch(asUnknown),
  ]);
  const files =
    dataFiles === 'unknown' || (dataFiles && (await hasLeftoverSyncRdb(monitor, { node, topology }, startup)))
      ? undefined
      : dataFiles;
  const snapshot =
    files?.kind === 'aof' && hasRdbChannelSync(log)
      ? await findRdbFile(engine, id, startup.snapshotFile).catch(asUnknown)
      : undefined;
  // The log may be from an earlier start, with other settings.
  const history = logsNoticesToStdout(startup)
    ? parseDataHistory(log, snapshot === 'unknown' ? undefined : snapshot?.position)
    : undefined;
  return {
    startup,
    files,
    fileParts: dataFiles === 'unknown' ? undefined : listDataFiles(dataFiles),
    loggedHistory: history,
    hasKnownDataLocation:
      dataFiles !== 'unknown' && startup.persistence !== undefined && startup.dataFolderRisk !== 'unknown',
  };
}

/** Whether a node has been the master at some time, according to its command or its log. */
export const hasBeenMaster = ({ startup, loggedHistory: history }: NodeDataInspection): boolean =>
  startup.likelyReplicaOf === undefined || history?.hasBeenMaster === true;

function logsNoticesToStdout({ directives }: ServerStartup): boolean {
  const [level = 'notice'] = lastDirectiveArgs('loglevel', directives) ?? [];
  const [file = ''] = lastDirectiveArgs('logfile', directives) ?? [];
  return !/^(warning|nothing)$/i.test(level) && (file === '' || /^\/(dev|proc)\//.test(file));
}

/** The facts about a stopped node that come from other sources than its log and its files. */
interface StoppedNodeRecords {
  readonly records: readonly NodeShutdownRecord[];
  readonly stopRecord: StopPositionRecord | undefined;
  /** Whether its files are known to lack writes. */
  readonly hasUnsavedWrites: boolean;
  /** Whether the sentinels or the cluster take the node for the master. */
  readonly isReportedMaster: boolean;
}

/** @throws Failure */
export async function readStoppedShardMember(
  monitor: ServerAndContainerAccess,
  { node, topology }: NodeInTopology,
  { startup, files, fileParts, loggedHistory: history, hasKnownDataLocation }: NodeDataInspection,
  { records, stopRecord, hasUnsavedWrites, isReportedMaster: isNamedMaster }: StoppedNodeRecords,
): Promise<ShardMember> {
  const container = requireContainer(node);
  const { State } = await inspectContainer(await monitor.connect(), container.id);
  // A container that was created again has left its volume as it was.
  const isContainerRecreated = State.Status === 'created';
  const currentFingerprint = { startedAt: State.StartedAt, files: fileParts };
  const recordedFingerprint = stopRecord && stopFingerprintOf(stopRecord);
  const lastStop =
    recordedFingerprint && isSameStop(recordedFingerprint, currentFingerprint, isContainerRecreated)
      ? stopRecord
      : undefined;
  // A record from just before a stop has no files yet, but the record of that stop does.
  const isOfLastStop = (fingerprint: StopFingerprint): boolean =>
    isSameStop(
      !fingerprint.files && fingerprint.startedAt === recordedFingerprint?.startedAt
        ? recordedFingerprint
        : fingerprint,
      currentFingerprint,
      isContainerRecreated,
    );
  const nodeRecords = records
    .filter((one) => one.node === node.id || (one.kind === 'consent' && one.container === container.id))
    .filter((one) => one.kind !== 'hold' && isOfLastStop(one));
  const masterStopRecord = nodeRecords.find((one) => one.kind === 'stop');
  const exit = isContainerRecreated
    ? 'unknown'
    : history?.filesSavedAtExit || State.ExitCode === 0
      ? 'clean'
      : 'crash';
  const wasAofTurnedOff = files?.kind === 'aof' && monitor.hadAppendOnlyFile(container.id) === false;
  const savedKinds =
    history?.filesSavedAtExit ??
    (exit === 'clean' && startup.persistence ? [startup.persistence] : undefined);
  const kind =
    hasUnsavedWrites || masterStopRecord?.isUnsaved || wasAofTurnedOff
      ? 'stale'
      : copyKindOf(files, hasKnownDataLocation, savedKinds);
  const exitedAt = Math.max(1, Date.parse(State.FinishedAt) || 0);
  const configuredMaster =
    startup.likelyReplicaOf && nodeIdAt(topology, startup.likelyReplicaOf.ip, startup.likelyReplicaOf.port);
  const lastMasterId = history?.lastMasterAddress && nodeIdOfAddress(topology, history.lastMasterAddress);
  // A script that we cannot read will most likely do what it did last time.
  const masterId = configuredMaster ?? (hasKnownDataLocation || history?.isMaster ? undefined : lastMasterId);
  const wasMaster =
    history?.isMaster ??
    lastStop?.wasMaster ??
    (masterStopRecord !== undefined || isNamedMaster || masterId === undefined);

  const areFilesReplaced = stopRecord?.startedAt === State.StartedAt && !lastStop;
  const baseCopy = dataCopyOfStoppedServer(
    { kind, at: exitedAt, wasMaster, wasEmptied: lastStop?.wasEmptied, areFilesReplaced },
    { files, loggedHistory: history, stopRecord },
  );
  const content = !files && hasKnownDataLocation ? 'blank' : baseCopy.content;
  const copy: DataCopy = {
    ...baseCopy,
    content,
    // An outdated file may have fewer, but for a master the higher count errs toward a backup.
    keyCount: content !== 'unknown' ? 0 : wasMaster || kind !== 'stale' ? lastStop?.keys : undefined,
    isWritableReplica: !wasMaster && lastDirectiveArgs('replica-read-only', startup.directives)?.[0] === 'no',
  };
  return {
    id: node.id,
    state: 'stopped',
    dataCopy: copy,
    masterId,
    exitKind: exit,
    exitedAsMasterAt: wasMaster ? exitedAt : undefined,
    positionAtKill: lastStop?.killedAt,
    hasConfigFile: startup.configFile !== undefined,
    isDataLossAccepted: nodeRecords.some(({ kind }) => kind === 'consent'),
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
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  role: string,
): Promise<NodeSnapshot | undefined> {
  const stoppedNodes = topology.nodes.filter(({ container }) => container?.state === 'exited');
  if (role === 'sentinel') return stoppedNodes.find(({ intendedRole: intended }) => intended === role);
  if (role !== 'master' && role !== 'replica') return undefined;
  for (const node of stoppedNodes.filter(({ intendedRole: intended }) => intended !== 'sentinel')) {
    const { loggedHistory: history, startup } = await inspectNodeData(monitor, { node, topology });
    if ((history?.isMaster ?? startup.likelyReplicaOf === undefined) === (role === 'master')) return node;
  }
  return undefined;
}

/* A node that is paused or cut off still has its memory, but is not asked like the others. */

/**
 * The record that we wrote when we paused a node. Undefined if somebody else paused it, or it has run since.
 * @throws Failure
 */
export async function readPausedContainerRecord(
  engine: Engine,
  node: NodeSnapshot,
): Promise<PausedContainerRecord | undefined> {
  if (!isPaused(node)) return undefined;
  const record = (await readPauseAndIsolationRecords(engine))
    .filter((one) => one.kind === 'freeze')
    .find(({ container }) => container === node.container?.id);
  return record && (await isExecRunning(engine, record.exec)) ? record : undefined;
}

/**
 * To the others, an absent node is one that has crashed, and comes back with all that it had.
 * @param member the member as it would be if it had just sent `info`
 */
export function asCrashedShardMember(
  member: ShardMember,
  info: InfoFields,
  hasConfigFile: boolean,
): ShardMember {
  const leftAt = Number(info.get('server_time_usec')) / 1000;
  const { recencyHints: hints } = member.dataCopy;
  const capAtLeftAt = (time: number | undefined): number | undefined => time && Math.min(time, leftAt);
  return {
    ...member,
    state: 'stopped',
    exitKind: 'crash',
    isLinkUp: false,
    exitedAsMasterAt: info.get('role') === 'master' ? leftAt : undefined,
    hasConfigFile,
    dataCopy: {
      ...member.dataCopy,
      recencyHints: hints && {
        ...hints,
        changedAt: capAtLeftAt(hints.changedAt),
        lastMasterContactAt: capAtLeftAt(hints.lastMasterContactAt),
      },
    },
  };
}

/** A node with the reply that it has given us from inside its container. */
export function withInfoReply(node: NodeSnapshot, info: InfoFields): NodeSnapshot {
  const replication = parseReplicationFacts(info);
  if (!replication) return node;
  const server = parseServerFacts(info);
  return {
    ...node,
    pollResult: { kind: 'data', at: Date.now(), tookMs: 0, server, replication, cluster: undefined },
  };
}
