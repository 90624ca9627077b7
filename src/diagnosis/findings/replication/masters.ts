import { isLoopback } from '../../../core/model/addresses/addresses';
import { isMasterAccordingToPeers } from '../../../core/model/cluster-facts';
import { formatCount } from '../../../core/model/format';
import {
  awaitsFirstPollResults,
  isBeingDemotedBySentinels,
  isNotResponding,
} from '../../../core/model/health/node-health';
import { joinFirstThreeNames, joinNames } from '../../../core/model/node-names';
import { deniesUsAccess } from '../../../core/model/poll-results/refusals';
import { classifyAddress, mayNodeRunOutsideEngine } from '../../../core/model/rules/address-kind';
import {
  formatMasterLinkFields,
  inferredEvidenceLine,
  nodeIdsOf,
  quotedEvidenceLine,
  remedyForDownNodes,
} from '../../../core/model/rules/rule';
import { symptomsOfLostReplica } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import {
  authoritativeMaster,
  dataNodes,
  keyCountOf,
  masterOf,
  observedRole,
} from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import { replicaOfCommand } from '../../../topologies/failover/failover-plan';
import { findFailingOverSentinel } from '../../../topologies/nodes/shard-roles';
import { isInProtectedMode } from '../../links/handshake-checks';
import { boundAddresses, LINK_CHECK_INPUTS } from '../../links/link-ends';
import { reachableMasterRef } from '../../repair-plans/repair-plan';
import { mastersIn, replicasIn, soleMasterOf } from '../../roles';
import { defineRule, evidenceOfFirstFew, type RuleMatchDraft } from '../define-rule';
import { makeTakeoverOptInIfMasterOutsideEngine } from '../nodes-outside-engine';
import { monitoredMasterEvidenceLine, monitoringSentinelsIn } from '../sentinel/sentinel-views';
import { adviseOnStalledFailover, stalledFailoverEvidence } from '../sentinel/stalled-failover';
import { brokenReplicationLinksIn, isReplicaInLoop } from './replication-links';

/**
 * The address at which other machines can reach a node that needs no login; undefined if there is none, or it is
 * unknown.
 */
function unprotectedPublicAddressOf(node: NodeSnapshot): string | undefined {
  const { publishedPort, publishedHostIp: publishedOn = '0.0.0.0' } = node.container ?? {};
  if (publishedPort === undefined || isLoopback(publishedOn)) return undefined;
  if (node.evidence?.config?.authRules.defaultUserAccess !== 'open' || isInProtectedMode(node))
    return undefined;
  const bindAddresses = boundAddresses(node);
  if (bindAddresses.length > 0 && bindAddresses.every(isLoopback)) return undefined;
  return `${publishedOn.includes(':') ? `[${publishedOn}]` : publishedOn}:${publishedPort}`;
}

export const demotedMasterRule = defineRule({
  id: 'demoted-master',
  requiredInputs: ['container'],
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'A master was made a replica of an unknown server while it was running',
  severities: ['error'],
  repairKinds: ['takeOver'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    if (snapshot.shape !== 'replication' || mastersIn(snapshot).length > 0) return [];
    return brokenReplicationLinksIn(snapshot).flatMap(({ node, master, address, replication }) => {
      const isMasterUnknown = !master?.container;
      // A replica that was set up by command has no master in its configuration either, but it was once connected.
      if (!isMasterUnknown || !node.evidence?.startsAsMaster || replication.linkDownSeconds !== -1) return [];
      // An empty server that follows a machine of the same site is being set up as a replica.
      if (
        keyCountOf(node) === 0 &&
        mayNodeRunOutsideEngine(master, snapshot) &&
        classifyAddress(replication.masterHost, snapshot) === 'unknown'
      )
        return [];
      const unprotectedAddress = unprotectedPublicAddressOf(node);
      return {
        what: text(
          '{0} is configured as a master, but a client made it a replica of {1}',
          node.name,
          address,
        ),
        why: unprotectedAddress
          ? text(
              'Writes fail with READONLY. Unless you sent REPLICAOF yourself, the likely cause is its open port: anyone who can reach {0} is let in without a password. Close the port to other machines or set a password, or this can happen again after the repair.',
              unprotectedAddress,
            )
          : text(
              'Writes fail with READONLY. If you did not send REPLICAOF yourself, someone else can reach this node’s port. In that case, block outside access to the port and set a password.',
            ),
        nodes: [node.id],
        evidence: [
          quotedEvidenceLine(node, formatMasterLinkFields(replication)),
          inferredEvidenceLine(node, 'no replicaof in its command or file'),
          unprotectedAddress !== undefined &&
            inferredEvidenceLine(node, `reachable at ${unprotectedAddress}; requirepass is not set`),
        ],
        remedy: { kind: 'takeOver', replicas: [node.id] },
        symptoms: ['no-master', 'chained-replica', 'link-refused', 'link-unexplained'],
      };
    });
  },
});

