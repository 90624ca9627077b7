import { ProtocolError, type Tokenizer } from '../../core/redis/tokenizer';
import type { ExchangeListener, ForwardedCommand, ForwardedReply } from '../programs/exchange';
import type { CommandSummary } from './command-summary';
import { type CommandBounds, CommandScanner, type Frame, ReplyScanner } from './scanners';

/** A server goes on reading from a blocked client, so backpressure alone does not bound the unanswered commands. */
export const MAX_UNANSWERED = 200_000;

/** Answered commands leave the queue together, which saves copying it for each. */
const MIN_DROPPED = 32;

type SubscriptionKind = 'channels' | 'patterns' | 'shards';

/** These commands are confirmed once for each channel, by a push of the same name. */
const SUBSCRIPTION_KINDS: ReadonlyMap<string, SubscriptionKind> = new Map([
  ['subscribe', 'channels'],
  ['unsubscribe', 'channels'],
  ['psubscribe', 'patterns'],
  ['punsubscribe', 'patterns'],
  ['ssubscribe', 'shards'],
  ['sunsubscribe', 'shards'],
]);

const MESSAGE = /^[ps]?message$/;

const MONITOR_LINE = /^\d+\.\d+ \[/;

/** @param end where the frame ends in its chunk @param answered undefined for a message or another push */
type FrameEndListener = (end: number, answered: CommandSummary | undefined) => void;

/** Matches the replies on one connection with its commands. */
export class Conversation {
  readonly #commands = new CommandScanner((command) => this.#onCommand(command));
  readonly #replies = new ReplyScanner({
    expectsPushes: () => !this.#isResp3 && (this.#isSubscribed || SUBSCRIPTION_KINDS.has(this.#oldestName)),
    expectsCount: () => this.oldest?.replicas !== undefined,
    onFrameStart: (type) => this.#onFrameStart(type),
    onFrame: (frame) => this.#onFrame(frame),
  });
  /** A queue that begins at {@link #head}. */
  #waiting: CommandSummary[] = [];
  #head = 0;
  #now = 0;
  #replyMode: 'on' | 'off' | 'skip' = 'on';
  #subscriptions = { channels: 0, patterns: 0, shards: 0 };
  /** How many of its channels the oldest command has had confirmed. */
  #confirmed = 0;
  #isResp3 = false;
  #isMonitoring = false;
  #isInTransaction = false;
  #isStopped = false;
  #onFrameEnd: FrameEndListener | undefined;

  constructor(private readonly listener: ExchangeListener) {}

  /** The commands that wait for a reply, the oldest first. */
  get unanswered(): readonly ForwardedCommand[] {
    return this.#waiting.slice(this.#head);
  }

  /** The command that the next reply will answer. */
  get oldest(): CommandSummary | undefined {
    return this.#waiting[this.#head];
  }

  /** Whether it has given up following the streams. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** @param at ms since 1970 */
  fromClient(chunk: Buffer, at: number, bounds?: CommandBounds): void {
    this.#commands.bounds = bounds;
    this.#scan(this.#commands, chunk, at);
    if (this.#commands.isBetweenCommands) this.listener.onBatchEnd?.();
  }

  /** @param at ms since 1970 */
  fromServer(chunk: Buffer, at: number, onFrameEnd?: FrameEndListener): void {
    this.#onFrameEnd = onFrameEnd;
    this.#scan(this.#replies, chunk, at);
  }

  get #oldestName(): string {
    return this.oldest?.name ?? '';
  }

  get #isSubscribed(): boolean {
    const { channels, patterns, shards } = this.#subscriptions;
    return channels + patterns + shards > 0;
  }

  #scan(scanner: Tokenizer, chunk: Buffer, at: number): void {
    this.#now = at;
    try {
      scanner.push(chunk);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      if (this.#isStopped) return;
      this.#stop();
      this.listener.onUnknown(error.message);
    }
  }

  #stop(): void {
    this.#isStopped = true;
    this.#commands.stop();
    this.#replies.stop();
    this.#waiting = [];
    this.#head = 0;
  }

  #onCommand(command: CommandSummary): void {
    command.sentAt = this.#now;
    this.listener.onCommand(command);
    const { name, replyMode } = command;
    const changesReplies = replyMode !== undefined || name === 'monitor' || SUBSCRIPTION_KINDS.has(name);
    // What servers send in these two cases differs between their versions.
    if (changesReplies && this.#isInTransaction)
      throw new ProtocolError(`${name.toUpperCase()} was sent in a transaction`);
    if (changesReplies && replyMode === undefined && this.#replyMode !== 'on')
      throw new ProtocolError(`${name.toUpperCase()} was sent while replies were off`);
    if (name === 'multi') this.#isInTransaction = true;
    else if (name === 'exec' || name === 'discard' || name === 'reset') this.#isInTransaction = false;
    if (!this.#getsReply(command)) this.#report(command, 'none');
    else if (this.#waiting.push(command) - this.#head > MAX_UNANSWERED)
      throw new ProtocolError(`more than ${MAX_UNANSWERED} commands wait for a reply`);
  }

  /** Also applies CLIENT REPLY. */
  #getsReply({ name, replyMode }: CommandSummary): boolean {
    const before = this.#replyMode;
    if (replyMode === 'on' || (name === 'reset' && before === 'off')) {
      this.#replyMode = 'on';
      return true;
    }
    if (replyMode === 'off' || replyMode === 'skip') {
      if (before !== 'off') this.#replyMode = replyMode;
      return false;
    }
    if (before === 'skip') this.#replyMode = 'on';
    return before === 'on';
  }

  /** Once a master accepts a replica, it sends a snapshot and its own commands, and replies to nothing. */
  #onFrameStart(type: string): void {
    const name = this.#oldestName;
    if ((name !== 'psync' && name !== 'sync') || type === '-') return;
    this.#answer('value');
    this.#stop();
  }

  #onFrame(frame: Readonly<Frame>): void {
    if (this.#isStopped) return;
    const { oldest } = this;
    const isReply = !this.#takeUnsolicited(frame);
    if (isReply) this.#takeReply(frame);
    else if (frame.channel !== undefined) this.listener.onMessage?.(frame.channel, this.#now);
    this.#onFrameEnd?.(this.#replies.position, isReply ? oldest : undefined);
  }

  #takeReply(frame: Readonly<Frame>): void {
    const { type, code, word, isNull } = frame;
    if (type === '-' || type === '!') this.#answer('error', { code });
    else if (word === 'QUEUED' && type === '+') this.#answer('queued');
    else {
      this.#applyState(this.#oldestName, type);
      this.#answer(isNull ? 'null' : 'value', frame);
    }
  }

  /** @returns whether the frame is a push, a confirmation or a line of MONITOR */
  #takeUnsolicited({ type, word = '', count }: Readonly<Frame>): boolean {
    if (type === '+') return this.#isMonitoring && MONITOR_LINE.test(word);
    const kind = SUBSCRIPTION_KINDS.get(word);
    if (kind) this.#confirm(word, kind, count);
    return kind !== undefined || type === '>' || MESSAGE.test(word);
  }

  #confirm(name: string, kind: SubscriptionKind, count: number): void {
    const subscriptions = this.#subscriptions;
    // Channels and patterns are counted together.
    const others = { channels: subscriptions.patterns, patterns: subscriptions.channels, shards: 0 }[kind];
    subscriptions[kind] = count - others;
    const command = this.#waiting[this.#head];
    // A cluster node ends subscriptions by itself when their slot moves.
    if (command?.name !== name) return;
    this.#confirmed++;
    const { argumentCount } = command;
    if (argumentCount === 0 ? subscriptions[kind] === 0 : this.#confirmed === argumentCount)
      this.#answer('value');
  }

  #applyState(name: string, replyType: string): void {
    if (name === 'hello') this.#isResp3 = replyType === '%';
    else if (name === 'monitor') this.#isMonitoring = true;
    else if (name === 'reset') {
      this.#isResp3 = false;
      this.#isMonitoring = false;
      this.#subscriptions = { channels: 0, patterns: 0, shards: 0 };
    }
  }

  #answer(kind: ForwardedReply['kind'], frame?: Partial<Frame>): void {
    const command = this.#waiting[this.#head];
    if (!command) throw new ProtocolError('the server sent a reply to no command');
    this.#confirmed = 0;
    if (++this.#head >= MIN_DROPPED && this.#head * 2 >= this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    }
    this.#report(command, kind, frame);
  }

  #report(command: CommandSummary, kind: ForwardedReply['kind'], frame?: Partial<Frame>): void {
    this.listener.onReply(command, {
      kind,
      code: frame?.code,
      replicas: frame?.count,
      scalar: frame?.scalar,
      isSubscribed: this.#isSubscribed,
      at: this.#now,
    });
  }
}
