// The links between nodes, and what each end is configured to do.

import { isAddress, isLocalhost, isLoopback } from '../../core/model/addresses/addresses';
import type { LoginFault, SettingName } from '../../core/model/observed/evidence';
import { isPodHost } from '../../core/model/observed/pod-facts';
import { networksOf } from '../../core/model/rules/networks';
import type { RepairOrAdvice } from '../../core/model/rules/remedy';
import { type EvidenceLine, evidenceLine, type Input, observation } from '../../core/model/rules/rule';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { hostOf, isAt, observedRole } from '../../core/model/topology';

/** What a rule reads by checking a link. */
export const LINK_INPUTS: readonly Input[] = ['container', 'config', 'acl', 'file', 'log'];

/** A connection that one node should have to another. */
export interface Link {
  /**
   * `replication`: replica to master. `monitoring`: sentinel to data node. `voting`: sentinel to sentinel. `bus`: between
   * cluster nodes. `redirection`: a client that one cluster node sends to another.
   */
  readonly kind: 'replication' | 'monitoring' | 'voting' | 'bus' | 'redirection';
  readonly from: NodeSnapshot;
  readonly to: NodeSnapshot;
  /** Where `from` has tried in vain; undefined if it has not learned of `to`. */
  readonly dialed?: { readonly host: string; readonly port: number } | undefined;
}

/** What the two ends of a link disagree about. */
export interface Mismatch {
  readonly aspect:
    | 'network'
    | 'mode'
    | 'source'
    | 'names'
    | 'announcement'
    | 'port'
    | 'publication'
    | 'bind'
    | 'tls'
    | 'protectedMode'
    | 'unwantedPassword'
    | LoginFault;
  /** Follows “A cannot reach B:”, and names the directive. */
  readonly cause: Text;
  /** The user whose password is sent without its name. */
  readonly unnamedUser?: string | undefined;
  /** The settings of both ends. */
  readonly evidence: readonly EvidenceLine[];
  readonly remedy: RepairOrAdvice;
}

export const BUS_OFFSET = 10_000;

/** Undefined if it is unknown, empty or 0. */
export function setting({ evidence }: NodeSnapshot, name: SettingName): string | undefined {
  const value = evidence?.settings?.[name];
  return value === '' || value === '0' ? undefined : value;
}

export function settingLine(node: NodeSnapshot, name: SettingName): EvidenceLine {
  const value = node.evidence?.settings?.[name];
  return value ? evidenceLine(node, `${name} ${value}`) : observation(node, `${name} is not set`);
}

export const hasName = (node: NodeSnapshot, name: string): boolean =>
  isAt(node, name, node.port) ||
  (node.pod !== undefined && isPodHost(node.pod, name)) ||
  node.evidence?.container?.names?.includes(name) === true;

/** Whether a host is the node's by its container, whatever the nodes say about each other. */
export function isOwnHost(node: NodeSnapshot, host: string): boolean {
  const { networks = [], names = [] } = node.evidence?.container ?? {};
  const addresses = networks.flatMap(({ address, ipv6 }) => [address, ipv6 ?? address]);
  return (
    [hostOf(node), node.name, node.container?.name, ...addresses, ...names].includes(host) ||
    (node.pod !== undefined && isPodHost(node.pod, host)) ||
    (isLocalhost(host) && networksOf(node)?.includes('host') === true)
  );
}

/**
 * Whether a loopback address leads a node to itself. Servers on one machine may have the same port on different ones, as
 * do the containers of the built-in engine.
 */
export function isOwnLoopback(node: NodeSnapshot, host: string): boolean {
  if (!isLocalhost(host)) return false;
  const address = host === 'localhost' ? '127.0.0.1' : host;
  const own = hostOf(node) ?? '';
  if (node.container && node.container.networkName !== 'host')
    return !isLoopback(own) || [own, '127.0.0.1', '::1'].includes(address);
  const bound = boundAddresses(node);
  if (bound.length === 0) return !isLoopback(own) || own === address;
  return bound.includes(address) || bound.includes(address.includes(':') ? '::' : '0.0.0.0');
}

