import { setTimeout as sleep } from 'node:timers/promises';
import type Dockerode from 'dockerode';
import { LEASE_VOLUME } from '../../locks/lease';
import { lastEighth } from '../../model/addresses/addresses';
import { Failure } from '../../model/failure';
import { text } from '../../model/text';
import { distinctBy } from '../../model/util/collections';
import { timeLimits } from '../../time-limits';
import { retry } from '../../wait';
import type { ListedContainer } from '../containers/container-row';
import { engineTrouble, engineWords, ignoreNotFound, isNotFound } from '../engine-errors';
import { LABEL } from '../labels';
import { type Call, GET, hostNameIn, type Machine } from './swarm-machines';

/** How long a machine may take to report a removed container, ms. After a manager's restart it must reconnect first. */
const DETACHED_WITHIN_MS = 25_000;

interface Reply<T> {
  readonly machine: Machine;
  readonly answer: T;
}

/** Takes the place of dockerode's connection to a single engine. */
export class Router {
  machines: readonly Machine[] = [];
  /** By container id. Containers never move. */
  readonly #places = new Map<string, Machine>();

  /** Called by dockerode for each request. */
  dial(call: Call, done: (error: unknown, answer?: unknown) => void): void {
    this.#route(call).then((answer) => done(null, answer), done);
  }

  async #route(call: Call): Promise<unknown> {
    const [, kind, name = '', what] = call.path.replace('?', '').split('/');
    switch (kind) {
      case 'containers':
        if (name === 'json') return this.#listContainers(call);
        if (name === 'create') return this.#createContainer(call);
        return this.#askContainer(name, what, call);
      case 'exec': {
        const [id = '', container = ''] = name.split('@');
        return (await this.#machineOf(container, call)).ask({ ...call, path: call.path.replace(name, id) });
      }
      case 'volumes':
        if (name.startsWith(LEASE_VOLUME) || JSON.stringify(call.options ?? '').includes(LABEL.lease))
          return this.#askForLease(call, name).catch(explainLostManagers);
        if (name === 'create') return (await this.#machineFor(call)).ask(call);
        return name === ''
          ? this.#listVolumes(call)
          : (await this.#machineWith(`/volumes/${name}`, call)).ask(call);
      case 'networks':
        if (name === '') return this.#listNetworks(call);
        if (name === 'create') return this.#createNetwork(call);
        if (what)
          return (await this.#machineOf((call.options as { Container: string }).Container, call)).ask(call);
        return call.method === 'GET' ? this.#inspectNetwork(call) : this.#removeNetwork(call);
      case 'images':
        if (name !== 'json') return this.#askAny(call);
        return unique((await this.askAll<Dockerode.ImageInfo[]>(call)).flatMap(({ answer }) => answer));
      default:
        return this.#askAny(call);
    }
  }

  /**
   * The answers of all machines that respond, without those that do not know what is asked for.
   * @throws if there is none, or if a machine refuses
   */
  async askAll<T>(call: Call): Promise<Reply<T>[]> {
    const outcomes = await Promise.allSettled(
      this.machines.map(async (machine) => ({
        machine,
        answer: (await machine.ask(call, timeLimits.engineCheck)) as T,
      })),
    );
    const replies = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
    const errors = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
    const isAway = (error: unknown): boolean => engineTrouble(error) !== undefined;
    const refusal = errors.find((error) => !isAway(error) && !isNotFound(error));
    // What no other machine knows may be on the one that does not respond.
    if (refusal || replies.length === 0) throw refusal ?? errors.find(isAway) ?? errors[0];
    return replies;
  }

  /**
   * Leases are kept in the Swarm's own store instead of in volumes: as configs, which all managers agree about. Volumes are
   * on one machine, and two processes that see different machines could hold the same lease.
   */
  async #askForLease(call: Call, name: string): Promise<unknown> {
    const managers = this.machines.filter(({ isManager }) => isManager);
    if (call.method === 'DELETE') return this.#askAny({ ...call, path: `/configs/${name}` }, managers);
    if (name === 'create') {
      // A config cannot be empty.
      const options = { ...call.options, Data: Buffer.from('lease').toString('base64') };
      return this.#askAny({ ...call, path: '/configs/create?', options }, managers);
    }
    const configs = (await this.#askAny({ ...call, path: '/configs?' }, managers)) as {
      Spec: object;
      CreatedAt: string;
    }[];
    return { Volumes: configs.map(({ Spec, CreatedAt }) => ({ ...Spec, CreatedAt })) };
  }

  /** The answer of one machine, preferably a manager: only managers create and remove overlay networks. */
  async #askAny(call: Call, machines = this.machines): Promise<unknown> {
    const rank = ({ trouble, isManager }: Machine): number => (trouble ? 2 : 0) + (isManager ? 0 : 1);
    let first: unknown;
    for (const machine of [...machines].sort((a, b) => rank(a) - rank(b))) {
      try {
        return await machine.ask(call);
      } catch (error) {
        if (engineTrouble(error) === undefined && !isNotFound(error)) throw error;
        first ??= error;
      }
    }
    throw first ?? new Error(NO_MANAGER);
  }

  /** The machine that knows a path. @throws if none does */
  async #machineWith(path: string, { abortSignal }: Call): Promise<Machine> {
    const [found] = await this.askAll({ ...GET, path, abortSignal });
    if (!found) throw new Error(`${path} is on no machine`);
    return found.machine;
  }

