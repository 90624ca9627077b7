import { isMasterAccordingToPeers } from '../../../core/model/cluster-facts';
import { fullSyncState } from '../../../core/model/health/replica-progress';
import { mayNodeRunOutsideEngine } from '../../../core/model/rules/address-kind';
import {
  type EvidenceLine,
  type FindingRule,
  formatMasterLinkFields,
  inferredEvidenceLine,
  nodeIdsOf,
  quotedEvidenceLine,
} from '../../../core/model/rules/rule';
import type { RuleId } from '../../../core/model/rules/rule-id';
import {
  replicasOfMasters,
  SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER,
  symptomsOfLostReplica,
} from '../../../core/model/rules/symptoms';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { dataNodes, findNodeAt, keyCountOf, masterOf, observedRole } from '../../../core/model/topology';
import { mayLookupPredatePod, whyNameIsNotInDns, whyPodNameUnresolved } from '../../kubernetes/pod-names';
import { findLinkMismatch, isServerProcessUp } from '../../links/check-link';
import {
  boundAddresses,
  isHostOfNode,
  LINK_CHECK_INPUTS,
  type LinkMismatch,
  loopbackLeadsToNodeItself,
  type NodeLink,
} from '../../links/link-ends';
import { joinNetworkRemedyFor } from '../../links/route-checks';
import {
  findLogMessageExplanation,
  type LogMessageExplanation,
  SYNC_ERROR_EXPLANATIONS,
} from '../../logs/known-messages';
import { findUnresolvedHostnames, latestLogEntries } from '../../logs/log-causes';
import { mostCommonNetwork, nodesShareNoNetwork } from '../../networks';
import { recentRefusalEvidenceLines } from '../../recent-refusals';
import { type ReplicaNode, replicasIn, soleMasterOf } from '../../roles';
import {
  type ConditionalList,
  defineRule,
  matchEachNodeOf,
  type RuleDefinition,
  type RuleMatchDraft,
  type RuleMatchRemedy,
  type SymptomList,
} from '../define-rule';
import { adviseOnUnexplainedLink, redisCliLineFor } from '../next-step';
import { adviseCheckingRemoteMachine } from '../nodes-outside-engine';
import { breakReplicationLoopRemedy } from './replica-loop';

type BrokenLinkRuleId = Extract<RuleId, `link-${string}` | 'sync-fails' | 'upstream-away'>;

/** A replica without a link to its master, and the likely cause. */
interface BrokenReplicationLink extends ReplicaNode {
  readonly dialedAddress: NodeLink['dialedAddress'];
  readonly address: string;
  /** The node at that address; undefined if it is none of this topology's nodes. */
  readonly master: NodeSnapshot | undefined;
  readonly cause: BrokenLinkRuleId;
  readonly mismatch: LinkMismatch | undefined;
}

/**
 * All links that are down. Leaves out replicas in a full sync that may succeed, and those whose master announces a
 * wrong address, which is a finding about the master.
 */
export function brokenReplicationLinksIn(snapshot: TopologySnapshot): BrokenReplicationLink[] {
  return replicasIn(snapshot).flatMap(({ node, replication }) => {
    if (replication.linkStatus === 'up' || masterOf(node, snapshot)?.evidence?.wrongAnnouncedAddress)
      return [];
    const syncState = fullSyncState(node, snapshot);
    const hasFailed =
      findLogMessageExplanation(node.evidence?.linkError, SYNC_ERROR_EXPLANATIONS) !== undefined;
    if (syncState === 'accepted' && !hasFailed) return [];
    const dialed = { host: replication.masterHost, port: replication.masterPort };
    const master = findNodeAt(snapshot, dialed.host, dialed.port);
    const target = master?.container
      ? master
      : (findDataNodeOnDialedHost({ node, replication }, snapshot) ?? master);
    const mismatch =
      target && target !== node && (isServerProcessUp(target) || nodesShareNoNetwork(node, target))
        ? findLinkMismatch({ kind: 'replication', from: node, to: target, dialedAddress: dialed }, snapshot)
        : undefined;
    const link = {
      node,
      replication,
      master,
      mismatch,
      dialedAddress: dialed,
      address: `${dialed.host}:${dialed.port}`,
    };
    const cause = causeOf(link, snapshot);
    return syncState === 'asked' && !mismatch && !node.evidence?.linkError ? [] : { ...link, cause };
  });
}

