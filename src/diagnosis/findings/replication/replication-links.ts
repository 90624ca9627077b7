import { type KnownMessage, meaningOf, SYNC_MESSAGES } from '../../../core/logs/known-messages';
import { latestEntries, unresolvedNames } from '../../../core/logs/log-causes';
import { isMasterElsewhere } from '../../../core/model/cluster-facts';
import { fullSyncOf } from '../../../core/model/health/replica-progress';
import { isOutOfSight } from '../../../core/model/rules/address-place';
import { areApart, commonNetwork } from '../../../core/model/rules/networks';
import {
  type EvidenceLine,
  evidenceLine,
  idsOf,
  linkFields,
  observation,
  type Rule,
} from '../../../core/model/rules/rule';
import type { RuleId } from '../../../core/model/rules/rule-id';
import { recordLines } from '../../../core/model/rules/server-records';
import {
  replicasOf,
  SENTINELS_WITHOUT_MASTER,
  symptomsOfLostReplica,
} from '../../../core/model/rules/symptoms';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { dataNodes, keysOf, masterOf, mastersOf, nodeAt, observedRole } from '../../../core/model/topology';
import { only } from '../../../core/model/util/collections';
import { mayBeOver, missingName, whyUnresolved } from '../../kubernetes/pod-names';
import { checkLink, isRunning } from '../../links/check-link';
import {
  boundAddresses,
  isOwnHost,
  isOwnLoopback,
  LINK_INPUTS,
  type Link,
  type Mismatch,
} from '../../links/ends';
import { joinRemedy } from '../../links/route';
import {
  type Conditional,
  type Cure,
  checkItsMachine,
  defineRule,
  type Explained,
  type Found,
  onEach,
  type RuleDefinition,
} from '../define-rule';
import { commandOn, unexplainedLink } from '../next-step';
import { type ReplicaNode, replicasIn } from '../roles';
import { breakLoop } from './replica-loop';

/** The rule that reports a broken link. */
type LinkCause = Extract<RuleId, `link-${string}` | 'sync-fails' | 'upstream-away'>;

/** A replica without a link to its master, and the likely cause. */
interface BrokenLink extends ReplicaNode {
  readonly dialed: Link['dialed'];
  readonly address: string;
  /** The node at that address; undefined if it is none of this topology's nodes. */
  readonly master: NodeSnapshot | undefined;
  readonly cause: LinkCause;
  readonly mismatch: Mismatch | undefined;
}

/**
 * All links that are down. Leaves out replicas in a full sync that may succeed, and those whose master announces a
 * wrong address, which is a finding about the master.
 */
export function brokenLinks(snapshot: TopologySnapshot): BrokenLink[] {
  return replicasIn(snapshot).flatMap(({ node, facts }) => {
    if (facts.link === 'up' || masterOf(node, snapshot)?.evidence?.misannounced) return [];
    const sync = fullSyncOf(node, snapshot);
    const hasFailed = meaningOf(node.evidence?.linkError, SYNC_MESSAGES) !== undefined;
    if (sync === 'accepted' && !hasFailed) return [];
    const dialed = { host: facts.masterHost, port: facts.masterPort };
    const master = nodeAt(snapshot, dialed.host, dialed.port);
    const to = master?.container ? master : (meantMaster({ node, facts }, snapshot) ?? master);
    const mismatch =
      to && to !== node && (isRunning(to) || areApart(node, to))
        ? checkLink({ kind: 'replication', from: node, to, dialed }, snapshot)
        : undefined;
    const link = { node, facts, master, mismatch, dialed, address: `${dialed.host}:${dialed.port}` };
    const cause = causeOf(link, snapshot);
    return sync === 'asked' && !mismatch && !node.evidence?.linkError ? [] : { ...link, cause };
  });
}

/** The data node on the host that a replica dials, whatever its port. */
function meantMaster({ node, facts }: ReplicaNode, { nodes }: TopologySnapshot): NodeSnapshot | undefined {
  const there = nodes.filter(
    (n) => n !== node && n.container && n.intended !== 'sentinel' && isOwnHost(n, facts.masterHost),
  );
  return there.length === 1 ? there[0] : there.find((n) => observedRole(n) === 'master');
}

