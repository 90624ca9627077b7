// The replicas and sentinels that sentinels list as down, and that are none of the nodes here.

import { isAddress } from '../../../core/model/addresses/addresses';
import { isDown, peerReportsIn } from '../../../core/model/answers/peer-reports';
import { someNames } from '../../../core/model/node-names';
import { mayBeOutOfSight } from '../../../core/model/rules/address-place';
import type { Repair } from '../../../core/model/rules/remedy';
import { type EvidenceLine, evidenceLine, observation, wakeNodes } from '../../../core/model/rules/rule';
import type {
  SentinelEntry,
  SentinelPeer,
  SentinelView,
  TopologySnapshot,
} from '../../../core/model/snapshot';
import { isListed } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import { isAt, sentinelNodes } from '../../../core/model/topology';
import { lacksContext, mayBeOurs } from '../../../topologies/create/placement';
import { resetCommand } from '../../../topologies/failover/sentinel-reset';
import type { Unreached } from '../../links/check-link';
import { defineRule, type Found, foundOnce } from '../define-rule';
import { idsOfSentinels, type MonitoringSentinel, opinionsIn } from './sentinel-views';

/** Whether the peer that a sentinel considers down may still have a container or a pod. Then it is not stale, only down. */
function exists(peer: SentinelEntry, topology: TopologySnapshot): boolean {
  const { ip, port, runId } = peer;
  const { nodes, absentMachines = [] } = topology;
  if (absentMachines.some(({ name }) => !lacksContext(topology, name) || mayBeOurs(topology, peer)))
    return true;
  return nodes.some((n) => {
    if (!isListed(n)) return isAt(n, ip, port) && n.answer.kind === 'notAsked' && n.answer.reason === 'noPod';
    if (n.answer.kind === 'sentinel') return n.answer.myId === runId;
    if (isAt(n, ip, port)) return true;
    if (n.answer.kind === 'data') return n.answer.server.runId === runId;
    return n.port === port && n.container?.ip === undefined;
  });
}

/** Three periods of the hello message. ms */
const HEARD_MS = 6000;

/** A sentinel that has died sent its last hello before its last reply, or up to a second after it. */
const keepsGreeting = ({ lastHelloMs, lastReplyMs = 0 }: SentinelPeer): boolean =>
  lastHelloMs < HEARD_MS && lastReplyMs - lastHelloMs > HEARD_MS / 2;

export type Peers = 'replicas' | 'otherSentinels';

/** What shows that a peer is running, although the sentinel cannot reach it. */
function signOfLife(
  peer: SentinelEntry,
  view: SentinelView,
  { nodes }: TopologySnapshot,
): string | undefined {
  if (view.otherSentinels.some((other) => other === peer && keepsGreeting(other)))
    return 'its hello messages arrive through the master';
  const master = nodes.find(
    ({ answer }) =>
      answer.kind === 'data' &&
      peerReportsIn(answer).some(({ ip, port, isUp }) => isUp && ip === peer.ip && port === peer.port),
  );
  return master && `it is connected to ${master.name}`;
}

interface SilentPeer {
  readonly key: string;
  readonly peer: SentinelEntry;
  readonly by: MonitoringSentinel[];
  signOfLife: string | undefined;
}

function silentPeers(snapshot: TopologySnapshot, peers: Peers): SilentPeer[] {
  const found = new Map<string, SilentPeer>();
  for (const sentinel of opinionsIn(snapshot)) {
    for (const peer of sentinel.view[peers]) {
      if (!isDown(peer.flags) || exists(peer, snapshot)) continue;
      // A sentinel that has restarted since knows only the address.
      const alike = opinionsIn(snapshot)
        .flatMap(({ view }): readonly SentinelEntry[] => view[peers])
        .find(({ ip, port, runId }) => ip === peer.ip && port === peer.port && runId !== '');
      const key = `${peer.ip}:${peer.port} ${peer.runId || (alike?.runId ?? '')}`;
      const entry = found.get(key) ?? { key, peer, by: [], signOfLife: undefined };
      entry.by.push(sentinel);
      entry.signOfLife ??= signOfLife(peer, sentinel.view, snapshot);
      found.set(key, entry);
    }
  }
  return [...found.values()];
}

const addressOf = ({ peer }: SilentPeer): string => `${peer.ip}:${peer.port}`;

const addressesOf = (peers: readonly SilentPeer[]): string =>
  someNames(peers.map((one) => ({ name: addressOf(one) })));

const listersOf = (peers: readonly SilentPeer[]): MonitoringSentinel[] => [
  ...new Set(peers.flatMap(({ by }) => by)),
];

const listings = (peers: readonly SilentPeer[]): EvidenceLine[] =>
  peers.flatMap((one) =>
    one.by.map(({ node }) => evidenceLine(node, `${addressOf(one)} ${one.peer.flags.join(',')}`)),
  );

