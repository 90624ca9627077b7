/**
 * An empty volume records a partition from before it is made until after it is healed, so that any process can undo it. A
 * second one exists only while the partition is known to be complete. Further ones name the masters whose writes a heal has paused.
 * If a prune deletes them, the copy in the nodes' own volumes counts (partition-copy.ts).
 */

import { randomUUID } from 'node:crypto';
import { sets } from '../../model/config/directives';
import { DATA_CONF } from '../../model/config/node-paths';
import { ignoreFailure } from '../../model/failure';
import { isPartitioned, type Partition, type UnhealedPartition } from '../../model/observed/partition';
import type { NodeSnapshot, TopologySnapshot } from '../../model/snapshot';
import { containerOf } from '../../model/topology';
import { isRecord, parseJson } from '../../model/util/json';
import type { ContainerRow } from '../containers/container-row';
import { inspectContainer } from '../containers/containers';
import type { Engine } from '../engine';
import { ignoreNotFound } from '../engine-errors';
import { readPlainFile } from '../files/files';
import { LABEL, writeTopologyLabels } from '../labels';
import { observeCut, SIDE_DOOR } from '../networks/observed-cut';
import { createVolume, listVolumesWith, removeVolume, type VolumeRow } from '../volumes/volumes';
import { type IndexedContainer, readPartitionCopy, writePartitionCopy } from './partition-copy';

/** How the names of these volumes begin. */
export const PARTITION_VOLUME = 'redis-topology-lab-partition-';

export interface CutNode {
  readonly id: string;
  readonly container: string;
  /** When its container was started, in the engine's words. Routes last only as long as that run. */
  readonly startedAt: string;
}

/** A node that was master when the cut was made. */
export interface CutMaster extends CutNode {
  /** Its replication id, which it forgets if it restarts. */
  readonly stream: string;
}

export interface PartitionRecord {
  /** ms since 1970. */
  readonly since: number;
  readonly nodes: readonly CutNode[];
  /** The addresses to which these nodes have no route. */
  readonly blocked: readonly string[];
  /** Set if the node is cut off with `bind` instead: the value that it had. */
  readonly bind?: string | undefined;
  /** The masters that the other side is able to replace. */
  readonly masters: readonly CutMaster[];
  /** The nodes whose writes a heal has paused. */
  readonly paused: readonly CutNode[];
}

type Owner = Pick<TopologySnapshot, 'id' | 'name' | 'file' | 'nodes'>;

const recordOf = (topologyId: string): string => PARTITION_VOLUME + topologyId;

const markOf = (topologyId: string): string => `${recordOf(topologyId)}-complete`;

const pausePrefixOf = (topologyId: string): string => `${recordOf(topologyId)}-paused-`;

const pauseVolumesIn = (volumes: readonly VolumeRow[], topologyId: string): VolumeRow[] =>
  volumes.filter(({ name }) => name.startsWith(pausePrefixOf(topologyId)));

const write = (engine: Engine, { id: topology, name, file }: Owner, volume: string, value: string) =>
  createVolume(engine, {
    name: volume,
    labels: { ...writeTopologyLabels({ topology, name, file }), [LABEL.partition]: value },
  });

const containersOf = ({ nodes }: Owner): IndexedContainer[] =>
  nodes.flatMap(({ container, index }) => (container ? [{ id: container.id, index }] : []));

const writePauseVolume = (engine: Engine, owner: Owner, node: CutNode): Promise<void> =>
  write(engine, owner, pausePrefixOf(owner.id) + randomUUID(), JSON.stringify(node));

/** Replaces any earlier record. The copy comes first, and counts while the volumes are being replaced. @throws Failure */
export async function writePartitionRecord(
  engine: Engine,
  owner: Owner,
  record: PartitionRecord,
): Promise<void> {
  const { paused, ...cut } = record;
  await writePartitionCopy(engine, containersOf(owner), record);
  await removeVolumes(engine, owner.id);
  for (const node of paused) await writePauseVolume(engine, owner, node);
  await write(engine, owner, recordOf(owner.id), JSON.stringify(cut));
}

/** @throws Failure */
export const markPartitionComplete = (engine: Engine, owner: Owner): Promise<void> =>
  write(engine, owner, markOf(owner.id), '');

/** @throws Failure */
export const markPartitionUnfinished = (engine: Engine, topologyId: string): Promise<void> =>
  removeVolume(engine, markOf(topologyId));

