/**
 * An engine in a virtual machine forwards each published port some time after its container has started. Our own checks
 * do not notice, because they also reach servers through the engine.
 */

import type { Application } from '../../core/application';
import { isThisProcessInContainerOf } from '../../core/docker/networks/runs-in-container';
import { findPublishedAddress, type PublishedAddress } from '../../core/model/addresses/addresses';
import { Cancelled, describeWithCause, Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { EngineAccess, RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { hasLocalBridgeInterface, type ServerTarget } from '../../core/redis/dial';
import { scaleTimeout } from '../../core/time-limits';
import { cancelableDelay } from '../../core/wait';
import type { OperationScope } from '../nodes/operation-scope';
import { serverRepliesAt, whyAddressIsUnverified } from './published-port';

/** How long the first port may take. Lima checks for new ports every three seconds. */
export const FIRST_PORT_TIMEOUT_MS = 5000;

/** How much longer the other ports may take, once it is certain that ports are forwarded to this machine. */
const OTHER_PORTS_TIMEOUT_MS = 15_000;

interface PublishedPortProbe {
  readonly target: ServerTarget;
  readonly publishedAddress: PublishedAddress;
  /** Whether its server has only just started. */
  readonly hasJustStarted: boolean;
}

/**
 * Waits until every server that responds does so on its published port too. It is no failure if none does: the engine's
 * socket may be all that this machine has of it, which `assertReachableFromThisMachine` reports to those who ask for addresses.
 * @throws Failure if only some ports of a topology of ours answer; Cancelled
 */
export async function waitForPublishedPorts(
  { monitor, operation: { signal, reportStep: step } }: OperationScope<RedisServerAccess & EngineAccess>,
  topologyId: string,
): Promise<void> {
  const engine = await monitor.connect();
  const nodes = monitor.store.get(topologyId)?.nodes ?? [];
  // Docker itself publishes a port before its container starts.
  if (!engine.isLocal || nodes.some(({ container }) => hasLocalBridgeInterface(container?.networkId))) return;
  const topology = await monitor.queryNodesOrThrow(topologyId);
  const isCreatedByUs = topology.origin === 'created';
  // Other people's servers need not listen where their ports lead.
  const ports = publishedPortProbes(monitor, topology).filter(
    ({ hasJustStarted }) => isCreatedByUs || hasJustStarted,
  );
  let unresponsivePorts = await pollUnresponsivePorts(0, ports, signal);
  if (unresponsivePorts.length === 0) return;
  if (
    unresponsivePorts.length === ports.length &&
    (ports.some(({ hasJustStarted }) => !hasJustStarted) || (await isThisProcessInContainerOf(engine)))
  )
    return;

  step(text('Waiting until {0} is ready', topology.name));
  unresponsivePorts = await pollUnresponsivePorts(
    scaleTimeout(FIRST_PORT_TIMEOUT_MS),
    unresponsivePorts,
    signal,
  );
  const answeringPort = ports.find((port) => !unresponsivePorts.includes(port));
  if (unresponsivePorts.length === 0 || !isCreatedByUs || !answeringPort) return;
  // The server that has answered may be a Redis that is installed on this machine.
  if ((await whyAddressIsUnverified(answeringPort.target, answeringPort.publishedAddress)) !== undefined)
    return;
  unresponsivePorts = await pollUnresponsivePorts(
    scaleTimeout(OTHER_PORTS_TIMEOUT_MS),
    unresponsivePorts,
    signal,
  );
  if (unresponsivePorts.length === 0) return;
  const addresses = unresponsivePorts.map(({ publishedAddress: published }) => published.address).join(', ');
  throw new Failure(
    text(
      '{0} is running, but some of its addresses cannot be reached from this machine: {1}',
      topology.name,
      addresses,
    ),
    {
      next: text('Check whether another program uses these ports, then restart their nodes.'),
    },
  );
}

/** Like {@link waitForPublishedPorts}, after a change that stands either way: a failure is only a notice, and canceling ends the wait. */
export async function waitForPublishedPortsOrNotify(
  app: Application,
  topologyId: string,
  operation: OperationContext,
): Promise<void> {
  try {
    await waitForPublishedPorts({ monitor: app.monitor, operation }, topologyId);
  } catch (error) {
    if (error instanceof Cancelled) return;
    if (!(error instanceof Failure)) throw error;
    app.notify(describeWithCause(error));
  }
}

function publishedPortProbes(
  monitor: RedisServerAccess,
  { engineId: engine, nodes }: TopologySnapshot,
): PublishedPortProbe[] {
  return nodes.flatMap(({ id, container, pollResult }) => {
    const target = monitor.targetTo(id);
    const published = findPublishedAddress(engine, container);
    if (!target || !published || published.onlyOnMachine !== undefined || !('server' in pollResult))
      return [];
    return {
      target,
      publishedAddress: published,
      hasJustStarted: (pollResult.server.uptimeSeconds ?? 0) * 1000 < 2 * scaleTimeout(FIRST_PORT_TIMEOUT_MS),
    };
  });
}

/** Polls until all ports have answered, or the time is up. @returns the ports that have not answered */
async function pollUnresponsivePorts(
  timeoutMs: number,
  ports: readonly PublishedPortProbe[],
  signal: AbortSignal,
): Promise<readonly PublishedPortProbe[]> {
  let unresponsivePorts = ports;
  for (const deadline = performance.now() + timeoutMs; ; await cancelableDelay(100, signal)) {
    const isLastAttempt = performance.now() >= deadline;
    const replies = await Promise.all(
      unresponsivePorts.map(({ target, publishedAddress: published }) => serverRepliesAt(target, published)),
    );
    unresponsivePorts = unresponsivePorts.filter((_, index) => !replies[index]);
    if (unresponsivePorts.length === 0 || isLastAttempt) return unresponsivePorts;
  }
}