/** Whether two nodes are known to mean different things by 127.0.0.1. */
export const haveOwnLoopbacks = (a: NodeSnapshot, b: NodeSnapshot): boolean =>
  a.container?.ip !== b.container?.ip &&
  [a, b].every(({ container }) => container?.ip && !isLoopback(container.ip));

export const tlsDirectiveOf = ({ kind }: Link): SettingName =>
  kind === 'bus' || kind === 'redirection' ? 'tls-cluster' : 'tls-replication';

/** Undefined if the node's settings are unknown. */
export const usesTls = (node: NodeSnapshot, link: Link): boolean | undefined =>
  node.evidence?.settings && setting(node, tlsDirectiveOf(link)) === 'yes';

export interface Listener {
  readonly port: number;
  readonly isTls: boolean;
  readonly directive: SettingName;
}

/** Where the target of a link accepts connections of that kind; empty if that is unknown. */
export function listenersOf(link: Link): Listener[] {
  const { kind, to } = link;
  const settings = to.evidence?.settings;
  if (!settings) return [];
  const tlsPort = Number(settings['tls-port'] ?? 0);
  // A file need not mention the default port.
  const usual = to.intended === 'sentinel' ? 26_379 : 6379;
  const port = Number(settings.port ?? (to.port === tlsPort ? usual : to.port));
  if (kind === 'bus') {
    const isTls = usesTls(to, link) === true;
    const busPort = Number(setting(to, 'cluster-port') ?? (isTls ? tlsPort : port) + BUS_OFFSET);
    return [{ port: busPort, isTls, directive: 'cluster-port' }];
  }
  const both: Listener[] = [
    { port, isTls: false, directive: 'port' },
    { port: tlsPort, isTls: true, directive: 'tls-port' },
  ];
  return both.filter((listener) => listener.port > 0);
}

export interface Announced {
  readonly directive: SettingName;
  readonly value: string;
}

/** The host and port that the target of a link tells the other end to use instead of its own. */
export function announcementOf(link: Link): { host?: Announced | undefined; port?: Announced | undefined } {
  const { kind, from, to } = link;
  const first = (...directives: SettingName[]): Announced | undefined =>
    directives.map((directive) => ({ directive, value: setting(to, directive) ?? '' })).find((a) => a.value);
  const clientPort = (): Announced | undefined =>
    (usesTls(to, link) ? first('cluster-announce-tls-port') : undefined) ?? first('cluster-announce-port');
  switch (kind) {
    case 'replication':
      return setting(to, 'cluster-enabled') === 'yes'
        ? { host: first('cluster-announce-ip'), port: clientPort() }
        : {};
    case 'monitoring':
      return observedRole(to) === 'master'
        ? {}
        : { host: first('replica-announce-ip'), port: first('replica-announce-port') };
    case 'voting':
      return { host: first('sentinel announce-ip'), port: first('sentinel announce-port') };
    case 'bus':
      return { host: first('cluster-announce-ip'), port: first('cluster-announce-bus-port') };
    case 'redirection':
      return {
        host:
          setting(from, 'cluster-preferred-endpoint-type') === 'hostname'
            ? first('cluster-announce-hostname')
            : first('cluster-announce-client-ipv4', 'cluster-announce-ip'),
        port: first(`cluster-announce-client-${usesTls(to, link) ? 'tls-port' : 'port'}`) ?? clientPort(),
      };
  }
}

/** The addresses of `bind`, without the dash that marks one as optional. Empty if it has a host name, or is unknown. */
export function boundAddresses(node: NodeSnapshot): string[] {
  const wildcards: Readonly<Record<string, string>> = { '*': '0.0.0.0', '::*': '::' };
  const words = (setting(node, 'bind') ?? '').split(' ').map((word) => word.replace(/^-/, ''));
  if (!words.every((word) => word === '*' || isAddress(word))) return [];
  return words.map((word) => wildcards[word] ?? word);
}
