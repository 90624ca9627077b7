/**
 * An empty volume records a partition from before it is made until after it is healed, so that any process can undo it. A
 * second one exists only while the partition is known to be complete. Further ones name the masters whose writes a heal has paused.
 * If a prune deletes them, the copy in the nodes' own volumes counts (partition-copy.ts).
 */

import { randomUUID } from 'node:crypto';
import { setsDirective } from '../../model/config/directives';
import { DATA_CONF_PATH } from '../../model/config/node-paths';
import { ignoreFailure } from '../../model/failure';
import {
  isNodeCutOffByPartition,
  type Partition,
  type UnhealedPartition,
} from '../../model/observed/partition';
import type { NodeSnapshot, TopologySnapshot } from '../../model/snapshot';
import { requireContainer } from '../../model/topology';
import { isRecord, parseJson } from '../../model/util/json';
import { buildTopologyLabels, LABEL } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import type { ContainerSummary } from '../containers/container-row';
import { inspectContainer } from '../containers/containers';
import type { Engine } from '../engine';
import { ignoreNotFound } from '../engine-errors';
import { readRegularFile } from '../files/files';
import { PARTITION_LOOPBACK_IP, readPartitionRules } from '../networks/partition-rules';
import { createVolume, listVolumesWithLabel, removeVolume } from '../volumes/volumes';
import {
  type IndexedContainer,
  readPartitionRecordFromNodes,
  writePartitionRecordToNodes,
} from './partition-copy';

export const PARTITION_VOLUME_PREFIX = 'redis-topology-lab-partition-';

export interface PartitionedNodeRun {
  readonly id: string;
  readonly container: string;
  /** When its container was started, in the engine's words. Routes last only as long as that run. */
  readonly startedAt: string;
}

/** A node that was master when the cut was made. */
export interface PartitionedMasterRun extends PartitionedNodeRun {
  /** Its replication id, which it forgets if it restarts. */
  readonly stream: string;
}

export interface PartitionRecord {
  /** ms since 1970. */
  readonly since: number;
  readonly nodes: readonly PartitionedNodeRun[];
  /** The addresses to which these nodes have no route. */
  readonly blocked: readonly string[];
  /** Set if the node is cut off with `bind` instead: the value that it had. */
  readonly bind?: string | undefined;
  /** The masters that the other side is able to replace. */
  readonly masters: readonly PartitionedMasterRun[];
  /** The nodes whose writes a heal has paused. */
  readonly paused: readonly PartitionedNodeRun[];
}

type OwningTopology = Pick<TopologySnapshot, 'id' | 'name' | 'topologyFileId' | 'nodes'>;

const recordVolumeName = (topologyId: string): string => PARTITION_VOLUME_PREFIX + topologyId;

const completeVolumeName = (topologyId: string): string => `${recordVolumeName(topologyId)}-complete`;

const pausePrefixOf = (topologyId: string): string => `${recordVolumeName(topologyId)}-paused-`;

const pauseVolumesIn = (volumes: readonly VolumeRow[], topologyId: string): VolumeRow[] =>
  volumes.filter(({ name }) => name.startsWith(pausePrefixOf(topologyId)));

const createRecordVolume = (
  engine: Engine,
  { id: topology, name, topologyFileId: file }: OwningTopology,
  volume: string,
  value: string,
) =>
  createVolume(engine, {
    name: volume,
    labels: { ...buildTopologyLabels({ topology, name, file }), [LABEL.partition]: value },
  });

const containersOf = ({ nodes }: OwningTopology): IndexedContainer[] =>
  nodes.flatMap(({ container, index }) => (container ? [{ id: container.id, index }] : []));

const writePauseVolume = (engine: Engine, owner: OwningTopology, node: PartitionedNodeRun): Promise<void> =>
  createRecordVolume(engine, owner, pausePrefixOf(owner.id) + randomUUID(), JSON.stringify(node));

/** Replaces any earlier record. The copy comes first, and counts while the volumes are being replaced. @throws Failure */
export async function writePartitionRecord(
  engine: Engine,
  owner: OwningTopology,
  record: PartitionRecord,
): Promise<void> {
  const { paused, ...recordWithoutPaused } = record;
  await writePartitionRecordToNodes(engine, containersOf(owner), record);
  await removePartitionVolumes(engine, owner.id);
  for (const node of paused) await writePauseVolume(engine, owner, node);
  await createRecordVolume(engine, owner, recordVolumeName(owner.id), JSON.stringify(recordWithoutPaused));
}

/** @throws Failure */
export const markPartitionComplete = (engine: Engine, owner: OwningTopology): Promise<void> =>
  createRecordVolume(engine, owner, completeVolumeName(owner.id), '');

/** @throws Failure */
export const markPartitionUnfinished = (engine: Engine, topologyId: string): Promise<void> =>
  removeVolume(engine, completeVolumeName(topologyId));

