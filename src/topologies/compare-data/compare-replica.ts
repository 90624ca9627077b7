import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import type { OperationContext } from '../../core/model/operation-context';
import { keysIn } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { ServerAccess } from '../../core/monitor/roles';
import { ownConnection } from '../nodes/node-handle';
import { NotYet, waitUntil } from '../nodes/wait';
import { librariesOf } from './beside-keys';
import { type Comparer, comparerOf, type Verdict } from './compare-keys';
import { infoOf, runIn, type Server, scanKeys, tryIn } from './keyspace';

export type Comparison =
  | { readonly kind: 'same' }
  /** @property example the first key or function library that differs */
  | { readonly kind: 'different'; readonly example: string }
  | { readonly kind: 'unchecked'; readonly note: Text };

type NodeName = Pick<NodeSnapshot, 'id' | 'name'>;

interface Pair {
  readonly master: Server;
  readonly replica: Server;
  readonly operation: OperationContext;
}

/** How a server, or a script in it, rejects a command that was renamed or that our user may not run. */
const UNAVAILABLE = /unknown (\w+ )?command|NOPERM|no permissions|can't run this command/i;

const REPORT_MS = 2000;

/** How long a replica may take to apply what its master has done. In ms. */
const CAUGHT_UP_MS = 60_000;

/** The clocks of two machines may disagree about whether a key has expired. In ms. */
const EXPIRING_MS = 5000;

/**
 * Compares the keys and functions of a replica with those of its master, while clients keep working. A key that is
 * written, evicted or expires at that moment is not judged.
 * @throws Failure, Cancelled, and connection errors
 */
export async function compareReplica(
  monitor: ServerAccess,
  masterNode: NodeName,
  replicaNode: NodeName,
  operation: OperationContext,
): Promise<Comparison> {
  using toMaster = ownConnection(monitor, masterNode);
  using toReplica = ownConnection(monitor, replicaNode);
  const master = { name: masterNode.name, connection: toMaster };
  const replica = { name: replicaNode.name, connection: toReplica };
  const pair = { master, replica, operation };
  try {
    // Only cluster nodes know the first. Since 7.2, the second keeps our reads from deciding what a cache evicts.
    for (const server of [master, replica])
      await tryIn(server, 0, [['READONLY'], ['CLIENT', 'NO-TOUCH', 'ON']]);
    const example = (await differingLibrary(pair)) ?? (await differingKey(pair));
    return example === undefined ? { kind: 'same' } : { kind: 'different', example };
  } catch (error) {
    const why = error instanceof Failure ? error.why : error instanceof Error ? error.message : undefined;
    if (why === undefined || !UNAVAILABLE.test(why)) throw error;
    const note = text(
      'The data of {0} was not compared with that of {1}, because a command that the comparison needs is disabled.',
      replicaNode.name,
      masterNode.name,
    );
    return { kind: 'unchecked', note };
  }
}

async function differingLibrary(pair: Pair): Promise<string | undefined> {
  const before = await librariesOf(pair.master);
  await caughtUp(pair);
  const copies = await librariesOf(pair.replica);
  const after = await librariesOf(pair.master);
  const [name] = [...before].find(([one, code]) => after.get(one) === code && copies.get(one) !== code) ?? [];
  return name && `FUNCTION ${name}`;
}

async function differingKey(pair: Pair): Promise<string | undefined> {
  const { master, replica } = pair;
  // Before Redis 7, a replica that lags behind lets its keys expire that much later.
  const options = { signal: pair.operation.signal, inexactMs: Infinity, caughtUp: () => caughtUp(pair) };
  const compare = await comparerOf(master, replica, options);
  const found = await differingKeyOf(master, compare, pair);
  if (found !== undefined) return found;
  const count = async (server: Server): Promise<number> => keysIn(await infoOf(server, 'keyspace'));
  return (await count(replica)) > (await count(master)) ? differingKeyOf(replica, compare, pair) : undefined;
}

/** @param lister the one of the two whose keys are compared */
async function differingKeyOf(lister: Server, compare: Comparer, pair: Pair): Promise<string | undefined> {
  const { master, replica, operation } = pair;
  let compared = 0;
  let reportAt = 0;
  for await (const { db, keys } of scanKeys(lister, operation.signal)) {
    if (performance.now() > reportAt) {
      reportAt = performance.now() + REPORT_MS;
      operation.step(
        text('Comparing {0} with {1} (keys: {2})', replica.name, master.name, formatCount(compared)),
      );
    }
    const verdicts = await compare(db, keys);
    for (const [i, key] of keys.entries())
      if (differs(verdicts[i]) && (await differsAtRest(pair, compare, db, key)))
        return `db${db} ${JSON.stringify(String(key).slice(0, 100))}`;
    compared += keys.length;
  }
  return undefined;
}

const differs = (verdict: Verdict | undefined): boolean =>
  verdict === 'different' || verdict === 'missing' || verdict === 'extra';

/** Whether a key differs although nothing happens to it meanwhile. WATCH also notices a change that is undone again. */
async function differsAtRest(pair: Pair, compare: Comparer, db: number, key: Buffer): Promise<boolean> {
  const { master, replica } = pair;
  await runIn(master, db, [['WATCH', key]]);
  const [verdict] = await compare(db, [key]);
  // The transaction is empty, because a server that is out of memory queues no command.
  const [, untouched, left] = await runIn(master, db, [['MULTI'], ['EXEC'], ['PTTL', key]]);
  if (!differs(verdict) || !Array.isArray(untouched)) return false;
  if (verdict !== 'missing') return true;
  const isExpiring = Number(left) >= 0 && Number(left) < EXPIRING_MS;
  // With `replica-ignore-maxmemory no`, a replica evicts keys of its own choice.
  return !isExpiring && Number((await infoOf(replica, 'stats')).get('evicted_keys')) === 0;
}

/** Waits until the replica has applied all that its master has done so far. */
async function caughtUp({ master, replica, operation: { signal } }: Pair): Promise<void> {
  const goal = await infoOf(master, 'replication');
  const what = text('{0} could not be compared with {1}', replica.name, master.name);
  const look = async (): Promise<true | NotYet> => {
    const at = await infoOf(replica, 'replication');
    if (at.get('role') !== 'slave' || at.get('master_replid') !== goal.get('master_replid'))
      throw new Failure(what, { why: 'it no longer follows that master', remedies: ['retry'] });
    const lacks = Number(goal.get('master_repl_offset')) - Number(at.get('slave_repl_offset'));
    return lacks <= 0 || new NotYet(`${replica.name} lacks ${lacks} bytes`);
  };
  await waitUntil(what, look, { signal, timeoutMs: CAUGHT_UP_MS, everyMs: 1 });
}
