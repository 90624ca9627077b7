import {
  expiryTimeIn,
  isReplicatedWrite,
  looksLikeKeyExpiry,
  type ReplicatedWrite,
} from '../../core/model/losses/unreplicated-writes';
import {
  type CommandArgs,
  commandKeysOf,
  type KeyPositionTable,
  sliceArgs,
} from '../../core/model/slots/key-positions';

/** A write whose keys only COMMAND GETKEYS can tell. */
export interface WriteWithUnknownKeys {
  readonly write: { keys: ReplicatedWrite['keys'] };
  readonly args: readonly string[];
}

/** Collects the writes of a replication stream. It keeps their keys, and none of their values. */
export class ReplicatedWriteCollector {
  readonly writes: ReplicatedWrite[] = [];
  readonly writesWithUnknownKeys: WriteWithUnknownKeys[] = [];
  /** Deletions of keys that are older than this part of the stream. Each may be an expiry. */
  readonly possibleExpiries: ReplicatedWrite[] = [];
  /** When each key that was written here expires, by database and key. */
  readonly #expiries = new Map<string, number>();
  #database: number | undefined;

  /**
   * @param hasExpiredKeys whether the server has ever expired a key
   * @param now the server's time, in ms since 1970
   * @param database the database that the stream is in until its first SELECT
   */
  constructor(
    private readonly keyPositions: KeyPositionTable,
    private readonly hasExpiredKeys: boolean,
    private readonly now: number,
    database: number | undefined,
  ) {
    this.#database = database;
  }

  add(command: CommandArgs, offset: number): void {
    if (command.name === 'SELECT') this.#database = Number(command.argAt(1));
    if (!isReplicatedWrite(command)) return;
    const keys = commandKeysOf(command, this.keyPositions);
    const write = { offset, database: this.#database, command: command.name, keys: keys ?? [] };
    if (!keys) this.writesWithUnknownKeys.push({ write, args: sliceArgs(command, 0) });
    if (this.hasExpiredKeys && this.#trackExpiry(command, write)) return;
    this.writes.push(write);
  }

  /** @returns whether the command is the expiry of a key, which no client has sent */
  #trackExpiry(command: CommandArgs, write: ReplicatedWrite): boolean {
    const keyIds = write.keys.map((key) => `${write.database} ${key}`);
    const [firstKeyId = ''] = keyIds;
    const knownExpiry = this.#expiries.get(firstKeyId);
    if (looksLikeKeyExpiry(command)) {
      this.#expiries.set(firstKeyId, Number.POSITIVE_INFINITY);
      if (knownExpiry === undefined) this.possibleExpiries.push(write);
      return knownExpiry !== undefined && knownExpiry <= this.now;
    }
    const clearsExpiry = /^(?:M?SET|PERSIST)$/.test(command.name) && !/^KEEPTTL$/i.test(command.argAt(3));
    for (const id of keyIds) {
      const previousExpiry = clearsExpiry ? undefined : this.#expiries.get(id);
      this.#expiries.set(id, expiryTimeIn(command) ?? previousExpiry ?? Number.POSITIVE_INFINITY);
    }
    return false;
  }
}
