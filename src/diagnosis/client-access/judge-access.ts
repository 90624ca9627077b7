import { publishedAt, remoteHostOf } from '../../core/model/addresses/addresses';
import { hasDownFlag } from '../../core/model/answers/peer-reports';
import { formatHostPort } from '../../core/model/connection-info';
import { joinFirstNames } from '../../core/model/node-names';
import type {
  AccessVerdict,
  ClientAccess,
  ClientOrigin,
  ConnectionOutcome,
} from '../../core/model/observed/client-access';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { planAccessFix } from './access-fix';
import {
  type ClientWalk,
  describeRedirection,
  describeStaleSelfAddress,
  entryNodesOf,
  isContradictedByPeers,
  isKnownToBeUp,
  type NodeEndpoint,
  withNodeEvidence,
} from './client-route';
import { type AccessJudgment, describeLoopbackRestriction, inferAccess, unknownAccess } from './infer-access';

type EndpointVisit = NodeEndpoint & ConnectionOutcome;

const hasFailed = ({ outcome, node }: EndpointVisit, topology: TopologySnapshot): boolean =>
  outcome !== 'reached' && outcome !== 'unverified' && isKnownToBeUp(node, topology);

function describeVisit(visit: EndpointVisit): Text {
  const address = formatHostPort(visit.address);
  const barrier =
    visit.outcome !== 'reached' && visit.node?.container && describeLoopbackRestriction(visit.node);
  if (barrier && visit.outcome !== 'other') return text('{0}, but {1}', address, barrier);
  switch (visit.outcome) {
    case 'reached':
      return text('{0}', address);
    case 'silent':
      return text('{0}, which cannot be reached from here ({1})', address, visit.cause);
    case 'refused':
      return text('{0}, where the server rejects it ({1})', address, visit.cause);
    case 'other':
      return text('{0}, which leads to another server or program from here', address);
    case 'unverified':
      return text('{0}, where the server could not be identified ({1})', address, visit.cause);
  }
}

function describeInconclusiveVisit(visit: EndpointVisit): Text {
  return visit.outcome === 'unverified'
    ? text('it connects to {0}', describeVisit(visit))
    : text('{0} is not responding', visit.node?.name ?? formatHostPort(visit.address));
}

/** @param topology with its evidence, which makes the fix exact */
export function judgeAccess(rawWalk: ClientWalk, topology: TopologySnapshot): Omit<ClientAccess, 'machine'> {
  const walk = withNodeEvidence(topology, rawWalk);
  const downReason = findDownReason(walk, topology);
  const host =
    judgeEntry(walk, topology) ??
    (downReason ? unknownAccess(downReason) : judgeRedirections(walk, topology));
  const container = inferAccess('container', walk, topology, downReason);
  const remote = inferAccess('remote', walk, topology, downReason);
  const toVerdict = (
    clientLocation: ClientOrigin,
    { isFixable, fixServesOtherMachines, ...judgment }: AccessJudgment,
    isTried: boolean,
  ): AccessVerdict => ({
    ...judgment,
    isTried,
    // Whoever created it here has chosen where its clients are.
    isIntended: judgment.isIntended || (clientLocation !== 'host' && topology.origin === 'created'),
    cure: isFixable
      ? planAccessFix(walk, topology, fixServesOtherMachines ? 'remote' : clientLocation, container)
      : judgment.cure,
  });
  // For a remote engine, this machine is another machine.
  const isRemote = topology.origin !== 'address' && remoteHostOf(topology.engine) !== undefined;
  const isRemoteProvenByHost =
    isRemote && host.answer === 'yes' && !host.reason && remote.answer === 'unknown';
  return {
    host: toVerdict('host', host, walk.entries.length > 0),
    container: toVerdict('container', container, false),
    remote: toVerdict('remote', isRemoteProvenByHost ? host : remote, isRemoteProvenByHost),
  };
}

