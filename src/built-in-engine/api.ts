import { release } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ContainerCreateOptions, EndpointSettings } from 'dockerode';
import { folderFor, pack, pathStat, unpack } from './archives';
import type { Container } from './container';
import { signalNamed } from './container-options';
import { inspectContainer, listedContainer } from './container-views';
import { type Containers, endpointFor } from './containers';
import type { Events } from './events';
import type { Execs, ExecWish } from './execs';
import { API_VERSION, type Call, conflict, Refusal, type Route, readJson, route, unsupported } from './http';
import { type Images, inspectImage, listedImage } from './images';
import { sendLog, startOfTail } from './log-file';
import { gatewayOf, type Network, type Networks, type NetworkWish } from './networks';
import { inspectVolume, type Volumes } from './volumes';

export interface Parts {
  readonly images: Images;
  readonly volumes: Volumes;
  readonly networks: Networks;
  readonly containers: Containers;
  readonly execs: Execs;
  readonly events: Events;
}

/**
 * The part of Docker's API that Topology Lab uses, plus what the `docker` command needs to create images and run them.
 */
export function routesOf(parts: Parts): Route[] {
  return [...engineRoutes(parts), ...containerRoutes(parts), ...execRoutes(parts), ...otherRoutes(parts)];
}

const engineRoutes = ({ events }: Parts): Route[] => [
  route('GET', '/_ping', 200, () => 'OK'),
  route('HEAD', '/_ping', 200, () => 'OK'),
  route('GET', '/version', 200, () => ({
    Platform: { Name: 'Built-in engine' },
    Version: '1.0 (built-in)',
    ApiVersion: API_VERSION,
    MinAPIVersion: '1.24',
    Os: 'linux',
    Arch: process.arch,
    KernelVersion: release(),
    Components: [],
  })),
  route('GET', '/events', 200, ({ query, response }) =>
    events.stream(response, query.get('since'), filtersIn(query)),
  ),
];

function containerRoutes({ containers, networks }: Parts): Route[] {
  const on = (
    method: string,
    path: string,
    status: number,
    act: (one: Container, call: Call) => unknown,
  ): Route =>
    route(method, `/containers/([^/]+)${path}`, status, (call) => act(containers.find(call.name), call));
  return [
    route('GET', '/containers/json', 200, ({ query }) => {
      const { label = [], name = [], status = [], id = [], volume = [] } = filtersIn(query);
      const all = isSet(query, 'all') || status.length > 0;
      return containers
        .list()
        .filter(({ record, state }) => all || record.running || status.includes(state))
        .filter(({ record }) => hasLabels(record.config.Labels, label))
        .filter(({ record }) => name.every((part) => `/${record.name}`.includes(part)))
        .filter((one) => id.every((start) => one.id.startsWith(start)))
        .sort((a, b) => b.record.createdAt - a.record.createdAt)
        .map((container) => listedContainer(container, networks.list()))
        .filter(({ Mounts }) => volume.length === 0 || Mounts.some(({ Name }) => volume.includes(Name)));
    }),
    route('POST', '/containers/create', 201, async ({ query, body }) => {
      const wish = await readJson<ContainerCreateOptions>(body);
      return { Id: (await containers.create(wish, query.get('name') ?? undefined)).id, Warnings: [] };
    }),
    on('GET', '/json', 200, (container) => inspectContainer(container, networks.list())),
    on('POST', '/start', 204, (container) => container.start()),
    on('POST', '/stop', 204, (container, { query }) => container.stop(secondsIn(query))),
    on('POST', '/restart', 204, async (container, { query }) => {
      if (container.record.running) await container.stop(secondsIn(query));
      await container.start();
      containers.tell(container, 'restart');
    }),
    on('POST', '/kill', 204, async (container, { query }) => {
      const signal = signalNamed(query.get('signal') || 'SIGKILL');
      container.kill(signal);
      if (signal === 'SIGKILL') await container.nextEnd();
    }),
    on('POST', '/pause', 204, (container) => container.pause()),
    on('POST', '/unpause', 204, (container) => container.unpause()),
    on('POST', '/rename', 204, (container, { query }) =>
      containers.rename(container, query.get('name') ?? ''),
    ),
    on('DELETE', '', 204, (container, { query }) =>
      containers.remove(container, { force: isSet(query, 'force'), volumes: isSet(query, 'v') }),
    ),
    on('POST', '/wait', 200, waitFor),
    on('POST', '/attach', 200, attach),
    on('GET', '/logs', 200, async (container, { query, converse }) => {
      if (Number(query.get('since') ?? 0) || Number(query.get('until') ?? 0) || isSet(query, 'timestamps'))
        throw unsupported('tell when something was logged');
      const tail = query.get('tail') ?? 'all';
      const { log } = container.traces;
      const from = tail === 'all' ? 0 : startOfTail(log, Number(tail));
      const ended = isSet(query, 'follow') && container.record.running ? container.nextEnd() : undefined;
      await sendLog(log, from, converse().output, ended);
    }),
    on('GET', '/stats', 200, async (container, { query }) => {
      if (query.get('stream') !== 'false') throw unsupported('go on telling what a container uses');
      const before = { used: container.processorTime(), at: new Date() };
      await sleep(1000);
      return {
        preread: before.at.toISOString(),
        read: new Date().toISOString(),
        precpu_stats: { cpu_usage: { total_usage: before.used } },
        cpu_stats: { cpu_usage: { total_usage: container.processorTime() } },
      };
    }),
    on('HEAD', '/archive', 200, (container, { query, response }) => {
      const path = query.get('path') ?? '';
      const stat = pathStat(containers.rootWith(container, path), path);
      response.writeHead(200, { 'X-Docker-Container-Path-Stat': stat }).end();
    }),
    on('GET', '/archive', 200, async (container, { query, response }) => {
      const path = query.get('path') ?? '';
      const root = containers.rootWith(container, path);
      const stat = pathStat(root, path);
      response.writeHead(200, { 'Content-Type': 'application/x-tar', 'X-Docker-Container-Path-Stat': stat });
      await pack(root, path, response);
    }),
    on('PUT', '/archive', 200, async (container, { query, body }) => {
      const path = query.get('path') ?? '';
      await unpack(body, folderFor(containers.rootWith(container, path), path));
    }),
  ];
}

