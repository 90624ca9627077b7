import { isAddress } from '../../../core/model/addresses/addresses';
import { isDown } from '../../../core/model/answers/peer-reports';
import { isWaitingToRetry } from '../../../core/model/health/failover-progress';
import type { Finding } from '../../../core/model/rules/rule';
import { isMajority } from '../../../core/model/sizes';
import type { NodeSnapshot, SentinelReplica, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes, nodeAt, observedRole, sentinelNodes } from '../../../core/model/topology';
import { replicasIn } from '../roles';
import { knownSentinels, type MonitoringSentinel, opinionsIn } from '../sentinel/sentinel-views';
import { commandsFor, usersOn } from '../servers/blocked-commands';
import {
  type Definition,
  type Doubt,
  inOneContainer,
  isHalted,
  isHaltedAt,
  logins,
  MASTER_HALTED,
  notChecked,
  unanswered,
  unavailableOn,
  unknownOn,
  violatedOn,
  withoutHalted,
  writes,
} from './common-conditions';

const sentinelsThat = (
  snapshot: TopologySnapshot,
  test: (one: MonitoringSentinel) => boolean,
): NodeSnapshot[] =>
  opinionsIn(snapshot)
    .filter(test)
    .map(({ node }) => node);

/** Conditions about what the sentinels know say nothing without one that monitors. */
const withoutSentinels = (snapshot: TopologySnapshot): Doubt =>
  opinionsIn(snapshot).length > 0
    ? undefined
    : (unanswered(sentinelNodes(snapshot)) ?? notChecked(text('no sentinel was queried')));

const hasQuorum = ({ view }: MonitoringSentinel): boolean => view.quorumVerdict.startsWith('OK');

const lacksQuorum = ({ view }: MonitoringSentinel): boolean => view.quorumVerdict.startsWith('NOQUORUM');

const canLead = (one: MonitoringSentinel): boolean => !one.answer.tilt && hasQuorum(one);

const leadsAndSeesMaster = (one: MonitoringSentinel, against: readonly Finding[]): boolean =>
  canLead(one) && !isDown(one.view.flags) && !against.some(({ nodes }) => nodes.includes(one.node.id));

function isMasterHalted(snapshot: TopologySnapshot): boolean {
  const data = dataNodes(snapshot);
  return data.some(isHalted) && withoutHalted(data).every((node) => observedRole(node) === 'replica');
}

/** The halted sentinels, if too few are left. The others count them until down-after-milliseconds has passed. */
function missingVoters(snapshot: TopologySnapshot): NodeSnapshot[] {
  const all = sentinelNodes(snapshot);
  const opinions = opinionsIn(snapshot);
  const halted = all.filter(isHalted);
  if (opinions.length === 0) return halted.length === all.length ? halted : [];
  // One that has not answered may have a lower quorum.
  const areAllKnown = opinions.length + halted.length === all.length;
  const hasVotes = ({ view }: MonitoringSentinel): boolean => {
    const voters = Math.max(knownSentinels(view), all.length) - halted.length;
    return isMajority(voters, knownSentinels(view)) && (!areAllKnown || voters >= view.quorum);
  };
  return opinions.some(hasVotes) ? [] : halted;
}

const WAITING_TO_RETRY: Doubt = {
  outcome: 'violated',
  reason: text('the master is down, and the sentinels wait twice failover-timeout before they try again'),
};

/** Sentinels may make the second one a replica, or fail over to a node that lacks its writes. */
function severalMasters(snapshot: TopologySnapshot): Doubt {
  const masters = dataNodes(snapshot).filter(
    (node) => observedRole(node) === 'master' && !node.pod?.isTerminating,
  );
  return violatedOn(masters.length > 1 ? masters : [], (names) =>
    text('more than one node is master: {0}', names),
  );
}

const monitorsReplica = ({ view, monitored }: MonitoringSentinel): boolean =>
  monitored !== undefined && observedRole(monitored) === 'replica' && !view.failoverState;

const monitoring: Definition = {
  id: 'monitoring',
  what: text('The sentinels reach the master, and agree on which node is master'),
  rules: [
    'masters-differ',
    'monitors-replica',
    'names-differ',
    'no-auth-pass',
    'sentinel-other-network',
    'sentinel-wrong-address',
    'ghost-failover',
  ],
  // Every failover begins with a master that is down.
  isSurvivable: (against, snapshot) =>
    against.length === 0 || opinionsIn(snapshot).some((one) => leadsAndSeesMaster(one, against)),
  doubt: (snapshot) => {
    if (isWaitingToRetry(snapshot)) return WAITING_TO_RETRY;
    const cutOff = sentinelsThat(snapshot, ({ view }) => isDown(view.flags));
    const misled = sentinelsThat(snapshot, monitorsReplica);
    return (
      violatedOn(cutOff, (names) => text('the master does not answer {0}', names)) ??
      violatedOn(misled, (names) => text('a replica is taken for the master by {0}', names)) ??
      severalMasters(snapshot) ??
      (isMasterHalted(snapshot) ? MASTER_HALTED : undefined) ??
      unanswered(sentinelNodes(snapshot)) ??
      withoutSentinels(snapshot)
    );
  },
};

