import { setTimeout as sleep } from 'node:timers/promises';
import type Dockerode from 'dockerode';
import { lastEighthOfSubnet } from '../../model/addresses/subnets';
import { Failure } from '../../model/failure';
import { text } from '../../model/text';
import { distinctBy } from '../../model/util/collections';
import { LABEL, LEASE_VOLUME_PREFIX } from '../../stored/labels';
import { timeLimits } from '../../time-limits';
import { retry } from '../../wait';
import type { ContainerListEntry } from '../containers/container-row';
import {
  engineConnectionProblemOf,
  engineErrorMessage,
  ignoreNotFound,
  isNotFoundError,
} from '../engine-errors';
import {
  hostNameOfMachineName,
  MODEM_GET_REQUEST,
  type ModemRequest,
  type SwarmMachine,
} from './swarm-machines';

/** How long a machine may take to report a removed container, ms. After a manager's restart it must reconnect first. */
const DETACH_TIMEOUT_MS = 25_000;

interface MachineReply<T> {
  readonly machine: SwarmMachine;
  readonly reply: T;
}

/** Takes the place of dockerode's connection to a single engine. */
export class SwarmRouter {
  machines: readonly SwarmMachine[] = [];
  /** Keyed by container id. Containers never move. */
  readonly #machineByContainer = new Map<string, SwarmMachine>();

  /** Called by dockerode for each request. */
  dial(request: ModemRequest, done: (error: unknown, response?: unknown) => void): void {
    this.#route(request).then((response) => done(null, response), done);
  }

  async #route(request: ModemRequest): Promise<unknown> {
    const [, kind, name = '', action] = request.path.replace('?', '').split('/');
    switch (kind) {
      case 'containers':
        if (name === 'json') return this.#listContainers(request);
        if (name === 'create') return this.#createContainer(request);
        return this.#sendContainerRequest(name, action, request);
      case 'exec': {
        const [id = '', container = ''] = name.split('@');
        return (await this.#findContainerMachine(container, request)).send({
          ...request,
          path: request.path.replace(name, id),
        });
      }
      case 'volumes':
        if (
          name.startsWith(LEASE_VOLUME_PREFIX) ||
          JSON.stringify(request.options ?? '').includes(LABEL.lease)
        )
          return this.#sendLeaseRequest(request, name).catch(explainLostManagers);
        if (name === 'create') return (await this.#chooseMachine(request)).send(request);
        return name === ''
          ? this.#listVolumes(request)
          : (await this.#findMachineWithPath(`/volumes/${name}`, request)).send(request);
      case 'networks':
        if (name === '') return this.#listNetworks(request);
        if (name === 'create') return this.#createNetwork(request);
        if (action)
          return (
            await this.#findContainerMachine((request.options as { Container: string }).Container, request)
          ).send(request);
        return request.method === 'GET' ? this.#inspectNetwork(request) : this.#removeNetwork(request);
      case 'images':
        if (name !== 'json') return this.#sendToAny(request);
        return uniqueById(
          (await this.sendToAll<Dockerode.ImageInfo[]>(request)).flatMap(({ reply: response }) => response),
        );
      default:
        return this.#sendToAny(request);
    }
  }

  /**
   * The responses of all machines that respond, except those that report "not found".
   * @throws if there is none, or if a machine refuses
   */
  async sendToAll<T>(request: ModemRequest): Promise<MachineReply<T>[]> {
    const outcomes = await Promise.allSettled(
      this.machines.map(async (machine) => ({
        machine,
        reply: (await machine.send(request, timeLimits.engineCheck)) as T,
      })),
    );
    const replies = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
    const errors = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
    const isUnreachable = (error: unknown): boolean => engineConnectionProblemOf(error) !== undefined;
    const refusal = errors.find((error) => !isUnreachable(error) && !isNotFoundError(error));
    // An object that no other machine has may be on the machine that does not respond.
    if (refusal || replies.length === 0) throw refusal ?? errors.find(isUnreachable) ?? errors[0];
    return replies;
  }

