import { changedSecretOf } from '../../../core/model/answers/refusals';
import { formatDuration } from '../../../core/model/format';
import { namesOf } from '../../../core/model/node-names';
import type { MonitoredEvidence } from '../../../core/model/observed/evidence';
import type { Repair } from '../../../core/model/rules/remedy';
import { evidenceLine, idsOf, wakeNodes } from '../../../core/model/rules/rule';
import { SENTINELS_WITHOUT_MASTER } from '../../../core/model/rules/symptoms';
import { majorityOf } from '../../../core/model/sizes';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../../core/model/snapshot';
import type { SentinelSpec } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import { masterOf, observedRole, sentinelNodes } from '../../../core/model/topology';
import type { Mismatch } from '../../links/ends';
import { loginMismatch, USE_ONE_PASSWORD } from '../../links/handshake';
import { defineRule, type Found, onEach } from '../define-rule';
import { commandOn } from '../next-step';
import { replicasIn, sentinelsIn } from '../roles';
import {
  idsOfSentinels,
  knownSentinels,
  type MonitoringSentinel,
  monitoredIn,
  opinionsIn,
} from './sentinel-views';

/** A sentinel whose login, according to its configuration file, is rejected by a server it monitors. */
interface Refused extends Mismatch {
  readonly sentinel: MonitoringSentinel;
  readonly by: NodeSnapshot;
}

/** Sentinels that lack the master's password or log in as a user the master rejects. */
export const noAuthPass = defineRule({
  id: 'no-auth-pass',
  needs: ['file', 'config'],
  uses: ['acl', 'container'],
  summary: 'Sentinels cannot log in to the master',
  severities: ['error'],
  repairs: ['setSentinelPassword'],
  afterMs: 10_000,
  find: (snapshot) => {
    const refused = opinionsIn(snapshot).flatMap((sentinel) => refusal(sentinel, snapshot) ?? []);
    const lacking = refused.filter((r) => r.aspect === 'noPassword');
    const strange = refused.filter((r) => r.aspect === 'noName' || r.aspect === 'unknownName');
    const wrong = refused.filter((r) => r.aspect === 'wrongPassword');
    return [
      found(lacking, (names) => text('Sentinels do not know the master’s password: {0}', names)),
      found(strange, (names) => text('The master rejects the user these sentinels log in as: {0}', names)),
      found(wrong, (names) =>
        text('{0} rejects the password of these sentinels: {1}', wrong[0]?.by.name ?? '', names),
      ),
    ].flat();
  },
});

function refusal(sentinel: MonitoringSentinel, { nodes }: TopologySnapshot): Refused | undefined {
  const isMaster = (node: NodeSnapshot): boolean => observedRole(node) === 'master';
  for (const by of [...nodes.filter(isMaster), ...nodes.filter((node) => !isMaster(node))]) {
    const mismatch =
      by.intended !== 'sentinel' && loginMismatch({ kind: 'monitoring', from: sentinel.node, to: by });
    if (mismatch) return { ...mismatch, sentinel, by };
  }
  return undefined;
}

function found(refused: readonly Refused[], what: (names: string) => Text): Found | [] {
  const [first] = refused;
  if (!first) return [];
  const sentinels = refused.map((r) => r.sentinel.node);
  const isByMaster = observedRole(first.by) === 'master';
  return {
    what:
      isByMaster || first.aspect === 'wrongPassword'
        ? what(namesOf(sentinels))
        : text('These sentinels cannot log in to {0}: {1}', first.by.name, namesOf(sentinels)),
    why: isByMaster
      ? text(
          'The master rejects their commands, so they consider it down and cannot promote a replica either.',
        )
      : text(
          'Sentinels use one login for the master and all its replicas. They consider a replica with another password down, and cannot promote it.',
        ),
    nodes: idsOf(sentinels),
    evidence: refused.flatMap(({ evidence }, i) => (i === 0 ? evidence : evidence.slice(0, 1))),
    // Sentinels have one password for all nodes, so the master's does not help with a replica that has another.
    remedy: isByMaster
      ? {
          kind: 'setSentinelPassword',
          sentinels: idsOf(sentinels),
          masterName: first.sentinel.view.masterName,
        }
      : USE_ONE_PASSWORD,
    explains: [SENTINELS_WITHOUT_MASTER],
  };
}