/** Adds nodes to those whose writes are recorded as paused. @throws Failure */
export async function writePauseRecords(
  engine: Engine,
  owner: Owner,
  nodes: readonly CutNode[],
): Promise<void> {
  const record = await readPartitionRecord(engine, owner);
  if (!record) return;
  await writePartitionCopy(engine, containersOf(owner), { ...record, paused: [...record.paused, ...nodes] });
  for (const node of nodes) await writePauseVolume(engine, owner, node);
}

/** The ids of the nodes whose writes may still be paused. A pause ends with the run of its server. @throws Failure */
export async function stillPaused(engine: Engine, { paused }: PartitionRecord): Promise<string[]> {
  const arePaused = await Promise.all(paused.map((node) => isSameRun(engine, node)));
  return [...new Set(paused.filter((_, i) => arePaused[i]).map(({ id }) => id))];
}

/** @throws Failure */
export async function removePauseRecords(engine: Engine, owner: Owner): Promise<void> {
  const record = await readPartitionRecord(engine, owner);
  if (record?.paused.length) await writePartitionCopy(engine, containersOf(owner), { ...record, paused: [] });
  await removePauseVolumes(engine, owner.id);
}

async function removePauseVolumes(engine: Engine, topologyId: string): Promise<void> {
  for (const { name } of pauseVolumesIn(await listVolumesWith(engine, LABEL.partition), topologyId))
    await removeVolume(engine, name);
}

async function removeVolumes(engine: Engine, topologyId: string): Promise<void> {
  await markPartitionUnfinished(engine, topologyId);
  await removeVolume(engine, recordOf(topologyId));
  await removePauseVolumes(engine, topologyId);
}

/** The copy goes first, or other processes would take the end of the volumes for a prune. @throws Failure */
export async function removePartitionRecord(engine: Engine, owner: Owner): Promise<void> {
  await writePartitionCopy(engine, containersOf(owner), undefined);
  await removeVolumes(engine, owner.id);
}

/** The record lasts until the partition is healed, even if restarts have ended the cut. @throws Failure */
export const readPartitionRecord = async (
  engine: Engine,
  owner: Owner,
): Promise<PartitionRecord | undefined> =>
  recordIn(await listVolumesWith(engine, LABEL.partition), owner.id) ??
  validRecord(await readPartitionCopy(engine, containersOf(owner)));

function recordIn(volumes: readonly VolumeRow[], topologyId: string): PartitionRecord | undefined {
  const valueOn = (volume: VolumeRow | undefined): unknown => parseJson(volume?.labels[LABEL.partition]);
  const cut = valueOn(volumes.find(({ name }) => name === recordOf(topologyId)));
  const paused = pauseVolumesIn(volumes, topologyId).map(valueOn);
  return isRecord(cut) ? validRecord({ ...cut, paused }) : undefined;
}

/** Anyone can write labels and files, so an invalid record yields undefined. Its addresses become arguments of a program. */
function validRecord(value: unknown): PartitionRecord | undefined {
  if (!isRecord(value)) return undefined;
  const { since, nodes, blocked, bind, masters, paused } = value;
  if (typeof since !== 'number' || !Array.isArray(nodes) || !nodes.every(isCutNode)) return undefined;
  if (!Array.isArray(blocked) || !blocked.every((ip) => typeof ip === 'string' && /^[\d.]+$/.test(ip)))
    return undefined;
  return {
    since,
    nodes,
    blocked,
    bind: typeof bind === 'string' ? bind : undefined,
    masters: Array.isArray(masters) ? masters.filter(isCutMaster) : [],
    paused: Array.isArray(paused) ? paused.filter(isCutNode) : [],
  };
}

const isCutNode = (value: unknown): value is CutNode =>
  isRecord(value) && [value.id, value.container, value.startedAt].every((word) => typeof word === 'string');

const isCutMaster = (value: unknown): value is CutMaster =>
  isCutNode(value) && 'stream' in value && typeof value.stream === 'string';

/** @throws Failure */
export async function presentRun(engine: Engine, node: NodeSnapshot): Promise<CutNode> {
  const container = containerOf(node).id;
  return { id: node.id, container, startedAt: (await inspectContainer(engine, container)).State.StartedAt };
}

/** Whether a node still runs as it did when it was cut off. @throws Failure */
export async function isSameRun(engine: Engine, { container, startedAt }: CutNode): Promise<boolean> {
  const state = (await inspectContainer(engine, container).catch(ignoreNotFound))?.State;
  return state !== undefined && (state.Running || state.Paused) && state.StartedAt === startedAt;
}

