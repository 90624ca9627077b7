import { discoveredCapabilities } from '../../core/model/capabilities';
import { Failure } from '../../core/model/failure';
import type { Login } from '../../core/model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hasContainer, requireContainer } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { findPasswordRefusingSentinels } from '../../topologies/failover/find-sentinels';
import type { OperationScope, TopologyOperationScope } from '../../topologies/nodes/operation-scope';
import { rethrowAsFailure } from '../../topologies/nodes/server-errors';

/**
 * Tries a login on discovered servers and remembers it for those that accept it.
 * @throws Failure naming the first server that rejects it
 */
export async function tryAndSaveLogin(
  { monitor, operation }: OperationScope<EngineMonitor>,
  nodeIds: readonly string[],
  login: Login,
): Promise<void> {
  await monitor.connect();
  const nodes = nodeIds.map((id) => {
    const listedNode = monitor.store.findNode(id);
    if (!listedNode) throw new Failure(text('Node {0} no longer exists.', id));
    return listedNode.node;
  });
  for (const node of nodes) {
    const { name } = node;
    const isSameServer = (n: NodeSnapshot) =>
      n.container?.id === requireContainer(node).id && n.port === node.port;
    operation.reportStep(text('Trying the password on {0}', name));
    monitor.discovery.tryLogin(node, login);
    monitor.resetConnection(node);
    // Once a server reveals what it belongs to, it may have moved to another topology.
    const topology = monitor.store.topologies.find((t) => t.nodes.some(isSameServer));
    const refreshedTopology = topology && (await monitor.queryNodes(topology.id));
    const pollResult = refreshedTopology?.nodes.find(isSameServer)?.pollResult;
    if (pollResult?.kind === 'unreachable' && pollResult.reason === 'auth') {
      monitor.discovery.discardLogin(node);
      monitor.resetConnection(node);
      throw new Failure(text('{0} rejected this password', name), {
        why: pollResult.cause,
        remedies: ['enterPassword'],
      });
    }
    await monitor.discovery.saveLogin(node);
  }
}

/**
 * Logs in to the locked servers of a topology, and then to those that turn out to belong to it. Other servers on the
 * engine never see the password.
 * @returns the topology that they form, which may have another id and name; servers that reject the login stay locked
 * @throws Failure if all reject it
 */
export async function logInToTopology(
  { monitor, topology, operation }: TopologyOperationScope<EngineMonitor>,
  login: Login,
): Promise<TopologySnapshot> {
  const serverKeyOf = ({ container, port }: NodeSnapshot): string => `${container?.id}:${port}`;
  const triedKeys = new Set<string>();
  const rejections: Failure[] = [];
  let currentTopology = topology;
  const isLocked = (node: NodeSnapshot): boolean =>
    discoveredCapabilities(node, currentTopology).includes('locked');
  const isLockedAndUntried = (node: NodeSnapshot): boolean =>
    !triedKeys.has(serverKeyOf(node)) && isLocked(node);
  const findSentinelsWithoutLogin = (): Promise<NodeSnapshot[]> =>
    findPasswordRefusingSentinels(monitor, currentTopology).catch(
      rethrowAsFailure(text('{0} could not be checked', currentTopology.name)),
    );
  const findNextLocked = async (): Promise<NodeSnapshot | undefined> =>
    currentTopology.nodes.find(isLockedAndUntried) ??
    (await findSentinelsWithoutLogin()).find(isLockedAndUntried);
  const anchorNode = topology.nodes.find(hasContainer);
  if (!anchorNode || topology.origin !== 'discovered') return topology;
  for (let node = await findNextLocked(); node; node = await findNextLocked()) {
    triedKeys.add(serverKeyOf(node));
    await tryAndSaveLogin({ monitor, operation }, [node.id], login).catch((error: unknown) => {
      if (!(error instanceof Failure && error.remedies.includes('enterPassword'))) throw error;
      rejections.push(error);
    });
    await monitor.relistTopologies();
    const regroupedTopology = monitor.store.topologies.find(({ nodes }) =>
      nodes.map(serverKeyOf).includes(serverKeyOf(anchorNode)),
    );
    currentTopology =
      (regroupedTopology && (await monitor.queryNodes(regroupedTopology.id))) ?? currentTopology;
  }
  if (topology.nodes.some(isLocked) && rejections.length === triedKeys.size) throw rejections[0];
  return currentTopology;
}
