import {
  type ContainerSummary,
  findSharedNetworkContainer,
} from '../../core/docker/containers/container-row';
import { removeContainer } from '../../core/docker/containers/containers';
import { listTopologyContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { engineConnectionProblemOf } from '../../core/docker/engine-errors';
import { listTopologyNetworks, removeNetwork } from '../../core/docker/networks/networks';
import { listActivityVolumes, listTopologyVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { revokeOperationLeases } from '../../core/locks/operation-lease';
import { causeOptionsOf, Failure } from '../../core/model/failure';
import { swarmMachinesOf } from '../../core/model/machines';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { LABEL } from '../../core/stored/labels';
import type { OperationScope } from '../nodes/operation-scope';
import { awaitAllThenThrow, forEachLimit } from '../nodes/wait';

/** The topology was removed, except for its parts on machines of a Swarm that do not respond. */
export class PartialRemovalFailure extends Failure {
  constructor(topologyName: string, machines: readonly string[], cause: unknown) {
    const names = machines.join(', ');
    super(text('{0} was removed, except for its parts on {1}', topologyName, names), {
      ...causeOptionsOf(cause),
      next: text(
        'The rest is removed when {1} responds again, if VS Code is still open. Otherwise, remove {0} again.',
        topologyName,
        names,
      ),
    });
  }
}

/**
 * Removes a topology and everything that belongs to it: containers, volumes with their data, networks. Not cancellable;
 * after a failure, running it again continues where it stopped.
 * @throws PartialRemovalFailure, Failure
 */
export async function removeTopology(
  { monitor, operation }: OperationScope,
  topologyId: string,
): Promise<void> {
  const engine = await monitor.connect();
  const topology = monitor.store.get(topologyId);
  if (topology) assertRemovable(topology);
  try {
    await removeTopologyResources(engine, topologyId, async (name) => {
      await operation.assertLockHeld?.();
      operation.reportStep(text('Removing {0}', name));
    });
  } catch (error) {
    await monitor.relistAfterOperation();
    const { name = '', nodes = [] } = monitor.store.get(topologyId) ?? {};
    const machines = swarmMachinesOf(nodes);
    const hasReachableNode = nodes.some(({ container }) => !container?.isMachineUnreachable);
    if (machines.length === 0 || hasReachableNode || engineConnectionProblemOf(error) === undefined)
      throw error;
    throw new PartialRemovalFailure(name, machines, error);
  }
  await monitor.relistTopologies();
  const remainingTopology = monitor.store.get(topologyId);
  if (remainingTopology && remainingTopology.nodes.length > 0)
    throw new Failure(text('{0} was not removed completely', remainingTopology.name), {
      why: `still listed: ${remainingTopology.nodes.map(({ container }) => container?.name).join(', ')}`,
      remedies: ['retry'],
    });
}

/** Most of a removal is spent waiting for the kernel. */
const MAX_CONCURRENT_REMOVALS = 8;

/**
 * Removes everything labeled with a topology's id: containers, then volumes and networks. Because it looks for labels
 * on the engine, it also cleans up a topology that was only partly created or removed. Objects that are already gone
 * are ignored, and what is on a machine that does not respond comes last.
 * @param beforeContainerRemoval awaited before each container is removed
 * @throws Failure naming what could not be removed
 */
export async function removeTopologyResources(
  engine: Engine,
  topologyId: string,
  beforeContainerRemoval?: (name: string) => Promise<void>,
): Promise<void> {
  const containers = (await listTopologyContainers(engine)).filter(
    (container) => container.rawLabels[LABEL.topology] === topologyId,
  );
  const remove = (rows: readonly ContainerSummary[]) =>
    forEachLimit(rows, MAX_CONCURRENT_REMOVALS, async (container) => {
      await beforeContainerRemoval?.(container.facts.name);
      await removeContainer(engine, container.facts.id);
    });
  const reachable = containers.filter(({ facts }) => !facts.isMachineUnreachable);
  const networkHolder = findSharedNetworkContainer(reachable, topologyId);
  const otherContainers = reachable.filter((container) => container !== networkHolder);
  // With all its ports, the holder takes longest. But Podman does not remove it while others share its network.
  if (networkHolder && engine.standaloneDockerVersion !== undefined)
    await remove([networkHolder, ...otherContainers]);
  else {
    await remove(otherContainers);
    if (networkHolder) await remove([networkHolder]);
  }
  const [volumes, networks] = await Promise.all([listTopologyVolumes(engine), listTopologyNetworks(engine)]);
  const ofThisTopology = <T extends { labels: Readonly<Record<string, string>> }>(rows: readonly T[]) =>
    rows.filter((r) => r.labels[LABEL.topology] === topologyId);
  const unreachable = containers.filter(({ facts }) => facts.isMachineUnreachable);
  await awaitAllThenThrow([
    forEachLimit(unreachable.length > 0 ? [] : ofThisTopology(networks), 1, (network) =>
      removeNetwork(engine, network.id, undefined, network.name),
    ),
    forEachLimit(ofThisTopology(volumes), MAX_CONCURRENT_REMOVALS, (v) => removeVolume(engine, v.name)),
  ]);
  if (unreachable.length > 0) {
    // Fails unless their machine has just come back, with more volumes.
    await remove(unreachable);
    return removeTopologyResources(engine, topologyId, beforeContainerRemoval);
  }
  for (const { name } of await listActivityVolumes(engine, topologyId)) await removeVolume(engine, name);
  await revokeOperationLeases(engine, topologyId);
}

/** @throws Failure if the topology was created elsewhere */
export function assertRemovable({ origin, name }: TopologySnapshot): void {
  if (origin === 'discovered')
    throw new Failure(text('{0} was created elsewhere, so it cannot be removed here', name), {
      next: text('Remove its containers with the tool that created them.'),
    });
}
