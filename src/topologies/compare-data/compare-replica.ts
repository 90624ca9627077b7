import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import type { OperationContext } from '../../core/model/operation-context';
import { keyCountIn } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { type ConnectedServer, queryInfo, runInDatabase, scanKeys, tryInDatabase } from '../nodes/keyspace';
import { openDedicatedConnection } from '../nodes/node-handle';
import type { OperationScope } from '../nodes/operation-scope';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { createKeyComparer, type KeyComparer, type KeyComparisonVerdict } from './compare-keys';
import { readFunctionLibraryCode } from './non-key-data';

export type ReplicaComparison =
  | { readonly kind: 'same' }
  /** @property example the first key or function library that differs */
  | { readonly kind: 'different'; readonly firstDifference: string }
  | { readonly kind: 'unchecked'; readonly remark: Text };

type NodeIdAndName = Pick<NodeSnapshot, 'id' | 'name'>;

interface ReplicaComparisonContext {
  readonly master: ConnectedServer;
  readonly replica: ConnectedServer;
  readonly operation: OperationContext;
}

/** How a server, or a script in it, rejects a command that was renamed or that our user may not run. */
const UNAVAILABLE_COMMAND_PATTERN = /unknown (\w+ )?command|NOPERM|no permissions|can't run this command/i;

const PROGRESS_INTERVAL_MS = 2000;

/** How long a replica may take to apply what its master has done. In ms. */
const CATCH_UP_TIMEOUT_MS = 60_000;

/** The clocks of two machines may disagree about whether a key has expired. In ms. */
const CLOCK_SKEW_TOLERANCE_MS = 5000;

/**
 * Compares the keys and functions of a replica with those of its master, while clients keep working. A key that is
 * written, evicted or expires at that moment is not judged.
 * @throws Failure, Cancelled, and connection errors
 */
export async function compareReplicaWithMaster(
  { monitor, operation }: OperationScope<RedisServerAccess>,
  masterNode: NodeIdAndName,
  replicaNode: NodeIdAndName,
): Promise<ReplicaComparison> {
  using masterConnection = openDedicatedConnection(monitor, masterNode);
  using replicaConnection = openDedicatedConnection(monitor, replicaNode);
  const master = { name: masterNode.name, connection: masterConnection };
  const replica = { name: replicaNode.name, connection: replicaConnection };
  const pair = { master, replica, operation };
  try {
    // Only cluster nodes know READONLY. Since 7.2, NO-TOUCH keeps our reads from deciding what a cache evicts.
    for (const server of [master, replica])
      await tryInDatabase(server, 0, [['READONLY'], ['CLIENT', 'NO-TOUCH', 'ON']]);
    const example = (await findDifferingLibrary(pair)) ?? (await findDifferingKey(pair));
    return example === undefined ? { kind: 'same' } : { kind: 'different', firstDifference: example };
  } catch (error) {
    const why = error instanceof Failure ? error.why : error instanceof Error ? error.message : undefined;
    if (why === undefined || !UNAVAILABLE_COMMAND_PATTERN.test(why)) throw error;
    const remark = text(
      'The data of {0} was not compared with that of {1}, because a command that the comparison needs is disabled.',
      replicaNode.name,
      masterNode.name,
    );
    return { kind: 'unchecked', remark };
  }
}

async function findDifferingLibrary(pair: ReplicaComparisonContext): Promise<string | undefined> {
  const before = await readFunctionLibraryCode(pair.master);
  await waitUntilCaughtUp(pair);
  const onReplica = await readFunctionLibraryCode(pair.replica);
  const after = await readFunctionLibraryCode(pair.master);
  const [name] =
    [...before].find(([one, code]) => after.get(one) === code && onReplica.get(one) !== code) ?? [];
  return name && `FUNCTION ${name}`;
}

