import { claimedSlotsOf, myselfEntryOf } from '../../../core/model/cluster-facts';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { isConfiguredAtStart } from '../../../core/model/rules/owners-choice';
import { nodeIdsOf, quotedEvidenceLine } from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { sourceHasAbility } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { dataNodes, hasUserChosenNodeCounts } from '../../../core/model/topology';
import { MIN_NODE_TIMEOUT_MS } from '../../../core/model/validate-spec';
import { clusterMembersIn } from '../../cluster-views';
import { findLoginMismatch, SAME_PASSWORD_ADVICE } from '../../links/handshake-checks';
import { LINK_CHECK_INPUTS } from '../../links/link-ends';
import { shardsIn } from '../../roles';
import { MASTER_MAJORITY_EXPLANATION } from '../cluster/cluster-membership';
import {
  combineIntoOneMatch,
  defineRule,
  evidenceOfFirstFew,
  matchDeliberateSeparately,
  matchNodesWhere,
  type RuleMatchDraft,
} from '../define-rule';
import { isMasterOrPromotable, possibleReplicationLinks } from '../possible-links';
import { brokenReplicationLinksIn } from '../replication/replication-links';
import { monitoringSentinelsIn } from '../sentinel/sentinel-views';

export const loginFailsAfterFailoverRule = defineRule({
  id: 'failover-login',
  requiredInputs: ['config'],
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'After a failover, a node could not log in to the new master',
  severities: ['warning', 'info'],
  repairKinds: ['setMasterPassword'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const nodesWithBrokenLink = new Set(brokenReplicationLinksIn(snapshot).map(({ node }) => node));
    const failingLogins = possibleReplicationLinks(snapshot).flatMap(({ replica, master }) => {
      if (nodesWithBrokenLink.has(replica) || nodesWithBrokenLink.has(master)) return [];
      const mismatch = findLoginMismatch({ kind: 'replication', from: replica, to: master });
      return mismatch ? { replica, mismatch } : [];
    });
    if (failingLogins.length === 0) return [];
    const nodes = [...new Set(failingLogins.map(({ replica }) => replica))];
    const lacksPassword = nodes.every(
      ({ evidence }) =>
        !evidence?.config?.masterLogin && evidence?.config?.authRules.defaultUserAccess !== 'open',
    );
    return {
      // Nothing fails over by itself in plain replication.
      severity: snapshot.shape === 'replication' ? 'info' : 'warning',
      what: text(
        'After a failover, {0} would be unable to log in to the new master',
        joinFirstThreeNames(nodes),
      ),
      why: text(
        'Any node can become a replica, so all other nodes must accept the password in its masterauth.',
      ),
      nodes: nodeIdsOf(nodes),
      evidence: failingLogins.slice(0, 3).flatMap(({ mismatch }) => mismatch.evidence),
      remedy: lacksPassword ? { kind: 'setMasterPassword', nodes: nodeIdsOf(nodes) } : SAME_PASSWORD_ADVICE,
    };
  },
});

/**
 * The replicas that would reject writes as masters, because they ask for more replicas than they would have.
 * @param selectCountedReplicas selects those of a shard's replicas that count
 */
export const replicasThatWouldRejectWrites = (
  snapshot: TopologySnapshot,
  selectCountedReplicas = (replicas: readonly NodeSnapshot[]): readonly NodeSnapshot[] => replicas,
): NodeSnapshot[] =>
  shardsIn(snapshot).flatMap(({ master, replicas }) =>
    master
      ? replicas.filter((node) => {
          const { minReplicasToWrite = 0, minReplicasMaxLag = 0 } = node.evidence?.config ?? {};
          return (
            isMasterOrPromotable(node) &&
            minReplicasMaxLag > 0 &&
            minReplicasToWrite >= selectCountedReplicas(replicas).length
          );
        })
      : [],
  );

export const writesRejectedAfterFailoverRule = defineRule({
  id: 'failover-writes',
  requiredInputs: ['config', 'everyNode'],
  summary: 'After a failover, the new master would have too few replicas to accept writes',
  severities: ['warning'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    // Whoever sets this for a topology that is created here wants to see its effect.
    if (snapshot.shape === 'replication' || snapshot.origin === 'created') return [];
    return combineIntoOneMatch(replicasThatWouldRejectWrites(snapshot), (nodes) => ({
      what: text(
        'After a failover, {0} would reject writes for lack of replicas',
        joinFirstThreeNames(nodes),
      ),
      why: text('Until the old master is back, the new one has one replica fewer.'),
      nodes: nodeIdsOf(nodes),
      evidence: evidenceOfFirstFew(nodes, (node) =>
        quotedEvidenceLine(node, `min-replicas-to-write ${node.evidence?.config?.minReplicasToWrite}`),
      ),
      remedy: text('Add a replica, or lower min-replicas-to-write.'),
    }));
  },
});

export const noReplicaRule = defineRule({
  id: 'no-replica',
  summary: 'Sentinels monitor a master that has no replica',
  severities: ['warning', 'info'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const [onlyNode, ...others] = dataNodes(snapshot);
    if (
      onlyNode?.pollResult.kind !== 'data' ||
      others.length > 0 ||
      monitoringSentinelsIn(snapshot).length === 0
    )
      return [];
    const { replication } = onlyNode.pollResult;
    if (replication.role !== 'master' || replication.replicas.length > 0) return [];
    return {
      ...(hasUserChosenNodeCounts(snapshot) && { severity: 'info' }),
      what: text('{0} has no replica', onlyNode.name),
      why: text('If the master fails, the sentinels have no replica to promote.'),
      nodes: [onlyNode.id],
      evidence: [quotedEvidenceLine(onlyNode, 'connected_slaves:0')],
      remedy: text('Add a replica, or set replicaof on the server that was meant to be one.'),
    };
  },
});