  /**
   * Leases are kept in the Swarm's own store instead of in volumes: as configs, which all managers agree about. Volumes are
   * on one machine, and two processes that see different machines could hold the same lease.
   */
  async #sendLeaseRequest(request: ModemRequest, name: string): Promise<unknown> {
    const managers = this.machines.filter(({ isManager }) => isManager);
    if (request.method === 'DELETE')
      return this.#sendToAny({ ...request, path: `/configs/${name}` }, managers);
    if (name === 'create') {
      // A config cannot be empty.
      const options = { ...request.options, Data: Buffer.from('lease').toString('base64') };
      return this.#sendToAny({ ...request, path: '/configs/create?', options }, managers);
    }
    const configs = (await this.#sendToAny({ ...request, path: '/configs?' }, managers)) as {
      Spec: object;
      CreatedAt: string;
    }[];
    return { Volumes: configs.map(({ Spec, CreatedAt }) => ({ ...Spec, CreatedAt })) };
  }

  /** The response of one machine, preferably a manager: only managers create and remove overlay networks. */
  async #sendToAny(request: ModemRequest, machines = this.machines): Promise<unknown> {
    const rank = ({ lastError, isManager }: SwarmMachine): number =>
      (lastError ? 2 : 0) + (isManager ? 0 : 1);
    let firstError: unknown;
    for (const machine of [...machines].sort((a, b) => rank(a) - rank(b))) {
      try {
        return await machine.send(request);
      } catch (error) {
        if (engineConnectionProblemOf(error) === undefined && !isNotFoundError(error)) throw error;
        firstError ??= error;
      }
    }
    throw firstError ?? new Error(NO_MANAGER_MESSAGE);
  }

  /** The machine that knows a path. @throws if none does */
  async #findMachineWithPath(path: string, { abortSignal }: ModemRequest): Promise<SwarmMachine> {
    const [reply] = await this.sendToAll({ ...MODEM_GET_REQUEST, path, abortSignal });
    if (!reply) throw new Error(`${path} is on no machine`);
    return reply.machine;
  }

  async #findContainerMachine(container: string, request: ModemRequest): Promise<SwarmMachine> {
    const cached = this.#machineByContainer.get(container);
    if (cached) return cached;
    const machine = await this.#findMachineWithPath(`/containers/${container}/json`, request);
    // Only full ids are cached: a name such as redis-1 may later belong to a new container on another machine.
    if (/^[0-9a-f]{64}$/.test(container)) this.#machineByContainer.set(container, machine);
    return machine;
  }

  async #sendContainerRequest(
    id: string,
    action: string | undefined,
    request: ModemRequest,
  ): Promise<unknown> {
    const response = await (await this.#findContainerMachine(id, request)).send(request);
    if (request.method === 'DELETE') this.#machineByContainer.delete(id);
    if (action !== 'exec') return response;
    // The container's id is appended to the exec id, so that later requests can be routed to the same machine.
    return { Id: `${(response as { Id: string }).Id}@${id}` };
  }

  async #listContainers(request: ModemRequest): Promise<ContainerListEntry[]> {
    const matchesFilter = ({ Labels = {} }: ContainerListEntry) =>
      hasLabels(Labels, request.options as LabelFilter);
    const replies = await this.sendToAll<Dockerode.ContainerInfo[]>(request);
    for (const { machine, reply: response } of replies) {
      machine.containers = [
        ...machine.containers.filter((row) => !matchesFilter(row)),
        ...response.filter(matchesFilter),
      ];
      for (const { Id } of response) this.#machineByContainer.set(Id, machine);
    }
    return this.machines.flatMap((machine) => {
      const Machine = { Name: machine.name, Responds: replies.some((reply) => reply.machine === machine) };
      return machine.containers.filter(matchesFilter).map((row) => ({
        ...row,
        Machine,
        Ports: (row.Ports ?? []).map((port) =>
          isWildcardAddress(port.IP) ? { ...port, IP: machine.address } : port,
        ),
      }));
    });
  }

  async #createContainer(request: ModemRequest): Promise<unknown> {
    const options = request.options as Dockerode.ContainerCreateOptions;
    const { NetworkMode = '', Mounts = [] } = options.HostConfig ?? {};
    const [, networkOwner] = /^container:(.+)/.exec(NetworkMode) ?? [];
    const machine = networkOwner
      ? await this.#findContainerMachine(networkOwner, request)
      : await this.#chooseMachine(request, Mounts);
    const response = (await machine.send(await this.#withNetworkId(request))) as { Id: string };
    this.#machineByContainer.set(response.Id, machine);
    return response;
  }

  /** A worker that has not joined a network yet takes a name such as `db` for the beginning of another network's id. */
  async #withNetworkId(request: ModemRequest): Promise<ModemRequest> {
    const options = request.options as Dockerode.ContainerCreateOptions;
    const name = options.HostConfig?.NetworkMode ?? '';
    if (!/^[0-9a-f]+$/.test(name)) return request;
    const inspect = { ...MODEM_GET_REQUEST, path: `/networks/${name}`, abortSignal: request.abortSignal };
    const { Id } = (await this.#sendToAny(inspect)) as Dockerode.NetworkInspectInfo;
    const endpoints = options.NetworkingConfig?.EndpointsConfig;
    const EndpointsConfig = { ...endpoints, [name]: { ...endpoints?.[name], NetworkID: Id } };
    return { ...request, options: { ...options, NetworkingConfig: { EndpointsConfig } } };
  }

  /** Where to create a container or volume: on the machine in its labels, or where the volumes are that it mounts. */
  async #chooseMachine(
    request: ModemRequest,
    mounts: readonly Dockerode.MountSettings[] = [],
  ): Promise<SwarmMachine> {
    const { Labels } = request.options as { Labels?: Readonly<Record<string, string>> };
    const requestedName = Labels?.[LABEL.machine];
    const namedMachine = this.machines.find(({ name }) => name === requestedName);
    if (namedMachine) return namedMachine;
    // The label was written before another machine with the same host name joined, or names one of them without its
    // address.
    const sameHostName = this.machines.filter(({ name }) => hostNameOfMachineName(name) === requestedName);
    if (requestedName && sameHostName.length === 0)
      throw new Error(`${requestedName} does not respond, or has left the Swarm`);
    for (const { Type, Source } of mounts) {
      if (Type === 'volume') return this.#findMachineWithPath(`/volumes/${Source}`, request);
    }
    const candidates = requestedName ? sameHostName : this.machines;
    return candidates.find(({ lastError }) => !lastError) ?? (candidates[0] as SwarmMachine);
  }

  async #listVolumes(request: ModemRequest): Promise<{ Volumes: Dockerode.VolumeInspectInfo[] }> {
    const replies = await this.sendToAll<{ Volumes: Dockerode.VolumeInspectInfo[] | null }>(request);
    return { Volumes: replies.flatMap(({ reply: response }) => response.Volumes ?? []) };
  }

  /** Workers list an overlay network for a while after it was removed, so managers are believed. */
  async #listNetworks(request: ModemRequest): Promise<Dockerode.NetworkInspectInfo[]> {
    const replies = await this.sendToAll<Dockerode.NetworkInspectInfo[]>(request);
    const hasManagerReply = replies.some(({ machine }) => machine.isManager);
    const isReliable = ({ isManager }: SwarmMachine, { Scope }: Dockerode.NetworkInspectInfo): boolean =>
      isManager || !hasManagerReply || Scope !== 'swarm';
    return uniqueById(
      replies.flatMap(({ machine, reply: response }) => response.filter((one) => isReliable(machine, one))),
    );
  }

  /** Creates an overlay network. The manager chooses its subnet a moment after it has replied. */
  async #createNetwork(request: ModemRequest): Promise<unknown> {
    const { abortSignal } = request;
    const options = asOverlay(request.options as Dockerode.NetworkCreateOptions);
    const response = (await this.#sendToAny({ ...request, options })) as { Id: string };
    const inspect = { ...MODEM_GET_REQUEST, path: `/networks/${response.Id}`, abortSignal };
    for (;;) {
      const { IPAM } = (await this.#sendToAny(inspect)) as Dockerode.NetworkInspectInfo;
      if (IPAM?.Config?.length) return response;
      await sleep(20, undefined, { signal: abortSignal });
    }
  }

  /** Removes an overlay network. Managers list it for a moment after they have replied. */
  async #removeNetwork(request: ModemRequest): Promise<void> {
    const { path, abortSignal } = request;
    // A container's attachment to a network is a task, which the managers keep until its machine reports that it has ended.
    const isAttached = (error: unknown): boolean => engineErrorMessage(error).includes('is in use by task');
    const retryOptions = { timeoutMs: DETACH_TIMEOUT_MS, intervalMs: 250, signal: abortSignal };
    await retry(() => this.#sendToAny(request), isAttached, retryOptions);
    const managers = this.machines.filter(({ isManager }) => isManager);
    const isListed = (): Promise<boolean | undefined> =>
      this.#sendToAny({ ...MODEM_GET_REQUEST, path, abortSignal }, managers).then(() => true, ignoreNotFound);
    while (await isListed()) await sleep(20, undefined, { signal: abortSignal });
  }

  /** Each machine knows its own containers in a network, and workers only the networks that they have containers in. */
  async #inspectNetwork(request: ModemRequest): Promise<Dockerode.NetworkInspectInfo | undefined> {
    const replies = await this.sendToAll<Dockerode.NetworkInspectInfo>(request);
    const containers = replies.map(({ reply: response }) => response.Containers);
    return replies[0] && { ...replies[0].reply, Containers: Object.assign({}, ...containers) };
  }
}

