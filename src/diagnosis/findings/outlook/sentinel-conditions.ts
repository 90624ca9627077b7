import { isIpAddress } from '../../../core/model/addresses/addresses';
import { areSentinelsWaitingToRetry } from '../../../core/model/health/failover-progress';
import { hasDownFlag } from '../../../core/model/poll-results/peer-reports';
import type { Finding } from '../../../core/model/rules/rule';
import { isMajority } from '../../../core/model/sizes';
import type { NodeSnapshot, SentinelReplica, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes, findNodeAt, observedRole, sentinelNodes } from '../../../core/model/topology';
import { replicasIn } from '../../roles';
import {
  listedSentinelCount,
  type MonitoringSentinel,
  monitoringSentinelsIn,
} from '../sentinel/sentinel-views';
import { sentinelCommandsSentTo, sentinelUsersOn } from '../servers/blocked-commands';
import {
  checkAllResponded,
  checkSeparateContainers,
  type FailoverConditionDefinition,
  isStoppedOrPaused,
  isStoppedOrPausedAt,
  MASTER_DOWN_OUTCOME,
  newMasterLoginCondition,
  newMasterWritesCondition,
  notCheckedIfCommandUnavailable,
  notCheckedOutcome,
  notCheckedOutcomeIfAny,
  type UnconfirmedOutcome,
  violatedOutcomeIfAny,
  withoutStoppedOrPaused,
} from './common-conditions';

const sentinelsWhere = (
  snapshot: TopologySnapshot,
  test: (sentinel: MonitoringSentinel) => boolean,
): NodeSnapshot[] =>
  monitoringSentinelsIn(snapshot)
    .filter(test)
    .map(({ node }) => node);

/** Conditions about the sentinels' views cannot be checked without a sentinel that monitors a master. */
const checkAnySentinelQueried = (snapshot: TopologySnapshot): UnconfirmedOutcome =>
  monitoringSentinelsIn(snapshot).length > 0
    ? undefined
    : (checkAllResponded(sentinelNodes(snapshot)) ?? notCheckedOutcome(text('no sentinel was queried')));

const hasQuorum = ({ view }: MonitoringSentinel): boolean => view.ckquorumReply.startsWith('OK');

const lacksQuorum = ({ view }: MonitoringSentinel): boolean => view.ckquorumReply.startsWith('NOQUORUM');

const canLeadFailover = (sentinel: MonitoringSentinel): boolean =>
  !sentinel.pollResult.isInTilt && hasQuorum(sentinel);

const canLeadAndReachesMaster = (sentinel: MonitoringSentinel, violations: readonly Finding[]): boolean =>
  canLeadFailover(sentinel) &&
  !hasDownFlag(sentinel.view.flags) &&
  !violations.some(({ nodes }) => nodes.includes(sentinel.node.id));

function isMasterStoppedOrPaused(snapshot: TopologySnapshot): boolean {
  const nodesWithData = dataNodes(snapshot);
  return (
    nodesWithData.some(isStoppedOrPaused) &&
    withoutStoppedOrPaused(nodesWithData).every((node) => observedRole(node) === 'replica')
  );
}

/**
 * The stopped or paused sentinels, if too few are left. The others count them until down-after-milliseconds has passed.
 */
function stoppedSentinelsIfTooFewRemain(snapshot: TopologySnapshot): NodeSnapshot[] {
  const sentinels = sentinelNodes(snapshot);
  const monitoringSentinels = monitoringSentinelsIn(snapshot);
  const stoppedSentinels = sentinels.filter(isStoppedOrPaused);
  if (monitoringSentinels.length === 0)
    return stoppedSentinels.length === sentinels.length ? stoppedSentinels : [];
  // A sentinel that has not answered may have a lower quorum.
  const areAllAccountedFor = monitoringSentinels.length + stoppedSentinels.length === sentinels.length;
  const hasVotes = ({ view }: MonitoringSentinel): boolean => {
    const voterCount = Math.max(listedSentinelCount(view), sentinels.length) - stoppedSentinels.length;
    return (
      isMajority(voterCount, listedSentinelCount(view)) && (!areAllAccountedFor || voterCount >= view.quorum)
    );
  };
  return monitoringSentinels.some(hasVotes) ? [] : stoppedSentinels;
}

const WAITING_TO_RETRY_OUTCOME: UnconfirmedOutcome = {
  outcome: 'violated',
  reason: text('the master is down, and the sentinels wait twice failover-timeout before they try again'),
};