/** No node answers as master, and sentinels, if any, have not promoted one either. */
export const noMasterRule = defineRule({
  id: 'no-master',
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'No master is responding',
  severities: ['error'],
  repairKinds: ['startNodes', 'unpauseNodes', 'joinNetwork', 'takeOver'],
  // A failover by sentinels takes down-after-milliseconds plus a few seconds. The health line reports it from the
  // start.
  reportAfterMs: 15_000,
  find: (snapshot) => {
    const nodesWithData = dataNodes(snapshot);
    const replicas = replicasIn(snapshot);
    if (snapshot.shape === 'cluster' || replicas.length === 0 || awaitsFirstPollResults(snapshot)) return [];
    if (nodesWithData.some((n) => observedRole(n) === 'master' || isMasterAccordingToPeers(n, snapshot)))
      return [];
    // A master that rejects our connection may well be serving others.
    if (replicas.some(({ node }) => deniesUsAccess(masterOf(node, snapshot)))) return [];
    // Replicas in a ring have no master either, but that has its own finding.
    if (
      brokenReplicationLinksIn(snapshot).some(
        ({ cause }) => cause === 'link-ring' || cause === 'link-to-itself',
      )
    )
      return [];
    const masters = replicas.map(({ node }) => masterOf(node, snapshot));
    const masterOutsideEngine = masters.find((master) => mayNodeRunOutsideEngine(master, snapshot));
    const cutOffReplicas = replicas
      .filter((_, i) => masters[i] === masterOutsideEngine)
      .map(({ node }) => node);
    return {
      subjectKey: 'master',
      what: masterOutsideEngine
        ? text(
            '{0} cannot connect to the master {1}',
            joinFirstThreeNames(cutOffReplicas),
            masterOutsideEngine.name,
          )
        : text('No master is responding'),
      why: masterOutsideEngine
        ? text('Whether the master still serves other clients cannot be seen from here.')
        : replicas.some(({ node }) => isReplicaInLoop(node, snapshot))
          ? text('When replicas replicate each other in a loop, none of them accepts writes.')
          : text('Writes are not possible.'),
      nodes: nodesWithData.filter((n) => n.pollResult.kind !== 'data').map((n) => n.id),
      evidence: [
        ...replicas.map(({ node, replication }) =>
          quotedEvidenceLine(node, `role:slave, ${formatMasterLinkFields(replication)}`),
        ),
        ...stalledFailoverEvidence(snapshot),
      ],
      ...makeTakeoverOptInIfMasterOutsideEngine(
        masters,
        remedyForNoMaster(snapshot, nodesWithData),
        snapshot,
      ),
      symptoms: replicas.some(({ replication }) => replication.priority !== 0) ? ['no-candidate'] : [],
    };
  },
});

function remedyForNoMaster(
  snapshot: TopologySnapshot,
  nodesWithData: readonly NodeSnapshot[],
): RuleMatchDraft['remedy'] {
  const startRemedy = remedyForDownNodes(nodesWithData);
  if (startRemedy) return startRemedy;
  return snapshot.shape === 'replication'
    ? { kind: 'takeOver', replicas: replicasIn(snapshot).map((r) => r.node.id) }
    : adviseOnStalledFailover(snapshot);
}

export const upstreamDownRule = defineRule({
  id: 'upstream-away',
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'A replica replicates a node that is down, although there is a master',
  severities: ['error'],
  repairKinds: ['startNodes', 'unpauseNodes', 'joinNetwork', 'repoint'],
  // After a failover, sentinels redirect the replicas one by one.
  reportAfterMs: 15_000,
  find: (snapshot) => {
    const master = soleMasterOf(snapshot);
    if (snapshot.shape === 'cluster' || !master || findFailingOverSentinel(snapshot) !== undefined) return [];
    const cutOffReplicas = brokenReplicationLinksIn(snapshot).flatMap(
      ({ cause, master: upstream, ...replica }) =>
        cause === 'upstream-away' && upstream && isNotResponding(upstream) && !deniesUsAccess(upstream)
          ? { ...replica, upstream }
          : [],
    );
    const masterReplicationIds = mastersIn(snapshot).flatMap(({ replication }) => [
      replication.replicationId,
      replication.formerHistory?.id,
    ]);
    // A master without the replicas' history may be unrelated. Then it is their own master that is down.
    const replicasSharingHistory = cutOffReplicas.filter(({ replication }) =>
      masterReplicationIds.includes(replication.replicationId),
    );
    return groupBy(replicasSharingHistory, ({ upstream }) => upstream).map((links) => {
      const [{ upstream }] = links;
      const nodes = links.map(({ node }) => node);
      // A former master would come back as a second one.
      const startRemedy = upstream.evidence?.startsAsMaster ? undefined : remedyForDownNodes([upstream]);
      return {
        subjectKey: upstream.id,
        what: text(
          '{0} is down, which cuts {1} off from the master {2}',
          upstream.name,
          joinFirstThreeNames(nodes),
          master.name,
        ),
        why: text('A replica that is cut off returns outdated data, and cannot take over.'),
        nodes: [upstream.id, ...nodeIdsOf(nodes)],
        evidence: evidenceOfFirstFew(links, ({ node, replication }) =>
          quotedEvidenceLine(node, formatMasterLinkFields(replication)),
        ),
        remedy: startRemedy ?? { kind: 'repoint', replicas: nodeIdsOf(nodes), master: master.id },
        symptoms: [
          ...nodes.flatMap((node) => symptomsOfLostReplica(node, snapshot)),
          'no-candidate',
          'too-few-good-replicas',
        ],
      };
    });
  },
});

