/** A backup guards a discard only if the node takes no writes between the two. */

import { debugOnError, Failure, warnOnError } from '../../core/model/failure';
import { LockLostFailure } from '../../core/model/operation-context';
import { type InfoFields, parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { masterChosenBySentinels } from '../../core/model/topology';
import type { NodeConnection } from '../../core/redis/connection';
import { timeLimits } from '../../core/time-limits';
import type { RedisCommand } from '../nodes/commands';
import { queryConfigValue, queryInfo } from '../nodes/keyspace';
import { openDedicatedConnection } from '../nodes/node-handle';
import type { OperationScope } from '../nodes/operation-scope';
import {
  CLIENT_UNPAUSE_COMMAND,
  REFUSE_WRITES_SETTINGS,
  writePauseCommands,
  writePauseMethodOf,
} from '../nodes/pause-commands';
import { rethrowAsFailure } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import { changeSettingsTemporarily, type TemporaryChangesHandle } from '../temporary-changes/note-changes';

/** If this process dies, clients wait for this long at most. A discard that has been ordered is over by then. */
const PAUSE_DURATION_MS = 15_000;

const RENEW_INTERVAL_MS = 200;

const MIN_REPLICAS_SETTING = 'min-replicas-to-write';

const acceptsWrites = (info: InfoFields): boolean =>
  info.get('role') === 'master' || (info.get('slave_read_only') ?? info.get('replica_read_only')) === '0';

/**
 * Keeps clients from writing to nodes whose data is about to be discarded. A block ends when its node has restarted or
 * copied another one, or else when this is disposed of.
 */
export class WriteBlocks implements AsyncDisposable {
  /** By node id. */
  readonly #blocks = new Map<string, WriteBlock>();

  constructor(private readonly scope: OperationScope) {}

  /** Does nothing on a read-only replica. @throws Failure */
  async blockWritesOn(node: NodeSnapshot): Promise<void> {
    if (this.has(node)) return;
    const block = new WriteBlock(this.scope, node);
    try {
      if (await block.begin()) this.#blocks.set(node.id, block);
      else await block.end();
    } catch (error) {
      await block.end();
      rethrowAsFailure(text('Writes could not be paused on {0}', node.name))(error);
    }
  }

  has({ id }: Pick<NodeSnapshot, 'id'>): boolean {
    return this.#blocks.has(id);
  }

  /** Whether a node's block has not ended yet. */
  isActive({ id }: Pick<NodeSnapshot, 'id'>): boolean {
    return this.#blocks.get(id)?.hasEnded === false;
  }

  /**
   * Checks, right before a discard, that no block has lapsed.
   * @param nodeIds the nodes to check; all by default
   * @throws Failure if a node may have accepted writes, as when this process was suspended
   */
  assertNoBlockLapsed(nodeIds?: readonly string[]): void {
    for (const { node, hasLapsed } of this.#blocks.values())
      if (hasLapsed && (nodeIds?.includes(node.id) ?? true))
        throw new Failure(text('Writes could not be paused long enough on {0}', node.name), {
          remedies: ['retry'],
        });
  }

  /** The commands between which, in one pipeline, a cluster master accepts a write of ours, such as FLUSHALL. */
  commandsAroundExemptWrite({
    id,
  }: Pick<NodeSnapshot, 'id'>): [before: RedisCommand[], after: RedisCommand[]] {
    if (!this.#blocks.get(id)?.isRefusingWrites) return [[], []];
    const setMinReplicas = (count: string): RedisCommand[] => [
      ['CONFIG', 'SET', MIN_REPLICAS_SETTING, count],
    ];
    return [setMinReplicas('0'), setMinReplicas(REFUSE_WRITES_SETTINGS[MIN_REPLICAS_SETTING])];
  }

  /** Ends the block of a node that was stopped, and has not saved its settings meanwhile. Never throws. */
  async endForStoppedNode({ id }: Pick<NodeSnapshot, 'id'>): Promise<void> {
    await this.#blocks.get(id)?.end({ hasStopped: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const blocks = [...this.#blocks.values()];
    this.#blocks.clear();
    await awaitAllThenThrow(blocks.map((block) => block.end()));
  }
}

class WriteBlock {
  readonly #connection: NodeConnection;
  #initialInfo: InfoFields = new Map();
  #writeRefusalSettings: TemporaryChangesHandle | undefined;
  /** When the pause may expire, by the wall clock, which also runs while the machine sleeps. */
  #pausedUntil: number | undefined;
  #mayHaveAcceptedWrites = false;
  #timer: NodeJS.Timeout | undefined;
  #pendingRenewal: Promise<void> | undefined;
  #endPromise: Promise<void> | undefined;

  constructor(
    private readonly scope: OperationScope,
    readonly node: NodeSnapshot,
  ) {
    this.#connection = openDedicatedConnection(scope.monitor, node);
  }

  get hasEnded(): boolean {
    return this.#endPromise !== undefined;
  }

  get isRefusingWrites(): boolean {
    return this.#writeRefusalSettings !== undefined && !this.#endPromise;
  }

  get hasLapsed(): boolean {
    const isOverdue = this.#pausedUntil !== undefined && !this.#endPromise && Date.now() >= this.#pausedUntil;
    return this.#mayHaveAcceptedWrites || isOverdue;
  }

  /** @returns false if the node takes no writes anyway @throws Failure, NoRouteError, NoReplyError, ServerError */
  async begin(): Promise<boolean> {
    const { monitor } = this.scope;
    const { node } = this;
    const server = { name: node.name, connection: this.#connection };
    this.#initialInfo = await queryInfo(server);
    if (!acceptsWrites(this.#initialInfo)) return false;
    if (
      this.#mustRefuseInsteadOfPause() &&
      (await queryConfigValue(server, MIN_REPLICAS_SETTING)) !== undefined
    )
      this.#writeRefusalSettings = await changeSettingsTemporarily(monitor, [node], REFUSE_WRITES_SETTINGS);
    else await this.#pause();
    this.#scheduleRenewal();
    return true;
  }

  /**
   * A pause only makes clients wait, and ends by itself. But a paused cluster master fails an assertion if it has to
   * delete the keys of a slot that it has lost (propagateNow), and sentinels take a paused master for down, because
   * their PING waits behind their PUBLISH.
   */
  #mustRefuseInsteadOfPause(): boolean {
    const { node } = this;
    const topology = this.scope.monitor.store.findNode(node.id)?.topology;
    return (
      this.#initialInfo.get('role') === 'master' &&
      (this.#initialInfo.get('cluster_enabled') === '1' ||
        writePauseMethodOf(node) === 'refuse' ||
        (topology !== undefined && masterChosenBySentinels(topology)?.id === node.id))
    );
  }

  async #pause(): Promise<void> {
    const sentAt = Date.now();
    const previousExpiry = this.#pausedUntil ?? Number.POSITIVE_INFINITY;
    this.#pausedUntil ??= sentAt + PAUSE_DURATION_MS;
    await this.#connection.runAllOrThrow(
      writePauseCommands('pause', PAUSE_DURATION_MS),
      timeLimits.stalledReply,
    );
    this.#mayHaveAcceptedWrites ||= Date.now() >= previousExpiry;
    this.#pausedUntil = sentAt + PAUSE_DURATION_MS;
  }

  #scheduleRenewal(): void {
    this.#timer = setTimeout(() => {
      this.#pendingRenewal = this.#renew();
    }, RENEW_INTERVAL_MS).unref();
  }

  async #renew(): Promise<void> {
    const { monitor, operation } = this.scope;
    try {
      const info = parseInfo(String(await this.#connection.run(['INFO'], timeLimits.stalledReply)));
      const hasRestarted = info.get('run_id') !== this.#initialInfo.get('run_id');
      this.#mayHaveAcceptedWrites ||= hasRestarted && acceptsWrites(info);
      if (hasRestarted || this.#isDataReplacedOrReadOnly(info)) return void this.end();
      // Without its lock, the operation discards nothing more, and another operation may own the node.
      await operation.assertLockHeld?.();
      if (this.#pausedUntil !== undefined && !this.#endPromise) await this.#pause();
    } catch (error) {
      if (error instanceof LockLostFailure) return void this.end();
      // A node that does not reply may have been stopped on purpose. Otherwise, the pause lapses, which
      // `assertNoBlockLapsed` reports.
      debugOnError(monitor.log, `keeping writes from ${this.node.name}`)(error);
    }
    if (!this.#endPromise) this.#scheduleRenewal();
  }

  /** Whether the data that was to be guarded is gone, or can no longer change. */
  #isDataReplacedOrReadOnly(info: InfoFields): boolean {
    const hasFieldChanged = (field: string): boolean => info.get(field) !== this.#initialInfo.get(field);
    const hasSynchronized =
      info.get('master_link_status') === 'up' &&
      (hasFieldChanged('master_link_status') || hasFieldChanged('master_replid'));
    return !acceptsWrites(info) || hasSynchronized;
  }

  /**
   * Never throws: a pause expires by itself, and settings that refuse writes stay recorded so that they can be undone.
   */
  end({ hasStopped = false } = {}): Promise<void> {
    this.#mayHaveAcceptedWrites = this.hasLapsed;
    this.#endPromise ??= this.#release(hasStopped);
    return this.#endPromise;
  }

  async #release(hasStopped: boolean): Promise<void> {
    const { log } = this.scope.monitor;
    const { name } = this.node;
    clearTimeout(this.#timer);
    // A renewal that is under way would pause the node again.
    await this.#pendingRenewal;
    if (hasStopped)
      await this.#writeRefusalSettings
        ?.discardNote()
        .catch(warnOnError(log, `the note of ${name} was not removed`));
    await this.#writeRefusalSettings?.[Symbol.asyncDispose]();
    if (this.#pausedUntil !== undefined && !hasStopped)
      await this.#connection
        .run(CLIENT_UNPAUSE_COMMAND)
        .catch(warnOnError(log, `${name} resumes its writes by itself`));
    this.#connection.close();
  }
}
