import { Failure, throwIfCancelled } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { Login } from '../../core/model/secrets';
import { eachSlot, intersectSlots } from '../../core/model/slot-ranges';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { type BytesReply, type RedisCommand, ServerError } from '../../core/redis/reply';
import {
  copyKeepingEvictionProtection,
  hasEvictionProtectedKeys,
  lostEvictionProtectionRemark,
} from '../../topologies/backup/restore/eviction-protection';
import { copyNonKeyData, planNonKeyDataCopy } from '../../topologies/slots/copy-non-key-data';
import { countNodeKeysInSlots, countNodeSlotKeysByDatabase } from '../../topologies/slots/count-keys';
import { createAskingBatchSender, createBatchSender } from '../../topologies/slots/key-by-key';
import { waitForBusMessagesFrom } from '../../topologies/slots/late-gossip';
import { listSlotKeys } from '../../topologies/slots/list-keys';
import {
  formatKeyForMessage,
  haveSameKeyValue,
  keyConflictFailure,
  migrateAuthArgs,
} from '../../topologies/slots/migrate-keys';
import { type MigrationNode, MigrationNodePool, setSlotStates } from '../../topologies/slots/migration-node';
import {
  COMPACTION_RULE_LOSS_ADVICE,
  describeCompactionRuleLossOfSlot,
} from '../../topologies/slots/time-series-rules';
import { type AddressedClusterMember, respondingClusterMasters } from '../repair-plans/cluster';
import type { KeyConflictChoice } from '../repair-plans/repair-plan';
import type { ReturnKeysStep } from '../repair-plans/repair-step';
import type { RepairContext, RepairStepContext } from './repair-context';
import { refreshExaminedTopology } from './wait-for-effect';

const MAX_KEYS_PER_MIGRATE = 100;

const MIGRATE_IDLE_TIMEOUT_MS = 5000;

const REPLY_TIMEOUT_MS = 30_000;

const MAX_SLOTS_PER_PIPELINE = 500;

interface KeyReturnContext {
  readonly from: MigrationNode;
  readonly owner: MigrationNode;
  readonly slot: number;
  /** A cluster of Valkey 9 can have several. */
  readonly database: number;
  readonly login: Login | undefined;
  readonly context: RepairContext;
  readonly operation: OperationContext;
  /** Set if keys are protected from eviction. Called with the error if that protection may be lost. */
  readonly onEvictionProtectionLost: ((why: string) => void) | undefined;
  /** The keys, of all slots, of which both values are kept. */
  readonly undecidedKeys: Buffer[];
  /** The accepted loss of compaction rules, once one was found. */
  readonly lostCompactionRules: Text[];
}

/**
 * Moves the keys of slots from a node that does not own them to their owner. The node's slot is set to importing, the
 * state in which it lets go of keys it does not own; once it is empty, the slot is closed. A key that also exists on
 * the owner is only deleted here if the values are equal. Otherwise the user decides which one to keep; without a
 * decision, both stay and the slot stays open, but all other keys are moved.
 * Notes the conflict that is left, and whether keys have lost compaction rules or their protection from eviction.
 * @throws LossNotAcceptedFailure, which leaves that slot open; Failure; Cancelled between slots. Keys moved so far stay moved, and none is lost
 */
