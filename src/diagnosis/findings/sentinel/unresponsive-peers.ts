// The replicas and sentinels that sentinels list as down, and that are none of the nodes here.

import { isIpAddress } from '../../../core/model/addresses/addresses';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { hasDownFlag, peerReportsIn } from '../../../core/model/poll-results/peer-reports';
import { mayRunOutsideEngine } from '../../../core/model/rules/address-kind';
import type { Repair } from '../../../core/model/rules/remedy';
import {
  type EvidenceLine,
  inferredEvidenceLine,
  quotedEvidenceLine,
  remedyForDownNodes,
} from '../../../core/model/rules/rule';
import type {
  SentinelEntry,
  SentinelPeer,
  SentinelView,
  TopologySnapshot,
} from '../../../core/model/snapshot';
import { hasContainerOrPod } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import { isNodeAtAddress, sentinelNodes } from '../../../core/model/topology';
import { lacksDockerContext, mayBeCreatedNode } from '../../../topologies/create/unlisted-machines';
import { sentinelResetCommand } from '../../../topologies/failover/sentinel-reset';
import type { UnreachedNode } from '../../links/check-link';
import { combineIntoOneMatch, defineRule, type RuleMatchDraft } from '../define-rule';
import { idsOfSentinels, type MonitoringSentinel, monitoringSentinelsIn } from './sentinel-views';

/** Whether the peer that a sentinel considers down may still have a container or a pod. Then it is not stale, only down. */
function mayStillExist(peer: SentinelEntry, topology: TopologySnapshot): boolean {
  const { ip, port, runId } = peer;
  const { nodes, unreachableMachines: absentMachines = [] } = topology;
  if (
    absentMachines.some(({ name }) => !lacksDockerContext(topology, name) || mayBeCreatedNode(topology, peer))
  )
    return true;
  return nodes.some((n) => {
    if (!hasContainerOrPod(n))
      return (
        isNodeAtAddress(n, ip, port) && n.pollResult.kind === 'notAsked' && n.pollResult.reason === 'noPod'
      );
    if (n.pollResult.kind === 'sentinel') return n.pollResult.myId === runId;
    if (isNodeAtAddress(n, ip, port)) return true;
    if (n.pollResult.kind === 'data') return n.pollResult.server.runId === runId;
    return n.port === port && n.container?.ip === undefined;
  });
}

/** Three periods of the hello message. */
const MAX_HELLO_AGE_MS = 6000;

/** A sentinel that has died sent its last hello before its last reply, or up to a second after it. */
const keepsSendingHellos = ({
  msSinceLastHello: lastHelloMs,
  msSinceLastReply: lastReplyMs = 0,
}: SentinelPeer): boolean =>
  lastHelloMs < MAX_HELLO_AGE_MS && lastReplyMs - lastHelloMs > MAX_HELLO_AGE_MS / 2;

export type SentinelPeerList = 'replicas' | 'otherSentinels';

/** Describes the evidence that a peer is running, although the sentinel cannot reach it. */
function findSignOfLife(
  peer: SentinelEntry,
  view: SentinelView,
  { nodes }: TopologySnapshot,
): string | undefined {
  if (view.otherSentinels.some((other) => other === peer && keepsSendingHellos(other)))
    return 'its hello messages arrive through the master';
  const master = nodes.find(
    ({ pollResult }) =>
      pollResult.kind === 'data' &&
      peerReportsIn(pollResult).some(({ ip, port, isUp }) => isUp && ip === peer.ip && port === peer.port),
  );
  return master && `it is connected to ${master.name}`;
}

interface UnresponsivePeer {
  readonly key: string;
  readonly peer: SentinelEntry;
  readonly listedBy: MonitoringSentinel[];
  signOfLife: string | undefined;
}

function findUnresponsivePeers(snapshot: TopologySnapshot, peerList: SentinelPeerList): UnresponsivePeer[] {
  const peersByKey = new Map<string, UnresponsivePeer>();
  for (const sentinel of monitoringSentinelsIn(snapshot)) {
    for (const peer of sentinel.view[peerList]) {
      if (!hasDownFlag(peer.flags) || mayStillExist(peer, snapshot)) continue;
      // A sentinel that has restarted since knows only the address.
      const entryWithRunId = monitoringSentinelsIn(snapshot)
        .flatMap(({ view }): readonly SentinelEntry[] => view[peerList])
        .find(({ ip, port, runId }) => ip === peer.ip && port === peer.port && runId !== '');
      const key = `${peer.ip}:${peer.port} ${peer.runId || (entryWithRunId?.runId ?? '')}`;
      const entry = peersByKey.get(key) ?? { key, peer, listedBy: [], signOfLife: undefined };
      entry.listedBy.push(sentinel);
      entry.signOfLife ??= findSignOfLife(peer, sentinel.view, snapshot);
      peersByKey.set(key, entry);
    }
  }
  return [...peersByKey.values()];
}

const addressOf = ({ peer }: UnresponsivePeer): string => `${peer.ip}:${peer.port}`;

const addressesOf = (peers: readonly UnresponsivePeer[]): string =>
  joinFirstThreeNames(peers.map((one) => ({ name: addressOf(one) })));

const sentinelsListing = (peers: readonly UnresponsivePeer[]): MonitoringSentinel[] => [
  ...new Set(peers.flatMap(({ listedBy }) => listedBy)),
];

const listingLines = (peers: readonly UnresponsivePeer[]): EvidenceLine[] =>
  peers.flatMap((one) =>
    one.listedBy.map(({ node }) => quotedEvidenceLine(node, `${addressOf(one)} ${one.peer.flags.join(',')}`)),
  );