const quorum: Definition = {
  id: 'quorum',
  what: text('Enough sentinels reach each other for a quorum and a majority'),
  rules: [
    'no-quorum',
    'renamed-sentinel',
    'quorum-too-large',
    'sentinels-apart',
    'same-sentinel-id',
    'sentinels-with-master',
  ],
  // One sentinel that is cut off lacks a quorum, which the others may have.
  isSurvivable: (against, snapshot) =>
    against.every(({ rule }) => rule === 'no-quorum') &&
    missingVoters(snapshot).length === 0 &&
    opinionsIn(snapshot).some(lacksQuorum) &&
    opinionsIn(snapshot).some(canLead),
  doubt: (snapshot) => {
    const inTilt = sentinelsThat(snapshot, ({ answer }) => answer.tilt);
    const withoutQuorum = sentinelsThat(snapshot, lacksQuorum);
    const unsure = sentinelsThat(snapshot, (one) => !hasQuorum(one));
    const canAct = opinionsIn(snapshot).some(
      ({ answer, view }) => !answer.tilt && knownSentinels(view) - inTilt.length >= view.quorum,
    );
    return (
      violatedOn(missingVoters(snapshot), (names) => text('too few sentinels can vote without {0}', names)) ??
      violatedOn(canAct ? [] : inTilt, (names) => text('TILT mode on {0}', names)) ??
      violatedOn(withoutQuorum, (names) => text('the quorum cannot be reached on {0}', names)) ??
      unknownOn(unsure, (names) => text('{0} is not available on {1}', 'SENTINEL CKQUORUM', names)) ??
      withoutSentinels(snapshot)
    );
  },
};

/** Whether it is unknown if these nodes let every sentinel run what it sends there. */
function unknownPermissions(nodes: readonly NodeSnapshot[], snapshot: TopologySnapshot): Doubt {
  const targets = withoutHalted(nodes);
  const isUnclear = (target: NodeSnapshot): boolean =>
    opinionsIn(snapshot).some(
      (sentinel) =>
        sentinel.node !== target &&
        usersOn(target, sentinel).length === 0 &&
        target.evidence?.deniedCommands?.some(({ commands }) =>
          commandsFor(target, sentinel).some((command) => commands.includes(command)),
        ),
    );
  return (
    unanswered(targets) ??
    withoutSentinels(snapshot) ??
    unavailableOn(targets, 'ACL', ({ evidence }) => !evidence?.deniedCommands) ??
    unknownOn(targets.filter(isUnclear), (names) =>
      text('it is not known which user the sentinels log in as on {0}', names),
    )
  );
}

const isOn = ({ nodes }: Finding, among: readonly NodeSnapshot[]): boolean =>
  among.some(({ id }) => nodes.includes(id));

const votes: Definition = {
  id: 'votes',
  what: text('The sentinels are allowed to ask each other for votes'),
  rules: ['blocked-commands'],
  concerns: (finding, snapshot) => finding.about === 'denied' && isOn(finding, sentinelNodes(snapshot)),
  doubt: (snapshot) => unknownPermissions(sentinelNodes(snapshot), snapshot),
};

const ownSentinels: Definition = {
  id: 'peers',
  what: text('The sentinels count only sentinels of their own group'),
  rules: ['mixed-groups'],
  isSurvivable: () => true,
  doubt: (snapshot) => {
    const own = opinionsIn(snapshot);
    const others = own
      .flatMap(({ view }) => view.otherSentinels)
      .filter(
        ({ ip, port, runId, flags }) =>
          !isDown(flags) &&
          !own.some(({ node, answer }) => answer.myId === runId || nodeAt(snapshot, ip, port) === node) &&
          !isHaltedAt(snapshot, sentinelNodes(snapshot), ip, port),
      );
    const addresses = [...new Set(others.map(({ ip, port }) => `${ip}:${port}`))].map((name) => ({ name }));
    return unknownOn(addresses, (names) => text('no answer from {0}', names)) ?? withoutSentinels(snapshot);
  },
};

