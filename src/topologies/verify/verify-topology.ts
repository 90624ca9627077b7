import type { ReadinessCheck } from '../../core/model/checks';
import { errorMessage, requireTopologyExists } from '../../core/model/failure';
import { monitoredMasterName } from '../../core/model/health/node-health';
import { joinNames } from '../../core/model/node-names';
import { isRunningAndConnected } from '../../core/model/node-presence';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { TopologyShape } from '../../core/model/spec';
import { render, type Text, text } from '../../core/model/text';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { createNodeHandles, isDataNodeHandle, type NodeHandle } from '../nodes/node-handle';
import type { OperationScope } from '../nodes/operation-scope';
import { findClusterSearchProblems } from '../nodes/search-problems';
import {
  type CheckRetryOptions,
  checkEachNode,
  checkUntilPassed,
  verifyCluster,
  verifyReplicationLinks,
  verifySentinels,
  verifyWriteReplicates,
} from './checks';

/** A healthy topology passes at once; a check that still fails after this time counts as failed. */
const CHECK_TIMEOUT_MS = 3000;

/**
 * Runs all readiness checks and returns them with their evidence. If some nodes do not run or respond, the others are
 * checked, and each check says so.
 * @param allowWrites whether test keys may be written and deleted, and sentinels told to save; otherwise nodes are only
 * read
 * @throws Failure, Cancelled
 */
export async function verifyTopology(
  { monitor, operation }: OperationScope<RedisServerAccess>,
  topologyId: string,
  allowWrites = true,
): Promise<ReadinessCheck[]> {
  await monitor.relistTopologies();
  const topology = requireTopologyExists(monitor.store.get(topologyId));
  operation.reportStep(text('Checking {0}', topology.name));
  const checks = await verifyRunningNodes(monitor, topology, operation.signal, allowWrites, true);
  const clusterSnapshot = topology.shape === 'cluster' ? await monitor.queryNodes(topologyId) : undefined;
  const clusterChecks = clusterSnapshot
    ? [...checkOpenSlots(clusterSnapshot), ...(await checkSearch(monitor, clusterSnapshot))]
    : [];
  return [checkContainersRunning({ nodes: allNodesOf(topology) }), ...checks, ...clusterChecks];
}

/** A check that is listed only if it has failed. */
const failedCheckIfEvidence = (what: Text, evidence: readonly string[]): ReadinessCheck[] =>
  evidence.length === 0 ? [] : [{ what, outcome: 'failed', evidence }];

async function checkSearch(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
): Promise<ReadinessCheck[]> {
  const evidence = (await findClusterSearchProblems(monitor, topology)).map((fault) => render(fault));
  return failedCheckIfEvidence(text('Searches find each document once'), evidence);
}

/** A cluster with partly migrated slots serves clients and so is ready, but `redis-cli --cluster check` fails it too. */
function checkOpenSlots({ nodes }: TopologySnapshot): ReadinessCheck[] {
  const evidence = nodes.flatMap(({ name, pollResult }) => {
    const openSlots = (pollResult.kind === 'data' && pollResult.cluster?.open) || [];
    return openSlots[0]
      ? [`${name}: ${openSlots.length} open, such as ${openSlots[0].slot} (${openSlots[0].kind})`]
      : [];
  });
  return failedCheckIfEvidence(text('No slot is partly migrated'), evidence);
}

/**
 * Like {@link verifyTopology}, for the nodes that are running; no checks if there are none.
 * @param rejectsRemovedNodes see {@link TopologyToCheck}
 * @throws Cancelled
 */
export async function verifyRunningNodes(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
  signal: AbortSignal,
  allowWrites: boolean,
  rejectsRemovedNodes = false,
): Promise<ReadinessCheck[]> {
  // A node without a network would still answer us through the engine, but no client.
  const runningNodes = topology.nodes.filter(isRunningAndConnected);
  if (runningNodes.length === 0) return [];
  const nodes = await createNodeHandles(monitor, { ...topology, nodes: runningNodes });
  const { check, responding } = await verifyNodesRespond(nodes, signal);
  if (responding.length === 0) return [check];
  const topologyToCheck = {
    shape: topology.shape,
    name: monitoredMasterName(topology),
    expectedNodeCounts: countNodes(topology),
    rejectsRemovedNodes,
  };
  const topologyChecks = await runReadinessChecks(
    topologyToCheck,
    responding,
    CHECK_TIMEOUT_MS,
    signal,
    allowWrites,
  );
  const respondingNames = new Set(responding.map((m) => m.name));
  const uncheckedNodes = allNodesOf(topology).filter((n) => !respondingNames.has(n.name));
  return [
    check,
    ...(uncheckedNodes.length === 0
      ? topologyChecks
      : topologyChecks.map((c) => withUncheckedNodesNote(c, uncheckedNodes))),
  ];
}

/** Includes the nodes of which only the volume is left. */
const allNodesOf = ({ nodes, missingParts: missing }: TopologySnapshot): NodeSnapshot[] => [
  ...nodes,
  ...(missing?.nodes ?? []),
];

function countNodes({ nodes }: TopologySnapshot): ExpectedNodeCounts {
  const sentinels = nodes.filter((n) => n.intendedRole === 'sentinel').length;
  return { data: nodes.length - sentinels, sentinels };
}

/** Marks a check that could not ask all nodes. */
const withUncheckedNodesNote = (
  { what, evidence, ...rest }: ReadinessCheck,
  uncheckedNodes: readonly NodeSnapshot[],
): ReadinessCheck => ({
  what: text('{0} (only responding nodes were checked)', what),
  ...rest,
  evidence: [...evidence, `not asked: ${joinNames(uncheckedNodes)}`],
});

