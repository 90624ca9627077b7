import { formatDuration } from '../../../core/model/format';
import { joinNames } from '../../../core/model/node-names';
import type { MonitoredMasterEvidence } from '../../../core/model/observed/evidence/sentinel';
import { secretChangedSincePodStartOf } from '../../../core/model/poll-results/refusals';
import type { Repair } from '../../../core/model/rules/remedy';
import { nodeIdsOf, quotedEvidenceLine, remedyForDownNodes } from '../../../core/model/rules/rule';
import { SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER } from '../../../core/model/rules/symptoms';
import { majorityOf } from '../../../core/model/sizes';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../../core/model/snapshot';
import type { SentinelSpec } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import { masterOf, observedRole, sentinelNodes } from '../../../core/model/topology';
import { findLoginMismatch, SAME_PASSWORD_ADVICE } from '../../links/handshake-checks';
import type { LinkMismatch } from '../../links/link-ends';
import { replicasIn, sentinelsIn } from '../../roles';
import { defineRule, matchEachNodeOf, type RuleMatchDraft } from '../define-rule';
import { redisCliLineFor } from '../next-step';
import {
  idsOfSentinels,
  listedSentinelCount,
  type MonitoringSentinel,
  monitoredMasterConfigsOf,
  monitoringSentinelsIn,
} from './sentinel-views';

/** A sentinel whose login, according to its configuration file, is rejected by a server it monitors. */
interface RefusedLogin extends LinkMismatch {
  readonly sentinel: MonitoringSentinel;
  readonly server: NodeSnapshot;
}

/** Sentinels that lack the master's password or log in as a user the master rejects. */
export const sentinelCannotLogInRule = defineRule({
  id: 'no-auth-pass',
  requiredInputs: ['file', 'config'],
  optionalInputs: ['acl', 'container'],
  summary: 'Sentinels cannot log in to the master',
  severities: ['error'],
  repairKinds: ['setSentinelPassword'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const refusedLogins = monitoringSentinelsIn(snapshot).flatMap(
      (sentinel) => findRefusedLogin(sentinel, snapshot) ?? [],
    );
    const withoutPassword = refusedLogins.filter((r) => r.aspect === 'noPassword');
    const withWrongUser = refusedLogins.filter((r) => r.aspect === 'noName' || r.aspect === 'unknownName');
    const withWrongPassword = refusedLogins.filter((r) => r.aspect === 'wrongPassword');
    return [
      matchRefusedLogins(withoutPassword, (names) =>
        text('Sentinels do not know the master’s password: {0}', names),
      ),
      matchRefusedLogins(withWrongUser, (names) =>
        text('The master rejects the user these sentinels log in as: {0}', names),
      ),
      matchRefusedLogins(withWrongPassword, (names) =>
        text(
          '{0} rejects the password of these sentinels: {1}',
          withWrongPassword[0]?.server.name ?? '',
          names,
        ),
      ),
    ].flat();
  },
});

function findRefusedLogin(
  sentinel: MonitoringSentinel,
  { nodes }: TopologySnapshot,
): RefusedLogin | undefined {
  const isMaster = (node: NodeSnapshot): boolean => observedRole(node) === 'master';
  for (const server of [...nodes.filter(isMaster), ...nodes.filter((node) => !isMaster(node))]) {
    const mismatch =
      server.intendedRole !== 'sentinel' &&
      findLoginMismatch({ kind: 'monitoring', from: sentinel.node, to: server });
    if (mismatch) return { ...mismatch, sentinel, server };
  }
  return undefined;
}

function matchRefusedLogins(
  refusedLogins: readonly RefusedLogin[],
  describe: (names: string) => Text,
): RuleMatchDraft | [] {
  const [first] = refusedLogins;
  if (!first) return [];
  const sentinels = refusedLogins.map((r) => r.sentinel.node);
  const isRefusedByMaster = observedRole(first.server) === 'master';
  return {
    what:
      isRefusedByMaster || first.aspect === 'wrongPassword'
        ? describe(joinNames(sentinels))
        : text('These sentinels cannot log in to {0}: {1}', first.server.name, joinNames(sentinels)),
    why: isRefusedByMaster
      ? text(
          'The master rejects their commands, so they consider it down and cannot promote a replica either.',
        )
      : text(
          'Sentinels use one login for the master and all its replicas. They consider a replica with another password down, and cannot promote it.',
        ),
    nodes: nodeIdsOf(sentinels),
    evidence: refusedLogins.flatMap(({ evidence }, i) => (i === 0 ? evidence : evidence.slice(0, 1))),
    // Sentinels have one password for all nodes, so the master's does not help with a replica that has another.
    remedy: isRefusedByMaster
      ? {
          kind: 'setSentinelPassword',
          sentinels: nodeIdsOf(sentinels),
          masterName: first.sentinel.view.masterName,
        }
      : SAME_PASSWORD_ADVICE,
    symptoms: [SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER],
  };
}

