import { Failure, throwIfCancelled } from '../../core/model/failure';
import { type OperationContext, refuseLoss } from '../../core/model/operation-context';
import type { Login } from '../../core/model/secrets';
import { eachSlot, slotsInBoth } from '../../core/model/slot-ranges';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { type BytesReply, type Command, ServerError } from '../../core/redis/reply';
import {
  copyWithProtection,
  hasProtectedKeys,
  lostProtection,
} from '../../topologies/backup/restore/eviction-protection';
import { carry, planForMoves } from '../../topologies/slots/carry-beside-keys';
import { countByDatabase, countKeys } from '../../topologies/slots/count-keys';
import { askingOf, sendTo } from '../../topologies/slots/key-by-key';
import { awaitGossip } from '../../topologies/slots/late-gossip';
import { listKeys } from '../../topologies/slots/list-keys';
import { differs, migrateAuth, printableKey, sameValue } from '../../topologies/slots/migrate-keys';
import { type MigrationNode, MigrationNodes, setSlots } from '../../topologies/slots/migration-node';
import { AVOID_RULE_LOSS, lostRulesOfSlot } from '../../topologies/slots/time-series-rules';
import { seen } from './await-effect';
import { type Clustered, clusterMasters } from './plans/cluster';
import type { ConflictChoice } from './plans/repair-plan';
import type { ReturnKeysStep } from './plans/repair-step';
import type { RepairContext, StepContext } from './repair-context';

const AT_ONCE = 100;

const SILENCE_MS = 5000;

const RETURN_MS = 30_000;

/** Slots searched per pipeline. */
const SEARCHED_AT_ONCE = 500;

interface KeyReturn {
  readonly from: MigrationNode;
  readonly owner: MigrationNode;
  readonly slot: number;
  /** A cluster of Valkey 9 can have several. */
  readonly database: number;
  readonly login: Login | undefined;
  readonly context: RepairContext;
  readonly operation: OperationContext;
  /** Set if keys are protected from eviction. Called with the error if that may be lost. */
  readonly unprotected: ((why: string) => void) | undefined;
  /** The keys of all slots whose two values both stay. */
  readonly undecided: Buffer[];
  /** The accepted loss of compaction rules, once one was found. */
  readonly lostRules: Text[];
}

/**
 * Moves the keys of slots from a node that does not own them to their owner. The node's slot is set to importing, the
 * state in which it lets go of keys it does not own; once it is empty, the slot is closed. A key that also exists on
 * the owner is only deleted here if the values are equal. Otherwise the user decides which one to keep; without a
 * decision, both stay and the slot stays open, but all other keys are moved.
 * Notes the conflict that is left, and whether keys have lost compaction rules or their protection from eviction.
 * @throws LossRefused, which leaves that slot open; Failure; Cancelled between slots. Keys moved so far stay moved, and none is lost
 */
export async function returnKeys(context: StepContext, step: ReturnKeysStep): Promise<void> {
  const { topology, operation } = context;
  using nodes = new MigrationNodes(context.monitor, topology);
  const login = await context.monitor.credentials.loginOf(topology.id, 'admin');
  const from = nodes.of(step.node.id);
  const owner = nodes.of(step.owner.id);
  assertNotReplaced(step, topology);
  // An earlier step may have just given these slots to the owner.
  await awaitGossip(owner, from, operation.signal);
  const carrying = await planForMoves(nodes, [{ from: from.id, to: owner.id }], 'keyByKey');
  const carried = await carry(nodes, carrying, operation);
  const remarks: Text[] = [];
  const note = (why: string): void => {
    remarks[0] ??= lostProtection(owner.name, why);
  };
  const unprotected = (await hasProtectedKeys(from.control)) ? note : undefined;
  const undecided: Buffer[] = [];
  const lostRules: Text[] = [];
  await operation.proveLock?.();
  const slots = [...eachSlot(step.slots)];
  for (const slot of step.areHidden ? await slotsWithKeys(from, owner, slots, operation) : slots) {
    throwIfCancelled(operation.signal);
    await returnSlot({ from, owner, slot, login, context, operation, unprotected, undecided, lostRules });
  }
  assertNotReplaced(step, await seen(context, topology.id));
  context.remarks.push(...carried, ...remarks, ...lostRules);
  if (undecided[0]) context.conflicts.push(differs({ source: owner, target: from }, undecided[0]));
}

/**
 * A master that was replaced while it was frozen still answers as one for a moment. Its successor has the keys that had
 * not been moved by then and, on Redis, does not know that their slots were open.
 * @throws Failure
 */