/** The mismatches that have a rule of their own. */
const CAUSES: Partial<Record<Mismatch['aspect'], LinkCause>> = {
  network: 'link-other-network',
  port: 'link-wrong-port',
  protectedMode: 'link-protected-mode',
  noPassword: 'link-without-password',
  noName: 'link-wrong-password',
  unknownName: 'link-wrong-password',
  wrongPassword: 'link-wrong-password',
};

function causeOf(link: Omit<BrokenLink, 'cause'>, snapshot: TopologySnapshot): LinkCause {
  const { node, facts, master, mismatch } = link;
  if (master === node || masterOf(node, snapshot) === node) return 'link-to-itself';
  if (facts.masterPort === node.port && isOwnLoopback(node, facts.masterHost)) return 'link-to-itself';
  if (master && isInRing(node, snapshot)) return 'link-ring';
  if (master?.answer.kind === 'sentinel') return 'link-wrong-port';
  if (mismatch) return CAUSES[mismatch.aspect] ?? 'sync-fails';
  // An address without a container that has never answered is more likely a mistake than a master that is away.
  const isUnknown =
    !master ||
    (node.container &&
      !master.container &&
      facts.linkDownSeconds === -1 &&
      !isMasterElsewhere(master, snapshot));
  const { linkError = '' } = node.evidence ?? {};
  const isRejected = /WRONGPASS|invalid password|invalid username-password/i.test(linkError);
  // A master that rejects our login too is not away.
  if (isRejected && master?.answer.kind === 'notAsked') return 'link-wrong-password';
  if (!isUnknown && master.answer.kind !== 'data') return 'upstream-away';
  const meant = master ? undefined : meantMaster(link, snapshot);
  if (meant && meant.port !== facts.masterPort) return 'link-wrong-port';
  // The settings agree, or could not be read.
  if (isRejected) return 'link-wrong-password';
  if (/NOAUTH/.test(linkError)) return 'link-without-password';
  if (/-DENIED|protected mode/.test(linkError)) return 'link-protected-mode';
  if (loggedObstacle(node)) return 'sync-fails';
  if (cannotResolve(link)) return 'link-refused';
  return isUnknown ? 'link-refused' : 'link-unexplained';
}

/** A name can mean a pod that the cluster's DNS does not know by it. The replica's latest attempt decides. */
function cannotResolve({ node, facts, master }: Omit<BrokenLink, 'cause'>): boolean {
  const { log = [], linkError = '' } = node.evidence ?? {};
  if (!master?.pod || mayBeOver(facts.masterHost, master)) return false;
  if (missingName(facts.masterHost, master.pod)) return true;
  return linkError.startsWith('Unable to connect') && unresolvedNames(log).has(facts.masterHost);
}

function loggedObstacle({ evidence }: NodeSnapshot): KnownMessage | undefined {
  // An error that the master sends about its own disk is a finding about the master.
  return evidence?.linkError?.includes('MISCONF') ? undefined : meaningOf(evidence?.linkError, SYNC_MESSAGES);
}

/** Whether following the chain of masters from a replica leads back to it. */
export function isInRing(start: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  let at: NodeSnapshot | undefined = start;
  for (let hops = 0; hops < snapshot.nodes.length && at; hops++) {
    if (at.answer.kind !== 'data' || at.answer.replication.role !== 'replica') return false;
    at = nodeAt(snapshot, at.answer.replication.masterHost, at.answer.replication.masterPort);
    if (at === start) return true;
  }
  return false;
}

