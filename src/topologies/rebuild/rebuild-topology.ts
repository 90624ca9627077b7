import { X509Certificate } from 'node:crypto';
import { holderIn } from '../../core/docker/containers/container-row';
import { removeContainer } from '../../core/docker/containers/containers';
import { listTopologyContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { readFile } from '../../core/docker/files/files';
import { listLocalImages } from '../../core/docker/images/images';
import { appliedRecordsIn, readAppliedCopy } from '../../core/docker/records/applied-records';
import { openVolume } from '../../core/docker/volumes/volume-access';
import { listTopologyVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { Failure, failureSentence } from '../../core/model/failure';
import { NEWEST_REDIS } from '../../core/model/images/official-images';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { sharesNetwork } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import { wasConnected } from '../../core/monitor/listing/completion-marks';
import type { NodeControl, Provisioner, TopologyReader } from '../../core/monitor/roles';
import { readNodeVolume } from '../../core/stored/node-volumes';
import { recoverLabels, specFromFiles } from '../../core/stored/recover-labels';
import { markComplete } from '../create/create-topology';
import { nodeSpecs } from '../create/plan-topology';
import { NODE_CERTIFICATE } from '../create/tls';
import type { Task, Work } from '../nodes/node-handle';
import { fetchImage } from '../servers/inspect-image';
import { issueCertificate } from '../tls/topology-certificates';
import { imageFor, imageForData, knownImages } from './choose-image';
import { createAgain } from './create-again';
import { type LeftNode, readLeftNode, setSyncSnapshotAside } from './left-nodes';
import {
  createNodes,
  inOwnAddresses,
  inSharedNetwork,
  provideNetwork,
  type RebuildContext,
  settingsOf,
} from './recreate-parts';

/**
 * Creates the network and the containers that were removed from a topology, around the volumes that are left. Starts
 * nothing and changes no data, so it can be interrupted and repeated. If the network or its holder is missing, no node
 * may be running. A topology that never had data is created again instead.
 * @param suggestedImage for a topology of which nothing records the image
 * @throws Failure, Cancelled
 */
export async function rebuildTopology(task: Task<Provisioner>, suggestedImage?: string): Promise<void> {
  const { monitor, topology, operation } = task;
  assertOwnName(monitor, topology);
  if (await createAgain(task)) return;
  const engine = await monitor.connect();
  const opened: string[] = [];
  try {
    const left = await readLeftNodes(engine, task, opened);
    assertFinished(topology, left);
    const rows = (await listTopologyContainers(engine)).filter(
      ({ labels }) => labels?.topology === topology.id,
    );
    const changed = await withPrunedRecord(engine, topology, left);
    const images = await knownImages(engine, changed);
    if (images.length === 0) images.push(await imageForData(engine, left, suggestedImage, operation.signal));
    const [image = NEWEST_REDIS] = images;
    const spec = changed.spec ?? specFromFiles(topology.name, image, left);
    const owner = { topology: topology.id, name: topology.name, file: topology.file };
    const present = rows.flatMap((row) => row.labels ?? []);
    const labels = recoverLabels(owner, spec, left, present, nodeSpecs);
    const nodes = [];
    for (const [i, node] of left.entries()) {
      const own = labels[i];
      if (own) nodes.push({ ...node, labels: own, image: await imageFor(engine, node, images, operation) });
    }
    const holder = holderIn(await listTopologyContainers(engine), topology.id);
    const settings = await settingsOf(monitor, left, rows, holder);
    const rebuild: RebuildContext = { engine, owner, image, settings, rows, holder, nodes, operation };
    await operation.proveLock?.();
    for (const node of nodes) await setSyncSnapshotAside(engine, node, node.image, operation);
    const networkId = await provideNetwork(rebuild);
    const connect = sharesNetwork(spec) ? inSharedNetwork : inOwnAddresses;
    await createNodes(rebuild, await connect(rebuild, networkId));
  } finally {
    for (const id of opened) await removeContainer(engine, id);
    // Without containers, the topology seemed to have no passwords.
    monitor.credentials.forget(topology.id);
    await monitor.relistAfterwards();
  }
  if (topology.state !== 'complete') await markAll(monitor, topology.id);
  await coverAddresses(task, topology.id);
}

/** Without containers, the listing cannot read the copy of a changed spec. Its labels may name an image that is too old for the data. */
async function withPrunedRecord(
  engine: Engine,
  topology: TopologySnapshot,
  left: readonly LeftNode[],
): Promise<TopologySnapshot> {
  const eldest = left.find(({ addition }) => addition === undefined) ?? left[0];
  if (!eldest || topology.nodes.length > 0) return topology;
  if (appliedRecordsIn(await listTopologyVolumes(engine)).has(topology.id)) return topology;
  const copy = await readAppliedCopy(engine, eldest.access);
  return copy ? { ...topology, spec: copy.spec, unfinishedChange: copy.unfinished } : topology;
}

/** A second topology of the same name may have been created while the containers of the first were gone. */
function assertOwnName({ store }: TopologyReader, { id, name }: TopologySnapshot): void {
  const other = store.topologies.find(
    (one) => one.origin === 'created' && one.name === name && one.id !== id && one.nodes.length > 0,
  );
  if (!other) return;
  throw new Failure(text('{0} cannot be rebuilt: another topology has the same name', name), {
    why: `${id}, ${other.id}`,
    next: text(
      'Its data stays in its volumes. To get this data back, first back up the other topology and then remove it. Removing the other topology deletes that topology’s data.',
    ),
  });
}

/** The missing nodes: data nodes by port, then sentinels. @param opened receives the containers to remove afterwards */
async function readLeftNodes(engine: Engine, task: Task, opened: string[]): Promise<LeftNode[]> {
  const { topology, operation } = task;
  const rows = await listTopologyVolumes(engine, operation.signal);
  const volumes = (topology.missing?.nodes ?? []).flatMap(({ remains }) =>
    rows.flatMap((row) => (row.name === remains.volumeName && readNodeVolume(row)) || []),
  );
  if (volumes.length === 0) return [];
  const image =
    (await knownImages(engine, topology))[0] ??
    (await listLocalImages(engine, operation.signal))[0] ??
    NEWEST_REDIS;
  await fetchImage(engine, image, operation);
  const found: LeftNode[] = [];
  for (const volume of volumes) {
    operation.step(text('Reading the volume of {0}', volume.node));
    const access = await openVolume(engine, volume, image, operation.signal);
    opened.push(access);
    const node = await readLeftNode(engine, volume, access, operation.signal);
    if (node.configuration === '' && node.addition !== undefined && !node.isMarked && !node.server) {
      // An addition was interrupted before any server used this volume.
      await operation.proveLock?.();
      await removeContainer(engine, access);
      await removeVolume(engine, volume.volume);
    } else found.push(node);
  }
  return found;
}

/** @throws Failure unless the topology's creation was finished, and each node still has its configuration */
function assertFinished({ id, name, state, spec }: TopologySnapshot, left: readonly LeftNode[]): void {
  const shows = ({ isMarked, configuration }: LeftNode) =>
    isMarked || (!spec?.seeded && wasConnected(configuration));
  if (state !== 'complete' && !left.some(shows))
    throw beyondRepair(id, text('{0} cannot be rebuilt: its creation was never finished', name));
  const bare = left.find(({ configuration, port }) => configuration === '' || port === undefined);
  if (!bare) return;
  throw new Failure(text('{0} cannot be rebuilt: its volume has no configuration file', bare.node), {
    next: text(
      'Copy what you need from the volume {0}, then remove that volume to continue without this node.',
      bare.volume,
    ),
  });
}

/** The node that had the mark may be gone for good. */
async function markAll(monitor: NodeControl, id: string): Promise<void> {
  const { state, nodes = [] } = monitor.store.get(id) ?? {};
  if (state === 'complete') return;
  await markComplete(await monitor.connect(), nodes.map(containerOf));
  await monitor.relist();
}

/**
 * Issues certificates to the stopped nodes whose addresses have changed. If that is impossible, the data should come back
 * all the same: a finding then names the certificates.
 * @throws Cancelled
 */
async function coverAddresses(work: Work<Provisioner>, topologyId: string): Promise<void> {
  const { monitor, operation } = work;
  const topology = monitor.store.get(topologyId);
  if (!topology?.spec?.tls) return;
  const engine = await monitor.connect();
  try {
    for (const node of topology.nodes) {
      const { id, ip, state } = containerOf(node);
      if (ip === undefined || (state !== 'created' && state !== 'exited')) continue;
      const certificate = await readFile(engine, id, `${DATA_DIR}/${NODE_CERTIFICATE}`, operation.signal);
      if (certificate && new X509Certificate(certificate).checkIP(ip)) continue;
      operation.step(text('Issuing a certificate for the new address of {0}', node.name));
      await issueCertificate({ ...work, topology }, node);
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    monitor.log.warn(failureSentence(error));
  }
}

/** For a topology that can be neither finished nor rebuilt. */
export const beyondRepair = (topologyId: string, what: Text): Failure =>
  new Failure(what, {
    next: text('Remove it, which deletes its data, and create it again.'),
    remedies: ['removeTopology'],
    about: topologyId,
  });
