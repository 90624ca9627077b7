import { joinFirstThreeNames } from '../../../core/model/node-names';
import { inferredEvidenceLine, nodeIdsOf, quotedEvidenceLine } from '../../../core/model/rules/rule';
import { majorityOf } from '../../../core/model/sizes';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { masterOf } from '../../../core/model/topology';
import { isNodeHostname } from '../../links/link-ends';
import { replicasIn, shardsIn } from '../../roles';
import { defineRule } from '../define-rule';
import { listedSentinelCount, monitoringSentinelsIn } from '../sentinel/sentinel-views';

// Rules about the nodes that are needed to replace a master, but stop with its container.

const stopsWithMaster = ({ container, evidence }: NodeSnapshot, master: NodeSnapshot): boolean =>
  container !== undefined &&
  master.container !== undefined &&
  [container.id, evidence?.container?.networkContainerId].includes(master.container.id);

/** The masters whose replicas would all stop with their container, although other nodes would not. */
export const mastersWithoutSurvivingReplica = (snapshot: TopologySnapshot): NodeSnapshot[] =>
  shardsIn(snapshot).flatMap(({ master, replicas }) =>
    master &&
    replicas.length > 0 &&
    replicas.every((node) => stopsWithMaster(node, master)) &&
    snapshot.nodes.some((node) => !stopsWithMaster(node, master))
      ? master
      : [],
  );

export const sentinelsStopWithMasterRule = defineRule({
  id: 'sentinels-with-master',
  requiredInputs: ['container'],
  summary: 'Too many sentinels would stop together with the master’s container',
  severities: ['warning'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const sentinels = monitoringSentinelsIn(snapshot);
    const { view, monitoredNode: master } = sentinels[0] ?? {};
    if (!view || !master) return [];
    // With everything in one container, only the failure of a process is meant to be survived.
    const hasSurvivingReplica = replicasIn(snapshot).some(
      ({ node }) => masterOf(node, snapshot) === master && !stopsWithMaster(node, master),
    );
    const stoppingSentinels = sentinels
      .map(({ node }) => node)
      .filter((node) => stopsWithMaster(node, master));
    const sentinelCount = Math.max(listedSentinelCount(view), sentinels.length);
    const neededVotes = Math.max(view.quorum, majorityOf(sentinelCount));
    if (
      !hasSurvivingReplica ||
      stoppingSentinels.length === 0 ||
      sentinelCount - stoppingSentinels.length >= neededVotes ||
      neededVotes > sentinelCount
    )
      return [];
    return {
      subjectKey: master.id,
      what: text(
        'If the container of the master {0} stops, too few sentinels are left for a failover',
        master.name,
      ),
      why: text('A failover needs the quorum, and the votes of a majority of all sentinels.'),
      nodes: nodeIdsOf(stoppingSentinels),
      evidence: [
        ...stoppingSentinels.map((node) =>
          inferredEvidenceLine(node, `depends on the container ${master.container?.name}`),
        ),
        inferredEvidenceLine(
          master,
          `${sentinelCount - stoppingSentinels.length} of ${sentinelCount} sentinels would be left, ${neededVotes} are needed`,
        ),
      ],
      remedy: text('Run at least 3 sentinels with a quorum of 2, each in a container of its own.'),
    };
  },
});

export const slowDnsLookupsRule = defineRule({
  id: 'slow-lookups',
  requiredInputs: ['container'],
  summary: 'Slow DNS lookups would block sentinels or replicas if the master stopped',
  severities: ['warning'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const resolvingNodes = [
      ...monitoringSentinelsIn(snapshot).map(({ node, monitoredNode: monitored }) => ({
        node,
        master: monitored,
      })),
      ...replicasIn(snapshot).map(({ node }) => ({ node, master: masterOf(node, snapshot) })),
    ];
    const blockedLookups = resolvingNodes.flatMap(({ node, master }) => {
      const { name = '', wouldBlock: blocks, isGuess } = node.evidence?.masterDnsLookup ?? {};
      // A container's name stops resolving when it stops, unlike db.example.com.
      // If the master has stopped already, `unresolved-name` reports that.
      const wouldStopResolving =
        master?.pollResult.kind === 'data' && master.container && isNodeHostname(master, name);
      return blocks && !isGuess && wouldStopResolving ? { node, name } : [];
    });
    const [first] = blockedLookups;
    if (!first) return [];
    const nodes = blockedLookups.map(({ node }) => node);
    return {
      subjectKey: first.name,
      what: text(
        'If “{0}” stops, DNS lookups of that host name will block {1}',
        first.name,
        joinFirstThreeNames(nodes),
      ),
      why: text(
        'When a container stops, its host name no longer resolves, and each failed DNS lookup blocks the server. This can prevent a failover: a blocked sentinel enters TILT mode, and a blocked replica is not promoted.',
      ),
      nodes: nodeIdsOf(nodes),
      evidence: [
        first.node.intendedRole === 'sentinel'
          ? quotedEvidenceLine(first.node, 'sentinel resolve-hostnames yes')
          : quotedEvidenceLine(first.node, `master_host:${first.name}`),
        ...nodes.map((node) => inferredEvidenceLine(node, 'no DNS reply about an unknown name within 2 s')),
      ],
      remedy: text(
        'Give the nodes fixed IP addresses and use those, or give them a DNS server that answers at once.',
      ),
    };
  },
});