/** What a replica reports about its broken link. */
function linkEvidence({ node, facts, master, cause, mismatch }: BrokenLink): Conditional<EvidenceLine> {
  const seconds =
    facts.linkDownSeconds === undefined ? '' : `, master_link_down_since_seconds:${facts.linkDownSeconds}`;
  const state = evidenceLine(node, `${linkFields(facts)}${seconds}`);
  const log = node.evidence?.linkError;
  const rejectsReads = node.evidence?.settings?.['replica-serve-stale-data'] === 'no';
  const peerLog = cause === 'link-unexplained' ? latestEntries(master?.evidence?.log ?? [], 10_000) : [];
  const peerError = peerLog.findLast(
    ({ level, message }) =>
      level === 'warning' && /error|fail[e ]|timedout/i.test(message) && !message.startsWith('WARNING'),
  );
  return [
    state,
    mismatch?.evidence,
    log !== undefined && evidenceLine(node, log),
    master && peerError && evidenceLine(master, peerError.message),
    master && cause === 'link-unexplained' && recordLines(master),
    rejectsReads && evidenceLine(node, 'replica-serve-stale-data no'),
    rejectsReads && observation(node, 'reads fail with MASTERDOWN'),
  ];
}

/** The only node that answers as master; undefined if there is none or several. */
export function onlyMaster(snapshot: TopologySnapshot): NodeSnapshot | undefined {
  if (snapshot.nodes.some((node) => isMasterElsewhere(node, snapshot))) return undefined;
  return only(mastersOf(snapshot));
}

interface LinkRule extends Pick<RuleDefinition, 'needs' | 'summary' | 'repairs' | 'settleMs'> {
  readonly id: LinkCause;
  readonly what: (link: BrokenLink, snapshot: TopologySnapshot) => Text;
  readonly why: Text;
  readonly remedy: (link: BrokenLink, master: NodeSnapshot | undefined) => Found['remedy'];
  /** Follows `why`. */
  readonly hint?: (link: BrokenLink) => Text | undefined;
  /** Takes the place of `remedy`. */
  readonly byHand?: (link: BrokenLink, snapshot: TopologySnapshot) => Cure | undefined;
}

function symptomsOf(link: BrokenLink, snapshot: TopologySnapshot): Explained {
  const { node, facts, master, cause, mismatch } = link;
  const keepsUsOut = mismatch && master && isRunning(master) && !observedRole(master);
  return [
    ...symptomsOfLostReplica(node, snapshot),
    // A replica without a link refuses its own replicas (NOMASTERLINK).
    { rules: ['link-unexplained'], on: idsOf(replicasOf([node], snapshot)) },
    // It keeps us out as well, or we cannot see it, so nothing shows that it is down.
    (keepsUsOut || farMasterOf(link, snapshot)) && 'no-master',
    // The commands for pods cure the whole loop.
    cause === 'link-ring' &&
      node.pod && ['link-ring', 'link-unexplained', 'chained-replica', SENTINELS_WITHOUT_MASTER],
    facts.priority !== 0 && 'no-candidate',
    cause === 'sync-fails' && master && { rules: ['sync-loop'], on: [master.id] },
  ];
}

const withHint = (why: Text, hint: Text | undefined): Text => (hint && joinTexts([why, hint], ' ')) ?? why;

/** Creates the rule for one cause of a broken link. */
function linkRule({ what, why, hint, remedy, byHand, ...rule }: LinkRule): Rule {
  return defineRule({
    ...rule,
    uses: LINK_INPUTS,
    severities: ['error'],
    afterMs: 8000,
    find: onEach(brokenLinks, (link, snapshot) => {
      if (link.cause !== rule.id) return undefined;
      return {
        what: what(link, snapshot),
        why: withHint(why, hint?.(link)),
        evidence: linkEvidence(link),
        ...(byHand?.(link, snapshot) ?? { remedy: remedy(link, onlyMaster(snapshot)) }),
        explains: symptomsOf(link, snapshot),
      };
    }),
  });
}

/** Points the replica to the only master. If there is none or several, that must be repaired first. */
const followMasterRemedy = ({ node }: BrokenLink, master: NodeSnapshot | undefined): Found['remedy'] =>
  master && master !== node
    ? { kind: 'repoint', replicas: [node.id], master: master.id }
    : text('First decide which node should be the master.');

