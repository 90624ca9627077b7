// The links between nodes, and what each end is configured to do.

import { isIpAddress, isLocalhost, isLoopback } from '../../core/model/addresses/addresses';
import { CLUSTER_BUS_PORT_OFFSET } from '../../core/model/cluster-facts';
import type { LoginProblem } from '../../core/model/observed/evidence/auth-rules';
import type { SettingName } from '../../core/model/observed/evidence/settings';
import { isPodHost } from '../../core/model/observed/pod-facts';
import type { RepairOrAdvice } from '../../core/model/rules/remedy';
import {
  type EvidenceLine,
  inferredEvidenceLine,
  quotedEvidenceLine,
  type RuleInput,
} from '../../core/model/rules/rule';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { hostOf, isNodeAtAddress, observedRole } from '../../core/model/topology';
import { networksOf } from '../networks';

/** The inputs that a rule reads by checking a link. */
export const LINK_CHECK_INPUTS: readonly RuleInput[] = ['container', 'config', 'acl', 'file', 'log'];

/** A connection that one node should have to another. */
export interface NodeLink {
  /**
   * `replication`: replica to master. `monitoring`: sentinel to data node. `voting`: sentinel to sentinel. `bus`: between
   * cluster nodes. `redirection`: a client that one cluster node sends to another.
   */
  readonly kind: 'replication' | 'monitoring' | 'voting' | 'bus' | 'redirection';
  readonly from: NodeSnapshot;
  readonly to: NodeSnapshot;
  /** Where `from` has tried in vain; undefined if it has not learned of `to`. */
  readonly dialedAddress?: { readonly host: string; readonly port: number } | undefined;
}

/** A setting on which the two ends of a link disagree. */
export interface LinkMismatch {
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
    | LoginProblem;
  /** Follows “A cannot reach B:”, and names the directive. */
  readonly cause: Text;
  /** The user whose password is sent without its name. */
  readonly userMissingFromAuth?: string | undefined;
  /** The settings of both ends. */
  readonly evidence: readonly EvidenceLine[];
  readonly remedy: RepairOrAdvice;
}

/** Undefined if it is unknown, empty or 0. */
export function settingValueOf({ evidence }: NodeSnapshot, name: SettingName): string | undefined {
  const value = evidence?.settings?.[name];
  return value === '' || value === '0' ? undefined : value;
}

export function settingEvidenceLine(node: NodeSnapshot, name: SettingName): EvidenceLine {
  const value = node.evidence?.settings?.[name];
  return value
    ? quotedEvidenceLine(node, `${name} ${value}`)
    : inferredEvidenceLine(node, `${name} is not set`);
}

export const isNodeHostname = (node: NodeSnapshot, name: string): boolean =>
  isNodeAtAddress(node, name, node.port) ||
  (node.pod !== undefined && isPodHost(node.pod, name)) ||
  node.evidence?.container?.hostNames?.includes(name) === true;

