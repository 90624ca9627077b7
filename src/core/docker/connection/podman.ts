/** Makes up for what Podman's implementation of Docker's API cannot do. */

import type { IncomingMessage } from 'node:http';
import type Dockerode from 'dockerode';
import { ignoreErrors } from '../../model/failure';
import { isRecord, parseJson } from '../../model/util/json';
import type { Engine } from '../engine';
import { isEngineErrorResponse } from '../engine-errors';

/** Only this result is remembered: if Docker took over Podman's socket, it would reply "not found" to Podman's API. */
const nonPodmanEngines = new WeakSet<Engine>();

/** Whether the engine is Podman. Call it within a request. */
export async function isPodman(engine: Engine, abortSignal: AbortSignal): Promise<boolean> {
  if (
    engine.endpoint.swarmCandidates ||
    engine.standaloneDockerVersion !== undefined ||
    nonPodmanEngines.has(engine)
  )
    return false;
  const ping = { method: 'GET', path: '/_ping', isStream: true, statusCodes: { 200: true }, abortSignal };
  // A proxy may pass on only some requests. Docker's API works with every engine.
  const reply = await dialModem<IncomingMessage>(engine.docker.modem, ping).catch(
    ignoreErrors(isEngineErrorResponse),
  );
  if (reply && 'libpod-api-version' in reply.resume().headers) return true;
  nonPodmanEngines.add(engine);
  return false;
}

/**
 * Kills and removes a container, as a forced removal does on Docker. Through Docker's API, Podman would first send SIGTERM
 * and wait, and ignores a time limit (`RemoveContainer` in its pkg/api/handlers/compat). Call it within a request.
 */
export async function forceRemoveOnPodman(
  engine: Engine,
  id: string,
  withVolumes: boolean,
  abortSignal: AbortSignal,
): Promise<void> {
  // Podman's own API has versions of its own.
  const modem: Modem = Object.create(engine.docker.modem, { version: { value: 'v4.0.0' } });
  await dialModem(modem, {
    method: 'DELETE',
    path: `/libpod/containers/${encodeURIComponent(id)}?`,
    options: { force: true, timeout: 0, volumes: withVolumes },
    statusCodes: { 200: true, 204: true },
    abortSignal,
  });
}

type Modem = Engine['docker']['modem'];

export function dialModem<T = unknown>(modem: Modem, options: Parameters<Modem['dial']>[0]): Promise<T> {
  return new Promise((resolve, reject) => {
    modem.dial(options, (error, reply) => (error ? reject(error) : resolve(reply as T)));
  });
}

/**
 * Podman keeps a container's fixed address, but unlike Docker never reports that it has one. Another node could then be
 * given the address of a stopped one, and a replaced container would lose it. So on Podman, a label records it.
 * JSON: the fixed addresses by network id. A later network of the same name may have another subnet.
 */
const STATIC_ADDRESSES_LABEL = 'redis-topology-lab.fixed-addresses';

/**
 * Podman gives a container a new MAC address at each start, and does not announce it. Its peers and the host would send
 * packets to the old one for up to a minute. So it is derived from the fixed address, as Docker did before version 28.
 */
const macAddressFor = (address: string): string =>
  ['02', '42', ...address.split('.').map((byte) => Number(byte).toString(16).padStart(2, '0'))].join(':');

/** Adds the label and MAC addresses to the options of a new container, if it needs them. Call it within a request. */
export async function withPodmanStaticAddressLabel(
  engine: Engine,
  options: Dockerode.ContainerCreateOptions,
  abortSignal: AbortSignal,
): Promise<Dockerode.ContainerCreateOptions> {
  const staticEndpoints = Object.entries(options.NetworkingConfig?.EndpointsConfig ?? {}).filter(
    ([, endpoint]) => endpoint.IPAMConfig?.IPv4Address,
  );
  if (staticEndpoints.length === 0 || !(await isPodman(engine, abortSignal))) return options;
  const addresses: Record<string, string | undefined> = {};
  const EndpointsConfig = { ...options.NetworkingConfig?.EndpointsConfig };
  for (const [name, endpoint] of staticEndpoints) {
    const address = endpoint.IPAMConfig?.IPv4Address ?? '';
    addresses[(await engine.docker.getNetwork(name).inspect()).Id] = address;
    EndpointsConfig[name] = { ...endpoint, MacAddress: endpoint.MacAddress || macAddressFor(address) };
  }
  return {
    ...options,
    Labels: { ...options.Labels, [STATIC_ADDRESSES_LABEL]: JSON.stringify(addresses) },
    NetworkingConfig: { EndpointsConfig },
  };
}

/** Puts the recorded addresses where Docker reports them, in a listed or inspected container. */
export function withPodmanStaticAddresses<T extends Dockerode.ContainerInfo | Dockerode.ContainerInspectInfo>(
  container: T,
  labels: Readonly<Record<string, string>> | undefined,
): T {
  const label = labels?.[STATIC_ADDRESSES_LABEL];
  const addresses = label === undefined ? undefined : parseJson(label);
  if (!isRecord(addresses)) return container;
  const networks = Object.entries(container.NetworkSettings?.Networks ?? {}).map(([name, network]) => {
    const IPv4Address = addresses[network.NetworkID];
    // It may have been connected again with another address.
    const stillHasAddress =
      typeof IPv4Address === 'string' && (network.IPAddress || IPv4Address) === IPv4Address;
    return [name, stillHasAddress ? { ...network, IPAMConfig: { IPv4Address } } : network];
  });
  return {
    ...container,
    NetworkSettings: { ...container.NetworkSettings, Networks: Object.fromEntries(networks) },
  };
}
