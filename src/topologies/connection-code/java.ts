import { CA_FILE_VARIABLE, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import type { Address, ConnectionInfo } from '../../core/model/connection-info';
import { indentLines } from './common';

/** Lines as the arguments of a call, which in Java may not end with a comma. */
export const withSeparatingCommas = (lines: readonly string[]): string[] =>
  lines.map((line, i) => (i === lines.length - 1 ? line : `${line},`));

export const JAVA_PASSWORD_EXPRESSION = `System.getenv("${PASSWORD_VARIABLE}")`;

export const JAVA_CA_FILE_EXPRESSION = `System.getenv("${CA_FILE_VARIABLE}")`;

/**
 * Declares `reachedAt`, unless no address needs translating.
 * @param formatAddress writes the code that creates the client's HostAndPort
 */
export function javaAddressMapLines(
  { natMap }: ConnectionInfo,
  formatAddress: (address: Address) => string,
): string[] {
  if (natMap.length === 0) return [];
  const entries = natMap.map(
    ({ announced: inside, reachable: outside }) =>
      `Map.entry(${formatAddress(inside)}, ${formatAddress(outside)})`,
  );
  const lines = indentLines(4, withSeparatingCommas(entries));
  return ['Map<HostAndPort, HostAndPort> reachedAt = Map.ofEntries(', ...lines, ');'];
}
