import type Dockerode from 'dockerode';
import { Failure, ignoreErrors } from '../../model/failure';
import { type Text, text } from '../../model/text';
import { LABEL } from '../../stored/labels';
import { type Engine, requestEngine } from '../engine';
import { isContainerVanishedError, isNotFoundError } from '../engine-errors';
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

/** A container did not start, because another one has its port. */
export class PortTakenFailure extends Failure {}

/** Adds who has the port to the failure of a container's start, unless that is a program of the host. @throws Failure */
export async function withPortOwnerAdvice(engine: Engine, id: string, failure: Failure): Promise<Failure> {
  const portsInUse = await listPortsInUse(engine);
  const neededPorts = portsInUse
    .filter(({ container }) => container.Id.startsWith(id))
    .map(({ port }) => port);
  const conflict = portsInUse.find(({ port, container }) => isUp(container) && neededPorts.includes(port));
  if (!conflict) return failure;
  const { what, why, remedies } = failure;
  const next = text('{0} Stop it, then try again.', describePortInUse(conflict));
  return new PortTakenFailure(what, { why, next, remedies, cause: failure });
}
