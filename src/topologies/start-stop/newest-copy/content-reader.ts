import { readFile } from '../../../core/docker/files/files';
import { hasLastCommands } from '../../../core/model/copies/file-contents';
import { Cancelled, warnOf } from '../../../core/model/failure';
import { isPaused, isUp } from '../../../core/model/node-presence';
import type { OperationContext } from '../../../core/model/operation-context';
import { keysIn } from '../../../core/model/parse/info';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { containerOf, keysOf } from '../../../core/model/topology';
import { getOrCreate } from '../../../core/model/util/collections';
import type { NodeControl } from '../../../core/monitor/roles';
import {
  hasContentsOf,
  haveSameContents,
  isFullyComparable,
  reading,
} from '../../compare-data/compare-contents';
import { infoOf, type Server } from '../../compare-data/keyspace';
import { isForeseen } from '../../nodes/node-handle';
import { reportingWait, settleAll } from '../../nodes/wait';
import type { TemporaryServer } from '../../servers/temporary-server';
import { loadFiles } from './data-files';
import type { Examined } from './read-member';
import type { Comparison } from './shard';

/** While clients wait for a master, a comparison may take about as long as the backup that it could spare. In ms. */
const HURRIED_MS = 3000;

/** No more than this can be compared in that time. */
const HURRIED_KEYS = 30_000;

const HURRIED_BYTES = 32 * 2 ** 20;

const canReply = (node: NodeSnapshot): boolean => isUp(node) && !isPaused(node);

/** Compares and counts what running or stopped nodes contain. Call {@link close} in the end. */
export class ContentReader {
  readonly #loaded = new Map<string, Promise<TemporaryServer>>();
  #isOutOfTime = false;

  constructor(
    private readonly monitor: NodeControl,
    private readonly operation: OperationContext,
    private readonly examine: (node: NodeSnapshot) => Promise<Examined & { readonly isEmpty: boolean }>,
  ) {}

  /**
   * A temporary server with the data of a stopped or paused node. Undefined if its files were not found, or if they are
   * only an earlier snapshot of a paused node.
   * @throws Failure, Cancelled
   */
  async loaded(node: NodeSnapshot): Promise<TemporaryServer | undefined> {
    const { startup, files } = await this.examine(node);
    if (isPaused(node) && files?.kind !== 'aof') return undefined;
    const engine = await this.monitor.connect();
    const { step, signal } = this.operation;
    const load = files && (() => loadFiles(engine, node, startup, files, signal));
    const waiting = text('Reading the data of {0}', node.name);
    return load && reportingWait(step, waiting, () => getOrCreate(this.#loaded, node.id, load));
  }

  async close(): Promise<void> {
    const servers = await Promise.allSettled(this.#loaded.values());
    this.#loaded.clear();
    await settleAll(servers.flatMap((one) => (one.status === 'fulfilled' ? [one.value.end()] : [])));
  }

  /** The keys in the files of a stopped node; NaN if they cannot be loaded. @throws Cancelled */
  count(node: NodeSnapshot): Promise<number> {
    return this.#orElse(Number.NaN, `the keys of ${node.name} could not be counted`, async () => {
      const server = await this.loaded(node);
      return server ? keysIn(await infoOf(server, 'keyspace')) : Number.NaN;
    });
  }

  /**
   * Answers a question of topologies/start-stop/newest-copy.
   * @param isHurried clients are waiting
   * @returns undefined if that would take too long
   * @throws Cancelled
   */
  compare(
    about: 'equal' | 'commands' | 'keys',
    node: NodeSnapshot,
    other: NodeSnapshot,
    isHurried: boolean,
  ): Promise<Comparison | undefined> {
    return this.#orElse(false, `${node.name} could not be compared with ${other.name}`, async () => {
      if (about === 'commands') {
        const [own = '', its = ''] = await settleAll([node, other].map((one) => this.#commandsOf(one)));
        return hasLastCommands(own, its);
      }
      if (isHurried && (this.#isOutOfTime || (await this.#isLarge(node)) || (await this.#isLarge(other))))
        return undefined;
      this.operation.step(text('Comparing the data of {0} and {1}', node.name, other.name));
      return this.#withServer(node, (a) =>
        this.#withServer(other, (b) => this.#compareServers(about, a, b, isHurried)),
      );
    });
  }

  async #compareServers(
    about: 'equal' | 'keys',
    a: Server | undefined,
    b: Server | undefined,
    isHurried: boolean,
  ): Promise<Comparison | undefined> {
    const canceled = this.operation.signal;
    const signal = isHurried ? AbortSignal.any([canceled, AbortSignal.timeout(HURRIED_MS)]) : canceled;
    try {
      if (about === 'keys') return await hasContentsOf(a, b, signal);
      if (!(await haveSameContents(a, b, signal))) return false;
    } catch (error) {
      if (!(error instanceof Cancelled) || canceled.aborted) throw error;
      this.#isOutOfTime = true;
      return undefined;
    }
    return ((await isFullyComparable(a)) && (await isFullyComparable(b))) || 'alike';
  }

  async #isLarge(node: NodeSnapshot): Promise<boolean> {
    if (canReply(node)) return keysOf(node) > HURRIED_KEYS;
    return ((await this.examine(node)).files?.bytes ?? 0) > HURRIED_BYTES;
  }

  async #orElse<T>(unknown: T, what: string, read: () => Promise<T>): Promise<T> {
    return (await read().catch(warnOf(this.monitor.log, what, isForeseen))) ?? unknown;
  }

  async #commandsOf(node: NodeSnapshot): Promise<string> {
    const path = (await this.examine(node)).files?.parts.at(-1)?.path;
    const file = path
      ? await readFile(await this.monitor.connect(), containerOf(node).id, path, this.operation.signal)
      : undefined;
    return file?.toString('latin1') ?? '';
  }

  async #withServer(
    node: NodeSnapshot,
    compare: (server: Server | undefined) => Promise<Comparison | undefined>,
  ): Promise<Comparison | undefined> {
    if (canReply(node)) return reading(this.monitor, node, compare);
    if ((await this.examine(node)).isEmpty) return compare(undefined);
    const server = await this.loaded(node);
    return server !== undefined && compare(server);
  }
}