/** With two masters, sentinels may make the second a replica, or fail over to a node that lacks its writes. */
function checkSingleMaster(snapshot: TopologySnapshot): UnconfirmedOutcome {
  const masters = dataNodes(snapshot).filter(
    (node) => observedRole(node) === 'master' && !node.pod?.isTerminating,
  );
  return violatedOutcomeIfAny(masters.length > 1 ? masters : [], (names) =>
    text('more than one node is master: {0}', names),
  );
}

const monitorsReplica = ({ view, monitoredNode: monitored }: MonitoringSentinel): boolean =>
  monitored !== undefined && observedRole(monitored) === 'replica' && !view.failoverState;

const monitoringCondition: FailoverConditionDefinition = {
  id: 'monitoring',
  description: text('The sentinels reach the master, and agree on which node is master'),
  violatingRuleIds: [
    'masters-differ',
    'monitors-replica',
    'names-differ',
    'no-auth-pass',
    'sentinel-other-network',
    'sentinel-wrong-address',
    'ghost-failover',
  ],
  // Every failover begins with a master that is down.
  canFailOverAnyway: (violations, snapshot) =>
    violations.length === 0 ||
    monitoringSentinelsIn(snapshot).some((sentinel) => canLeadAndReachesMaster(sentinel, violations)),
  check: (snapshot) => {
    if (areSentinelsWaitingToRetry(snapshot)) return WAITING_TO_RETRY_OUTCOME;
    const sentinelsWithoutMaster = sentinelsWhere(snapshot, ({ view }) => hasDownFlag(view.flags));
    const sentinelsMonitoringReplica = sentinelsWhere(snapshot, monitorsReplica);
    return (
      violatedOutcomeIfAny(sentinelsWithoutMaster, (names) =>
        text('the master does not answer {0}', names),
      ) ??
      violatedOutcomeIfAny(sentinelsMonitoringReplica, (names) =>
        text('a replica is taken for the master by {0}', names),
      ) ??
      checkSingleMaster(snapshot) ??
      (isMasterStoppedOrPaused(snapshot) ? MASTER_DOWN_OUTCOME : undefined) ??
      checkAllResponded(sentinelNodes(snapshot)) ??
      checkAnySentinelQueried(snapshot)
    );
  },
};

const quorumCondition: FailoverConditionDefinition = {
  id: 'quorum',
  description: text('Enough sentinels reach each other for a quorum and a majority'),
  violatingRuleIds: [
    'no-quorum',
    'renamed-sentinel',
    'quorum-too-large',
    'sentinels-apart',
    'same-sentinel-id',
    'sentinels-with-master',
  ],
  // One sentinel that is cut off lacks a quorum, which the others may have.
  canFailOverAnyway: (violations, snapshot) =>
    violations.every(({ rule }) => rule === 'no-quorum') &&
    stoppedSentinelsIfTooFewRemain(snapshot).length === 0 &&
    monitoringSentinelsIn(snapshot).some(lacksQuorum) &&
    monitoringSentinelsIn(snapshot).some(canLeadFailover),
  check: (snapshot) => {
    const sentinelsInTilt = sentinelsWhere(snapshot, ({ pollResult }) => pollResult.isInTilt);
    const sentinelsWithoutQuorum = sentinelsWhere(snapshot, lacksQuorum);
    const withoutConfirmedQuorum = sentinelsWhere(snapshot, (sentinel) => !hasQuorum(sentinel));
    const canAnyFailOver = monitoringSentinelsIn(snapshot).some(
      ({ pollResult, view }) =>
        !pollResult.isInTilt && listedSentinelCount(view) - sentinelsInTilt.length >= view.quorum,
    );
    return (
      violatedOutcomeIfAny(stoppedSentinelsIfTooFewRemain(snapshot), (names) =>
        text('too few sentinels can vote without {0}', names),
      ) ??
      violatedOutcomeIfAny(canAnyFailOver ? [] : sentinelsInTilt, (names) =>
        text('TILT mode on {0}', names),
      ) ??
      violatedOutcomeIfAny(sentinelsWithoutQuorum, (names) =>
        text('the quorum cannot be reached on {0}', names),
      ) ??
      notCheckedOutcomeIfAny(withoutConfirmedQuorum, (names) =>
        text('{0} is not available on {1}', 'SENTINEL CKQUORUM', names),
      ) ??
      checkAnySentinelQueried(snapshot)
    );
  },
};

/**
 * Returns “not checked” if it is unknown whether these nodes allow every sentinel to run the commands that it sends
 * there.
 */
