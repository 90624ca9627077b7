import { mkdirSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join, normalize } from 'node:path';
import type { ContainerCreateOptions, EndpointSettings } from 'dockerode';
import {
  CONTAINER_RECORD_FILE,
  type ContainerRecord,
  type ContainerServices,
  EngineContainer,
  type NetworkEndpoint,
  writeHostsFile,
} from './container';
import { assertOptionsSupported, mergeContainerConfig, volumeMountsOf } from './container-options';
import type { EventBus } from './events';
import { conflictError, HttpError, notFoundError, unsupportedError } from './http-error';
import type { ImageManager } from './images';
import { findFreeAddress, type NetworkManager } from './networks';
import { parsePortBindings } from './published-ports';
import { newDockerId, readRecordFiles } from './records';
import { createContainerRoot, hostPathOf } from './root-folder';
import type { VolumeManager } from './volumes';

/** All containers, and whatever involves more than one of them. */
export class ContainerManager implements ContainerServices {
  readonly #containers = new Map<string, EngineContainer>();

  constructor(
    private readonly folder: string,
    private readonly images: ImageManager,
    private readonly volumes: VolumeManager,
    private readonly networks: NetworkManager,
    private readonly events: EventBus,
  ) {
    for (const record of readRecordFiles<ContainerRecord>(folder, CONTAINER_RECORD_FILE))
      this.#containers.set(record.id, new EngineContainer(join(folder, record.id), record, this));
  }

  /** Takes over the containers that kept running without an engine. */
  async adoptRunningContainers(): Promise<void> {
    await Promise.all(this.list().map((container) => container.adoptIfRunning()));
  }

