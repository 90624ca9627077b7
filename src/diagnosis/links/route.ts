// Whether a connection arrives at its target.

import { isAddress, isLocalhost, isLoopback } from '../../core/model/addresses/addresses';
import { placeOf } from '../../core/model/rules/address-place';
import { areApart, commonNetwork, HOST, networksOf, networkWords } from '../../core/model/rules/networks';
import type { RepairOrAdvice } from '../../core/model/rules/remedy';
import { adviseRestart, withRecreation } from '../../core/model/rules/restart-advice';
import { idsOf, observation } from '../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf, observedRole } from '../../core/model/topology';
import {
  type Announced,
  announcementOf,
  boundAddresses,
  haveOwnLoopbacks,
  isOwnHost,
  type Link,
  listenersOf,
  type Mismatch,
  setting,
  settingLine,
} from './ends';

const goesThroughHost = ({ dialed }: Link, snapshot: TopologySnapshot): boolean =>
  dialed !== undefined && placeOf(dialed.host, snapshot) === 'host';

export const CONNECT_NETWORKS = text(
  'Connect the containers to a common network, or fix the connection between their networks.',
);

/** @param network undefined if none is known that would do */
export const joinRemedy = (nodes: readonly NodeSnapshot[], network: string | undefined): RepairOrAdvice =>
  network === undefined ? CONNECT_NETWORKS : { kind: 'joinNetwork', nodes: idsOf(nodes), network };

export function networkMismatch(link: Link, snapshot: TopologySnapshot): Mismatch | undefined {
  const { from, to } = link;
  const { nodes } = snapshot;
  const { host } = announcementOf(link);
  // Through a published port, they need no common network.
  if (!areApart(from, to) || (host && !isOwnHost(to, host.value)) || goesThroughHost(link, snapshot))
    return undefined;
  const network = commonNetwork([to, ...nodes.filter((node) => node !== to)]);
  const outside = [from, to].filter((node) => !networksOf(node)?.includes(network ?? ''));
  return {
    aspect: 'network',
    cause: text('they share no network'),
    evidence: [from, to].map((node) => observation(node, networkWords(node))),
    remedy: joinRemedy(outside, network),
  };
}

/** Replicas and cluster nodes fall back to any source address. Sentinels do not. */
export function sourceMismatch({ from, to }: Link): Mismatch | undefined {
  // Before 7.0, which added bind-source-addr, connections come from the first address of the bind line.
  const usesBind = 'server' in from.answer && Number.parseInt(from.answer.server.version, 10) < 7;
  const source = usesBind ? boundAddresses(from)[0] : setting(from, 'bind-source-addr');
  if (from.intended !== 'sentinel' || !source || !haveOwnLoopbacks(from, to)) return undefined;
  if (source === '0.0.0.0' || source.includes(':') || isOwnHost(from, source)) return undefined;
  if (usesBind)
    return {
      aspect: 'source',
      cause: text(
        'before Redis 7, sentinels use the first address in their “bind” line for outgoing connections, and that address is {0}',
        source,
      ),
      evidence: [settingLine(from, 'bind'), observation(from, `address ${hostOf(from)}`)],
      remedy: adviseRestart(text('Put each sentinel’s own address first in its “bind” line.'), [from]),
    };
  return {
    aspect: 'source',
    cause: text(
      'bind-source-addr on {0} is set to an address that this sentinel does not have on the shared network',
      from.name,
    ),
    evidence: [settingLine(from, 'bind-source-addr'), observation(from, `address ${hostOf(from)}`)],
    remedy: adviseRestart(
      text('Remove “{0}” from the configuration of {1}.', 'bind-source-addr', from.name),
      [from],
    ),
  };
}

