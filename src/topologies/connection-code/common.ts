/** Helpers that the code for all clients shares, whatever their language. */

import { type Address, type ConnectionInfo, formatHostPort } from '../../core/model/connection-info';
import type { ClientLibrary } from './libraries/client-library';

/** Indents lines, skipping absent ones. */
export const indentLines = (spaces: number, lines: readonly (string | undefined | false)[]): string[] =>
  lines.filter((line): line is string => typeof line === 'string').map((line) => ' '.repeat(spaces) + line);

export const joinCodeLines = (...lines: readonly (string | undefined | false)[]): string =>
  `${lines.filter((line): line is string => typeof line === 'string').join('\n')}\n`;

/** The master, or where a cluster client begins. */
export const firstNodeAddress = ({ nodes }: ConnectionInfo): Address =>
  nodes[0] ?? { host: '127.0.0.1', port: 6379 };

export const redisUrlOf = ({ tls }: ConnectionInfo, address: Address): string =>
  `${tls ? 'rediss' : 'redis'}://${formatHostPort(address)}`;

/** The options with which a client follows a failover: the same lines that a drill advises. */
export function clientFailoverOptions(
  library: ClientLibrary,
  { shape, isMasterEndpoint }: ConnectionInfo,
): string[] {
  const { leaveOldMasterCode, timeout, endpointReconnectCode: endpoint } = library;
  const lines = isMasterEndpoint
    ? [endpoint?.timeout, endpoint?.readOnlyErrorOption]
    : shape === 'replication'
      ? []
      : [leaveOldMasterCode[shape], timeout];
  return lines.filter((line) => typeof line === 'string');
}

/**
 * The comment lines that explain these options.
 * @param marker the characters that begin a comment
 */
export function failoverComments(options: readonly string[], marker = '//'): string[] {
  if (options.length === 0) return [];
  const comments = [`${marker} Lets the client leave a master that has failed.`];
  if (/timeout/i.test(options.join()))
    comments.push(`${marker} The timeout must be longer than blocking commands such as BLPOP wait.`);
  return comments;
}

/**
 * The failover options under their comment, as lines of an argument list.
 * @param marker the characters that begin a comment
 */
export function failoverOptionLines(library: ClientLibrary, info: ConnectionInfo, marker = '//'): string[] {
  const options = clientFailoverOptions(library, info);
  return [...failoverComments(options, marker), ...options.map((option) => `${option},`)];
}

/** Whether a replica can take over without a change to the code. */
export const hasFailover = ({ shape, isMasterEndpoint }: ConnectionInfo): boolean =>
  isMasterEndpoint || shape !== 'replication';

/** For a client that no option makes leave an old connection to an endpoint: the code that does, as a comment. */
export function errorHandlerCommentLines({ isMasterEndpoint }: ConnectionInfo, handler: string): string[] {
  if (!isMasterEndpoint) return [];
  return [
    'After a failover, connections can stay with the old master. Where you catch the errors of commands, add:',
    ...handler.split('\n'),
  ].map((line) => `// ${line}`);
}