/** The sentinels may not promote any replica: all have priority 0 or were disconnected for too long. */
export const noPromotableReplicaRule = defineRule({
  id: 'no-candidate',
  requiredInputs: ['everyNode'],
  summary: 'No replica is allowed to become master',
  severities: ['warning'],
  repairKinds: ['allowPromotion', 'repoint'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const sentinels = monitoringSentinelsIn(snapshot);
    // Sentinels do not know the replicas of replicas.
    const replicas = replicasIn(snapshot).filter(({ node }) => {
      const upstream = masterOf(node, snapshot);
      return !upstream || observedRole(upstream) !== 'replica';
    });
    if (sentinels.length === 0 || replicas.length === 0) return [];
    // Ten times down-after-milliseconds before the master went down, as in sentinelSelectSlave (sentinel.c).
    const limitsMs = sentinels.map(({ view }) => view.downAfterMs * 10 + (view.downForMs ?? 0));
    const maxLinkDownSeconds = Math.max(...limitsMs) / 1000;
    const withZeroPriority = replicas.filter(({ replication }) => replication.priority === 0);
    const disconnectedTooLong = replicas.filter(
      ({ replication }) =>
        replication.priority !== 0 && (replication.linkDownSeconds ?? 0) > maxLinkDownSeconds,
    );
    if (withZeroPriority.length + disconnectedTooLong.length < replicas.length) return [];
    const nodes = [...withZeroPriority, ...disconnectedTooLong].map((r) => r.node);
    const masters = new Set(disconnectedTooLong.flatMap(({ node }) => masterOf(node, snapshot) ?? []));
    const [master] = masters;
    return {
      subjectKey: 'replicas',
      what: text('No replica is allowed to become master'),
      why: text('If the master fails, the sentinels have no replica to promote.'),
      nodes: nodeIdsOf(nodes),
      evidence: [
        ...withZeroPriority.map(({ node }) => quotedEvidenceLine(node, 'slave_priority:0')),
        ...disconnectedTooLong.map(({ node, replication }) =>
          quotedEvidenceLine(node, `master_link_down_since_seconds:${replication.linkDownSeconds}`),
        ),
      ],
      remedy:
        withZeroPriority.length === 0 && master
          ? { kind: 'repoint', replicas: disconnectedTooLong.map((r) => r.node.id), master: master.id }
          : { kind: 'allowPromotion', nodes: withZeroPriority.map((r) => r.node.id) },
    };
  },
});

export const noQuorumRule = defineRule({
  id: 'no-quorum',
  requiredInputs: ['quorum'],
  optionalInputs: ['container', 'acl', 'config'],
  summary: 'Too few sentinels are available to agree on a failover',
  severities: ['error'],
  repairKinds: ['startNodes', 'unpauseNodes', 'joinNetwork'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const withoutQuorum = monitoringSentinelsIn(snapshot).filter(
      ({ view }) => view.ckquorumReply.startsWith('NOQUORUM') && !isQuorumTooLarge(view),
    );
    const [first] = withoutQuorum;
    if (!first || snapshot.nodes.some(secretChangedSincePodStartOf)) return [];
    return {
      subjectKey: 'sentinels',
      what: text('Too few sentinels are available to agree on a failover'),
      why: text('If the master fails now, no replica takes over.'),
      nodes: idsOfSentinels(withoutQuorum),
      evidence: withoutQuorum.map(({ node, view }) => quotedEvidenceLine(node, view.ckquorumReply)),
      remedy:
        remedyForDownNodes(sentinelNodes(snapshot)) ??
        text(
          'This command lists the missing sentinels as s_down. Start them if they are stopped: {0}',
          redisCliLineFor(first.node, 'SENTINEL', 'SENTINELS', first.view.masterName),
        ),
    };
  },
});

