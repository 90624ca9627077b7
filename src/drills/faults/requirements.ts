import { isLoopback } from '../../core/model/addresses/addresses';
import { containerCapabilities } from '../../core/model/container-capabilities';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { NodeDataSafetyFacts } from './fault-kind';

// Why a node cannot have a fault, for the reasons that several faults share.
/** Containers of the built-in engine are ordinary processes that use the machine's own network. */
export const isOnBuiltInEngine = ({ container }: NodeSnapshot): boolean =>
  isLoopback(container?.sharedNetwork?.ip ?? container?.ip ?? '');

export const refuseUnlessMaster = (node: NodeSnapshot): Text | undefined =>
  observedRole(node) === 'master' ? undefined : text('this fault can only be applied to a master');

export const refuseUnlessCanRunScripts = (node: NodeSnapshot): Text | undefined =>
  observedRole(node) === 'master' || observedRole(node) === 'replica'
    ? undefined
    : text('this fault needs a script, and sentinels cannot run scripts');

/** Only the containers created here have a fixed address. Others might come back with one that no other node knows. */
export function checkHasStaticAddress(
  node: NodeSnapshot,
  { origin }: Pick<TopologySnapshot, 'origin'>,
): Text | undefined {
  if (isOnBuiltInEngine(node)) return text('the built-in engine cannot disconnect it from the network');
  return origin === 'created'
    ? undefined
    : text(
        'the node was not created by this extension, so it might get a different address when it is reconnected to the network',
      );
}

export const refuseIfOnlyCopy = ({ persistence, hasOnlyCopy }: NodeDataSafetyFacts): Text | undefined =>
  persistence !== 'aof' && hasOnlyCopy
    ? text('no connected replica has a copy of the node’s data, so any unsaved data would be lost')
    : undefined;

/** The other nodes on the same machine of a Swarm that are running. */
export function runningNodesOnSameMachine(
  { id, container: nodeContainer }: NodeSnapshot,
  nodes: readonly NodeSnapshot[],
): NodeSnapshot[] {
  const machine = nodeContainer?.machine;
  if (machine === undefined) return [];
  return nodes.filter(
    (other) =>
      other.id !== id &&
      other.container?.machine === machine &&
      containerCapabilities(other).includes('pausable'),
  );
}