/** The data node on the host that a replica dials, whatever its port. */
function findDataNodeOnDialedHost(
  { node, replication }: ReplicaNode,
  { nodes }: TopologySnapshot,
): NodeSnapshot | undefined {
  const nodesOnHost = nodes.filter(
    (n) =>
      n !== node && n.container && n.intendedRole !== 'sentinel' && isHostOfNode(n, replication.masterHost),
  );
  return nodesOnHost.length === 1 ? nodesOnHost[0] : nodesOnHost.find((n) => observedRole(n) === 'master');
}

/** The mismatches that have a rule of their own. */
const CAUSES_BY_ASPECT: Partial<Record<LinkMismatch['aspect'], BrokenLinkRuleId>> = {
  network: 'link-other-network',
  port: 'link-wrong-port',
  protectedMode: 'link-protected-mode',
  noPassword: 'link-without-password',
  noName: 'link-wrong-password',
  unknownName: 'link-wrong-password',
  wrongPassword: 'link-wrong-password',
};

function causeOf(link: Omit<BrokenReplicationLink, 'cause'>, snapshot: TopologySnapshot): BrokenLinkRuleId {
  const { node, replication, master, mismatch } = link;
  if (master === node || masterOf(node, snapshot) === node) return 'link-to-itself';
  if (replication.masterPort === node.port && loopbackLeadsToNodeItself(node, replication.masterHost))
    return 'link-to-itself';
  if (master && isReplicaInLoop(node, snapshot)) return 'link-ring';
  if (master?.pollResult.kind === 'sentinel') return 'link-wrong-port';
  if (mismatch) return CAUSES_BY_ASPECT[mismatch.aspect] ?? 'sync-fails';
  // An address without a container that has never answered is more likely a mistake than a master that is away.
  const isMasterUnknown =
    !master ||
    (node.container &&
      !master.container &&
      replication.linkDownSeconds === -1 &&
      !isMasterAccordingToPeers(master, snapshot));
  const { linkError = '' } = node.evidence ?? {};
  const isPasswordRejected = /WRONGPASS|invalid password|invalid username-password/i.test(linkError);
  // A master that rejects our login too is not away.
  if (isPasswordRejected && master?.pollResult.kind === 'notAsked') return 'link-wrong-password';
  if (!isMasterUnknown && master.pollResult.kind !== 'data') return 'upstream-away';
  const nodeOnHost = master ? undefined : findDataNodeOnDialedHost(link, snapshot);
  if (nodeOnHost && nodeOnHost.port !== replication.masterPort) return 'link-wrong-port';
  // The settings agree, or could not be read.
  if (isPasswordRejected) return 'link-wrong-password';
  if (/NOAUTH/.test(linkError)) return 'link-without-password';
  if (/-DENIED|protected mode/.test(linkError)) return 'link-protected-mode';
  if (findLoggedSyncError(node)) return 'sync-fails';
  if (cannotResolveMasterPod(link)) return 'link-refused';
  return isMasterUnknown ? 'link-refused' : 'link-unexplained';
}

/**
 * Whether a replica dials a pod by a name that the cluster's DNS does not know. The replica's latest attempt decides.
 */
function cannotResolveMasterPod({
  node,
  replication,
  master,
}: Omit<BrokenReplicationLink, 'cause'>): boolean {
  const { log = [], linkError = '' } = node.evidence ?? {};
  if (!master?.pod || mayLookupPredatePod(replication.masterHost, master)) return false;
  if (whyNameIsNotInDns(replication.masterHost, master.pod)) return true;
  return (
    linkError.startsWith('Unable to connect') && findUnresolvedHostnames(log).has(replication.masterHost)
  );
}

function findLoggedSyncError({ evidence }: NodeSnapshot): LogMessageExplanation | undefined {
  // An error that the master sends about its own disk is a finding about the master.
  return evidence?.linkError?.includes('MISCONF')
    ? undefined
    : findLogMessageExplanation(evidence?.linkError, SYNC_ERROR_EXPLANATIONS);
}

/** Whether following the chain of masters from a replica leads back to it. */
export function isReplicaInLoop(start: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  let current: NodeSnapshot | undefined = start;
  for (let hops = 0; hops < snapshot.nodes.length && current; hops++) {
    if (current.pollResult.kind !== 'data' || current.pollResult.replication.role !== 'replica') return false;
    current = findNodeAt(
      snapshot,
      current.pollResult.replication.masterHost,
      current.pollResult.replication.masterPort,
    );
    if (current === start) return true;
  }
  return false;
}

