import { KILLED_EXIT_REPORT } from '../../core/docker/containers/logs';
import { errorMessage, Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { parseInfo } from '../../core/model/parse/info';
import { text } from '../../core/model/text';
import { NoRouteError } from '../../core/redis/dial';
import { isLoadingError, NoReplyError, NotRedisError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { isDataNodeHandle, type NodeHandle } from '../nodes/node-handle';
import { ConditionNotMet, waitUntil } from '../nodes/wait';

const LINK_TIMEOUT_MS = 30_000;

/**
 * Makes the replicas follow the master. A replica is only configured once both respond: if its master is not up yet, it
 * waits a second before trying again.
 */
export async function configureReplication(
  nodes: readonly NodeHandle[],
  operation: OperationContext,
): Promise<void> {
  const dataNodes = nodes.filter(isDataNodeHandle);
  const master = dataNodes.find((node) => node.role === 'master');
  if (!master) return;
  const masterUp = waitForServer(master, operation.signal);
  await Promise.all(
    dataNodes
      .filter((node) => node !== master)
      .map(async (replica) => {
        await Promise.all([masterUp, waitForServer(replica, operation.signal)]);
        await replicateFrom(replica, master, operation.signal);
      }),
  );
  await masterUp;
}

/**
 * Makes a node a replica of a master and waits until it has the data.
 * @param timeoutMs how long copying the data may take
 */
export async function replicateFrom(
  replica: NodeHandle,
  master: NodeHandle,
  signal: AbortSignal,
  timeoutMs = LINK_TIMEOUT_MS,
): Promise<void> {
  await replica.connection.run(['REPLICAOF', master.address, String(master.port)]);
  await waitForLinkUp(replica, signal, timeoutMs, master);
  // The rewrite keeps the node a replica of that master after a restart.
  await replica.connection.run(['CONFIG', 'REWRITE']);
}

/**
 * Waits until a replica's link to its master is up.
 * @param timeoutMs how long copying the master's data may take
 * @param master if given, the wait also ends if the copying keeps starting over
 * @throws Failure with the replica and the state of its link
 */
export async function waitForLinkUp(
  replica: NodeHandle,
  signal: AbortSignal,
  timeoutMs = LINK_TIMEOUT_MS,
  master?: NodeHandle,
): Promise<void> {
  const assertNoSyncLoop = master && createSyncLoopCheck(replica, master);
  await waitUntil(
    text('{0}: waiting for the link to its master', replica.name),
    async () => {
      const info = parseInfo(String(await replica.connection.run(['INFO', 'replication'])));
      if (info.get('role') === 'slave' && info.get('master_link_status') === 'up') return true;
      await assertNoSyncLoop?.();
      return new ConditionNotMet(
        `${replica.name}: role ${info.get('role')}, link ${info.get('master_link_status') ?? 'none'}`,
      );
    },
    { signal, timeoutMs, pollIntervalMs: 15 },
  );
}

/** From this many full synchronizations per replica on, no restart or lost connection explains them. */
const SYNC_LOOP_THRESHOLD = 4;

/** @returns a check that looks at the master once a second, and throws Failure if it keeps starting full synchronizations */
function createSyncLoopCheck(replica: NodeHandle, master: NodeHandle): () => Promise<void> {
  let initialSyncCount: number | undefined;
  let nextCheckAt = performance.now() + 1000;
  return async () => {
    if (performance.now() < nextCheckAt) return;
    nextCheckAt = performance.now() + 1000;
    const info = parseInfo(String(await master.connection.run(['INFO'], LINK_TIMEOUT_MS)));
    initialSyncCount ??= Number(info.get('sync_full'));
    const newSyncCount = Number(info.get('sync_full')) - initialSyncCount;
    if (newSyncCount >= SYNC_LOOP_THRESHOLD * Math.max(1, Number(info.get('connected_slaves'))))
      throw new Failure(
        text(
          'The synchronization of {0} with {1} has started over {2} times',
          replica.name,
          master.name,
          newSyncCount,
        ),
        {
          next: text(
            'The usual cause is that writes overflow the master’s client-output-buffer-limit for replicas. Raise that limit or write less, then try again.',
          ),
        },
      );
  };
}

const SERVER_START_TIMEOUT_MS = 30_000;

/** A server exited while being waited for; `why` has its last output. */
export class ServerExitedFailure extends Failure {}

/**
 * Waits until a node's server answers PING.
 * @throws Failure with the node and its last error; ServerExitedFailure immediately if the server has exited
 */
export async function waitForServer(
  node: NodeHandle,
  signal: AbortSignal,
  timeoutMs = SERVER_START_TIMEOUT_MS,
): Promise<void> {
  await waitUntil(
    text('{0}: waiting for its server to respond', node.name),
    async () => {
      try {
        await node.connection.run(['PING'], timeLimits.quickReply);
        return true;
      } catch (error) {
        // The engine accepts connections to a published port even while no server is behind it, and then breaks them.
        const isTransient =
          [NoRouteError, NoReplyError, NotRedisError].some((kind) => error instanceof kind) ||
          isLoadingError(error);
        if (!isTransient) throw error;
        const why = await node.readExitReason();
        if (why === undefined) return new ConditionNotMet(`${node.name}: ${errorMessage(error)}`);
        throw new ServerExitedFailure(text('{0}: its server exited', node.name), {
          why,
          next:
            why === KILLED_EXIT_REPORT
              ? undefined
              : text('Check the options and the extra configuration lines.'),
          remedies: ['showLog'],
        });
      }
    },
    { signal, timeoutMs, pollIntervalMs: 15 },
  );
}
