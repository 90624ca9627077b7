import type Dockerode from 'dockerode';
import { Failure, ignoreErrors, withAdvice } from '../../model/failure';
import { type Text, text } from '../../model/text';
import { userActionTitle } from '../../model/user-actions';
import { LABEL } from '../../stored/labels';
import { type Engine, requestEngine } from '../engine';
import { isContainerVanishedError, isNotFoundError, RESERVED_PORT_ERROR } from '../engine-errors';
import { requestContainerList } from './list-containers';

/** How many containers to inspect at a time. */
const MAX_CONCURRENT_INSPECTS = 8;

interface PortInUse {
  readonly port: number;
  readonly container: Dockerode.ContainerInfo;
}

const isUp = ({ State }: Dockerode.ContainerInfo): boolean => State === 'running' || State === 'paused';

/**
 * The host ports published by any of the engine's containers, and then those of stopped ones, which will need them again.
 * @throws Failure, Cancelled.
 */
export function listPortsInUse(engine: Engine, signal?: AbortSignal): Promise<PortInUse[]> {
  const what = text('The ports in use on "{0}" could not be determined', engine.name);
  const send = async (abortSignal: AbortSignal): Promise<PortInUse[]> => {
    const containers = await requestContainerList(engine, { abortSignal });
    const portsInUse = containers.flatMap((container) =>
      (container.Ports ?? []).map(({ PublicPort: port }) => ({ port, container })),
    );
    // The list includes ports of running containers only. Inspecting one that is starting waits for the start, so those
    // that cannot have ports, such as the guard of this very run, are left out.
    const stopped = containers.filter((one) => !isUp(one) && one.HostConfig?.NetworkMode !== 'none');
    const configuredPortsOf = async (container: Dockerode.ContainerInfo): Promise<PortInUse[]> =>
      (await readConfiguredPorts(engine, container.Id, abortSignal)).map((port) => ({ port, container }));
    for (let start = 0; start < stopped.length; start += MAX_CONCURRENT_INSPECTS)
      portsInUse.push(
        ...(
          await Promise.all(stopped.slice(start, start + MAX_CONCURRENT_INSPECTS).map(configuredPortsOf))
        ).flat(),
      );
    return portsInUse.filter(({ port }) => port > 0);
  };
  return requestEngine(engine, what, send, { signal });
}

async function readConfiguredPorts(engine: Engine, id: string, abortSignal: AbortSignal): Promise<number[]> {
  const inspected = engine.docker.getContainer(id).inspect({ abortSignal });
  // The container may have been removed after it was listed.
  const info = await inspected.catch(ignoreErrors(isNotFoundError, isContainerVanishedError));
  const bindings: Partial<Dockerode.PortMap> = info?.HostConfig.PortBindings ?? {};
  return Object.values(bindings).flatMap((hosts) => (hosts ?? []).map(({ HostPort }) => Number(HostPort)));
}

function describePortInUse({ port, container: { Labels, Names, Id } }: PortInUse): Text {
  const topology = Labels?.[LABEL.name];
  return topology
    ? text('Port {0} belongs to the topology {1}.', String(port), topology)
    : text('Port {0} belongs to the container {1}.', String(port), Names?.[0]?.replace(/^\//, '') ?? Id);
}

/** Names the topology or container that has one of these ports; undefined if none has. @throws Failure */
export async function describePortOwner(engine: Engine, ports: readonly number[]): Promise<Text | undefined> {
  const portInUse = (await listPortsInUse(engine)).find(({ port }) => ports.includes(port));
  return portInUse && describePortInUse(portInUse);
}

/** Docker and Podman on Linux and macOS, and then the wording of Windows. */
const PORT_IN_USE_ERROR =
  /port is already allocated|address already in use|only one usage of each socket address/i;

/** The host's port is the first one in each engine's message: `127.0.0.1:7007`, `[::]:7007`, ` :7007`, or as pasta puts it. */
const HOST_PORT_IN_ERROR = /(?:(?:(?:\d+\.){3}\d+|[\]*])[:/]| :|bind port )(\d+)/;

/** A container did not start, because one of its ports is not available. The advice depends on who chooses the ports. */
class PortFailure extends Failure {
  constructor(
    what: Text,
    options: ConstructorParameters<typeof Failure>[1],
    readonly adviceForFixedPorts: Text,
    readonly adviceForAutomaticPorts = adviceForFixedPorts,
  ) {
    super(what, options);
  }
}

/** For a container that exists, whose ports cannot be changed. */
export const withAdviceForFixedPorts = (failure: Failure): Failure =>
  withPortAdvice(failure, 'adviceForFixedPorts');

/** For an operation that looks for free ports each time, and gives the user no choice. */
export const withAdviceForAutomaticPorts = (failure: Failure): Failure =>
  withPortAdvice(failure, 'adviceForAutomaticPorts');

const showLogAdvice = (): Text => text('Use {0} for details.', userActionTitle('showLog'));

function withPortAdvice(
  failure: Failure,
  advice: 'adviceForFixedPorts' | 'adviceForAutomaticPorts',
): Failure {
  if (failure instanceof PortFailure) return withAdvice(failure, failure[advice], ['retry']);
  return failure.remedies.includes('choosePorts')
    ? withAdvice(failure, showLogAdvice(), ['retry', 'showLog'])
    : failure;
}

/** Words the engine's refusal to publish a port for the user. The failure stays as it is if it names no port. */
export function explainPortFailure(failure: Failure, id: string, portsInUse: readonly PortInUse[]): Failure {
  const { why = '', remedies } = failure;
  const [, port] = HOST_PORT_IN_ERROR.exec(why) ?? [];
  if (port === undefined) return failure;
  const starting = portsInUse.find(({ container }) => container.Id.startsWith(id))?.container;
  const node = starting && nodeNameOf(starting);
  const options = { remedies, cause: failure };
  const owner = portsInUse.find(
    (one) => one.port === Number(port) && one.container !== starting && isUp(one.container),
  );
  if (owner || PORT_IN_USE_ERROR.test(why)) {
    const what = node
      ? text('{0} could not be started, because port {1} is in use', node, port)
      : text('Port {0} is in use', port);
    if (owner) {
      const next = text('{0} Stop it, then try again.', describePortInUse(owner));
      return new PortFailure(what, { ...options, next }, next, text('Try again to use other ports.'));
    }
    return new PortFailure(
      what,
      { ...options, next: text('Choose other ports, or stop the program that uses it.') },
      text('Stop the program that uses it, then try again.'),
      // The programs on the machine of a remote engine cannot be seen from here.
      text('Try again to use other ports. If this port is chosen again, stop the program that uses it.'),
    );
  }
  const what = node
    ? text('{0} could not be started, because port {1} is not available', node, port)
    : text('Port {0} is not available', port);
  if (RESERVED_PORT_ERROR.test(why))
    return new PortFailure(
      what,
      { ...options, next: failure.next },
      text(
        'Windows has reserved this port. "netsh interface ipv4 show excludedportrange protocol=tcp" lists the reserved ones.',
      ),
    );
  const systemReason = why.replace(/^.*bind: /s, '');
  return new PortFailure(
    what,
    { ...options, why: systemReason, next: text('Choose other ports.') },
    showLogAdvice(),
  );
}

/** Undefined for a container of ours that only publishes the ports of the nodes. */
const nodeNameOf = ({ Labels, Names }: Dockerode.ContainerInfo): string | undefined =>
  Labels?.[LABEL.name] ? Labels[LABEL.node] : Names?.[0]?.replace(/^\//, '');