function assertNotReplaced({ node, owner }: ReturnKeysStep, now: TopologySnapshot): void {
  const masters = clusterMasters(now);
  for (const { id, name } of [node, owner]) {
    const own = masters.find((master) => master.node.id === id)?.self;
    const isRival = ({ self }: Clustered): boolean =>
      own !== undefined &&
      self.configEpoch > own.configEpoch &&
      slotsInBoth(self.slots, own.slots).length > 0;
    if (!own || masters.some(isRival))
      throw new Failure(text('{0} no longer responds as a master, so some keys may not be back yet', name), {
        next: text('Use {0} again to see the current plan.', userAction('repair')),
        remedies: ['retry'],
      });
  }
}

/** Opens each slot for just as long as it takes to count its keys, so that an interruption leaves at most one open. */
async function slotsWithKeys(
  from: MigrationNode,
  owner: MigrationNode,
  slots: readonly number[],
  operation: OperationContext,
): Promise<number[]> {
  const found: number[] = [];
  for (let i = 0; i < slots.length; i += SEARCHED_AT_ONCE) {
    throwIfCancelled(operation.signal);
    await operation.proveLock?.();
    const some = slots.slice(i, i + SEARCHED_AT_ONCE);
    const replies = await from.control.runAll(
      some.map(String).flatMap((slot) => [
        ['CLUSTER', 'SETSLOT', slot, 'IMPORTING', owner.clusterId],
        ['CLUSTER', 'COUNTKEYSINSLOT', slot],
        ['CLUSTER', 'SETSLOT', slot, 'STABLE'],
      ]),
      RETURN_MS,
    );
    found.push(...some.filter((_, n) => replies[3 * n + 1] !== 0));
  }
  return found;
}

async function returnSlot(returning: Omit<KeyReturn, 'database'>): Promise<void> {
  const { from, owner, slot, undecided, lostRules, operation } = returning;
  const before = undecided.length;
  // A client that was redirected here earlier may create a key just before the slot is closed.
  do {
    await setSlots(from, [slot], { state: 'importing', peer: owner.clusterId });
    // Only now does the node answer for these keys.
    if (lostRules.length === 0) lostRules.push(...(await lostRulesOfSlot(from, slot)));
    refuseLoss(operation, lostRules, AVOID_RULE_LOSS);
    for (const [database, [keys]] of await countByDatabase(from, [slot]))
      if (keys !== 0) await emptySlot({ ...returning, database });
    if (undecided.length > before) return;
    await setSlots(from, [slot], { state: 'stable' });
  } while ((await countKeys(from, [slot]))[0] !== 0);
}

/** Runs commands in a database. @returns the reply to the last one @throws ServerError if there is no such database */
async function runIn(
  { control }: MigrationNode,
  database: number,
  ...commands: readonly Command[]
): Promise<BytesReply | ServerError | undefined> {
  if (database === 0) return (await control.batchBytes(commands, RETURN_MS)).at(-1);
  const select = ['SELECT', String(database)];
  // Asked alone first, because the commands would otherwise run in database 0 after a refusal.
  const [selected] = await control.batch([select, ['SELECT', '0']], RETURN_MS);
  if (selected instanceof ServerError) throw selected;
  return (await control.batchBytes([select, ...commands, ['SELECT', '0']], RETURN_MS)).at(-2);
}

async function emptySlot(returning: KeyReturn): Promise<void> {
  const { undecided, operation } = returning;
  const left = new Set<string>();
  for (;;) {
    throwIfCancelled(operation.signal);
    const listed = (await keysOfSlot(returning, AT_ONCE + left.size)).filter(
      (key) => !left.has(key.toString('latin1')),
    );
    if (listed.length === 0) return;
    const error = await migrate(returning, listed, false);
    if (!error) continue;
    if (!/BUSYKEY/.test(error.message)) throw refused(returning, error);
    for (const key of listed) {
      if (await carryOne(returning, key)) continue;
      left.add(key.toString('latin1'));
      undecided.push(key);
    }
  }
}

/** @returns false if the key stays on both nodes */
async function carryOne(returning: KeyReturn, key: Buffer): Promise<boolean> {
  const error = await migrate(returning, [key], false);
  if (!error) return true;
  if (!/BUSYKEY/.test(error.message)) throw refused(returning, error);
  const choice = (await isSame(returning, key)) ? 'owner' : await ask(returning, key);
  if (choice === 'leave') return false;
  // Comparing and asking take time. If another operation has moved the slot meanwhile, this may be the only copy.
  await returning.operation.proveLock?.();
  const reply =
    choice === 'other'
      ? await migrate(returning, [key], true)
      : await runIn(returning.from, returning.database, ['ASKING'], ['DEL', key]);
  if (reply instanceof ServerError) throw refused(returning, reply);
  return true;
}