export const hasFailoverDisabled = (node: NodeSnapshot): boolean =>
  node.evidence?.settings?.['cluster-replica-no-failover'] === 'yes' ||
  myselfEntryOf(node)?.flags.includes('nofailover') === true;

export const failoverDisabledRule = defineRule({
  id: 'failover-disabled',
  requiredInputs: ['cluster'],
  optionalInputs: ['config', 'container'],
  summary: 'All replicas of a cluster master are configured never to take over',
  severities: ['warning'],
  repairKinds: ['setConfig'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const disabledReplicas = shardsIn(snapshot).flatMap(({ master, replicas }) =>
      master && claimedSlotsOf(master).length > 0 && replicas.every(hasFailoverDisabled) ? replicas : [],
    );
    const matchOf = (nodes: readonly NodeSnapshot[]): RuleMatchDraft => ({
      what: text('Automatic failover is turned off on {0}', joinFirstThreeNames(nodes)),
      why: text('If the master of such a replica fails, there is no other replica that can take over.'),
      nodes: nodeIdsOf(nodes),
      evidence: evidenceOfFirstFew(nodes, (node) =>
        quotedEvidenceLine(node, 'cluster-replica-no-failover yes'),
      ),
      remedy: {
        kind: 'setConfig',
        nodes: nodeIdsOf(nodes),
        settings: { 'cluster-replica-no-failover': 'no' },
      },
    });
    return matchDeliberateSeparately(
      disabledReplicas,
      (node) => isConfiguredAtStart(node, snapshot, 'cluster-replica-no-failover', 'yes'),
      (nodes) => (nodes.length === 0 ? [] : [matchOf(nodes)]),
    );
  },
});

/** The default of the servers, in milliseconds. */
const DEFAULT_NODE_TIMEOUT_MS = 15_000;

const nodeTimeoutMsOf = ({ evidence }: NodeSnapshot) => Number(evidence?.settings?.['cluster-node-timeout']);

const hasShortTimeout = (node: NodeSnapshot) =>
  myselfEntryOf(node) && nodeTimeoutMsOf(node) < MIN_NODE_TIMEOUT_MS;

export const shortNodeTimeoutRule = defineRule({
  id: 'short-node-timeout',
  requiredInputs: ['config'],
  summary: 'The node timeout is so short that healthy nodes are marked as failed',
  severities: ['warning'],
  repairKinds: ['setConfig'],
  reportAfterMs: 5000,
  find: matchNodesWhere(hasShortTimeout, (nodes) => ({
    what: text('The node timeout is under {0} ms on {1}', MIN_NODE_TIMEOUT_MS, joinFirstThreeNames(nodes)),
    why: text(
      'cluster-node-timeout is in milliseconds, not seconds. Even a very short delay can cause a failover, or make the cluster reject commands.',
    ),
    evidence: evidenceOfFirstFew(nodes, (node) =>
      quotedEvidenceLine(node, `cluster-node-timeout ${nodeTimeoutMsOf(node)}`),
    ),
    remedy: {
      kind: 'setConfig',
      nodes: nodeIdsOf(nodes),
      settings: { 'cluster-node-timeout': String(DEFAULT_NODE_TIMEOUT_MS) },
    },
    symptoms: [{ rules: ['settings-differ'], onlyOnNodeIds: nodeIdsOf(nodes) }],
  })),
});

/** Providers name themselves or refuse CONFIG. Dragonfly has no cluster bus, and lists its client port as that. */
const seemsManagedService = (node: NodeSnapshot): boolean =>
  ('server' in node.pollResult && node.pollResult.server.managedService !== undefined) ||
  (node.evidence !== undefined && node.evidence.config === undefined) ||
  myselfEntryOf(node)?.busPort === myselfEntryOf(node)?.port;

export const tooFewMastersRule = defineRule({
  id: 'too-few-masters',
  requiredInputs: ['cluster'],
  summary: 'A cluster has replicas, but too few masters to elect one',
  severities: ['warning', 'info'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const [member] = clusterMembersIn(snapshot);
    if (member?.view.state !== 'ok') return [];
    const { peers } = member.view;
    const voterCount = peers.filter(({ slots }) => slots.length > 0).length;
    // Whoever creates a cluster with one master here wants the cluster protocol, not failover.
    if (voterCount === 1 && snapshot.origin === 'created') return [];
    if (voterCount >= 3 || !peers.some(({ masterId }) => masterId !== undefined)) return [];
    const isManaged = !sourceHasAbility(snapshot, 'members') && seemsManagedService(member.node);
    return {
      subjectKey: 'cluster',
      ...((hasUserChosenNodeCounts(snapshot) || isManaged) && { severity: 'info' }),
      what: text('No replica can be elected: fewer than 3 masters serve slots'),
      why: MASTER_MAJORITY_EXPLANATION,
      nodes: [],
      evidence: [quotedEvidenceLine(member.node, `cluster_size:${voterCount}`)],
      remedy: isManaged
        ? text(
            'A managed service promotes replicas itself; that was not checked. If this is not a managed service, use at least 3 masters.',
          )
        : text('Spread the slots over at least 3 masters.'),
    };
  },
});
