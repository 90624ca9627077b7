import { claimedSlotsOf, myselfEntryOf } from '../../core/model/cluster-facts';
import { Failure } from '../../core/model/failure';
import { parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { includesSlot } from '../../core/model/slot-ranges';
import { keySlot } from '../../core/model/slots/key-slot';
import type { ClusterView, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { authoritativeMaster, slotOwningMasters } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { ConnectionPool, type NodeConnection } from '../../core/redis/connection';
import { NoRouteError } from '../../core/redis/dial';
import { NoReplyError, NotRedisError, type RedisReply, ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import type { KeyCommand } from './sample-data';

/** A command's reply, or why there is none. */
export type ReplyOrError = RedisReply | Error;

/** MOVED and then ASK, and one more if the migration ends in between. */
const MAX_REDIRECTS = 3;

/** A stalled node gets no more batches than this, so that commands do not pile up in its memory. */
const MAX_PENDING_BATCHES = 10;

interface RoutedCommand {
  readonly command: KeyCommand;
  node: NodeSnapshot | undefined;
  needsAsking: boolean;
  outcome: ReplyOrError;
}

/** Returns an error that is to be expected while nodes fail, and throws any other. */
export function rethrowIfUnexpected(error: unknown): Error {
  for (const errorClass of [NoRouteError, NoReplyError, NotRedisError, ServerError, Failure])
    if (error instanceof errorClass) return error;
  throw error;
}

/**
 * Sends commands to the masters of their keys, according to the monitor's latest snapshot and over its routes. The
 * addresses that nodes announce, which a client library would use, may not be reachable from here.
 */
export class KeyRouter {
  readonly #connections = new ConnectionPool();
  readonly #pendingBatchCounts = new Map<string, number>();
  #isClosed = false;

  constructor(
    readonly monitor: RedisServerAccess,
    readonly topologyId: string,
    private readonly clientName: string,
  ) {}

  get topology(): TopologySnapshot | undefined {
    return this.monitor.store.get(this.topologyId);
  }

  get masters(): readonly NodeSnapshot[] {
    const { topology } = this;
    if (topology?.shape === 'cluster') return slotOwningMasters(topology);
    const master = topology && authoritativeMaster(topology);
    return master ? [master] : [];
  }

  /** @throws Failure if the node is gone */
  connectionTo({ id, name }: NodeSnapshot): NodeConnection {
    const target = this.monitor.targetTo(id);
    if (!target || this.#isClosed) throw new Failure(text('Node {0} no longer exists.', name));
    return this.#connections.connectionTo(id, { ...target, clientName: this.clientName });
  }

  /** Follows redirections, but repeats nothing that has failed. */
  async send(commands: readonly KeyCommand[]): Promise<ReplyOrError[]> {
    const { masters, topology } = this;
    const masterOfSlot = (slot: number) =>
      masters.find((master) => includesSlot(claimedSlotsOf(master), slot));
    const noMasterError = new NoReplyError('no master is serving the key');
    const requests = commands.map(
      (command): RoutedCommand => ({
        command,
        node: topology?.shape === 'cluster' ? masterOfSlot(keySlot(command[1])) : masters[0],
        needsAsking: false,
        outcome: noMasterError,
      }),
    );
    await this.#dispatch(requests, MAX_REDIRECTS);
    return requests.map(({ outcome }) => outcome);
  }

  close(): void {
    this.#isClosed = true;
    this.#connections.closeAll();
  }

  async #dispatch(requests: readonly RoutedCommand[], redirectsLeft: number): Promise<void> {
    await Promise.all(
      [...Map.groupBy(requests, ({ node }) => node)].map(async ([node, nodeRequests]) => {
        const redirected = node ? await this.#sendTo(node, nodeRequests) : [];
        if (redirectsLeft > 0 && redirected.length > 0) await this.#dispatch(redirected, redirectsLeft - 1);
      }),
    );
  }

  /** Sets the outcome of each request. @returns the requests that were redirected to another node */
  async #sendTo(node: NodeSnapshot, requests: readonly RoutedCommand[]): Promise<RoutedCommand[]> {
    const pendingBatches = this.#pendingBatchCounts.get(node.id) ?? 0;
    this.#pendingBatchCounts.set(node.id, pendingBatches + 1);
    try {
      if (pendingBatches >= MAX_PENDING_BATCHES)
        throw new NoReplyError(`${node.name} has not replied to earlier commands`);
      const connection = this.connectionTo(node);
      const commands = requests.flatMap(({ command: [name, ...args], needsAsking }) => [
        ...(needsAsking ? [['ASKING']] : []),
        [...name.split(' '), ...args],
      ]);
      const replies = await connection.runAllSettled(commands, timeLimits.reply);
      let replyIndex = 0;
      for (const request of requests) {
        if (request.needsAsking) replyIndex++;
        request.outcome = replies[replyIndex++] ?? null;
      }
      const redirected = requests.filter(
        ({ outcome }) => outcome instanceof ServerError && ['MOVED', 'ASK'].includes(outcome.code),
      );
      if (redirected.length === 0) return [];
      const clusterView = parseClusterNodes(
        String(await connection.run(['CLUSTER', 'NODES'], timeLimits.reply)),
      );
      for (const request of redirected) this.#redirect(request, clusterView);
      return redirected;
    } catch (error) {
      for (const request of requests) request.outcome = rethrowIfUnexpected(error);
      return [];
    } finally {
      this.#pendingBatchCounts.set(node.id, (this.#pendingBatchCounts.get(node.id) ?? 1) - 1);
    }
  }

  /** Goes by node id: the address in a redirection may be any host name or published port. */
  #redirect(request: RoutedCommand, { open, peers }: Pick<ClusterView, 'peers' | 'open'>): void {
    const slot = keySlot(request.command[1]);
    const migration = open.find((one) => one.slot === slot && one.kind === 'migrating');
    const id = migration?.peerId ?? peers.find(({ slots }) => includesSlot(slots, slot))?.id;
    request.node = this.topology?.nodes.find((node) => id !== undefined && myselfEntryOf(node)?.id === id);
    request.needsAsking = migration !== undefined;
  }
}
