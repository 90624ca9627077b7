import { findPublishedAddress, remoteHostOf } from '../../core/model/addresses/addresses';
import { formatHostPort } from '../../core/model/connection-info';
import { joinFirstThreeNames } from '../../core/model/node-names';
import type {
  ClientAccess,
  ClientAccessVerdict,
  ClientOrigin,
  ConnectionOutcome,
} from '../../core/model/observed/client-access';
import { hasDownFlag } from '../../core/model/poll-results/peer-reports';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { planClientAccessFix } from './access-fix';
import {
  type ClientProbeResults,
  describeRedirection,
  describeStaleSelfAddress,
  entryNodesOf,
  isNodeReportedUp,
  isSelfAddressContradictedByPeers,
  type NodeEndpoint,
  withNodeEvidence,
} from './client-route';
import {
  type ClientAccessJudgment,
  describeLoopbackRestriction,
  inferClientAccess,
  unknownAccessJudgment,
} from './infer-access';

type ProbedEndpoint = NodeEndpoint & ConnectionOutcome;

const hasProbeFailed = ({ outcome, node }: ProbedEndpoint, topology: TopologySnapshot): boolean =>
  outcome !== 'reached' && outcome !== 'unverified' && isNodeReportedUp(node, topology);

function describeProbe(probe: ProbedEndpoint): Text {
  const address = formatHostPort(probe.address);
  const loopbackRestriction =
    probe.outcome !== 'reached' && probe.node?.container && describeLoopbackRestriction(probe.node);
  if (loopbackRestriction && probe.outcome !== 'other')
    return text('{0}, but {1}', address, loopbackRestriction);
  switch (probe.outcome) {
    case 'reached':
      return text('{0}', address);
    case 'silent':
      return text('{0}, which cannot be reached from here ({1})', address, probe.cause);
    case 'refused':
      return text('{0}, where the server rejects it ({1})', address, probe.cause);
    case 'other':
      return text('{0}, which leads to another server or program from here', address);
    case 'unverified':
      return text('{0}, where the server could not be identified ({1})', address, probe.cause);
  }
}

function describeInconclusiveProbe(probe: ProbedEndpoint): Text {
  return probe.outcome === 'unverified'
    ? text('it connects to {0}', describeProbe(probe))
    : text('{0} is not responding', probe.node?.name ?? formatHostPort(probe.address));
}

/** @param topology with its evidence, which makes the fix exact */
export function judgeClientAccess(
  resultsWithoutEvidence: ClientProbeResults,
  topology: TopologySnapshot,
): Omit<ClientAccess, 'localHostName'> {
  const probeResults = withNodeEvidence(topology, resultsWithoutEvidence);
  const downReason = findTopologyDownReason(probeResults, topology);
  const hostJudgment =
    judgeEntryAccess(probeResults, topology) ??
    (downReason ? unknownAccessJudgment(downReason) : judgeRedirections(probeResults, topology));
  const containerJudgment = inferClientAccess('container', probeResults, topology, downReason);
  const remoteJudgment = inferClientAccess('remote', probeResults, topology, downReason);
  const toVerdict = (
    clientLocation: ClientOrigin,
    { isFixable, fixServesOtherMachines, ...judgment }: ClientAccessJudgment,
    isTried: boolean,
  ): ClientAccessVerdict => ({
    ...judgment,
    wasConnectionTried: isTried,
    // Whoever created it here has chosen where its clients are.
    isIntentionallyClosed:
      judgment.isIntentionallyClosed || (clientLocation !== 'host' && topology.origin === 'created'),
    suggestedFix: isFixable
      ? planClientAccessFix(
          probeResults,
          topology,
          fixServesOtherMachines ? 'remote' : clientLocation,
          containerJudgment,
        )
      : judgment.suggestedFix,
  });
  // For a remote engine, this machine is another machine.
  const isRemote = topology.origin !== 'address' && remoteHostOf(topology.engineId) !== undefined;
  const isRemoteProvenByHost =
    isRemote &&
    hostJudgment.canConnect === 'yes' &&
    !hostJudgment.reason &&
    remoteJudgment.canConnect === 'unknown';
  return {
    host: toVerdict('host', hostJudgment, probeResults.entryPoints.length > 0),
    container: toVerdict('container', containerJudgment, false),
    remote: toVerdict('remote', isRemoteProvenByHost ? hostJudgment : remoteJudgment, isRemoteProvenByHost),
  };
}

/** Undefined if a client reaches one of the addresses that it is configured with. */
function judgeEntryAccess(
  probeResults: ClientProbeResults,
  topology: TopologySnapshot,
): ClientAccessJudgment | undefined {
  const entryNodes = entryNodesOf(probeResults, topology);
  const entryProbes = probeResults.entryPoints.filter(({ node }) =>
    entryNodes.some(({ id }) => id === node.id),
  );
  if (entryProbes.some(({ outcome }) => outcome === 'reached')) return undefined;
  const [probe] = entryProbes;
  const failedProbe = entryProbes.find((one) => hasProbeFailed(one, topology));
  if (failedProbe && !entryProbes.some(({ outcome }) => outcome === 'unverified'))
    return { canConnect: 'no', reason: text('it connects to {0}', describeProbe(failedProbe)) };
  if (probe) return unknownAccessJudgment(describeInconclusiveProbe(probe));
  const runningNodes = entryNodes.filter((node) => node.container && 'server' in node.pollResult);
  if (runningNodes.length === 0)
    return unknownAccessJudgment(
      entryNodes[0]
        ? text('{0} is not responding', joinFirstThreeNames(entryNodes))
        : text('no master is responding'),
    );
  const onlyOn = findPublishedAddress(topology.engineId, runningNodes[0]?.container)?.onlyOnMachine;
  return {
    canConnect: 'no',
    reason: onlyOn
      ? text('the ports are published only on the loopback address of {0}', onlyOn)
      : text('no port of {0} is published', joinFirstThreeNames(runningNodes)),
    isFixable: true,
  };
}

