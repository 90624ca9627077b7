import { readContainerFile } from '../../core/docker/files/files';
import { Cancelled, warnOnError } from '../../core/model/failure';
import { isPaused, isRunningOrPaused } from '../../core/model/node-presence';
import { keyCountIn } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { keyCountOf, requireContainer } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import {
  containsAllDataOf,
  haveSameContents,
  isFullyComparable,
  withReadableConnection,
} from '../compare-data/compare-contents';
import { type ConnectedServer, queryInfo } from '../nodes/keyspace';
import type { OperationScope } from '../nodes/operation-scope';
import { isExpectedError } from '../nodes/server-errors';
import { awaitAllThenThrow, waitWithProgress } from '../nodes/wait';
import type { TemporaryServer } from '../servers/temporary-server';
import { aofContainsTailOf } from './file-contents';
import { startTemporaryServerWithNodeData } from './load-files';
import type { NodeDataInspection } from './read-member';
import type { DataComparisonResult } from './shard';

/** While clients wait for a master, a comparison may take about as long as the backup that it could spare. */
const URGENT_COMPARE_TIMEOUT_MS = 3000;

/** No more than this can be compared in that time. */
const MAX_URGENT_COMPARE_KEYS = 30_000;

const MAX_URGENT_COMPARE_BYTES = 32 * 2 ** 20;

const canReply = (node: NodeSnapshot): boolean => isRunningOrPaused(node) && !isPaused(node);

/** Compares and counts what running or stopped nodes contain. Call {@link close} in the end. */
export class NodeContentReader {
  readonly #temporaryServers = new Map<string, Promise<TemporaryServer>>();
  #hasUrgentCompareTimedOut = false;

  constructor(
    private readonly scope: OperationScope,
    private readonly getInspection: (
      node: NodeSnapshot,
    ) => Promise<NodeDataInspection & { readonly isEmpty: boolean }>,
  ) {}

  /**
   * A temporary server with the data of a stopped or paused node. Undefined if its files were not found, or if they are
   * only an earlier snapshot of a paused node.
   * @throws Failure, Cancelled
   */
  async loadIntoTemporaryServer(node: NodeSnapshot): Promise<TemporaryServer | undefined> {
    const { startup, files } = await this.getInspection(node);
    if (isPaused(node) && files?.kind !== 'aof') return undefined;
    const engine = await this.scope.monitor.connect();
    const { reportStep: step, signal } = this.scope.operation;
    const load = files && (() => startTemporaryServerWithNodeData(engine, node, startup, files, signal));
    const stepText = text('Reading the data of {0}', node.name);
    return load && waitWithProgress(step, stepText, () => getOrCreate(this.#temporaryServers, node.id, load));
  }

  async close(): Promise<void> {
    const servers = await Promise.allSettled(this.#temporaryServers.values());
    this.#temporaryServers.clear();
    await awaitAllThenThrow(
      servers.flatMap((one) => (one.status === 'fulfilled' ? [one.value.stopAndRemove()] : [])),
    );
  }

  /** The keys in the files of a stopped node; NaN if they cannot be loaded. @throws Cancelled */
  countKeys(node: NodeSnapshot): Promise<number> {
    return this.#withFallback(Number.NaN, `the keys of ${node.name} could not be counted`, async () => {
      const server = await this.loadIntoTemporaryServer(node);
      return server ? keyCountIn(await queryInfo(server, 'keyspace')) : Number.NaN;
    });
  }

  /**
   * Answers a `ShardFactRequest` that compares the data of two nodes.
   * @param isUrgent whether clients are waiting
   * @returns undefined if that would take too long
   * @throws Cancelled
   */
  compare(
    aspect: 'equal' | 'containsAofTail' | 'containsAllKeys',
    node: NodeSnapshot,
    other: NodeSnapshot,
    isUrgent: boolean,
  ): Promise<DataComparisonResult | undefined> {
    return this.#withFallback(false, `${node.name} could not be compared with ${other.name}`, async () => {
      if (aspect === 'containsAofTail') {
        const [nodeCommands = '', otherCommands = ''] = await awaitAllThenThrow(
          [node, other].map((one) => this.#readAofCommands(one)),
        );
        return aofContainsTailOf(nodeCommands, otherCommands);
      }
      if (
        isUrgent &&
        (this.#hasUrgentCompareTimedOut ||
          (await this.#isTooLargeForUrgentCompare(node)) ||
          (await this.#isTooLargeForUrgentCompare(other)))
      )
        return undefined;
      this.scope.operation.reportStep(text('Comparing the data of {0} and {1}', node.name, other.name));
      return this.#withServer(node, (a) =>
        this.#withServer(other, (b) => this.#compareServers(aspect, a, b, isUrgent)),
      );
    });
  }

  async #compareServers(
    aspect: 'equal' | 'containsAllKeys',
    server: ConnectedServer | undefined,
    otherServer: ConnectedServer | undefined,
    isUrgent: boolean,
  ): Promise<DataComparisonResult | undefined> {
    const cancelSignal = this.scope.operation.signal;
    const signal = isUrgent
      ? AbortSignal.any([cancelSignal, AbortSignal.timeout(URGENT_COMPARE_TIMEOUT_MS)])
      : cancelSignal;
    try {
      if (aspect === 'containsAllKeys') return await containsAllDataOf(server, otherServer, signal);
      if (!(await haveSameContents(server, otherServer, signal))) return false;
    } catch (error) {
      if (!(error instanceof Cancelled) || cancelSignal.aborted) throw error;
      this.#hasUrgentCompareTimedOut = true;
      return undefined;
    }
    return (
      ((await isFullyComparable(server)) && (await isFullyComparable(otherServer))) ||
      'equalAsFarAsComparable'
    );
  }

  async #isTooLargeForUrgentCompare(node: NodeSnapshot): Promise<boolean> {
    if (canReply(node)) return keyCountOf(node) > MAX_URGENT_COMPARE_KEYS;
    return ((await this.getInspection(node)).files?.bytes ?? 0) > MAX_URGENT_COMPARE_BYTES;
  }

  async #withFallback<T>(fallback: T, failureMessage: string, read: () => Promise<T>): Promise<T> {
    return (
      (await read().catch(warnOnError(this.scope.monitor.log, failureMessage, isExpectedError))) ?? fallback
    );
  }

  async #readAofCommands(node: NodeSnapshot): Promise<string> {
    const path = (await this.getInspection(node)).files?.aofParts.at(-1)?.path;
    const file = path
      ? await readContainerFile(
          await this.scope.monitor.connect(),
          requireContainer(node).id,
          path,
          this.scope.operation.signal,
        )
      : undefined;
    return file?.toString('latin1') ?? '';
  }

  async #withServer(
    node: NodeSnapshot,
    compare: (server: ConnectedServer | undefined) => Promise<DataComparisonResult | undefined>,
  ): Promise<DataComparisonResult | undefined> {
    if (canReply(node)) return withReadableConnection(this.scope.monitor, node, compare);
    if ((await this.getInspection(node)).isEmpty) return compare(undefined);
    const server = await this.loadIntoTemporaryServer(node);
    return server !== undefined && compare(server);
  }
}
