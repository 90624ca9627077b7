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
import type { Work } from '../nodes/task';
import { serverRepliesAt, whyAddressIsUnverified } from './published-port';

/** How long the first port may take. Lima checks for new ports every three seconds. */
export const FIRST_PORT_TIMEOUT_MS = 5000;

/** How much longer the other ports may take, once it is certain that ports are forwarded to this machine. */
const OTHER_PORTS_TIMEOUT_MS = 15_000;

interface PublishedPortProbe {
  readonly target: ServerTarget;
  readonly published: PublishedAddress;
  /** Whether its server has only just started. */
  readonly hasJustStarted: boolean;
}

/**
 * Waits until every server that responds does so on its published port too. It is no failure if none does: the engine's
 * socket may be all that this machine has of it, which `assertReachableFromThisMachine` reports to those who ask for addresses.
 * @throws Failure if only some ports of a topology of ours answer; Cancelled
 */
export async function waitForPublishedPorts(
  { monitor, operation: { signal, step } }: Work<RedisServerAccess & EngineAccess>,
  topologyId: string,
): Promise<void> {
  const engine = await monitor.connect();
  const nodes = monitor.store.get(topologyId)?.nodes ?? [];
  // Docker itself publishes a port before its container starts.
  if (!engine.local || nodes.some(({ container }) => hasLocalBridgeInterface(container?.networkId))) return;
  const topology = await monitor.query(topologyId);
  const isCreatedByUs = topology.origin === 'created';
  // Other people's servers need not listen where their ports lead.
  const ports = publishedPortProbes(monitor, topology).filter(
    ({ hasJustStarted }) => isCreatedByUs || hasJustStarted,
  );
  let silentPorts = await pollSilentPorts(0, ports, signal);
  if (silentPorts.length === 0) return;
  if (
    silentPorts.length === ports.length &&
    (ports.some(({ hasJustStarted }) => !hasJustStarted) || (await isThisProcessInContainerOf(engine)))
  )
    return;

  step(text('Waiting until {0} is ready', topology.name));
  silentPorts = await pollSilentPorts(scaleTimeout(FIRST_PORT_TIMEOUT_MS), silentPorts, signal);
  const answeringPort = ports.find((port) => !silentPorts.includes(port));
  if (silentPorts.length === 0 || !isCreatedByUs || !answeringPort) return;
  // The server that has answered may be a Redis that is installed on this machine.
  if ((await whyAddressIsUnverified(answeringPort.target, answeringPort.published)) !== undefined) return;
  silentPorts = await pollSilentPorts(scaleTimeout(OTHER_PORTS_TIMEOUT_MS), silentPorts, signal);
  if (silentPorts.length === 0) return;
  const addresses = silentPorts.map(({ published }) => published.address).join(', ');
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
  { engine, nodes }: TopologySnapshot,
): PublishedPortProbe[] {
  return nodes.flatMap(({ id, container, answer }) => {
    const target = monitor.targetTo(id);
    const published = findPublishedAddress(engine, container);
    if (!target || !published || published.onlyOn !== undefined || !('server' in answer)) return [];
    return {
      target,
      published,
      hasJustStarted: (answer.server.uptimeSeconds ?? 0) * 1000 < 2 * scaleTimeout(FIRST_PORT_TIMEOUT_MS),
    };
  });
}

/** Polls until all ports have answered, or the time is up. @returns the ports that have not answered */
async function pollSilentPorts(
  timeoutMs: number,
  ports: readonly PublishedPortProbe[],
  signal: AbortSignal,
): Promise<readonly PublishedPortProbe[]> {
  let silentPorts = ports;
  for (const deadline = performance.now() + timeoutMs; ; await cancelableDelay(100, signal)) {
    const isLastAttempt = performance.now() >= deadline;
    const replies = await Promise.all(
      silentPorts.map(({ target, published }) => serverRepliesAt(target, published)),
    );
    silentPorts = silentPorts.filter((_, index) => !replies[index]);
    if (silentPorts.length === 0 || isLastAttempt) return silentPorts;
  }
}