  async #machineOf(container: string, call: Call): Promise<Machine> {
    const known = this.#places.get(container);
    if (known) return known;
    const machine = await this.#machineWith(`/containers/${container}/json`, call);
    // Only full ids are cached: a name such as redis-1 may later belong to a new container on another machine.
    if (/^[0-9a-f]{64}$/.test(container)) this.#places.set(container, machine);
    return machine;
  }

  async #askContainer(id: string, what: string | undefined, call: Call): Promise<unknown> {
    const answer = await (await this.#machineOf(id, call)).ask(call);
    if (call.method === 'DELETE') this.#places.delete(id);
    if (what !== 'exec') return answer;
    // So that the requests that follow find the machine.
    return { Id: `${(answer as { Id: string }).Id}@${id}` };
  }

  async #listContainers(call: Call): Promise<ListedContainer[]> {
    const isWanted = ({ Labels = {} }: ListedContainer) => hasLabels(Labels, call.options as LabelFilter);
    const replies = await this.askAll<Dockerode.ContainerInfo[]>(call);
    for (const { machine, answer } of replies) {
      machine.containers = [
        ...machine.containers.filter((row) => !isWanted(row)),
        ...answer.filter(isWanted),
      ];
      for (const { Id } of answer) this.#places.set(Id, machine);
    }
    return this.machines.flatMap((machine) => {
      const Machine = { Name: machine.name, Responds: replies.some((reply) => reply.machine === machine) };
      return machine.containers.filter(isWanted).map((row) => ({
        ...row,
        Machine,
        Ports: (row.Ports ?? []).map((port) =>
          isEveryAddress(port.IP) ? { ...port, IP: machine.address } : port,
        ),
      }));
    });
  }

  async #createContainer(call: Call): Promise<unknown> {
    const options = call.options as Dockerode.ContainerCreateOptions;
    const { NetworkMode = '', Mounts = [] } = options.HostConfig ?? {};
    const [, neighbor] = /^container:(.+)/.exec(NetworkMode) ?? [];
    const machine = neighbor ? await this.#machineOf(neighbor, call) : await this.#machineFor(call, Mounts);
    const answer = (await machine.ask(await this.#withNetworkId(call))) as { Id: string };
    this.#places.set(answer.Id, machine);
    return answer;
  }

  /** A worker that has not joined a network yet takes a name such as `db` for the beginning of another network's id. */
  async #withNetworkId(call: Call): Promise<Call> {
    const options = call.options as Dockerode.ContainerCreateOptions;
    const name = options.HostConfig?.NetworkMode ?? '';
    if (!/^[0-9a-f]+$/.test(name)) return call;
    const inspect = { ...GET, path: `/networks/${name}`, abortSignal: call.abortSignal };
    const { Id } = (await this.#askAny(inspect)) as Dockerode.NetworkInspectInfo;
    const endpoints = options.NetworkingConfig?.EndpointsConfig;
    const EndpointsConfig = { ...endpoints, [name]: { ...endpoints?.[name], NetworkID: Id } };
    return { ...call, options: { ...options, NetworkingConfig: { EndpointsConfig } } };
  }

  /** Where to create a container or volume: on the machine in its labels, or where the volumes are that it mounts. */
  async #machineFor(call: Call, mounts: readonly Dockerode.MountSettings[] = []): Promise<Machine> {
    const { Labels } = call.options as { Labels?: Readonly<Record<string, string>> };
    const wanted = Labels?.[LABEL.machine];
    const named = this.machines.find(({ name }) => name === wanted);
    if (named) return named;
    // The label is from when a namesake had not joined yet, or names one of them without its address.
    const namesakes = this.machines.filter(({ name }) => hostNameIn(name) === wanted);
    if (wanted && namesakes.length === 0)
      throw new Error(`${wanted} does not respond, or has left the Swarm`);
    for (const { Type, Source } of mounts) {
      if (Type === 'volume') return this.#machineWith(`/volumes/${Source}`, call);
    }
    const candidates = wanted ? namesakes : this.machines;
    return candidates.find(({ trouble }) => !trouble) ?? (candidates[0] as Machine);
  }

  async #listVolumes(call: Call): Promise<{ Volumes: Dockerode.VolumeInspectInfo[] }> {
    const replies = await this.askAll<{ Volumes: Dockerode.VolumeInspectInfo[] | null }>(call);
    return { Volumes: replies.flatMap(({ answer }) => answer.Volumes ?? []) };
  }

  /** Workers list an overlay network for a while after it was removed, so managers are believed. */
  async #listNetworks(call: Call): Promise<Dockerode.NetworkInspectInfo[]> {
    const replies = await this.askAll<Dockerode.NetworkInspectInfo[]>(call);
    const isManaged = replies.some(({ machine }) => machine.isManager);
    const isBelieved = ({ isManager }: Machine, { Scope }: Dockerode.NetworkInspectInfo): boolean =>
      isManager || !isManaged || Scope !== 'swarm';
    return unique(replies.flatMap(({ machine, answer }) => answer.filter((one) => isBelieved(machine, one))));
  }

  /** Creates an overlay network. The manager chooses its subnet a moment after it has replied. */
  async #createNetwork(call: Call): Promise<unknown> {
    const { abortSignal } = call;
    const options = asOverlay(call.options as Dockerode.NetworkCreateOptions);
    const answer = (await this.#askAny({ ...call, options })) as { Id: string };
    const inspect = { ...GET, path: `/networks/${answer.Id}`, abortSignal };
    for (;;) {
      const { IPAM } = (await this.#askAny(inspect)) as Dockerode.NetworkInspectInfo;
      if (IPAM?.Config?.length) return answer;
      await sleep(20, undefined, { signal: abortSignal });
    }
  }

  /** Removes an overlay network. Managers list it for a moment after they have replied. */
  async #removeNetwork(call: Call): Promise<void> {
    const { path, abortSignal } = call;
    // A container's attachment to a network is a task, which the managers keep until its machine reports that it has ended.
    const isAttached = (error: unknown): boolean => engineWords(error).includes('is in use by task');
    const pace = { timeoutMs: DETACHED_WITHIN_MS, everyMs: 250, signal: abortSignal };
    await retry(() => this.#askAny(call), isAttached, pace);
    const managers = this.machines.filter(({ isManager }) => isManager);
    const isListed = (): Promise<boolean | undefined> =>
      this.#askAny({ ...GET, path, abortSignal }, managers).then(() => true, ignoreNotFound);
    while (await isListed()) await sleep(20, undefined, { signal: abortSignal });
  }

  /** Each machine knows its own containers in a network, and workers only the networks that they have containers in. */
  async #inspectNetwork(call: Call): Promise<Dockerode.NetworkInspectInfo | undefined> {
    const replies = await this.askAll<Dockerode.NetworkInspectInfo>(call);
    const containers = replies.map(({ answer }) => answer.Containers);
    return replies[0] && { ...replies[0].answer, Containers: Object.assign({}, ...containers) };
  }
}

