/**
 * A server that wakes up runs the commands that have waited in its sockets before anybody can tell it that it was replaced.
 * So its writes are paused before it is frozen, and the server itself is told to resume them shortly after it wakes up.
 */

import { pauseContainer } from '../../core/docker/containers/containers';
import { openExecStream, tunnelScriptWithCloseDelay } from '../../core/docker/exec/exec';
import {
  type PausedContainerRecord,
  writePauseOrIsolationRecord,
} from '../../core/docker/records/absence-records';
import { serverHostInsideContainer } from '../../core/model/addresses/addresses';
import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { errorMessage, warnOnError } from '../../core/model/failure';
import { parseInfo } from '../../core/model/parse/info';
import { findKeyInSlots } from '../../core/model/slots/key-slot';
import { observedRole, otherNodesInContainer, requireContainer } from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { NodeConnection } from '../../core/redis/connection';
import { areWritesPaused } from '../../core/redis/queries/query-access';
import { timeLimits } from '../../core/time-limits';
import { shardsContainingNodes } from '../newest-copy/find-shards';
import type { NodeInTopology } from '../nodes/node-handle';
import { CLIENT_UNPAUSE_COMMAND, writePauseCommands } from '../nodes/pause-commands';
import { isExpectedError } from '../nodes/server-errors';
import { hasAutomaticFailover } from '../promotion-blocks/promotion-blocks';

/** If the server is not frozen within this time, as when our process has died, its writes resume. */
const FREEZE_TIMEOUT_MS = 2000;

/**
 * How long writes still wait after the server has woken up. That is our time to reach it, and the price of `docker
 * unpause`.
 */
const WAKE_PAUSE_DURATION_MS = 2000;

/** A server measures a pause by the clock, which goes on while it is frozen. */
const INDEFINITE_PAUSE_DURATION_MS = 365 * 24 * 3600 * 1000;

/** WAIT for more replicas than there are blocks until its timeout, and the commands after it run only then. */
const RESUME_AFTER_WAKING_COMMANDS = [
  ['WAIT', '1000000', String(FREEZE_TIMEOUT_MS)],
  CLIENT_UNPAUSE_COMMAND,
  ...writePauseCommands('pause', WAKE_PAUSE_DURATION_MS),
];

/**
 * A server drops the commands of a blocked client that has left, so the connection outlives our process by this time.
 */
const LINGER_SECONDS = 4;

/**
 * Pauses a node's container, and records what its server has. If that cannot be done, the container is paused all the same,
 * and later treated like one that Docker has paused.
 * @throws Failure, Cancelled
 */
export async function pauseWritesAndContainer(
  monitor: ServerAndContainerAccess,
  server: NodeInTopology,
  signal: AbortSignal,
): Promise<void> {
  const { node, topology } = server;
  const engine = await monitor.connect();
  const container = requireContainer(node);
  const warnUnrecorded = warnOnError(
    monitor.log,
    `${node.name} is paused without a record of its data`,
    isExpectedError,
  );
  const target = monitor.targetTo(node.id);
  const hasPeers = (shardsContainingNodes(topology, [node.id])[0]?.nodes.length ?? 0) > 1;
  const isAloneInContainer = otherNodesInContainer(node, topology.nodes).length === 0;
  if (!target || node.pollResult.kind !== 'data' || !hasPeers || !isAloneInContainer)
    return pauseContainer(engine, container.id, signal);

  let execId = '';
  const script = tunnelScriptWithCloseDelay(
    node.port,
    serverHostInsideContainer(node.port, container) || undefined,
    LINGER_SECONDS,
  );
  const openLingeringTunnel = async () => {
    const stream = await openExecStream(engine, container.id, ['sh', '-c', script]);
    execId = stream.execId;
    return stream;
  };
  using connection = new NodeConnection({
    ...target,
    containerAddress: undefined,
    publishedAddress: undefined,
    openTunnel: openLingeringTunnel,
  });
  const writePause = await pauseWritesForFreeze(monitor, server, connection).catch(warnUnrecorded);
  await pauseContainer(engine, container.id, signal);
  if (!writePause?.isInEffect()) return;
  const { client, info } = writePause;
  const record: PausedContainerRecord = {
    kind: 'freeze',
    container: container.id,
    exec: execId,
    client,
    info,
  };
  await writePauseOrIsolationRecord(engine, topology, record).catch(warnUnrecorded);
}

/**
 * @returns undefined if somebody else has paused its writes, which the end of our pause would resume too
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
async function pauseWritesForFreeze(
  monitor: ServerAndContainerAccess,
  { node, topology }: NodeInTopology,
  connection: NodeConnection,
): Promise<(Pick<PausedContainerRecord, 'client' | 'info'> & { isInEffect(): boolean }) | undefined> {
  const isMaster = observedRole(node) === 'master';
  const target = monitor.targetTo(node.id);
  const [slots] = claimedSlotsOf(node);
  const key = slots ? findKeyInSlots('topology-lab:never-written:', slots) : 'topology-lab:never-written';
  const [areWritesAlreadyPaused] = await Promise.all([
    isMaster && target && areWritesPaused(await monitor.connectionTo(node.id), target, key),
    connection.connect(timeLimits.slowReply),
  ]);
  if (areWritesAlreadyPaused === true) return undefined;
  const mayBeReplaced = isMaster && hasAutomaticFailover(topology);
  const deadline = performance.now() + FREEZE_TIMEOUT_MS;
  const commands = writePauseCommands(
    'pause',
    mayBeReplaced ? INDEFINITE_PAUSE_DURATION_MS : FREEZE_TIMEOUT_MS,
  );
  const replies = connection.runAllOrThrow(
    [['CLIENT', 'ID'], ...commands, ['INFO', 'all']],
    FREEZE_TIMEOUT_MS,
  );
  // Sent along with the pause, so that there is no moment at which only we could end that. A frozen server never replies.
  let hasResumed = false;
  if (mayBeReplaced)
    connection.runAllSettled(RESUME_AFTER_WAKING_COMMANDS, 2 * FREEZE_TIMEOUT_MS).then(
      () => (hasResumed = true),
      (error: unknown) => monitor.log.debug(`${node.name} is frozen: ${errorMessage(error)}`),
    );
  const [clientId, ...otherReplies] = await replies;
  const fields = [...parseInfo(String(otherReplies.at(-1)))].filter(([name]) => !name.startsWith('latency_'));
  return {
    client: String(clientId),
    info: Object.fromEntries(fields),
    // A server that denies WAIT goes on at once.
    isInEffect: () => !hasResumed && performance.now() < deadline,
  };
}
