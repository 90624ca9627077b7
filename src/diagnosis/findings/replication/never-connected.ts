// Rules for nodes that were meant to form a topology, but have not connected.

import { isLocalhost } from '../../../core/model/addresses/addresses';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { seesAllDataNodesDown } from '../../../core/model/poll-results/peer-reports';
import { classifyAddress } from '../../../core/model/rules/address-kind';
import {
  formatMasterLinkFields,
  inferredEvidenceLine,
  nodeIdsOf,
  quotedEvidenceLine,
} from '../../../core/model/rules/rule';
import type { RuleId } from '../../../core/model/rules/rule-id';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../../core/model/snapshot';
import { containerOrPodId, hasContainerOrPod } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import {
  findNodeAt,
  hostOf,
  isNodeAtAddress,
  keyCountOf,
  masterOf,
  nodeAddressOf,
  onlyMaster,
} from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import { clusterSizeEvidenceLine } from '../../cluster-views';
import { isHostOfNode, LINK_CHECK_INPUTS, type LinkMismatch } from '../../links/link-ends';
import { findBindMismatch, findPortMismatch } from '../../links/route-checks';
import { describeNetworks, mostCommonNetwork, nodesShareNoNetwork } from '../../networks';
import { sortedClusterMembersIn } from '../../repair-plans/cluster';
import { isClusterUnformed } from '../../repair-plans/create-cluster';
import { mastersIn, replicasIn, sentinelsIn } from '../../roles';
import { defineRule, evidenceOfFirstFew, matchEachNodeOf, type RuleMatchDraft } from '../define-rule';
import { redisCliLineFor } from '../next-step';
import {
  idsOfSentinels,
  listedSentinelCount,
  type MonitoringSentinel,
  masterAddressOf,
  masterFlagsEvidenceLine,
  monitoringSentinelsIn,
  sentinelLinkToMaster,
} from '../sentinel/sentinel-views';

export const clusterNeverCreatedRule = defineRule({
  id: 'cluster-never-created',
  requiredInputs: ['cluster'],
  summary: 'Cluster nodes are running, but do not form a cluster',
  severities: ['error'],
  repairKinds: ['createCluster'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    if (snapshot.origin === 'created' || snapshot.nodes.length < 2) return [];
    const nodes = sortedClusterMembersIn(snapshot);
    if (!isClusterUnformed(nodes)) return [];
    const hasKeys = nodes.some(({ node }) => keyCountOf(node) > 0);
    return {
      subjectKey: 'cluster',
      what: hasKeys
        ? text(
            'These {0} nodes have keys, but do not form a cluster: each knows only itself',
            snapshot.nodes.length,
          )
        : text('These {0} nodes do not form a cluster: they do not know each other', snapshot.nodes.length),
      why: hasKeys
        ? text(
            'They have lost their nodes.conf, or were never joined. “redis-cli --cluster create” refuses nodes with keys.',
          )
        : text(
            '“cluster-enabled yes” only prepares a node. Until “redis-cli --cluster create” has succeeded, reads and writes fail with CLUSTERDOWN. A node that starts without its nodes.conf is alone again.',
          ),
      nodes: nodes.map(({ node }) => node.id),
      evidence: evidenceOfFirstFew(nodes, ({ node, view }) => clusterSizeEvidenceLine(node, view)),
      remedy: { kind: 'createCluster' },
      symptoms: ['not-in-cluster', 'unassigned-slots', 'refuses-all', 'bare-master', 'leftovers'],
    };
  },
});

/** The rules that fire when sentinels do not know each other. */
const NO_MAJORITY_SYMPTOMS: readonly RuleId[] = ['quorum-too-large', 'no-quorum', 'sentinels-apart'];

/** Sentinels find replicas and each other through the master. */
const MASTER_NOT_REACHED_SYMPTOMS: readonly RuleId[] = [
  ...NO_MAJORITY_SYMPTOMS,
  'ghost-failover',
  'masters-differ',
  'two-addresses',
  'sentinel-cannot-reach',
  'unreachable-replica',
];

const unconnectedSentinels = (snapshot: TopologySnapshot): MonitoringSentinel[] =>
  monitoringSentinelsIn(snapshot).filter(
    ({ view }) => view.flags.includes('disconnected') || view.flags.includes('s_down'),
  );

