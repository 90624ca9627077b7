import {
  type ContainerSummary,
  isAttachedToReplacedNetwork,
  isContainerRunningOrPaused,
} from '../../core/docker/containers/container-row';
import {
  createContainer,
  inspectContainer,
  removeContainer,
  toContainerLimits,
} from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import {
  createTopologyNetwork,
  listTopologyNetworks,
  reconnectToRecreatedNetwork,
  removeNetwork,
} from '../../core/docker/networks/networks';
import { createNetworkHolder } from '../../core/docker/networks/shared-network';
import { recreateInSharedNetwork } from '../../core/docker/servers/replace-container';
import { editContainerFile } from '../../core/docker/servers/start-server';
import { DATA_CONF_PATH, DATA_DIR } from '../../core/model/config/node-paths';
import type { ContainerSettings } from '../../core/model/container-settings';
import type { OperationContext } from '../../core/model/operation-context';
import { networkHolderName } from '../../core/model/spec';
import { text } from '../../core/model/text';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import {
  buildNodeLabels,
  buildTopologyLabels,
  LABEL,
  type NodeLabels,
  type TopologyLabels,
} from '../../core/stored/labels';
import { chooseSharedNetworkPorts } from '../create/choose-ports';
import { withBusProtectedModeAdapted } from '../server-config/cluster-bus';
import { serverStartCommand } from '../server-config/server-config';
import { ensureImage, readImageStartOptions, readServerVersion } from '../servers/inspect-image';
import { assignNodeAddresses } from './assign-addresses';
import type { OrphanedNode } from './orphaned-nodes';

type NodeToRecreate = OrphanedNode & { readonly labels: NodeLabels; readonly image: string };

/** The remaining parts of a topology, and the nodes to create. */
export interface RebuildContext {
  readonly engine: Engine;
  readonly topologyLabels: TopologyLabels;
  readonly image: string;
  readonly containerSettings: ContainerSettings;
  /** The containers of the nodes that still have one, and the holder of a shared network. */
  readonly existingContainers: readonly ContainerSummary[];
  readonly networkHolder: ContainerSummary | undefined;
  readonly nodes: readonly NodeToRecreate[];
  readonly operation: OperationContext;
}

/** How a new container joins the others. */
type NetworkOptionsFactory = (
  node: NodeToRecreate,
) => Pick<Parameters<typeof createContainer>[1], 'network' | 'publishedPorts' | 'joinNetworkOf'>;

/**
 * The container settings that a topology was created with. The current settings are used only for values that nothing
 * has recorded.
 * @throws Failure
 */
export async function readOriginalContainerSettings(
  monitor: NodeProvisioner,
  orphans: readonly OrphanedNode[],
  [existingContainer]: readonly ContainerSummary[],
  networkHolder: ContainerSummary | undefined,
): Promise<ContainerSettings> {
  const storedSettings = orphans.find(({ settings }) => settings)?.settings;
  const currentSettings = monitor.containerSettings();
  if (storedSettings || !existingContainer) return storedSettings ?? currentSettings;
  const engine = await monitor.connect();
  const { Memory = 0, PidsLimit } = (await inspectContainer(engine, existingContainer.facts.id)).HostConfig;
  const { PortBindings } = (await inspectContainer(engine, (networkHolder ?? existingContainer).facts.id))
    .HostConfig;
  const [binding] = Object.values<readonly { HostIp?: string }[]>(PortBindings ?? {}).flat();
  const publishOn = binding?.HostIp || currentSettings.publishOn;
  return { ...currentSettings, memoryMb: Memory / 2 ** 20, pidsLimit: PidsLimit ?? 0, publishOn };
}

/** Creates the topology's network unless it exists. @returns its id @throws Failure, Cancelled */
export async function ensureTopologyNetwork(rebuild: RebuildContext): Promise<string> {
  const { engine, topologyLabels: owner, containerSettings: settings, operation } = rebuild;
  const networks = await listTopologyNetworks(engine, operation.signal);
  const existingNetwork = networks.find(({ labels }) => labels[LABEL.topology] === owner.topology);
  if (existingNetwork && !existingNetwork.isInternal) return existingNetwork.id;
  if (existingNetwork) await removeNetwork(engine, existingNetwork.id, operation.signal);
  operation.reportStep(text('Creating the network {0}', owner.name));
  const options = {
    name: owner.name,
    labels: buildTopologyLabels(owner),
    encrypted: settings.encryptNetwork,
  };
  return (await createTopologyNetwork(engine, options, operation.signal)).id;
}

