import { errorMessage, warnOf } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { writingCommands } from '../../core/model/parse/command-flags';
import { isSentinelHello } from '../../core/model/parse/monitor';
import { CommandFeed } from '../../core/redis/command-feed';
import type { NodeConnection } from '../../core/redis/connection';
import type { Target } from '../../core/redis/dial';
import { type DroppedWrites, STAYED_MS, WriteTally } from './forwarded/dropped-writes';
import type { NodeSample } from './sampled/node-sample';
import type { LateWork } from './sampled/program-log';
import type { Succession } from './succession';

/** Collects the writes that masters accept after they have been replaced. */
export class ReplacedMasters {
  /** The latest tap of each node. */
  readonly #current = new Map<string, WriteTap>();
  readonly #taps: WriteTap[] = [];
  /** What no tap has seen, so that only the node's own counts tell. */
  readonly #unseen: DroppedWrites[] = [];
  readonly #lastSampleAt = new Map<string, number>();
  #isClosed = false;
  #writing: ReadonlySet<string> | undefined;

  constructor(
    private readonly succession: Succession,
    private readonly log: Log,
  ) {}

  get dropped(): DroppedWrites[] {
    return [...this.#taps.flatMap((tap) => tap.dropped), ...this.#unseen].filter(
      ({ node }) => this.succession.replacedAt(node) !== undefined,
    );
  }

  /** Follows a node's commands from now on. If it refuses, its writes are counted without telling whose they are. */
  async follow(node: string, connection: NodeConnection, target: Target): Promise<void> {
    const writing = await this.#writingCommands(node, connection);
    if (!writing || this.#isClosed) return;
    const tap = new WriteTap(node, writing, () => this.succession.replacedAt(node));
    this.#current.get(node)?.close();
    this.#current.set(node, tap);
    this.#taps.push(tap);
    await tap.open(target).catch(warnOf(this.log, `the writes of each program on ${node} cannot be counted`));
  }

  /** Takes in a sample of a node, and what it showed if the node had been replaced. */
  async add(
    sample: NodeSample,
    late: LateWork | undefined,
    connection: NodeConnection,
    target: Target,
  ): Promise<void> {
    const { node, at, isMaster } = sample;
    const previous = this.#lastSampleAt.get(node) ?? at;
    this.#lastSampleAt.set(node, at);
    const tap = this.#current.get(node);
    const isSeen =
      tap?.isOpen &&
      tap.openedAt !== undefined &&
      tap.openedAt <= Math.max(previous, this.succession.replacedAt(node) ?? 0);
    if (tap && !isMaster) {
      this.#current.delete(node);
      setTimeout(() => tap.close(), STAYED_MS * 3).unref();
    }
    if (!late || isSeen || late.programs.length === 0) return;
    const writing = await this.#writingCommands(node, connection);
    const writes = [...late.commands].reduce(
      (sum, [name, { done }]) => sum + (writing?.has(name) === false ? 0 : done),
      0,
    );
    if (writes > 0)
      for (const program of late.programs)
        this.#unseen.push({ program, node, at, writes, acknowledgment: 'unknown' });
    // A node that has refused once is not asked again.
    if (isMaster && (!tap || (tap.openedAt !== undefined && !tap.isOpen)))
      await this.follow(node, connection, target);
  }

  /** Stops following the nodes that were not replaced after all. */
  spareTrueMasters(): void {
    for (const [node, tap] of this.#current) {
      if (this.succession.isOutdated(node)) continue;
      tap.close();
      this.#current.delete(node);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const tap of this.#taps) tap.close();
  }

  /** Undefined if the node does not tell; then any command may be a write. */
  async #writingCommands(node: string, connection: NodeConnection): Promise<ReadonlySet<string> | undefined> {
    try {
      this.#writing ??= writingCommands(await connection.run(['COMMAND']));
    } catch (error) {
      this.log.debug(`commands of ${node}: ${errorMessage(error)}`);
    }
    return this.#writing;
  }
}

/** Counts the writes that a master executes after it has been replaced, with MONITOR. */
class WriteTap extends WriteTally {
  /** ms since 1970 */
  openedAt: number | undefined;
  readonly #replacedAt: () => number | undefined;
  #feed: CommandFeed | undefined;
  #isListing = false;
  /** Whether a connection has begun to write since the clients were last asked for. */
  #isDue = false;
  #again: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** @param replacedAt from when on writes count, ms since 1970; undefined while the node is the true master */
  constructor(node: string, writing: ReadonlySet<string>, replacedAt: () => number | undefined) {
    super(node, (command) => writing.has(command));
    this.#replacedAt = replacedAt;
  }

  /** @throws NoRoute, NoReply, ServerError */
  async open(target: Target): Promise<void> {
    this.#feed = await CommandFeed.open(target, {
      onCommand: (command, sent) => {
        const replacedAt = this.#replacedAt();
        if (replacedAt === undefined || isSentinelHello(sent)) return;
        // A server that is frozen in the middle of a command sends its reply, and this line, when it continues.
        const isInFlight = command.at < replacedAt;
        if (this.add(isInFlight ? { ...command, at: Date.now() } : command, isInFlight)) this.#checkWriters();
      },
      onClients: (clients) => {
        this.listed(clients, Date.now());
        this.#isListing = false;
        if (this.#isDue) this.#checkWriters();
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
    clearTimeout(this.#again);
    this.#feed?.close();
  }

  /** Asks who is still connected: at once, because a client that is redirected soon leaves, and a moment later. */
  #checkWriters(): void {
    this.#isDue = this.#isListing;
    if (this.#isListing || this.#isClosed) return;
    this.#isListing = true;
    this.#feed?.listClients();
    clearTimeout(this.#again);
    this.#again = setTimeout(() => this.#feed?.listClients(), STAYED_MS * 1.25);
  }
}
