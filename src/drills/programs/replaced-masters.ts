import { errorMessage, warnOnError } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { parseWriteCommands } from '../../core/model/parse/command-flags';
import { isSentinelHello } from '../../core/model/parse/monitor';
import type { NodeConnection } from '../../core/redis/connection';
import type { ServerTarget } from '../../core/redis/dial';
import { MonitorCommandFeed } from './command-feed';
import type { StaleMasterCommands } from './sampled/program-log';
import type { MasterReplacementTracker } from './succession';
import {
  CLOSE_DETECTION_DELAY_MS,
  DroppedWriteCounter,
  type DroppedWrites,
} from './workloads/dropped-writes';
import type { NodeSample } from './workloads/node-sample';

/** Collects the writes that masters accept after they have been replaced. */
export class DroppedWriteCollector {
  readonly #tapByNode = new Map<string, MonitoredWriteCounter>();
  readonly #taps: MonitoredWriteCounter[] = [];
  /** Writes that no tap has seen, and that are known only from the node's own counters. */
  readonly #untappedWrites: DroppedWrites[] = [];
  readonly #lastSampleAt = new Map<string, number>();
  #isClosed = false;
  #writeCommands: ReadonlySet<string> | undefined;

  constructor(
    private readonly succession: MasterReplacementTracker,
    private readonly log: Log,
  ) {}

  get droppedWrites(): DroppedWrites[] {
    return [...this.#taps.flatMap((tap) => tap.droppedWrites), ...this.#untappedWrites].filter(
      ({ node }) => this.succession.replacedAt(node) !== undefined,
    );
  }

  /**
   * Starts to record a node's commands. If the node refuses MONITOR, its writes are counted without telling whose they
   * are.
   */
  async startMonitoring(node: string, connection: NodeConnection, target: ServerTarget): Promise<void> {
    const writeCommands = await this.#loadWriteCommands(node, connection);
    if (!writeCommands || this.#isClosed) return;
    const tap = new MonitoredWriteCounter(node, writeCommands, () => this.succession.replacedAt(node));
    this.#tapByNode.get(node)?.close();
    this.#tapByNode.set(node, tap);
    this.#taps.push(tap);
    await tap
      .open(target)
      .catch(warnOnError(this.log, `the writes of each program on ${node} cannot be counted`));
  }

  /** Takes in a sample of a node, with the work that the node did after it was replaced, if any. */
  async addSample(
    sample: NodeSample,
    staleMasterCommands: StaleMasterCommands | undefined,
    connection: NodeConnection,
    target: ServerTarget,
  ): Promise<void> {
    const { node, at, isMaster } = sample;
    const previousSampleAt = this.#lastSampleAt.get(node) ?? at;
    this.#lastSampleAt.set(node, at);
    const tap = this.#tapByNode.get(node);
    const isCoveredByTap =
      tap?.isOpen &&
      tap.openedAt !== undefined &&
      tap.openedAt <= Math.max(previousSampleAt, this.succession.replacedAt(node) ?? 0);
    if (tap && !isMaster) {
      this.#tapByNode.delete(node);
      setTimeout(() => tap.close(), CLOSE_DETECTION_DELAY_MS * 3).unref();
    }
    if (!staleMasterCommands || isCoveredByTap || staleMasterCommands.programs.length === 0) return;
    const writeCommands = await this.#loadWriteCommands(node, connection);
    const writes = [...staleMasterCommands.commands].reduce(
      (sum, [name, { executed: done }]) => sum + (writeCommands?.has(name) === false ? 0 : done),
      0,
    );
    if (writes > 0)
      for (const program of staleMasterCommands.programs)
        this.#untappedWrites.push({
          program,
          node,
          firstWriteAt: at,
          writeCount: writes,
          acknowledgment: 'unknown',
        });
    // A node that has refused once is not asked again.
    if (isMaster && (!tap || (tap.openedAt !== undefined && !tap.isOpen)))
      await this.startMonitoring(node, connection, target);
  }

  /** Stops recording the nodes that were not replaced after all. */
  stopMonitoringCurrentMasters(): void {
    for (const [node, tap] of this.#tapByNode) {
      if (this.succession.isStaleMaster(node)) continue;
      tap.close();
      this.#tapByNode.delete(node);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const tap of this.#taps) tap.close();
  }

  /** Undefined if the node does not tell; then any command may be a write. */
  async #loadWriteCommands(
    node: string,
    connection: NodeConnection,
  ): Promise<ReadonlySet<string> | undefined> {
    try {
      this.#writeCommands ??= parseWriteCommands(await connection.run(['COMMAND']));
    } catch (error) {
      this.log.debug(`commands of ${node}: ${errorMessage(error)}`);
    }
    return this.#writeCommands;
  }
}

/** Counts the writes that a master executes after it has been replaced, with MONITOR. */
class MonitoredWriteCounter extends DroppedWriteCounter {
  /** ms since 1970 */
  openedAt: number | undefined;
  readonly #replacedAt: () => number | undefined;
  #feed: MonitorCommandFeed | undefined;
  #isListingClients = false;
  /** Whether a connection has begun to write since the clients were last listed. */
  #needsClientList = false;
  #relistTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** @param replacedAt from when on writes count, ms since 1970; undefined while the node is the true master */
  constructor(node: string, writeCommands: ReadonlySet<string>, replacedAt: () => number | undefined) {
    super(node, (command) => writeCommands.has(command));
    this.#replacedAt = replacedAt;
  }

  /** @throws NoRouteError, NoReplyError, ServerError */
  async open(target: ServerTarget): Promise<void> {
    this.#feed = await MonitorCommandFeed.open(target, {
      onCommand: (command, rawCommand) => {
        const replacedAt = this.#replacedAt();
        if (replacedAt === undefined || isSentinelHello(rawCommand)) return;
        // A server that is frozen in the middle of a command sends its reply, and this line, when it continues.
        const isInFlight = command.at < replacedAt;
        if (this.add(isInFlight ? { ...command, at: Date.now() } : command, isInFlight))
          this.#requestClientList();
      },
      onClients: (clients) => {
        this.addClientList(clients, Date.now());
        this.#isListingClients = false;
        if (this.#needsClientList) this.#requestClientList();
      },
    });
    this.openedAt = Date.now();
    if (this.#isClosed) this.#feed.close();
  }

  get isOpen(): boolean {
    return this.#feed?.isOpen ?? false;
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#relistTimer);
    this.#feed?.close();
  }

  /** Asks who is still connected: at once, because a client that is redirected soon leaves, and a moment later. */
  #requestClientList(): void {
    this.#needsClientList = this.#isListingClients;
    if (this.#isListingClients || this.#isClosed) return;
    this.#isListingClients = true;
    this.#feed?.listClients();
    clearTimeout(this.#relistTimer);
    this.#relistTimer = setTimeout(() => this.#feed?.listClients(), CLOSE_DETECTION_DELAY_MS * 1.25);
  }
}
