import { inspectContainer } from '../../core/docker/containers/containers';
import { errorMessage } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { hasContainer, masterOf } from '../../core/model/topology';
import {
  describeContainerMemoryShortage,
  describeEvictions,
  describeMemoryShortage,
  describeOutOfMemory,
  isFullCache,
  type ServerMemory,
  slotImportOverheadBytes,
} from '../nodes/memory-limits';
import type { OperationScope } from '../nodes/operation-scope';
import { readMemoryAfterEviction, readServerMemory } from '../nodes/read-memory';
import { awaitAllThenThrow } from '../nodes/wait';
import { type SlotMoveWithKeyCounts, totalKeysOf } from './count-keys';
import { measureSlotBytes } from './measure-slots';
import type { MigrationNodePool } from './migration-node';

/** How often the progress of measuring is reported. */
const PROGRESS_INTERVAL_MS = 1000;

/** Checks that targets have room before keys move, and finds out afterwards whether any node evicted keys. */
export class MigrationMemoryGuard {
  /** The first reading of each node, by id. */
  readonly #initialMemory = new Map<string, ServerMemory>();
  readonly #targetIds = new Set<string>();
  /** The targets on which evictions are expected. */
  readonly #fullCacheIds = new Set<string>();

  constructor(
    private readonly scope: OperationScope,
    private readonly topology: TopologySnapshot,
    private readonly nodes: MigrationNodePool,
  ) {}

