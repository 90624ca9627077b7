import type { Application } from '../../core/application';
import { Failure } from '../../core/model/failure';
import { passwordProblem } from '../../core/model/secrets';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { containerCount, type Spec, sharesNetworkNamespace } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { withHostClientsIfNeeded } from '../../core/monitor/reachability';
import { createSeedLoader, type SeedData, withImageForSeed } from '../backup/seed';
import { setUpTopology, tearDownTopology, withFreePorts } from '../create/create';
import { isAllTrafficEncrypted, swarmMachineWarnings } from '../create/placement';
import {
  describeTopologySize,
  networkExposureWarnings,
  specSummaryParts,
  specWarnings,
  topologySizeOf,
} from '../create/spec-summary';
import { type PortRequirements, reassignedPortRemarks } from '../create/wanted-ports';
import type { Proposal } from '../proposal';
import { assertRemovable } from '../removal/remove-topology';
import { normalizeTopologyFields, type TopologyFields } from '../topology-file/topology-fields';

/** Sets `auth` in the fields if the user chose a password. @throws Failure if the fields rule out a password */
export function withAuthForPassword(fields: object, password: string | undefined): TopologyFields {
  const normalized = normalizeTopologyFields(fields);
  if (password === undefined) return normalized;
  if (normalized.auth === 'none') throw new Failure(text('A password was given, but “auth” is “none”'));
  return { auth: 'password', ...normalized };
}

/**
 * Plans a new topology on the next free ports. Its result is the topology's id.
 * @param password generated if it is needed and omitted
 * @param userPlacement set if the user chose the ports, which then stay as they are, and the machines
 * @throws Failure
 */
export async function proposeTopologyCreation(
  app: Application,
  requestedSpec: Spec,
  password?: string,
  seed?: SeedData,
  userPlacement?: { readonly machines: readonly string[] | undefined },
): Promise<Proposal<string>> {
  const problem = password === undefined ? undefined : passwordProblem(password);
  if (problem) throw new Failure(text('{0} cannot be created', requestedSpec.name), { next: problem });
  const spec = await withHostClientsIfNeeded(app.monitor, await withImageForSeed(requestedSpec, seed));
  return {
    title: text('Create {0}?', spec.name),
    remarks: [
      containerCount(spec) === 1
        ? text('Creates 1 container: {0}.', describeTopologySize(topologySizeOf(spec)))
        : text(
            'Creates {0} containers: {1}.',
            containerCount(spec),
            describeTopologySize(topologySizeOf(spec)),
          ),
      ...(seed ? [text('It starts with the data in {0}.', seed.paths.join(', '))] : []),
      ...specWarnings(spec, app.monitor.containerSettings().publishOn),
    ],
    // Lines for the configuration files are shown verbatim.
    stepLines: [...specSummaryParts(spec), ...spec.extraConfig.map((line) => text('{0}', line))],
    async run(operation) {
      const loadData = await createSeedLoader(app, seed);
      const specWithPorts = userPlacement ? spec : await withFreePorts(app, spec);
      return setUpTopology(app, specWithPorts, password, operation, userPlacement?.machines, { loadData });
    },
  };
}

export interface BringUpRequest {
  readonly spec: Spec;
  /** Fields that the topology must have been created with, if it exists. If omitted, it is taken as it is. */
  readonly requestedFields?: TopologyFields;
  /** Identifies the topology file that describes it. */
  readonly fileUriHash?: string | undefined;
  /** The password that applications log in with; generated if omitted. */
  readonly password?: string | undefined;
  readonly seed?: SeedData | undefined;
}

/** Warns about what could go wrong between the machines of a Swarm that a new topology is spread over. */
export async function swarmWarnings({ monitor }: Pick<Application, 'monitor'>, spec: Spec): Promise<Text[]> {
  const { respondingMachineNames: machines, machineFacts } = await monitor.connect();
  const usedMachines = machineFacts.filter(({ name }) => machines.includes(name));
  return swarmMachineWarnings(usedMachines, isAllTrafficEncrypted(spec, monitor.containerSettings())).map(
    ({ what, detail }) => text('{0}. {1}', what, detail),
  );
}

/** Warnings for a topology that was created without a confirmation: who else can use it, and which ports it got. */
export function creationWarnings(
  { spec, nodes }: TopologySnapshot,
  requestedSpec: Spec,
  ports: PortRequirements,
): Text[] {
  const publishedOn = nodes.find(({ container }) => container?.publishedHostIp)?.container?.publishedHostIp;
  return [
    ...(spec && publishedOn !== undefined ? networkExposureWarnings(spec, publishedOn) : []),
    ...reassignedPortRemarks(requestedSpec, ports, spec ?? requestedSpec),
  ];
}

/** Plans the removal of a topology with its data. @throws Failure if it was created elsewhere */
export function proposeTopologyRemoval(app: Application, topology: TopologySnapshot): Proposal<void> {
  assertRemovable(topology);
  const remarks = topology.manualMode ? [topology.manualMode.removalRemark] : [];
  return {
    title: text('Remove {0}?', topology.name),
    remarks,
    disruptionSummary: [
      text('The containers, their volumes and all their data will be deleted. This cannot be undone.'),
      ...remarks,
    ],
    stepLines: removalSummary(topology),
    async run(operation) {
      await app.featureHooks.beforeTopologyRemoval(app, topology.id);
      await tearDownTopology(app, topology, operation);
    },
  };
}

/** Lists what removing a topology deletes, line by line. */
function removalSummary({ nodes, spec, missingParts: missing }: TopologySnapshot): Text[] {
  const hasNetworkHolder =
    sharesNetworkNamespace(spec) && nodes.length > 0 && !missing?.isNetworkHolderMissing;
  const volumes = new Set([
    ...nodes.flatMap(({ container }) => container?.volumeName ?? []),
    ...(missing?.nodes ?? []).map(({ leftoverVolume: remains }) => remains.volumeName),
  ]);
  const networks = [...new Set(nodes.flatMap(({ container }) => container?.networkName ?? []))];
  return [
    text('Containers: {0}', nodes.length + (hasNetworkHolder ? 1 : 0)),
    text('Volumes and their data: {0}', volumes.size),
    text('Network: {0}', networks.length === 0 ? text('none') : networks.join(', ')),
    text(''),
    text('This cannot be undone.'),
  ];
}