/** Whether a CONFIG REWRITE has saved our `bind` in a configuration. */
export const hasSavedCut = (conf: string): boolean =>
  conf.split('\n').some((line) => sets(line, ['bind']) && line.includes(SIDE_DOOR));

/** A restart ends the cut of a node, unless its file has our `bind`. */
async function isStillCut(
  engine: Engine,
  { bind }: PartitionRecord,
  node: CutNode,
  now: string | undefined,
): Promise<boolean> {
  if (await isSameRun(engine, node)) return true;
  const file =
    bind === undefined || now === undefined ? undefined : await readPlainFile(engine, now, DATA_CONF);
  return file !== undefined && hasSavedCut(file.content.toString('latin1'));
}

export interface LeftPartition {
  /** Undefined if no node is cut off or paused any longer. */
  readonly partition: Partition | undefined;
  readonly unhealed: UnhealedPartition;
  readonly usesBind: boolean;
}

/**
 * By the ids of the topologies that have a record.
 * @param suspects the ids of the topologies whose nodes may have a copy of a record. This function keeps it up to date
 * @throws Failure
 */
export async function readPartitions(
  engine: Engine,
  volumes: readonly VolumeRow[],
  rows: readonly ContainerRow[],
  suspects = new Set<string>(),
): Promise<Map<string, LeftPartition>> {
  const found = new Map<string, LeftPartition>();
  for (const { labels } of volumes) suspects.add(labels[LABEL.topology] ?? '');
  for (const topology of suspects) {
    const own = rows.filter(({ labels }) => labels?.topology === topology);
    const left = await readPartition(engine, volumes, own, topology);
    if (left) found.set(topology, left);
    else suspects.delete(topology);
  }
  return found;
}

async function readPartition(
  engine: Engine,
  volumes: readonly VolumeRow[],
  rows: readonly ContainerRow[],
  topology: string,
): Promise<LeftPartition | undefined> {
  const containers = rows.map(({ facts, labels }) => ({ id: facts.id, index: labels?.index ?? 0 }));
  const inVolumes = recordIn(volumes, topology);
  const record = inVolumes ?? validRecord(await readPartitionCopy(engine, containers));
  if (!record) return undefined;
  const rowOf = ({ id }: CutNode): ContainerRow | undefined =>
    rows.find(({ labels }) => `${topology}/${labels?.node}` === id);
  const areCut = await Promise.all(
    record.nodes.map((node) => isStillCut(engine, record, node, rowOf(node)?.facts.id)),
  );
  const cut = record.nodes.filter((_, i) => areCut[i]);
  const paused = await stillPaused(engine, record);
  // Only healing ends the pause, so there must be something to heal even if the cut has ended by itself.
  const nodes = cut.length > 0 ? cut.map(({ id }) => id) : paused;
  const unhealed = { since: record.since, masters: record.masters.map(({ id, stream }) => ({ id, stream })) };
  if (nodes.length === 0) return { partition: undefined, unhealed, usesBind: false };
  const isWhole = inVolumes
    ? volumes.some(({ name }) => name === markOf(topology))
    : (await Promise.all(cut.map((node) => showsCut(engine, record, rowOf(node))))).every(Boolean);
  const isUnfinished = paused.length > 0 || !isWhole;
  return {
    partition: { nodes, since: record.since, ...(isUnfinished && { isUnfinished }) },
    unhealed,
    usesBind: cut.length > 0 && record.bind !== undefined,
  };
}

/** The copy does not say whether the cut was finished, so the node is asked. One that cannot tell may reach the others. */
async function showsCut(
  engine: Engine,
  { bind, blocked }: PartitionRecord,
  row: ContainerRow | undefined,
): Promise<boolean> {
  if (row?.facts.state !== 'running' || !row.labels) return false;
  const cut = await observeCut(engine, row.facts.id, row.labels.port).catch(ignoreFailure);
  if (!cut) return false;
  return bind === undefined ? blocked.every((ip) => cut.blocked.includes(ip)) : cut.usesBind;
}

export function withPartition(topology: TopologySnapshot, left: LeftPartition | undefined): TopologySnapshot {
  if (!left) return topology;
  const nodes = topology.nodes.map((node) =>
    node.container && left.usesBind && isPartitioned(left, node)
      ? { ...node, container: { ...node.container, loopback: SIDE_DOOR } }
      : node,
  );
  return { ...topology, nodes, partition: left.partition, unhealed: left.unhealed };
}
