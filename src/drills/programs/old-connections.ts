import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';

/**
 * What an endpoint does with the connections to a master that is replaced. `keep`: they stay with that server. `close`:
 * they are closed. `silent`: they stay open, and nothing answers.
 */
export const OLD_CONNECTIONS = ['keep', 'close', 'silent'] as const;

export type OldConnections = (typeof OLD_CONNECTIONS)[number];

/** @throws Failure that lists the choices */
export function checkedOldConnections(given: unknown = 'keep'): OldConnections {
  const found = OLD_CONNECTIONS.find((one) => one === given);
  if (!found) throw new Failure(text('“{0}” is not one of {1}', String(given), OLD_CONNECTIONS.join(', ')));
  return found;
}