function checkPermissionsKnown(
  nodes: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): UnconfirmedOutcome {
  const targets = withoutStoppedOrPaused(nodes);
  const isUserUnknown = (target: NodeSnapshot): boolean =>
    monitoringSentinelsIn(snapshot).some(
      (sentinel) =>
        sentinel.node !== target &&
        sentinelUsersOn(target, sentinel).length === 0 &&
        target.evidence?.deniedCommands?.some(({ commands }) =>
          sentinelCommandsSentTo(target, sentinel).some((command) => commands.includes(command)),
        ),
    );
  return (
    checkAllResponded(targets) ??
    checkAnySentinelQueried(snapshot) ??
    notCheckedIfCommandUnavailable(targets, 'ACL', ({ evidence }) => !evidence?.deniedCommands) ??
    notCheckedOutcomeIfAny(targets.filter(isUserUnknown), (names) =>
      text('it is not known which user the sentinels log in as on {0}', names),
    )
  );
}

const concernsAnyOf = ({ nodes }: Finding, candidates: readonly NodeSnapshot[]): boolean =>
  candidates.some(({ id }) => nodes.includes(id));

const votesCondition: FailoverConditionDefinition = {
  id: 'votes',
  description: text('The sentinels are allowed to ask each other for votes'),
  violatingRuleIds: ['blocked-commands'],
  isRelevant: (finding, snapshot) =>
    finding.subjectKey === 'denied' && concernsAnyOf(finding, sentinelNodes(snapshot)),
  check: (snapshot) => checkPermissionsKnown(sentinelNodes(snapshot), snapshot),
};

const noForeignSentinelsCondition: FailoverConditionDefinition = {
  id: 'peers',
  description: text('The sentinels count only sentinels of their own group'),
  violatingRuleIds: ['mixed-groups'],
  canFailOverAnyway: () => true,
  check: (snapshot) => {
    const monitoringSentinels = monitoringSentinelsIn(snapshot);
    const unknownSentinels = monitoringSentinels
      .flatMap(({ view }) => view.otherSentinels)
      .filter(
        ({ ip, port, runId, flags }) =>
          !hasDownFlag(flags) &&
          !monitoringSentinels.some(
            ({ node, pollResult }) => pollResult.myId === runId || findNodeAt(snapshot, ip, port) === node,
          ) &&
          !isStoppedOrPausedAt(snapshot, sentinelNodes(snapshot), ip, port),
      );
    const addresses = [...new Set(unknownSentinels.map(({ ip, port }) => `${ip}:${port}`))].map((name) => ({
      name,
    }));
    return (
      notCheckedOutcomeIfAny(addresses, (names) => text('no answer from {0}', names)) ??
      checkAnySentinelQueried(snapshot)
    );
  },
};

/** Undefined if the replica itself was not asked. */
function isPromotable(
  { ip, port, runId, flags }: SentinelReplica,
  { view, monitoredNode: monitored }: MonitoringSentinel,
  snapshot: TopologySnapshot,
): boolean | undefined {
  if (hasDownFlag(flags)) return false;
  const node =
    snapshot.nodes.find(
      ({ pollResult }) => pollResult.kind === 'data' && pollResult.server.runId === runId,
    ) ?? findNodeAt(snapshot, ip, port);
  if (!node) return isStoppedOrPausedAt(snapshot, dataNodes(snapshot), ip, port) ? false : undefined;
  if (node.pollResult.kind === 'notAsked') return undefined;
  const replication = node.pollResult.kind === 'data' ? node.pollResult.replication : undefined;
  if (replication?.role !== 'replica') return false;
  const hasLostMaster = !monitored || isStoppedOrPaused(monitored) || hasDownFlag(view.flags);
  return (
    replication.priority !== 0 &&
    (replication.linkStatus === 'up' || (hasLostMaster && replication.linkDownSeconds !== -1))
  );
}

const promotabilityOfReplicas = (
  sentinel: MonitoringSentinel,
  snapshot: TopologySnapshot,
): (boolean | undefined)[] =>
  sentinel.view.replicas.map((replica) => isPromotable(replica, sentinel, snapshot));

