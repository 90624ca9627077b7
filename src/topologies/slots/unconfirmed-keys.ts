import { getOrCreate } from '../../core/model/util/collections';
import { ServerError } from '../../core/redis/reply';
import type { MigrationNode } from './migration-node';

/** The server reads whole values to compute their digests. */
const RETRACT_TIMEOUT_MS = 20_000;

/** A key that was to be sent, with a digest of its value at that time. */
interface SentKey {
  readonly key: Buffer;
  readonly digest: Buffer;
}

/**
 * Keys that a target may or may not have: the source sent them, but the target did not reply in time and may still read
 * them later. Until then the source serves them, so a client may delete or change a key, and the late arrival would
 * undo that.
 *
 * Only valid during one migration, while it holds the lock. Afterwards another window may move the same keys, and the
 * copy on the target is then the only one.
 */
export class UnconfirmedKeys {
  readonly #keys = new Map<string, readonly SentKey[]>();
  readonly #runningRetractions = new Map<string, Promise<void>>();

  constructor(private readonly assertLockHeld: () => Promise<void>) {}

  /** Records the keys that a source has kept, from its reply to {@link remainingKeysCommand}. */
  record(slot: number, target: MigrationNode, reply: unknown): void {
    const items: Buffer[] = Array.isArray(reply) ? reply : [];
    if (items.length === 0) return;
    const sentKeys = items.flatMap((key, i) => (i % 2 === 0 ? [{ key, digest: items[i + 1] ?? key }] : []));
    const entryKey = entryKeyOf(slot, target);
    this.#keys.set(entryKey, [...(this.#keys.get(entryKey) ?? []), ...sentKeys]);
  }

  /** The keys that a target may still receive. */
  get keys(): Buffer[] {
    return [...this.#keys.values()].flat().map(({ key }) => key);
  }

  /**
   * Makes sure that a target has none of a slot's unconfirmed keys and will not receive them late, as if they had never
   * been sent. Values that a client has since written to the target are left alone. Must run before anything else
   * happens to the slot.
   *
   * Calls at the same time share one run: a second one might delete keys that the first caller has sent again by then,
   * when the target has the only copy.
   * @throws NoRouteError, NoReplyError while the target does not respond: the keys stay unconfirmed; ServerError, LockLostFailure,
   * Failure
   */
  async retractFromTarget(slot: number, source: MigrationNode, target: MigrationNode): Promise<void> {
    const entryKey = entryKeyOf(slot, target);
    for (let keys = this.#keys.get(entryKey); keys; keys = this.#keys.get(entryKey)) {
      await getOrCreate(this.#runningRetractions, entryKey, () =>
        this.#retract(entryKey, keys, source, target).finally(() =>
          this.#runningRetractions.delete(entryKey),
        ),
      );
    }
  }

  async #retract(
    entryKey: string,
    keys: readonly SentKey[],
    source: MigrationNode,
    { controlConnection }: MigrationNode,
  ): Promise<void> {
    // Once the target has replied to this, connections that were waiting to be accepted are in its client list.
    await controlConnection.run(['PING']);
    for (const id of findSenderClientIds(String(await controlConnection.run(['CLIENT', 'LIST'])), source))
      await controlConnection.run(['CLIENT', 'KILL', 'ID', id]);
    await this.assertLockHeld();
    const replies = await controlConnection.runAllSettledAsBytes(
      [['ASKING'], ['EVAL', RETRACT_SCRIPT, '0', ...keys.flatMap(({ key, digest }) => [key, digest])]],
      RETRACT_TIMEOUT_MS,
    );
    for (const reply of replies) if (reply instanceof ServerError) throw reply;
    // More keys may have been recorded in the meantime.
    const newerKeys = this.#keys.get(entryKey)?.slice(keys.length) ?? [];
    if (newerKeys.length > 0) this.#keys.set(entryKey, newerKeys);
    else this.#keys.delete(entryKey);
  }
}

/** Includes the target, because a returned slot is sent the other way. */
const entryKeyOf = (slot: number, { clusterId }: MigrationNode): string => `${slot} ${clusterId}`;

/**
 * Lua function. Sets and hashes are sorted first, because two servers may list their elements in different orders.
 * False: no such key.
 */
const DIGEST_FUNCTION = `local function digest(key)
  local type = redis.pcall('TYPE', key).ok
  if not type or type == 'none' then return false end
  if type ~= 'set' and type ~= 'hash' then return redis.sha1hex(redis.call('DUMP', key)) end
  local parts, members = {}, redis.call(type == 'set' and 'SMEMBERS' or 'HGETALL', key)
  local step = type == 'set' and 1 or 2
  for i = 1, #members, step do parts[#parts + 1] = table.concat(members, '\\0', i, i + step - 1) end
  table.sort(parts)
  return redis.sha1hex(table.concat(parts, '\\0'))
end
`;

/**
 * Sent in one batch with the MIGRATE of the same keys, so that the server executes no other client's commands in
 * between. After a successful MIGRATE none of the keys is left, and checking the last few is enough.
 */
const REMAINING_KEYS_SCRIPT = `${DIGEST_FUNCTION}local left = {}
for i = #ARGV, 1, -1 do
  local found = digest(ARGV[i])
  if found then left[#left + 1] = ARGV[i] left[#left + 1] = found end
  if #left == 0 and #ARGV - i > 8 then return left end
end
return left`;

/** The command that reports which keys a MIGRATE has left at their source. The server may forbid scripts. */
export const remainingKeysCommand = (keys: readonly Buffer[]): (string | Buffer)[] => [
  'EVAL',
  REMAINING_KEYS_SCRIPT,
  '0',
  ...keys,
];

const RETRACT_SCRIPT = `${DIGEST_FUNCTION}for i = 1, #ARGV, 2 do
  if digest(ARGV[i]) == ARGV[i + 1] then redis.call('DEL', ARGV[i]) end
end`;

/**
 * Ids of the connections over which a source sends keys, from a target's CLIENT LIST. One that has just been accepted
 * has not run a command yet. Servers of the built-in engine connect from 127.0.0.1.
 */
function findSenderClientIds(clientList: string, { address }: MigrationNode): string[] {
  const sourceHost = address.startsWith('127.') ? '127.0.0.1' : address;
  return clientList.split('\n').flatMap((line) => {
    const [, id, host] = /^id=(\d+) addr=(.*):\d+ /.exec(line) ?? [];
    const isSender = /\bcmd=(restore-asking|auth|select|NULL)\b/.test(line);
    return id && isSender && host === sourceHost ? [id] : [];
  });
}