async function findDifferingKey(pair: ReplicaComparisonContext): Promise<string | undefined> {
  const { master, replica } = pair;
  // Before Redis 7, a replica that lags behind lets its keys expire that much later.
  const options = {
    signal: pair.operation.signal,
    expiryToleranceMs: Infinity,
    waitForCopy: () => waitUntilCaughtUp(pair),
  };
  const compare = await createKeyComparer(master, replica, options);
  const example = await scanForDifferingKey(master, compare, pair);
  if (example !== undefined) return example;
  const countKeys = async (server: ConnectedServer): Promise<number> =>
    keyCountIn(await queryInfo(server, 'keyspace'));
  return (await countKeys(replica)) > (await countKeys(master))
    ? scanForDifferingKey(replica, compare, pair)
    : undefined;
}

/** @param scannedServer the one of the two servers whose keys are compared */
async function scanForDifferingKey(
  scannedServer: ConnectedServer,
  compare: KeyComparer,
  pair: ReplicaComparisonContext,
): Promise<string | undefined> {
  const { master, replica, operation } = pair;
  let comparedCount = 0;
  let reportAt = 0;
  for await (const { db, keys } of scanKeys(scannedServer, operation.signal)) {
    if (performance.now() > reportAt) {
      reportAt = performance.now() + PROGRESS_INTERVAL_MS;
      operation.reportStep(
        text('Comparing {0} with {1} (keys: {2})', replica.name, master.name, formatCount(comparedCount)),
      );
    }
    const verdicts = await compare(db, keys);
    for (const [i, key] of keys.entries())
      if (isDifference(verdicts[i]) && (await differsWhileUnmodified(pair, compare, db, key)))
        return `db${db} ${JSON.stringify(String(key).slice(0, 100))}`;
    comparedCount += keys.length;
  }
  return undefined;
}

const isDifference = (verdict: KeyComparisonVerdict | undefined): boolean =>
  verdict === 'different' || verdict === 'missing' || verdict === 'extra';

/** Whether a key differs although nothing happens to it meanwhile. WATCH also notices a change that is undone again. */
async function differsWhileUnmodified(
  pair: ReplicaComparisonContext,
  compare: KeyComparer,
  db: number,
  key: Buffer,
): Promise<boolean> {
  const { master, replica } = pair;
  await runInDatabase(master, db, [['WATCH', key]]);
  const [verdict] = await compare(db, [key]);
  // The transaction is empty, because a server that is out of memory queues no command.
  const [, execReply, ttlMs] = await runInDatabase(master, db, [['MULTI'], ['EXEC'], ['PTTL', key]]);
  if (!isDifference(verdict) || !Array.isArray(execReply)) return false;
  if (verdict !== 'missing') return true;
  const isExpiring = Number(ttlMs) >= 0 && Number(ttlMs) < CLOCK_SKEW_TOLERANCE_MS;
  // With `replica-ignore-maxmemory no`, a replica evicts keys of its own choice.
  return !isExpiring && Number((await queryInfo(replica, 'stats')).get('evicted_keys')) === 0;
}

/** Waits until the replica has applied all that its master has done so far. */
async function waitUntilCaughtUp({
  master,
  replica,
  operation: { signal },
}: ReplicaComparisonContext): Promise<void> {
  const masterInfo = await queryInfo(master, 'replication');
  const what = text('{0} could not be compared with {1}', replica.name, master.name);
  const poll = async (): Promise<true | ConditionNotMet> => {
    const replicaInfo = await queryInfo(replica, 'replication');
    if (
      replicaInfo.get('role') !== 'slave' ||
      replicaInfo.get('master_replid') !== masterInfo.get('master_replid')
    )
      throw new Failure(what, { why: 'it no longer follows that master', remedies: ['retry'] });
    const missingBytes =
      Number(masterInfo.get('master_repl_offset')) - Number(replicaInfo.get('slave_repl_offset'));
    return missingBytes <= 0 || new ConditionNotMet(`${replica.name} lacks ${missingBytes} bytes`);
  };
  await waitUntil(what, poll, { signal, timeoutMs: CATCH_UP_TIMEOUT_MS, pollIntervalMs: 1 });
}
