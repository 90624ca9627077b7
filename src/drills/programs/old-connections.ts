import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';

/**
 * What an endpoint does with the connections to a master that is replaced. `keep`: they stay with that server. `close`:
 * they are closed. `silent`: they stay open, and nothing answers.
 */
export const OLD_CONNECTIONS_MODES = ['keep', 'close', 'silent'] as const;

export type OldConnectionsMode = (typeof OLD_CONNECTIONS_MODES)[number];

/** @throws Failure that lists the choices */
export function parseOldConnectionsMode(value: unknown = 'keep'): OldConnectionsMode {
  const mode = OLD_CONNECTIONS_MODES.find((one) => one === value);
  if (!mode)
    throw new Failure(text('“{0}” is not one of {1}', String(value), OLD_CONNECTIONS_MODES.join(', ')));
  return mode;
}
