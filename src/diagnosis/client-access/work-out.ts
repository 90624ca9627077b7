/** Follows a client in a place from which we cannot connect: does each address that it is told lead to the server meant? */

import {
  isAddress,
  isBoundLocally,
  isHostAlias,
  isLocalhost,
  isLoopback,
} from '../../core/model/addresses/addresses';
import { hostPort } from '../../core/model/connection-info';
import { someNames } from '../../core/model/node-names';
import type { ClientPlace, Verdict } from '../../core/model/observed/client-access';
import { placeOf } from '../../core/model/rules/address-place';
import { HOST } from '../../core/model/rules/networks';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { isOwnHost, setting } from '../links/ends';
import { isProtected } from '../links/handshake';
import { ADMIT_OTHERS } from './access-cure';
import {
  type ClientWalk,
  firstNodes,
  isRunning,
  outvoted,
  type Redirection,
  sentTo,
  staleWord,
} from './client-route';
import { DEFAULT_BRIDGE, publishedBy } from './host-ports';

type Untried = Exclude<ClientPlace, 'host'>;

export interface Judgment extends Omit<Verdict, 'isTried'> {
  /** Whether other announcements or published ports would help. */
  readonly isCurable?: boolean;
  /** Set if its cure publishes ports, which serves other machines too. */
  readonly isForOthers?: boolean;
}

export const unknown = (reason: Text): Judgment => ({ answer: 'unknown', reason });

const yesBut = (reason: Text): Judgment => ({ answer: 'yes', reason });

/** Why an address does not lead to its server, or may not. */
interface Obstacle {
  readonly isSure: boolean;
  /** Begins with the address. */
  readonly what: Text;
}

/** The host on Docker's default bridge, which containers of all networks can reach. */
const DEFAULT_GATEWAY = '172.17.0.1';

const isOnHostNetwork = ({ container }: NodeSnapshot): boolean => container?.networkName === HOST;

/** The built-in engine runs its servers as processes, each on a loopback address of its own. */
const isProcess = ({ container }: NodeSnapshot): boolean =>
  container?.networkName !== HOST && !container?.sharedNetwork && isLoopback(container?.ip ?? '');

/** Why a server admits nobody from beyond its own loopback address. */
export function barrierOf(node: NodeSnapshot): Text | undefined {
  if (isBoundLocally((setting(node, 'bind') ?? '').split(' ')))
    return text('{0} is bound to its loopback address', node.name);
  return isProtected(node) ? text('{0} is in protected mode, without a password', node.name) : undefined;
}

/** Whether a container gets to a node only by sharing the host's network. Otherwise it is taken to have its own. */
const needsHostNetwork = (from: Untried, node: NodeSnapshot): boolean =>
  from === 'container' && isOnHostNetwork(node) && barrierOf(node) !== undefined;

/** The ports of a node's container at which its server answers clients. */
const ownPorts = (node: NodeSnapshot): number[] => [
  node.port,
  ...(['port', 'tls-port'] as const).map((name) => Number(setting(node, name))),
];

/** The ports of the Docker host that lead to a node, for more than its own programs. */
const openPorts = (node: NodeSnapshot): number[] =>
  isOnHostNetwork(node)
    ? ownPorts(node)
    : publishedBy(node)
        .filter(({ inside, on }) => ownPorts(node).includes(inside) && !isLoopback(on))
        .map(({ outside }) => outside);

function obstacleAt(
  from: Untried,
  { place, node, isRelative }: Redirection,
  walk: ClientWalk,
  topology: TopologySnapshot,
): Obstacle | undefined {
  const { host, port } = place;
  const address = isRelative ? text('port {0}', port) : hostPort(place);
  const no = (what: Text): Obstacle => ({ isSure: true, what });
  const open = { isSure: false, what: text('{0}, which may not lead to that server from there', address) };
  const isBeside = node !== undefined && needsHostNetwork(from, node);
  const wrongPort = no(text('{0}, where {1} does not listen', address, node?.name ?? ''));
  const inside = (): Obstacle | undefined => (node && ownPorts(node).includes(port) ? undefined : wrongPort);
  const where = isRelative ? 'host' : placeOf(host, topology);
  if (where === 'loopback') return isBeside ? inside() : no(text('{0}, its own loopback address', address));
  const barrier = node && !isBeside && barrierOf(node);
  if (barrier) return no(text('{0}, but {1}', address, barrier));
  const isReached = walk.redirections.some(
    (one) => one.outcome === 'reached' && hostPort(one.place) === hostPort(place),
  );
  if (!node?.container) return isReached && isAddress(host) ? undefined : open;
  if (isRelative && from === 'container') return inside();
  if (where === 'container' && !isOnHostNetwork(node)) {
    if (from === 'remote') return no(text('{0}, which exists only inside Docker', address));
    // A proxy in another container may lead to it.
    if (!isOwnHost(node, host)) return isReached ? undefined : open;
    const isNameless = !isAddress(host) && node.container.networkName === DEFAULT_BRIDGE;
    return isNameless ? no(text('{0}, but the default bridge resolves no names', address)) : inside();
  }
  const isAlias = !isRelative && isHostAlias(host);
  const isGateway =
    host === DEFAULT_GATEWAY || topology.nodes.some(({ container }) => container?.gateways?.includes(host));
  if (from === 'remote' && (isAlias || isGateway))
    return no(text('{0}, which exists only inside Docker', address));
  const isOpen = openPorts(node).includes(port);
  // Docker Desktop also leads this name to ports that are published on the loopback address.
  if (isAlias && (isOpen || node.container.publishedPort === port))
    return {
      isSure: false,
      what: text('{0}, a name that containers know only with Docker Desktop or --add-host', address),
    };
  if (!isOpen && where === 'host' && (isRelative || !isReached))
    return no(text('{0}, but {1} is not published there', address, node.name));
  return isRelative || (isAddress(host) && (isReached || where === 'host')) ? undefined : open;
}