/** The sentinels may not promote any replica: all have priority 0 or were disconnected for too long. */
export const noCandidate = defineRule({
  id: 'no-candidate',
  needs: ['everyNode'],
  summary: 'No replica is allowed to become master',
  severities: ['warning'],
  repairs: ['allowPromotion', 'repoint'],
  afterMs: 10_000,
  find: (snapshot) => {
    const sentinels = opinionsIn(snapshot);
    // Sentinels do not know the replicas of replicas.
    const replicas = replicasIn(snapshot).filter(({ node }) => {
      const above = masterOf(node, snapshot);
      return !above || observedRole(above) !== 'replica';
    });
    if (sentinels.length === 0 || replicas.length === 0) return [];
    // Ten times down-after-milliseconds before the master went down, as in sentinelSelectSlave (sentinel.c).
    const limitsMs = sentinels.map(({ view }) => view.downAfterMs * 10 + (view.downForMs ?? 0));
    const tooLong = Math.max(...limitsMs) / 1000;
    const never = replicas.filter(({ facts }) => facts.priority === 0);
    const late = replicas.filter(
      ({ facts }) => facts.priority !== 0 && (facts.linkDownSeconds ?? 0) > tooLong,
    );
    if (never.length + late.length < replicas.length) return [];
    const nodes = [...never, ...late].map((r) => r.node);
    const masters = new Set(late.flatMap(({ node }) => masterOf(node, snapshot) ?? []));
    const [master] = masters;
    return {
      about: 'replicas',
      what: text('No replica is allowed to become master'),
      why: text('If the master fails, the sentinels have no replica to promote.'),
      nodes: idsOf(nodes),
      evidence: [
        ...never.map(({ node }) => evidenceLine(node, 'slave_priority:0')),
        ...late.map(({ node, facts }) =>
          evidenceLine(node, `master_link_down_since_seconds:${facts.linkDownSeconds}`),
        ),
      ],
      remedy:
        never.length === 0 && master
          ? { kind: 'repoint', replicas: late.map((r) => r.node.id), master: master.id }
          : { kind: 'allowPromotion', nodes: never.map((r) => r.node.id) },
    };
  },
});

export const noQuorum = defineRule({
  id: 'no-quorum',
  needs: ['quorum'],
  uses: ['container', 'acl', 'config'],
  summary: 'Too few sentinels are available to agree on a failover',
  severities: ['error'],
  repairs: ['startNodes', 'unpauseNodes', 'joinNetwork'],
  afterMs: 5000,
  find: (snapshot) => {
    const without = opinionsIn(snapshot).filter(
      ({ view }) => view.quorumVerdict.startsWith('NOQUORUM') && !asksTooMuch(view),
    );
    const [first] = without;
    if (!first || snapshot.nodes.some(changedSecretOf)) return [];
    return {
      about: 'sentinels',
      what: text('Too few sentinels are available to agree on a failover'),
      why: text('If the master fails now, no replica takes over.'),
      nodes: idsOfSentinels(without),
      evidence: without.map(({ node, view }) => evidenceLine(node, view.quorumVerdict)),
      remedy:
        wakeNodes(sentinelNodes(snapshot)) ??
        text(
          'This command lists the missing sentinels as s_down. Start them if they are stopped: {0}',
          commandOn(first.node, 'SENTINEL', 'SENTINELS', first.view.masterName),
        ),
    };
  },
});

/**
 * Below `least`, a short pause on a busy machine looks like a failure. Above `most`, an outage lasts for minutes. ms
 */
const DOWN_AFTER = { least: 500, most: 120_000 };

const MAX_FAILOVER_MS = 3_600_000;

export const oddTimes = defineRule({
  id: 'sentinel-timeouts',
  uses: ['container'],
  summary: 'The sentinels’ timeouts are far too short or too long',
  severities: ['warning', 'info'],
  repairs: ['setSentinelTimes'],
  afterMs: 5000,
  find: (snapshot) => {
    const odd = sentinelsIn(snapshot).flatMap(({ node }) =>
      (monitoredIn(node) ?? []).flatMap((m) => {
        const what = wordsFor(m);
        return what ? [{ node, m, what }] : [];
      }),
    );
    const [first] = odd;
    if (!first) return [];
    const spec = sentinelSpecOf(snapshot);
    const isChosen = odd.every(
      ({ m }) => m.downAfterMs === spec?.downAfterMs && m.failoverTimeoutMs === spec.failoverTimeoutMs,
    );
    const isExtreme = odd.some(
      ({ m }) => m.downAfterMs < DOWN_AFTER.least || m.downAfterMs > DOWN_AFTER.most,
    );
    const repair: Repair = {
      kind: 'setSentinelTimes',
      sentinels: odd.map((o) => o.node.id),
      masterName: first.m.name,
      downAfterMs: 5000,
      failoverTimeoutMs: 60_000,
    };
    return {
      about: first.m.name,
      what: first.what,
      why: text(
        'down-after-milliseconds determines how long an outage lasts. failover-timeout determines how long the sentinels wait before they retry a failed failover.',
      ),
      nodes: odd.map((o) => o.node.id),
      evidence: odd.map(({ node, m }) =>
        evidenceLine(
          node,
          `down-after-milliseconds ${m.downAfterMs}, failover-timeout ${m.failoverTimeoutMs}`,
        ),
      ),
      severity: isExtreme && !isChosen ? 'warning' : 'info',
      remedy: isChosen ? text('You chose these timeouts. Outside of tests, 5 s and 60 s are usual.') : repair,
      ...(isChosen && { withheld: repair }),
      // A sentinel saves every SENTINEL SET in its file, so its timeouts are always written.
      isChoice:
        isChosen || (snapshot.origin === 'discovered' && !odd.some(({ node }) => node.evidence?.hold)),
      explains: [{ rules: ['settings-differ'], on: odd.map((o) => o.node.id) }],
    };
  },
});

