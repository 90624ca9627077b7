import type { IntendedRole } from '../model/snapshot';
import type { Spec, TopologyShape } from '../model/spec';
import { topologyNameProblem } from '../model/validate-spec';
import { isShape, parseStoredSpec } from './spec';

const PREFIX = 'redis-topology-lab.';

/** The labels on everything the extension creates. They are its only database: topologies are read back from them. */
export const LABEL = {
  /** The topology's id. */
  topology: `${PREFIX}topology`,
  name: `${PREFIX}name`,
  shape: `${PREFIX}shape`,
  node: `${PREFIX}node`,
  role: `${PREFIX}role`,
  index: `${PREFIX}index`,
  shard: `${PREFIX}shard`,
  /** The port the server listens on inside its container. */
  port: `${PREFIX}port`,
  /** The requested configuration, as JSON. */
  spec: `${PREFIX}spec`,
  /** The topology file it was created from, if that is known. */
  file: `${PREFIX}file`,
  /** The machine of a Swarm on which a node belongs (swarm-router.ts). */
  machine: `${PREFIX}machine`,
  /** The number of nodes in the plan. */
  nodes: `${PREFIX}nodes`,
  /** Set on nodes that were added later: identifies the addition. Its nodes are completed or removed together. */
  addition: `${PREFIX}addition`,
  /** The lease of the process that created it (operation-lease.ts). A stored value need not name a lease. */
  creator: `${PREFIX}creator`,
  /** On a node's volume: the settings that its container was created with, as JSON. It may be missing. */
  containerSettings: `${PREFIX}container-settings`,
  /** On the volume that marks a restore or an import as unfinished (restore-records.ts), as JSON. */
  restoreRecord: `${PREFIX}restoring`,
  /** On the volume that notes temporary changes (change-notes.ts), as JSON. On the container that mounts it: its name. */
  changes: `${PREFIX}changes`,
  /** On the volumes that record what was done to shut a server down safely (shutdown-records.ts), as JSON. */
  takeDown: `${PREFIX}take-down`,
  /** On the volumes that record a partition (partition-records.ts). */
  partition: `${PREFIX}partition`,
  /** On a backup's volumes, which belong to no topology: its id, its name, and the name of its topology. */
  saved: `${PREFIX}saved`,
  backupName: `${PREFIX}saved-name`,
  backupTopologyName: `${PREFIX}saved-from`,
  /** On the volume that marks a backup as complete: the backup's description, as JSON. */
  backupRecord: `${PREFIX}saved-record`,
  /** On helper containers, which are not nodes; each has a value of its own. */
  held: `${PREFIX}held`,
  /** On the container whose network the nodes share (shared-network.ts): the ports that it publishes for them. */
  dataPorts: `${PREFIX}data-ports`,
  sentinelPorts: `${PREFIX}sentinel-ports`,
  /** On the volumes that represent a lease: what it protects, and what its holder says about itself. */
  lease: `${PREFIX}lease`,
  leaseHolder: `${PREFIX}lease-holder`,
  /** On the same volumes: the process that holds the lease (holder-process.ts). */
  leaseProcess: `${PREFIX}lease-process`,
  /** On the volumes that keep a topology's activity: its id, and the compressed entries. */
  activity: `${PREFIX}activity`,
  activityEntries: `${PREFIX}activity-entries`,
  /** On the volume that keeps the spec of a changed topology (applied-records.ts), as JSON. */
  appliedSpec: `${PREFIX}applied`,
  /** On the volume that records the progress of an exercise (learn/exercises/exercise-volumes.ts). */
  exercise: `${PREFIX}exercise`,
  /** Beside it: the keys that the nodes have merely copied, as JSON. */
  copiedKeys: `${PREFIX}copied-keys`,
  /** On each volume that keeps a note of an exercise, such as its plan or an answer: the compressed note. */
  exerciseNote: `${PREFIX}exercise-note`,
  /** On the volume that keeps the commands of an exercise: the compressed entries (learn/console/transcript.ts). */
  transcript: `${PREFIX}transcript`,
  /** Beside a transcript, on a volume of no topology: the compressed attempt at an exercise (learn/exercises/results.ts). */
  result: `${PREFIX}result`,
  /** On the volume that marks a topology as idle, for the next run to reuse (temporary-marks.ts). */
  reusable: `${PREFIX}reusable`,
  /** On the container held during a drill: the drill, as JSON. If it has exited, the drill's window is gone. */
  drill: `${PREFIX}drill`,
  /** On the container that pins the lease of a run (run-lease.ts): the id of its topology. */
  pinnedTopology: `${PREFIX}temporary`,
  /** On the nodes that were created for a run, and on the volume that marks them as temporary (temporary-marks.ts). */
  run: `${PREFIX}run`,
  /** On a short-lived container that runs a probe: the subject of the probe. */
  probe: `${PREFIX}probe`,
  /** On the volumes that keep what an image contains (image-records.ts): its id, and the facts as JSON. */
  image: `${PREFIX}image`,
  imageFacts: `${PREFIX}image-facts`,
  /** Version of this label format. */
  version: `${PREFIX}version`,
} as const;

