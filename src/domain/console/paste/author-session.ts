/** Which server a line of a tutorial is meant for. */

import { type Alias, addressAlias, DEFAULT_PORT, isLocal, isUnread, splitAlias } from './aliases';

/** Where the tutorial's author is typing. */
export interface Session {
  readonly server: Alias | undefined;
  /** The port that its prompt shows. Inside a container, that says nothing about the server. */
  readonly port: number;
  readonly database?: number | undefined;
  readonly isOfHeading?: boolean;
}

/** A prompt that is open knows better which replica is meant, but not whether the author has moved on to another role. */
export function hinted(
  session: Session | undefined,
  hint: Alias | undefined,
): Omit<Session, 'port'> | undefined {
  const { server = IMPLIED } = session ?? {};
  const isAtReplica = !/^:(?:6379)?$|master|primary/.test(server);
  const agrees =
    hint === server || (hint === 'replica' ? isAtReplica : hint === 'master' && session && !isAtReplica);
  return !hint || agrees || isUnread(server) ? session : { server: hint };
}

/** The server of a redis-cli that was given no address. */
export const IMPLIED = ':';

export function serverOf(
  container: Alias | undefined,
  host: string | undefined,
  port: number | undefined,
): Alias {
  if (!isLocal(host)) return addressAlias(host, port ?? DEFAULT_PORT);
  if (!container) return port === undefined ? IMPLIED : `:${port}`;
  const own = splitAlias(container).port;
  if (port === undefined || port === (own ?? DEFAULT_PORT) || port === DEFAULT_PORT) return container;
  return own === undefined ? `${container}:${port}` : `:${port}`;
}
