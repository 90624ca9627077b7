import type { ClientProgramIdentity } from '../../../core/model/observed/program-impact';
import {
  type ClientListEntry,
  clientAddressOf,
  isProgramClient,
} from '../../../core/model/parse/client-list';
import type { CommandWithoutArguments } from '../../../core/model/parse/monitor';
import { programIdentityOf } from '../program-identity';

/**
 * Whether the program learned that the writes had succeeded. A server that continues also executes what was sent over
 * connections that have been closed since, and a program that gave up on those has lost nothing.
 * - `received`: the connection stayed open.
 * - `likely`: it was open right afterwards, but not for long.
 * - `unlikely`: it was not seen afterwards.
 * - `unknown`: the writes may be those of another program, or were followed by WAIT.
 */
type WriteAcknowledgment = 'received' | 'likely' | 'unlikely' | 'unknown';

/** Writes that a master executed after it had been replaced. */
export interface DroppedWrites {
  readonly program: ClientProgramIdentity;
  readonly node: string;
  /** When the first write was executed, ms since 1970. */
  readonly firstWriteAt: number;
  readonly writeCount: number;
  readonly acknowledgment: WriteAcknowledgment;
  /** How many of the writes the master began before it was replaced, and may have replicated in time. */
  readonly inFlightWrites?: number;
}

/** After this long, a server has worked off and closed any connection that its client had closed before. */
export const CLOSE_DETECTION_DELAY_MS = 200;

/**
 * How long a program may still read the replies of a master that it has left. ioredis closes only its own direction at
 * first, and the other after 2 s (`disconnectTimeout`). A server cannot tell that from a closed connection.
 */
export const READ_AFTER_CLOSE_DURATION_MS = 2500;

/** After this long, a server that resumes has executed all commands that were waiting for it. */
const BACKLOG_DURATION_MS = 1000;

interface WritingConnection {
  readonly at: number;
  writes: number;
  inFlightWrites: number;
  /** When the server last listed the connection. */
  listedAt?: number;
  hasSentWait?: boolean;
}

/** Counts the writes of each connection to a replaced master. A script counts as one. */
export class DroppedWriteCounter {
  readonly #clients = new Map<string, ClientListEntry>();
  /** By address. */
  readonly #writers = new Map<string, WritingConnection>();
  /** The address that sent the last command, until that command has been counted as a write. */
  #callerAddress: string | undefined;
  #firstCommandAt: number | undefined;

  constructor(
    private readonly node: string,
    private readonly isWrite: (command: string) => boolean,
  ) {}

  /**
   * @param isInFlight whether the server began the command before it was replaced, and only answered afterwards
   * @returns whether the command was the first write of its connection
   */
  add({ at, source, name }: CommandWithoutArguments, isInFlight = false): boolean {
    this.#firstCommandAt ??= at;
    if (source !== 'lua') this.#callerAddress = source;
    const caller = this.#callerAddress;
    if (caller === undefined) return false;
    const existingWriter = this.#writers.get(caller);
    if (existingWriter && name === 'wait') existingWriter.hasSentWait = true;
    if (!this.isWrite(name)) return false;
    this.#callerAddress = undefined;
    const writer = existingWriter ?? { at, writes: 0, inFlightWrites: 0 };
    writer.writes++;
    if (isInFlight) writer.inFlightWrites++;
    this.#writers.set(caller, writer);
    return !existingWriter;
  }

  /** @param at ms since 1970 */
  addClientList(clients: readonly ClientListEntry[], at: number): void {
    for (const client of clients) {
      this.#clients.set(clientAddressOf(client), client);
      const writer = this.#writers.get(clientAddressOf(client));
      if (writer && !client.isClosing) writer.listedAt = at;
    }
  }

  get droppedWrites(): DroppedWrites[] {
    return [...this.#writers].flatMap(([address, writer]): DroppedWrites[] => {
      const client = this.#clients.get(address);
      const counts = {
        node: this.node,
        firstWriteAt: writer.at,
        writeCount: writer.writes,
        inFlightWrites: writer.inFlightWrites,
      };
      if (client)
        return isProgramClient(client)
          ? [{ ...counts, program: programIdentityOf(client), acknowledgment: acknowledgmentOf(writer) }]
          : [];
      // Some programs connect for each request, so that they are never listed.
      if (writer.at - (this.#firstCommandAt ?? writer.at) < BACKLOG_DURATION_MS) return [];
      const program = { name: '', library: '', user: '', host: address.slice(0, address.lastIndexOf(':')) };
      return [{ ...counts, program, acknowledgment: 'received' }];
    });
  }
}

function acknowledgmentOf({ at, listedAt, hasSentWait }: WritingConnection): WriteAcknowledgment {
  if (listedAt === undefined) return 'unlikely';
  if (hasSentWait) return 'unknown';
  return listedAt - at >= CLOSE_DETECTION_DELAY_MS ? 'received' : 'likely';
}