const NO_NODES_CHECK: ReadinessCheck = {
  what: text('At least one node is running'),
  outcome: 'failed',
  evidence: ['no container on this engine'],
};

/**
 * Whether every container runs, according to the engine. Servers known only from other nodes have no container and
 * count as not running.
 */
export function checkContainersRunning({ nodes }: Pick<TopologySnapshot, 'nodes'>): ReadinessCheck {
  if (nodes.length === 0) return NO_NODES_CHECK;
  return {
    what: nodes.length === 1 ? text('The node is running') : text('All {0} nodes are running', nodes.length),
    outcome: nodes.every(isRunningAndConnected) ? 'passed' : 'failed',
    evidence: nodes.map(
      ({ name, container }) =>
        `${container?.name || name}: ${container?.status || container?.state || 'no container on this engine'}${container?.disconnectedFromNetwork ? `, disconnected from ${container?.disconnectedFromNetwork}` : ''}`,
    ),
  };
}

/**
 * Checks that every server responds.
 * @returns the check, and the nodes that responded
 * @throws Cancelled
 */
async function verifyNodesRespond(
  nodes: readonly NodeHandle[],
  signal: AbortSignal,
): Promise<{ readonly check: ReadinessCheck; readonly responding: readonly NodeHandle[] }> {
  const unresponsiveNodes = new Set<NodeHandle>();
  const what = text('All running nodes respond');
  const check = await checkEachNode(what, nodes, { timeoutMs: CHECK_TIMEOUT_MS, signal }, async (node) => {
    try {
      const line = String(await node.connection.run(['PING']));
      unresponsiveNodes.delete(node);
      return { ok: true, evidenceLine: line };
    } catch (error) {
      unresponsiveNodes.add(node);
      return { ok: false, evidenceLine: errorMessage(error) };
    }
  });
  return { check, responding: nodes.filter((node) => !unresponsiveNodes.has(node)) };
}

/** Number of nodes of each kind, including those that cannot be asked. */
interface ExpectedNodeCounts {
  readonly data: number;
  readonly sentinels: number;
}

interface TopologyToCheck {
  readonly shape: TopologyShape;
  readonly name: string;
  /** The name under which sentinels monitor its master; by default, `name`. */
  readonly masterName?: string | undefined;
  /** By default, the number of nodes passed. */
  readonly expectedNodeCounts?: ExpectedNodeCounts;
  /** Set if sentinels must list no removed nodes. A topology is ready without that. */
  readonly rejectsRemovedNodes?: boolean;
}

/**
 * Runs all readiness checks for a topology's shape.
 * @param nodes the nodes to query
 * @param allowWrites whether to include checks that write, and delete what they wrote
 * @throws Cancelled
 */
export async function runReadinessChecks(
  topology: TopologyToCheck,
  nodes: readonly NodeHandle[],
  timeoutMs: number,
  signal: AbortSignal,
  allowWrites = true,
): Promise<ReadinessCheck[]> {
  if (nodes.length === 0) return [NO_NODES_CHECK];
  const retry = { timeoutMs, signal };
  if (topology.shape === 'cluster') return verifyCluster(nodes, retry, allowWrites);
  const dataNodes = nodes.filter(isDataNodeHandle);
  let master: NodeHandle | undefined;
  const singleMasterCheck = await checkUntilPassed(
    text('Exactly one node is master'),
    retry,
    async (transcript) => {
      const roles = await Promise.all(
        dataNodes.map(async (node) => {
          const reply = await transcript.run(node, ['ROLE']);
          return { m: node, role: String(Array.isArray(reply) ? reply[0] : reply) };
        }),
      );
      const masters = roles.filter((r) => r.role === 'master');
      master = masters.length === 1 ? masters[0]?.m : undefined;
      return { passed: master !== undefined, evidence: roles.map((r) => `${r.m.name}: ${r.role}`) };
    },
  );
  const sentinels = nodes.filter((m) => m.role === 'sentinel');
  const { expectedNodeCounts: size = { data: dataNodes.length, sentinels: sentinels.length } } = topology;
  const expectedSentinelState = {
    name: topology.masterName ?? topology.name,
    master,
    replicaCount: size.data - 1,
    sentinelCount: size.sentinels,
    rejectsRemovedNodes: topology.rejectsRemovedNodes ?? false,
  };
  // Without a master, waiting does not help.
  const remainingRetry = master ? retry : { timeoutMs: 0, signal };
  const checks = await Promise.all([
    master ? verifyReplication(master, dataNodes, remainingRetry, allowWrites) : [],
    topology.shape === 'sentinel'
      ? verifySentinels(expectedSentinelState, sentinels, remainingRetry, allowWrites)
      : [],
  ]);
  return [singleMasterCheck, ...checks.flat()];
}

/** Checks that the replicas have the master's data. Without a replica to ask, nothing is said about links. */
async function verifyReplication(
  master: NodeHandle,
  dataNodes: readonly NodeHandle[],
  retry: CheckRetryOptions,
  allowWrites: boolean,
): Promise<ReadinessCheck[]> {
  const replicas = dataNodes.filter((m) => m !== master);
  return Promise.all([
    ...(replicas.length > 0 ? [verifyReplicationLinks(master, replicas, retry)] : []),
    ...(allowWrites ? [verifyWriteReplicates(master, replicas, undefined, retry)] : []),
  ]);
}
