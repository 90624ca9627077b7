import { type ContainerRow, isInFormerNetwork, isRowUp } from '../../core/docker/containers/container-row';
import {
  type ContainerSettings,
  createContainer,
  inspectContainer,
  limitsFrom,
  removeContainer,
} from '../../core/docker/containers/containers';
import { rejoinHolder } from '../../core/docker/containers/replace-container';
import { editFile } from '../../core/docker/containers/start-server';
import type { Engine } from '../../core/docker/engine';
import {
  LABEL,
  type NodeLabels,
  type TopologyLabels,
  writeNodeLabels,
  writeTopologyLabels,
} from '../../core/docker/labels';
import {
  createTopologyNetwork,
  listTopologyNetworks,
  moveToNetwork,
  removeNetwork,
} from '../../core/docker/networks/networks';
import { createHolder } from '../../core/docker/networks/shared-network';
import { DATA_CONF, DATA_DIR } from '../../core/model/config/node-paths';
import type { OperationContext } from '../../core/model/operation-context';
import { holderName } from '../../core/model/spec';
import { text } from '../../core/model/text';
import type { Provisioner } from '../../core/monitor/roles';
import { sharedPorts } from '../create/choose-ports';
import { withBusSetting } from '../create/cluster-bus';
import { serverCommand } from '../create/server-config';
import { fetchImage, serverStartOf, serverVersionOf } from '../servers/inspect-image';
import { assignAddresses } from './assign-addresses';
import type { LeftNode } from './left-nodes';

type NewNode = LeftNode & { readonly labels: NodeLabels; readonly image: string };

/** What is left of a topology, and what is to be created. */
export interface RebuildContext {
  readonly engine: Engine;
  readonly owner: TopologyLabels;
  readonly image: string;
  readonly settings: ContainerSettings;
  /** The containers of its nodes that are left, and that of a shared network. */
  readonly rows: readonly ContainerRow[];
  readonly holder: ContainerRow | undefined;
  readonly nodes: readonly NewNode[];
  readonly operation: OperationContext;
}

/** How a new container joins the others. */
type Networking = (
  node: NewNode,
) => Pick<Parameters<typeof createContainer>[1], 'network' | 'publish' | 'joinNetworkOf'>;

/** The settings that a topology was created with. The present ones count only where nothing tells. @throws Failure */
export async function settingsOf(
  monitor: Provisioner,
  left: readonly LeftNode[],
  [peer]: readonly ContainerRow[],
  holder: ContainerRow | undefined,
): Promise<ContainerSettings> {
  const stored = left.find(({ settings }) => settings)?.settings;
  const present = monitor.containerSettings();
  if (stored || !peer) return stored ?? present;
  const engine = await monitor.connect();
  const { Memory = 0, PidsLimit } = (await inspectContainer(engine, peer.facts.id)).HostConfig;
  const { PortBindings } = (await inspectContainer(engine, (holder ?? peer).facts.id)).HostConfig;
  const [binding] = Object.values<readonly { HostIp?: string }[]>(PortBindings ?? {}).flat();
  const publishOn = binding?.HostIp || present.publishOn;
  return { ...present, memoryMb: Memory / 2 ** 20, pidsLimit: PidsLimit ?? 0, publishOn };
}

/** Creates the topology's network unless it exists. @returns its id @throws Failure, Cancelled */
export async function provideNetwork(rebuild: RebuildContext): Promise<string> {
  const { engine, owner, settings, operation } = rebuild;
  const networks = await listTopologyNetworks(engine, operation.signal);
  const present = networks.find(({ labels }) => labels[LABEL.topology] === owner.topology);
  if (present && !present.isInternal) return present.id;
  if (present) await removeNetwork(engine, present.id, operation.signal);
  operation.step(text('Creating the network {0}', owner.name));
  const options = {
    name: owner.name,
    labels: writeTopologyLabels(owner),
    encrypted: settings.encryptNetwork,
  };
  return (await createTopologyNetwork(engine, options, operation.signal)).id;
}