/** The error of a manager that has lost most of the other managers. */
const NO_LEADER_PATTERN = /does not have a leader/;

const NO_MANAGER_MESSAGE = 'no manager of the Swarm responds';

/** Without its managers, a Swarm can neither lock a topology nor attach a container to its network. */
function explainLostManagers(error: unknown): never {
  const why = engineErrorMessage(error);
  if (
    engineConnectionProblemOf(error) === undefined &&
    why !== NO_MANAGER_MESSAGE &&
    !NO_LEADER_PATTERN.test(why)
  )
    throw error;
  throw new Failure(text('Topologies cannot be changed while the Swarm has no working manager'), {
    why,
    next: text(
      'Their servers keep running. Bring the manager back, then try again. A Swarm with three managers survives the loss of one.',
    ),
    remedies: ['retry'],
    cause: error,
  });
}

interface LabelFilter {
  /** Names of labels, each with or without `=` and its value. */
  readonly filters?: { readonly label?: readonly string[] };
}

function hasLabels(labels: Readonly<Record<string, string>>, { filters }: LabelFilter): boolean {
  return (filters?.label ?? []).every((filter) => {
    const [name = '', value] = filter.split(/=(.*)/s);
    return name in labels && (value === undefined || labels[name] === value);
  });
}

const isWildcardAddress = (address: string): boolean => address === '0.0.0.0' || address === '::';

/** Overlay networks and copied images are on several machines. */
const uniqueById = <T extends { readonly Id: string }>(items: readonly T[]): T[] =>
  distinctBy(items, ({ Id }) => Id);

/**
 * The options for a network that spans the machines. Each machine takes an address of its own in it, as soon as one of
 * its containers joins: by default the lowest one that is free, which may be meant for a node.
 */
function asOverlay(options: Dockerode.NetworkCreateOptions): Dockerode.NetworkCreateOptions {
  const config = options.IPAM?.Config?.map((pool) =>
    pool.Subnet ? { ...pool, IPRange: lastEighthOfSubnet(pool.Subnet) } : pool,
  );
  const ipamOptions = config && { IPAM: { ...options.IPAM, Config: config } };
  return { ...options, ...ipamOptions, Driver: 'overlay', Attachable: true };
}