/** What a manager says that has lost most of the others. */
const NO_LEADER = /does not have a leader/;

const NO_MANAGER = 'no manager of the Swarm responds';

/** Without its managers, a Swarm can neither lock a topology nor attach a container to its network. */
function explainLostManagers(error: unknown): never {
  const why = engineWords(error);
  if (engineTrouble(error) === undefined && why !== NO_MANAGER && !NO_LEADER.test(why)) throw error;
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
  return (filters?.label ?? []).every((wanted) => {
    const [name = '', value] = wanted.split(/=(.*)/s);
    return name in labels && (value === undefined || labels[name] === value);
  });
}

const isEveryAddress = (address: string): boolean => address === '0.0.0.0' || address === '::';

/** Overlay networks and copied images are on several machines. */
const unique = <T extends { readonly Id: string }>(all: readonly T[]): T[] => distinctBy(all, ({ Id }) => Id);

/**
 * The options for a network that spans the machines. Each machine takes an address of its own in it, as soon as one of
 * its containers joins: by default the lowest one that is free, which may be meant for a node.
 */
function asOverlay(options: Dockerode.NetworkCreateOptions): Dockerode.NetworkCreateOptions {
  const config = options.IPAM?.Config?.map((one) =>
    one.Subnet ? { ...one, IPRange: lastEighth(one.Subnet) } : one,
  );
  const addresses = config && { IPAM: { ...options.IPAM, Config: config } };
  return { ...options, ...addresses, Driver: 'overlay', Attachable: true };
}
