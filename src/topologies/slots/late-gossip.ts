import { randomUUID } from 'node:crypto';
import { parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { text } from '../../core/model/text';
import { openClient } from '../../core/redis/open-client';
import { isReplyError, ServerError, within } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { explained } from '../nodes/node-handle';
import { NotYet, waitUntil } from '../nodes/wait';
import type { MigrationNode } from './migration-node';

/** How late a message on the cluster bus may be before the operation gives up, in ms. */
const HEARD_MS = 45_000;

/** A message is dropped while its link is down, so it is repeated. In ms. */
const REPEAT_MS = 250;

/**
 * Waits until a node has received what another one has told it so far over the cluster bus. Call it before the node
 * imports slots from the other one, which may have got them just now. Otherwise, one of them can delete all keys of these
 * slots when a late message arrives (cluster_legacy.c, clusterUpdateSlotsConfigWith):
 *
 * - A node that does not know the owner's epoch takes the slots with one that is too low, and loses them again.
 * - Since Valkey 8, a node takes over a slot that it imports as soon as a message from the owner does not claim it.
 * @throws Failure, Cancelled
 */
export async function awaitGossip(
  owner: MigrationNode,
  importer: MigrationNode,
  signal: AbortSignal,
): Promise<void> {
  const until: Until = (isDone) =>
    waitUntil(
      text('waiting for {0} to hear from {1} over the cluster bus', importer.name, owner.name),
      async () => (await isDone()) || new NotYet('messages between them are late or lost'),
      {
        signal,
        timeoutMs: HEARD_MS,
        everyMs: 5,
        next: text('Check the network between these nodes, then try again.'),
      },
    );
  try {
    const { epoch } = await linkTo(owner, owner);
    await until(async () => (await linkTo(importer, owner)).epoch >= epoch);
    if (!importer.replicatesSlots) return;
    // Each node has a link to the other. Over that of the importer, the owner only answers its pings.
    await pingAnswered(importer, owner, until);
    if (!(await messageArrived(owner, importer, until))) await nextPingAnswered(owner, importer, until);
  } catch (error) {
    throw explained(
      text('The cluster bus between {0} and {1} could not be checked', owner.name, importer.name),
      error,
    );
  }
}

type Until = (isDone: () => Promise<boolean>) => Promise<unknown>;

/** What a node knows of another. `pingAt` is 0 unless a ping awaits its answer; times are in ms. */
async function linkTo(
  { control }: MigrationNode,
  { clusterId }: MigrationNode,
): Promise<{ epoch: number; pingAt: number; pongAt: number }> {
  const reply = String(await control.run(['CLUSTER', 'NODES'], timeLimits.stalledReply));
  const line = reply.split('\n').find((one) => one.startsWith(clusterId)) ?? '';
  const [pingAt = 0, pongAt = 0] = line.split(' ').slice(4, 6).map(Number);
  return { epoch: parseClusterNodes(line).peers[0]?.configEpoch ?? -1, pingAt, pongAt };
}

/** Waits for the answer to a ping that is under way, if there is one. */
async function pingAnswered(from: MigrationNode, to: MigrationNode, until: Until): Promise<void> {
  const { pingAt } = await linkTo(from, to);
  if (pingAt !== 0) await until(async () => (await linkTo(from, to)).pingAt !== pingAt);
}

/** A link keeps the order of its messages, so the answer to a new ping shows that all earlier ones have arrived. */
async function nextPingAnswered(from: MigrationNode, to: MigrationNode, until: Until): Promise<void> {
  await pingAnswered(from, to, until);
  const before = await linkTo(from, to);
  await until(async () => {
    const { pongAt } = await linkTo(from, to);
    // A time in whole seconds may be hearsay from a third node (clusterProcessGossipSection).
    return pongAt !== before.pongAt && pongAt % 1000 !== 0;
  });
}

/**
 * Like {@link nextPingAnswered}, which takes seconds, but with a Pub/Sub message, which takes the same link.
 * @returns false if the ACL forbids that
 */
async function messageArrived(from: MigrationNode, to: MigrationNode, until: Until): Promise<boolean> {
  const channel = `__topology-lab__:${randomUUID()}`;
  const { redis } = await openClient(to.routes, timeLimits.stalledReply);
  try {
    let isHeard = false;
    let dueAt = 0;
    redis.on('message', () => {
      isHeard = true;
    });
    await within(timeLimits.stalledReply, redis.subscribe(channel));
    await until(async () => {
      if (isHeard || performance.now() < dueAt) return isHeard;
      dueAt = performance.now() + REPEAT_MS;
      await from.control.run(['PUBLISH', channel, ''], timeLimits.stalledReply);
      return isHeard;
    });
    return true;
  } catch (error) {
    if (isReplyError(error) || error instanceof ServerError) return false;
    throw error;
  } finally {
    redis.disconnect();
  }
}