/** Whether a host leads a node to its own container, which is not the master's. */
const loopsBackToSameContainer = (
  host: string,
  node: NodeSnapshot,
  master: NodeSnapshot | undefined,
): boolean =>
  hasContainerOrPod(node) &&
  isLocalhost(host) &&
  // The built-in engine gives every container a loopback address.
  host !== master?.container?.ip &&
  host !== node.container?.ip &&
  node.container?.networkName !== 'host' &&
  containerOrPodId(node) !== containerOrPodId(master);

/**
 * Whether a sentinel waits for a stopped master that a replica has replaced. The sentinel cannot find the new master by
 * itself if it has started with an outdated file, and so knows no replicas.
 */
const hasMissedFailover = (
  view: SentinelView,
  monitored: NodeSnapshot,
  master: NodeSnapshot | undefined,
): boolean =>
  monitored.container?.state === 'exited' &&
  !view.masterRunId &&
  view.replicas.length === 0 &&
  master?.pollResult.kind === 'data' &&
  master.pollResult.replication.formerHistory !== undefined;

/**
 * Whether the sentinels monitor an address that the topology no longer uses. Otherwise their master may just be down,
 * and the master that responds may be unrelated; then they have replicas to promote.
 */
const isObsoleteAddress = (
  monitored: NodeSnapshot | undefined,
  view: SentinelView,
  master: NodeSnapshot,
  snapshot: TopologySnapshot,
): boolean =>
  !hasContainerOrPod(monitored) &&
  !(monitored && 'server' in monitored.pollResult) &&
  view.flags.includes('s_down') &&
  replicasIn(snapshot).every(({ node }) => masterOf(node, snapshot) === master);

export const sentinelWrongAddressRule = defineRule({
  id: 'sentinel-wrong-address',
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'Sentinels monitor an address that is not the master’s, such as 127.0.0.1',
  severities: ['error'],
  repairKinds: ['monitorMaster'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const master = onlyMaster(snapshot);
    const misdirectedSentinels = unconnectedSentinels(snapshot).filter(
      ({ node, view, monitoredNode: monitored }) => {
        if (view.failoverState && !seesAllDataNodesDown(view)) return false;
        if (monitored?.container) return hasMissedFailover(view, monitored, master);
        if (!node.container && !loopsBackToSameContainer(view.masterIp, node, master))
          return master !== undefined && isObsoleteAddress(monitored, view, master, snapshot);
        return (
          master !== undefined || (!view.masterRunId && loopsBackToSameContainer(view.masterIp, node, master))
        );
      },
    );
    const [first] = misdirectedSentinels;
    if (!first) return [];
    // If other sentinels have the right address, `masters-differ` says as much and offers the same repair.
    const areAllMisdirected = misdirectedSentinels.length === monitoringSentinelsIn(snapshot).length;
    if (!areAllMisdirected && !loopsBackToSameContainer(first.view.masterIp, first.node, master)) return [];
    const sentinelIds = idsOfSentinels(misdirectedSentinels);
    const obsoleteNodes = [
      { ip: first.view.masterIp, port: first.view.masterPort },
      ...first.view.replicas,
    ].flatMap(({ ip, port }) => findNodeAt(snapshot, ip, port) ?? []);
    return {
      what: describeWrongAddress(
        first,
        joinFirstThreeNames(misdirectedSentinels.map(({ node }) => node)),
        master,
      ),
      why: text(
        'Sentinels discover the replicas and each other only through the master, so there will be no failover.',
      ),
      nodes: sentinelIds,
      evidence: [
        mismatchAtMaster(first, master)?.evidence,
        ...misdirectedSentinels.map(masterFlagsEvidenceLine),
      ],
      remedy: master
        ? { kind: 'monitorMaster', sentinels: sentinelIds, masterName: first.view.masterName }
        : text(
            'In “sentinel monitor”, use the master’s address on a network that it shares with the sentinels.',
          ),
      symptoms: [
        ...MASTER_NOT_REACHED_SYMPTOMS,
        { rules: ['stale-replicas', 'stale-sentinels'], onlyOnNodeIds: sentinelIds },
        !first.node.container && [
          'no-candidate',
          { rules: ['server-down'], onlyOnNodeIds: nodeIdsOf(obsoleteNodes) },
        ],
      ],
    };
  },
});