/** Gives every node an address, and connects the containers that are left to the network. @throws Failure, Cancelled */
export async function inOwnAddresses(rebuild: RebuildContext, networkId: string): Promise<Networking> {
  const { engine, owner, rows, nodes, settings, operation } = rebuild;
  const reached = rows.flatMap((row) =>
    row.labels && !row.facts.machineIsAway ? [{ ...row, labels: row.labels }] : [],
  );
  const addressees = [
    ...reached.map((row) => ({
      ...row.labels,
      access: row.facts.id,
      address: row.facts.ip,
      isUp: isRowUp(row),
    })),
    ...nodes.map(({ labels, access }) => ({ ...labels, access, address: undefined, isUp: false })),
  ]
    .sort((a, b) => a.index - b.index)
    .map((node) => ({ ...node, isSentinel: node.role === 'sentinel' }));
  const away = rows.flatMap(({ facts }) => (facts.machineIsAway ? [facts.ip] : []));
  const addresses = await assignAddresses(engine, owner.name, addressees, away, operation.signal);
  for (const { facts, labels } of reached.filter((row) => !isRowUp(row))) {
    const address = addresses.get(labels.port);
    if (facts.ip === address && !isInFormerNetwork(facts, { id: networkId, name: owner.name })) continue;
    await operation.proveLock?.();
    await moveToNetwork(engine, facts.id, owner.name, { address, aliases: [labels.node] });
  }
  return ({ labels: { node, port } }) => ({
    network: { name: owner.name, ip: addresses.get(port), aliases: [node] },
    publish: [{ port, hostIp: settings.publishOn }],
  });
}

/**
 * Makes sure that there is a container whose network the nodes share. A container cannot join another one later, so those
 * that were created for an earlier holder are created again.
 * @throws Failure, Cancelled
 */
export async function inSharedNetwork(rebuild: RebuildContext, networkId: string): Promise<Networking> {
  const { engine, owner, rows, holder, operation } = rebuild;
  const isUsable =
    holder?.facts.networkName && !isInFormerNetwork(holder.facts, { id: networkId, name: owner.name });
  const id = isUsable ? holder.facts.id : await replaceHolder(rebuild);
  for (const { facts } of rows.filter(({ joins }) => !isUsable || (joins ?? id) !== id)) {
    await operation.proveLock?.();
    operation.step(text('Recreating {0}', facts.name));
    await rejoinHolder(engine, facts.id, id);
  }
  return () => ({ joinNetworkOf: id });
}

async function replaceHolder(rebuild: RebuildContext): Promise<string> {
  const { engine, owner, image, settings, rows, holder, nodes, operation } = rebuild;
  operation.step(text('Recreating {0}', holderName(owner.name)));
  await fetchImage(engine, image, operation);
  if (holder) await removeContainer(engine, holder.facts.id);
  const all = [...rows, ...nodes].flatMap(({ labels }) => labels ?? []);
  const topology = { ...owner, machine: all[0]?.machine };
  const ports = await sharedPorts(engine, all);
  const options = { topology, image, network: owner.name, ports, publishOn: settings.publishOn };
  return createHolder(engine, options, operation.signal);
}

/** Creates the containers of the missing nodes, without starting them. @throws Failure, Cancelled */
export async function createNodes(
  { engine, nodes, settings, operation }: RebuildContext,
  networking: Networking,
): Promise<void> {
  const { signal } = operation;
  for (const node of nodes) {
    const { container: name, image, labels } = node;
    const server = await serverVersionOf(engine, image, signal);
    const start = await serverStartOf(engine, image, signal);
    await operation.proveLock?.();
    operation.step(text('Recreating {0}', labels.node));
    // The tag may mean another release than when the node last ran.
    if (!node.isSentinel)
      await editFile(engine, node.access, DATA_CONF, (conf) => withBusSetting(conf, server), signal);
    const options = {
      name,
      image,
      command: serverCommand(server, node.isSentinel),
      labels: writeNodeLabels(labels),
      ...networking(node),
      ...start.runsAs,
      // Sentinels load no modules.
      entrypoint: node.isSentinel ? undefined : start.entryPoint,
      limits: limitsFrom(settings),
      volume: { name: node.volume, target: DATA_DIR },
    };
    await createContainer(engine, options, signal);
  }
}