/** What a replica reports about its broken link. */
function linkEvidence({
  node,
  replication,
  master,
  cause,
  mismatch,
}: BrokenReplicationLink): ConditionalList<EvidenceLine> {
  const downSinceField =
    replication.linkDownSeconds === undefined
      ? ''
      : `, master_link_down_since_seconds:${replication.linkDownSeconds}`;
  const stateLine = quotedEvidenceLine(node, `${formatMasterLinkFields(replication)}${downSinceField}`);
  const linkError = node.evidence?.linkError;
  const rejectsReads = node.evidence?.settings?.['replica-serve-stale-data'] === 'no';
  const peerLog = cause === 'link-unexplained' ? latestLogEntries(master?.evidence?.log ?? [], 10_000) : [];
  const peerError = peerLog.findLast(
    ({ level, message }) =>
      level === 'warning' && /error|fail[e ]|timedout/i.test(message) && !message.startsWith('WARNING'),
  );
  return [
    stateLine,
    mismatch?.evidence,
    linkError !== undefined && quotedEvidenceLine(node, linkError),
    master && peerError && quotedEvidenceLine(master, peerError.message),
    master && cause === 'link-unexplained' && recentRefusalEvidenceLines(master),
    rejectsReads && quotedEvidenceLine(node, 'replica-serve-stale-data no'),
    rejectsReads && inferredEvidenceLine(node, 'reads fail with MASTERDOWN'),
  ];
}

interface LinkRuleDefinition
  extends Pick<RuleDefinition, 'requiredInputs' | 'summary' | 'repairKinds' | 'waitToClearMs'> {
  readonly id: BrokenLinkRuleId;
  readonly what: (link: BrokenReplicationLink, snapshot: TopologySnapshot) => Text;
  readonly why: Text;
  readonly remedy: (
    link: BrokenReplicationLink,
    master: NodeSnapshot | undefined,
  ) => RuleMatchDraft['remedy'];
  /** A sentence that is appended to `why`. */
  readonly hint?: (link: BrokenReplicationLink) => Text | undefined;
  /** Commands for the user, which take the place of `remedy`. */
  readonly manualRemedy?: (
    link: BrokenReplicationLink,
    snapshot: TopologySnapshot,
  ) => RuleMatchRemedy | undefined;
}

function symptomsOf(link: BrokenReplicationLink, snapshot: TopologySnapshot): SymptomList {
  const { node, replication, master, cause, mismatch } = link;
  const rejectsUsToo = mismatch && master && isServerProcessUp(master) && !observedRole(master);
  return [
    ...symptomsOfLostReplica(node, snapshot),
    // A replica without a link refuses its own replicas (NOMASTERLINK).
    { rules: ['link-unexplained'], onlyOnNodeIds: nodeIdsOf(replicasOfMasters([node], snapshot)) },
    // The master rejects us as well, or we cannot see it, so nothing shows that it is down.
    (rejectsUsToo || remoteMasterOf(link, snapshot)) && 'no-master',
    // The commands for pods repair the whole loop.
    cause === 'link-ring' &&
      node.pod && ['link-ring', 'link-unexplained', 'chained-replica', SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER],
    replication.priority !== 0 && 'no-candidate',
    cause === 'sync-fails' && master && { rules: ['sync-loop'], onlyOnNodeIds: [master.id] },
  ];
}

const withHint = (why: Text, hint: Text | undefined): Text => (hint && joinTexts([why, hint], ' ')) ?? why;

/** Creates the rule for one cause of a broken link. */
function defineLinkRule({ what, why, hint, remedy, manualRemedy, ...rule }: LinkRuleDefinition): FindingRule {
  return defineRule({
    ...rule,
    optionalInputs: LINK_CHECK_INPUTS,
    severities: ['error'],
    reportAfterMs: 8000,
    find: matchEachNodeOf(brokenReplicationLinksIn, (link, snapshot) => {
      if (link.cause !== rule.id) return undefined;
      return {
        what: what(link, snapshot),
        why: withHint(why, hint?.(link)),
        evidence: linkEvidence(link),
        ...(manualRemedy?.(link, snapshot) ?? { remedy: remedy(link, soleMasterOf(snapshot)) }),
        symptoms: symptomsOf(link, snapshot),
      };
    }),
  });
}

/** Points the replica to the only master. If there is none or several, that must be repaired first. */
const followMasterRemedy = (
  { node }: BrokenReplicationLink,
  master: NodeSnapshot | undefined,
): RuleMatchDraft['remedy'] =>
  master && master !== node
    ? { kind: 'repoint', replicas: [node.id], master: master.id }
    : text('First decide which node should be the master.');

