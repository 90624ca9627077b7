/**
 * In a Sentinel topology for clients on the host, one container holds a network namespace and publishes all ports, and
 * the nodes join it. It is not a node itself, so that any node can be killed. A cluster can announce 127.0.0.1 without a
 * shared namespace, so it has none: its nodes can then be disconnected singly, and their number is not limited by ports.
 */
import { randomUUID } from 'node:crypto';
import { NETWORK_HOLDER_SCRIPT, type NetworkHolderPorts } from '../../model/config/shared-network';
import { Failure } from '../../model/failure';
import { networkHolderName } from '../../model/spec';
import { text } from '../../model/text';
import { userActionTitle } from '../../model/user-actions';
import { buildTopologyLabels, LABEL, type TopologyLabels } from '../../stored/labels';
import {
  type ContainerSummary,
  findSharedNetworkContainer,
  isContainerRunningOrPaused,
} from '../containers/container-row';
import { createContainer, inspectContainer, startContainer, stopContainer } from '../containers/containers';
import { listTopologyContainers } from '../containers/list-containers';
import type { Engine } from '../engine';
import { ignoreNotFound } from '../engine-errors';

interface NetworkHolderOptions {
  readonly topology: TopologyLabels;
  readonly image: string;
  readonly network: string;
  readonly ports: NetworkHolderPorts;
  readonly publishOn: string;
}

/** Creates the container whose network the nodes will share, without starting it. @returns its id @throws Failure, Cancelled */
export async function createNetworkHolder(
  engine: Engine,
  { topology, image, network, ports, publishOn }: NetworkHolderOptions,
  signal: AbortSignal,
): Promise<string> {
  const options = {
    name: networkHolderName(topology.name),
    image,
    entrypoint: ['sh', '-c', NETWORK_HOLDER_SCRIPT],
    command: [],
    labels: {
      ...buildTopologyLabels(topology),
      [LABEL.held]: randomUUID(),
      [LABEL.dataPorts]: ports.data.join(','),
      [LABEL.sentinelPorts]: ports.sentinels.join(','),
    },
    network: { name: network, aliases: [] },
    publishedPorts: [...ports.data, ...ports.sentinels].map((port) => ({ port, hostIp: publishOn })),
  };
  return createContainer(engine, options, signal);
}

/** When the holders that this process has created were first started, by their ids. ms on the engine's clock */
const firstStartTimeByHolder = new Map<string, number>();

/** Starts a holder that has never run, before any of its nodes. @returns its address @throws Failure, Cancelled */
export async function startNewNetworkHolder(
  engine: Engine,
  id: string,
  network: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  await startContainer(engine, id, signal);
  const { State, NetworkSettings } = await inspectContainer(engine, id);
  firstStartTimeByHolder.set(id, Date.parse(State.StartedAt));
  return NetworkSettings.Networks?.[network]?.IPAddress || undefined;
}

const nodesIn = (rows: readonly ContainerSummary[], topologyId: string): ContainerSummary[] =>
  rows.filter(({ nodeLabels: labels }) => labels?.topology === topologyId);

/**
 * The holder of a topology, if a node that starts now can join the others in its network.
 * @throws Failure if it cannot: a former master would accept writes beside the present one; Cancelled
 */
export async function requireNetworkHolder(
  engine: Engine,
  { topology, name }: TopologyLabels,
  signal?: AbortSignal,
): Promise<ContainerSummary> {
  const rows = await listTopologyContainers(engine, signal);
  const holder = findSharedNetworkContainer(rows, topology);
  if (!holder)
    throw new Failure(
      text('The container {0}, whose network the nodes share, was removed', networkHolderName(name)),
      {
        next: text(
          'The data is still in the volumes of the nodes. Use {0} to rebuild the topology.',
          userActionTitle('startAll'),
        ),
      },
    );
  if ((await findNodesThatLostSharedNetwork(engine, rows, topology)).length > 0)
    throw new Failure(
      text('The nodes of {0} lost their network when container {1} stopped', name, holder.facts.name),
      {
        next: text('Stop all nodes, then use {0}.', userActionTitle('startAll')),
      },
    );
  return holder;
}

