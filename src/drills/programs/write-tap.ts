import { isSentinelHello } from '../../core/model/parse/monitor';
import { CommandFeed } from '../../core/redis/command-feed';
import type { Target } from '../../core/redis/dial';
import { type DroppedWrites, STAYED_MS, WriteTally } from './forwarded/dropped-writes';

/** Counts the writes that a master executes after it has been replaced, with MONITOR. */
export class WriteTap {
  readonly #tally: WriteTally;
  readonly #replacedAt: () => number | undefined;
  #feed: CommandFeed | undefined;
  #isListing = false;
  /** Whether a connection has begun to write since the clients were last asked for. */
  #isDue = false;
  #again: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** @param replacedAt from when on writes count, ms since 1970; undefined while the node is the true master */
  constructor(node: string, writing: ReadonlySet<string>, replacedAt: () => number | undefined) {
    this.#tally = new WriteTally(node, (command) => writing.has(command));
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
        if (this.#tally.add(isInFlight ? { ...command, at: Date.now() } : command, isInFlight))
          this.#checkWriters();
      },
      onClients: (clients) => {
        this.#tally.listed(clients, Date.now());
        this.#isListing = false;
        if (this.#isDue) this.#checkWriters();
      },
    });
    if (this.#isClosed) this.#feed.close();
  }

  get isOpen(): boolean {
    return this.#feed?.isOpen ?? false;
  }

  get dropped(): DroppedWrites[] {
    return this.#tally.dropped;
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
