import { isLoopback } from '../../../core/model/addresses/addresses';
import { peersById } from '../../../core/model/cluster-facts';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { usesTls } from '../../../core/model/topology';
import { REWRITE, type RedisCommand } from '../../../topologies/failover/failover-plan';
import { BUS_OFFSET, setting } from '../../links/ends';
import { type Clustered, clusteredIn, wrongAnnouncement } from './cluster';
import { contestedKeys, meet } from './meet';
import { noRepair, type Planned, plan, type RepairOf } from './repair-plan';
import { type CommandStep, NO_FILE } from './repair-step';
import { type Condition, waitAtEnd } from './step-condition';

/** Nodes announce a change in their next ping, which takes at most a node timeout. ms */
const ANNOUNCED_MS = 30_000;

/**
 * Corrects the address of nodes that announce one at which they cannot be reached. On the shared network, removing the
 * settings is enough, because nodes then announce their own address. Otherwise they announce their published port.
 */
export function planCorrectAnnouncement(
  repair: RepairOf<'correctAnnouncement'>,
  snapshot: TopologySnapshot,
): Planned {
  const wrong = clusteredIn(snapshot).filter(
    (n) => repair.nodes.includes(n.node.id) && wrongAnnouncement(n, snapshot),
  );
  if (wrong.length === 0)
    return noRepair(text('These nodes already announce addresses at which they can be reached.'));
  const changes = wrong.map((n) => correction(n, usesTls(snapshot)));
  // Two nodes that each have a wrong address for the other exchange no pings, so neither would hear of the change.
  const meetings = wrong.flatMap((host, i) => {
    const guests = wrong.slice(i + 1).filter(({ self }) => peersById(host.view).has(self.id));
    return guests.length > 0 ? meet(host, guests) : [];
  });
  const outward = wrong.filter(announcesPublishedPort).map(({ node }) => node.name);
  const remark = text(
    'Clients outside the container network are now redirected to the container addresses of {0}. If they need the published ports, set cluster-announce-ip to the present address of the host in your files.',
    outward.join(', '),
  );
  const remarks = outward.length > 0 ? [remark] : [];
  return {
    ...plan(repair, waitAtEnd([...changes, ...meetings], noneListedAsBefore(wrong)), remarks),
    remarks,
    // They could not connect before either.
    routine: remarks,
    overwrites: contestedKeys(wrong),
  };
}

/** Whether a node's announcement is meant for clients on other machines. */
export const announcesPublishedPort = ({ node, self }: Pick<Clustered, 'node' | 'self'>): boolean =>
  !isLoopback(self.ip) && self.ip !== node.container?.ip && self.port === node.container?.publishedPort;

const correction = (n: Clustered, tls: boolean): CommandStep => ({
  kind: 'command',
  what: text('{0} no longer announces {1}', n.node.name, `${n.self.ip}:${n.self.port}`),
  node: n.place,
  commands: [
    ...rightAnnouncement(n, tls).map(([name, value]): RedisCommand => ['CONFIG', 'SET', name, value]),
    // Mapped ports, and what a Compose project announces, have to stay in the owner's file. Only the address is outdated.
    ...(announcesPublishedPort(n) && (n.self.port !== n.node.port || n.node.container?.service)
      ? []
      : [REWRITE]),
  ],
  forgives: NO_FILE,
});

const noneListedAsBefore = (wrong: readonly Clustered[]): Condition => ({
  what: text('All nodes know the correct address of {0}', wrong.map(({ node }) => node.name).join(', ')),
  withinMs: ANNOUNCED_MS,
  lacks: (now) => {
    for (const { node, view } of clusteredIn(now))
      for (const { id, ip, port } of wrong.map(({ self }) => self)) {
        const listed = peersById(view).get(id);
        if (listed?.ip === ip && listed.port === port) return `${node.name} still lists ${ip}:${port}`;
      }
    return undefined;
  },
});

function rightAnnouncement({ node, self }: Clustered, tls: boolean): [name: string, value: string][] {
  const names = Object.keys(node.evidence?.config?.announced ?? {});
  const ports = names.filter((name) => name.endsWith('port'));
  const { ip, publishedPort } = node.container ?? {};
  // Say bus port 16379 is published and announced as 17001. At the container's own IP, nothing listens on 17001.
  const bus = setting(node, 'cluster-announce-bus-port') ? ['cluster-announce-bus-port'] : [];
  if (self.ip === ip) return [...ports, ...bus].map((name) => [name, '0']);
  // Reached from outside, for example through a router: the address may be right, but the port differs there.
  if (!isLoopback(self.ip) && publishedPort !== undefined && publishedPort !== self.port) {
    const unset = tls ? 'cluster-announce-tls-port' : 'cluster-announce-port';
    return (ports.length > 0 ? ports : [unset]).map((name) => [name, String(publishedPort)]);
  }
  // A port that is the node's own does no harm, and clients need it again once the address is corrected.
  const own: Readonly<Record<string, string>> = {
    [tls ? 'cluster-announce-tls-port' : 'cluster-announce-port']: String(node.port),
    'cluster-announce-bus-port': setting(node, 'cluster-port') ?? String(node.port + BUS_OFFSET),
  };
  const announced: Readonly<Record<string, string | undefined>> = {
    'cluster-announce-bus-port': setting(node, 'cluster-announce-bus-port'),
    ...node.evidence?.config?.announced,
  };
  return [...new Set([...names, ...bus])]
    .filter((name) => own[name] === undefined || own[name] !== announced[name])
    .map((name) => [name, name.endsWith('port') ? '0' : '']);
}