export async function returnKeysToSlotOwner(context: RepairStepContext, step: ReturnKeysStep): Promise<void> {
  const { topology, operation } = context;
  using nodes = new MigrationNodePool(context.monitor, topology);
  const login = await context.monitor.credentials.loginOf(topology.id, 'admin');
  const from = nodes.nodeById(step.node.id);
  const owner = nodes.nodeById(step.owner.id);
  assertNotReplaced(step, topology);
  // An earlier step may have just given these slots to the owner.
  await waitForBusMessagesFrom(owner, from, operation.signal);
  const nonKeyDataPlan = await planNonKeyDataCopy(nodes, [{ from: from.id, to: owner.id }], 'keyByKey');
  const nonKeyDataRemarks = await copyNonKeyData(nodes, nonKeyDataPlan, operation);
  const remarks: Text[] = [];
  const addProtectionRemark = (why: string): void => {
    remarks[0] ??= lostEvictionProtectionRemark(owner.name, why);
  };
  const onProtectionLost = (await hasEvictionProtectedKeys(from.controlConnection))
    ? addProtectionRemark
    : undefined;
  const undecidedKeys: Buffer[] = [];
  const lostRules: Text[] = [];
  await operation.assertLockHeld?.();
  const slots = [...eachSlot(step.slots)];
  for (const slot of step.areKeysHiddenUntilImport
    ? await findSlotsWithKeys(from, owner, slots, operation)
    : slots) {
    throwIfCancelled(operation.signal);
    await returnKeysOfSlot({
      from,
      owner,
      slot,
      login,
      context,
      operation,
      onEvictionProtectionLost: onProtectionLost,
      undecidedKeys,
      lostCompactionRules: lostRules,
    });
  }
  assertNotReplaced(step, await refreshExaminedTopology(context, topology.id));
  context.remarks.push(...nonKeyDataRemarks, ...remarks, ...lostRules);
  if (undecidedKeys[0])
    context.keyConflictFailures.push(keyConflictFailure({ source: owner, target: from }, undecidedKeys[0]));
}

/**
 * A master that was replaced while it was frozen still answers as one for a moment. Its successor has the keys that had
 * not been moved by then and, on Redis, does not know that their slots were open.
 * @throws Failure
 */
function assertNotReplaced({ node, owner }: ReturnKeysStep, topology: TopologySnapshot): void {
  const masters = respondingClusterMasters(topology);
  for (const { id, name } of [node, owner]) {
    const selfEntry = masters.find((master) => master.node.id === id)?.ownEntry;
    const claimsSlotsWithHigherEpoch = ({ ownEntry: self }: AddressedClusterMember): boolean =>
      selfEntry !== undefined &&
      self.configEpoch > selfEntry.configEpoch &&
      intersectSlots(self.slots, selfEntry.slots).length > 0;
    if (!selfEntry || masters.some(claimsSlotsWithHigherEpoch))
      throw new Failure(text('{0} no longer responds as a master, so some keys may not be back yet', name), {
        next: text('Use {0} again to see the current plan.', userActionTitle('repair')),
        remedies: ['retry'],
      });
  }
}

/** Opens each slot for just as long as it takes to count its keys, so that an interruption leaves at most one open. */
async function findSlotsWithKeys(
  from: MigrationNode,
  owner: MigrationNode,
  slots: readonly number[],
  operation: OperationContext,
): Promise<number[]> {
  const nonEmptySlots: number[] = [];
  for (let i = 0; i < slots.length; i += MAX_SLOTS_PER_PIPELINE) {
    throwIfCancelled(operation.signal);
    await operation.assertLockHeld?.();
    const batch = slots.slice(i, i + MAX_SLOTS_PER_PIPELINE);
    const replies = await from.controlConnection.runAllOrThrow(
      batch.map(String).flatMap((slot) => [
        ['CLUSTER', 'SETSLOT', slot, 'IMPORTING', owner.clusterId],
        ['CLUSTER', 'COUNTKEYSINSLOT', slot],
        ['CLUSTER', 'SETSLOT', slot, 'STABLE'],
      ]),
      REPLY_TIMEOUT_MS,
    );
    nonEmptySlots.push(...batch.filter((_, n) => replies[3 * n + 1] !== 0));
  }
  return nonEmptySlots;
}

async function returnKeysOfSlot(keyReturn: Omit<KeyReturnContext, 'database'>): Promise<void> {
  const { from, owner, slot, undecidedKeys, lostCompactionRules: lostRules, operation } = keyReturn;
  const undecidedCountBefore = undecidedKeys.length;
  // A client that was redirected here earlier may create a key just before the slot is closed.
  do {
    await setSlotStates(from, [slot], { state: 'importing', peerId: owner.clusterId });
    // Only now does the node answer for these keys.
    if (lostRules.length === 0) lostRules.push(...(await describeCompactionRuleLossOfSlot(from, slot)));
    assertLossAccepted(operation, lostRules, COMPACTION_RULE_LOSS_ADVICE);
    for (const [database, [keys]] of await countNodeSlotKeysByDatabase(from, [slot]))
      if (keys !== 0) await migrateAllKeysOfSlot({ ...keyReturn, database });
    if (undecidedKeys.length > undecidedCountBefore) return;
    await setSlotStates(from, [slot], { state: 'stable' });
  } while ((await countNodeKeysInSlots(from, [slot]))[0] !== 0);
}

