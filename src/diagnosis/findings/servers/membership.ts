// Rules about which addresses are servers, and which servers belong together.

import { isIpAddress } from '../../../core/model/addresses/addresses';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { whyServerRejectsClients } from '../../../core/model/poll-results/refusals';
import {
  type EvidenceLine,
  inferredEvidenceLine,
  nodeIdsOf,
  quotedEvidenceLine,
  unreachableServerAdvice,
} from '../../../core/model/rules/rule';
import type { GroupingUncertainty, NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { sourceHasAbility } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import { masterOf } from '../../../core/model/topology';
import { clusterSizeEvidenceLine } from '../../cluster-views';
import { adviseOnMembership } from '../../repair-plans/fragment-guard';
import { mastersIn } from '../../roles';
import { defineRule, matchEachNode, type RuleMatchDraft } from '../define-rule';
import { adviseRunningCommand, showLogCommandLine } from '../next-step';
import { isInRestartLoop } from '../restarting';
import { monitoredMasterEvidenceLine } from '../sentinel/sentinel-views';
import { hasRenamedSentinelCommand } from './blocked-commands';

const DOUBT_EXPLANATIONS: Readonly<Record<GroupingUncertainty['kind'], Text>> = {
  cluster: text(
    'It knows no other cluster node, and does not serve all slots. If it were given all slots, it could no longer join a cluster.',
  ),
  replica: text(
    'They are masters in the same Compose project, and one of them has neither keys nor replicas. That one may be missing a “replicaof” setting.',
  ),
  master: text(
    'The replicas of this topology cannot reach their master, but a master is running that may be the one they are looking for.',
  ),
  sentinels: text('Their sentinels monitor the same master name, but some have not found that master.'),
};

function describeGroupingDoubt(
  { candidateContainerNames: containers }: GroupingUncertainty,
  name: string,
): Text {
  const names = joinFirstThreeNames(containers.map((one) => ({ name: one })));
  return containers.length > 0
    ? text('Does {0} belong together with {1}?', name, names)
    : text('Is {0} part of a larger cluster?', name);
}

function stateLines(node: NodeSnapshot): EvidenceLine[] {
  const { pollResult } = node;
  if (pollResult.kind === 'sentinel')
    return pollResult.masterViews.map((view) => monitoredMasterEvidenceLine({ node, view }));
  if (pollResult.kind !== 'data') return [];
  const { cluster, replication, server } = pollResult;
  return [
    cluster
      ? clusterSizeEvidenceLine(node, cluster)
      : inferredEvidenceLine(node, `${replication.role}, ${server.keyCount} keys`),
  ];
}

export const possiblyIncompleteTopologyRule = defineRule({
  id: 'possible-fragment',
  summary: 'Other, unconnected servers may belong to this topology',
  severities: ['warning', 'info'],
  // Servers that are started together find each other within seconds.
  reportAfterMs: 5000,
  find: (snapshot) => {
    const { groupingUncertainty: doubt, name, nodes } = snapshot;
    if (!doubt) return [];
    return {
      subjectKey: doubt.kind,
      ...(doubt.isUnlikely && { severity: 'info' }),
      what: describeGroupingDoubt(doubt, name),
      why: DOUBT_EXPLANATIONS[doubt.kind],
      nodes: [],
      evidence: nodes.flatMap(stateLines).slice(0, 6),
      remedy: adviseOnMembership(snapshot, doubt),
      symptoms: doubt.kind === 'cluster' ? ['unassigned-slots', 'refuses-all', 'bare-master'] : [],
    };
  },
});

export const loadBalancedAddressRule = defineRule({
  id: 'shared-address',
  summary: 'An address is a load balancer or DNS name for several servers',
  severities: ['info'],
  find: ({ multiServerAddresses: sharedAddresses = [], shape }) =>
    sharedAddresses.map((address) => ({
      subjectKey: address,
      what: text('{0} leads to several servers', address),
      why:
        shape === 'cluster'
          ? text(
              'This address is a load balancer, or a host name with several IP addresses. Cluster clients need it only to find the nodes.',
            )
          : text(
              'This address is a load balancer, or a host name with several IP addresses. A write that reaches a replica fails with READONLY.',
            ),
      nodes: [],
      evidence: [{ node: address, content: '(servers with different run ids answer there)' }],
      remedy:
        shape === 'cluster'
          ? text('Use this address only with a cluster client.')
          : text(
              'Send writes to an address that leads only to the master, or ask the sentinels for the master’s address.',
            ),
    })),
});

const adviseIfReplaced = (name: string): Text =>
  text('If a replica was promoted manually to replace it, start {0} as a replica of the new master.', name);

/** Sentinels and cluster nodes give a returning master its new role themselves. */
function adviseRestartingOrForgetting(name: string, { shape }: TopologySnapshot): Text {
  const forgetCommand = shape === 'sentinel' ? 'SENTINEL RESET' : 'CLUSTER FORGET';
  const forgetAdvice = text(
    'If it is gone for good, make the other nodes forget it with {0}.',
    forgetCommand,
  );
  return text(
    '{0} {1}',
    unreachableServerAdvice(name),
    shape === 'replication' ? adviseIfReplaced(name) : forgetAdvice,
  );
}

function describeUnresponsiveNode(
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
): Pick<RuleMatchDraft, 'what' | 'remedy'> {
  const { name, pod } = node;
  if (pod?.isTerminating)
    return {
      what: text('{0} is not responding, because its pod is being deleted', name),
      remedy: text('Check again when the pod has been replaced or is gone.'),
    };
  const remedy = pod
    ? adviseRunningCommand(showLogCommandLine(node))
    : adviseRestartingOrForgetting(name, snapshot);
  return { what: text('{0} is not responding', name), remedy };
}

/**
 * A master behind a published port or a forward is matched with its replicas' name for it by their link. Without a link,
 * a name that only they can resolve may stand for a master that is responding.
 */
function describeUnmatchedMaster(
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
): Pick<RuleMatchDraft, 'what' | 'why' | 'remedy' | 'nodes'> | undefined {
  const { pollResult, name, host = '' } = node;
  const isOutOfReach = pollResult.kind === 'unreachable' && pollResult.reason === 'route';
  if (node.pod || snapshot.shape !== 'replication' || !isOutOfReach) return undefined;
  const replicas = snapshot.nodes.filter((other) => masterOf(other, snapshot) === node);
  const candidate = mastersIn(snapshot).find(
    (master) => master.node.port === node.port && (!isIpAddress(host) || !master.node.host),
  );
  if (!candidate || replicas.length === 0) return undefined;
  const checkAdvice = text(
    'Read the log of {0}. If it says “Unable to AUTH” or NOAUTH, correct masterauth and masteruser there. Otherwise, check that {1} is running and has this address.',
    joinFirstThreeNames(replicas),
    name,
  );
  return {
    what: text(
      '{0} cannot connect to the master {1}, which may be the server at {2}',
      joinFirstThreeNames(replicas),
      name,
      candidate.node.name,
    ),
    why: text(
      '{0} cannot be reached from here, so it is unknown whether it is down, or is that server and turns its replicas away.',
      name,
    ),
    remedy: text('{0} {1}', checkAdvice, adviseIfReplaced(name)),
    nodes: nodeIdsOf([node, ...replicas]),
  };
}

/** For a server in a container, the engine says more (exits.ts). */
export const serverDownRule = defineRule({
  id: 'server-down',
  summary: 'A server outside Docker is not responding',
  severities: ['warning'],
  reportAfterMs: 1000,
  find: matchEachNode((node, snapshot) => {
    const { pollResult, id, pod } = node;
    if (sourceHasAbility(snapshot, 'containers') || pollResult.kind !== 'unreachable' || pollResult.failure)
      return undefined;
    // Other rules say why its container is not running.
    if (pod && (pod.state !== 'running' || isInRestartLoop(node))) return undefined;
    if (pollResult.reason === 'loading' || whyServerRejectsClients(node) || hasRenamedSentinelCommand(node))
      return undefined;
    return {
      subjectKey: id,
      ...describeUnresponsiveNode(node, snapshot),
      why: text('It serves no clients, and takes no part in replication or a failover.'),
      evidence: [quotedEvidenceLine(node, pollResult.cause)],
      ...describeUnmatchedMaster(node, snapshot),
    };
  }),
});