function describeWrongAddress(
  sentinel: MonitoringSentinel,
  names: string,
  master: NodeSnapshot | undefined,
): Text {
  const { node, view, monitoredNode: monitored } = sentinel;
  if (master && monitored?.container)
    return text(
      'On {0}, “sentinel monitor” still points to the stopped {1}, but {2} has taken over',
      names,
      monitored.name,
      master.name,
    );
  const address = masterAddressOf(view);
  if (!master || loopsBackToSameContainer(view.masterIp, node, master))
    return text(
      'On {1}, “sentinel monitor” has the loopback address {0}, which is the sentinel’s own container',
      address,
      names,
    );
  if (hostOf(master) === undefined)
    return text(
      'On {1}, “sentinel monitor” points to {0}, which is not the master {2}',
      address,
      names,
      master.name,
    );
  const mismatch = mismatchAtMaster(sentinel, master);
  if (mismatch?.aspect === 'bind')
    return text('On {1}, “sentinel monitor” points to {0}, but {2}', address, names, mismatch.cause);
  return text(
    'On {3}, “sentinel monitor” points to {0}, but the master {1} is at {2}',
    address,
    master.name,
    `${hostOf(master) ?? ''}:${master.port}`,
    names,
  );
}

/** Why nothing answers at an address that does lead to the master's container. */
function mismatchAtMaster(
  sentinel: MonitoringSentinel,
  master: NodeSnapshot | undefined,
): LinkMismatch | undefined {
  if (!master || !isHostOfNode(master, sentinel.view.masterIp)) return undefined;
  const link = sentinelLinkToMaster(sentinel, master);
  return findPortMismatch(link) ?? findBindMismatch(link);
}

export const sentinelOtherNetworkRule = defineRule({
  id: 'sentinel-other-network',
  requiredInputs: ['container'],
  summary: 'Sentinels share no network with their master',
  severities: ['error'],
  repairKinds: ['joinNetwork'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const master = onlyMaster(snapshot);
    const network = master && mostCommonNetwork([master]);
    if (!master || network === undefined) return [];
    const isolatedSentinels = unconnectedSentinels(snapshot).flatMap(({ node, view }) =>
      // Through a published port, they need no common network.
      nodesShareNoNetwork(node, master) &&
      !(
        classifyAddress(view.masterIp, snapshot) === 'host' &&
        isNodeAtAddress(master, view.masterIp, view.masterPort)
      )
        ? node
        : [],
    );
    if (isolatedSentinels.length === 0) return [];
    return {
      what: text(
        'These sentinels share no network with the master {0}: {1}',
        master.name,
        joinFirstThreeNames(isolatedSentinels),
      ),
      why: text(
        'Sentinels discover the replicas and each other only through the master, so there will be no failover.',
      ),
      nodes: nodeIdsOf(isolatedSentinels),
      evidence: [master, ...isolatedSentinels].map((node) =>
        inferredEvidenceLine(node, describeNetworks(node)),
      ),
      remedy: { kind: 'joinNetwork', nodes: nodeIdsOf(isolatedSentinels), network },
      symptoms: [...MASTER_NOT_REACHED_SYMPTOMS, 'sentinel-wrong-address'],
    };
  },
});

export const sameSentinelIdRule = defineRule({
  id: 'same-sentinel-id',
  summary: 'Sentinels have the same id, because sentinel.conf was copied or is shared',
  severities: ['error'],
  repairKinds: ['renewSentinelIds'],
  find: (snapshot) =>
    groupBy(sentinelsIn(snapshot), ({ pollResult }) => pollResult.myId).flatMap(
      (duplicates): RuleMatchDraft | [] => {
        const id = duplicates[0].pollResult.myId;
        const nodes = duplicates.map(({ node }) => node);
        if (id === '' || nodes.length < 2) return [];
        return {
          subjectKey: id,
          what: text(
            '{0} have the same sentinel id: their configuration file was copied or is shared',
            joinFirstThreeNames(nodes),
          ),
          why: text(
            'Each sentinel mistakes the others’ messages for its own, so together they have only one vote.',
          ),
          nodes: nodeIdsOf(nodes),
          evidence: nodes.map((node) => quotedEvidenceLine(node, id)),
          remedy: { kind: 'renewSentinelIds', sentinels: nodeIdsOf(nodes) },
          symptoms: NO_MAJORITY_SYMPTOMS,
        };
      },
    ),
});