/** Adds nodes to those whose writes are recorded as paused. @throws Failure */
export async function recordWritePausedNodes(
  engine: Engine,
  owner: OwningTopology,
  nodes: readonly PartitionedNodeRun[],
): Promise<void> {
  const record = await readPartitionRecord(engine, owner);
  if (!record) return;
  await writePartitionRecordToNodes(engine, containersOf(owner), {
    ...record,
    paused: [...record.paused, ...nodes],
  });
  for (const node of nodes) await writePauseVolume(engine, owner, node);
}

/** The ids of the nodes whose writes may still be paused. A pause ends with the run of its server. @throws Failure */
export async function findStillWritePausedNodes(
  engine: Engine,
  { paused }: PartitionRecord,
): Promise<string[]> {
  const arePaused = await Promise.all(paused.map((node) => isSameContainerRun(engine, node)));
  return [...new Set(paused.filter((_, i) => arePaused[i]).map(({ id }) => id))];
}

/** @throws Failure */
export async function removeWritePauseRecords(engine: Engine, owner: OwningTopology): Promise<void> {
  const record = await readPartitionRecord(engine, owner);
  if (record?.paused.length)
    await writePartitionRecordToNodes(engine, containersOf(owner), { ...record, paused: [] });
  await removePauseVolumes(engine, owner.id);
}

async function removePauseVolumes(engine: Engine, topologyId: string): Promise<void> {
  for (const { name } of pauseVolumesIn(await listVolumesWithLabel(engine, LABEL.partition), topologyId))
    await removeVolume(engine, name);
}

async function removePartitionVolumes(engine: Engine, topologyId: string): Promise<void> {
  await markPartitionUnfinished(engine, topologyId);
  await removeVolume(engine, recordVolumeName(topologyId));
  await removePauseVolumes(engine, topologyId);
}

/** The copy is removed first, or other processes would take the missing volumes for a prune. @throws Failure */
export async function removePartitionRecord(engine: Engine, owner: OwningTopology): Promise<void> {
  await writePartitionRecordToNodes(engine, containersOf(owner), undefined);
  await removePartitionVolumes(engine, owner.id);
}

/** The record lasts until the partition is healed, even if restarts have ended the cut. @throws Failure */
export const readPartitionRecord = async (
  engine: Engine,
  owner: OwningTopology,
): Promise<PartitionRecord | undefined> =>
  recordIn(await listVolumesWithLabel(engine, LABEL.partition), owner.id) ??
  validateRecord(await readPartitionRecordFromNodes(engine, containersOf(owner)));

function recordIn(volumes: readonly VolumeRow[], topologyId: string): PartitionRecord | undefined {
  const labelValueOf = (volume: VolumeRow | undefined): unknown => parseJson(volume?.labels[LABEL.partition]);
  const storedPartition = labelValueOf(volumes.find(({ name }) => name === recordVolumeName(topologyId)));
  const paused = pauseVolumesIn(volumes, topologyId).map(labelValueOf);
  return isRecord(storedPartition) ? validateRecord({ ...storedPartition, paused }) : undefined;
}

/** Anyone can write labels and files, so an invalid record yields undefined. Its addresses become arguments of a program. */
function validateRecord(value: unknown): PartitionRecord | undefined {
  if (!isRecord(value)) return undefined;
  const { since, nodes, blocked, bind, masters, paused } = value;
  if (typeof since !== 'number' || !Array.isArray(nodes) || !nodes.every(isPartitionedNodeRun))
    return undefined;
  if (!Array.isArray(blocked) || !blocked.every((ip) => typeof ip === 'string' && /^[\d.]+$/.test(ip)))
    return undefined;
  return {
    since,
    nodes,
    blocked,
    bind: typeof bind === 'string' ? bind : undefined,
    masters: Array.isArray(masters) ? masters.filter(isPartitionedMasterRun) : [],
    paused: Array.isArray(paused) ? paused.filter(isPartitionedNodeRun) : [],
  };
}

const isPartitionedNodeRun = (value: unknown): value is PartitionedNodeRun =>
  isRecord(value) && [value.id, value.container, value.startedAt].every((word) => typeof word === 'string');

const isPartitionedMasterRun = (value: unknown): value is PartitionedMasterRun =>
  isPartitionedNodeRun(value) && 'stream' in value && typeof value.stream === 'string';

/** @throws Failure */
export async function readCurrentContainerRun(
  engine: Engine,
  node: NodeSnapshot,
): Promise<PartitionedNodeRun> {
  const container = requireContainer(node).id;
  return { id: node.id, container, startedAt: (await inspectContainer(engine, container)).State.StartedAt };
}

/** Whether a node still runs as it did when it was cut off. @throws Failure */
export async function isSameContainerRun(
  engine: Engine,
  { container, startedAt }: PartitionedNodeRun,
): Promise<boolean> {
  const state = (await inspectContainer(engine, container).catch(ignoreNotFound))?.State;
  return state !== undefined && (state.Running || state.Paused) && state.StartedAt === startedAt;
}

/** Whether a CONFIG REWRITE has saved our `bind` in a configuration. */
export const hasPartitionBindInConfig = (conf: string): boolean =>
  conf.split('\n').some((line) => setsDirective(line, ['bind']) && line.includes(PARTITION_LOOPBACK_IP));

