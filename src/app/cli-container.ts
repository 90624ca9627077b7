import type { Engine } from '../docker/engine';
import { type HelperContainer, holdContainer } from '../docker/helper-container';
import { startRelay } from '../docker/loopback-relay';
import { isLoopback } from '../domain/addresses';
import { HOST_NAME } from '../domain/connection-code/connection-info';
import { DATA_DIR } from '../domain/create/plan-topology';
import type { NodeSnapshot, TopologySnapshot } from '../domain/snapshot';
import { containerOf, selfPeer } from '../domain/topology';
import { SERVER_UID } from '../operations/create/inspect-image';

/** The container in which redis-cli runs. It is released when redis-cli has ended. */
export type CliContainer = Pick<HelperContainer, 'id' | 'release'>;

/** Common commands that are never redirected. Servers accept DEBUG and MODULE only from their own container. */
const ABOUT_THE_NODE = /^(acl|client|cluster|config|dbsize|debug|info|module|ping|role|shutdown)$/i;

/**
 * Finds a container from which redis-cli can follow a node's redirections. That is the node's own, unless they lead to
 * 127.0.0.1 and its image cannot run the relay. Then it is a temporary one in the network of the engine's host, where
 * the ports are published, with the node's volume for its password and certificate.
 * @param args those of redis-cli
 * @throws Failure, Cancelled
 */
export async function cliContainerOf(
  engine: Engine,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  args: readonly string[],
  signal: AbortSignal,
): Promise<CliContainer> {
  const { id, image, ip, volumeName, cutOffFrom, publishedOn = HOST_NAME } = containerOf(node);
  const own: CliContainer = { id, release: async () => {} };
  const isMisled =
    topology.origin === 'created' &&
    topology.nodes.some((one) => selfPeer(one)?.hostname === HOST_NAME) &&
    !isLoopback(ip ?? '');
  const command = args.find((word) => !/^(-|\d+$)/.test(word)) ?? '';
  if (!isMisled || ABOUT_THE_NODE.test(command) || (await startRelay(engine, id, signal))) return own;
  const isPublished = cutOffFrom === undefined && [HOST_NAME, '0.0.0.0', ''].includes(publishedOn);
  if (!isPublished || volumeName === undefined) return own;
  const volume = { name: volumeName, target: DATA_DIR, readOnly: false };
  const options = { image, script: 'cat >/dev/null', volume, user: String(SERVER_UID), hostNetwork: true };
  return holdContainer(engine, options, undefined, signal);
}
