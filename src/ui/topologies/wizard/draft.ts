import * as vscode from 'vscode';
import { listAllContainers } from '../../../core/docker/containers/list-containers';
import type { Engine } from '../../../core/docker/engine';
import { listLocalImages } from '../../../core/docker/images/images';
import { listTopologyNetworks } from '../../../core/docker/networks/networks';
import { listTopologyVolumes } from '../../../core/docker/volumes/volumes';
import { DEFAULT_IMAGE } from '../../../core/model/images/official-images';
import { convertToShape, defaultSpec, type Spec, type TopologyShape } from '../../../core/model/spec';
import type { Text } from '../../../core/model/text';
import { findFreeName } from '../../../core/model/validate-spec';
import type { EngineMonitor } from '../../../core/monitor/engine-monitor';
import { reachesOnlyPublishedPorts } from '../../../core/monitor/reachability';
import { describePortRangeOwner, withFreePorts } from '../../../topologies/create/create';

/** The wizard's answers so far. Initially it is what pressing Enter at every step would create. */
export interface WizardDraft {
  readonly spec: Spec;
  /** Set if and only if `spec.auth` is `password`. */
  readonly password: string | undefined;
  /** Whether the user has typed that password, as opposed to having it generated. */
  readonly isPasswordTyped?: boolean;
  /** The machines of a Swarm that get nodes; all that respond if the user has not chosen. */
  readonly machines?: readonly string[];
}

/** The draft that the wizard starts with. Nodes are named after it, so its name must not read like a role. */
export function initialWizardDraft(usedNames: readonly string[]): WizardDraft {
  return { spec: defaultSpec('replication', findFreeName('demo', usedNames), ''), password: undefined };
}

export const draftWithShape = (draft: WizardDraft, shape: TopologyShape): WizardDraft =>
  draft.spec.shape === shape ? draft : { ...draft, spec: convertToShape(draft.spec, shape) };

/** Callers only pass fields of the spec's own shape. */
export function specWithNumberField(spec: Spec, field: string, value: number | undefined): Spec {
  return { ...spec, [field]: value };
}

/** The lookups that the wizard makes while it asks. None of them changes anything. */
export interface WizardContext
  extends Pick<Engine, 'respondingMachineNames' | 'unreachableMachines' | 'machineFacts'> {
  /** From the user's settings. */
  readonly defaultImage: string;
  /** Whether only published ports can be reached from this machine. */
  readonly reachesOnlyPublishedPorts: boolean;
  listTakenNames(): Promise<readonly string[]>;
  listLocalImages(): Promise<readonly string[]>;
  /** Moves the spec's ports up until all are free. @throws Failure if there is no such range */
  withFreePorts(spec: Spec): Promise<Spec>;
  /** Names the topology or container that has one of some consecutive ports. */
  describePortRangeOwner(first: number, count: number): Promise<Text | undefined>;
}

/** The context for an engine. @throws Failure if the engine is not responding */
export async function createWizardContext(monitor: EngineMonitor): Promise<WizardContext> {
  const engine = await monitor.connect();
  return {
    defaultImage: configuredDefaultImage(),
    respondingMachineNames: engine.respondingMachineNames,
    unreachableMachines: engine.unreachableMachines,
    machineFacts: engine.machineFacts,
    reachesOnlyPublishedPorts: await reachesOnlyPublishedPorts(monitor),
    listTakenNames: () => listTakenNames(monitor, engine),
    listLocalImages: () => listLocalImages(engine),
    withFreePorts: (spec) => withFreePorts({ monitor }, spec),
    describePortRangeOwner: (first, count) => describePortRangeOwner({ monitor }, first, count),
  };
}

export const configuredDefaultImage = (): string =>
  vscode.workspace.getConfiguration('redisTopologyLab').get<string>('defaultImage', '').trim() ||
  DEFAULT_IMAGE;

async function listTakenNames(monitor: EngineMonitor, engine: Engine): Promise<readonly string[]> {
  const [containers, networks, volumes] = await Promise.all([
    listAllContainers(engine),
    listTopologyNetworks(engine),
    listTopologyVolumes(engine),
  ]);
  // Includes the networks of containers created by others. An unused network with the same name is noticed when ours
  // is created.
  const joinedNetworks = containers.flatMap((c) => c.facts.networkName ?? []);
  const topologyAndNetworkNames = [...monitor.store.topologies, ...networks].map(({ name }) => name);
  const containerAndVolumeNames = [...containers.map((c) => c.facts.name), ...volumes.map((v) => v.name)];
  return unavailableTopologyNames([...topologyAndNetworkNames, ...joinedNetworks], containerAndVolumeNames);
}

/**
 * Topology names that are not available: those of topologies and networks, and those whose nodes would have the name of
 * an existing container or volume (`orders-7000` and `orders-sentinel-1` rule out `orders`).
 */
export function unavailableTopologyNames(
  topologiesAndNetworks: readonly string[],
  containersAndVolumes: readonly string[],
): string[] {
  const namesAndPrefixes = containersAndVolumes.flatMap((name) => {
    const topologyName = /^(.+?)-(?:sentinel-\d+|\d{4,5})$/.exec(name)?.[1];
    return topologyName === undefined ? [name] : [name, topologyName];
  });
  return [...new Set([...topologiesAndNetworks, ...namesAndPrefixes])];
}
