import { discoveredCapabilities } from '../../core/model/capabilities';
import { Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { Login } from '../../core/model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { containerOf, hasContainer } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { lockedSentinels } from '../../topologies/failover/find-sentinels';
import { failWith } from '../../topologies/nodes/node-handle';

/**
 * Tries a login on discovered servers and remembers it for those that accept it.
 * @throws Failure naming the first server that rejects it
 */
export async function enterPassword(
  monitor: EngineMonitor,
  nodeIds: readonly string[],
  login: Login,
  operation: OperationContext,
): Promise<void> {
  await monitor.connect();
  const nodes = nodeIds.map((id) => {
    const found = monitor.store.findNode(id);
    if (!found) throw new Failure(text('Node {0} no longer exists.', id));
    return found.node;
  });
  for (const node of nodes) {
    const { name } = node;
    const isIt = (n: NodeSnapshot) => n.container?.id === containerOf(node).id && n.port === node.port;
    operation.step(text('Trying the password on {0}', name));
    monitor.discovery.tryLogin(node, login);
    monitor.reopen(node);
    // Once a server reveals what it belongs to, it may have moved to another topology.
    const topology = monitor.store.topologies.find((t) => t.nodes.some(isIt));
    const asked = topology && (await monitor.askAll(topology.id));
    const answer = asked?.nodes.find(isIt)?.answer;
    if (answer?.kind === 'unreachable' && answer.reason === 'auth') {
      monitor.discovery.discardLogin(node);
      monitor.reopen(node);
      throw new Failure(text('{0} rejected this password', name), {
        why: answer.cause,
        remedies: ['enterPassword'],
      });
    }
    await monitor.discovery.keepLogin(node);
  }
}

/**
 * Logs in to the locked servers of a topology, and then to those that turn out to belong to it. Other servers on the
 * engine never see the password.
 * @returns the topology that they form, which may have another id and name; servers that reject the login stay locked
 * @throws Failure if all reject it
 */
export async function unlockTopology(
  monitor: EngineMonitor,
  topology: TopologySnapshot,
  login: Login,
  operation: OperationContext,
): Promise<TopologySnapshot> {
  const serverOf = ({ container, port }: NodeSnapshot): string => `${container?.id}:${port}`;
  const tried = new Set<string>();
  const rejections: Failure[] = [];
  let current = topology;
  const isLocked = (node: NodeSnapshot): boolean => discoveredCapabilities(node, current).includes('locked');
  const isNext = (node: NodeSnapshot): boolean => !tried.has(serverOf(node)) && isLocked(node);
  const unplaced = (): Promise<NodeSnapshot[]> =>
    lockedSentinels(monitor, current).catch(failWith(text('{0} could not be checked', current.name)));
  const nextLocked = async (): Promise<NodeSnapshot | undefined> =>
    current.nodes.find(isNext) ?? (await unplaced()).find(isNext);
  const first = topology.nodes.find(hasContainer);
  if (!first || topology.origin !== 'discovered') return topology;
  for (let node = await nextLocked(); node; node = await nextLocked()) {
    tried.add(serverOf(node));
    await enterPassword(monitor, [node.id], login, operation).catch((error: unknown) => {
      if (!(error instanceof Failure && error.remedies.includes('enterPassword'))) throw error;
      rejections.push(error);
    });
    await monitor.relist();
    const home = monitor.store.topologies.find(({ nodes }) => nodes.map(serverOf).includes(serverOf(first)));
    current = (home && (await monitor.askAll(home.id))) ?? current;
  }
  if (topology.nodes.some(isLocked) && rejections.length === tried.size) throw rejections[0];
  return current;
}