/** Undefined if the replica itself was not asked. */
function isPromotable(
  { ip, port, runId, flags }: SentinelReplica,
  { view, monitored }: MonitoringSentinel,
  snapshot: TopologySnapshot,
): boolean | undefined {
  if (isDown(flags)) return false;
  const node =
    snapshot.nodes.find(({ answer }) => answer.kind === 'data' && answer.server.runId === runId) ??
    nodeAt(snapshot, ip, port);
  if (!node) return isHaltedAt(snapshot, dataNodes(snapshot), ip, port) ? false : undefined;
  if (node.answer.kind === 'notAsked') return undefined;
  const facts = node.answer.kind === 'data' ? node.answer.replication : undefined;
  if (facts?.role !== 'replica') return false;
  const hasLostMaster = !monitored || isHalted(monitored) || isDown(view.flags);
  return facts.priority !== 0 && (facts.link === 'up' || (hasLostMaster && facts.linkDownSeconds !== -1));
}

const verdictsOn = (one: MonitoringSentinel, snapshot: TopologySnapshot): (boolean | undefined)[] =>
  one.view.replicas.map((replica) => isPromotable(replica, one, snapshot));

const sentinelCandidate: Definition = {
  id: 'candidate',
  what: text('The sentinels know a replica that they can promote'),
  rules: ['no-candidate', 'no-replica'],
  // A sentinel that does know a replica may win the election.
  isSurvivable: (against, snapshot) =>
    against.length === 0 &&
    !inOneContainer(snapshot) &&
    opinionsIn(snapshot).some((one) => verdictsOn(one, snapshot).some((verdict) => verdict !== false)),
  doubt: (snapshot) => {
    const verdicts = (one: MonitoringSentinel) => verdictsOn(one, snapshot);
    const without = sentinelsThat(snapshot, (one) => !verdicts(one).includes(true));
    if (without.length === 0) return inOneContainer(snapshot) ?? withoutSentinels(snapshot);
    const data = dataNodes(snapshot);
    const hopeless = sentinelsThat(snapshot, (one) => verdicts(one).every((verdict) => verdict === false));
    return (
      // Sentinels do not list such a replica, but would promote it.
      unknownOn(
        data.filter(({ evidence }) => evidence?.settings?.['replica-announced'] === 'no'),
        (names) => text('“{0}” is set on {1}', 'replica-announced no', names),
      ) ??
      violatedOn(hopeless, (names) => text('no replica that can be promoted is known to {0}', names)) ??
      notChecked(text('no replica was queried'))
    );
  },
};

const sentinelCommands: Definition = {
  id: 'commands',
  what: text('The nodes accept the commands that change their roles'),
  rules: ['blocked-commands'],
  concerns: (finding, snapshot) => finding.about !== 'denied' || isOn(finding, dataNodes(snapshot)),
  doubt: (snapshot) => {
    const data = withoutHalted(dataNodes(snapshot));
    const hasAllFiles = opinionsIn(snapshot).every(({ node }) => node.evidence?.file);
    const renaming = hasAllFiles ? [] : data.filter(({ evidence }) => evidence?.missingCommands?.length);
    const missing = renaming[0]?.evidence?.missingCommands?.map((command) => command.split('|')[0]) ?? [];
    return (
      unknownOn(renaming, (names) =>
        text(
          '{0} is renamed on {1}, so each sentinel needs “sentinel rename-command”',
          missing.join(', ').toUpperCase(),
          names,
        ),
      ) ??
      unknownPermissions(data, snapshot) ??
      unavailableOn(data, 'COMMAND INFO', ({ evidence }) => !evidence?.missingCommands)
    );
  },
};

/** Only an address that is known to be all that a node has, or a lookup that was seen to end at once, rules this out. */
function mayBlock({ evidence }: NodeSnapshot, shownHost: string): boolean {
  const { lookup, mayHideHostnames = false } = evidence ?? {};
  if (!lookup) return mayHideHostnames || !isAddress(shownHost);
  return !isAddress(lookup.name) && lookup.blocks !== false;
}

const names: Definition = {
  id: 'names',
  what: text('Looking up host names blocks neither sentinels nor replicas'),
  rules: ['unresolved-name', 'slow-lookups'],
  doubt: (snapshot) =>
    unknownOn(
      sentinelsThat(snapshot, ({ node }) =>
        Boolean(node.evidence?.lookup?.isGuess && node.evidence.lookup.blocks),
      ),
      (names) =>
        text(
          'failed lookups block {0}, which may have a host name for the master; “sentinel announce-hostnames yes” would show that',
          names,
        ),
    ) ??
    unknownOn(
      [
        ...sentinelsThat(snapshot, ({ node, view }) => mayBlock(node, view.masterIp)),
        ...replicasIn(snapshot).flatMap(({ node, facts }) => (mayBlock(node, facts.masterHost) ? node : [])),
      ],
      (names) => text('looking up the host name of a stopped master could not be tested on {0}', names),
    ) ??
    withoutSentinels(snapshot),
};

/** What a failover by sentinels takes, after sentinel.c. */
export const SENTINEL_CONDITIONS: readonly Definition[] = [
  monitoring,
  quorum,
  votes,
  ownSentinels,
  sentinelCandidate,
  sentinelCommands,
  logins,
  names,
  writes,
];
