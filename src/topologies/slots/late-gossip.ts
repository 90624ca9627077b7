import { randomUUID } from 'node:crypto';
import { parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { text } from '../../core/model/text';
import { openRedisClient } from '../../core/redis/open-client';
import { isIoredisReplyError, ServerError, withReplyTimeout } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { wrapServerError } from '../nodes/server-errors';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import type { MigrationNode } from './migration-node';

/** How late a message on the cluster bus may be before the operation gives up. */
const GOSSIP_TIMEOUT_MS = 45_000;

/** A message is dropped while its link is down, so it is repeated. */
const PUBLISH_INTERVAL_MS = 250;

/**
 * Waits until a node has received what another one has told it so far over the cluster bus. Call it before the node
 * imports slots from the other one, which may have got them just now. Otherwise, one of them can delete all keys of these
 * slots when a late message arrives (cluster_legacy.c, clusterUpdateSlotsConfigWith):
 *
 * - A node that does not know the owner's epoch takes the slots with one that is too low, and loses them again.
 * - Since Valkey 8, a node takes over a slot that it imports as soon as a message from the owner does not claim it.
 * @throws Failure, Cancelled
 */
export async function waitForBusMessagesFrom(
  owner: MigrationNode,
  importer: MigrationNode,
  signal: AbortSignal,
): Promise<void> {
  const waitFor: ConditionWaiter = (isDone) =>
    waitUntil(
      text('waiting for {0} to hear from {1} over the cluster bus', importer.name, owner.name),
      async () => (await isDone()) || new ConditionNotMet('messages between them are late or lost'),
      {
        signal,
        timeoutMs: GOSSIP_TIMEOUT_MS,
        pollIntervalMs: 5,
        timeoutAdvice: text('Check the network between these nodes, then try again.'),
      },
    );
  try {
    const { epoch } = await readBusLink(owner, owner);
    await waitFor(async () => (await readBusLink(importer, owner)).epoch >= epoch);
    if (!importer.replicatesSetSlot) return;
    // Each node has a link to the other. Over that of the importer, the owner only answers its pings.
    await waitForPendingPong(importer, owner, waitFor);
    if (!(await waitForPubSubMessage(owner, importer, waitFor)))
      await waitForNextPong(owner, importer, waitFor);
  } catch (error) {
    throw wrapServerError(
      text('The cluster bus between {0} and {1} could not be checked', owner.name, importer.name),
      error,
    );
  }
}

type ConditionWaiter = (isDone: () => Promise<boolean>) => Promise<unknown>;

/** One node's view of its link to another. `pingAt` is 0 unless a ping awaits its answer; times are in ms. */
async function readBusLink(
  { controlConnection }: MigrationNode,
  { clusterId }: MigrationNode,
): Promise<{ epoch: number; pingAt: number; pongAt: number }> {
  const reply = String(await controlConnection.run(['CLUSTER', 'NODES'], timeLimits.stalledReply));
  const line = reply.split('\n').find((one) => one.startsWith(clusterId)) ?? '';
  const [pingAt = 0, pongAt = 0] = line.split(' ').slice(4, 6).map(Number);
  return { epoch: parseClusterNodes(line).peers[0]?.configEpoch ?? -1, pingAt, pongAt };
}

/** Waits for the answer to a ping that is under way, if there is one. */
async function waitForPendingPong(
  from: MigrationNode,
  to: MigrationNode,
  waitFor: ConditionWaiter,
): Promise<void> {
  const { pingAt } = await readBusLink(from, to);
  if (pingAt !== 0) await waitFor(async () => (await readBusLink(from, to)).pingAt !== pingAt);
}

/** A link keeps the order of its messages, so the answer to a new ping shows that all earlier ones have arrived. */
async function waitForNextPong(
  from: MigrationNode,
  to: MigrationNode,
  waitFor: ConditionWaiter,
): Promise<void> {
  await waitForPendingPong(from, to, waitFor);
  const linkBefore = await readBusLink(from, to);
  await waitFor(async () => {
    const { pongAt } = await readBusLink(from, to);
    // A time in whole seconds may be hearsay from a third node (clusterProcessGossipSection).
    return pongAt !== linkBefore.pongAt && pongAt % 1000 !== 0;
  });
}

/**
 * Like {@link waitForNextPong}, which takes seconds, but with a Pub/Sub message, which takes the same link.
 * @returns false if the ACL forbids that
 */
async function waitForPubSubMessage(
  from: MigrationNode,
  to: MigrationNode,
  waitFor: ConditionWaiter,
): Promise<boolean> {
  const channel = `__topology-lab__:${randomUUID()}`;
  const { redis } = await openRedisClient(to.connectionTarget, timeLimits.stalledReply);
  try {
    let isReceived = false;
    let nextPublishAt = 0;
    redis.on('message', () => {
      isReceived = true;
    });
    await withReplyTimeout(timeLimits.stalledReply, redis.subscribe(channel));
    await waitFor(async () => {
      if (isReceived || performance.now() < nextPublishAt) return isReceived;
      nextPublishAt = performance.now() + PUBLISH_INTERVAL_MS;
      await from.controlConnection.run(['PUBLISH', channel, ''], timeLimits.stalledReply);
      return isReceived;
    });
    return true;
  } catch (error) {
    if (isIoredisReplyError(error) || error instanceof ServerError) return false;
    throw error;
  } finally {
    redis.disconnect();
  }
}
