import { isLoopback } from '../../core/model/addresses/addresses';
import { describeReplicaCount, describeRoles } from '../../core/model/describe-roles';
import { formatDuration } from '../../core/model/format';
import { serverLacks } from '../../core/model/images/server-capabilities';
import { versionInImageTag } from '../../core/model/images/server-version';
import { majorityOf } from '../../core/model/sizes';
import type { UnreachableMachine } from '../../core/model/snapshot';
import {
  type AppRights,
  type ClusterSpec,
  containerCount,
  DEFAULT_APP_RIGHTS,
  dataNodeCount,
  masterNameOf,
  type Persistence,
  portRangeOf,
  type ReplicationSpec,
  type SentinelSpec,
  type Spec,
} from '../../core/model/spec';
import { joinTexts, nameList, render, type Text, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import { specProblems } from '../../core/model/validate-spec';
import { assignNodesToMachines } from './placement';
import { nodeSpecsOf } from './plan-topology';

/** A spec without its name and size, short enough for one line of a quick pick. */
export const summarizeSpec = (spec: Spec): Text =>
  joinTexts(specSummaryParts(spec), ' · ') ?? text('{0}', spec.image);

/** The parts of {@link summarizeSpec}. */
export function specSummaryParts(spec: Spec): Text[] {
  const parts = [
    text('{0}', spec.image),
    describePorts(spec),
    describeAuth(spec),
    describePersistence(spec.persistence),
  ];
  if (spec.tls) parts.push(text('TLS required'));
  if (spec.shape !== 'replication' && spec.clients === 'host') parts.push(describeClientLocation(spec));
  if (masterNameOf(spec) !== spec.name) parts.push(text('master name {0}', masterNameOf(spec)));
  if (spec.maxmemoryMb !== undefined) parts.push(describeMemoryLimit(spec));
  if (spec.extraConfig.length > 0) parts.push(describeExtraConfig(spec));
  return parts;
}

export const describeClientLocation = ({ clients }: Pick<ClusterSpec, 'clients'>): Text =>
  clients === 'host' ? text('clients on this machine') : text('clients in containers');

export function describeAuth({ auth, appRights = DEFAULT_APP_RIGHTS }: Spec): Text {
  if (auth === 'users') return text('users; app: {0}', RIGHTS_LABELS[appRights]);
  return auth === 'password' ? text('password') : text('no password');
}

const RIGHTS_LABELS: Readonly<Record<AppRights, Text>> = {
  full: text('everything'),
  readWrite: text('read and write'),
  readOnly: text('read only'),
};

/** "ports 6379–6381, sentinels 26379–26381" */
function describePorts(spec: Spec): Text {
  const dataPorts = formatPortRange(portRangeOf(spec, 'firstPort'));
  if (dataNodeCount(spec) === 1 && spec.shape !== 'sentinel') return text('port {0}', dataPorts);
  return spec.shape === 'sentinel'
    ? text('ports {0}, sentinels {1}', dataPorts, formatPortRange(portRangeOf(spec, 'firstSentinelPort')))
    : text('ports {0}', dataPorts);
}

/** "7000–7005", or "6379" alone. */
export function formatPortRange({ first, count }: ReturnType<typeof portRangeOf>): string {
  return count === 1 ? String(first) : `${first}–${first + count - 1}`;
}

const PERSISTENCE_LABELS: Readonly<Record<Persistence, Text>> = {
  none: text('no persistence'),
  aof: text('append-only file'),
  rdb: text('RDB snapshots'),
};

export const describePersistence = (persistence: Persistence): Text => PERSISTENCE_LABELS[persistence];

export function describeMemoryLimit(spec: Spec): Text {
  return spec.maxmemoryMb === undefined ? text('no limit') : text('{0} MB per node', spec.maxmemoryMb);
}

export function describeExtraConfig(spec: Spec): Text {
  const lineCount = spec.extraConfig.length;
  if (lineCount === 0) return text('none');
  return lineCount === 1 ? text('1 extra line') : text('{0} extra lines', lineCount);
}

/** Formats milliseconds, with a more readable unit if there is one: "5000 ms (5.0 s)". */
export function formatMilliseconds(ms: number): string {
  return ms < 1000 ? `${ms} ms` : `${ms} ms (${formatDuration(ms)})`;
}

/**
 * Warnings to show before a topology is created.
 * @param publishOn the host address that ports are published on
 * @param machines those of a Swarm that it is to be created on
 */
export function specWarnings(spec: Spec, publishOn: string, machines?: readonly string[]): Text[] {
  return [
    ...specProblems(spec, [], machines).map(({ message: what }) => what),
    ...networkExposureWarnings(spec, publishOn),
  ];
}

/** Warns about what other machines can do without a login. */
export function networkExposureWarnings({ auth, shape, image }: Spec, publishOn: string): Text[] {
  if (isLoopback(publishOn)) return [];
  if (auth === 'none') return [text('Open to the network without a password.')];
  if (shape !== 'sentinel' || !serverLacks(versionInImageTag(image), 'sentinelAcl')) return [];
  return [
    text('Anyone on the network can reconfigure these sentinels. To close them, use Redis 6.2 or later.'),
  ];
}

/** The number of nodes per role, with the same fields as the spec of each shape. */
export type TopologySize =
  | Pick<ReplicationSpec, 'shape' | 'replicas'>
  | Pick<SentinelSpec, 'shape' | 'replicas' | 'sentinels' | 'quorum'>
  | Pick<ClusterSpec, 'shape' | 'masters' | 'replicasPerMaster'>;

const replicationSize = (replicas: number): TopologySize => ({ shape: 'replication', replicas });

const sentinelSize = (replicas: number, sentinels: number, quorum = majorityOf(sentinels)): TopologySize => ({
  shape: 'sentinel',
  replicas,
  sentinels,
  quorum,
});

const clusterSize = (masters: number, replicasPerMaster: number): TopologySize => ({
  shape: 'cluster',
  masters,
  replicasPerMaster,
});

/** The sizes offered in the wizard, the recommended one first. */
export const SUGGESTED_TOPOLOGY_SIZES: Readonly<Record<Spec['shape'], readonly TopologySize[]>> = {
  replication: [
    replicationSize(2),
    replicationSize(1),
    replicationSize(3),
    replicationSize(5),
    replicationSize(0),
  ],
  sentinel: [
    sentinelSize(2, 3),
    sentinelSize(1, 3),
    sentinelSize(3, 3),
    sentinelSize(2, 5),
    sentinelSize(4, 5),
  ],
  cluster: [
    clusterSize(3, 1),
    clusterSize(3, 0),
    clusterSize(4, 1),
    clusterSize(5, 1),
    clusterSize(6, 1),
    clusterSize(3, 2),
    clusterSize(1, 0),
  ],
};

export function topologySizeOf(spec: Spec): TopologySize {
  switch (spec.shape) {
    case 'replication':
      return replicationSize(spec.replicas);
    case 'sentinel':
      return sentinelSize(spec.replicas, spec.sentinels, spec.quorum);
    case 'cluster':
      return clusterSize(spec.masters, spec.replicasPerMaster);
  }
}

/** The spec with another size. Ignores a size for a different shape. */
export function withTopologySize(spec: Spec, size: TopologySize): Spec {
  return spec.shape === size.shape ? ({ ...spec, ...size } as Spec) : spec;
}

/** Describes a size: "3 masters, 1 replica each". */
export function describeTopologySize(size: TopologySize): Text {
  switch (size.shape) {
    case 'replication':
      return size.replicas === 0
        ? text('1 server, no replicas')
        : text('1 master, {0}', describeReplicaCount(size.replicas));
    case 'sentinel':
      return text(
        '1 master, {0}, {1}',
        describeReplicaCount(size.replicas),
        size.sentinels === 1 ? text('1 sentinel') : text('{0} sentinels', size.sentinels),
      );
    case 'cluster':
      if (size.masters === 1)
        return size.replicasPerMaster === 0
          ? text('1 master, no replicas')
          : text('1 master, {0}', describeReplicaCount(size.replicasPerMaster));
      return size.replicasPerMaster === 0
        ? text('{0} masters, no replicas', size.masters)
        : text('{0} masters, {1} each', size.masters, describeReplicaCount(size.replicasPerMaster));
  }
}

/**
 * Describes the nodes that each machine of a Swarm gets, and groups machines with the same roles: "one, two: 1 master,
 * 1 replica each". Empty for a single engine.
 * @param absentMachines the machines of the Swarm that get no nodes
 */
export function describeNodesPerMachine(
  spec: Spec,
  machines: readonly string[],
  absentMachines: readonly UnreachableMachine[] = [],
): Text[] {
  const nodes = assignNodesToMachines(nodeSpecsOf(spec), machines);
  const rolesOn = (machine: string): Text =>
    describeRoles(nodes.flatMap((node) => (node.machine === machine ? [node.role] : [])));
  const machineLines = groupBy(machines, (machine) => render(rolesOn(machine))).map(([first, ...others]) =>
    others.length === 0
      ? text('{0}: {1}', first, rolesOn(first))
      : text('{0}: {1} each', nameList([first, ...others]), rolesOn(first)),
  );
  return [...machineLines, ...absentMachines.map(describeAbsentMachine)];
}

const describeAbsentMachine = ({ name, address, state }: UnreachableMachine): Text =>
  state === 'unreachable'
    ? text(
        '{0}: no nodes, because no working Docker context (such as {1}) points to this machine',
        name,
        `ssh://${address}`,
      )
    : text('{0}: no nodes, because this machine is not responding', name);

/** Describes what a size requires: "6 containers", and the quorum for Sentinel. */
export function describeSizeRequirements(spec: Spec): Text {
  const count = containerCount(spec);
  const containers = count === 1 ? text('1 container') : text('{0} containers', count);
  return spec.shape === 'sentinel' ? text('{0} · quorum {1}', containers, spec.quorum) : containers;
}

/** Warnings about a size; undefined if there are none. */
export function topologySizeWarnings(spec: Spec): Text | undefined {
  const warnings = specProblems(spec, []).filter((p) => p.severity === 'warning');
  return joinTexts(
    warnings.map((p) => p.message),
    ' ',
  );
}
