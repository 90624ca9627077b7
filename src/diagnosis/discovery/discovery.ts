import { networkInterfaces } from 'node:os';
import { type ContainerRow, isDouble, isRowUp, nameBefore } from '../../core/docker/containers/container-row';
import type { Engine } from '../../core/docker/engine';
import { LABEL } from '../../core/docker/labels';
import { isLocalhost } from '../../core/model/addresses/addresses';
import { errorMessage, warnOf } from '../../core/model/failure';
import type { Login } from '../../core/model/secrets';
import type { Answer, ContainerFacts, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { containerOf } from '../../core/model/topology';
import { getOrCreate, groupBy } from '../../core/model/util/collections';
import type { Discoverer, DiscoveryOptions, ServerPlace } from '../../core/monitor/discoverer';
import { connectionKey } from '../../core/monitor/server-target';
import type { TlsIdentity } from '../../core/redis/tls';
import type { TlsFilePaths } from '../../core/startup/configuration';
import { certificatesOf } from './certificates';
import { DiscoveredContainer, type DiscoveredServer } from './discovered-container';
import { DiscoveryProbes } from './discovery-probes';
import { discoveredTopology } from './grouping/discovered-topology';
import { doubtAbout } from './grouping/doubts';
import { type Group, groupServers } from './grouping/group-servers';
import { isStartedThere } from './grouping/same-server';
import { idsIn, kindOfAnswer, namespaceOf, type ServerRecord } from './grouping/sighting';
import { identify } from './identity';
import { SavedLogins } from './saved-logins';

/** How often to compare the saved logins with the engine's containers: once a day, ms. */
const COMPARE_MS = 86_400_000;

/**
 * Discovers servers that this extension did not create, and keeps their latest answers. It only reads from them, over
 * the same connection that is later used for polling.
 */
export class Discovery implements Discoverer {
  readonly #options: DiscoveryOptions;
  readonly #logins: SavedLogins;
  readonly #inquiries: DiscoveryProbes;
  readonly #cases = new Map<string, DiscoveredContainer>();
  /** The containers that were put together for this process alone, by the name of their topology. */
  readonly #named = new Map<string, readonly string[]>();
  #engine: Engine | undefined;
  /** When the saved logins were last compared with the engine's containers, ms since 1970. */
  #comparedAt = 0;

  constructor(options: DiscoveryOptions) {
    this.#options = options;
    this.#logins = new SavedLogins(options.secrets, options.now);
    this.#inquiries = new DiscoveryProbes({
      ...options,
      loginOf: (server) => this.#loginOf(server),
      identityOf: (server) => this.#identityOf(server),
    });
  }

  use(engine: Engine | undefined): void {
    this.#engine = engine;
    this.#comparedAt = 0;
    this.#cases.clear();
    this.#inquiries.use(engine);
  }

  get enabled(): boolean {
    return this.#options.settings().enabled;
  }

  get busy(): boolean {
    return this.#inquiries.busy;
  }

  isUsing(key: string): boolean {
    const at = key.lastIndexOf(':');
    const one = this.#cases.get(key.slice(0, at));
    return one !== undefined && (one.examining || one.servers.has(Number(key.slice(at + 1))));
  }

  look(rows: readonly ContainerRow[], mayAsk: boolean): void {
    const { ignore } = this.#options.settings();
    const present = new Map(
      rows
        .filter((row) => !row.labels && mayBeServer(row) && !isIgnored(row.facts.name, ignore))
        .filter((row) => !isDouble(row, rows))
        .map((row) => [row.facts.id, row]),
    );
    for (const [id, one] of [...this.#cases]) {
      if (present.has(id)) continue;
      this.#cases.delete(id);
      if (this.enabled && !rows.some(({ facts }) => facts.id === id)) void this.#forgetLogins(one);
    }
    // Podman does not list whose network a container shares, so that is known only once it has been inspected.
    const holderOf = ({ joins, facts }: ContainerRow) => joins ?? this.#cases.get(facts.id)?.startup?.joins;
    const holders = new Set(rows.map(holderOf));
    for (const [id, listed] of present) {
      const joins = holderOf(listed);
      const holder = joins === undefined ? undefined : rows.find(({ facts }) => facts.id === joins);
      const row = inNetworkOf(listed, holder);
      const one = getOrCreate(this.#cases, id, () => new DiscoveredContainer(row));
      one.see(row);
      one.holder = holder;
      one.isHolder = holders.has(id);
    }
    if (this.enabled && this.#options.now() - this.#comparedAt > COMPARE_MS) void this.#compareLogins(rows);
    if (mayAsk) this.#inquiries.begin(this.#cases.values());
  }

  settle(mostMs: number, which: 'likely' | 'all' = 'likely'): Promise<boolean> {
    return this.#inquiries.settle(mostMs, which);
  }

  topologies(
    rows: readonly ContainerRow[],
    ours: readonly TopologySnapshot[],
    previous: ReadonlyMap<string, TopologySnapshot>,
  ): TopologySnapshot[] {
    const engine = this.#engine;
    if (!engine || !this.enabled) return [];
    const found = new Map(this.#servers().map((server) => [server.id, server]));
    forgetCrossedAnswers([...found.values()]);
    const lists = [...this.#named.values(), ...(this.#options.settings().together ?? [])];
    const sightings = [...found.values()].map(({ found: record }) => {
      const { name, id } = record.row.facts;
      return {
        ...record,
        together: lists.find((list) => list.includes(nameBefore(name, id) ?? name))?.join(),
      };
    });
    const nameOf = ({ members }: Group): string | undefined =>
      [...this.#named].find(([, list]) => members.some(({ together }) => together === list.join()))?.[0];
    const hostAddresses = hostAddressesOf(engine);
    const groups = groupServers([...sightings, ...ourServers(rows, ours)], hostAddresses);
    // A proxy would otherwise turn into a node whenever the server behind it is down.
    for (const [other, server] of groups.flatMap(({ duplicates }) => [...duplicates]))
      if (
        other.startsServer
          ? isStartedThere(server) && !isStartedThere(other)
          : server.startsServer || server.ours
      )
        found.get(other.id)?.home.disown(other.port);
    const made = [...identify(groups, engine.id)].map(([group, { id, name }]) =>
      discoveredTopology(
        group,
        { id, name: nameOf(group) ?? name, doubt: doubtAbout(group, groups) },
        {
          engine: engine.id,
          hostAddresses,
          previous: previous.get(id),
          answerOf: ({ id }) => found.get(id)?.answer,
          now: this.#options.now(),
        },
      ),
    );
    // A partly discovered topology could keep an id that differs from the one in other windows.
    for (const { id, nodes } of this.busy ? [] : made) {
      for (const node of nodes) {
        const server = this.#serverAt(node);
        if (server) server.topology = id;
      }
    }
    if (noteMentionedPorts(made, [...this.#cases.values()])) this.#options.onChange();
    return made;
  }

  nameMembers(name: string, containers: readonly string[]): void {
    this.#named.set(name, containers);
  }

  containerNamed(name: string): ContainerFacts | undefined {
    return this.#servers().find(({ home }) => home.row.facts.name === name)?.home.row.facts;
  }

  get stoppedNames(): string[] {
    return [...this.#cases.values()].flatMap(({ row: { facts } }) =>
      facts.state === 'exited' ? [facts.name] : [],
    );
  }

  took(node: ServerPlace, answer: Answer): void {
    if (this.#serverAt(node)?.take(answer)) this.#options.onChange();
  }

  async loginOf(node: ServerPlace): Promise<Login | undefined> {
    const server = this.#serverAt(node);
    return server && this.#loginOf(server);
  }

  async identityOf(node: ServerPlace): Promise<TlsIdentity | undefined> {
    const server = this.#serverAt(node);
    return server && this.#identityOf(server);
  }

  tlsFilesOf(node: ServerPlace): TlsFilePaths | undefined {
    const server = this.#serverAt(node);
    return server?.tls && server.home.startup?.tls?.files;
  }

  tryLogin(node: ServerPlace, login: Login): void {
    const server = this.#serverAt(node);
    if (server) this.#logins.attempt(connectionKey(server.node), login);
  }

  async keepLogin(node: ServerPlace): Promise<void> {
    const server = this.#serverAt(node);
    if (server) await this.#logins.keep(connectionKey(server.node));
  }

  discardLogin(node: ServerPlace): void {
    const server = this.#serverAt(node);
    if (server) this.#logins.discard(connectionKey(server.node));
  }

  copyLogin({ container, port }: ServerPlace, newContainerId: string): Promise<void> {
    const made = { port, container: container && { ...container, id: newContainerId } };
    return this.#logins.copy(connectionKey({ port, container }), connectionKey(made));
  }

  async #forgetLogins({ servers, row }: DiscoveredContainer): Promise<void> {
    try {
      for (const { node } of servers.values()) await this.#logins.forget(connectionKey(node));
    } catch (error) {
      this.#options.log.warn(`a password for ${row.facts.name} could not be deleted: ${errorMessage(error)}`);
    }
  }

  async #compareLogins(rows: readonly ContainerRow[]): Promise<void> {
    this.#comparedAt = this.#options.now();
    const ids = new Set(rows.map(({ facts }) => facts.id));
    await this.#logins.see(ids).catch(warnOf(this.#options.log, 'old passwords could not be deleted'));
  }

  async #loginOf({ node, home }: DiscoveredServer): Promise<Login | undefined> {
    return (await this.#logins.of(connectionKey(node))) ?? home.startup?.login;
  }

  async #identityOf({ tls, home }: DiscoveredServer): Promise<TlsIdentity | undefined> {
    return this.#engine && tls && certificatesOf(this.#engine, home, this.#options.now());
  }

  #servers(): DiscoveredServer[] {
    return [...this.#cases.values()].flatMap((one) => [...one.servers.values()]);
  }

  #serverAt({ container, port }: ServerPlace): DiscoveredServer | undefined {
    return container && this.#cases.get(container.id)?.servers.get(port);
  }
}

/**
 * Two containers that each start a server in a network of their own cannot have the same one. A question has then gone to an
 * address that has changed hands. Taken for a second way to the other server, one of them would never be asked again.
 */
function forgetCrossedAnswers(servers: readonly DiscoveredServer[]): void {
  const answering = servers
    .map((server) => ({ server, record: server.found }))
    .filter(({ record }) => record.told?.server.runId && isStartedThere(record));
  for (const same of groupBy(answering, ({ record }) => record.told?.server.runId))
    if (new Set(same.map(({ record }) => namespaceOf(record.row))).size > 1)
      for (const { server } of same) server.answer = undefined;
}

const NAME = /redis|valkey|keydb|sentinel/i;

/** The default ports of servers and sentinels, and the ports that tutorials commonly use for clusters. */
const PORTS: ReadonlySet<number> = new Set([6379, 26_379, 7000, 7001, 7002, 7003, 7004, 7005]);

/** Whether a container's image, command, or port suggests a server. Only its answer confirms it. */
export function mayBeServer({ facts, command, ports, rawLabels }: ContainerRow): boolean {
  // A temporary helper container of ours, such as a server that reads a backup.
  if (LABEL.held in rawLabels || LABEL.probe in rawLabels) return false;
  return NAME.test(facts.image) || NAME.test(command) || ports.some(({ inside }) => PORTS.has(inside));
}

/** Whether the user's settings exclude a container. @param ignore container names; `*` matches any characters */
export function isIgnored(name: string, ignore: readonly string[]): boolean {
  return ignore.some((pattern) => {
    const parts = pattern
      .trim()
      .split('*')
      .map((part) => part.replace(/[\\^$.|?+()[\]{}]/g, '\\$&'));
    return pattern.trim() !== '' && new RegExp(`^${parts.join('.*')}$`).test(name);
  });
}

/**
 * Tells containers about their ports that servers mention and that have not been probed, as they may belong to further
 * servers.
 * @returns whether any of them is new
 */
function noteMentionedPorts(
  topologies: readonly TopologySnapshot[],
  cases: readonly DiscoveredContainer[],
): boolean {
  const running = cases.filter(({ runs, servers }) => runs && servers.size > 0);
  let isAnyNew = false;
  for (const { nodes } of topologies) {
    const homes = new Set(nodes.flatMap(({ container }) => container?.id ?? []));
    for (const stranger of nodes.filter(({ container }) => !container))
      for (const one of running) if (isIn(one, stranger, homes) && one.hear(stranger.port)) isAnyNew = true;
  }
  return isAnyNew;
}

/**
 * Whether an address belongs to a container: either its own address, or a loopback address that one of its servers may
 * have mentioned.
 */
function isIn(
  { row }: DiscoveredContainer,
  { host: ip = '' }: NodeSnapshot,
  homes: ReadonlySet<string>,
): boolean {
  return isLocalhost(ip) ? homes.has(row.facts.id) : row.addresses.some((address) => address.ip === ip);
}

export const hostAddressesOf = ({ local }: Engine): string[] =>
  local ? Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map((one) => one.address)) : [];

/** The nodes of the topologies created here: a discovered server may replicate or monitor one of them. */
function ourServers(rows: readonly ContainerRow[], ours: readonly TopologySnapshot[]): ServerRecord[] {
  const nodes = new Map(ours.flatMap((t) => t.nodes).map((n) => [containerOf(n).id, n]));
  return rows.flatMap((row): ServerRecord[] => {
    const node = nodes.get(row.facts.id);
    if (!node) return [];
    const { answer, port, name, intended } = node;
    const told = answer.kind === 'data' || answer.kind === 'sentinel' ? answer : undefined;
    const kind = told ? kindOfAnswer(told) : intended === 'sentinel' ? 'sentinel' : 'data';
    const ids = told ? idsIn(told) : [];
    const id = row.facts.name;
    return [{ row, port, id, name, kind, aliases: [name], ours: true, told, ids, before: undefined }];
  });
}

/** Gives a container that shares a network the addresses and ports that the engine lists only for the holder. */
export function inNetworkOf(row: ContainerRow, holder: ContainerRow | undefined): ContainerRow {
  if (!holder) return row;
  const { name, id, ip, networkName, networkId, gateways = [], publishedOn } = holder.facts;
  const { addresses, networks, hostNetwork } = holder;
  const isUp = isRowUp(row);
  const sharedNetwork = hostNetwork ? undefined : { holder: name, ip };
  return {
    ...row,
    facts: { ...row.facts, ip, networkName, networkId, gateways, publishedOn, sharedNetwork },
    addresses,
    networks,
    ports: isUp ? holder.ports : [],
    hostNetwork,
    joins: id,
  };
}