/** Runs commands in a database. @returns the reply to the last one @throws ServerError if there is no such database */
async function runInDatabase(
  { controlConnection }: MigrationNode,
  database: number,
  ...commands: readonly RedisCommand[]
): Promise<BytesReply | ServerError | undefined> {
  if (database === 0)
    return (await controlConnection.runAllSettledAsBytes(commands, REPLY_TIMEOUT_MS)).at(-1);
  const select = ['SELECT', String(database)];
  // SELECT is sent alone first, because the commands would otherwise run in database 0 after a refusal.
  const [selectReply] = await controlConnection.runAllSettled([select, ['SELECT', '0']], REPLY_TIMEOUT_MS);
  if (selectReply instanceof ServerError) throw selectReply;
  return (
    await controlConnection.runAllSettledAsBytes([select, ...commands, ['SELECT', '0']], REPLY_TIMEOUT_MS)
  ).at(-2);
}

async function migrateAllKeysOfSlot(keyReturn: KeyReturnContext): Promise<void> {
  const { undecidedKeys, operation } = keyReturn;
  const skippedKeys = new Set<string>();
  for (;;) {
    throwIfCancelled(operation.signal);
    const keys = (await listKeysOfSlot(keyReturn, MAX_KEYS_PER_MIGRATE + skippedKeys.size)).filter(
      (key) => !skippedKeys.has(key.toString('latin1')),
    );
    if (keys.length === 0) return;
    const error = await migrate(keyReturn, keys, false);
    if (!error) continue;
    if (!/BUSYKEY/.test(error.message)) throw migrateFailure(keyReturn, error);
    for (const key of keys) {
      if (await moveOneKey(keyReturn, key)) continue;
      skippedKeys.add(key.toString('latin1'));
      undecidedKeys.push(key);
    }
  }
}

/** @returns false if the key stays on both nodes */
async function moveOneKey(keyReturn: KeyReturnContext, key: Buffer): Promise<boolean> {
  const error = await migrate(keyReturn, [key], false);
  if (!error) return true;
  if (!/BUSYKEY/.test(error.message)) throw migrateFailure(keyReturn, error);
  const choice = (await hasSameValue(keyReturn, key)) ? 'owner' : await askWhichToKeep(keyReturn, key);
  if (choice === 'leave') return false;
  // Comparing and asking take time. If another operation has moved the slot meanwhile, this may be the only copy.
  await keyReturn.operation.assertLockHeld?.();
  const reply =
    choice === 'other'
      ? await migrate(keyReturn, [key], true)
      : await runInDatabase(keyReturn.from, keyReturn.database, ['ASKING'], ['DEL', key]);
  if (reply instanceof ServerError) throw migrateFailure(keyReturn, reply);
  return true;
}

async function hasSameValue({ from, owner, database }: KeyReturnContext, key: Buffer): Promise<boolean> {
  if (database === 0) return haveSameKeyValue(owner, from, key);
  const [ownerDump, sourceDump] = await Promise.all(
    [owner, from].map((node) => runInDatabase(node, database, ['ASKING'], ['DUMP', key])),
  );
  return Buffer.isBuffer(ownerDump) && Buffer.isBuffer(sourceDump) && ownerDump.equals(sourceDump);
}

