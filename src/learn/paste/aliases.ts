import { isLocalhost } from '../../core/model/addresses/addresses';
import { maskSecrets } from '../../core/model/mask';
import { splitAddress } from '../console/cluster-tool-command';

/**
 * A word by which a tutorial refers to one of its servers: a container's name or id, a node id, a role, `host:port`, or
 * `:port` on the reader's own machine.
 */
export type Alias = string;

/** Every container and machine of a tutorial may use this port, so it rarely tells which one is meant. */
export const DEFAULT_PORT = 6379;

export const SENTINEL_PORT = 26379;

export const isLocal = (host: string | undefined): boolean => !host || isLocalhost(host);

/** A host in square brackets is the same as without them. */
export const addressAlias = (host: string | undefined, port: number | string): Alias =>
  `${isLocal(host) ? '' : host?.replace(/^\[([\w.-]+)\]$/, '$1')}:${port}`;

export function aliasOfAddress(address: string): Alias {
  const { host, port = 0 } = splitAddress(address) ?? {};
  return addressAlias(host, port);
}

export const isNodeId = (word: string): boolean => /^[\da-f]{40}$/.test(word);

export const isContainerId = (word: string): boolean => /^[\da-f]{12}$/.test(word);

export const isId = (word: string): boolean => isNodeId(word) || isContainerId(word);

/** An alias's host or name, and the port that it has after a colon or in its name, as in `redis-7000`. */
export function splitAlias(alias: Alias): { readonly name: string; readonly port: number | undefined } {
  const [, name = alias, given] = /^(.*):(\d+)$/.exec(alias) ?? [];
  const port = given ?? (isNodeId(name) || isContainerId(name) ? undefined : /\D(\d{4,5})$/.exec(name)?.[1]);
  return { name, port: port === undefined ? undefined : Number(port) };
}

/** A word that any server may be called by while it has that role. */
export const isRole = (alias: Alias): boolean =>
  /^(?:master|primary|slave|replicas?|sentinel)[-_]?\d?$/.test(alias);

/** Stands for the server of a call that could not be read. Only the user can say which one that is. */
export const unreadAlias = (line: string): Alias =>
  `?${maskSecrets(line.slice(0, 1000)).replaceAll(':', ' ')}?`;

export const isUnread = (alias: Alias): boolean => alias.startsWith('?');

/** Stands for a server that the text does not name. `quote` shows the user which passage is meant. */
export const unplacedAlias = (quote: string, number: number): Alias =>
  unreadAlias(
    `#${number} ${maskSecrets(quote.slice(0, 1000))
      .replace(/^[#*>\s-]+/, '')
      .slice(0, 100)}`,
  );

export const isUnplaced = (alias: Alias): boolean => alias.startsWith('?#');

/** How an alias is shown: ids are shortened. */
export const aliasLabel = (alias: Alias): string =>
  isNodeId(alias) ? `${alias.slice(0, 8)}…` : isUnread(alias) ? alias.slice(1, -1) : alias.replace(/^:/, '');

/** Sentinels listen on 26379 and the ports near it. */
export const isSentinelPort = (port: number | undefined): boolean => Math.floor((port ?? 0) / 1000) === 26;

/** What a line says about one server: a container or a node id, and its other aliases. */
export interface Fact {
  readonly subject: Alias;
  readonly aliases: readonly Alias[];
  /** Whether a master's reply lists it as a replica. */
  readonly isReplica?: true;
}

const IP = /\b\d{1,3}(?:\.\d{1,3}){3}\b/;

/** A cluster's bus port is the higher one. */
export function published(line: string, pattern: RegExp): Alias[] {
  const ports = [...line.matchAll(pattern)].map(([, port]) => Number(port));
  return ports.length > 0 ? [`:${Math.min(...ports)}`] : [];
}

/** Reads a row of `docker ps`, `docker inspect` or a table, and the node lists of CLUSTER NODES and `redis-cli --cluster`. */
export function factIn(line: string): Fact | undefined {
  const [, replicaHost, replicaPort] = /^slave\d+:ip=([\w.-]+),port=(\d+),/.exec(line) ?? [];
  if (replicaPort && isLocal(replicaHost))
    return { subject: `:${replicaPort}`, aliases: [], isReplica: true };
  const [, id, host, port] = /^(?:[MS]: )?([\da-f]{40}) (\S*):(\d+)/.exec(line) ?? [];
  if (id && port) return { subject: id, aliases: [addressAlias(host, port)] };
  const [, container, name] = /^([\da-f]{12})\s+\S+\s+".*\s(\S+)$/.exec(line) ?? [];
  if (container && name) return { subject: name, aliases: [container, ...published(line, /:(\d+)->/g)] };
  const inspected = /^\/([\w.-]+)[\s:=>-]+\d+(?:\.\d+){3}$/.exec(line)?.[1];
  if (inspected) return { subject: inspected, aliases: addressIn(line) };
  const cells = line.startsWith('|') ? line.split('|').map((cell) => cell.trim()) : [];
  const subject = cells.find((cell) => /^(?:redis|valkey)[\w.-]+$/.test(cell));
  return subject ? { subject, aliases: [...cells.filter(isContainerId), ...addressIn(line)] } : undefined;
}

/** The container's address in a line of what `docker inspect` printed. */
export function addressIn(line: string): Alias[] {
  const ip = /gateway|hostip|subnet/i.test(line) ? undefined : IP.exec(line)?.[0];
  return isLocal(ip) ? [] : [addressAlias(ip, DEFAULT_PORT)];
}