async function isSame({ from, owner, database }: KeyReturn, key: Buffer): Promise<boolean> {
  if (database === 0) return sameValue(owner, from, key);
  const [ours, theirs] = await Promise.all(
    [owner, from].map((node) => runIn(node, database, ['ASKING'], ['DUMP', key])),
  );
  return Buffer.isBuffer(ours) && Buffer.isBuffer(theirs) && ours.equals(theirs);
}

async function ask(returning: KeyReturn, key: Buffer): Promise<ConflictChoice> {
  const { from, owner, slot, database, context, undecided } = returning;
  // Somebody who has declined to decide is not asked about every further key.
  if (undecided.length > 0) return 'leave';
  const [ours, theirs] = await Promise.all([heldValue(owner, database, key), heldValue(from, database, key)]);
  return context.decide({
    key: printableKey(key),
    slot,
    owner: { node: owner.name, value: ours },
    other: { node: from.name, value: theirs },
  });
}

/** @returns the node's error, if any */
function migrate(
  { from, owner, database, login, unprotected }: KeyReturn,
  keys: readonly Buffer[],
  replace: boolean,
): Promise<ServerError | undefined> {
  const target = [owner.address, String(owner.port), '', String(database), String(SILENCE_MS)];
  const options = [...(replace ? ['REPLACE'] : []), ...migrateAuth(login)];
  const copy = async (): Promise<ServerError | undefined> => {
    const reply = await runIn(from, database, ['MIGRATE', ...target, ...options, 'KEYS', ...keys]);
    return reply instanceof ServerError ? reply : undefined;
  };
  if (!unprotected) return copy();
  return copyWithProtection(keys, { source: askingOf(from), target: sendTo(owner) }, copy, unprotected);
}

async function keysOfSlot(returning: KeyReturn, most: number): Promise<readonly Buffer[]> {
  const { from, slot, database } = returning;
  // This also shortens an expiry with which the owner would drop a key, but only sees database 0.
  if (database === 0) return (await listKeys(from, [slot], most, Number.MAX_SAFE_INTEGER))[0]?.keys ?? [];
  const keys = await runIn(from, database, ['CLUSTER', 'GETKEYSINSLOT', String(slot), String(most)]);
  if (keys instanceof ServerError) throw refused(returning, keys);
  return Array.isArray(keys) ? keys.filter(Buffer.isBuffer) : [];
}

const refused = ({ from, owner, slot }: KeyReturn, error: ServerError) =>
  new Failure(text('{0} could not send keys of slot {1} to {2}', from.name, slot, owner.name), {
    why: error.message,
    remedies: ['retry', 'showLog'],
    cause: error,
  });

/** The command that reads the beginning of a value of each type. */
const BEGINNING: Readonly<Record<string, (key: Buffer) => (string | Buffer)[]>> = {
  string: (key) => ['GETRANGE', key, '0', '199'],
  list: (key) => ['LRANGE', key, '0', '9'],
  set: (key) => ['SSCAN', key, '0', 'COUNT', '10'],
  zset: (key) => ['ZRANGE', key, '0', '9', 'WITHSCORES'],
  hash: (key) => ['HSCAN', key, '0', 'COUNT', '10'],
  stream: (key) => ['XRANGE', key, '-', '+', 'COUNT', '3'],
};

/** A short, readable form of a value, on a node that owns or imports its slot. @throws NoRoute, NoReply */
async function heldValue(node: MigrationNode, database: number, key: Buffer): Promise<string> {
  const ask = (...command: Command) => runIn(node, database, ['ASKING'], command);
  const type = String(await ask('TYPE', key));
  const beginning = await ask(...(BEGINNING[type]?.(key) ?? ['TYPE', key]));
  const ttl = await ask('PTTL', key);
  const lives = Number(ttl) > 0 ? `, ${Math.ceil(Number(ttl) / 1000)} s to live` : '';
  return `${type} ${readable(beginning)}${lives}`;
}

function readable(reply: BytesReply | ServerError | undefined): string {
  if (Array.isArray(reply)) return `[${reply.map(readable).join(', ')}]`;
  return Buffer.isBuffer(reply) ? `"${printableKey(reply)}"` : String(reply);
}