async function waitFor(container: Container, { query, response }: Call): Promise<void> {
  const { running, exitCode = 0 } = container.record;
  const over = !running && !['next-exit', 'removed'].includes(query.get('condition') ?? '');
  const end = over ? Promise.resolve(exitCode) : container.nextEnd();
  // Clients start the container only after they have received the headers of this response.
  response.writeHead(200, { 'Content-Type': 'application/json' }).flushHeaders();
  response.end(JSON.stringify({ StatusCode: await end }));
}

async function attach(container: Container, { query, converse }: Call): Promise<void> {
  const ended = container.nextEnd();
  const from = startOfTail(container.traces.log, 0);
  const { input, output } = converse();
  const { OpenStdin, StdinOnce } = container.record.config;
  if (isSet(query, 'stdin') && OpenStdin) {
    input.on('data', (piece) => container.input?.write(piece));
    const leave = (): void => {
      if (StdinOnce) container.input?.end();
    };
    for (const event of ['end', 'close', 'error']) input.on(event, leave);
  }
  await sendLog(container.traces.log, from, output, ended);
}

function execRoutes({ containers, execs }: Parts): Route[] {
  return [
    route('POST', '/containers/([^/]+)/exec', 201, async ({ name, body }) => ({
      Id: execs.create(containers.find(name), await readJson<ExecWish>(body)),
    })),
    route('POST', '/exec/([^/]+)/start', 200, async ({ name, body, converse }) => {
      const exec = execs.find(name);
      const { Detach } = await readJson<{ Detach?: boolean }>(body);
      await execs.start(exec, Detach ? undefined : converse);
    }),
    route('POST', '/exec/([^/]+)/resize', 200, ({ name, query }) =>
      execs.resize(execs.find(name), query.get('w') ?? '', query.get('h') ?? ''),
    ),
    route('GET', '/exec/([^/]+)/json', 200, ({ name }) => {
      const { container, running, exitCode, pid } = execs.find(name);
      return { ID: name, Running: running, ExitCode: exitCode, Pid: pid, ContainerID: container.id };
    }),
  ];
}

