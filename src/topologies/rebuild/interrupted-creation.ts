/** Decides whether the remains of a creation that was killed early are worth keeping. */

import { removeContainer } from '../../core/docker/containers/containers';
import { listTopologyContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { readFileBeginning } from '../../core/docker/files/files';
import { createVolumeAccessContainer } from '../../core/docker/files/volume-access';
import { listTopologyNetworks } from '../../core/docker/networks/networks';
import { listAllLeaseVolumes, listTopologyVolumes } from '../../core/docker/volumes/volumes';
import { parseOperationAnnouncement } from '../../core/locks/announcement';
import { isOperationLeaseOf } from '../../core/locks/operation-lease';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { Failure } from '../../core/model/failure';
import { isRunningOrPaused } from '../../core/model/node-presence';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { hasConfigRewriteHeader } from '../../core/monitor/listing/completion-tracker';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { LABEL } from '../../core/stored/labels';
import { readNodeVolume } from '../../core/stored/node-volumes';
import { removeAndWaitForPortRelease } from '../create/choose-ports';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import { removeTopologyResources } from '../removal/remove-topology';
import { ensureImage } from '../servers/inspect-image';
import { listTopologyImages } from './choose-image';
import { type OrphanedNode, readOrphanedNode } from './orphaned-nodes';

/**
 * The spec of a topology whose creation ended before its nodes were connected, if none of them has any data. Changes
 * nothing.
 * @returns undefined if that is not certain
 * @throws Failure, Cancelled
 */
export async function readSpecIfNeverUsed(scope: TopologyOperationScope): Promise<Spec | undefined> {
  const { monitor, operation } = scope;
  const { id, state, spec } = scope.topology;
  if (state !== 'partial' || !spec) return undefined;
  const engine = await monitor.connect();
  const topology = await monitor.queryNodesOrThrow(id);
  if (
    engine.unreachableMachines.length > 0 ||
    topology.nodes.some(({ container }) => container?.isMachineUnreachable)
  )
    return undefined;
  const volumes = (await listTopologyVolumes(engine, operation.signal))
    .flatMap((row) => readNodeVolume(row) ?? [])
    .filter((volume) => volume.topology === id);
  // The sizes in the snapshot's spec count only what is left.
  const plannedSpec = volumes.find(({ labels }) => labels?.spec)?.labels?.spec ?? spec;
  if (topology.nodes.some(({ name }) => !volumes.some(({ node }) => node === name))) return undefined;
  const [image = spec.image] = await listTopologyImages(engine, topology);
  await ensureImage(engine, image, operation);
  for (const volume of volumes) {
    const node = topology.nodes.find(({ name }) => name === volume.node);
    const containerId =
      node?.container?.id ?? (await createVolumeAccessContainer(engine, volume, image, operation.signal));
    try {
      const orphan = await readOrphanedNode(engine, volume, containerId, operation.signal);
      if (await mayHaveBeenUsed(engine, orphan, node, operation.signal)) return undefined;
    } finally {
      if (!node) await removeContainer(engine, containerId);
    }
  }
  return plannedSpec;
}

/** Where servers keep their data unless their configuration says otherwise. */
const DATA_FILES = ['dump.rdb', 'appendonly.aof', 'appendonlydir/appendonly.aof.manifest'];

async function mayHaveBeenUsed(
  engine: Engine,
  {
    hasCompletionMarker: isMarked,
    isSentinel,
    addition,
    configuration,
    dataWriterVersion: server,
    volumeContainerId: access,
  }: OrphanedNode,
  node: NodeSnapshot | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  if (isMarked || addition !== undefined) return true;
  if (isSentinel) return false;
  if (hasConfigRewriteHeader(configuration)) return true;
  // A server writes its append-only file as soon as it starts, so it is asked instead.
  if (node && isRunningOrPaused(node))
    return (
      node.pollResult.kind !== 'data' ||
      node.pollResult.server.isLoading ||
      node.pollResult.server.keyCount > 0
    );
  if (server) return true;
  for (const file of DATA_FILES)
    if (await readFileBeginning(engine, access, `${DATA_DIR}/${file}`, signal)) return true;
  return false;
}

/** Takes some seconds if the creator was killed only a moment ago. @throws Failure if it is still at work */
export async function assertCreationNotRunning(
  monitor: ServerAndContainerAccess,
  { id, name }: Pick<TopologySnapshot, 'id' | 'name'>,
): Promise<void> {
  const leases = await listAllLeaseVolumes(await monitor.connect());
  const hasLeaseEnded = await monitor.readOperationEndedCheck(id);
  const leaseNames = leases
    .filter(({ labels }) => !parseOperationAnnouncement(labels[LABEL.leaseHolder]))
    .map(({ labels }) => labels[LABEL.lease] ?? '');
  if (leaseNames.some((lease) => isOperationLeaseOf(id, lease) && !hasLeaseEnded(lease)))
    throw new Failure(text('{0} is still being created', name), { next: text('Wait until it is ready.') });
}

/**
 * Removes the network of a creation that was killed before it created a node. Such a topology is not listed at
 * first, but its network takes the name.
 * @throws Failure, Cancelled
 */
export async function removeUnusedNetwork(
  { monitor, operation: { signal, reportStep: step } }: OperationScope,
  name: string,
): Promise<void> {
  const engine = await monitor.connect();
  const network = (await listTopologyNetworks(engine, signal)).find((one) => one.name === name);
  // Machines of a Swarm that do not respond may have its nodes.
  if (!network || engine.unreachableMachines.length > 0) return;
  step(text('Checking whether another operation on {0} is still running', name));
  const id = network.labels[LABEL.topology] ?? '';
  await assertCreationNotRunning(monitor, { id, name });
  const [containers, volumes] = await Promise.all([
    listTopologyContainers(engine),
    listTopologyVolumes(engine),
  ]);
  const hasNodes =
    containers.some(({ nodeLabels: labels }) => labels?.topology === id) ||
    volumes.some(({ labels }) => labels[LABEL.topology] === id);
  // The container that holds a shared network may exist already.
  if (!hasNodes) await removeAndWaitForPortRelease(engine, () => removeTopologyResources(engine, id), signal);
}