export function namesMismatch(link: Link): Mismatch | undefined {
  const { from, to } = link;
  const { host } = announcementOf(link);
  if (from.intended !== 'sentinel' || !from.evidence?.settings || !host || isAddress(host.value))
    return undefined;
  if (setting(from, 'sentinel resolve-hostnames') === 'yes') return undefined;
  return {
    aspect: 'names',
    cause: text('sentinels do not resolve host names by default'),
    evidence: [settingLine(to, host.directive), settingLine(from, 'sentinel resolve-hostnames')],
    remedy: text(
      'Add “sentinel resolve-hostnames yes” to the configuration file (Redis 6.2 or later), or use an IP address.',
    ),
  };
}

/** An announced address that cannot lead to the node, whatever ports are mapped. */
export function announcementMismatch(link: Link, { nodes }: TopologySnapshot): Mismatch | undefined {
  const { kind, from, to } = link;
  if (!to.container) return undefined;
  const { host, port } = announcementOf(link);
  // Clients may well be on the engine's host, and have their own idea of a name.
  const mayBeMapped =
    kind === 'redirection' && (to.container.publishedPort !== undefined || !isAddress(host?.value ?? '0'));
  if (mayBeMapped) return undefined;
  if (host && !isOwnHost(to, host.value)) {
    const isAstray = isLocalhost(host.value)
      ? haveOwnLoopbacks(from, to)
      : nodes.some((node) => node.container && isOwnHost(node, host.value));
    return isAstray ? wronglyAnnounced(link, [host], true) : undefined;
  }
  const isHeard = listenersOf(link).some((listener) => String(listener.port) === port?.value);
  return port && !isHeard ? wronglyAnnounced(link, [port], true) : undefined;
}

/** The setting with which the target of a link can tell the other end another port. */
const PORT_ANNOUNCEMENTS: Partial<Record<Link['kind'], string>> = {
  monitoring: 'replica-announce-port',
  voting: 'sentinel announce-port',
  bus: 'cluster-announce-bus-port',
};

/** An address of the machine leads to a container only by a port that is published there. */
export function publicationMismatch(link: Link, snapshot: TopologySnapshot): Mismatch | undefined {
  const { kind, to, dialed } = link;
  const { ports, networkOwner } = to.evidence?.container ?? {};
  const listeners = listenersOf(link);
  const hasOwnPorts = networkOwner === undefined && networksOf(to)?.includes(HOST) === false;
  if (!dialed || !ports || !listeners[0] || !hasOwnPorts || !goesThroughHost(link, snapshot))
    return undefined;
  const published = ports.filter(({ inside }) => listeners.some(({ port }) => port === inside));
  const there = published.filter(({ outside }) => outside === dialed.port);
  // Docker Desktop's name for the host leads to its loopback address too.
  if (there.some(({ on }) => !isLoopback(on) || !isAddress(dialed.host))) return undefined;
  const inside = listeners[0].port;
  const outside = published.find(({ on }) => !isLoopback(on))?.outside;
  const directive =
    observedRole(to) === 'master' && kind === 'monitoring' ? undefined : PORT_ANNOUNCEMENTS[kind];
  const address = `${dialed.host}:${dialed.port}`;
  const publishedAs = published.map(({ on, outside }) => `${on || '0.0.0.0'}:${outside}`).join(', ');
  return {
    aspect: 'publication',
    cause:
      outside === undefined
        ? text(
            'it is looked for at {0}, an address of this machine, where its port {1} is not published',
            address,
            inside,
          )
        : text(
            'it is looked for at {0}, an address of this machine, but its port is published as {1}',
            address,
            outside,
          ),
    evidence: [observation(to, `port ${inside} is published as ${publishedAs || 'none'}`)],
    remedy:
      outside !== undefined && directive
        ? adviseRestart(text('Set “{0}” on {1}.', `${directive} ${outside}`, to.name), [to])
        : withRecreation(
            text('Publish the port of {0} with “{1}”.', to.name, `-p ${dialed.port}:${inside}`),
            [to],
          ),
  };
}