/**
 * Those that are running. A reset would not help: the sentinels would learn the same address again within seconds.
 * @param known the nodes here that sentinels do not reach, whose settings say more
 */
export function runningButUnreached(
  snapshot: TopologySnapshot,
  peers: Peers,
  known: readonly Unreached[],
): Omit<Found, 'why'> | [] {
  const dialed = known.flatMap(({ links }) => links.flatMap((link) => link.dialed ?? []));
  const running = silentPeers(snapshot, peers).filter(
    ({ peer, signOfLife }) =>
      signOfLife !== undefined && !dialed.some(({ host, port }) => host === peer.ip && port === peer.port),
  );
  const [first] = running;
  const [lister] = first?.by ?? [];
  if (!first || !lister) return [];
  const isSentinel = peers === 'otherSentinels';
  const settings = isSentinel
    ? ['sentinel announce-ip', 'sentinel announce-port']
    : ['replica-announce-ip', 'replica-announce-port'];
  return {
    about: first.key,
    what: isSentinel
      ? text(
          'The sentinel at {0} is running, but the others cannot reach it at that address',
          addressesOf(running),
        )
      : text(
          'The replica at {0} is running, but the sentinels cannot reach it at that address',
          addressesOf(running),
        ),
    nodes: idsOfSentinels(listersOf(running)),
    evidence: [observation(lister.node, `${addressOf(first)}: ${first.signOfLife}`), ...listings(running)],
    remedy: text(
      'Each machine must be able to reach that address. In every such container, publish the port, and set “{0}” to the address of its machine and “{1}” to the published port, or use the host’s network. Check that no firewall blocks the port. Then send “{2}” to one sentinel at a time.',
      ...settings,
      resetCommand(lister.view.masterName).join(' '),
    ),
    explains: [isSentinel ? 'no-quorum' : 'no-candidate'],
  };
}

function stale(
  snapshot: TopologySnapshot,
  peers: Peers,
  words: { what: (address: string) => Text; why: Text },
): Found[] {
  const silent = silentPeers(snapshot, peers).filter(({ signOfLife }) => signOfLife === undefined);
  return foundOnce(silent, (all) => {
    const by = listersOf(all);
    const masterName = by[0]?.view.masterName ?? '';
    const reset: Repair = { kind: 'resetSentinels', sentinels: idsOfSentinels(by), masterName };
    const isOutOfSight = all.some(({ peer }) => mayBeOutOfSight(peer.ip, snapshot));
    const hasName = by[0]?.node.pod && all.some(({ peer }) => !isAddress(peer.ip));
    return {
      about: all[0].key,
      what: isOutOfSight
        ? text('Sentinels cannot reach {0}, and no container here has that address', addressesOf(all))
        : words.what(addressesOf(all)),
      why: words.why,
      nodes: idsOfSentinels(by),
      evidence: listings(all),
      remedy: isOutOfSight
        ? text(
            'Check on its machine that it is running, and can be reached at that address. If you have removed it for good, send “{0}” to one sentinel at a time.',
            resetCommand(masterName).join(' '),
          )
        : reset,
      ...(isOutOfSight && { withheld: reset }),
      // Each failed lookup of its name blocks a sentinel.
      explains: [hasName && { rules: ['tilt'], on: idsOfSentinels(by) }],
    };
  });
}

export const staleSentinels = defineRule({
  id: 'stale-sentinels',
  needs: ['members'],
  uses: ['container'],
  summary: 'Sentinels count a sentinel that is silent, and that no container or pod has',
  severities: ['error', 'info'],
  repairs: ['resetSentinels'],
  afterMs: 30_000,
  find: (snapshot) =>
    stale(snapshot, 'otherSentinels', {
      what: (address) => text('Sentinels count a sentinel that does not exist: {0}', address),
      why: text(
        'A failover needs a majority of all known sentinels, so each missing sentinel makes that majority harder to reach.',
      ),
    }).map((match) => ({
      ...match,
      // If the stale entries also cause `no-quorum`, this finding explains that error and takes its severity (causes.ts).
      severity: 'info',
      explains: [...(match.explains ?? []), !wakeNodes(sentinelNodes(snapshot)) && 'no-quorum'],
    })),
});

export const staleReplicas = defineRule({
  id: 'stale-replicas',
  needs: ['members'],
  uses: ['container'],
  summary: 'Sentinels list a replica that is silent, and that no container or pod has',
  severities: ['info'],
  repairs: ['resetSentinels'],
  afterMs: 30_000,
  find: (snapshot) =>
    stale(snapshot, 'replicas', {
      what: (address) => text('Sentinels list a replica that does not exist: {0}', address),
      why: text(
        'The sentinels keep trying to connect to that address. If another server gets the address, they will make it a replica of this master.',
      ),
    }),
});