export const linkOtherNetwork = linkRule({
  id: 'link-other-network',
  needs: ['container'],
  summary: 'A replica shares no network with its master',
  repairs: ['joinNetwork'],
  what: ({ node, address }) => text('{0} shares no network with its master {1}', node.name, address),
  why: text(
    'Containers can reach each other only on a shared network, so this replica is becoming outdated.',
  ),
  remedy: ({ node, master }) => joinRemedy([node], master && commonNetwork([master])),
});

export const linkProtectedMode = linkRule({
  id: 'link-protected-mode',
  needs: ['log'],
  summary: 'A master in protected mode rejects its replica',
  what: ({ node, address }) =>
    text('The master {1} is in protected mode and rejects {0}', node.name, address),
  why: text('Without a password, protected mode accepts only clients from the same container.'),
  remedy: () => text('Set a password on all nodes, or set “protected-mode no” on the master.'),
});

/** A replica's master if that may be on another machine, and there is none here that could be meant instead. */
const farMasterOf = ({ master }: BrokenLink, snapshot: TopologySnapshot): NodeSnapshot | undefined =>
  isOutOfSight(master, snapshot) && !snapshot.nodes.some((node) => observedRole(node) === 'master')
    ? master
    : undefined;

export const linkRefused = linkRule({
  id: 'link-refused',
  summary: 'A replica replicates a server that is not one of these nodes',
  repairs: ['repoint'],
  what: (link, snapshot) => {
    const { node, address } = link;
    const { masterHost } = link.facts;
    if (cannotResolve(link) || unresolvedNames(node.evidence?.log ?? []).has(masterHost))
      return text('{0} cannot resolve the host name “{1}”', node.name, masterHost);
    if (farMasterOf(link, snapshot)) return text('{0} cannot connect to its master {1}', node.name, address);
    return text('{0} replicates {1}, which is not a node of this topology', node.name, address);
  },
  why: text('This replica receives no updates, so its data is becoming outdated.'),
  remedy: followMasterRemedy,
  hint: ({ master, facts }) => master?.pod && whyUnresolved(facts.masterHost, master.pod),
  byHand: (link, snapshot) => {
    const master = farMasterOf(link, snapshot);
    return master && { remedy: checkItsMachine(master, snapshot) };
  },
});

export const linkRing = linkRule({
  id: 'link-ring',
  summary: 'Replicas replicate each other',
  repairs: ['repoint', 'takeOver'],
  what: ({ node, address }) =>
    text('{0} replicates {1}, and the replication chain loops back to {0}', node.name, address),
  why: text('When replicas replicate each other in a loop, none of them accepts writes.'),
  // Without a master, as after a failover that was interrupted halfway, promote the replica with the most data.
  remedy: (link, master) =>
    master ? followMasterRemedy(link, master) : { kind: 'takeOver', replicas: [link.node.id] },
  byHand: ({ node }, snapshot) => (node.pod ? breakLoop(snapshot) : undefined),
});

export const linkToItself = linkRule({
  id: 'link-to-itself',
  summary: 'A replica is configured to replicate itself',
  repairs: ['repoint'],
  what: ({ node, address }) => text('{0} is configured to replicate itself ({1})', node.name, address),
  why: text('It accepts no writes from clients, and receives none from a master.'),
  remedy: followMasterRemedy,
  byHand: ({ node }, snapshot) => {
    const others = dataNodes(snapshot).filter((other) => other !== node);
    const isMeant = others.every(
      (other) => masterOf(other, snapshot) === node && keysOf(other) <= keysOf(node),
    );
    if (!isMeant || others.length === 0) return undefined;
    return {
      remedy: text(
        'There is no master. The other nodes follow {0} and have no more keys than it, so make it the master. They then take over its data.',
        node.name,
      ),
      commands: [commandOn(node, 'REPLICAOF', 'NO', 'ONE')],
    };
  },
});

