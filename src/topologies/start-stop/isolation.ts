/** Takes a container off its networks, so that only we can reach its server, through the engine. */

import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import {
  disconnectNetworks,
  readAttachedNetworks,
  reconnectNetworks,
} from '../../core/docker/networks/networks';
import {
  readPauseAndIsolationRecords,
  removePauseOrIsolationRecord,
  writePauseOrIsolationRecord,
} from '../../core/docker/records/absence-records';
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
  const usesAttachableNetworks = !/^(host|none|container:.*)$/.test(HostConfig.NetworkMode ?? '');
  const hasUnrestorableSettings = endpoints.some(([, endpoint]) => {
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
  const isDocker = engine.standaloneDockerVersion !== undefined;
  if (
    !isDocker ||
    !usesAttachableNetworks ||
    endpoints.length === 0 ||
    hasUnrestorableSettings ||
    HostConfig.Links?.length
  )
    return false;
  const attachedNetworks = await readAttachedNetworks(engine, id);
  const networks = endpoints.map(([name, { IPAMConfig }]) => ({
    name,
    address: IPAMConfig?.IPv4Address || undefined,
    aliases: [...(attachedNetworks.get(name)?.aliases ?? [])],
  }));
  await writePauseOrIsolationRecord(engine, topology, { kind: 'isolation', container: id, networks });
  await disconnectNetworks(engine, id, attachedNetworks);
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
export async function endContainerIsolation(engine: Engine, containerIds: readonly string[]): Promise<void> {
  for (const record of containerIds.length > 0 ? await readPauseAndIsolationRecords(engine) : []) {
    if (record.kind !== 'isolation' || !containerIds.includes(record.container)) continue;
    const attachedNetworks = await readAttachedNetworks(engine, record.container);
    const missingNetworks = record.networks.filter(({ name }) => !attachedNetworks.has(name));
    await reconnectNetworks(engine, record.container, new Map(missingNetworks.map((one) => [one.name, one])));
    await removePauseOrIsolationRecord(engine, record);
  }
}
