/** Reads what domain/newest-copy has to know of a node: from its replies, its log and its files. */

import { inspectContainer } from '../../docker/containers/containers';
import { readLogTail } from '../../docker/containers/logs';
import { errorMessage, Failure } from '../../domain/failure';
import { copyInMemory, isUnchanged, UNKNOWN_COPY } from '../../domain/newest-copy/copies';
import { type DataHistory, historyIn } from '../../domain/newest-copy/data-history';
import type { Copy, CopyDetails, Member } from '../../domain/newest-copy/shard';
import type { NodeSnapshot, TopologySnapshot } from '../../domain/snapshot';
import type { TakeDownRecord } from '../../domain/take-down/records';
import { containerOf, isUp, masterOf, nodeAt, serversBeside } from '../../domain/topology';
import { readStartup, type Startup } from '../../monitor/discovery/startup';
import type { NodeControl } from '../../monitor/roles';
import type { Info } from '../node-state';
import { hasSyncSnapshot, LOG_LINES } from '../sync-snapshot';
import { type DataFiles, findDataFiles } from './data-files';

export interface Examined {
  readonly startup: Startup;
  readonly files: DataFiles | undefined;
  readonly history: DataHistory | undefined;
  /** Whether its configuration tells where its files would be. */
  readonly isLocated: boolean;
}

/** The id of the node at an address, or else that address. */
export const idAt = (topology: TopologySnapshot, host: string, port: number): string =>
  nodeAt(topology, host, port)?.id ?? `${host}:${port}`;

/** @param info its reply to INFO ALL, if it gave one */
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
export async function examine(
  monitor: NodeControl,
  topology: TopologySnapshot,
  node: NodeSnapshot,
): Promise<Examined> {
  const engine = await monitor.connect();
  const { id } = containerOf(node);
  const startup = await readStartup(engine, id);
  // Their logs are mixed, and only the command of one of them is known.
  if (serversBeside(node, topology.nodes).length > 0)
    return { startup, files: undefined, history: undefined, isLocated: false };
  const unknown = (error: unknown): 'unknown' => {
    if (!(error instanceof Failure)) throw error;
    monitor.log.warn(`the data of ${node.name}: ${errorMessage(error)}`);
    return 'unknown';
  };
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
  const history = historyIn(log, (host, port) => idAt(topology, host, port));
  return {
    startup,
    files,
    history,
    isLocated: found !== 'unknown' && startup.persistence !== undefined && startup.dataFolder !== 'unknown',
  };
}

export function detailsOfRunning(info: Info, { files, history }: Examined): CopyDetails {
  const isAppendOnly = files?.kind === 'aof' && info.get('aof_enabled') === '1';
  const isWritten = isAppendOnly
    ? info.get('aof_buffer_length') === '0' &&
      info.get('aof_rewrite_in_progress') === '0' &&
      info.get('aof_rewrite_scheduled') === '0'
    : isUnchanged(info) && history !== undefined && (history.sync?.at ?? 0) <= (files?.changedAt ?? 0);
  return {
    history,
    changedAt: isWritten ? files?.changedAt : undefined,
    isAppendOnly: isAppendOnly && isWritten,
  };
}

/** @param isUnsaved whether its files are known to lack writes @throws Failure */
export async function stoppedMember(
  monitor: NodeControl,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  { startup, files, history, isLocated }: Examined,
  records: readonly TakeDownRecord[],
  isUnsaved: boolean,
): Promise<Member> {
  const container = containerOf(node);
  const { State } = await inspectContainer(await monitor.connect(), container.id);
  // A container that was created again has left its volume as it was.
  const isNew = State.Status === 'created';
  const own = records.filter(
    (one) => one.node === node.id && 'startedAt' in one && (isNew || one.startedAt === State.StartedAt),
  );
  const stop = own.find((one) => one.kind === 'stop');
  const exit = isNew ? 'unknown' : history?.saved || State.ExitCode === 0 ? 'clean' : 'crash';
  const isTurnedOff = files?.kind === 'aof' && monitor.hadAppendOnlyFile(container.id) === false;
  const saved =
    history?.saved ?? (exit === 'clean' && startup.persistence ? [startup.persistence] : undefined);
  const position = files?.position ? [files.position] : [];
  const copy: Copy = {
    kind: isUnsaved || stop?.isUnsaved || isTurnedOff ? 'stale' : kindOf(files, isLocated, saved),
    content: files?.content ?? (isLocated ? 'blank' : 'unknown'),
    reaches: position,
    endsAt: position,
    details: { history, changedAt: files?.changedAt, isAppendOnly: files?.kind === 'aof' },
  };
  const configured = startup.mayFollow && idAt(topology, startup.mayFollow.ip, startup.mayFollow.port);
  // A script that we cannot read will most likely do what it did last time.
  const follows = configured ?? (isLocated || history?.isMaster ? undefined : history?.sync?.source);
  const wasMaster = history?.isMaster ?? (stop !== undefined || follows === undefined);
  return {
    id: node.id,
    state: 'stopped',
    copy,
    follows,
    exit,
    masterUntil: wasMaster ? Math.max(1, Date.parse(State.FinishedAt) || 0) : undefined,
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
    const { history, startup } = await examine(monitor, topology, node);
    if ((history?.isMaster ?? startup.mayFollow === undefined) === (role === 'master')) return node;
  }
  return undefined;
}