/**
 * Has the built-in engine keep a server off 127.0.0.1, which its containers share with the host
 * (built-in-engine/server-address.ts).
 */
export const OFF_LOOPBACK_LABELS: Readonly<Record<string, string>> = {
  'built-in-engine.off-loopback': 'true',
};

const LABEL_FORMAT_VERSION = '1';

/** The labels shared by a topology's containers, volumes, and network. */
export interface TopologyLabels {
  /** The topology's id. */
  readonly topology: string;
  readonly name: string;
  /** Identifies the topology file that it was created from, if any. */
  readonly file?: string | undefined;
  /** On nodes and their volumes: the machine of a Swarm on which they belong. */
  readonly machine?: string | undefined;
}

/** What a container's labels say about its node. */
export interface NodeLabels extends TopologyLabels {
  readonly shape: TopologyShape;
  readonly node: string;
  readonly role: IntendedRole;
  readonly index: number;
  readonly shard: number | undefined;
  readonly port: number;
  /** How many nodes were planned together: those of the topology, or those of one addition. */
  readonly nodes: number;
  /** Undefined for nodes created with the topology. */
  readonly addition?: string | undefined;
  /** See {@link LABEL.creator}. */
  readonly creator?: string | undefined;
  readonly spec: Spec | undefined;
}

const ROLES: readonly IntendedRole[] = ['master', 'replica', 'sentinel'];

/** The labels for any resource that belongs to a topology. */
export const buildTopologyLabels = ({
  topology,
  name,
  file = '',
  machine = '',
}: TopologyLabels): Record<string, string> => ({
  [LABEL.topology]: topology,
  [LABEL.name]: name,
  [LABEL.file]: file,
  [LABEL.machine]: machine,
});

/** Reads the labels back, as {@link readNodeLabels} does. Volumes of replaced containers have no topology name. */
export function readTopologyLabels(labels: Readonly<Record<string, string>>): TopologyLabels | undefined {
  const { [LABEL.topology]: topology, [LABEL.name]: name = topology, [LABEL.file]: file } = labels;
  if (!isSafeName(topology) || !isSafeName(name)) return undefined;
  return { topology, name, file: file || undefined };
}

/**
 * The labels for a node's container. Labels that do not apply are set to an empty string; otherwise the container would
 * inherit them from its image, and `docker commit` creates images that carry a node's labels.
 */
export function buildNodeLabels(labels: NodeLabels): Record<string, string> {
  return {
    ...buildTopologyLabels(labels),
    [LABEL.shape]: labels.shape,
    [LABEL.node]: labels.node,
    [LABEL.role]: labels.role,
    [LABEL.index]: String(labels.index),
    [LABEL.shard]: labels.shard === undefined ? '' : String(labels.shard),
    [LABEL.port]: String(labels.port),
    [LABEL.nodes]: String(labels.nodes),
    [LABEL.addition]: labels.addition ?? '',
    [LABEL.creator]: labels.creator ?? '',
    [LABEL.spec]: labels.spec === undefined ? '' : JSON.stringify(labels.spec),
    [LABEL.version]: LABEL_FORMAT_VERSION,
  };
}

