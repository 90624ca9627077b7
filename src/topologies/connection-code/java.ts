import { CA_VARIABLE, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import type { Address, ConnectionInfo } from '../../core/model/connection-info';
import { indented } from './common';

/** Lines as the arguments of a call, which in Java may not end with a comma. */
export const separated = (lines: readonly string[]): string[] =>
  lines.map((line, i) => (i === lines.length - 1 ? line : `${line},`));

export const PASSWORD = `System.getenv("${PASSWORD_VARIABLE}")`;

export const CA_FILE = `System.getenv("${CA_VARIABLE}")`;

/** Declares `reachedAt`, unless no address needs translating. @param write creates the client's HostAndPort */
export function addressMap({ natMap }: ConnectionInfo, write: (address: Address) => string): string[] {
  if (natMap.length === 0) return [];
  const entries = natMap.map(({ inside, outside }) => `Map.entry(${write(inside)}, ${write(outside)})`);
  const lines = indented(4, separated(entries));
  return ['Map<HostAndPort, HostAndPort> reachedAt = Map.ofEntries(', ...lines, ');'];
}
