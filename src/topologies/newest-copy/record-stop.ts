import { inspectContainer } from '../../core/docker/containers/containers';
import { writeShutdownRecord } from '../../core/docker/records/shutdown-records';
import { readStopPositionRecords, writeStopPositionRecord } from '../../core/docker/records/stop-records';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { listDataFiles } from '../../core/model/copies/examined-copy';
import { buildStopPositionRecord, findStopPositionRecord } from '../../core/model/copies/stop-record';
import { warnOnError } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { type InfoFields, parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { dataNodes, observedRole, otherNodesInContainer, requireContainer } from '../../core/model/topology';
import type { EngineAccess, RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { timeLimits } from '../../core/time-limits';
import type { NodeInTopology } from '../nodes/node-handle';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { writePauseCommands } from '../nodes/pause-commands';
import { isExpectedError } from '../nodes/server-errors';
import { findNodeDataFiles } from './data-files';
import { inspectNodeData } from './read-member';

/** The last INFO of a server that is about to be stopped or killed. */
export interface NodeInfoBeforeStop extends NodeInTopology {
  readonly info: InfoFields;
  readonly isKilled: boolean;
}

/** A missing record only costs a later start a comparison or a backup, so the node is stopped all the same. */
const warnUnrecorded = (log: Log, node: NodeSnapshot): ((error: unknown) => undefined) =>
  warnOnError(log, `the position of ${node.name} was not recorded`, isExpectedError);

/**
 * Reads where a node's data lies in its replication stream. Call it right before the stop, and {@link
 * recordStopPosition} after it.
 * @returns undefined if the position is not worth recording, or cannot be read
 */
export async function readInfoBeforeStop(
  monitor: RedisServerAccess,
  { node, topology }: NodeInTopology,
  method: 'stop' | 'kill',
): Promise<NodeInfoBeforeStop | undefined> {
  const isWorthRecording =
    node.pollResult.kind === 'data' &&
    node.container?.state === 'running' &&
    dataNodes(topology).length > 1 &&
    otherNodesInContainer(node, topology.nodes).length === 0;
  if (!isWorthRecording) return undefined;
  const isKilled = method === 'kill';
  const info = await readFinalInfo(monitor, node, isKilled).catch(warnUnrecorded(monitor.log, node));
  return info && { node, topology, info, isKilled };
}

/** Stores the position of a node that has stopped, together with the files that it has left. */
export async function recordStopPosition(monitor: EngineAccess, position: NodeInfoBeforeStop): Promise<void> {
  await writePosition(monitor, position).catch(warnUnrecorded(monitor.log, position.node));
}

async function readFinalInfo(
  monitor: RedisServerAccess,
  node: NodeSnapshot,
  isKilled: boolean,
): Promise<InfoFields> {
  // The pause keeps this reply true. What a file gains after it proves no offset, because a script can write to the file alone
  // (redis.set_repl). A master that is stopped has been paused already.
  const isMaster = observedRole(node) === 'master';
  const pauseIfNeeded = isKilled === isMaster ? writePauseCommands('pause') : [];
  const connection = await monitor.connectionTo(node.id);
  const reply = (await connection.runAllSettled([...pauseIfNeeded, ['INFO', 'all']], timeLimits.poll)).at(-1);
  if (reply instanceof Error) throw reply;
  return parseInfo(String(reply));
}

async function writePosition(
  monitor: EngineAccess,
  { node, topology, info, isKilled }: NodeInfoBeforeStop,
): Promise<void> {
  const engine = await monitor.connect();
  const { id: container } = requireContainer(node);
  const dataFiles = await findNodeDataFiles(engine, container, await readServerStartup(engine, container));
  const parts = info.get('aof_enabled') === '1' ? (dataFiles?.aofParts ?? []) : [];
  const previousRecord = findStopPositionRecord(await readStopPositionRecords(engine), node.id, container);
  const recordFields = buildStopPositionRecord({ info, aofParts: parts, isKilled, previousRecord });
  const { StartedAt: startedAt } = (await inspectContainer(engine, container)).State;
  await writeStopPositionRecord(engine, topology, {
    node: node.id,
    container,
    startedAt,
    files: listDataFiles(dataFiles),
    ...recordFields,
  });
}

/** Records that the user has given up what only this node has, so that its next start does not ask again. @throws Failure */
export async function recordDataLossConsent(
  { monitor, topology }: TopologyOperationScope,
  node: NodeSnapshot,
): Promise<void> {
  const engine = await monitor.connect();
  const { State } = await inspectContainer(engine, requireContainer(node).id);
  await writeShutdownRecord(engine, topology, {
    kind: 'consent',
    topology: topology.id,
    node: node.id,
    container: requireContainer(node).id,
    startedAt: State.StartedAt,
    files: State.Running ? undefined : (await inspectNodeData(monitor, { node, topology })).fileParts,
  });
}