/** Below `min`, a short pause on a busy machine looks like a failure. Above `max`, an outage lasts for minutes. */
const DOWN_AFTER_RANGE_MS = { min: 500, max: 120_000 };

const MAX_FAILOVER_TIMEOUT_MS = 3_600_000;

export const unusualSentinelTimeoutsRule = defineRule({
  id: 'sentinel-timeouts',
  optionalInputs: ['container'],
  summary: 'The sentinels’ timeouts are far too short or too long',
  severities: ['warning', 'info'],
  repairKinds: ['setSentinelTimes'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const unusualTimeouts = sentinelsIn(snapshot).flatMap(({ node }) =>
      (monitoredMasterConfigsOf(node) ?? []).flatMap((masterConfig) => {
        const what = describeUnusualTimeouts(masterConfig);
        return what ? [{ node, m: masterConfig, what }] : [];
      }),
    );
    const [first] = unusualTimeouts;
    if (!first) return [];
    const spec = sentinelSpecOf(snapshot);
    const areTimeoutsFromSpec = unusualTimeouts.every(
      ({ m }) => m.downAfterMs === spec?.downAfterMs && m.failoverTimeoutMs === spec.failoverTimeoutMs,
    );
    const isExtreme = unusualTimeouts.some(
      ({ m }) => m.downAfterMs < DOWN_AFTER_RANGE_MS.min || m.downAfterMs > DOWN_AFTER_RANGE_MS.max,
    );
    const repair: Repair = {
      kind: 'setSentinelTimes',
      sentinels: unusualTimeouts.map((o) => o.node.id),
      masterName: first.m.name,
      downAfterMs: 5000,
      failoverTimeoutMs: 60_000,
    };
    return {
      subjectKey: first.m.name,
      what: first.what,
      why: text(
        'down-after-milliseconds determines how long an outage lasts. failover-timeout determines how long the sentinels wait before they retry a failed failover.',
      ),
      nodes: unusualTimeouts.map((o) => o.node.id),
      evidence: unusualTimeouts.map(({ node, m }) =>
        quotedEvidenceLine(
          node,
          `down-after-milliseconds ${m.downAfterMs}, failover-timeout ${m.failoverTimeoutMs}`,
        ),
      ),
      severity: isExtreme && !areTimeoutsFromSpec ? 'warning' : 'info',
      remedy: areTimeoutsFromSpec
        ? text('You chose these timeouts. Outside of tests, 5 s and 60 s are usual.')
        : repair,
      ...(areTimeoutsFromSpec && { repairOnRequest: repair }),
      // A sentinel saves every SENTINEL SET in its file, so its timeouts are always written.
      isDeliberateSetting:
        areTimeoutsFromSpec ||
        (snapshot.origin === 'discovered' &&
          !unusualTimeouts.some(({ node }) => node.evidence?.promotionBlock)),
      symptoms: [{ rules: ['settings-differ'], onlyOnNodeIds: unusualTimeouts.map((o) => o.node.id) }],
    };
  },
});

function describeUnusualTimeouts({
  downAfterMs,
  failoverTimeoutMs,
}: MonitoredMasterEvidence): Text | undefined {
  const downAfter = formatDuration(downAfterMs);
  const failoverTimeout = formatDuration(failoverTimeoutMs);
  if (downAfterMs < DOWN_AFTER_RANGE_MS.min)
    return text('Sentinels consider the master down after only {0} without a reply', downAfter);
  if (downAfterMs > DOWN_AFTER_RANGE_MS.max)
    return text('Sentinels wait {0} before they consider the master down', downAfter);
  if (failoverTimeoutMs < downAfterMs)
    return text(
      'The failover timeout is {0}, shorter than the {1} it takes to detect a failure',
      failoverTimeout,
      downAfter,
    );
  if (failoverTimeoutMs > MAX_FAILOVER_TIMEOUT_MS)
    return text('A failed failover is not retried for at least {0}', failoverTimeout);
  return undefined;
}

const sentinelSpecOf = ({ spec }: TopologySnapshot): SentinelSpec | undefined =>
  spec?.shape === 'sentinel' ? spec : undefined;

const isQuorumTooLarge = (view: SentinelView): boolean => view.quorum > listedSentinelCount(view);

