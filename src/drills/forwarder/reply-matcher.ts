import { ProtocolError, type RespTokenizer } from '../../core/redis/tokenizer';
import { type CommandBoundsListener, CommandScanner } from './command-scanner';
import type { CommandSummary } from './command-summary';
import type { CommandReplyListener, ForwardedCommand, ForwardedReply } from './exchange';
import { ReplyScanner, type RespFrame } from './reply-scanner';

/** A server goes on reading from a blocked client, so backpressure alone does not bound the unanswered commands. */
export const MAX_UNANSWERED_COMMANDS = 200_000;

/** Answered commands leave the queue together, which saves copying it for each. */
const MIN_DROPPED_COMMANDS = 32;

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

const MESSAGE_PATTERN = /^[ps]?message$/;

const MONITOR_LINE_PATTERN = /^\d+\.\d+ \[/;

/** @param end where the frame ends in its chunk @param answeredCommand undefined for a message or another push */
type FrameEndListener = (end: number, answeredCommand: CommandSummary | undefined) => void;

/** Matches the replies on one connection with its commands. */
export class ReplyMatcher {
  readonly #commandScanner = new CommandScanner((command) => this.#onCommand(command));
  readonly #replyScanner = new ReplyScanner({
    expectsPushes: () =>
      !this.#isResp3 && (this.#isSubscribed || SUBSCRIPTION_KINDS.has(this.#oldestCommandName)),
    expectsWaitReply: () => this.oldestCommand?.requestedReplicaCount !== undefined,
    onFrameStart: (type) => this.#onFrameStart(type),
    onFrame: (frame) => this.#onFrame(frame),
  });
  /** A queue that begins at {@link #head}. */
  #pendingCommands: CommandSummary[] = [];
  #head = 0;
  #chunkArrivedAt = 0;
  #replyMode: 'on' | 'off' | 'skip' = 'on';
  #subscriptions = { channels: 0, patterns: 0, shards: 0 };
  /** How many of its channels the oldest command has had confirmed. */
  #confirmedChannelCount = 0;
  #isResp3 = false;
  #isMonitoring = false;
  #isInTransaction = false;
  #isStopped = false;
  #onFrameEnd: FrameEndListener | undefined;

  constructor(private readonly listener: CommandReplyListener) {}

  /** The commands that wait for a reply, the oldest first. */
  get unansweredCommands(): readonly ForwardedCommand[] {
    return this.#pendingCommands.slice(this.#head);
  }

  /** The command that the next reply will answer. */
  get oldestCommand(): CommandSummary | undefined {
    return this.#pendingCommands[this.#head];
  }

  /** Whether the matcher has given up following the streams. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** @param at ms since 1970 */
  onClientData(chunk: Buffer, at: number, bounds?: CommandBoundsListener): void {
    this.#commandScanner.boundsListener = bounds;
    this.#scan(this.#commandScanner, chunk, at);
    if (this.#commandScanner.isBetweenCommands) this.listener.onBatchEnd?.();
  }

  /** @param at ms since 1970 */
  onServerData(chunk: Buffer, at: number, onFrameEnd?: FrameEndListener): void {
    this.#onFrameEnd = onFrameEnd;
    this.#scan(this.#replyScanner, chunk, at);
  }

  get #oldestCommandName(): string {
    return this.oldestCommand?.name ?? '';
  }

  get #isSubscribed(): boolean {
    const { channels, patterns, shards } = this.#subscriptions;
    return channels + patterns + shards > 0;
  }

  #scan(scanner: RespTokenizer, chunk: Buffer, at: number): void {
    this.#chunkArrivedAt = at;
    try {
      scanner.push(chunk);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      if (this.#isStopped) return;
      this.#stop();
      this.listener.onUnparsableStream(error.message);
    }
  }

  #stop(): void {
    this.#isStopped = true;
    this.#commandScanner.stop();
    this.#replyScanner.stop();
    this.#pendingCommands = [];
    this.#head = 0;
  }

  #onCommand(command: CommandSummary): void {
    command.sentAt = this.#chunkArrivedAt;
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
    if (!this.#updateReplyModeAndExpectReply(command)) this.#reportReply(command, 'none');
    else if (this.#pendingCommands.push(command) - this.#head > MAX_UNANSWERED_COMMANDS)
      throw new ProtocolError(`more than ${MAX_UNANSWERED_COMMANDS} commands wait for a reply`);
  }

  /** Also applies CLIENT REPLY. */
  #updateReplyModeAndExpectReply({ name, replyMode }: CommandSummary): boolean {
    const previousMode = this.#replyMode;
    if (replyMode === 'on' || (name === 'reset' && previousMode === 'off')) {
      this.#replyMode = 'on';
      return true;
    }
    if (replyMode === 'off' || replyMode === 'skip') {
      if (previousMode !== 'off') this.#replyMode = replyMode;
      return false;
    }
    if (previousMode === 'skip') this.#replyMode = 'on';
    return previousMode === 'on';
  }

  /** Once a master accepts a replica, it sends a snapshot and its own commands, and replies to nothing. */
  #onFrameStart(type: string): void {
    const name = this.#oldestCommandName;
    if ((name !== 'psync' && name !== 'sync') || type === '-') return;
    this.#matchReplyToOldest('value');
    this.#stop();
  }

  #onFrame(frame: Readonly<RespFrame>): void {
    if (this.#isStopped) return;
    const { oldestCommand } = this;
    const isReply = !this.#takeUnsolicited(frame);
    if (isReply) this.#takeReply(frame);
    else if (frame.channel !== undefined) this.listener.onMessage?.(frame.channel, this.#chunkArrivedAt);
    this.#onFrameEnd?.(this.#replyScanner.position, isReply ? oldestCommand : undefined);
  }

  #takeReply(frame: Readonly<RespFrame>): void {
    const { type, errorCode: code, leadingText, isNull } = frame;
    if (type === '-' || type === '!') this.#matchReplyToOldest('error', { errorCode: code });
    else if (leadingText === 'QUEUED' && type === '+') this.#matchReplyToOldest('queued');
    else {
      this.#updateConnectionState(this.#oldestCommandName, type);
      this.#matchReplyToOldest(isNull ? 'null' : 'value', frame);
    }
  }

  /** @returns whether the frame is a push, a confirmation or a line of MONITOR */
  #takeUnsolicited({ type, leadingText = '', lastInteger: count }: Readonly<RespFrame>): boolean {
    if (type === '+') return this.#isMonitoring && MONITOR_LINE_PATTERN.test(leadingText);
    const kind = SUBSCRIPTION_KINDS.get(leadingText);
    if (kind) this.#onSubscriptionConfirmed(leadingText, kind, count);
    return kind !== undefined || type === '>' || MESSAGE_PATTERN.test(leadingText);
  }

  #onSubscriptionConfirmed(name: string, kind: SubscriptionKind, count: number): void {
    const subscriptions = this.#subscriptions;
    // Channels and patterns are counted together.
    const otherKindCount = { channels: subscriptions.patterns, patterns: subscriptions.channels, shards: 0 }[
      kind
    ];
    subscriptions[kind] = count - otherKindCount;
    const command = this.#pendingCommands[this.#head];
    // A cluster node ends subscriptions by itself when their slot moves.
    if (command?.name !== name) return;
    this.#confirmedChannelCount++;
    const { argumentCount } = command;
    if (argumentCount === 0 ? subscriptions[kind] === 0 : this.#confirmedChannelCount === argumentCount)
      this.#matchReplyToOldest('value');
  }

  #updateConnectionState(name: string, replyType: string): void {
    if (name === 'hello') this.#isResp3 = replyType === '%';
    else if (name === 'monitor') this.#isMonitoring = true;
    else if (name === 'reset') {
      this.#isResp3 = false;
      this.#isMonitoring = false;
      this.#subscriptions = { channels: 0, patterns: 0, shards: 0 };
    }
  }

  #matchReplyToOldest(kind: ForwardedReply['kind'], frame?: Partial<RespFrame>): void {
    const command = this.#pendingCommands[this.#head];
    if (!command) throw new ProtocolError('the server sent a reply to no command');
    this.#confirmedChannelCount = 0;
    if (++this.#head >= MIN_DROPPED_COMMANDS && this.#head * 2 >= this.#pendingCommands.length) {
      this.#pendingCommands = this.#pendingCommands.slice(this.#head);
      this.#head = 0;
    }
    this.#reportReply(command, kind, frame);
  }

  #reportReply(command: CommandSummary, kind: ForwardedReply['kind'], frame?: Partial<RespFrame>): void {
    this.listener.onReply(command, {
      kind,
      errorCode: frame?.errorCode,
      ackedReplicaCount: frame?.lastInteger,
      scalar: frame?.scalar,
      isSubscribed: this.#isSubscribed,
      receivedAt: this.#chunkArrivedAt,
    });
  }
}
