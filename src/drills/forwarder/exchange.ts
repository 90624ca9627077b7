/** A client that has no reply after this long is waiting. */
export const LATE_REPLY_TOLERANCE_MS = 1000;

/** The parts that are kept of a command that passed through the forwarder. They never include a value or a password. */
export interface ForwardedCommand {
  /** In lower case. */
  readonly name: string;
  /** The subcommand of CLUSTER, in lower case. Not kept for other commands. */
  readonly subcommand?: string | undefined;
  /** Its first key or channel, with one character for each byte. A long one is clipped. */
  readonly key: string | undefined;
  /** Whether it is known to wait for data, as BLPOP does. `CommandClassifier` also knows those that the server has named. */
  readonly isBlocking: boolean;
  /** How long it asks to wait, in ms; 0 is forever. */
  readonly blockMs?: number | undefined;
  /** The channels that the command subscribes to or leaves. */
  readonly channels?: readonly string[] | undefined;
  /** The option NX or XX of SET. */
  readonly setCondition?: 'nx' | 'xx' | undefined;
  /** Tells scripts and functions apart. It differs between EVAL and EVALSHA. */
  readonly scriptHash?: number | undefined;
  /** The argument of SELECT. */
  readonly database?: number | undefined;
  /** How many replicas WAIT or WAITAOF asks for. */
  readonly requestedReplicaCount?: number | undefined;
  /** Set by CLIENT SETNAME and HELLO. */
  readonly clientName: string | undefined;
  /** Set by CLIENT SETINFO. */
  readonly library: string | undefined;
  readonly libraryVersion?: string | undefined;
  /** When its last byte arrived, ms since 1970. */
  readonly sentAt: number;
}

/** The parts that are kept of a reply. */
export interface ForwardedReply {
  /** `queued`: between MULTI and EXEC. `none`: the server sends no reply, as after CLIENT REPLY OFF. */
  readonly kind: 'value' | 'null' | 'error' | 'queued' | 'none';
  /** Such as READONLY. For a value, that of the first error among its elements, as in the reply to EXEC. */
  readonly errorCode: string | undefined;
  /** Set for an integer, a boolean and OK, which counts as `one`. */
  readonly scalar?: 'zero' | 'one' | 'number' | undefined;
  /** For WAIT and WAITAOF: how many replicas have the writes. */
  readonly ackedReplicaCount?: number | undefined;
  /** Whether the connection has a subscription afterwards. */
  readonly isSubscribed: boolean;
  /** When its last byte arrived, ms since 1970. */
  readonly receivedAt: number;
}

/** Listens to the commands and replies on one connection. */
export interface CommandReplyListener {
  onCommand(command: ForwardedCommand): void;
  /** The commands since the last call have arrived together, and no further one has begun. */
  onBatchEnd?(): void;
  /** Called at most once for each command. Messages and other pushes are no replies. */
  onReply(command: ForwardedCommand, reply: ForwardedReply): void;
  /** @param channel the message's channel, or the pattern that it matched */
  onMessage?(channel: string, at: number): void;
  /** The stream cannot be followed any further. Its bytes are still forwarded. */
  onUnparsableStream(why: string): void;
}

/** Also listens to how the connection ends. */
export interface ForwardedConnectionListener extends CommandReplyListener {
  /** The client has closed at least its own direction. It may still read replies. */
  onClientEnd(at: number): void;
  /** The server has closed the connection, or the forwarder has cut it off, while the client was still there. */
  onServerEnd(at: number): void;
  /** The forwarder stops reading from the client because the server takes no more, or continues. */
  onBackpressure?(isPaused: boolean): void;
}

export interface ForwardedConnectionInfo {
  readonly node: string;
  /** The client's address. */
  readonly host: string;
  /** The commands that wait for a reply, the oldest first. */
  getUnansweredCommands(): readonly ForwardedCommand[];
}