export const quorumTooLargeRule = defineRule({
  id: 'quorum-too-large',
  optionalInputs: ['container'],
  summary: 'The quorum is larger than the number of sentinels',
  severities: ['error'],
  repairKinds: ['setQuorum', 'startNodes', 'unpauseNodes', 'joinNetwork'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    // Sentinels that are running but have not found each other are a different problem.
    const runningCount = sentinelsIn(snapshot).length;
    const affectedSentinels = monitoringSentinelsIn(snapshot).filter(
      ({ view }) => isQuorumTooLarge(view) && view.quorum > runningCount,
    );
    const [first] = affectedSentinels;
    if (!first) return [];
    const listedCount = listedSentinelCount(first.view);
    const allSentinels = sentinelNodes(snapshot);
    const specQuorum = sentinelSpecOf(snapshot)?.quorum;
    return {
      subjectKey: 'sentinels',
      what:
        allSentinels.length > listedCount
          ? text(
              'The quorum is {0}, but {1} knows only {2} of the sentinels',
              first.view.quorum,
              first.node.name,
              listedCount,
            )
          : listedCount === 1
            ? text('The quorum is {0}, but there is only one sentinel', first.view.quorum)
            : text('The quorum is {0}, but there are {1} sentinels', first.view.quorum, listedCount),
      why: text('They can never agree that the master is down, so there will be no failover.'),
      nodes: idsOfSentinels(affectedSentinels),
      evidence: affectedSentinels.map(({ node, view }) =>
        quotedEvidenceLine(node, `quorum ${view.quorum}, num-other-sentinels ${view.otherSentinels.length}`),
      ),
      remedy: remedyForDownNodes(allSentinels) ?? {
        kind: 'setQuorum',
        sentinels: idsOfSentinels(affectedSentinels),
        masterName: first.view.masterName,
        quorum: specQuorum !== undefined && specQuorum <= listedCount ? specQuorum : majorityOf(listedCount),
      },
    };
  },
});

/** A sentinel that noticed a jump of its clock or was not scheduled for a while. */
export const sentinelInTiltRule = defineRule({
  id: 'tilt',
  optionalInputs: ['log'],
  summary: 'A sentinel is in TILT mode, in which it only observes',
  severities: ['warning'],
  find: matchEachNodeOf(sentinelsIn, ({ node, pollResult }) => {
    if (!pollResult.isInTilt) return undefined;
    return {
      what: text('{0} is in TILT mode', node.name),
      why: text(
        'The sentinel was blocked or paused for more than two seconds, or its clock jumped. For 30 seconds, it keeps monitoring but takes no action.',
      ),
      evidence: [
        quotedEvidenceLine(node, 'sentinel_tilt:1'),
        ...(node.evidence?.log ?? []).slice(-2).map(({ message }) => quotedEvidenceLine(node, message)),
      ],
      remedy: text(
        'TILT mode ends by itself. If it happens again, check the machine’s load, disk and clock, and how long host names take to resolve.',
      ),
    };
  }),
});

/** Fewer than three sentinels: if one of two fails, the other has no majority. */
export const tooFewSentinelsRule = defineRule({
  id: 'too-few-sentinels',
  summary: 'There are fewer than three sentinels',
  severities: ['info'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const monitoringSentinels = monitoringSentinelsIn(snapshot);
    const nodeCount = sentinelNodes(snapshot).length;
    const sentinelCount = Math.max(
      nodeCount,
      ...monitoringSentinels.map(({ view }) => listedSentinelCount(view)),
    );
    if (monitoringSentinels.length === 0 || sentinelCount >= 3) return [];
    return {
      subjectKey: 'sentinels',
      what:
        sentinelCount === 1
          ? text('There is only one sentinel; at least 3 are needed')
          : text('There are {0} sentinels; at least 3 are needed', sentinelCount),
      why: text('A failover needs a majority: with fewer than 3 sentinels, losing one prevents failover.'),
      nodes: idsOfSentinels(monitoringSentinels),
      evidence: monitoringSentinels.map(({ node, view }) =>
        quotedEvidenceLine(node, `num-other-sentinels ${view.otherSentinels.length}`),
      ),
      remedy: text('Add sentinels until there are 3, on machines that do not fail at the same time.'),
    };
  },
});