/** Where a client begins, or why it cannot. */
function atEntry(from: Untried, first: readonly NodeSnapshot[], topology: TopologySnapshot): Judgment {
  const shut = (reason: Text, isCurable: boolean): Judgment => ({
    answer: 'no',
    reason,
    isCurable,
    isIntended: true,
  });
  const isInside = (node: NodeSnapshot): boolean => needsHostNetwork(from, node);
  if (first.every(isProcess))
    return shut(text('the servers are processes on loopback addresses of this machine'), false);
  const admitting = first.filter((node) => isInside(node) || !barrierOf(node));
  const [barrier] = first.flatMap((node) => barrierOf(node) ?? []);
  if (admitting.length === 0 && barrier) return { ...shut(barrier, false), cure: ADMIT_OTHERS };
  if (topology.origin === 'address') return unknown(text('run “status” with the address there to find out'));
  const node = admitting.find((one) => from === 'container' || openPorts(one).length > 0);
  if (!node?.container) {
    const on = admitting.map(({ container }) => container?.publishedOn).find((one) => isLoopback(one ?? ''));
    return shut(
      on
        ? text('the ports are published on {0} only', on)
        : text('no port of {0} is published', someNames(admitting)),
      true,
    );
  }
  if (from === 'remote')
    return unknown(
      text('port {0} of the Docker host works, unless a firewall blocks it', openPorts(node)[0] ?? ''),
    );
  if (isInside(node)) return yesBut(text('only with {0}', '--network host'));
  if (isOnHostNetwork(node))
    return yesBut(text('only at an address of this machine, or with {0}', '--network host'));
  const { name, ip = '', networkName = '', sharedNetwork } = node.container;
  if (networkName === DEFAULT_BRIDGE)
    return yesBut(
      text('only at addresses such as {0}, as the default bridge resolves no names', `${ip}:${node.port}`),
    );
  const seed = `${sharedNetwork?.holder ?? name}:${node.port}`;
  return {
    answer: 'yes',
    way: sharedNetwork ? text('at {0}', seed) : text('at {0} on the network {1}', seed, networkName),
  };
}

/** @param down why no client works now, wherever it is */
export function workOut(
  from: Untried,
  walk: ClientWalk,
  topology: TopologySnapshot,
  down: Text | undefined,
): Judgment {
  const first = firstNodes(walk, topology).filter(
    (node) => 'server' in node.answer && (node.container || topology.origin === 'address'),
  );
  if (first.length === 0) return unknown(text('no server to begin at is responding'));
  const entry = atEntry(from, first, topology);
  if (entry.answer === 'no') return entry;
  if (down) return unknown(down);
  const obstacles = new Map(walk.told.map((stop) => [stop, obstacleAt(from, stop, walk, topology)]));
  const stale = walk.told.filter(
    (stop) => obstacles.get(stop) && outvoted(stop, walk.told, (other) => !obstacles.get(other)),
  );
  const met = walk.told.flatMap((stop) => {
    const obstacle = obstacles.get(stop);
    return obstacle && !stale.includes(stop) && isRunning(stop.node, topology)
      ? { ...stop, ...obstacle }
      : [];
  });
  const failed = met.find(({ role, isSure }) => role === 'master' && isSure);
  if (failed)
    return {
      answer: 'no',
      reason: sentTo(topology, failed.what),
      ...(failed.node && barrierOf(failed.node) ? { cure: ADMIT_OTHERS } : { isCurable: true }),
      // Servers that the user reaches at a loopback address, and that name no other, are a setup for one machine.
      isIntended: topology.origin === 'address' && walk.entries.every(({ place }) => isLocalhost(place.host)),
    };
  if (topology.origin === 'address') return entry;
  const unsure = met.find(({ role }) => role === 'master');
  if (unsure) return { answer: 'unknown', reason: sentTo(topology, unsure.what), isCurable: true };
  if (stale[0]) return { answer: entry.answer, reason: staleWord(stale[0]) };
  const replica = met.find(({ isSure }) => isSure);
  if (!replica) return entry;
  return {
    answer: entry.answer,
    reason: text('for reads or after a failover it may be sent to {0}', replica.what),
    isCurable: true,
  };
}