/** Whether a host is the node's by its container, whatever the nodes say about each other. */
export function isHostOfNode(node: NodeSnapshot, host: string): boolean {
  const { networks = [], hostNames: names = [] } = node.evidence?.container ?? {};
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
export function loopbackLeadsToNodeItself(node: NodeSnapshot, host: string): boolean {
  if (!isLocalhost(host)) return false;
  const address = host === 'localhost' ? '127.0.0.1' : host;
  const nodeHost = hostOf(node) ?? '';
  if (node.container && node.container.networkName !== 'host')
    return !isLoopback(nodeHost) || [nodeHost, '127.0.0.1', '::1'].includes(address);
  const bindAddresses = boundAddresses(node);
  if (bindAddresses.length === 0) return !isLoopback(nodeHost) || nodeHost === address;
  return bindAddresses.includes(address) || bindAddresses.includes(address.includes(':') ? '::' : '0.0.0.0');
}

/** Whether two nodes are known to mean different things by 127.0.0.1. */
export const haveSeparateLoopbacks = (a: NodeSnapshot, b: NodeSnapshot): boolean =>
  a.container?.ip !== b.container?.ip &&
  [a, b].every(({ container }) => container?.ip && !isLoopback(container.ip));

export const tlsDirectiveOf = ({ kind }: NodeLink): SettingName =>
  kind === 'bus' || kind === 'redirection' ? 'tls-cluster' : 'tls-replication';

/** Undefined if the node's settings are unknown. */
export const usesTlsForLink = (node: NodeSnapshot, link: NodeLink): boolean | undefined =>
  node.evidence?.settings && settingValueOf(node, tlsDirectiveOf(link)) === 'yes';

export interface LinkListener {
  readonly port: number;
  readonly isTls: boolean;
  readonly directive: SettingName;
}

/** Where the target of a link accepts connections of that kind; empty if that is unknown. */
export function linkTargetListenersOf(link: NodeLink): LinkListener[] {
  const { kind, to } = link;
  const settings = to.evidence?.settings;
  if (!settings) return [];
  const tlsPort = Number(settings['tls-port'] ?? 0);
  // A file need not mention the default port.
  const defaultPort = to.intendedRole === 'sentinel' ? 26_379 : 6379;
  const port = Number(settings.port ?? (to.port === tlsPort ? defaultPort : to.port));
  if (kind === 'bus') {
    const isTls = usesTlsForLink(to, link) === true;
    const busPort = Number(
      settingValueOf(to, 'cluster-port') ?? (isTls ? tlsPort : port) + CLUSTER_BUS_PORT_OFFSET,
    );
    return [{ port: busPort, isTls, directive: 'cluster-port' }];
  }
  const listeners: LinkListener[] = [
    { port, isTls: false, directive: 'port' },
    { port: tlsPort, isTls: true, directive: 'tls-port' },
  ];
  return listeners.filter((listener) => listener.port > 0);
}

export interface AnnouncedSetting {
  readonly directive: SettingName;
  readonly value: string;
}

/** The host and port that the target of a link tells the other end to use instead of its own. */
export function linkAnnouncementOf(link: NodeLink): {
  host?: AnnouncedSetting | undefined;
  port?: AnnouncedSetting | undefined;
} {
  const { kind, from, to } = link;
  const firstSetDirective = (...directives: SettingName[]): AnnouncedSetting | undefined =>
    directives
      .map((directive) => ({ directive, value: settingValueOf(to, directive) ?? '' }))
      .find((a) => a.value);
  const clientPort = (): AnnouncedSetting | undefined =>
    (usesTlsForLink(to, link) ? firstSetDirective('cluster-announce-tls-port') : undefined) ??
    firstSetDirective('cluster-announce-port');
  switch (kind) {
    case 'replication':
      return settingValueOf(to, 'cluster-enabled') === 'yes'
        ? { host: firstSetDirective('cluster-announce-ip'), port: clientPort() }
        : {};
    case 'monitoring':
      return observedRole(to) === 'master'
        ? {}
        : {
            host: firstSetDirective('replica-announce-ip'),
            port: firstSetDirective('replica-announce-port'),
          };
    case 'voting':
      return {
        host: firstSetDirective('sentinel announce-ip'),
        port: firstSetDirective('sentinel announce-port'),
      };
    case 'bus':
      return {
        host: firstSetDirective('cluster-announce-ip'),
        port: firstSetDirective('cluster-announce-bus-port'),
      };
    case 'redirection':
      return {
        host:
          settingValueOf(from, 'cluster-preferred-endpoint-type') === 'hostname'
            ? firstSetDirective('cluster-announce-hostname')
            : firstSetDirective('cluster-announce-client-ipv4', 'cluster-announce-ip'),
        port:
          firstSetDirective(`cluster-announce-client-${usesTlsForLink(to, link) ? 'tls-port' : 'port'}`) ??
          clientPort(),
      };
  }
}

/** The addresses of `bind`, without the dash that marks one as optional. Empty if it has a host name, or is unknown. */
export function boundAddresses(node: NodeSnapshot): string[] {
  const wildcards: Readonly<Record<string, string>> = { '*': '0.0.0.0', '::*': '::' };
  const addresses = (settingValueOf(node, 'bind') ?? '')
    .split(' ')
    .map((address) => address.replace(/^-/, ''));
  if (!addresses.every((address) => address === '*' || isIpAddress(address))) return [];
  return addresses.map((address) => wildcards[address] ?? address);
}