export const linkOtherNetworkRule = defineLinkRule({
  id: 'link-other-network',
  requiredInputs: ['container'],
  summary: 'A replica shares no network with its master',
  repairKinds: ['joinNetwork'],
  what: ({ node, address }) => text('{0} shares no network with its master {1}', node.name, address),
  why: text(
    'Containers can reach each other only on a shared network, so this replica is becoming outdated.',
  ),
  remedy: ({ node, master }) => joinNetworkRemedyFor([node], master && mostCommonNetwork([master])),
});

export const linkProtectedModeRule = defineLinkRule({
  id: 'link-protected-mode',
  requiredInputs: ['log'],
  summary: 'A master in protected mode rejects its replica',
  what: ({ node, address }) =>
    text('The master {1} is in protected mode and rejects {0}', node.name, address),
  why: text('Without a password, protected mode accepts only clients from the same container.'),
  remedy: () => text('Set a password on all nodes, or set “protected-mode no” on the master.'),
});

/** A replica's master if that may be on another machine, and there is none here that could be meant instead. */
const remoteMasterOf = (
  { master }: BrokenReplicationLink,
  snapshot: TopologySnapshot,
): NodeSnapshot | undefined =>
  mayNodeRunOutsideEngine(master, snapshot) && !snapshot.nodes.some((node) => observedRole(node) === 'master')
    ? master
    : undefined;

export const linkToUnknownServerRule = defineLinkRule({
  id: 'link-refused',
  summary: 'A replica replicates a server that is not one of these nodes',
  repairKinds: ['repoint'],
  what: (link, snapshot) => {
    const { node, address } = link;
    const { masterHost } = link.replication;
    if (cannotResolveMasterPod(link) || findUnresolvedHostnames(node.evidence?.log ?? []).has(masterHost))
      return text('{0} cannot resolve the host name “{1}”', node.name, masterHost);
    if (remoteMasterOf(link, snapshot))
      return text('{0} cannot connect to its master {1}', node.name, address);
    return text('{0} replicates {1}, which is not a node of this topology', node.name, address);
  },
  why: text('This replica receives no updates, so its data is becoming outdated.'),
  remedy: followMasterRemedy,
  hint: ({ master, replication }) => master?.pod && whyPodNameUnresolved(replication.masterHost, master.pod),
  manualRemedy: (link, snapshot) => {
    const master = remoteMasterOf(link, snapshot);
    return master && { remedy: adviseCheckingRemoteMachine(master, snapshot) };
  },
});

export const replicationLoopRule = defineLinkRule({
  id: 'link-ring',
  summary: 'Replicas replicate each other',
  repairKinds: ['repoint', 'takeOver'],
  what: ({ node, address }) =>
    text('{0} replicates {1}, and the replication chain loops back to {0}', node.name, address),
  why: text('When replicas replicate each other in a loop, none of them accepts writes.'),
  // Without a master, as after a failover that was interrupted halfway, promote the replica with the most data.
  remedy: (link, master) =>
    master ? followMasterRemedy(link, master) : { kind: 'takeOver', replicas: [link.node.id] },
  manualRemedy: ({ node }, snapshot) => (node.pod ? breakReplicationLoopRemedy(snapshot) : undefined),
});

export const linkToItselfRule = defineLinkRule({
  id: 'link-to-itself',
  summary: 'A replica is configured to replicate itself',
  repairKinds: ['repoint'],
  what: ({ node, address }) => text('{0} is configured to replicate itself ({1})', node.name, address),
  why: text('It accepts no writes from clients, and receives none from a master.'),
  remedy: followMasterRemedy,
  manualRemedy: ({ node }, snapshot) => {
    const otherNodes = dataNodes(snapshot).filter((other) => other !== node);
    const isIntendedMaster = otherNodes.every(
      (other) => masterOf(other, snapshot) === node && keyCountOf(other) <= keyCountOf(node),
    );
    if (!isIntendedMaster || otherNodes.length === 0) return undefined;
    return {
      remedy: text(
        'There is no master. The other nodes follow {0} and have no more keys than it, so make it the master. They then take over its data.',
        node.name,
      ),
      shellCommands: [redisCliLineFor(node, 'REPLICAOF', 'NO', 'ONE')],
    };
  },
});

