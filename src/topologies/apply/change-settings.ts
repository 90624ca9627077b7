import { causedBy, errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { LockLost, NEVER, type OperationContext, refuseLoss } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import { WRITTEN_MS } from '../backup/snapshots/consistent-save';
import { untilWritten } from '../backup/snapshots/data-files';
import { sendAll } from '../compare-data/keyspace';
import { REWRITE } from '../failover/failover-plan';
import type { NodeHandle } from '../nodes/node-handle';
import { readMemory } from '../nodes/node-state';
import { NotYet, settleAll, waitUntil } from '../nodes/wait';
import { reportedValues } from '../servers/node-config';
import { readMonitorOptions } from './read-settings';
import { AVOID_MEMORY_LOSS, isTighter, memoryLoss, type Values } from './settings';

/** A node did not take a setting, and all nodes have their previous values again. */
export class SettingsRestored extends Failure {}

type Write = (node: NodeHandle, values: Values, operation: OperationContext) => Promise<unknown>;

/**
 * Sets and saves settings on running data nodes: on all of them, or on none.
 * @returns the losses that the user has accepted
 * @throws LossRefused, SettingsRestored, Failure, Cancelled
 */
export async function configureDataNodes(
  nodes: readonly NodeHandle[],
  values: Values,
  operation: OperationContext,
): Promise<Text[]> {
  const masters = nodes.filter(({ role }) => role === 'master');
  const memory = await settleAll(
    masters.map(async ({ name, connection }) => ({ name, now: await readMemory(connection) })),
  );
  const losses = memory.flatMap(({ name, now }) => memoryLoss(name, now, values) ?? []);
  refuseLoss(operation, losses, AVOID_MEMORY_LOSS);
  // Evicted keys cannot be brought back, so what may evict waits until every node has taken the rest.
  const rounds = [false, true].map(
    (mayEvict) => new Map([...values].filter(([name]) => /^maxmemory(-policy)?$/.test(name) === mayEvict)),
  );
  await allOrNone(
    [...nodes.filter((node) => !masters.includes(node)), ...masters],
    rounds.filter(({ size }) => size > 0),
    ({ connection }) => reportedValues(connection, [...values.keys()]),
    writeConfig,
    operation,
  );
  return losses;
}

/** Sets options of a monitored master on all sentinels, or on none. @throws SettingsRestored, Failure, Cancelled */
export function changeSentinelSettings(
  sentinels: readonly NodeHandle[],
  masterName: string,
  values: Values,
  operation: OperationContext,
): Promise<void> {
  return allOrNone(
    sentinels,
    [values],
    ({ connection }) => readMonitorOptions(connection, masterName),
    (sentinel, options) => sendAll(sentinel, [['SENTINEL', 'SET', masterName, ...[...options].flat()]]),
    operation,
  );
}

async function allOrNone(
  nodes: readonly NodeHandle[],
  rounds: readonly Values[],
  read: (node: NodeHandle) => Promise<Values>,
  write: Write,
  operation: OperationContext,
): Promise<void> {
  const touched: { node: NodeHandle; before: Values }[] = [];
  const restore = async (): Promise<string[]> => {
    operation.step(text('Restoring the previous settings'));
    const problems: string[] = [];
    for (const { node, before } of touched.reverse()) {
      await operation.proveLock?.();
      try {
        const now = await read(node);
        const changed = new Map([...before].filter(([name, value]) => now.get(name) !== value));
        if (changed.size > 0) await write(node, changed, { ...operation, signal: NEVER });
      } catch (error) {
        problems.push(`${node.name}: ${errorMessage(error)}`);
      }
    }
    return problems;
  };
  for (const values of rounds)
    for (const node of nodes) {
      try {
        operation.step(text('Changing the settings of {0}', node.name));
        throwIfCancelled(operation.signal);
        const before = new Map([...(await read(node))].filter(([name]) => values.has(name)));
        await operation.proveLock?.();
        touched.push({ node, before });
        await write(node, values, operation);
      } catch (error) {
        if (error instanceof LockLost) throw error;
        const problems = await restore();
        const what = text('{0} did not accept the new settings', node.name);
        const reason = causedBy(error);
        if (problems.length > 0)
          throw new Failure(what, {
            ...reason,
            next: text(
              'The previous values could not be restored everywhere ({0}). Fix this, then apply again.',
              problems.join('; '),
            ),
          });
        throwIfCancelled(operation.signal);
        throw new SettingsRestored(what, { ...reason, next: text('All nodes have their previous values.') });
      }
    }
}

const writeConfig: Write = async (node, values, operation) => {
  const now = await reportedValues(node.connection, ['maxmemory', 'appendonly', 'save']);
  const commands = (names: readonly string[]): string[][] =>
    names.filter((name) => values.has(name)).map((name) => ['CONFIG', 'SET', name, values.get(name) ?? '']);
  const others = [...values.keys()].filter((name) => !now.has(name));
  // Say 1gb with noeviction becomes 2gb with allkeys-lru. Setting the policy first could evict keys at 1gb.
  // So a higher limit is set before the policy, and a lower one after it.
  const isLowered = isTighter(Number(values.get('maxmemory')), Number(now.get('maxmemory')));
  for (const command of commands(isLowered ? [...others, 'maxmemory'] : ['maxmemory', ...others]))
    await sendAll(node, [command]);
  const persistence = commands(['save', 'appendonly']);
  if (persistence.length > 0) await writeData(node, new Map([...now, ...values]), operation);
  // In one batch: if only the file kept the old persistence, the next start would load outdated data.
  await sendAll(node, [...persistence, REWRITE]);
};

/** Writes the data in the form that the next start will load, while the old form is still kept up. */
async function writeData(
  node: NodeHandle,
  wanted: Values,
  { step, signal, proveLock }: OperationContext,
): Promise<void> {
  const isAof = wanted.get('appendonly') === 'yes';
  if (!isAof && wanted.get('save') === '') return;
  const what = text('{0} writes its data to disk', node.name);
  const notYet = (error: unknown): NotYet => {
    if (error instanceof ServerError && /in progress|child process/i.test(error.message))
      return new NotYet(error.message);
    throw error;
  };
  const begin = () =>
    sendAll(node, [isAof ? ['CONFIG', 'SET', 'appendonly', 'yes'] : ['BGSAVE']]).catch(notYet);
  step(what);
  await waitUntil(what, begin, { signal, timeoutMs: WRITTEN_MS, everyMs: 50 });
  await untilWritten(node, isAof ? 'aof' : 'rdb', signal);
  await proveLock?.();
}