export const linkUnexplained = linkRule({
  id: 'link-unexplained',
  summary: 'A replica is not connected to its master, although the master responds',
  // By default, a master waits five seconds for more replicas before it sends its snapshot.
  settleMs: 7000,
  what: ({ node, address }) =>
    text('{0} is not connected to its master {1}, although the master responds', node.name, address),
  why: text('This replica receives no updates, so its data is becoming outdated.'),
  hint: ({ node, master, facts }) => {
    const uptime = master?.answer.kind === 'data' ? master.answer.server.uptimeSeconds : undefined;
    const isNewPod = master?.pod && uptime !== undefined && uptime <= (facts.linkDownSeconds ?? 0);
    const isDialing = /sync started$/.test(node.evidence?.log?.at(-1)?.message ?? '');
    return isNewPod && isDialing
      ? text(
          'The master was restarted meanwhile, and the replica may still be dialing the address of its old pod. It looks up the name again after repl-timeout, 60 s by default.',
        )
      : undefined;
  },
  remedy: ({ node, master = node, dialed }) =>
    unexplainedLink({ kind: 'replication', from: node, to: master, dialed }),
});

export const syncFails = linkRule({
  id: 'sync-fails',
  needs: ['config', 'log'],
  summary: 'A replica cannot synchronize, for a reason that its log or the settings show',
  repairs: ['setMasterPassword', 'setConfig', 'repoint'],
  what: (link) =>
    text(
      '{0} cannot synchronize with its master: {1}',
      link.node.name,
      (link.mismatch ?? loggedObstacle(link.node))?.cause ?? '',
    ),
  why: text('This replica receives no updates, so its data is becoming outdated.'),
  remedy: (link, master) => {
    const { node, facts, mismatch } = link;
    // The master's usual address needs no restart.
    const hasOtherWay =
      master?.container && facts.masterHost.includes(':') && boundAddresses(master).includes('0.0.0.0');
    if (mismatch?.aspect === 'bind' && hasOtherWay && !link.master?.container)
      return followMasterRemedy(link, master);
    return mismatch?.remedy ?? text('{0}', loggedObstacle(node)?.advice ?? '');
  },
  byHand: ({ node, mismatch }, snapshot) => {
    const refused = /NOPERM.* run the '([\w|-]+)' command/.exec(node.evidence?.linkError ?? '')?.[1];
    if (mismatch || refused === undefined) return undefined;
    const user = node.evidence?.config?.masterLogin?.user || 'default';
    const answering = dataNodes(snapshot).filter(({ answer }) => answer.kind === 'data');
    return {
      remedy: text('Give the user {0} the permission {1} on every node.', user, `+${refused}`),
      commands: answering.map((one) => commandOn(one, 'ACL', 'SETUSER', user, `+${refused}`)),
    };
  },
});

export const linkWithoutPassword = linkRule({
  id: 'link-without-password',
  needs: ['config'],
  summary: 'A replica sends no password, but its master requires one',
  repairs: ['setMasterPassword'],
  what: ({ node, address }) =>
    text('{0} sends no password, but its master {1} requires one', node.name, address),
  why: text('The master refuses the replication request, so this replica is becoming outdated.'),
  remedy: ({ node }) => ({ kind: 'setMasterPassword', nodes: [node.id] }),
});

export const linkWrongPassword = linkRule({
  id: 'link-wrong-password',
  needs: ['config'],
  summary: 'A master rejects the user or password of its replica',
  repairs: ['setMasterPassword'],
  what: ({ node, address, mismatch }) =>
    mismatch?.unnamedUser
      ? text(
          '{0} sends the password of the user {2} to its master {1}, but masteruser is not set',
          node.name,
          address,
          mismatch.unnamedUser,
        )
      : text('{0} logs in with a user or password that its master {1} rejects', node.name, address),
  why: text('The master refuses the replication request, so this replica is becoming outdated.'),
  remedy: ({ node }) => ({ kind: 'setMasterPassword', nodes: [node.id] }),
});

export const linkWrongPort = linkRule({
  id: 'link-wrong-port',
  summary: 'A replica looks for its master at the wrong port',
  repairs: ['repoint'],
  what: ({ node, address }) =>
    text('{0} replicates {1}: the host is right, but the port is wrong', node.name, address),
  why: text('The port a server listens on is not always the one it is published on.'),
  remedy: followMasterRemedy,
});