const sentinelCandidateCondition: FailoverConditionDefinition = {
  id: 'candidate',
  description: text('The sentinels know a replica that they can promote'),
  violatingRuleIds: ['no-candidate', 'no-replica'],
  // A sentinel that does know a replica may win the election.
  canFailOverAnyway: (violations, snapshot) =>
    violations.length === 0 &&
    !checkSeparateContainers(snapshot) &&
    monitoringSentinelsIn(snapshot).some((sentinel) =>
      promotabilityOfReplicas(sentinel, snapshot).some((verdict) => verdict !== false),
    ),
  check: (snapshot) => {
    const promotabilityFor = (sentinel: MonitoringSentinel) => promotabilityOfReplicas(sentinel, snapshot);
    const withoutProvenCandidate = sentinelsWhere(
      snapshot,
      (sentinel) => !promotabilityFor(sentinel).includes(true),
    );
    if (withoutProvenCandidate.length === 0)
      return checkSeparateContainers(snapshot) ?? checkAnySentinelQueried(snapshot);
    const nodesWithData = dataNodes(snapshot);
    const withoutAnyCandidate = sentinelsWhere(snapshot, (sentinel) =>
      promotabilityFor(sentinel).every((verdict) => verdict === false),
    );
    return (
      // Sentinels do not list such a replica, but would promote it.
      notCheckedOutcomeIfAny(
        nodesWithData.filter(({ evidence }) => evidence?.settings?.['replica-announced'] === 'no'),
        (names) => text('“{0}” is set on {1}', 'replica-announced no', names),
      ) ??
      violatedOutcomeIfAny(withoutAnyCandidate, (names) =>
        text('no replica that can be promoted is known to {0}', names),
      ) ??
      notCheckedOutcome(text('no replica was queried'))
    );
  },
};

const sentinelCommandsCondition: FailoverConditionDefinition = {
  id: 'commands',
  description: text('The nodes accept the commands that change their roles'),
  violatingRuleIds: ['blocked-commands'],
  isRelevant: (finding, snapshot) =>
    finding.subjectKey !== 'denied' || concernsAnyOf(finding, dataNodes(snapshot)),
  check: (snapshot) => {
    const nodesWithData = withoutStoppedOrPaused(dataNodes(snapshot));
    const hasAllFiles = monitoringSentinelsIn(snapshot).every(
      ({ node }) => node.evidence?.sentinelConfigFile,
    );
    const nodesWithRenamedCommands = hasAllFiles
      ? []
      : nodesWithData.filter(({ evidence }) => evidence?.missingCommands?.length);
    const renamedCommands =
      nodesWithRenamedCommands[0]?.evidence?.missingCommands?.map((command) => command.split('|')[0]) ?? [];
    return (
      notCheckedOutcomeIfAny(nodesWithRenamedCommands, (names) =>
        text(
          '{0} is renamed on {1}, so each sentinel needs “sentinel rename-command”',
          renamedCommands.join(', ').toUpperCase(),
          names,
        ),
      ) ??
      checkPermissionsKnown(nodesWithData, snapshot) ??
      notCheckedIfCommandUnavailable(
        nodesWithData,
        'COMMAND INFO',
        ({ evidence }) => !evidence?.missingCommands,
      )
    );
  },
};

/**
 * Whether a lookup of the master's name may block a node. That is ruled out only if the node is known to have just an
 * IP address, or if a lookup was seen to end at once.
 */
function mayLookupBlock({ evidence }: NodeSnapshot, reportedHost: string): boolean {
  const { masterDnsLookup: lookup, mayHideHostnames = false } = evidence ?? {};
  if (!lookup) return mayHideHostnames || !isIpAddress(reportedHost);
  return !isIpAddress(lookup.name) && lookup.wouldBlock !== false;
}

const hostnamesCondition: FailoverConditionDefinition = {
  id: 'names',
  description: text('Looking up host names blocks neither sentinels nor replicas'),
  violatingRuleIds: ['unresolved-name', 'slow-lookups'],
  check: (snapshot) =>
    notCheckedOutcomeIfAny(
      sentinelsWhere(snapshot, ({ node }) =>
        Boolean(node.evidence?.masterDnsLookup?.isGuess && node.evidence.masterDnsLookup.wouldBlock),
      ),
      (names) =>
        text(
          'failed lookups block {0}, which may have a host name for the master; “sentinel announce-hostnames yes” would show that',
          names,
        ),
    ) ??
    notCheckedOutcomeIfAny(
      [
        ...sentinelsWhere(snapshot, ({ node, view }) => mayLookupBlock(node, view.masterIp)),
        ...replicasIn(snapshot).flatMap(({ node, replication }) =>
          mayLookupBlock(node, replication.masterHost) ? node : [],
        ),
      ],
      (names) => text('looking up the host name of a stopped master could not be tested on {0}', names),
    ) ??
    checkAnySentinelQueried(snapshot),
};

/** The conditions for a failover by sentinels, according to sentinel.c. */
export const SENTINEL_FAILOVER_CONDITIONS: readonly FailoverConditionDefinition[] = [
  monitoringCondition,
  quorumCondition,
  votesCondition,
  noForeignSentinelsCondition,
  sentinelCandidateCondition,
  sentinelCommandsCondition,
  newMasterLoginCondition,
  hostnamesCondition,
  newMasterWritesCondition,
];
