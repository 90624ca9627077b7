/** A node's volume outlives its container, so it carries what is needed to create that container again. */

import { isIP } from 'node:net';
import type { ContainerSettings } from '../model/container-settings';
import type { MissingNode } from '../model/snapshot';
import { isRecord, parseJson } from '../model/util/json';
import { LABEL, type NodeLabels, readNodeLabels, readTopologyLabels } from './labels';

/**
 * The labels for a node's volume.
 * @param containerLabels the labels of its container
 */
export const buildNodeVolumeLabels = (
  containerLabels: Readonly<Record<string, string>>,
  { memoryMb, pidsLimit, publishOn, encryptNetwork }: ContainerSettings,
): Record<string, string> => ({
  ...containerLabels,
  [LABEL.containerSettings]: JSON.stringify({ memoryMb, pidsLimit, publishOn, encryptNetwork }),
});

/** What a volume's name and labels say about its node. */
export interface NodeVolume {
  readonly volume: string;
  readonly topology: string;
  readonly node: string;
  readonly container: string;
  readonly isSentinel: boolean;
  /** Undefined for a sentinel without {@link labels}. */
  readonly port: number | undefined;
  readonly machine: string | undefined;
  readonly addition: string | undefined;
  /** The labels of its container. Undefined for volumes of versions before 1.3.0, as are the settings. */
  readonly labels: NodeLabels | undefined;
  readonly settings: ContainerSettings | undefined;
}

/** Undefined if it is not the volume of a node. Every version has named them `<container>-<beginning of the id>`. */
export function readNodeVolume({ name: volume, labels: rawLabels }: VolumeRow): NodeVolume | undefined {
  const topologyLabels = readTopologyLabels(rawLabels);
  if (!topologyLabels) return undefined;
  const { topology, name } = topologyLabels;
  const [, container = '', port, sentinel] =
    new RegExp(`^(${name}-(?:(\\d{1,5})|(sentinel-\\d+)))-${topology.slice(0, 8)}$`).exec(volume) ?? [];
  if (container === '') return undefined;
  const labels = readNodeLabels(rawLabels);
  return {
    volume,
    topology,
    node: sentinel ?? container,
    container,
    isSentinel: sentinel !== undefined,
    port: port === undefined ? labels?.port : Number(port),
    machine: rawLabels[LABEL.machine] || undefined,
    addition: rawLabels[LABEL.addition] || undefined,
    labels,
    settings: parseContainerSettings(rawLabels[LABEL.containerSettings]),
  };
}

/** Anyone can write labels, so an invalid one yields undefined, never an error. */
function parseContainerSettings(json = ''): ContainerSettings | undefined {
  const value = parseJson(json);
  if (!isRecord(value)) return undefined;
  const { memoryMb, pidsLimit, publishOn, encryptNetwork } = value;
  if (typeof memoryMb !== 'number' || typeof pidsLimit !== 'number') return undefined;
  if (typeof publishOn !== 'string' || isIP(publishOn) === 0) return undefined;
  return { memoryMb, pidsLimit, publishOn, encryptNetwork: encryptNetwork === true };
}

/** The volumes of earlier versions do not record their nodes' roles and indexes, so these are approximate. */
export function toMissingNode(nodeVolume: NodeVolume, fallbackIndex: number): MissingNode {
  const { topology, node, container, volume, machine, isSentinel, labels } = nodeVolume;
  return {
    id: `${topology}/${node}`,
    name: node,
    intendedRole: labels?.role ?? (isSentinel ? 'sentinel' : 'replica'),
    shard: labels?.shard,
    index: labels?.index ?? fallbackIndex,
    port: nodeVolume.port ?? 0,
    leftoverVolume: { containerName: container, volumeName: volume, machine },
    pollResult: { kind: 'pending' },
  };
}

export interface VolumeRow {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** On our clock, ms since 1970; undefined if the engine does not say. */
  readonly createdAt?: number;
}
