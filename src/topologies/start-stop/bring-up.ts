import { readSentinelPauses, readShutdownRecords } from '../../core/docker/records/shutdown-records';
import { startableNodes } from '../../core/model/capabilities';
import { assertChecksPassed, type ReadinessCheck } from '../../core/model/checks';
import { assertActionPossible } from '../../core/model/conditions';
import { promotionBlocksIn } from '../../core/model/copies/shutdown-record';
import { Failure, requireTopologyExists, rethrowWithChanges } from '../../core/model/failure';
import { outageOf } from '../../core/model/health/outage';
import type { TopologySecrets } from '../../core/model/secrets';
import type { TopologySnapshot, TopologyState } from '../../core/model/snapshot';
import { nodeCount, type Spec } from '../../core/model/spec';
import { render, text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import { findCreatedTopology } from '../../core/monitor/known-topologies';
import type { NodeProvisioner, RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { withFreePortRanges } from '../create/choose-ports';
import { waitForServer } from '../create/configure-replication';
import { configureServers } from '../create/configure-servers';
import {
  createTopology,
  type InitialDataLoader,
  VERIFICATION_TIMEOUT_MS,
  writeCompletionMarker,
} from '../create/create-topology';
import { refuseWhileRestoring } from '../lockout/admit-clients';
import { createNodeHandles } from '../nodes/node-handle';
import type { OperationScope } from '../nodes/operation-scope';
import { refreshTimeSeriesClusterMap } from '../nodes/refresh-time-series';
import type { Remark } from '../nodes/remark';
import { awaitAllThenThrow, ConditionNotMet, waitUntil } from '../nodes/wait';
import { runLockedStep } from '../operations/locks';
import { releasePromotionBlocks } from '../promotion-blocks/release-promotion-blocks';
import { removeUnusedNetwork } from '../rebuild/interrupted-creation';
import { beyondRepairFailure } from '../rebuild/rebuild-topology';
import { undoLeftoverChanges } from '../temporary-changes/undo-leftover-changes';
import { confirmNodesStarted } from '../verify/node-states';
import { checkContainersRunning, runReadinessChecks, verifyRunningNodes } from '../verify/verify-topology';
import { startNodes, stopAndRebuildTopology } from './lifecycle';
import { resumePausedSentinels } from './outdated-sentinels';

/** Restarted servers load their data, and replicas reconnect. */
const READY_TIMEOUT_MS = 60_000;

interface BringUpOptions {
  /** For a new topology; an existing one keeps its own. */
  readonly secrets: TopologySecrets;
  /** Identifies the topology file that asks for it. */
  readonly fileUriHash: string;
  readonly loadData: InitialDataLoader | undefined;
}

/**
 * Makes sure that a topology exists and is ready: creates it if there is none with its name, otherwise creates what was
 * removed from it, starts stopped nodes and waits until all checks pass. An existing topology is not changed to match the spec.
 * @throws Failure, Cancelled
 */
export async function createOrStart(
  { monitor, operation }: OperationScope<NodeProvisioner>,
  spec: Spec,
  { secrets, fileUriHash: file, loadData }: BringUpOptions,
): Promise<{ id: string; wasCreated: boolean; remarks?: readonly Remark[] }> {
  const engine = await monitor.connect();
  await monitor.relistTopologies();
  const existingTopology = findCreatedTopology(monitor, spec.name);
  if (!existingTopology) {
    await removeUnusedNetwork({ monitor, operation }, spec.name);
    const specWithFreePorts = await withFreePortRanges(engine, spec);
    const { id } = await createTopology({ monitor, operation }, specWithFreePorts, secrets, {
      topologyFileId: file,
      loadData,
    });
    return { id, wasCreated: true };
  }
  if (existingTopology.state === 'incomplete' && existingTopology.spec?.seeded)
    throw unseededFailure(existingTopology);
  if (
    existingTopology.state !== 'complete' &&
    !(existingTopology.state === 'partial' && existingTopology.missingParts)
  )
    throw cannotBringUpFailure(existingTopology, existingTopology.state);
  const stoppedNodes = startableNodes(existingTopology);
  if (existingTopology.missingParts)
    await stopAndRebuildTopology({ monitor, topology: existingTopology, operation }, spec.image);
  const remarks: Remark[] = [];
  if (stoppedNodes.length > 0) {
    const ids = stoppedNodes.map((node) => node.id);
    const completedChanges = existingTopology.missingParts
      ? [text('The missing parts of {0} were created again.', existingTopology.name)]
      : [];
    remarks.push(
      ...(await startNodes({ monitor, operation }, ids).catch(rethrowWithChanges(() => completedChanges))),
    );
    await confirmNodesStarted({ monitor, operation }, ids);
    // A node that starts with the lockout of a restore would never pass the checks below.
    for (const what of await undoLeftoverChanges(monitor, existingTopology.id, ids))
      remarks.push({ node: ids[0] ?? '', what });
  }
  if ((await readSentinelPauses(engine, existingTopology)).length > 0)
    remarks.push(
      ...(await runLockedStep(operation, (lockedOperation) =>
        resumePausedSentinels({ monitor, operation: lockedOperation }, existingTopology.id),
      )),
    );
  if (existingTopology.manualMode)
    assertActionPossible(await monitor.queryNodesOrThrow(existingTopology.id), 'wait');
  await refuseWhileRestoring(monitor, existingTopology);
  operation.reportStep(text('Waiting until {0} is ready', existingTopology.name));
  await waitUntilTopologyVerified({ monitor, operation }, existingTopology.id, READY_TIMEOUT_MS);
  // It is not ready for a failover while an interrupted restart still blocks promotions.
  if (promotionBlocksIn(await readShutdownRecords(engine, existingTopology.id)).length > 0)
    await runLockedStep(operation, (lockedOperation) =>
      releasePromotionBlocks({ monitor, operation: lockedOperation }, existingTopology.id),
    );
  return { id: existingTopology.id, wasCreated: false, ...(remarks.length > 0 && { remarks }) };
}

/** Loading the data again could overwrite what programs have written since. */
const unseededFailure = ({ id, name }: TopologySnapshot): Failure =>
  beyondRepairFailure(
    id,
    text('{0} cannot be finished: its creation was interrupted before all its data was loaded', name),
  );

function cannotBringUpFailure(
  { id, name }: TopologySnapshot,
  state: Exclude<TopologyState, 'complete'>,
): Failure {
  switch (state) {
    case 'creating':
      return new Failure(text('{0} is still being created', name), {
        next: text('Wait until it is ready.'),
        remedies: ['openDashboard'],
        remedyTargetId: id,
      });
    case 'incomplete':
      return new Failure(text('{0} exists, but its creation was not finished', name), {
        next: text('Finish creating the topology first, or remove it, which deletes its data.'),
        remedies: ['finishTopology', 'removeTopology'],
        remedyTargetId: id,
      });
    case 'partial':
      return beyondRepairFailure(id, text('{0} exists, but some of its containers are missing', name));
  }
}

/**
 * Finishes an interrupted creation: starts stopped nodes, connects and checks them. Only possible if all containers
 * were created; otherwise the topology can only be removed. May be repeated.
 * @throws Failure, Cancelled
 */
export async function finishInterruptedCreation(
  { monitor, operation }: OperationScope<NodeProvisioner>,
  topologyId: string,
): Promise<void> {
  const engine = await monitor.connect();
  const initialTopology = requireTopologyExists(monitor.store.get(topologyId));
  const spec = requireTopologyExists(initialTopology.spec);
  if (spec.seeded && initialTopology.state !== 'complete') throw unseededFailure(initialTopology);
  if (initialTopology.nodes.length < nodeCount(spec))
    throw beyondRepairFailure(
      topologyId,
      text(
        '{0} cannot be finished: only {1} of its {2} containers were created',
        initialTopology.name,
        initialTopology.nodes.length,
        nodeCount(spec),
      ),
    );
  const stoppedIds = initialTopology.nodes.filter((n) => n.container?.state !== 'running').map((n) => n.id);
  await startNodes({ monitor, operation }, stoppedIds);
  const topology = requireTopologyExists(monitor.store.get(topologyId));
  const nodes = await createNodeHandles(monitor, topology);
  if (topology.manualMode)
    await awaitAllThenThrow(nodes.map((node) => waitForServer(node, operation.signal)));
  else {
    operation.reportStep(text('Connecting {0} nodes', nodes.length));
    const login = await monitor.credentials.loginOf(topologyId, 'sentinel');
    await configureServers(engine, nodes, spec, login, operation, monitor.log);
    operation.reportStep(text('Checking that the topology is ready'));
    assertChecksPassed(await runReadinessChecks(spec, nodes, VERIFICATION_TIMEOUT_MS, operation.signal));
  }
  await writeCompletionMarker(engine, topology.nodes.map(requireContainer));
  await monitor.relistTopologies();
}

/**
 * Waits until a topology passes the checks of Verify.
 * @param timeoutMs restarting all nodes takes about ten seconds
 * @param requiredNodes `running`: stopped nodes do not matter, as long as the others replace them
 * @throws Failure with the checks that failed; Cancelled
 */
export async function waitUntilTopologyVerified(
  { monitor, operation }: OperationScope<RedisServerAccess>,
  topologyId: string,
  timeoutMs: number,
  requiredNodes: 'all' | 'running' = 'all',
): Promise<void> {
  const name = monitor.store.get(topologyId)?.name ?? topologyId;
  await waitUntil(
    text('waiting for {0} to be ready', name),
    async () => {
      await monitor.relistTopologies();
      const topology = requireTopologyExists(await monitor.queryNodes(topologyId));
      // The others may not have noticed yet that a master is gone.
      const outage = outageOf(topology);
      if (outage) return new ConditionNotMet(render(outage.sentence));
      const runningCheck = checkContainersRunning(topology);
      if (requiredNodes === 'all' && runningCheck.outcome === 'failed')
        return toFailedChecksCondition([runningCheck]);
      // Discovered topologies are only read.
      const mayWrite = topology.origin !== 'discovered';
      const checks = await verifyRunningNodes(monitor, topology, operation.signal, mayWrite);
      if (checks.length === 0) return toFailedChecksCondition([runningCheck]);
      const failedChecks = checks.filter((check) => check.outcome === 'failed');
      return failedChecks.length === 0 || toFailedChecksCondition(failedChecks);
    },
    {
      signal: operation.signal,
      reportStep: operation.reportStep,
      stepText: text('Waiting until {0} is ready', name),
      timeoutMs,
      pollIntervalMs: 500,
    },
  );
  // The cluster may have failed over meanwhile, or Docker may have restarted a node.
  await refreshTimeSeriesClusterMap(monitor, topologyId);
  // The checks wait for the nodes, whose earlier answers may still say that they are down.
  await monitor.queryNodes(topologyId);
}

const toFailedChecksCondition = (failedChecks: readonly ReadinessCheck[]): ConditionNotMet =>
  new ConditionNotMet(
    failedChecks
      .map((c) => `${render(text('Check failed: {0}', c.what))} (${c.evidence.join('; ')})`)
      .join('; '),
  );