/** Why clients fail wherever they are, so that their addresses cannot be judged; undefined if they do not. */
function findTopologyDownReason(
  { entryPoints: entries, allAnnouncedEndpoints: allRedirections, slotMapError }: ClientProbeResults,
  { nodes }: TopologySnapshot,
): Text | undefined {
  if (slotMapError) return slotMapError;
  const reachedNodes = entries.filter(({ outcome }) => outcome === 'reached').map(({ node }) => node);
  const pollResults = (reachedNodes.length > 0 ? reachedNodes : nodes).map(({ pollResult }) => pollResult);
  if (pollResults.some((pollResult) => pollResult.kind === 'data' && pollResult.cluster?.state === 'fail'))
    return text('the cluster is down');
  const sentinels = pollResults.filter((pollResult) => pollResult.kind === 'sentinel');
  const views = sentinels.flatMap((pollResult) => pollResult.masterViews);
  if (sentinels.length > 0 && views.every(({ flags }) => hasDownFlag(flags)))
    return text('the sentinels know no working master');
  const redirectionToDemotedMaster = allRedirections.find(
    ({ role, node }) => role === 'master' && node && observedRole(node) === 'replica',
  );
  return (
    redirectionToDemotedMaster &&
    text('it is sent to {0}, which is a replica now', redirectionToDemotedMaster.node?.name ?? '')
  );
}

/** A client of another kind fails at the same address. */
const CLIENT_REQUIREMENTS: Partial<Record<TopologySnapshot['shape'], Text>> = {
  cluster: text('if it follows MOVED, as “redis-cli -c” and cluster clients do'),
  sentinel: text('if it asks the sentinels for the master'),
};

function judgeRedirections(
  probeResults: ClientProbeResults,
  topology: TopologySnapshot,
): ClientAccessJudgment {
  const isStale = (probe: ClientProbeResults['probedAnnouncedEndpoints'][number]): boolean =>
    probe.outcome === 'silent' &&
    isSelfAddressContradictedByPeers(
      probe,
      probeResults.probedAnnouncedEndpoints,
      ({ outcome }) => outcome === 'reached',
    );
  const followedRedirections = probeResults.probedAnnouncedEndpoints.filter((probe) => !isStale(probe));
  const masters = followedRedirections.filter(({ role }) => role === 'master');
  // Another address does not help if the server itself rejects clients, or listens only inside its container.
  const isFixable = (probe: ProbedEndpoint): boolean => {
    const entry = probeResults.entryPoints.find(({ node }) => node.id === probe.node?.id);
    return probe.outcome !== 'refused' && !(entry && hasProbeFailed(entry, topology));
  };
  const failedProbe = masters.find((probe) => hasProbeFailed(probe, topology));
  if (failedProbe)
    return {
      canConnect: 'no',
      reason: describeRedirection(topology, describeProbe(failedProbe)),
      isFixable: isFixable(failedProbe),
    };
  const inconclusiveProbe = masters.find(({ outcome }) => outcome !== 'reached');
  if (inconclusiveProbe) return unknownAccessJudgment(describeInconclusiveProbe(inconclusiveProbe));
  const staleRedirection = probeResults.probedAnnouncedEndpoints.find(isStale);
  if (staleRedirection) return { canConnect: 'yes', reason: describeStaleSelfAddress(staleRedirection) };
  const failedReplicaProbe = followedRedirections.find((probe) => hasProbeFailed(probe, topology));
  if (failedReplicaProbe)
    return {
      canConnect: 'yes',
      reason: text('for reads or after a failover it may be sent to {0}', describeProbe(failedReplicaProbe)),
      isFixable: isFixable(failedReplicaProbe),
    };
  return {
    canConnect: 'yes',
    howToConnect: CLIENT_REQUIREMENTS[topology.shape],
    ...findCaveats(probeResults, topology),
  };
}

function findCaveats(
  { entryPoints: entries, probedAnnouncedEndpoints: probedRedirections }: ClientProbeResults,
  topology: TopologySnapshot,
): Partial<ClientAccessJudgment> {
  const [entry] = entries;
  const isOnlyInDocker = ({ node: { container } }: ClientProbeResults['entryPoints'][number]): boolean =>
    container !== undefined && container.networkName !== 'host' && container.publishedPort === undefined;
  if (entry && entries.every(isOnlyInDocker))
    return {
      reason: text(
        'only at container addresses such as {0}, because no port is published: for localhost, use “{1}” and so on',
        formatHostPort(entry.address),
        `-p ${entry.node.port}:${entry.node.port}`,
      ),
      isFixable: true,
      fixServesOtherMachines: true,
    };
  const hasOnlyReplicas =
    topology.origin === 'address' && entries.every(({ node }) => observedRole(node) === 'replica');
  return entry && hasOnlyReplicas && probedRedirections.length === 0
    ? { reason: text('{0} is a replica, and writes belong on its master', formatHostPort(entry.address)) }
    : {};
}
