import { refuseLoss } from '../../domain/loss';
import type { OperationContext } from '../../domain/operation-context';
import { keySlotOfBytes } from '../../domain/slots/key-slot';
import { type Text, text } from '../../domain/text';
import { loadedModules } from '../backup/modules';
import { rulesOf } from '../backup/time-series';
import { printableKey } from './migrate-keys';
import { type CountedMove, keysIn, type MigrationNodes } from './migration-node';

/**
 * The loss if these slots move key by key: MIGRATE sends what DUMP returns, which leaves out compaction rules.
 * @throws Failure, Cancelled, and connection errors
 */
export async function lostCompactionRules(
  nodes: MigrationNodes,
  moves: readonly CountedMove[],
  signal: AbortSignal,
): Promise<Text[]> {
  for (const id of new Set(moves.map(({ from }) => from))) {
    const own = moves.filter(({ from }) => from === id);
    const { name, control: connection } = nodes.of(id);
    const server = { name, connection };
    if (keysIn(own) === 0 || !(await loadedModules(server)).some((module) => module.name === 'timeseries'))
      continue;
    const moving = new Set(own.flatMap(({ slots }) => slots.map(({ slot }) => slot)));
    try {
      for await (const { source } of rulesOf(server, signal))
        if (moving.has(keySlotOfBytes(source)))
          return [
            text(
              'Time series such as {0} lose their compaction rules when they move key by key.',
              printableKey(source),
            ),
          ];
    } finally {
      await connection.run(['SELECT', '0']);
    }
  }
  return [];
}

/** @throws LossRefused */
export function refuseLostRules(
  operation: Pick<OperationContext, 'acceptLoss'>,
  rules: readonly Text[],
): void {
  refuseLoss(
    operation,
    rules,
    text('Leave these slots where they are, or create the rules again afterwards (TS.CREATERULE).'),
  );
}