function wordsFor({ downAfterMs, failoverTimeoutMs }: MonitoredEvidence): Text | undefined {
  const down = formatDuration(downAfterMs);
  const failover = formatDuration(failoverTimeoutMs);
  if (downAfterMs < DOWN_AFTER.least)
    return text('Sentinels consider the master down after only {0} without a reply', down);
  if (downAfterMs > DOWN_AFTER.most)
    return text('Sentinels wait {0} before they consider the master down', down);
  if (failoverTimeoutMs < downAfterMs)
    return text(
      'The failover timeout is {0}, shorter than the {1} it takes to detect a failure',
      failover,
      down,
    );
  if (failoverTimeoutMs > MAX_FAILOVER_MS)
    return text('A failed failover is not retried for at least {0}', failover);
  return undefined;
}

const sentinelSpecOf = ({ spec }: TopologySnapshot): SentinelSpec | undefined =>
  spec?.shape === 'sentinel' ? spec : undefined;

const asksTooMuch = (view: SentinelView): boolean => view.quorum > knownSentinels(view);

export const quorumTooLarge = defineRule({
  id: 'quorum-too-large',
  uses: ['container'],
  summary: 'The quorum is larger than the number of sentinels',
  severities: ['error'],
  repairs: ['setQuorum', 'startNodes', 'unpauseNodes', 'joinNetwork'],
  afterMs: 5000,
  find: (snapshot) => {
    // Sentinels that are running but have not found each other are a different problem.
    const running = sentinelsIn(snapshot).length;
    const wrong = opinionsIn(snapshot).filter(({ view }) => asksTooMuch(view) && view.quorum > running);
    const [first] = wrong;
    if (!first) return [];
    const count = knownSentinels(first.view);
    const present = sentinelNodes(snapshot);
    const chosen = sentinelSpecOf(snapshot)?.quorum;
    return {
      about: 'sentinels',
      what:
        present.length > count
          ? text(
              'The quorum is {0}, but {1} knows only {2} of the sentinels',
              first.view.quorum,
              first.node.name,
              count,
            )
          : count === 1
            ? text('The quorum is {0}, but there is only one sentinel', first.view.quorum)
            : text('The quorum is {0}, but there are {1} sentinels', first.view.quorum, count),
      why: text('They can never agree that the master is down, so there will be no failover.'),
      nodes: idsOfSentinels(wrong),
      evidence: wrong.map(({ node, view }) =>
        evidenceLine(node, `quorum ${view.quorum}, num-other-sentinels ${view.otherSentinels.length}`),
      ),
      remedy: wakeNodes(present) ?? {
        kind: 'setQuorum',
        sentinels: idsOfSentinels(wrong),
        masterName: first.view.masterName,
        quorum: chosen !== undefined && chosen <= count ? chosen : majorityOf(count),
      },
    };
  },
});

/** A sentinel that noticed a jump of its clock or was not scheduled for a while. */
export const tilt = defineRule({
  id: 'tilt',
  uses: ['log'],
  summary: 'A sentinel is in TILT mode, in which it only observes',
  severities: ['warning'],
  find: onEach(sentinelsIn, ({ node, answer }) => {
    if (!answer.tilt) return undefined;
    return {
      what: text('{0} is in TILT mode', node.name),
      why: text(
        'The sentinel was blocked or paused for more than two seconds, or its clock jumped. For 30 seconds, it keeps monitoring but takes no action.',
      ),
      evidence: [
        evidenceLine(node, 'sentinel_tilt:1'),
        ...(node.evidence?.log ?? []).slice(-2).map(({ message }) => evidenceLine(node, message)),
      ],
      remedy: text(
        'TILT mode ends by itself. If it happens again, check the machine’s load, disk and clock, and how long host names take to resolve.',
      ),
    };
  }),
});

/** Fewer than three sentinels: if one of two fails, the other has no majority. */
export const tooFewSentinels = defineRule({
  id: 'too-few-sentinels',
  summary: 'There are fewer than three sentinels',
  severities: ['info'],
  afterMs: 5000,
  find: (snapshot) => {
    const opinions = opinionsIn(snapshot);
    const made = sentinelNodes(snapshot).length;
    const most = Math.max(made, ...opinions.map(({ view }) => knownSentinels(view)));
    if (opinions.length === 0 || most >= 3) return [];
    return {
      about: 'sentinels',
      what:
        most === 1
          ? text('There is only one sentinel; at least 3 are needed')
          : text('There are {0} sentinels; at least 3 are needed', most),
      why: text('A failover needs a majority: with fewer than 3 sentinels, losing one prevents failover.'),
      nodes: idsOfSentinels(opinions),
      evidence: opinions.map(({ node, view }) =>
        evidenceLine(node, `num-other-sentinels ${view.otherSentinels.length}`),
      ),
      remedy: text('Add sentinels until there are 3, on machines that do not fail at the same time.'),
    };
  },
});
