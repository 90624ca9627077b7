import { originalNameOfReplacedContainer } from '../docker/containers/container-row';
import type { EngineEvent } from '../docker/events';
import type { NodeSnapshot } from '../model/snapshot';
import type { TopologyStore } from '../monitor/store';

interface NodeOfTopology {
  readonly topologyId: string;
  readonly node: NodeSnapshot;
}

/** Finds the nodes that an event of the engine is about. */
export class EngineEventNodeResolver {
  /** The nodes in the containers that the engine has reported on, by container id, until they are removed. */
  readonly #nodesByContainer = new Map<string, readonly NodeOfTopology[]>();

  constructor(private readonly store: Pick<TopologyStore, 'topologies'>) {}

  /** When several containers are removed, the listing after the first event may already lack the others. */
  nodesOf(event: EngineEvent): readonly NodeOfTopology[] {
    const { action, containerId } = event;
    const listedNodes = this.#findListedNodes(event);
    if (action !== 'destroy') {
      if (listedNodes.length > 0) this.#nodesByContainer.set(containerId, listedNodes);
      return listedNodes;
    }
    const rememberedNodes = this.#nodesByContainer.get(containerId) ?? [];
    this.#nodesByContainer.delete(containerId);
    return listedNodes.length > 0 ? listedNodes : rememberedNodes;
  }

  /** The listed nodes that an event concerns. If a container runs several servers, each may belong to a different topology. */
  #findListedNodes({ containerId, containerName, topology: id, node: name }: EngineEvent): NodeOfTopology[] {
    const topologies = this.store.topologies.filter((topology) => topology.state !== 'creating');
    return topologies.flatMap((topology) => {
      // A replacement container has the same name as the original. A container that merely uses an image made from a
      // node has only its labels.
      const isReplacedByEventContainer = ({ container }: NodeSnapshot) =>
        container &&
        containerName === (originalNameOfReplacedContainer(container.name, container.id) ?? container.name);
      const isAffected = (n: NodeSnapshot) =>
        n.container?.id === containerId ||
        (topology.id === id && n.name === name && isReplacedByEventContainer(n));
      return topology.nodes.filter(isAffected).map((node) => ({ topologyId: topology.id, node }));
    });
  }
}