export const linkUnexplainedRule = defineLinkRule({
  id: 'link-unexplained',
  summary: 'A replica is not connected to its master, although the master responds',
  // By default, a master waits five seconds for more replicas before it sends its snapshot.
  waitToClearMs: 7000,
  what: ({ node, address }) =>
    text('{0} is not connected to its master {1}, although the master responds', node.name, address),
  why: text('This replica receives no updates, so its data is becoming outdated.'),
  hint: ({ node, master, replication }) => {
    const uptime = master?.pollResult.kind === 'data' ? master.pollResult.server.uptimeSeconds : undefined;
    const isNewPod = master?.pod && uptime !== undefined && uptime <= (replication.linkDownSeconds ?? 0);
    const isDialing = /sync started$/.test(node.evidence?.log?.at(-1)?.message ?? '');
    return isNewPod && isDialing
      ? text(
          'The master was restarted meanwhile, and the replica may still be dialing the address of its old pod. It looks up the name again after repl-timeout, 60 s by default.',
        )
      : undefined;
  },
  remedy: ({ node, master = node, dialedAddress: dialed }) =>
    adviseOnUnexplainedLink({ kind: 'replication', from: node, to: master, dialedAddress: dialed }),
});

export const syncFailsRule = defineLinkRule({
  id: 'sync-fails',
  requiredInputs: ['config', 'log'],
  summary: 'A replica cannot synchronize, for a reason that its log or the settings show',
  repairKinds: ['setMasterPassword', 'setConfig', 'repoint'],
  what: (link) =>
    text(
      '{0} cannot synchronize with its master: {1}',
      link.node.name,
      (link.mismatch ?? findLoggedSyncError(link.node))?.cause ?? '',
    ),
  why: text('This replica receives no updates, so its data is becoming outdated.'),
  remedy: (link, master) => {
    const { node, replication, mismatch } = link;
    // The master's usual address needs no restart.
    const hasIpv4Alternative =
      master?.container && replication.masterHost.includes(':') && boundAddresses(master).includes('0.0.0.0');
    if (mismatch?.aspect === 'bind' && hasIpv4Alternative && !link.master?.container)
      return followMasterRemedy(link, master);
    return mismatch?.remedy ?? text('{0}', findLoggedSyncError(node)?.advice ?? '');
  },
  manualRemedy: ({ node, mismatch }, snapshot) => {
    const refusedCommand = /NOPERM.* run the '([\w|-]+)' command/.exec(node.evidence?.linkError ?? '')?.[1];
    if (mismatch || refusedCommand === undefined) return undefined;
    const user = node.evidence?.config?.masterLogin?.user || 'default';
    const respondingNodes = dataNodes(snapshot).filter(({ pollResult }) => pollResult.kind === 'data');
    return {
      remedy: text('Give the user {0} the permission {1} on every node.', user, `+${refusedCommand}`),
      shellCommands: respondingNodes.map((one) =>
        redisCliLineFor(one, 'ACL', 'SETUSER', user, `+${refusedCommand}`),
      ),
    };
  },
});

export const linkWithoutPasswordRule = defineLinkRule({
  id: 'link-without-password',
  requiredInputs: ['config'],
  summary: 'A replica sends no password, but its master requires one',
  repairKinds: ['setMasterPassword'],
  what: ({ node, address }) =>
    text('{0} sends no password, but its master {1} requires one', node.name, address),
  why: text('The master refuses the replication request, so this replica is becoming outdated.'),
  remedy: ({ node }) => ({ kind: 'setMasterPassword', nodes: [node.id] }),
});

export const linkWrongPasswordRule = defineLinkRule({
  id: 'link-wrong-password',
  requiredInputs: ['config'],
  summary: 'A master rejects the user or password of its replica',
  repairKinds: ['setMasterPassword'],
  what: ({ node, address, mismatch }) =>
    mismatch?.userMissingFromAuth
      ? text(
          '{0} sends the password of the user {2} to its master {1}, but masteruser is not set',
          node.name,
          address,
          mismatch.userMissingFromAuth,
        )
      : text('{0} logs in with a user or password that its master {1} rejects', node.name, address),
  why: text('The master refuses the replication request, so this replica is becoming outdated.'),
  remedy: ({ node }) => ({ kind: 'setMasterPassword', nodes: [node.id] }),
});

export const linkWrongPortRule = defineLinkRule({
  id: 'link-wrong-port',
  summary: 'A replica looks for its master at the wrong port',
  repairKinds: ['repoint'],
  what: ({ node, address }) =>
    text('{0} replicates {1}: the host is right, but the port is wrong', node.name, address),
  why: text('The port a server listens on is not always the one it is published on.'),
  remedy: followMasterRemedy,
});