/** An announced host that we know nothing about. It may be a router's, so it is blamed only if nothing else is. */
export function foreignAnnouncement(link: Link): Mismatch | undefined {
  const { host, port } = announcementOf(link);
  if (!host || isOwnHost(link.to, host.value)) return undefined;
  // A sentinel does not list a node whose name it cannot resolve.
  const isTried = link.dialed !== undefined || (link.from.intended === 'sentinel' && !isAddress(host.value));
  return isTried ? wronglyAnnounced(link, port ? [host, port] : [host], false) : undefined;
}

function wronglyAnnounced(link: Link, wrong: readonly Announced[], isCertain: boolean): Mismatch {
  const { from, to } = link;
  const { host, port } = announcementOf(link);
  const own = hostOf(to) ?? '127.0.0.1';
  const ownPort = listenersOf(link)[0]?.port ?? to.port;
  const directives = wrong.map(({ directive }) => directive).join(', ');
  const unset = wrong.map(({ directive }) => [directive, directive.endsWith('port') ? '0' : '']);
  return {
    aspect: 'announcement',
    cause: text(
      'it announces the address {0} ({1})',
      `${host?.value ?? own}:${port?.value ?? ownPort}`,
      directives,
    ),
    evidence: [
      ...wrong.map(({ directive }) => settingLine(to, directive)),
      observation(to, `listens at ${own}:${ownPort}`),
    ],
    // Cluster nodes pass a change on at once. Sentinels would keep the old address.
    remedy:
      isCertain && from.intended !== 'sentinel'
        ? { kind: 'setConfig', nodes: [to.id], settings: Object.fromEntries(unset) }
        : text(
            'Remove {0} from the configuration of {1}, or announce an address at which the other nodes can reach this node.',
            directives,
            to.name,
          ),
  };
}

export function portMismatch(link: Link): Mismatch | undefined {
  const { to, dialed } = link;
  const listeners = listenersOf(link);
  if (!dialed?.port || !to.container || !isOwnHost(to, dialed.host)) return undefined;
  if (listeners.length === 0 || listeners.some(({ port }) => port === dialed.port)) return undefined;
  const ports = listeners.map(({ directive, port }) => `${directive} ${port}`).join(', ');
  return {
    aspect: 'port',
    cause: text('it is expected to listen on port {0}, but is configured with {1}', dialed.port, ports),
    evidence: listeners.map(({ directive }) => settingLine(to, directive)),
    remedy: text(
      'Set {0} back to the expected port, or reconfigure the other nodes to use its new port.',
      to.name,
    ),
  };
}

export function bindMismatch({ from, to, dialed }: Link): Mismatch | undefined {
  const bound = boundAddresses(to);
  // Docker's names stand for IPv4 addresses unless a network has opted in to IPv6.
  const host = dialed && isAddress(dialed.host) ? dialed.host : hostOf(to);
  if (bound.length === 0 || !host || !isAddress(host)) return undefined;
  const isV6 = host.includes(':');
  // Many bind lines have ::1 as their only IPv6 address, which is of no use to another machine.
  const family = bound.filter(
    (address) => address.includes(':') === isV6 && (address !== '::1' || isLocalhost(host)),
  );
  const common = (to.evidence?.container?.networks ?? []).filter(({ name }) =>
    networksOf(from)?.includes(name),
  );
  const usable = ['0.0.0.0', dialed?.host, ...common.map(({ address }) => address)];
  const isElsewhere =
    !isV6 &&
    common.length > 0 &&
    haveOwnLoopbacks(from, to) &&
    !family.some((address) => usable.includes(address));
  if (family.length > 0 && !isElsewhere) return undefined;
  const line = setting(to, 'bind') ?? '';
  return {
    aspect: 'bind',
    cause:
      family.length === 0
        ? text('{0} does not listen on {1} (bind {2})', to.name, isV6 ? 'IPv6' : 'IPv4', line)
        : text('{0} does not listen on the shared network (bind {1})', to.name, line),
    evidence: [settingLine(to, 'bind')],
    remedy: adviseRestart(
      text('Add {0} to the bind line of {1}.', (!isV6 && common[0]?.address) || host, to.name),
      [to],
    ),
  };
}