/** The ports that a holder publishes. */
export function networkHolderPortsOf({ rawLabels }: ContainerSummary): NetworkHolderPorts {
  const portsInLabel = (label: string): number[] => (rawLabels[label]?.match(/\d+/g) ?? []).map(Number);
  return { data: portsInLabel(LABEL.dataPorts), sentinels: portsInLabel(LABEL.sentinelPorts) };
}

/** Stops a topology's holder if none of its nodes is running, which frees the ports. @throws Failure */
export async function stopIdleNetworkHolder(engine: Engine, topologyId: string): Promise<void> {
  const rows = await listTopologyContainers(engine);
  const holder = findSharedNetworkContainer(rows, topologyId);
  const startTimes = await Promise.all(
    nodesIn(rows, topologyId).map((node) => readRunningSince(engine, node)),
  );
  if (holder && startTimes.every((start) => start === undefined))
    await stopContainer(engine, holder.facts.id);
}

/**
 * Marks the nodes that have lost their shared network as cut off.
 * @param skippedTopologyIds ids of topologies that need no check
 * @throws Failure
 */
export async function markNodesThatLostSharedNetwork(
  engine: Engine,
  rows: readonly ContainerSummary[],
  skippedTopologyIds: ReadonlySet<string>,
): Promise<ContainerSummary[]> {
  const ids = new Set(
    rows.flatMap(({ facts, nodeLabels: labels }) => (facts.sharedNetwork && labels?.topology) ?? []),
  );
  for (const id of skippedTopologyIds) ids.delete(id);
  const disconnectedNodes = (
    await Promise.all([...ids].map((id) => findNodesThatLostSharedNetwork(engine, rows, id)))
  ).flat();
  return rows.map((row) =>
    disconnectedNodes.includes(row)
      ? { ...row, facts: { ...row.facts, disconnectedFromNetwork: row.facts.sharedNetwork?.holderName } }
      : row,
  );
}

/**
 * The nodes that kept running while their holder stopped. They stay in its old namespace, which no port leads to, even
 * after it has started again.
 */
async function findNodesThatLostSharedNetwork(
  engine: Engine,
  rows: readonly ContainerSummary[],
  topologyId: string,
): Promise<ContainerSummary[]> {
  const holder = findSharedNetworkContainer(rows, topologyId);
  const nodes = nodesIn(rows, topologyId).filter(isContainerRunningOrPaused);
  if (nodes.length === 0) return [];
  const firstStart = holder && firstStartTimeByHolder.get(holder.facts.id);
  if (holder && firstStart && (await readRunningSince(engine, holder)) === firstStart) return [];
  // Containers start and stop between these requests, and on Podman even while it makes one list. So a node counts only
  // if it ran both before and after the holder was inspected.
  const startTimes = await Promise.all(nodes.map((node) => readRunningSince(engine, node)));
  const holderStartedAt = (holder && (await readRunningSince(engine, holder))) ?? Number.POSITIVE_INFINITY;
  const hasLostNetwork = await Promise.all(
    nodes.map(
      async (node, i) =>
        (startTimes[i] ?? holderStartedAt) < holderStartedAt &&
        (await readRunningSince(engine, node)) === startTimes[i],
    ),
  );
  return nodes.filter((_, i) => hasLostNetwork[i]);
}

/** In ms on the engine's clock; undefined if the container is not running now, whatever the list says. */
async function readRunningSince(engine: Engine, row: ContainerSummary): Promise<number | undefined> {
  const state = (await inspectContainer(engine, row.facts.id).catch(ignoreNotFound))?.State;
  return state?.Running || state?.Paused ? Date.parse(state.StartedAt) : undefined;
}