  /**
   * @param otherLosses named in a refusal too, because accepting it would cover them
   * @throws LossNotAcceptedFailure with the numbers; Failure, Cancelled, and connection errors
   */
  async assertEnoughMemoryFor(
    moves: readonly SlotMoveWithKeyCounts[],
    acceptLoss = this.scope.operation.acceptLoss,
    otherLosses: readonly Text[] = [],
  ): Promise<void> {
    const movesWithKeys = moves.filter((move) => totalKeysOf([move]) > 0);
    const involvedIds = new Set(movesWithKeys.flatMap(({ from, to }) => [from, to]));
    const memories = new Map(
      await awaitAllThenThrow([...involvedIds].map(async (id) => [id, await this.#readMemory(id)] as const)),
    );
    const sizes = new Map<string, readonly number[]>();
    const losses: Text[] = [];
    for (const [id, memory] of memories) {
      const incoming = movesWithKeys.filter(({ to }) => to === id);
      if (incoming.length === 0 || acceptLoss) continue;
      const sources = incoming.flatMap(({ from }) => memories.get(from) ?? []);
      if (isFullCache(memory, sources)) this.#fullCacheIds.add(id);
      const describeShortageFor = await this.#createLimitCheck(id, memory);
      const overhead = slotImportOverheadBytes(memory, sources);
      // Measuring takes time, and is needless if all that the sources hold would fit.
      const maxBytes = sources.reduce((sum, { usedBytes: used }) => sum + used, overhead);
      const problem =
        describeShortageFor(maxBytes) &&
        describeShortageFor(overhead + (await this.#measureMoveBytes(incoming, sizes)));
      if (problem) losses.push(problem);
    }
    if (losses.length > 0) losses.push(...otherLosses);
    assertLossAccepted(
      { acceptLoss },
      losses,
      text('Raise the memory limit, delete keys, or move fewer slots.'),
    );
    for (const { to } of movesWithKeys) this.#targetIds.add(to);
  }

  /** Whether {@link assertEnoughMemoryFor} found a target to be part of a full cache, which makes room by itself. */
  isFullCacheTarget(id: string): boolean {
    return this.#fullCacheIds.has(id);
  }

  /**
   * The losses that memory limits have caused since {@link assertEnoughMemoryFor}.
   * @returns `hasUnacceptedLoss` if a target is full, or evicted keys and is no cache, and the user had not accepted
   * that
   * @throws NoRouteError, NoReplyError, ServerError
   */
  async readMemoryLosses(): Promise<{ reports: Text[]; hasUnacceptedLoss: boolean }> {
    const reports: Text[] = [];
    let hasUnacceptedLoss = false;
    for (const [id, before] of this.#initialMemory) {
      const isTarget = this.#targetIds.has(id);
      if (!isTarget && before.maxmemoryBytes === 0) continue;
      const { name, controlConnection } = this.nodes.nodeById(id);
      const after = await readMemoryAfterEviction(controlConnection);
      const evictionMessage = describeEvictions(name, before, after);
      if (evictionMessage) reports.push(evictionMessage);
      const fullMessage = isTarget ? describeOutOfMemory(name, after) : undefined;
      if (fullMessage) reports.push(fullMessage);
      const isLoss = fullMessage ?? (isTarget && !this.#fullCacheIds.has(id) && evictionMessage);
      if (isLoss && !this.scope.operation.acceptLoss) hasUnacceptedLoss = true;
    }
    return { reports, hasUnacceptedLoss };
  }

  /** The evictions on targets of a migration that has failed, as far as they still respond. */
  async evictionsSoFar(): Promise<Text[]> {
    const limitedTargets = [...this.#initialMemory].filter(
      ([id, { maxmemoryBytes: limit }]) => this.#targetIds.has(id) && limit > 0,
    );
    const reports = await awaitAllThenThrow(
      limitedTargets.map(([id, before]) => {
        const { name, controlConnection } = this.nodes.nodeById(id);
        return readMemoryAfterEviction(controlConnection).then(
          (after) => describeEvictions(name, before, after),
          (error: unknown) => text('Evictions on {0} could not be checked ({1}).', name, errorMessage(error)),
        );
      }),
    );
    return reports.filter((report) => report !== undefined);
  }

  async #readMemory(id: string): Promise<ServerMemory> {
    const memory = await readServerMemory(this.nodes.nodeById(id).controlConnection);
    if (!this.#initialMemory.has(id)) this.#initialMemory.set(id, memory);
    return memory;
  }

  /** Replicas ignore maxmemory, but not the limits of their containers. */
  async #createLimitCheck(id: string, memory: ServerMemory): Promise<(bytes: number) => Text | undefined> {
    const engine = await this.scope.monitor.connect();
    const shard = this.topology.nodes.filter((n) => n.id === id || masterOf(n, this.topology)?.id === id);
    const containers = await awaitAllThenThrow(
      shard.filter(hasContainer).map(async ({ name, container }) => ({
        name,
        limit: (await inspectContainer(engine, container.id)).HostConfig.Memory ?? 0,
      })),
    );
    const containerProblem = (bytes: number): Text | undefined =>
      containers
        .map(({ name, limit }) => describeContainerMemoryShortage(name, memory, bytes, limit))
        .find(Boolean);
    // A cache grows no further than its maxmemory.
    if (this.#fullCacheIds.has(id))
      return (bytes) =>
        containerProblem(Math.min(bytes, Math.max(0, memory.maxmemoryBytes - memory.usedBytes)));
    return (bytes) =>
      containerProblem(bytes) ?? describeMemoryShortage(this.nodes.nodeById(id).name, memory, bytes);
  }

  /** @param sizes the slots of the sources that have been measured, which this adds to */
  async #measureMoveBytes(
    moves: readonly SlotMoveWithKeyCounts[],
    sizes: Map<string, readonly number[]>,
  ): Promise<number> {
    let bytes = 0;
    let nextReportAt = performance.now() + PROGRESS_INTERVAL_MS;
    for (const { from, slots } of moves) {
      const source = this.nodes.nodeById(from);
      const report = (keys: number): void => {
        if (performance.now() < nextReportAt) return;
        nextReportAt = performance.now() + PROGRESS_INTERVAL_MS;
        this.scope.operation.reportStep(
          text('Checking for enough memory: measured {0} keys on {1}', formatCount(keys), source.name),
        );
      };
      const slotSizes =
        sizes.get(from) ?? (await measureSlotBytes(source, this.scope.operation.signal, report));
      sizes.set(from, slotSizes);
      for (const { slot } of slots) bytes += slotSizes[slot] ?? 0;
    }
    return bytes;
  }
}