/** The master that all the others left with REPLICAOF NO ONE: they still remember its replication id. */
function findAbandonedMaster(snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const masters = mastersIn(snapshot);
  return masters.find((one) =>
    masters.every(
      (other) => other === one || other.replication.formerHistory?.id === one.replication.replicationId,
    ),
  )?.node;
}

export const twoMastersRule = defineRule({
  id: 'two-masters',
  optionalInputs: ['container', 'config'],
  summary: 'Several nodes claim to be master',
  severities: ['error'],
  repairKinds: ['repoint'],
  // Sentinels need about ten seconds to turn a returning old master into a replica.
  reportAfterMs: 20_000,
  find: (snapshot) => {
    // A pod that is being deleted has handed over, and needs no new role.
    const masters = mastersIn(snapshot).filter(({ node }) => !node.pod?.isTerminating);
    if (snapshot.shape === 'cluster' || masters.length < 2) return [];
    const nodes = masters.map((m) => m.node);
    const chosenMaster = authoritativeMaster(snapshot) ?? findAbandonedMaster(snapshot);
    const otherMasters = nodes.filter((node) => node !== chosenMaster);
    // The health reports an old master that has just restarted, until the sentinels have had their time.
    const hasJustReturned = (node: NodeSnapshot): boolean =>
      isBeingDemotedBySentinels(node, snapshot) &&
      'server' in node.pollResult &&
      (node.pollResult.server.uptimeSeconds ?? Infinity) < 20;
    if (otherMasters.every(hasJustReturned)) return [];
    const keyCountsText = text(
      'Their keys: {0}.',
      nodes.map((node) => `${node.name} ${formatCount(keyCountOf(node))}`).join(', '),
    );
    const isChoiceClear = masters.every(
      ({ node, replication }) => node === chosenMaster || replication.replicas.length === 0,
    );
    return {
      what: text('{0} nodes claim to be master: {1}', masters.length, joinNames(nodes)),
      why: text(
        '{0} {1}',
        chosenMaster && isChoiceClear
          ? text(
              'Each accepts writes that the others do not have. Running “{0}” on {1} restores replication, but discards any writes that {2} does not have.',
              replicaOfCommand(reachableMasterRef(snapshot, chosenMaster)).join(' '),
              joinNames(otherMasters),
              chosenMaster.name,
            )
          : text(
              'Each accepts writes that the others do not have. When one becomes a replica, its own writes are lost.',
            ),
        keyCountsText,
      ),
      nodes: nodeIdsOf(nodes),
      evidence: [
        ...masters.map(({ node, replication }) =>
          quotedEvidenceLine(
            node,
            `role:master, connected_slaves:${replication.replicas.length}, master_repl_offset:${replication.offset}`,
          ),
        ),
        ...otherMasters
          .filter(({ evidence }) => evidence?.startsAsMaster)
          .map((node) => inferredEvidenceLine(node, 'no replicaof in its command or file')),
        ...monitoringSentinelsIn(snapshot).map(monitoredMasterEvidenceLine),
      ],
      remedy:
        chosenMaster && isChoiceClear
          ? { kind: 'repoint', replicas: nodeIdsOf(otherMasters), master: chosenMaster.id }
          : text('Compare their data, decide which one should be master, and make the others its replicas.'),
    };
  },
});

/**
 * This also blocks the sentinels, which have one password for all nodes. That is the lesser problem, so this rule comes
 * before theirs.
 */
export const masterLacksPasswordRule = defineRule({
  id: 'master-lacks-password',
  requiredInputs: ['config'],
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'The replicas of a Sentinel setup were given a password, but their master was not',
  severities: ['error'],
  repairKinds: ['setMasterPassword'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    if (snapshot.shape !== 'sentinel') return [];
    const links = brokenReplicationLinksIn(snapshot).filter(
      ({ node, mismatch }) =>
        mismatch?.aspect === 'unwantedPassword' &&
        node.evidence?.config?.authRules?.defaultUserAccess === 'password',
    );
    const [{ master, mismatch } = {}] = links;
    if (!master || !mismatch) return [];
    const replicas = links.map(({ node }) => node);
    return {
      subjectKey: master.id,
      what: text(
        'The master {0} has no password, although a password is required and sent by {1}',
        master.name,
        joinFirstThreeNames(replicas),
      ),
      why: text(
        'The master rejects the AUTH command of these replicas, so they get no data. A failover needs the same password on every node.',
      ),
      nodes: nodeIdsOf(replicas),
      evidence: [
        ...mismatch.evidence,
        ...replicas.map((node) => inferredEvidenceLine(node, 'requirepass is set')),
      ],
      remedy: { kind: 'setMasterPassword', nodes: nodeIdsOf(replicas) },
      symptoms: [{ rules: ['sync-fails'], onlyOnNodeIds: nodeIdsOf(replicas) }],
    };
  },
});