export const sentinelsNotDiscoveredRule = defineRule({
  id: 'sentinels-apart',
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'Sentinels monitor the same master, but have not found each other',
  severities: ['error'],
  // Sentinels announce themselves every two seconds.
  reportAfterMs: 10_000,
  waitToClearMs: 4000,
  find: (snapshot) => {
    const sentinels = monitoringSentinelsIn(snapshot);
    const masterKeyOf = ({ view }: MonitoringSentinel) => `${view.masterName} ${masterAddressOf(view)}`;
    const isolatedSentinels = sentinels.filter(
      (one) =>
        listedSentinelCount(one.view) <
        sentinels.filter((other) => masterKeyOf(other) === masterKeyOf(one)).length,
    );
    const [first] = isolatedSentinels;
    if (!first) return [];
    return {
      subjectKey: 'sentinels',
      what: text(
        'These sentinels have not discovered all the other sentinels: {0}',
        joinFirstThreeNames(isolatedSentinels.map(({ node }) => node)),
      ),
      why: text('Only sentinels that know each other can agree on a failover.'),
      nodes: idsOfSentinels(isolatedSentinels),
      evidence: isolatedSentinels.map(({ node, view }) =>
        quotedEvidenceLine(node, `num-other-sentinels ${view.otherSentinels.length}`),
      ),
      remedy: text(
        'Sentinels discover each other through a Pub/Sub channel on the master, where each must announce a unique address. This command shows what they announce: {0}',
        redisCliLineFor(onlyMaster(snapshot) ?? first.node, 'SUBSCRIBE', '__sentinel__:hello'),
      ),
      symptoms: ['quorum-too-large', 'no-quorum'],
    };
  },
});

/** With its own port, the replica replicates itself, which `link-to-itself` reports. */
export const linkToLoopbackRule = defineRule({
  id: 'link-to-loopback',
  requiredInputs: ['members'],
  optionalInputs: ['container'],
  summary: 'A replica looks for its master at 127.0.0.1, which is its own container',
  severities: ['error'],
  repairKinds: ['repoint'],
  reportAfterMs: 5000,
  find: matchEachNodeOf(replicasIn, ({ node, replication }, snapshot) => {
    if (snapshot.shape === 'cluster') return undefined;
    const { linkStatus: link, masterHost, masterPort } = replication;
    const master =
      onlyMaster(snapshot) ??
      (snapshot.manualMode && mastersIn(snapshot).find((one) => one.node.port === masterPort)?.node);
    // On the built-in engine such a link works, but a user who wires by hand would take home an address that fails elsewhere.
    if (!master || (link === 'up' && !snapshot.manualMode) || masterPort === node.port) return undefined;
    if (!loopsBackToSameContainer(masterHost, node, master) || findNodeAt(snapshot, masterHost, masterPort))
      return undefined;
    const address = `${masterHost}:${masterPort}`;
    return {
      what:
        link === 'up'
          ? text(
              '{0} replicates from the loopback address {1}, which works only without containers',
              node.name,
              address,
            )
          : text(
              '{0} replicates from the loopback address {1}, which points to its own container',
              node.name,
              address,
            ),
      why: text(
        'Each container has its own loopback address. Other nodes reach {0} at {1}.',
        master.name,
        nodeAddressOf(master) ?? '?',
      ),
      evidence: [quotedEvidenceLine(node, formatMasterLinkFields(replication))],
      remedy: { kind: 'repoint', replicas: [node.id], master: master.id },
      symptoms: [
        {
          rules: ['link-refused', 'link-wrong-port', 'no-candidate', 'unreachable-replica'],
          onlyOnNodeIds: [node.id],
        },
      ],
    };
  }),
});