/** Undefined if a client reaches one of the addresses that it is configured with. */
function judgeEntry(walk: ClientWalk, topology: TopologySnapshot): AccessJudgment | undefined {
  const entryNodes = entryNodesOf(walk, topology);
  const visits = walk.entries.filter(({ node }) => entryNodes.some(({ id }) => id === node.id));
  if (visits.some(({ outcome }) => outcome === 'reached')) return undefined;
  const [visit] = visits;
  const failedVisit = visits.find((one) => hasFailed(one, topology));
  if (failedVisit && !visits.some(({ outcome }) => outcome === 'unverified'))
    return { answer: 'no', reason: text('it connects to {0}', describeVisit(failedVisit)) };
  if (visit) return unknownAccess(describeInconclusiveVisit(visit));
  const running = entryNodes.filter((node) => node.container && 'server' in node.answer);
  if (running.length === 0)
    return unknownAccess(
      entryNodes[0]
        ? text('{0} is not responding', joinFirstNames(entryNodes))
        : text('no master is responding'),
    );
  const onlyOn = publishedAt(topology.engine, running[0]?.container)?.onlyOn;
  return {
    answer: 'no',
    reason: onlyOn
      ? text('the ports are published only on the loopback address of {0}', onlyOn)
      : text('no port of {0} is published', joinFirstNames(running)),
    isFixable: true,
  };
}

/** Why clients fail wherever they are, so that their addresses cannot be judged; undefined if they do not. */
function findDownReason(
  { entries, allRedirections, slotMapError }: ClientWalk,
  { nodes }: TopologySnapshot,
): Text | undefined {
  if (slotMapError) return slotMapError;
  const reachedNodes = entries.filter(({ outcome }) => outcome === 'reached').map(({ node }) => node);
  const answers = (reachedNodes.length > 0 ? reachedNodes : nodes).map(({ answer }) => answer);
  if (answers.some((answer) => answer.kind === 'data' && answer.cluster?.state === 'fail'))
    return text('the cluster is down');
  const sentinels = answers.filter((answer) => answer.kind === 'sentinel');
  const views = sentinels.flatMap((answer) => answer.views);
  if (sentinels.length > 0 && views.every(({ flags }) => hasDownFlag(flags)))
    return text('the sentinels know no working master');
  const demoted = allRedirections.find(
    ({ role, node }) => role === 'master' && node && observedRole(node) === 'replica',
  );
  return demoted && text('it is sent to {0}, which is a replica now', demoted.node?.name ?? '');
}

/** A client of another kind fails at the same address. */
const CLIENT_REQUIREMENTS: Partial<Record<TopologySnapshot['shape'], Text>> = {
  cluster: text('if it follows MOVED, as “redis-cli -c” and cluster clients do'),
  sentinel: text('if it asks the sentinels for the master'),
};

function judgeRedirections(walk: ClientWalk, topology: TopologySnapshot): AccessJudgment {
  const isStale = (visit: ClientWalk['redirections'][number]): boolean =>
    visit.outcome === 'silent' &&
    isContradictedByPeers(visit, walk.redirections, ({ outcome }) => outcome === 'reached');
  const followedVisits = walk.redirections.filter((visit) => !isStale(visit));
  const masters = followedVisits.filter(({ role }) => role === 'master');
  // Another address does not help if the server itself rejects clients, or listens only inside its container.
  const isFixable = (visit: EndpointVisit): boolean => {
    const entry = walk.entries.find(({ node }) => node.id === visit.node?.id);
    return visit.outcome !== 'refused' && !(entry && hasFailed(entry, topology));
  };
  const failedVisit = masters.find((visit) => hasFailed(visit, topology));
  if (failedVisit)
    return {
      answer: 'no',
      reason: describeRedirection(topology, describeVisit(failedVisit)),
      isFixable: isFixable(failedVisit),
    };
  const inconclusiveVisit = masters.find(({ outcome }) => outcome !== 'reached');
  if (inconclusiveVisit) return unknownAccess(describeInconclusiveVisit(inconclusiveVisit));
  const staleVisit = walk.redirections.find(isStale);
  if (staleVisit) return { answer: 'yes', reason: describeStaleSelfAddress(staleVisit) };
  const failedReplicaVisit = followedVisits.find((visit) => hasFailed(visit, topology));
  if (failedReplicaVisit)
    return {
      answer: 'yes',
      reason: text('for reads or after a failover it may be sent to {0}', describeVisit(failedReplicaVisit)),
      isFixable: isFixable(failedReplicaVisit),
    };
  return { answer: 'yes', way: CLIENT_REQUIREMENTS[topology.shape], ...findCaveats(walk, topology) };
}

function findCaveats(
  { entries, redirections }: ClientWalk,
  topology: TopologySnapshot,
): Partial<AccessJudgment> {
  const [entry] = entries;
  const isOnlyInDocker = ({ node: { container } }: ClientWalk['entries'][number]): boolean =>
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
  return entry && hasOnlyReplicas && redirections.length === 0
    ? { reason: text('{0} is a replica, and writes belong on its master', formatHostPort(entry.address)) }
    : {};
}
