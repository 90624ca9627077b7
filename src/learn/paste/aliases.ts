import { isLocalhost } from '../../core/model/addresses/addresses';
import { maskSecrets } from '../../core/model/mask';
import { parseHostAndPort } from '../console/cluster-tool-command';

/**
 * A word by which a tutorial refers to one of its servers: a container's name or id, a node id, a role, `host:port`, or
 * `:port` on the reader's own machine.
 */
export type PastedServerAlias = string;

/** Every container and machine of a tutorial may use this port, so it rarely tells which one is meant. */
export const DEFAULT_REDIS_PORT = 6379;

export const DEFAULT_SENTINEL_PORT = 26379;

export const isLocalOrNoHost = (host: string | undefined): boolean => !host || isLocalhost(host);

/** A host in square brackets is the same as without them. */
export const serverAliasForAddress = (host: string | undefined, port: number | string): PastedServerAlias =>
  `${isLocalOrNoHost(host) ? '' : host?.replace(/^\[([\w.-]+)\]$/, '$1')}:${port}`;

export function serverAliasForAddressText(address: string): PastedServerAlias {
  const { host, port = 0 } = parseHostAndPort(address) ?? {};
  return serverAliasForAddress(host, port);
}

export const isClusterNodeId = (word: string): boolean => /^[\da-f]{40}$/.test(word);

export const isContainerId = (word: string): boolean => /^[\da-f]{12}$/.test(word);

export const isNodeOrContainerId = (word: string): boolean => isClusterNodeId(word) || isContainerId(word);

/** An alias's host or name, and the port that it has after a colon or in its name, as in `redis-7000`. */
export function splitServerAlias(alias: PastedServerAlias): {
  readonly name: string;
  readonly port: number | undefined;
} {
  const [, name = alias, explicitPort] = /^(.*):(\d+)$/.exec(alias) ?? [];
  const port =
    explicitPort ??
    (isClusterNodeId(name) || isContainerId(name) ? undefined : /\D(\d{4,5})$/.exec(name)?.[1]);
  return { name, port: port === undefined ? undefined : Number(port) };
}

/** A word that any server may be called by while it has that role. */
export const isRoleAlias = (alias: PastedServerAlias): boolean =>
  /^(?:master|primary|slave|replicas?|sentinel)[-_]?\d?$/.test(alias);

/** Stands for the server of a call that could not be read. Only the user can say which one that is. */
export const placeholderAliasForUnparsedLine = (line: string): PastedServerAlias =>
  `?${maskSecrets(line.slice(0, 1000)).replaceAll(':', ' ')}?`;

export const isPlaceholderAlias = (alias: PastedServerAlias): boolean => alias.startsWith('?');

/** Stands for a server that the text does not name. `quote` shows the user which passage is meant. */
export const placeholderAliasForUnnamedServer = (quote: string, number: number): PastedServerAlias =>
  placeholderAliasForUnparsedLine(
    `#${number} ${maskSecrets(quote.slice(0, 1000))
      .replace(/^[#*>\s-]+/, '')
      .slice(0, 100)}`,
  );

export const isPlaceholderForUnnamedServer = (alias: PastedServerAlias): boolean => alias.startsWith('?#');

/** How an alias is shown: ids are shortened. */
export const formatServerAlias = (alias: PastedServerAlias): string =>
  isClusterNodeId(alias)
    ? `${alias.slice(0, 8)}…`
    : isPlaceholderAlias(alias)
      ? alias.slice(1, -1)
      : alias.replace(/^:/, '');

/** Sentinels listen on 26379 and the ports near it. */
export const isSentinelPort = (port: number | undefined): boolean => Math.floor((port ?? 0) / 1000) === 26;

/** The aliases that a line gives for one server: a container or a node id, and its other aliases. */
export interface ServerAliasGroup {
  readonly primaryAlias: PastedServerAlias;
  readonly aliases: readonly PastedServerAlias[];
  /** Whether a master's reply lists it as a replica. */
  readonly isReplica?: true;
}

const IP_PATTERN = /\b\d{1,3}(?:\.\d{1,3}){3}\b/;

/** Returns the alias of the lowest published port in a line. A cluster's bus port is the higher one. */
export function publishedPortAliases(line: string, pattern: RegExp): PastedServerAlias[] {
  const ports = [...line.matchAll(pattern)].map(([, port]) => Number(port));
  return ports.length > 0 ? [`:${Math.min(...ports)}`] : [];
}

/** Reads a row of `docker ps`, `docker inspect` or a table, and the node lists of CLUSTER NODES and `redis-cli --cluster`. */
export function parseServerAliasGroup(line: string): ServerAliasGroup | undefined {
  const [, replicaHost, replicaPort] = /^slave\d+:ip=([\w.-]+),port=(\d+),/.exec(line) ?? [];
  if (replicaPort && isLocalOrNoHost(replicaHost))
    return { primaryAlias: `:${replicaPort}`, aliases: [], isReplica: true };
  const [, id, host, port] = /^(?:[MS]: )?([\da-f]{40}) (\S*):(\d+)/.exec(line) ?? [];
  if (id && port) return { primaryAlias: id, aliases: [serverAliasForAddress(host, port)] };
  const [, container, name] = /^([\da-f]{12})\s+\S+\s+".*\s(\S+)$/.exec(line) ?? [];
  if (container && name)
    return { primaryAlias: name, aliases: [container, ...publishedPortAliases(line, /:(\d+)->/g)] };
  const inspectedName = /^\/([\w.-]+)[\s:=>-]+\d+(?:\.\d+){3}$/.exec(line)?.[1];
  if (inspectedName) return { primaryAlias: inspectedName, aliases: containerAddressAliases(line) };
  const cells = line.startsWith('|') ? line.split('|').map((cell) => cell.trim()) : [];
  const primaryAlias = cells.find((cell) => /^(?:redis|valkey)[\w.-]+$/.test(cell));
  return primaryAlias
    ? { primaryAlias, aliases: [...cells.filter(isContainerId), ...containerAddressAliases(line)] }
    : undefined;
}

/** The container's address in a line of what `docker inspect` printed. */
export function containerAddressAliases(line: string): PastedServerAlias[] {
  const ip = /gateway|hostip|subnet/i.test(line) ? undefined : IP_PATTERN.exec(line)?.[0];
  return isLocalOrNoHost(ip) ? [] : [serverAliasForAddress(ip, DEFAULT_REDIS_PORT)];
}