/**
 * The silent peers that are running. A reset would not help: the sentinels would learn the same address again within
 * seconds.
 * @param unreachedLocalNodes the nodes here that sentinels do not reach, whose settings say more
 */
export function matchRunningButUnreached(
  snapshot: TopologySnapshot,
  peerList: SentinelPeerList,
  unreachedLocalNodes: readonly UnreachedNode[],
): Omit<RuleMatchDraft, 'why'> | [] {
  const dialedAddresses = unreachedLocalNodes.flatMap(({ downLinks: links }) =>
    links.flatMap((link) => link.dialedAddress ?? []),
  );
  const runningPeers = findUnresponsivePeers(snapshot, peerList).filter(
    ({ peer, signOfLife }) =>
      signOfLife !== undefined &&
      !dialedAddresses.some(({ host, port }) => host === peer.ip && port === peer.port),
  );
  const [first] = runningPeers;
  const [reporter] = first?.listedBy ?? [];
  if (!first || !reporter) return [];
  const isSentinel = peerList === 'otherSentinels';
  const settings = isSentinel
    ? ['sentinel announce-ip', 'sentinel announce-port']
    : ['replica-announce-ip', 'replica-announce-port'];
  return {
    subjectKey: first.key,
    what: isSentinel
      ? text(
          'The sentinel at {0} is running, but the others cannot reach it at that address',
          addressesOf(runningPeers),
        )
      : text(
          'The replica at {0} is running, but the sentinels cannot reach it at that address',
          addressesOf(runningPeers),
        ),
    nodes: idsOfSentinels(sentinelsListing(runningPeers)),
    evidence: [
      inferredEvidenceLine(reporter.node, `${addressOf(first)}: ${first.signOfLife}`),
      ...listingLines(runningPeers),
    ],
    remedy: text(
      'Each machine must be able to reach that address. In every such container, publish the port, and set “{0}” to the address of its machine and “{1}” to the published port, or use the host’s network. Check that no firewall blocks the port. Then send “{2}” to one sentinel at a time.',
      ...settings,
      sentinelResetCommand(reporter.view.masterName).join(' '),
    ),
    symptoms: [isSentinel ? 'no-quorum' : 'no-candidate'],
  };
}

function matchStalePeers(
  snapshot: TopologySnapshot,
  peerList: SentinelPeerList,
  messages: { what: (address: string) => Text; why: Text },
): RuleMatchDraft[] {
  const unresponsivePeers = findUnresponsivePeers(snapshot, peerList).filter(
    ({ signOfLife }) => signOfLife === undefined,
  );
  return combineIntoOneMatch(unresponsivePeers, (stalePeers) => {
    const reporters = sentinelsListing(stalePeers);
    const masterName = reporters[0]?.view.masterName ?? '';
    const resetRepair: Repair = { kind: 'resetSentinels', sentinels: idsOfSentinels(reporters), masterName };
    const mayBeOutsideEngine = stalePeers.some(({ peer }) => mayRunOutsideEngine(peer.ip, snapshot));
    const hasPodHostname = reporters[0]?.node.pod && stalePeers.some(({ peer }) => !isIpAddress(peer.ip));
    return {
      subjectKey: stalePeers[0].key,
      what: mayBeOutsideEngine
        ? text('Sentinels cannot reach {0}, and no container here has that address', addressesOf(stalePeers))
        : messages.what(addressesOf(stalePeers)),
      why: messages.why,
      nodes: idsOfSentinels(reporters),
      evidence: listingLines(stalePeers),
      remedy: mayBeOutsideEngine
        ? text(
            'Check on its machine that it is running, and can be reached at that address. If you have removed it for good, send “{0}” to one sentinel at a time.',
            sentinelResetCommand(masterName).join(' '),
          )
        : resetRepair,
      ...(mayBeOutsideEngine && { repairOnRequest: resetRepair }),
      // Each failed lookup of its name blocks a sentinel.
      symptoms: [hasPodHostname && { rules: ['tilt'], onlyOnNodeIds: idsOfSentinels(reporters) }],
    };
  });
}

export const staleSentinelsRule = defineRule({
  id: 'stale-sentinels',
  requiredInputs: ['members'],
  optionalInputs: ['container'],
  summary: 'Sentinels count a sentinel that is silent, and that no container or pod has',
  severities: ['error', 'info'],
  repairKinds: ['resetSentinels'],
  reportAfterMs: 30_000,
  find: (snapshot) =>
    matchStalePeers(snapshot, 'otherSentinels', {
      what: (address) => text('Sentinels count a sentinel that does not exist: {0}', address),
      why: text(
        'A failover needs a majority of all known sentinels, so each missing sentinel makes that majority harder to reach.',
      ),
    }).map((match) => ({
      ...match,
      // If the stale entries also cause `no-quorum`, this finding explains that error and takes its severity (causes.ts).
      severity: 'info',
      symptoms: [...(match.symptoms ?? []), !remedyForDownNodes(sentinelNodes(snapshot)) && 'no-quorum'],
    })),
});

export const staleReplicasRule = defineRule({
  id: 'stale-replicas',
  requiredInputs: ['members'],
  optionalInputs: ['container'],
  summary: 'Sentinels list a replica that is silent, and that no container or pod has',
  severities: ['info'],
  repairKinds: ['resetSentinels'],
  reportAfterMs: 30_000,
  find: (snapshot) =>
    matchStalePeers(snapshot, 'replicas', {
      what: (address) => text('Sentinels list a replica that does not exist: {0}', address),
      why: text(
        'The sentinels keep trying to connect to that address. If another server gets the address, they will make it a replica of this master.',
      ),
    }),
});
