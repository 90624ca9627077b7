/**
 * An empty volume records a partition from before it is made until after it is healed, so that any process can undo it. A
 * second one exists only while the partition is known to be complete. Further ones name the masters whose writes a heal has paused.
 */

import { randomUUID } from 'node:crypto';
import { sets } from '../../model/config/directives';
import { DATA_CONF } from '../../model/config/node-paths';
import { isPartitioned, type Partition } from '../../model/observed/partition';
import type { NodeSnapshot, TopologySnapshot } from '../../model/snapshot';
import { containerOf } from '../../model/topology';
import { isRecord, parseJson } from '../../model/util/json';
import type { ContainerRow } from '../containers/container-row';
import { inspectContainer } from '../containers/containers';
import type { Engine } from '../engine';
import { ignoreNotFound } from '../engine-errors';
import { readPlainFile } from '../files/files';
import { LABEL, writeTopologyLabels } from '../labels';
import { createVolume, listVolumesWith, removeVolume, type VolumeRow } from '../volumes/volumes';

/** How the names of these volumes begin. */
export const PARTITION_VOLUME = 'redis-topology-lab-partition-';

/**
 * Where a server listens instead of 127.0.0.1 while `bind` cuts it off. Programs in its container still reach it there,
 * and the address tells our setting from a user's.
 */
export const SIDE_DOOR = '127.0.0.86';

export interface CutNode {
  readonly id: string;
  readonly container: string;
  /** When its container was started, in the engine's words. Routes last only as long as that run. */
  readonly startedAt: string;
}

export interface PartitionRecord {
  /** ms since 1970. */
  readonly since: number;
  readonly nodes: readonly CutNode[];
  /** The addresses to which these nodes have no route. */
  readonly blocked: readonly string[];
  /** Set if the node is cut off with `bind` instead: the value that it had. */
  readonly bind?: string | undefined;
}

type Owner = Pick<TopologySnapshot, 'id' | 'name' | 'file'>;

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

/** Replaces the record of a partition that has ended by itself. @throws Failure */
export async function writePartitionRecord(
  engine: Engine,
  owner: Owner,
  record: PartitionRecord,
): Promise<void> {
  await removePartitionRecord(engine, owner.id);
  await write(engine, owner, recordOf(owner.id), JSON.stringify(record));
}

/** @throws Failure */
export const markPartitionComplete = (engine: Engine, owner: Owner): Promise<void> =>
  write(engine, owner, markOf(owner.id), '');

/** @throws Failure */
export const markPartitionUnfinished = (engine: Engine, topologyId: string): Promise<void> =>
  removeVolume(engine, markOf(topologyId));

/** @throws Failure */
export const writePauseRecord = (engine: Engine, owner: Owner, node: CutNode): Promise<void> =>
  write(engine, owner, pausePrefixOf(owner.id) + randomUUID(), JSON.stringify(node));

/** The ids of the nodes whose writes may still be paused. @throws Failure */
export const readPauseRecords = async (engine: Engine, topologyId: string): Promise<string[]> =>
  pausedIn(engine, await listVolumesWith(engine, LABEL.partition), topologyId);

/** A pause ends with the run of its server. */
async function pausedIn(
  engine: Engine,
  volumes: readonly VolumeRow[],
  topologyId: string,
): Promise<string[]> {
  const nodes = pauseVolumesIn(volumes, topologyId)
    .map(({ labels }) => parseJson(labels[LABEL.partition]))
    .filter(isCutNode);
  const arePaused = await Promise.all(nodes.map((node) => isSameRun(engine, node)));
  return [...new Set(nodes.filter((_, i) => arePaused[i]).map(({ id }) => id))];
}

/** @throws Failure */
export async function removePauseRecords(engine: Engine, topologyId: string): Promise<void> {
  for (const { name } of pauseVolumesIn(await listVolumesWith(engine, LABEL.partition), topologyId))
    await removeVolume(engine, name);
}

/** @throws Failure */
export async function removePartitionRecord(engine: Engine, topologyId: string): Promise<void> {
  await markPartitionUnfinished(engine, topologyId);
  await removePauseRecords(engine, topologyId);
  await removeVolume(engine, recordOf(topologyId));
}

/** @throws Failure */
export const readPartitionRecord = async (
  engine: Engine,
  topologyId: string,
): Promise<PartitionRecord | undefined> =>
  recordIn(await listVolumesWith(engine, LABEL.partition), topologyId);

/** Anyone can write labels, so an invalid one yields undefined. Its addresses become arguments of a program. */
function recordIn(volumes: readonly VolumeRow[], topologyId: string): PartitionRecord | undefined {
  const value = parseJson(volumes.find(({ name }) => name === recordOf(topologyId))?.labels[LABEL.partition]);
  if (!isRecord(value)) return undefined;
  const { since, nodes, blocked, bind } = value;
  if (typeof since !== 'number' || !Array.isArray(nodes) || !nodes.every(isCutNode)) return undefined;
  if (!Array.isArray(blocked) || !blocked.every((ip) => typeof ip === 'string' && /^[\d.]+$/.test(ip)))
    return undefined;
  return { since, nodes, blocked, bind: typeof bind === 'string' ? bind : undefined };
}

const isCutNode = (value: unknown): value is CutNode =>
  isRecord(value) && [value.id, value.container, value.startedAt].every((word) => typeof word === 'string');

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
  readonly partition: Partition;
  readonly usesBind: boolean;
}

/** By the ids of the topologies in which some node is still cut off, or paused by a heal. @throws Failure */
export async function readPartitions(
  engine: Engine,
  volumes: readonly VolumeRow[],
  rows: readonly ContainerRow[],
): Promise<Map<string, LeftPartition>> {
  const found = new Map<string, LeftPartition>();
  const containerNow = ({ id }: CutNode): string | undefined =>
    rows.find(({ labels }) => labels && `${labels.topology}/${labels.node}` === id)?.facts.id;
  for (const topology of new Set(volumes.map(({ labels }) => labels[LABEL.topology] ?? ''))) {
    const record = recordIn(volumes, topology);
    if (!record) continue;
    const areCut = await Promise.all(
      record.nodes.map((node) => isStillCut(engine, record, node, containerNow(node))),
    );
    const cut = record.nodes.filter((_, i) => areCut[i]).map(({ id }) => id);
    const paused = await pausedIn(engine, volumes, topology);
    // Only healing ends the pause, so there must be something to heal even if the cut has ended by itself.
    const nodes = cut.length > 0 ? cut : paused;
    const isComplete = paused.length === 0 && volumes.some(({ name }) => name === markOf(topology));
    const partition: Partition = { nodes, since: record.since, ...(!isComplete && { isUnfinished: true }) };
    if (nodes.length > 0)
      found.set(topology, { partition, usesBind: cut.length > 0 && record.bind !== undefined });
  }
  return found;
}

export function withPartition(topology: TopologySnapshot, left: LeftPartition | undefined): TopologySnapshot {
  if (!left) return topology;
  const nodes = topology.nodes.map((node) =>
    node.container && left.usesBind && isPartitioned(left, node)
      ? { ...node, container: { ...node.container, loopback: SIDE_DOOR } }
      : node,
  );
  return { ...topology, nodes, partition: left.partition };
}
