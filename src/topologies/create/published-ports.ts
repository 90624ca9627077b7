/**
 * An engine in a virtual machine forwards each published port some time after its container has started. Our own checks
 * do not notice, because they also reach servers through the engine.
 */

import type { Application } from '../../core/application';
import { runsInContainerOf } from '../../core/docker/networks/own-container';
import { type Published, publishedAt } from '../../core/model/addresses/addresses';
import { Cancelled, Failure, withCause } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { EngineAccess, ServerAccess } from '../../core/monitor/roles';
import { hasBridge, type Target } from '../../core/redis/dial';
import { repliesAt, whyUnproven } from '../../core/redis/published-port';
import { scaled } from '../../core/time-limits';
import { rest } from '../../core/wait';

/** How long the first port may take. Lima looks for new ones every three seconds. ms */
export const FIRST_PORT_MS = 5000;

/** How much longer the others may take, once it is certain that ports are forwarded to this machine. ms */
const OTHER_PORTS_MS = 15_000;

interface Port {
  readonly target: Target;
  readonly place: Published;
  /** Whether its server has only just started. */
  readonly isNew: boolean;
}

/**
 * Waits until every server that responds does so on its published port too. It is no failure if none does: the engine's
 * socket may be all that this machine has of it, which `assertConnectable` reports to those who ask for addresses.
 * @throws Failure if only some ports of a topology of ours answer; Cancelled
 */
export async function waitForPorts(
  monitor: ServerAccess & EngineAccess,
  topologyId: string,
  { signal, step }: OperationContext,
): Promise<void> {
  const engine = await monitor.connect();
  const nodes = monitor.store.get(topologyId)?.nodes ?? [];
  // Docker itself publishes a port before its container starts.
  if (!engine.local || nodes.some(({ container }) => hasBridge(container?.networkId))) return;
  const topology = await monitor.query(topologyId);
  const isOurs = topology.origin === 'created';
  // Other people's servers need not listen where their ports lead.
  const ports = portsOf(monitor, topology).filter(({ isNew }) => isOurs || isNew);
  let silent = await silentAfter(0, ports, signal);
  if (silent.length === 0) return;
  if (
    silent.length === ports.length &&
    (ports.some(({ isNew }) => !isNew) || (await runsInContainerOf(engine)))
  )
    return;

  step(text('Waiting until {0} is ready', topology.name));
  silent = await silentAfter(scaled(FIRST_PORT_MS), silent, signal);
  const open = ports.find((port) => !silent.includes(port));
  if (silent.length === 0 || !isOurs || !open) return;
  // What has answered may be a Redis that is installed on this machine.
  if ((await whyUnproven(open.target, open.place)) !== undefined) return;
  silent = await silentAfter(scaled(OTHER_PORTS_MS), silent, signal);
  if (silent.length === 0) return;
  const addresses = silent.map(({ place }) => place.address).join(', ');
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

/** Like {@link waitForPorts}, after a change that stands either way: a failure is only a notice, and canceling ends the wait. */
export async function settlePorts(
  app: Application,
  topologyId: string,
  operation: OperationContext,
): Promise<void> {
  try {
    await waitForPorts(app.monitor, topologyId, operation);
  } catch (error) {
    if (error instanceof Cancelled) return;
    if (!(error instanceof Failure)) throw error;
    app.notify(withCause(error));
  }
}

function portsOf(monitor: ServerAccess, { engine, nodes }: TopologySnapshot): Port[] {
  return nodes.flatMap(({ id, container, answer }) => {
    const target = monitor.targetTo(id);
    const place = publishedAt(engine, container);
    if (!target || !place || place.onlyOn !== undefined || !('server' in answer)) return [];
    return { target, place, isNew: (answer.server.uptimeSeconds ?? 0) * 1000 < 2 * scaled(FIRST_PORT_MS) };
  });
}

/** Asks until all ports have answered, or the time is over. @returns those that have not */
async function silentAfter(
  withinMs: number,
  ports: readonly Port[],
  signal: AbortSignal,
): Promise<readonly Port[]> {
  let silent = ports;
  for (const end = performance.now() + withinMs; ; await rest(100, signal)) {
    const isLast = performance.now() >= end;
    const replies = await Promise.all(silent.map(({ target, place }) => repliesAt(target, place)));
    silent = silent.filter((_, index) => !replies[index]);
    if (silent.length === 0 || isLast) return silent;
  }
}