const isTopologyLabLabel = (label: string): boolean => label.startsWith(PREFIX);

export const hasTopologyLabLabels = (labels: Readonly<Record<string, string>>): boolean =>
  Object.keys(labels).some(isTopologyLabLabel);

/** The labels that mark helper containers. We never write the same value twice. */
const HELPER_LABELS: readonly string[] = [LABEL.held, LABEL.drill, LABEL.pinnedTopology];

/**
 * A container's labels without those of this extension that it inherited from its image. Anyone can build an image with
 * such labels, and `docker commit` turns a node into one. A node has all labels of nodes itself, unless its topology is
 * the image's.
 */
export function withoutInheritedLabels(
  labels: Readonly<Record<string, string>>,
  imageLabels: Readonly<Record<string, string>>,
): Record<string, string> {
  const isInherited = (label: string) =>
    Object.hasOwn(imageLabels, label) && imageLabels[label] === labels[label];
  const isNode = labels[LABEL.topology] !== undefined && !isInherited(LABEL.topology);
  const shouldKeep = (label: string) =>
    !isTopologyLabLabel(label) || (isNode && !HELPER_LABELS.includes(label)) || !isInherited(label);
  return Object.fromEntries(Object.entries(labels).filter(([label]) => shouldKeep(label)));
}

/**
 * Reads the labels back. Anyone can write labels, so incomplete or invalid ones yield undefined, never an error. They are
 * validated without zod, because they are read at activation, which does not load it.
 */
export function readNodeLabels(labels: Readonly<Record<string, string>>): NodeLabels | undefined {
  const labelValue = (key: string): string | undefined => {
    const value: unknown = Object.hasOwn(labels, key) ? labels[key] : undefined;
    return typeof value === 'string' && value !== '' ? value : undefined;
  };
  const topology = labelValue(LABEL.topology);
  const name = labelValue(LABEL.name);
  const shape = labelValue(LABEL.shape);
  const node = labelValue(LABEL.node);
  const role = ROLES.find((one) => one === labelValue(LABEL.role));
  const index = parseIntegerInRange(labelValue(LABEL.index), 0, 100_000);
  const port = parseIntegerInRange(labelValue(LABEL.port), 1, 65_535);
  const nodes = parseIntegerInRange(labelValue(LABEL.nodes), 1, 100_000);
  const shardText = labelValue(LABEL.shard);
  const shard = parseIntegerInRange(shardText, 0, 16_383);
  if (!isSafeName(topology) || !isSafeName(node) || name === undefined || topologyNameProblem(name, []))
    return undefined;
  if (!isShape(shape) || !role) return undefined;
  if (index === undefined || port === undefined || nodes === undefined) return undefined;
  if (shardText !== undefined && shard === undefined) return undefined;
  return {
    topology,
    name,
    file: labelValue(LABEL.file),
    machine: labelValue(LABEL.machine),
    shape,
    node,
    role,
    index,
    shard,
    port,
    nodes,
    addition: labelValue(LABEL.addition),
    creator: labelValue(LABEL.creator),
    spec: parseStoredSpec(labelValue(LABEL.spec), shape),
  };
}

/** Ids and node names become part of paths, of other names, and of commands that users copy. */
const isSafeName = (value: string | undefined): value is string =>
  value !== undefined && /^[a-z0-9][a-z0-9-]*$/i.test(value);

function parseIntegerInRange(value: string | undefined, min: number, max: number): number | undefined {
  if (value === undefined || !/^\d{1,6}$/.test(value)) return undefined;
  const n = Number(value);
  return n >= min && n <= max ? n : undefined;
}

/** The prefix of the names of the volumes that represent leases. */
export const LEASE_VOLUME_PREFIX = 'redis-topology-lab-lease-';