/** A restart ends the cut of a node, unless its file has our `bind`. */
async function isStillCutOff(
  engine: Engine,
  { bind }: PartitionRecord,
  node: PartitionedNodeRun,
  currentContainerId: string | undefined,
): Promise<boolean> {
  if (await isSameContainerRun(engine, node)) return true;
  const file =
    bind === undefined || currentContainerId === undefined
      ? undefined
      : await readRegularFile(engine, currentContainerId, DATA_CONF_PATH);
  return file !== undefined && hasPartitionBindInConfig(file.content.toString('latin1'));
}

export interface PartitionState {
  /** Undefined if no node is cut off or paused any longer. */
  readonly partition: Partition | undefined;
  readonly unhealedPartition: UnhealedPartition;
  readonly usesBind: boolean;
}

/**
 * The state of each recorded partition, by the id of its topology.
 * @param candidateIds the ids of the topologies whose nodes may have a copy of a record. This function keeps it up to
 * date
 * @throws Failure
 */
export async function readPartitions(
  engine: Engine,
  volumes: readonly VolumeRow[],
  rows: readonly ContainerSummary[],
  candidateIds = new Set<string>(),
): Promise<Map<string, PartitionState>> {
  const partitions = new Map<string, PartitionState>();
  for (const { labels } of volumes) candidateIds.add(labels[LABEL.topology] ?? '');
  for (const topology of candidateIds) {
    const topologyRows = rows.filter(({ nodeLabels: labels }) => labels?.topology === topology);
    const partitionState = await readPartition(engine, volumes, topologyRows, topology);
    if (partitionState) partitions.set(topology, partitionState);
    else candidateIds.delete(topology);
  }
  return partitions;
}

async function readPartition(
  engine: Engine,
  volumes: readonly VolumeRow[],
  rows: readonly ContainerSummary[],
  topology: string,
): Promise<PartitionState | undefined> {
  const containers = rows.map(({ facts, nodeLabels: labels }) => ({
    id: facts.id,
    index: labels?.index ?? 0,
  }));
  const recordInVolumes = recordIn(volumes, topology);
  const record = recordInVolumes ?? validateRecord(await readPartitionRecordFromNodes(engine, containers));
  if (!record) return undefined;
  const rowOf = ({ id }: PartitionedNodeRun): ContainerSummary | undefined =>
    rows.find(({ nodeLabels: labels }) => `${topology}/${labels?.node}` === id);
  const areCutOff = await Promise.all(
    record.nodes.map((node) => isStillCutOff(engine, record, node, rowOf(node)?.facts.id)),
  );
  const cutOffNodes = record.nodes.filter((_, i) => areCutOff[i]);
  const pausedNodeIds = await findStillWritePausedNodes(engine, record);
  // Only healing ends the pause, so there must be something to heal even if the cut has ended by itself.
  const nodes = cutOffNodes.length > 0 ? cutOffNodes.map(({ id }) => id) : pausedNodeIds;
  const unhealedPartition = {
    since: record.since,
    replaceableMasters: record.masters.map(({ id, stream }) => ({ id, replicationId: stream })),
  };
  if (nodes.length === 0) return { partition: undefined, unhealedPartition, usesBind: false };
  const isComplete = recordInVolumes
    ? volumes.some(({ name }) => name === completeVolumeName(topology))
    : (
        await Promise.all(
          cutOffNodes.map((node) => isPartitionVisibleInContainer(engine, record, rowOf(node))),
        )
      ).every(Boolean);
  const isUnfinished = pausedNodeIds.length > 0 || !isComplete;
  return {
    partition: { cutOffNodeIds: nodes, since: record.since, ...(isUnfinished && { isUnfinished }) },
    unhealedPartition,
    usesBind: cutOffNodes.length > 0 && record.bind !== undefined,
  };
}

/** The copy does not say whether the cut was finished, so the node is asked. One that cannot tell may reach the others. */
async function isPartitionVisibleInContainer(
  engine: Engine,
  { bind, blocked }: PartitionRecord,
  row: ContainerSummary | undefined,
): Promise<boolean> {
  if (row?.facts.state !== 'running' || !row.nodeLabels) return false;
  const partitionRules = await readPartitionRules(engine, row.facts.id, row.nodeLabels.port).catch(
    ignoreFailure,
  );
  if (!partitionRules) return false;
  return bind === undefined
    ? blocked.every((ip) => partitionRules.blocked.includes(ip))
    : partitionRules.usesBind;
}

export function withPartitionState(
  topology: TopologySnapshot,
  partitionState: PartitionState | undefined,
): TopologySnapshot {
  if (!partitionState) return topology;
  const nodes = topology.nodes.map((node) =>
    node.container && partitionState.usesBind && isNodeCutOffByPartition(partitionState, node)
      ? { ...node, container: { ...node.container, alternateLoopbackIp: PARTITION_LOOPBACK_IP } }
      : node,
  );
  return {
    ...topology,
    nodes,
    partition: partitionState.partition,
    unhealedPartition: partitionState.unhealedPartition,
  };
}
