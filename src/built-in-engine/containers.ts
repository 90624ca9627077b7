import { mkdirSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join, normalize } from 'node:path';
import type { ContainerCreateOptions, EndpointSettings } from 'dockerode';
import {
  Container,
  type ContainerRecord,
  type Endpoint,
  RECORD,
  type Surroundings,
  writeHosts,
} from './container';
import { containerConfig, mountsOf, refuseUnsupported } from './container-options';
import type { Events } from './events';
import { conflict, notFound, Refusal, unsupported } from './http';
import type { Images } from './images';
import { freeAddress, type Networks } from './networks';
import { publishedPorts } from './published-ports';
import { newId, readRecords } from './records';
import { copyRoot, pathIn } from './root-folder';
import type { Volumes } from './volumes';

/** All containers, and whatever involves more than one of them. */
export class Containers implements Surroundings {
  readonly #containers = new Map<string, Container>();

  constructor(
    private readonly folder: string,
    private readonly images: Images,
    private readonly volumes: Volumes,
    private readonly networks: Networks,
    private readonly events: Events,
  ) {
    for (const record of readRecords<ContainerRecord>(folder, RECORD))
      this.#containers.set(record.id, new Container(join(folder, record.id), record, this));
  }

  /** Takes over the containers that kept running without an engine. */
  async resume(): Promise<void> {
    await Promise.all(this.list().map((container) => container.resume()));
  }

