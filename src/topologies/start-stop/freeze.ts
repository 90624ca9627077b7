/**
 * A server that wakes up runs the commands that have waited in its sockets before anybody can tell it that it was replaced.
 * So its writes are paused before it is frozen, and the server itself is told to resume them shortly after it wakes up.
 */

import { pauseContainer } from '../../core/docker/containers/containers';
import { lingeringTunnel, openExec } from '../../core/docker/exec/exec';
import { type Freeze, writeAbsence } from '../../core/docker/records/absence-records';
import { hostInContainer } from '../../core/model/addresses/addresses';
import { ownSlots } from '../../core/model/cluster-facts';
import { errorMessage, warnOf } from '../../core/model/failure';
import { parseInfo } from '../../core/model/parse/info';
import { keyInSlots } from '../../core/model/slots/key-slot';
import { containerOf, observedRole, serversBeside } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { NodeConnection } from '../../core/redis/connection';
import { areWritesPaused } from '../../core/redis/queries/query-access';
import { timeLimits } from '../../core/time-limits';
import { pauseCommands, RELEASE } from '../failover/failover-plan';
import { isForeseen, type Server } from '../nodes/node-handle';
import { failsOverByItself } from './holds';
import { shardsOf } from './newest-copy/find-shards';

/** If the server is not frozen within this time, as when our process has died, its writes resume. In ms. */
const FREEZING_MS = 2000;

/** How long writes still wait after it has woken up. That is our time to reach it, and the price of `docker unpause`. In ms. */
const WAKING_MS = 2000;

/** A server measures a pause by the clock, which goes on while it is frozen. In ms. */
const ANY_FREEZE_MS = 365 * 24 * 3600 * 1000;

/** WAIT for more replicas than there are blocks until its timeout, and the commands after it run only then. */
const RESUME_AFTER_WAKING = [
  ['WAIT', '1000000', String(FREEZING_MS)],
  RELEASE,
  ...pauseCommands('pause', WAKING_MS),
];

/** A server drops the commands of a blocked client that has left, so the connection outlives our process by this. In s. */
const LINGER_S = 4;

/**
 * Pauses a node's container, and records what its server has. If that cannot be done, the container is paused all the same,
 * and later treated like one that Docker has paused.
 * @throws Failure, Cancelled
 */
export async function freeze(monitor: NodeControl, server: Server, signal: AbortSignal): Promise<void> {
  const { node, topology } = server;
  const engine = await monitor.connect();
  const container = containerOf(node);
  const unrecorded = warnOf(monitor.log, `${node.name} is paused without a record of its data`, isForeseen);
  const target = monitor.targetTo(node.id);
  const hasPeers = (shardsOf(topology, [node.id])[0]?.nodes.length ?? 0) > 1;
  const isAlone = serversBeside(node, topology.nodes).length === 0;
  if (!target || node.answer.kind !== 'data' || !hasPeers || !isAlone)
    return pauseContainer(engine, container.id, signal);

  let exec = '';
  const script = lingeringTunnel(node.port, hostInContainer(node.port, container) || undefined, LINGER_S);
  const tunnel = async () => {
    const stream = await openExec(engine, container.id, ['sh', '-c', script]);
    exec = stream.execId;
    return stream;
  };
  using connection = new NodeConnection({ ...target, address: undefined, published: undefined, tunnel });
  const paused = await pauseWrites(monitor, server, connection).catch(unrecorded);
  await pauseContainer(engine, container.id, signal);
  if (!paused?.isInEffect()) return;
  const { client, info } = paused;
  const record: Freeze = { kind: 'freeze', container: container.id, exec, client, info };
  await writeAbsence(engine, topology, record).catch(unrecorded);
}

/**
 * @returns undefined if somebody else has paused its writes, which the end of our pause would resume too
 * @throws Failure, NoRoute, NoReply, ServerError
 */
async function pauseWrites(
  monitor: NodeControl,
  { node, topology }: Server,
  connection: NodeConnection,
): Promise<(Pick<Freeze, 'client' | 'info'> & { isInEffect(): boolean }) | undefined> {
  const isMaster = observedRole(node) === 'master';
  const target = monitor.targetTo(node.id);
  const [slots] = ownSlots(node);
  const key = slots ? keyInSlots('topology-lab:never-written:', slots) : 'topology-lab:never-written';
  const [isPaused] = await Promise.all([
    isMaster && target && areWritesPaused(await monitor.connectionTo(node.id), target, key),
    connection.connect(timeLimits.slowReply),
  ]);
  if (isPaused === true) return undefined;
  const mayBeReplaced = isMaster && failsOverByItself(topology);
  const until = performance.now() + FREEZING_MS;
  const pause = pauseCommands('pause', mayBeReplaced ? ANY_FREEZE_MS : FREEZING_MS);
  const replies = connection.runAll([['CLIENT', 'ID'], ...pause, ['INFO', 'all']], FREEZING_MS);
  // Sent along with the pause, so that there is no moment at which only we could end that. A frozen server never replies.
  let hasResumed = false;
  if (mayBeReplaced)
    connection.batch(RESUME_AFTER_WAKING, 2 * FREEZING_MS).then(
      () => (hasResumed = true),
      (error: unknown) => monitor.log.debug(`${node.name} is frozen: ${errorMessage(error)}`),
    );
  const [client, ...rest] = await replies;
  const fields = [...parseInfo(String(rest.at(-1)))].filter(([name]) => !name.startsWith('latency_'));
  return {
    client: String(client),
    info: Object.fromEntries(fields),
    // A server that denies WAIT goes on at once.
    isInEffect: () => !hasResumed && performance.now() < until,
  };
}
