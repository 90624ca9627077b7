/**
 * In a Sentinel topology for clients on the host, one container holds a network namespace and publishes all ports, and
 * the nodes join it. It is not a node itself, so that any node can be killed. A cluster can announce 127.0.0.1 without a
 * shared namespace, so it has none: its nodes can then be disconnected singly, and their number is not limited by ports.
 */
import { randomUUID } from 'node:crypto';
import { HOLDER_SCRIPT, type SharedPorts } from '../../model/config/shared-network';
import { Failure } from '../../model/failure';
import { networkHolderName } from '../../model/spec';
import { text } from '../../model/text';
import { userAction } from '../../model/user-actions';
import { LABEL, type TopologyLabels, writeTopologyLabels } from '../../stored/labels';
import { type ContainerRow, findNetworkHolder, isRunningOrPaused } from '../containers/container-row';
import { createContainer, inspectContainer, startContainer, stopContainer } from '../containers/containers';
import { listTopologyContainers } from '../containers/list-containers';
import type { Engine } from '../engine';
import { ignoreNotFound } from '../engine-errors';

interface HolderOptions {
  readonly topology: TopologyLabels;
  readonly image: string;
  readonly network: string;
  readonly ports: SharedPorts;
  readonly publishOn: string;
}

/** Creates the container whose network the nodes will share, without starting it. @returns its id @throws Failure, Cancelled */
export async function createNetworkHolder(
  engine: Engine,
  { topology, image, network, ports, publishOn }: HolderOptions,
  signal: AbortSignal,
): Promise<string> {
  const options = {
    name: networkHolderName(topology.name),
    image,
    entrypoint: ['sh', '-c', HOLDER_SCRIPT],
    command: [],
    labels: {
      ...writeTopologyLabels(topology),
      [LABEL.held]: randomUUID(),
      [LABEL.dataPorts]: ports.data.join(','),
      [LABEL.sentinelPorts]: ports.sentinels.join(','),
    },
    network: { name: network, aliases: [] },
    publish: [...ports.data, ...ports.sentinels].map((port) => ({ port, hostIp: publishOn })),
  };
  return createContainer(engine, options, signal);
}

/** When the holders that this process has created were first started, by their ids. ms on the engine's clock */
const firstStarts = new Map<string, number>();

/** Starts a holder that has never run, before any of its nodes. @returns its address @throws Failure, Cancelled */
export async function startNewNetworkHolder(
  engine: Engine,
  id: string,
  network: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  await startContainer(engine, id, signal);
  const { State, NetworkSettings } = await inspectContainer(engine, id);
  firstStarts.set(id, Date.parse(State.StartedAt));
  return NetworkSettings.Networks?.[network]?.IPAddress || undefined;
}

const nodesIn = (rows: readonly ContainerRow[], topologyId: string): ContainerRow[] =>
  rows.filter(({ labels }) => labels?.topology === topologyId);

/**
 * The holder of a topology, if a node that starts now can join the others in its network.
 * @throws Failure if it cannot: a former master would accept writes beside the present one; Cancelled
 */
export async function requireNetworkHolder(
  engine: Engine,
  { topology, name }: TopologyLabels,
  signal?: AbortSignal,
): Promise<ContainerRow> {
  const rows = await listTopologyContainers(engine, signal);
  const holder = findNetworkHolder(rows, topology);
  if (!holder)
    throw new Failure(
      text('The container {0}, whose network the nodes share, was removed', networkHolderName(name)),
      {
        next: text(
          'The data is still in the volumes of the nodes. Use {0} to rebuild the topology.',
          userAction('startAll'),
        ),
      },
    );
  if ((await findStrandedNodes(engine, rows, topology)).length > 0)
    throw new Failure(
      text('The nodes of {0} lost their network when container {1} stopped', name, holder.facts.name),
      {
        next: text('Stop all nodes, then use {0}.', userAction('startAll')),
      },
    );
  return holder;
}

/** The ports that a holder publishes. */
export function holderPortsOf({ rawLabels }: ContainerRow): SharedPorts {
  const portsInLabel = (label: string): number[] => (rawLabels[label]?.match(/\d+/g) ?? []).map(Number);
  return { data: portsInLabel(LABEL.dataPorts), sentinels: portsInLabel(LABEL.sentinelPorts) };
}

/** Stops a topology's holder if none of its nodes is running, which frees the ports. @throws Failure */
export async function stopIdleNetworkHolder(engine: Engine, topologyId: string): Promise<void> {
  const rows = await listTopologyContainers(engine);
  const holder = findNetworkHolder(rows, topologyId);
  const starts = await Promise.all(nodesIn(rows, topologyId).map((node) => runningSince(engine, node)));
  if (holder && starts.every((start) => start === undefined)) await stopContainer(engine, holder.facts.id);
}

/**
 * Marks the nodes that have lost their shared network as cut off.
 * @param skipped ids of topologies that need no check
 * @throws Failure
 */
export async function markStrandedNodes(
  engine: Engine,
  rows: readonly ContainerRow[],
  skipped: ReadonlySet<string>,
): Promise<ContainerRow[]> {
  const ids = new Set(rows.flatMap(({ facts, labels }) => (facts.sharedNetwork && labels?.topology) ?? []));
  for (const id of skipped) ids.delete(id);
  const stranded = (await Promise.all([...ids].map((id) => findStrandedNodes(engine, rows, id)))).flat();
  return rows.map((row) =>
    stranded.includes(row)
      ? { ...row, facts: { ...row.facts, cutOffFrom: row.facts.sharedNetwork?.holder } }
      : row,
  );
}

/**
 * The nodes that kept running while their holder stopped. They stay in its old namespace, which no port leads to, even
 * after it has started again.
 */
async function findStrandedNodes(
  engine: Engine,
  rows: readonly ContainerRow[],
  topologyId: string,
): Promise<ContainerRow[]> {
  const holder = findNetworkHolder(rows, topologyId);
  const nodes = nodesIn(rows, topologyId).filter(isRunningOrPaused);
  if (nodes.length === 0) return [];
  const firstStart = holder && firstStarts.get(holder.facts.id);
  if (holder && firstStart && (await runningSince(engine, holder)) === firstStart) return [];
  // Containers start and stop between these requests, and on Podman even while it makes one list. So a node counts only
  // if it ran both before and after the holder was inspected.
  const starts = await Promise.all(nodes.map((node) => runningSince(engine, node)));
  const holderStartedAt = (holder && (await runningSince(engine, holder))) ?? Number.POSITIVE_INFINITY;
  const stranded = await Promise.all(
    nodes.map(
      async (node, i) =>
        (starts[i] ?? holderStartedAt) < holderStartedAt && (await runningSince(engine, node)) === starts[i],
    ),
  );
  return nodes.filter((_, i) => stranded[i]);
}

/** In ms on the engine's clock; undefined if the container is not running now, whatever the list says. */
async function runningSince(engine: Engine, row: ContainerRow): Promise<number | undefined> {
  const state = (await inspectContainer(engine, row.facts.id).catch(ignoreNotFound))?.State;
  return state?.Running || state?.Paused ? Date.parse(state.StartedAt) : undefined;
}