/** Gives every node an address, and connects the containers that are left to the network. @throws Failure, Cancelled */
export async function setUpNodeAddresses(
  rebuild: RebuildContext,
  networkId: string,
): Promise<NetworkOptionsFactory> {
  const {
    engine,
    topologyLabels: owner,
    existingContainers: rows,
    nodes,
    containerSettings: settings,
    operation,
  } = rebuild;
  const reachableRows = rows.flatMap((row) =>
    row.nodeLabels && !row.facts.isMachineUnreachable ? [{ ...row, nodeLabels: row.nodeLabels }] : [],
  );
  const nodesToAddress = [
    ...reachableRows.map((row) => ({
      ...row.nodeLabels,
      volumeContainerId: row.facts.id,
      address: row.facts.ip,
      isRunning: isContainerRunningOrPaused(row),
    })),
    ...nodes.map(({ labels, volumeContainerId }) => ({
      ...labels,
      volumeContainerId,
      address: undefined,
      isRunning: false,
    })),
  ]
    .sort((a, b) => a.index - b.index)
    .map((node) => ({ ...node, isSentinel: node.role === 'sentinel' }));
  const unreachableAddresses = rows.flatMap(({ facts }) => (facts.isMachineUnreachable ? [facts.ip] : []));
  const addresses = await assignNodeAddresses(
    engine,
    owner.name,
    nodesToAddress,
    unreachableAddresses,
    operation.signal,
  );
  for (const { facts, nodeLabels: labels } of reachableRows.filter(
    (row) => !isContainerRunningOrPaused(row),
  )) {
    const address = addresses.get(labels.port);
    if (facts.ip === address && !isAttachedToReplacedNetwork(facts, { id: networkId, name: owner.name }))
      continue;
    await operation.assertLockHeld?.();
    await reconnectToRecreatedNetwork(engine, facts.id, owner.name, { address, aliases: [labels.node] });
  }
  return ({ labels: { node, port } }) => ({
    network: { name: owner.name, ip: addresses.get(port), aliases: [node] },
    publishedPorts: [{ port, hostIp: settings.publishOn }],
  });
}

/**
 * Makes sure that there is a container whose network the nodes share. A container cannot join another one later, so those
 * that were created for an earlier holder are created again.
 * @throws Failure, Cancelled
 */
export async function setUpSharedNetwork(
  rebuild: RebuildContext,
  networkId: string,
): Promise<NetworkOptionsFactory> {
  const {
    engine,
    topologyLabels: owner,
    existingContainers: rows,
    networkHolder: holder,
    operation,
  } = rebuild;
  const isHolderUsable =
    holder?.facts.networkName &&
    !isAttachedToReplacedNetwork(holder.facts, { id: networkId, name: owner.name });
  const holderId = isHolderUsable ? holder.facts.id : await replaceNetworkHolder(rebuild);
  for (const { facts } of rows.filter(
    ({ networkContainerId }) => !isHolderUsable || (networkContainerId ?? holderId) !== holderId,
  )) {
    await operation.assertLockHeld?.();
    operation.reportStep(text('Recreating {0}', facts.name));
    await recreateInSharedNetwork(engine, facts.id, holderId);
  }
  return () => ({ joinNetworkOf: holderId });
}

async function replaceNetworkHolder(rebuild: RebuildContext): Promise<string> {
  const {
    engine,
    topologyLabels: owner,
    image,
    containerSettings: settings,
    existingContainers: rows,
    networkHolder: holder,
    nodes,
    operation,
  } = rebuild;
  operation.reportStep(text('Recreating {0}', networkHolderName(owner.name)));
  await ensureImage(engine, image, operation);
  if (holder) await removeContainer(engine, holder.facts.id);
  const nodeLabels = [...rows.flatMap((row) => row.nodeLabels ?? []), ...nodes.map((node) => node.labels)];
  const topology = { ...owner, machine: nodeLabels[0]?.machine };
  const ports = await chooseSharedNetworkPorts(engine, nodeLabels);
  const options = { topology, image, network: owner.name, ports, publishOn: settings.publishOn };
  return createNetworkHolder(engine, options, operation.signal);
}

/** Creates the containers of the missing nodes, without starting them. @throws Failure, Cancelled */
export async function recreateNodeContainers(
  { engine, nodes, containerSettings: settings, operation }: RebuildContext,
  networkOptionsFor: NetworkOptionsFactory,
): Promise<void> {
  const { signal } = operation;
  for (const node of nodes) {
    const { container: name, image, labels } = node;
    const server = await readServerVersion(engine, image, signal);
    const imageStartOptions = await readImageStartOptions(engine, image, signal);
    await operation.assertLockHeld?.();
    operation.reportStep(text('Recreating {0}', labels.node));
    // The tag may mean another release than when the node last ran.
    if (!node.isSentinel)
      await editContainerFile(
        engine,
        node.volumeContainerId,
        DATA_CONF_PATH,
        (conf) => withBusProtectedModeAdapted(conf, server),
        signal,
      );
    const options = {
      name,
      image,
      command: serverStartCommand(server, node.isSentinel),
      labels: buildNodeLabels(labels),
      ...networkOptionsFor(node),
      ...imageStartOptions.runsAs,
      // Sentinels load no modules.
      entrypoint: node.isSentinel ? undefined : imageStartOptions.entryPoint,
      limits: toContainerLimits(settings),
      volume: { name: node.volume, target: DATA_DIR },
    };
    await createContainer(engine, options, signal);
  }
}