function otherRoutes({ events, images, volumes, networks, containers }: Parts): Route[] {
  const inspectNetwork = (network: Network) => ({
    Id: network.id,
    Name: network.name,
    Driver: network.driver,
    Scope: 'local',
    Labels: network.labels,
    Created: new Date(network.createdAt).toISOString(),
    IPAM: {
      Driver: 'default',
      Config: network.subnet ? [{ Subnet: network.subnet, Gateway: gatewayOf(network) }] : [],
    },
    Containers: Object.fromEntries(
      containers
        .membersOf(network.name)
        .map(({ container, address }) => [
          container.id,
          { Name: container.record.name, IPv4Address: `${address}/16` },
        ]),
    ),
  });
  return [
    route('GET', '/images/json', 200, () => images.list().map(listedImage)),
    route('POST', '/images/create', 200, async ({ query, body, response }) => {
      const tag = query.get('tag') ?? '';
      const named = query.get('repo') ?? query.get('fromImage') ?? '';
      const reference = tag && `${named}${tag.startsWith('sha256:') ? '@' : ':'}${tag}`;
      if (query.get('fromSrc') === '-')
        return { status: (await images.import(body, reference || named, query.getAll('changes'))).id };
      const tell = (line: object): void => void response.write(`${JSON.stringify(line)}\n`);
      const login = readLogin(response.req.headers['x-registry-auth']);
      response.writeHead(200, { 'Content-Type': 'application/json' });
      // Docker reports errors as lines of the progress stream.
      await images.pull(reference || named, login, tell).catch((error: unknown) => {
        const message = error instanceof Error ? error.message : String(error);
        tell({ error: message, errorDetail: { message } });
      });
      response.end();
    }),
    route('GET', '/images/(.+)/json', 200, ({ name }) => inspectImage(images.find(name))),
    route('POST', '/images/(.+)/tag', 201, ({ name, query }) =>
      images.tag(name, `${query.get('repo')}:${query.get('tag') || 'latest'}`),
    ),
    route('DELETE', '/images/(.+)', 200, async ({ name }) => {
      await images.remove(name);
      return [{ Untagged: name }];
    }),

    route('GET', '/networks', 200, ({ query }) =>
      networks.list().filter(matching(query)).map(inspectNetwork),
    ),
    route('POST', '/networks/create', 201, async ({ body }) => ({
      Id: networks.create(await readJson<NetworkWish>(body)).id,
      Warning: '',
    })),
    route('GET', '/networks/([^/]+)', 200, ({ name }) => inspectNetwork(networks.find(name))),
    route('DELETE', '/networks/([^/]+)', 204, ({ name }) => {
      const network = networks.find(name);
      if (containers.membersOf(network.name).length > 0)
        throw new Refusal(403, `network ${network.name} has active endpoints`);
      return networks.remove(network);
    }),
    route('POST', '/networks/([^/]+)/connect', 200, async ({ name, body }) => {
      const { Container, EndpointConfig } = await readJson<{
        Container: string;
        EndpointConfig?: Partial<EndpointSettings>;
      }>(body);
      const endpoint = endpointFor(EndpointConfig);
      const network = networks.find(name);
      if (endpoint.fixed && !network.isSubnetChosen)
        throw new Refusal(
          400,
          'user specified IP address is supported only when connecting to networks with user configured subnets',
        );
      containers.connect(containers.find(Container), network.name, endpoint);
    }),
    route('POST', '/networks/([^/]+)/disconnect', 200, async ({ name, body }) => {
      const { Container } = await readJson<{ Container: string }>(body);
      containers.disconnect(containers.find(Container), networks.find(name).name);
    }),

    route('GET', '/volumes', 200, ({ query }) => ({
      Volumes: volumes.list().filter(matching(query)).map(inspectVolume),
      Warnings: [],
    })),
    route('POST', '/volumes/create', 201, async ({ body }) => {
      const { Name, Labels } = await readJson<{ Name: string; Labels?: Record<string, string> }>(body);
      const volume = volumes.create(Name, Labels ?? {});
      events.emit('volume', 'create', Name, { driver: 'local' });
      return inspectVolume(volume);
    }),
    route('GET', '/volumes/([^/]+)', 200, ({ name }) => inspectVolume(volumes.find(name))),
    route('DELETE', '/volumes/([^/]+)', 204, ({ name }) => {
      const user = containers.userOf(name);
      if (user) throw conflict(`remove ${name}: volume is in use - [${user.id}]`);
      return volumes.remove(name);
    }),
  ];
}

/** The `name:password` that a client sends for a registry. Tokens, which few registries use, are not supported. */
function readLogin(header: string | string[] | undefined): string | undefined {
  if (header === undefined) return undefined;
  const json = Buffer.from(String(header), 'base64url').toString();
  const { username, password } = JSON.parse(json) as { username?: string; password?: string };
  return username ? `${username}:${password}` : undefined;
}

const isSet = (query: URLSearchParams, name: string): boolean => /^(1|true)$/i.test(query.get(name) ?? '');

function secondsIn(query: URLSearchParams): number | undefined {
  const seconds = query.get('t');
  return seconds === null ? undefined : Number(seconds);
}

/** Filters such as `{"label":["a","b=c"]}`; old clients send `{"label":{"a":true}}`. */
function filtersIn(query: URLSearchParams): Record<string, string[]> {
  const filters = JSON.parse(query.get('filters') || '{}') as Record<
    string,
    string[] | Record<string, boolean>
  >;
  return Object.fromEntries(
    Object.entries(filters).map(([name, wanted]) => [
      name,
      Array.isArray(wanted) ? wanted : Object.keys(wanted),
    ]),
  );
}

function matching(query: URLSearchParams): (one: Pick<Network, 'name' | 'labels'>) => boolean {
  const { label = [], name = [] } = filtersIn(query);
  return (one) => hasLabels(one.labels, label) && name.every((part) => one.name.includes(part));
}

const hasLabels = (labels: Readonly<Record<string, string>>, wanted: readonly string[]): boolean =>
  wanted.every((label) => {
    const [name = '', value] = label.split(/=(.*)/s);
    return name in labels && (value === undefined || labels[name] === value);
  });
