import { causeOptionsOf, errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { LockLostFailure, NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import { type Text, text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import { RDB_SAVE_TIMEOUT_MS } from '../data-files/consistent-save';
import { waitUntilPersisted } from '../data-files/data-files';
import { CONFIG_REWRITE_COMMAND } from '../nodes/commands';
import { sendAllOrThrow } from '../nodes/keyspace';
import type { NodeHandle } from '../nodes/node-handle';
import { readServerMemory } from '../nodes/read-memory';
import { awaitAllThenThrow, ConditionNotMet, waitUntil } from '../nodes/wait';
import type { SettingValues } from '../servers/node-change';
import { readConfigValues } from '../servers/node-config';
import { readSentinelMasterOptions } from './read-settings';
import { describeMemoryLoss, isLowerMemoryLimit, MEMORY_LOSS_ADVICE } from './settings';

/** A node did not take a setting, and all nodes have their previous values again. */
export class SettingsRolledBackFailure extends Failure {}

type WriteSettings = (
  node: NodeHandle,
  values: SettingValues,
  operation: OperationContext,
) => Promise<unknown>;

/**
 * Sets and saves settings on running data nodes: on all of them, or on none.
 * @returns the losses that the user has accepted
 * @throws LossNotAcceptedFailure, SettingsRolledBackFailure, Failure, Cancelled
 */
export async function configureDataNodes(
  nodes: readonly NodeHandle[],
  values: SettingValues,
  operation: OperationContext,
): Promise<Text[]> {
  const masters = nodes.filter(({ role }) => role === 'master');
  const memoryUsages = await awaitAllThenThrow(
    masters.map(async ({ name, connection }) => ({ name, usage: await readServerMemory(connection) })),
  );
  const losses = memoryUsages.flatMap(({ name, usage }) => describeMemoryLoss(name, usage, values) ?? []);
  assertLossAccepted(operation, losses, MEMORY_LOSS_ADVICE);
  // Evicted keys cannot be brought back, so the settings that may evict wait until every node has taken the rest.
  const settingBatches = [false, true].map(
    (mayEvict) => new Map([...values].filter(([name]) => /^maxmemory(-policy)?$/.test(name) === mayEvict)),
  );
  await applyToAllOrNone(
    [...nodes.filter((node) => !masters.includes(node)), ...masters],
    settingBatches.filter(({ size }) => size > 0),
    ({ connection }) => readConfigValues(connection, [...values.keys()]),
    writeConfig,
    operation,
  );
  return losses;
}

/** Sets options of a monitored master on all sentinels, or on none. @throws SettingsRolledBackFailure, Failure, Cancelled */
export function changeSentinelSettings(
  sentinels: readonly NodeHandle[],
  masterName: string,
  values: SettingValues,
  operation: OperationContext,
): Promise<void> {
  return applyToAllOrNone(
    sentinels,
    [values],
    ({ connection }) => readSentinelMasterOptions(connection, masterName),
    (sentinel, options) =>
      sendAllOrThrow(sentinel, [['SENTINEL', 'SET', masterName, ...[...options].flat()]]),
    operation,
  );
}

async function applyToAllOrNone(
  nodes: readonly NodeHandle[],
  settingBatches: readonly SettingValues[],
  read: (node: NodeHandle) => Promise<SettingValues>,
  write: WriteSettings,
  operation: OperationContext,
): Promise<void> {
  const changedNodes: { node: NodeHandle; before: SettingValues }[] = [];
  const restore = async (): Promise<string[]> => {
    operation.reportStep(text('Restoring the previous settings'));
    const problems: string[] = [];
    for (const { node, before } of changedNodes.reverse()) {
      await operation.assertLockHeld?.();
      try {
        const currentValues = await read(node);
        const changed = new Map([...before].filter(([name, value]) => currentValues.get(name) !== value));
        if (changed.size > 0) await write(node, changed, { ...operation, signal: NEVER_ABORTED });
      } catch (error) {
        problems.push(`${node.name}: ${errorMessage(error)}`);
      }
    }
    return problems;
  };
  for (const values of settingBatches)
    for (const node of nodes) {
      try {
        operation.reportStep(text('Changing the settings of {0}', node.name));
        throwIfCancelled(operation.signal);
        const before = new Map([...(await read(node))].filter(([name]) => values.has(name)));
        await operation.assertLockHeld?.();
        changedNodes.push({ node, before });
        await write(node, values, operation);
      } catch (error) {
        if (error instanceof LockLostFailure) throw error;
        const problems = await restore();
        const what = text('{0} did not accept the new settings', node.name);
        const reason = causeOptionsOf(error);
        if (problems.length > 0)
          throw new Failure(what, {
            ...reason,
            next: text(
              'The previous values could not be restored everywhere ({0}). Fix this, then apply again.',
              problems.join('; '),
            ),
          });
        throwIfCancelled(operation.signal);
        throw new SettingsRolledBackFailure(what, {
          ...reason,
          next: text('All nodes have their previous values.'),
        });
      }
    }
}

const writeConfig: WriteSettings = async (node, values, operation) => {
  const currentValues = await readConfigValues(node.connection, ['maxmemory', 'appendonly', 'save']);
  const setCommands = (names: readonly string[]): string[][] =>
    names.filter((name) => values.has(name)).map((name) => ['CONFIG', 'SET', name, values.get(name) ?? '']);
  const otherNames = [...values.keys()].filter((name) => !currentValues.has(name));
  // Say 1gb with noeviction becomes 2gb with allkeys-lru. Setting the policy first could evict keys at 1gb.
  // So a higher limit is set before the policy, and a lower one after it.
  const isLimitLowered = isLowerMemoryLimit(
    Number(values.get('maxmemory')),
    Number(currentValues.get('maxmemory')),
  );
  for (const command of setCommands(
    isLimitLowered ? [...otherNames, 'maxmemory'] : ['maxmemory', ...otherNames],
  ))
    await sendAllOrThrow(node, [command]);
  const persistenceCommands = setCommands(['save', 'appendonly']);
  if (persistenceCommands.length > 0)
    await persistData(node, new Map([...currentValues, ...values]), operation);
  // In one batch: if only the file kept the old persistence, the next start would load outdated data.
  await sendAllOrThrow(node, [...persistenceCommands, CONFIG_REWRITE_COMMAND]);
};

/** Writes the data in the form that the next start will load, while the old form is still kept up. */
async function persistData(
  node: NodeHandle,
  wanted: SettingValues,
  { reportStep: step, signal, assertLockHeld }: OperationContext,
): Promise<void> {
  const isAof = wanted.get('appendonly') === 'yes';
  if (!isAof && wanted.get('save') === '') return;
  const what = text('{0} writes its data to disk', node.name);
  const toNotYet = (error: unknown): ConditionNotMet => {
    if (error instanceof ServerError && /in progress|child process/i.test(error.message))
      return new ConditionNotMet(error.message);
    throw error;
  };
  const startWriting = () =>
    sendAllOrThrow(node, [isAof ? ['CONFIG', 'SET', 'appendonly', 'yes'] : ['BGSAVE']]).catch(toNotYet);
  step(what);
  await waitUntil(what, startWriting, { signal, timeoutMs: RDB_SAVE_TIMEOUT_MS, pollIntervalMs: 50 });
  await waitUntilPersisted(node, isAof ? 'aof' : 'rdb', signal);
  await assertLockHeld?.();
}
