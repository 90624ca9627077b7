/** Takes a container off its networks, so that only we can reach its server, through the engine. */

import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import {
  disconnectNetworks,
  readAttachedNetworks,
  reconnectNetworks,
} from '../../core/docker/networks/networks';
import { readAbsences, removeAbsence, writeAbsence } from '../../core/docker/records/absence-records';
import { requireContainer } from '../../core/model/topology';
import type { NodeInTopology } from '../nodes/node-handle';

/**
 * The networks are recorded first, so that a later start or repair gives them back if this process dies.
 * @returns false, having changed nothing, unless everything about its networks can be set again
 * @throws Failure
 */
export async function isolateContainer(engine: Engine, { node, topology }: NodeInTopology): Promise<boolean> {
  const { id } = requireContainer(node);
  const { HostConfig, NetworkSettings, State } = await inspectContainer(engine, id);
  const endpoints = Object.entries(NetworkSettings.Networks ?? {});
  const hasOwnNetwork = !/^(host|none|container:.*)$/.test(HostConfig.NetworkMode ?? '');
  const hasFurtherSettings = endpoints.some(([, endpoint]) => {
    const { Links, IPAMConfig, MacAddress, DriverOpts, GwPriority } = endpoint as typeof endpoint &
      ExtraEndpointSettings;
    const { IPv4Address: _, ...addresses } = IPAMConfig ?? {};
    // A stopped container has a hardware address only if the user has chosen it.
    const userSettings = [Links, DriverOpts && Object.keys(DriverOpts), !State.Running && MacAddress];
    return (
      Boolean(GwPriority) ||
      [...userSettings, ...Object.values(addresses)].some((one) => one && one.length > 0)
    );
  });
  const isDocker = engine.dockerVersion !== undefined;
  if (!isDocker || !hasOwnNetwork || endpoints.length === 0 || hasFurtherSettings || HostConfig.Links?.length)
    return false;
  const attached = await readAttachedNetworks(engine, id);
  const networks = endpoints.map(([name, { IPAMConfig }]) => ({
    name,
    address: IPAMConfig?.IPv4Address || undefined,
    aliases: [...(attached.get(name)?.aliases ?? [])],
  }));
  await writeAbsence(engine, topology, { kind: 'isolation', container: id, networks });
  await disconnectNetworks(engine, id, attached);
  return true;
}

/** Missing from dockerode's types. */
interface ExtraEndpointSettings {
  readonly DriverOpts?: Readonly<Record<string, string>> | null;
  readonly GwPriority?: number;
}

/**
 * Gives these containers back the networks that {@link isolateContainer} took, in whichever process.
 * @throws Failure
 */
export async function endIsolation(engine: Engine, containerIds: readonly string[]): Promise<void> {
  for (const record of containerIds.length > 0 ? await readAbsences(engine) : []) {
    if (record.kind !== 'isolation' || !containerIds.includes(record.container)) continue;
    const attached = await readAttachedNetworks(engine, record.container);
    const missing = record.networks.filter(({ name }) => !attached.has(name));
    await reconnectNetworks(engine, record.container, new Map(missing.map((one) => [one.name, one])));
    await removeAbsence(engine, record);
  }
}