  list(): EngineContainer[] {
    return [...this.#containers.values()];
  }

  /** @param reference a name, an id or the beginning of an id. @throws HttpError */
  find(reference: string): EngineContainer {
    const container =
      this.#containers.get(reference) ??
      this.list().find(({ record }) => record.name === reference.replace(/^\//, '')) ??
      this.list().find(({ id }) => reference.length >= 4 && id.startsWith(reference));
    if (!container) throw notFoundError(`No such container: ${reference}`);
    return container;
  }

  /** @throws HttpError */
  async create(options: ContainerCreateOptions, requestedName?: string): Promise<EngineContainer> {
    assertOptionsSupported(options);
    const image = this.images.find(options.Image ?? '');
    const id = newDockerId();
    const name = requestedName?.replace(/^\//, '') || id.slice(0, 12);
    const hostConfig = { ...options.HostConfig, NetworkMode: options.HostConfig?.NetworkMode || 'default' };
    const config = mergeContainerConfig(id, options, image.config);
    const mounts = volumeMountsOf(config, hostConfig, newDockerId);
    const ports = parsePortBindings(hostConfig);
    const endpoints = this.#initialEndpoints(options, hostConfig.NetworkMode);
    const folder = join(this.folder, id);
    mkdirSync(folder);
    try {
      await createContainerRoot(this.images.rootFolderOf(image), join(folder, 'root'));
      this.#assertNameIsFree(name);
    } catch (error) {
      await rm(folder, { recursive: true });
      throw error;
    }
    for (const { name, labels } of mounts) this.volumes.create(name, labels);
    const createdAt = Date.now();
    const record = {
      id,
      name,
      imageId: image.id,
      createdAt,
      config,
      host: hostConfig,
      mounts,
      ports,
      endpoints,
    };
    const container = new EngineContainer(folder, record, this);
    this.#containers.set(id, container);
    container.updateRecord({});
    writeFileSync(container.outputFiles.logFile, '', { mode: 0o600 });
    this.emitEvent(container, 'create');
    return container;
  }

  /** @throws HttpError */
  rename(container: EngineContainer, name: string): void {
    this.#assertNameIsFree(name);
    const oldName = `/${container.record.name}`;
    container.updateRecord({ name });
    this.emitEvent(container, 'rename', { oldName });
  }

  /** @throws HttpError */
  async remove(container: EngineContainer, options: { force: boolean; volumes: boolean }): Promise<void> {
    const { id, record } = container;
    if (record.running) {
      if (!options.force)
        throw conflictError(
          `You cannot remove a running container ${id}. Stop the container before removing it`,
        );
      container.kill('SIGKILL');
      await container.waitForNextExit();
    }
    // It may have been removed meanwhile, by AutoRemove or by another client.
    if (!this.#containers.delete(id)) return;
    this.volumes.moveOutOf(container.rootFolder);
    await rm(container.folder, { recursive: true });
    const anonymousMounts = record.mounts.filter(({ name }) => /^[0-9a-f]{64}$/.test(name));
    if (options.volumes)
      for (const { name } of anonymousMounts)
        if (!this.findContainerUsingVolume(name)) await this.volumes.remove(name);
    this.emitEvent(container, 'destroy');
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.list().flatMap((one) => (one.record.running ? one.stop() : [])));
  }

  /** @returns a container that mounts the volume, running or not */
  findContainerUsingVolume(volume: string): EngineContainer | undefined {
    return this.list().find(({ record }) => record.mounts.some(({ name }) => name === volume));
  }

  /** The running containers in a network, with their addresses. */
  runningContainersInNetwork(
    network: string,
  ): { container: EngineContainer; address: string; aliases: readonly string[] }[] {
    return this.list().flatMap((container) => {
      const { address, aliases = [] } = container.record.endpoints[network] ?? {};
      return address ? [{ container, address, aliases }] : [];
    });
  }

  /** Adds a stopped container to a network. @throws HttpError */
  connect(container: EngineContainer, network: string, endpoint: NetworkEndpoint): void {
    // As in Docker, the endpoint of a stopped container is replaced.
    if (container.record.running && container.record.endpoints[network])
      throw new HttpError(
        403,
        `endpoint with name ${container.record.name} already exists in network ${network}`,
      );
    if (container.record.running) throw unsupportedError('change the networks of a container that runs');
    container.updateRecord({ endpoints: { ...container.record.endpoints, [network]: endpoint } });
  }

  /** Removes a stopped container from a network. @throws HttpError */
  disconnect(container: EngineContainer, network: string): void {
    const { [network]: removedEndpoint, ...otherEndpoints } = container.record.endpoints;
    if (!removedEndpoint)
      throw notFoundError(`container ${container.id} is not connected to network ${network}`);
    if (container.record.running) throw unsupportedError('cut a container off its network while it runs');
    container.updateRecord({ endpoints: otherEndpoints });
  }

  mountVolumes({ rootFolder: root, record }: EngineContainer): void {
    if (record.running) return;
    for (const { name, target, writable, keepEmpty } of record.mounts) {
      const mountPath = hostPathOf(root, target);
      if (!writable) {
        this.volumes.copyTo(name, mountPath);
        continue;
      }
      const containerWithVolume = this.#findContainerWithVolumeContent(name);
      if (containerWithVolume?.isRunningOrStarting && containerWithVolume.rootFolder !== root)
        throw unsupportedError(
          `share volume ${name} with ${containerWithVolume.record.name}, which runs and writes to it`,
        );
      this.volumes.moveTo(name, mountPath, keepEmpty);
    }
  }

  /**
   * The root folder in which a path of a container is read and written. A volume stays with another container that has
   * it at the same path, as while one replaces the other.
   * @throws HttpError
   */
  rootForPath(container: EngineContainer, path: string): string {
    const mount = container.record.mounts.find(({ target }) =>
      `${normalize(path)}/`.startsWith(`${target}/`),
    );
    const containerWithVolume = mount?.writable
      ? this.#findContainerWithVolumeContent(mount.name)
      : undefined;
    if (
      containerWithVolume?.record.mounts.some(
        ({ name, target }) => name === mount?.name && target === mount.target,
      )
    )
      return containerWithVolume.rootFolder;
    this.mountVolumes(container);
    return container.rootFolder;
  }

  #findContainerWithVolumeContent(volume: string): EngineContainer | undefined {
    const { at: contentPath } = this.volumes.find(volume);
    return this.list().find(({ rootFolder: root }) => contentPath?.startsWith(`${root}/`));
  }

  joinNetworks({ id, record }: EngineContainer): Record<string, NetworkEndpoint> {
    const networkContainer = this.#findSharedNetworkContainer(record.host.NetworkMode);
    if (networkContainer && !networkContainer.record.running)
      throw conflictError(`cannot join network of a non running container: ${networkContainer.id}`);
    const endpoints: Record<string, NetworkEndpoint> = {};
    for (const [name, endpoint] of Object.entries(record.endpoints)) {
      const network = this.networks.find(name);
      const otherContainers = this.list().filter((one) => one.id !== id);
      const usedAddresses = otherContainers.flatMap((one) => one.record.endpoints[name]?.address ?? []);
      if (endpoint.fixed && usedAddresses.includes(endpoint.fixed))
        throw new HttpError(403, 'Address already in use');
      const reservedAddresses = otherContainers.flatMap((one) => one.record.endpoints[name]?.fixed ?? []);
      const address =
        endpoint.fixed ?? findFreeAddress(network, new Set([...usedAddresses, ...reservedAddresses]));
      endpoints[name] = { ...endpoint, address: network.subnet ? address : undefined };
    }
    return endpoints;
  }

  emitEvent(container: EngineContainer, action: string, attributes: Record<string, string> = {}): void {
    const { id, config, name } = container.record;
    if (action === 'start') this.#updateHostsFiles(container);
    this.events.emit('container', action, id, { ...config.Labels, image: config.Image, name, ...attributes });
  }

  onExit(container: EngineContainer): void {
    if (container.record.host.AutoRemove) void this.remove(container, { force: true, volumes: true });
  }

  /** Containers find each other by name through `/etc/hosts`, which is rewritten in all members whenever one starts. */
  #updateHostsFiles(startedContainer: EngineContainer): void {
    for (const network of Object.keys(startedContainer.record.endpoints)) {
      const members = this.runningContainersInNetwork(network);
      const names = new Map(
        members.map(({ container, address, aliases }) => {
          const { name, config } = container.record;
          return [address, [...new Set([config.Hostname, name, ...aliases])]];
        }),
      );
      for (const { container } of members) writeHostsFile(container, names);
    }
  }

  #assertNameIsFree(name: string): void {
    const existing = this.list().find(({ record }) => record.name === name);
    if (existing)
      throw conflictError(
        `Conflict. The container name "/${name}" is already in use by container "${existing.id}". You have to remove (or rename) that container to be able to reuse that name.`,
      );
  }

  /** The container whose network is shared in this network mode, if any. @throws HttpError if it does not exist */
  #findSharedNetworkContainer(mode = ''): EngineContainer | undefined {
    return mode.startsWith('container:') ? this.find(mode.slice('container:'.length)) : undefined;
  }

  #initialEndpoints(options: ContainerCreateOptions, mode: string): Record<string, NetworkEndpoint> {
    // Without an address of its own, its servers listen on 127.0.0.1, which all containers share anyway.
    if (this.#findSharedNetworkContainer(mode)) return {};
    const endpointsConfig = options.NetworkingConfig?.EndpointsConfig ?? {};
    const names = new Set([options.NetworkDisabled ? 'none' : mode, ...Object.keys(endpointsConfig)]);
    return Object.fromEntries(
      [...names].map((name) => {
        const network = this.networks.find(name === 'default' ? 'bridge' : name);
        return [network.name, networkEndpointFromSettings(endpointsConfig[name])];
      }),
    );
  }
}

export function networkEndpointFromSettings(
  settings: Partial<EndpointSettings> | undefined,
): NetworkEndpoint {
  return { aliases: settings?.Aliases ?? [], fixed: settings?.IPAMConfig?.IPv4Address || undefined };
}
