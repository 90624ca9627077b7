import { X509Certificate } from 'node:crypto';
import { findSharedNetworkContainer } from '../../core/docker/containers/container-row';
import { removeContainer } from '../../core/docker/containers/containers';
import { listTopologyContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { readContainerFile } from '../../core/docker/files/files';
import { createVolumeAccessContainer } from '../../core/docker/files/volume-access';
import { listLocalImages } from '../../core/docker/images/images';
import { appliedSpecRecordsIn, readAppliedSpecFromNode } from '../../core/docker/records/applied-records';
import { listTopologyVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { Failure, formatFailure } from '../../core/model/failure';
import { NEWEST_REDIS_IMAGE } from '../../core/model/images/official-images';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { sharesNetworkNamespace } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import { hasConfigRewriteHeader } from '../../core/monitor/listing/completion-tracker';
import type {
  NodeProvisioner,
  ServerAndContainerAccess,
  TopologyReader,
} from '../../core/monitor/monitor-interfaces';
import { readNodeVolume } from '../../core/stored/node-volumes';
import { recoverNodeLabels, specFromNodeFiles } from '../../core/stored/recover-labels';
import { writeCompletionMarker } from '../create/create-topology';
import { nodeSpecsOf } from '../create/plan-topology';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import { NODE_CERTIFICATE_PATH } from '../server-config/tls';
import { ensureImage } from '../servers/inspect-image';
import { issueNodeCertificate } from '../tls/topology-certificates';
import { chooseImageForData, chooseNodeImage, listTopologyImages } from './choose-image';
import { restartInterruptedCreation } from './create-again';
import { type OrphanedNode, readOrphanedNode, renameSyncRdb } from './orphaned-nodes';
import {
  ensureTopologyNetwork,
  type RebuildContext,
  readOriginalContainerSettings,
  recreateNodeContainers,
  setUpNodeAddresses,
  setUpSharedNetwork,
} from './recreate-parts';

/**
 * Creates the network and the containers that were removed from a topology, around the volumes that are left. Starts
 * nothing and changes no data, so it can be interrupted and repeated. If the network or its holder is missing, no node
 * may be running. A topology that never had data is created again instead.
 * @param suggestedImage for a topology of which nothing records the image
 * @throws Failure, Cancelled
 */
export async function rebuildTopology(
  topologyScope: TopologyOperationScope<NodeProvisioner>,
  suggestedImage?: string,
): Promise<void> {
  const { monitor, topology, operation } = topologyScope;
  assertNameUnused(monitor, topology);
  if (await restartInterruptedCreation(topologyScope)) return;
  const engine = await monitor.connect();
  const helperIds: string[] = [];
  try {
    const orphans = await readOrphanedNodes(engine, topologyScope, helperIds);
    assertCreationFinished(topology, orphans);
    const containers = (await listTopologyContainers(engine)).filter(
      ({ nodeLabels: labels }) => labels?.topology === topology.id,
    );
    const currentTopology = await withAppliedSpecFromVolume(engine, topology, orphans);
    const images = await listTopologyImages(engine, currentTopology);
    if (images.length === 0)
      images.push(await chooseImageForData(engine, orphans, suggestedImage, operation.signal));
    const [image = NEWEST_REDIS_IMAGE] = images;
    const spec = currentTopology.spec ?? specFromNodeFiles(topology.name, image, orphans);
    const topologyLabels = { topology: topology.id, name: topology.name, file: topology.topologyFileId };
    const existingLabels = containers.flatMap((row) => row.nodeLabels ?? []);
    const labels = recoverNodeLabels(topologyLabels, spec, orphans, existingLabels, nodeSpecsOf);
    const nodes = [];
    for (const [i, node] of orphans.entries()) {
      const nodeLabels = labels[i];
      if (nodeLabels)
        nodes.push({
          ...node,
          labels: nodeLabels,
          image: await chooseNodeImage(engine, node, images, operation),
        });
    }
    const networkHolder = findSharedNetworkContainer(await listTopologyContainers(engine), topology.id);
    const settings = await readOriginalContainerSettings(monitor, orphans, containers, networkHolder);
    const rebuild: RebuildContext = {
      engine,
      topologyLabels,
      image,
      containerSettings: settings,
      existingContainers: containers,
      networkHolder,
      nodes,
      operation,
    };
    await operation.assertLockHeld?.();
    for (const node of nodes) await renameSyncRdb(engine, node, node.image, operation);
    const networkId = await ensureTopologyNetwork(rebuild);
    const setUpNetworking = sharesNetworkNamespace(spec) ? setUpSharedNetwork : setUpNodeAddresses;
    await recreateNodeContainers(rebuild, await setUpNetworking(rebuild, networkId));
  } finally {
    for (const id of helperIds) await removeContainer(engine, id);
    // Without containers, the topology seemed to have no passwords.
    monitor.credentials.forget(topology.id);
    await monitor.relistAfterOperation();
  }
  if (topology.state !== 'complete') await restoreCompletionMarker(monitor, topology.id);
  await reissueCertificates(topologyScope, topology.id);
}

/**
 * Without containers, the listing cannot read the stored copy of a changed spec, and the topology's labels may name an
 * image that is too old for the data.
 */
async function withAppliedSpecFromVolume(
  engine: Engine,
  topology: TopologySnapshot,
  orphans: readonly OrphanedNode[],
): Promise<TopologySnapshot> {
  const originalNode = orphans.find(({ addition }) => addition === undefined) ?? orphans[0];
  if (!originalNode || topology.nodes.length > 0) return topology;
  if (appliedSpecRecordsIn(await listTopologyVolumes(engine)).has(topology.id)) return topology;
  const appliedSpecCopy = await readAppliedSpecFromNode(engine, originalNode.volumeContainerId);
  return appliedSpecCopy
    ? { ...topology, spec: appliedSpecCopy.spec, unfinishedChange: appliedSpecCopy.unfinished }
    : topology;
}

/** A second topology of the same name may have been created while the containers of the first were gone. */
function assertNameUnused({ store }: TopologyReader, { id, name }: TopologySnapshot): void {
  const sameNameTopology = store.topologies.find(
    (one) => one.origin === 'created' && one.name === name && one.id !== id && one.nodes.length > 0,
  );
  if (!sameNameTopology) return;
  throw new Failure(text('{0} cannot be rebuilt: another topology has the same name', name), {
    why: `${id}, ${sameNameTopology.id}`,
    next: text(
      'Its data stays in its volumes. To get this data back, first back up the other topology and then remove it. Removing the other topology deletes that topology’s data.',
    ),
  });
}

/**
 * The missing nodes: data nodes by port, then sentinels.
 * @param helperIds receives the containers to remove afterwards
 */
async function readOrphanedNodes(
  engine: Engine,
  topologyScope: TopologyOperationScope<TopologyReader>,
  helperIds: string[],
): Promise<OrphanedNode[]> {
  const { topology, operation } = topologyScope;
  const volumeRows = await listTopologyVolumes(engine, operation.signal);
  const volumes = (topology.missingParts?.nodes ?? []).flatMap(({ leftoverVolume: remains }) =>
    volumeRows.flatMap((row) => (row.name === remains.volumeName && readNodeVolume(row)) || []),
  );
  if (volumes.length === 0) return [];
  const image =
    (await listTopologyImages(engine, topology))[0] ??
    (await listLocalImages(engine, operation.signal))[0] ??
    NEWEST_REDIS_IMAGE;
  await ensureImage(engine, image, operation);
  const nodes: OrphanedNode[] = [];
  for (const volume of volumes) {
    operation.reportStep(text('Reading the volume of {0}', volume.node));
    const helperId = await createVolumeAccessContainer(engine, volume, image, operation.signal);
    helperIds.push(helperId);
    const node = await readOrphanedNode(engine, volume, helperId, operation.signal);
    if (
      node.configuration === '' &&
      node.addition !== undefined &&
      !node.hasCompletionMarker &&
      !node.dataWriterVersion
    ) {
      // An addition was interrupted before any server used this volume.
      await operation.assertLockHeld?.();
      await removeContainer(engine, helperId);
      await removeVolume(engine, volume.volume);
    } else nodes.push(node);
  }
  return nodes;
}

/** @throws Failure unless the topology's creation was finished, and each node still has its configuration */
function assertCreationFinished(
  { id, name, state, spec }: TopologySnapshot,
  orphans: readonly OrphanedNode[],
): void {
  const provesCompletion = ({ hasCompletionMarker: isMarked, configuration }: OrphanedNode) =>
    isMarked || (!spec?.seeded && hasConfigRewriteHeader(configuration));
  if (state !== 'complete' && !orphans.some(provesCompletion))
    throw beyondRepairFailure(id, text('{0} cannot be rebuilt: its creation was never finished', name));
  const unconfiguredNode = orphans.find(
    ({ configuration, port }) => configuration === '' || port === undefined,
  );
  if (!unconfiguredNode) return;
  throw new Failure(
    text('{0} cannot be rebuilt: its volume has no configuration file', unconfiguredNode.node),
    {
      next: text(
        'Copy what you need from the volume {0}, then remove that volume to continue without this node.',
        unconfiguredNode.volume,
      ),
    },
  );
}

/** Rewrites the completion marker, because the node that had it may have been deleted. */
async function restoreCompletionMarker(monitor: ServerAndContainerAccess, id: string): Promise<void> {
  const { state, nodes = [] } = monitor.store.get(id) ?? {};
  if (state === 'complete') return;
  await writeCompletionMarker(await monitor.connect(), nodes.map(requireContainer));
  await monitor.relistTopologies();
}

/**
 * Issues certificates to the stopped nodes whose addresses have changed. If that is impossible, the data should come back
 * all the same: a finding then names the certificates.
 * @throws Cancelled
 */
async function reissueCertificates(
  scope: OperationScope<NodeProvisioner>,
  topologyId: string,
): Promise<void> {
  const { monitor, operation } = scope;
  const topology = monitor.store.get(topologyId);
  if (!topology?.spec?.tls) return;
  const engine = await monitor.connect();
  try {
    for (const node of topology.nodes) {
      const { id, ip, state } = requireContainer(node);
      if (ip === undefined || (state !== 'created' && state !== 'exited')) continue;
      const certificate = await readContainerFile(
        engine,
        id,
        `${DATA_DIR}/${NODE_CERTIFICATE_PATH}`,
        operation.signal,
      );
      if (certificate && new X509Certificate(certificate).checkIP(ip)) continue;
      operation.reportStep(text('Issuing a certificate for the new address of {0}', node.name));
      await issueNodeCertificate({ ...scope, topology }, node);
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    monitor.log.warn(formatFailure(error));
  }
}

/** For a topology that can be neither finished nor rebuilt. */
export const beyondRepairFailure = (topologyId: string, what: Text): Failure =>
  new Failure(what, {
    next: text('Remove it, which deletes its data, and create it again.'),
    remedies: ['removeTopology'],
    remedyTargetId: topologyId,
  });