async function askWhichToKeep(keyReturn: KeyReturnContext, key: Buffer): Promise<KeyConflictChoice> {
  const { from, owner, slot, database, context, undecidedKeys } = keyReturn;
  // Somebody who has declined to decide is not asked about every further key.
  if (undecidedKeys.length > 0) return 'leave';
  const [ownerValue, sourceValue] = await Promise.all([
    readValuePreview(owner, database, key),
    readValuePreview(from, database, key),
  ]);
  return context.resolveConflict({
    key: formatKeyForMessage(key),
    slot,
    ownerValue: { node: owner.name, summary: ownerValue },
    otherValue: { node: from.name, summary: sourceValue },
  });
}

/** @returns the node's error, if any */
function migrate(
  { from, owner, database, login, onEvictionProtectionLost: onProtectionLost }: KeyReturnContext,
  keys: readonly Buffer[],
  replace: boolean,
): Promise<ServerError | undefined> {
  const target = [owner.address, String(owner.port), '', String(database), String(MIGRATE_IDLE_TIMEOUT_MS)];
  const options = [...(replace ? ['REPLACE'] : []), ...migrateAuthArgs(login)];
  const copy = async (): Promise<ServerError | undefined> => {
    const reply = await runInDatabase(from, database, ['MIGRATE', ...target, ...options, 'KEYS', ...keys]);
    return reply instanceof ServerError ? reply : undefined;
  };
  if (!onProtectionLost) return copy();
  return copyKeepingEvictionProtection(
    keys,
    { source: createAskingBatchSender(from), target: createBatchSender(owner) },
    copy,
    onProtectionLost,
  );
}

async function listKeysOfSlot(keyReturn: KeyReturnContext, maxKeys: number): Promise<readonly Buffer[]> {
  const { from, slot, database } = keyReturn;
  // This also shortens an expiry with which the owner would drop a key, but only sees database 0.
  if (database === 0)
    return (await listSlotKeys(from, [slot], maxKeys, Number.MAX_SAFE_INTEGER))[0]?.keys ?? [];
  const keys = await runInDatabase(from, database, [
    'CLUSTER',
    'GETKEYSINSLOT',
    String(slot),
    String(maxKeys),
  ]);
  if (keys instanceof ServerError) throw migrateFailure(keyReturn, keys);
  return Array.isArray(keys) ? keys.filter(Buffer.isBuffer) : [];
}

const migrateFailure = ({ from, owner, slot }: KeyReturnContext, error: ServerError) =>
  new Failure(text('{0} could not send keys of slot {1} to {2}', from.name, slot, owner.name), {
    why: error.message,
    remedies: ['retry', 'showLog'],
    cause: error,
  });

/** The command that reads the beginning of a value of each type. */
const PREVIEW_COMMANDS: Readonly<Record<string, (key: Buffer) => (string | Buffer)[]>> = {
  string: (key) => ['GETRANGE', key, '0', '199'],
  list: (key) => ['LRANGE', key, '0', '9'],
  set: (key) => ['SSCAN', key, '0', 'COUNT', '10'],
  zset: (key) => ['ZRANGE', key, '0', '9', 'WITHSCORES'],
  hash: (key) => ['HSCAN', key, '0', 'COUNT', '10'],
  stream: (key) => ['XRANGE', key, '-', '+', 'COUNT', '3'],
};

/** A short, readable form of a value, on a node that owns or imports its slot. @throws NoRouteError, NoReplyError */
async function readValuePreview(node: MigrationNode, database: number, key: Buffer): Promise<string> {
  const run = (...command: RedisCommand) => runInDatabase(node, database, ['ASKING'], command);
  const type = String(await run('TYPE', key));
  const preview = await run(...(PREVIEW_COMMANDS[type]?.(key) ?? ['TYPE', key]));
  const ttl = await run('PTTL', key);
  const ttlSuffix = Number(ttl) > 0 ? `, ${Math.ceil(Number(ttl) / 1000)} s to live` : '';
  return `${type} ${formatReply(preview)}${ttlSuffix}`;
}

function formatReply(reply: BytesReply | ServerError | undefined): string {
  if (Array.isArray(reply)) return `[${reply.map(formatReply).join(', ')}]`;
  return Buffer.isBuffer(reply) ? `"${formatKeyForMessage(reply)}"` : String(reply);
}