  list(): Container[] {
    return [...this.#containers.values()];
  }

  /** @param reference a name, an id or the beginning of an id. @throws Refusal */
  find(reference: string): Container {
    const found =
      this.#containers.get(reference) ??
      this.list().find(({ record }) => record.name === reference.replace(/^\//, '')) ??
      this.list().find(({ id }) => reference.length >= 4 && id.startsWith(reference));
    if (!found) throw notFound(`No such container: ${reference}`);
    return found;
  }

  /** @throws Refusal */
  async create(wish: ContainerCreateOptions, wishedName?: string): Promise<Container> {
    refuseUnsupported(wish);
    const image = this.images.find(wish.Image ?? '');
    const id = newId();
    const name = wishedName?.replace(/^\//, '') || id.slice(0, 12);
    const host = { ...wish.HostConfig, NetworkMode: wish.HostConfig?.NetworkMode || 'default' };
    const config = containerConfig(id, wish, image.config);
    const mounts = mountsOf(config, host, newId);
    const ports = publishedPorts(host);
    const endpoints = this.#endpoints(wish, host.NetworkMode);
    const folder = join(this.folder, id);
    mkdirSync(folder);
    try {
      await copyRoot(this.images.rootOf(image), join(folder, 'root'));
      this.#refuseTaken(name);
    } catch (error) {
      await rm(folder, { recursive: true });
      throw error;
    }
    for (const { name, labels } of mounts) this.volumes.create(name, labels);
    const createdAt = Date.now();
    const record = { id, name, imageId: image.id, createdAt, config, host, mounts, ports, endpoints };
    const container = new Container(folder, record, this);
    this.#containers.set(id, container);
    container.change({});
    writeFileSync(container.traces.log, '', { mode: 0o600 });
    this.tell(container, 'create');
    return container;
  }

  /** @throws Refusal */
  rename(container: Container, name: string): void {
    this.#refuseTaken(name);
    const oldName = `/${container.record.name}`;
    container.change({ name });
    this.tell(container, 'rename', { oldName });
  }

  /** @throws Refusal */
  async remove(container: Container, options: { force: boolean; volumes: boolean }): Promise<void> {
    const { id, record } = container;
    if (record.running) {
      if (!options.force)
        throw conflict(`You cannot remove a running container ${id}. Stop the container before removing it`);
      container.kill('SIGKILL');
      await container.nextEnd();
    }
    // It may have been removed meanwhile, by AutoRemove or by another client.
    if (!this.#containers.delete(id)) return;
    this.volumes.rescueFrom(container.root);
    await rm(container.folder, { recursive: true });
    const nameless = record.mounts.filter(({ name }) => /^[0-9a-f]{64}$/.test(name));
    if (options.volumes)
      for (const { name } of nameless) if (!this.userOf(name)) await this.volumes.remove(name);
    this.tell(container, 'destroy');
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.list().flatMap((one) => (one.record.running ? one.stop() : [])));
  }

  /** @returns a container that mounts the volume, running or not */
  userOf(volume: string): Container | undefined {
    return this.list().find(({ record }) => record.mounts.some(({ name }) => name === volume));
  }

  /** The running containers in a network, with their addresses. */
  membersOf(network: string): { container: Container; address: string; aliases: readonly string[] }[] {
    return this.list().flatMap((container) => {
      const { address, aliases = [] } = container.record.endpoints[network] ?? {};
      return address ? [{ container, address, aliases }] : [];
    });
  }

  /** Adds a stopped container to a network. @throws Refusal */
  connect(container: Container, network: string, endpoint: Endpoint): void {
    // As in Docker, the endpoint of a stopped container is replaced.
    if (container.record.running && container.record.endpoints[network])
      throw new Refusal(
        403,
        `endpoint with name ${container.record.name} already exists in network ${network}`,
      );
    if (container.record.running) throw unsupported('change the networks of a container that runs');
    container.change({ endpoints: { ...container.record.endpoints, [network]: endpoint } });
  }

  /** Removes a stopped container from a network. @throws Refusal */
  disconnect(container: Container, network: string): void {
    const { [network]: left, ...others } = container.record.endpoints;
    if (!left) throw notFound(`container ${container.id} is not connected to network ${network}`);
    if (container.record.running) throw unsupported('cut a container off its network while it runs');
    container.change({ endpoints: others });
  }

  prepare({ root, record }: Container): void {
    if (record.running) return;
    for (const { name, target, writable, keepEmpty } of record.mounts) {
      const place = pathIn(root, target);
      if (!writable) {
        this.volumes.copyTo(name, place);
        continue;
      }
      const holder = this.#holderOf(name);
      if (holder?.isActive && holder.root !== root)
        throw unsupported(`share volume ${name} with ${holder.record.name}, which runs and writes to it`);
      this.volumes.moveTo(name, place, keepEmpty);
    }
  }

  /**
   * The root folder in which a path of a container is read and written. A volume stays with another container that has it
   * at the same path, as while one replaces the other.
   * @throws Refusal
   */
  rootWith(container: Container, path: string): string {
    const mount = container.record.mounts.find(({ target }) =>
      `${normalize(path)}/`.startsWith(`${target}/`),
    );
    const holder = mount?.writable ? this.#holderOf(mount.name) : undefined;
    if (holder?.record.mounts.some(({ name, target }) => name === mount?.name && target === mount.target))
      return holder.root;
    this.prepare(container);
    return container.root;
  }

  #holderOf(volume: string): Container | undefined {
    const { at } = this.volumes.find(volume);
    return this.list().find(({ root }) => at?.startsWith(`${root}/`));
  }

  join({ id, record }: Container): Record<string, Endpoint> {
    const holder = this.#networkHolder(record.host.NetworkMode);
    if (holder && !holder.record.running)
      throw conflict(`cannot join network of a non running container: ${holder.id}`);
    const joined: Record<string, Endpoint> = {};
    for (const [name, endpoint] of Object.entries(record.endpoints)) {
      const network = this.networks.find(name);
      const others = this.list().filter((one) => one.id !== id);
      const present = others.flatMap((one) => one.record.endpoints[name]?.address ?? []);
      if (endpoint.fixed && present.includes(endpoint.fixed))
        throw new Refusal(403, 'Address already in use');
      const promised = others.flatMap((one) => one.record.endpoints[name]?.fixed ?? []);
      const address = endpoint.fixed ?? freeAddress(network, new Set([...present, ...promised]));
      joined[name] = { ...endpoint, address: network.subnet ? address : undefined };
    }
    return joined;
  }

  tell(container: Container, action: string, more: Record<string, string> = {}): void {
    const { id, config, name } = container.record;
    if (action === 'start') this.#introduce(container);
    this.events.emit('container', action, id, { ...config.Labels, image: config.Image, name, ...more });
  }

  ended(container: Container): void {
    if (container.record.host.AutoRemove) void this.remove(container, { force: true, volumes: true });
  }

  /** Containers find each other by name through `/etc/hosts`, which is rewritten in all members whenever one starts. */
  #introduce(newcomer: Container): void {
    for (const network of Object.keys(newcomer.record.endpoints)) {
      const members = this.membersOf(network);
      const names = new Map(
        members.map(({ container, address, aliases }) => {
          const { name, config } = container.record;
          return [address, [...new Set([config.Hostname, name, ...aliases])]];
        }),
      );
      for (const { container } of members) writeHosts(container, names);
    }
  }

  #refuseTaken(name: string): void {
    const other = this.list().find(({ record }) => record.name === name);
    if (other)
      throw conflict(
        `Conflict. The container name "/${name}" is already in use by container "${other.id}". You have to remove (or rename) that container to be able to reuse that name.`,
      );
  }

  /** The container whose network is shared in this network mode, if any. @throws Refusal if it does not exist */
  #networkHolder(mode = ''): Container | undefined {
    return mode.startsWith('container:') ? this.find(mode.slice('container:'.length)) : undefined;
  }

  #endpoints(wish: ContainerCreateOptions, mode: string): Record<string, Endpoint> {
    // Without an address of its own, its servers listen on 127.0.0.1, which all containers share anyway.
    if (this.#networkHolder(mode)) return {};
    const wished = wish.NetworkingConfig?.EndpointsConfig ?? {};
    const names = new Set([wish.NetworkDisabled ? 'none' : mode, ...Object.keys(wished)]);
    return Object.fromEntries(
      [...names].map((name) => {
        const network = this.networks.find(name === 'default' ? 'bridge' : name);
        return [network.name, endpointFor(wished[name])];
      }),
    );
  }
}

export function endpointFor(wish: Partial<EndpointSettings> | undefined): Endpoint {
  return { aliases: wish?.Aliases ?? [], fixed: wish?.IPAMConfig?.IPv4Address || undefined };
}
