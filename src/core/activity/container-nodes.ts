import { nameBefore } from '../docker/containers/container-row';
import type { EngineEvent } from '../docker/events';
import type { NodeSnapshot } from '../model/snapshot';
import type { Store } from '../monitor/store';

interface NodeOfTopology {
  readonly topologyId: string;
  readonly node: NodeSnapshot;
}

/** Finds the nodes that an event of the engine is about. */
export class ContainerNodes {
  /** The nodes in the containers that the engine has reported on, by container id, until they are removed. */
  readonly #inContainers = new Map<string, readonly NodeOfTopology[]>();

  constructor(private readonly store: Pick<Store, 'topologies'>) {}

  /** When several containers are removed, the listing after the first event may already lack the others. */
  nodesOf(event: EngineEvent): readonly NodeOfTopology[] {
    const { action, containerId } = event;
    const listed = this.#nodesIn(event);
    if (action !== 'destroy') {
      if (listed.length > 0) this.#inContainers.set(containerId, listed);
      return listed;
    }
    const earlier = this.#inContainers.get(containerId) ?? [];
    this.#inContainers.delete(containerId);
    return listed.length > 0 ? listed : earlier;
  }

  /** The listed nodes that an event concerns. If a container runs several servers, each may belong to a different topology. */
  #nodesIn({ containerId, containerName, topology: id, node: name }: EngineEvent): NodeOfTopology[] {
    const known = this.store.topologies.filter((topology) => topology.state !== 'creating');
    return known.flatMap((topology) => {
      // A replacement container has the same name as the original. A container that merely uses an image made from a
      // node has only its labels.
      const succeeds = ({ container }: NodeSnapshot) =>
        container && containerName === (nameBefore(container.name, container.id) ?? container.name);
      const isIt = (n: NodeSnapshot) =>
        n.container?.id === containerId || (topology.id === id && n.name === name && succeeds(n));
      return topology.nodes.filter(isIt).map((node) => ({ topologyId: topology.id, node }));
    });
  }
}
