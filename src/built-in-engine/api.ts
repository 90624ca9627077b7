import { release } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ContainerCreateOptions, EndpointSettings } from 'dockerode';
import { extractionFolder, packArchive, pathStatHeader, unpackArchive } from './archives';
import type { EngineContainer } from './container';
import { parseSignal } from './container-options';
import { containerInspectResponse, containerListItem } from './container-views';
import { type ContainerManager, networkEndpointFromSettings } from './containers';
import type { EventBus } from './events';
import type { ExecManager, ExecOptions } from './execs';
import { API_VERSION, type ApiRequest, type ApiRoute, defineRoute, readJsonBody } from './http';
import { conflictError, HttpError, unsupportedError } from './http-error';
import { type ImageManager, imageInspectResponse, imageListItem } from './images';
import { offsetOfLastLines, sendLog } from './log-file';
import { gatewayOf, type NetworkCreateOptions, type NetworkManager, type NetworkRecord } from './networks';
import { type VolumeManager, volumeInspectResponse } from './volumes';

export interface EngineServices {
  readonly images: ImageManager;
  readonly volumes: VolumeManager;
  readonly networks: NetworkManager;
  readonly containers: ContainerManager;
  readonly execs: ExecManager;
  readonly events: EventBus;
}

/**
 * The part of Docker's API that Topology Lab uses, plus what the `docker` command needs to create images and run them.
 */
export function apiRoutes(services: EngineServices): ApiRoute[] {
  return [
    ...engineRoutes(services),
    ...containerRoutes(services),
    ...execRoutes(services),
    ...imageNetworkVolumeRoutes(services),
  ];
}

const engineRoutes = ({ events }: EngineServices): ApiRoute[] => [
  defineRoute('GET', '/_ping', 200, () => 'OK'),
  defineRoute('HEAD', '/_ping', 200, () => 'OK'),
  defineRoute('GET', '/version', 200, () => ({
    Platform: { Name: 'Built-in engine' },
    Version: '1.0 (built-in)',
    ApiVersion: API_VERSION,
    MinAPIVersion: '1.24',
    Os: 'linux',
    Arch: process.arch,
    KernelVersion: release(),
    Components: [],
  })),
  defineRoute('GET', '/events', 200, ({ query, response }) =>
    events.stream(response, query.get('since'), parseFilters(query)),
  ),
];

function containerRoutes({ containers, networks }: EngineServices): ApiRoute[] {
  const containerRoute = (
    method: string,
    path: string,
    status: number,
    handler: (container: EngineContainer, request: ApiRequest) => unknown,
  ): ApiRoute =>
    defineRoute(method, `/containers/([^/]+)${path}`, status, (request) =>
      handler(containers.find(request.name), request),
    );
  return [
    defineRoute('GET', '/containers/json', 200, ({ query }) => {
      const { label = [], name = [], status = [], id = [], volume = [] } = parseFilters(query);
      const includesStopped = isQueryFlagSet(query, 'all') || status.length > 0;
      return containers
        .list()
        .filter(({ record, state }) => includesStopped || record.running || status.includes(state))
        .filter(({ record }) => hasLabels(record.config.Labels, label))
        .filter(({ record }) => name.every((part) => `/${record.name}`.includes(part)))
        .filter((one) => id.every((prefix) => one.id.startsWith(prefix)))
        .sort((a, b) => b.record.createdAt - a.record.createdAt)
        .map((container) => containerListItem(container, networks.list()))
        .filter(({ Mounts }) => volume.length === 0 || Mounts.some(({ Name }) => volume.includes(Name)));
    }),
    defineRoute('POST', '/containers/create', 201, async ({ query, body }) => {
      const createOptions = await readJsonBody<ContainerCreateOptions>(body);
      return {
        Id: (await containers.create(createOptions, query.get('name') ?? undefined)).id,
        Warnings: [],
      };
    }),
    containerRoute('GET', '/json', 200, (container) => containerInspectResponse(container, networks.list())),
    containerRoute('POST', '/start', 204, (container) => container.start()),
    containerRoute('POST', '/stop', 204, (container, { query }) => container.stop(timeoutSecondsOf(query))),
    containerRoute('POST', '/restart', 204, async (container, { query }) => {
      if (container.record.running) await container.stop(timeoutSecondsOf(query));
      await container.start();
      containers.emitEvent(container, 'restart');
    }),
    containerRoute('POST', '/kill', 204, async (container, { query }) => {
      const signal = parseSignal(query.get('signal') || 'SIGKILL');
      container.kill(signal);
      if (signal === 'SIGKILL') await container.waitForNextExit();
    }),
    containerRoute('POST', '/pause', 204, (container) => container.pause()),
    containerRoute('POST', '/unpause', 204, (container) => container.unpause()),
    containerRoute('POST', '/rename', 204, (container, { query }) =>
      containers.rename(container, query.get('name') ?? ''),
    ),
    containerRoute('DELETE', '', 204, (container, { query }) =>
      containers.remove(container, {
        force: isQueryFlagSet(query, 'force'),
        volumes: isQueryFlagSet(query, 'v'),
      }),
    ),
    containerRoute('POST', '/wait', 200, waitForContainer),
    containerRoute('POST', '/attach', 200, attachToContainer),
    containerRoute('GET', '/logs', 200, async (container, { query, hijack }) => {
      if (
        Number(query.get('since') ?? 0) ||
        Number(query.get('until') ?? 0) ||
        isQueryFlagSet(query, 'timestamps')
      )
        throw unsupportedError('tell when something was logged');
      const tail = query.get('tail') ?? 'all';
      const { logFile: log } = container.outputFiles;
      const startOffset = tail === 'all' ? 0 : offsetOfLastLines(log, Number(tail));
      const containerExit =
        isQueryFlagSet(query, 'follow') && container.record.running ? container.waitForNextExit() : undefined;
      await sendLog(log, startOffset, hijack().output, containerExit);
    }),
    containerRoute('GET', '/stats', 200, async (container, { query }) => {
      if (query.get('stream') !== 'false') throw unsupportedError('go on telling what a container uses');
      const firstSample = { used: container.cpuTimeNs(), at: new Date() };
      await sleep(1000);
      return {
        preread: firstSample.at.toISOString(),
        read: new Date().toISOString(),
        precpu_stats: { cpu_usage: { total_usage: firstSample.used } },
        cpu_stats: { cpu_usage: { total_usage: container.cpuTimeNs() } },
      };
    }),
    containerRoute('HEAD', '/archive', 200, (container, { query, response }) => {
      const path = query.get('path') ?? '';
      const stat = pathStatHeader(containers.rootForPath(container, path), path);
      response.writeHead(200, { 'X-Docker-Container-Path-Stat': stat }).end();
    }),
    containerRoute('GET', '/archive', 200, async (container, { query, response }) => {
      const path = query.get('path') ?? '';
      const root = containers.rootForPath(container, path);
      const stat = pathStatHeader(root, path);
      response.writeHead(200, { 'Content-Type': 'application/x-tar', 'X-Docker-Container-Path-Stat': stat });
      await packArchive(root, path, response);
    }),
    containerRoute('PUT', '/archive', 200, async (container, { query, body }) => {
      const path = query.get('path') ?? '';
      await unpackArchive(body, extractionFolder(containers.rootForPath(container, path), path));
    }),
  ];
}

async function waitForContainer(container: EngineContainer, { query, response }: ApiRequest): Promise<void> {
  const { running, exitCode = 0 } = container.record;
  const hasExited = !running && !['next-exit', 'removed'].includes(query.get('condition') ?? '');
  const exit = hasExited ? Promise.resolve(exitCode) : container.waitForNextExit();
  // Clients start the container only after they have received the headers of this response.
  response.writeHead(200, { 'Content-Type': 'application/json' }).flushHeaders();
  response.end(JSON.stringify({ StatusCode: await exit }));
}

async function attachToContainer(container: EngineContainer, { query, hijack }: ApiRequest): Promise<void> {
  const containerExit = container.waitForNextExit();
  const startOffset = offsetOfLastLines(container.outputFiles.logFile, 0);
  const { input, output } = hijack();
  const { OpenStdin, StdinOnce } = container.record.config;
  if (isQueryFlagSet(query, 'stdin') && OpenStdin) {
    input.on('data', (chunk) => container.stdin?.write(chunk));
    const onDetach = (): void => {
      if (StdinOnce) container.stdin?.end();
    };
    for (const event of ['end', 'close', 'error']) input.on(event, onDetach);
  }
  await sendLog(container.outputFiles.logFile, startOffset, output, containerExit);
}

function execRoutes({ containers, execs }: EngineServices): ApiRoute[] {
  return [
    defineRoute('POST', '/containers/([^/]+)/exec', 201, async ({ name, body }) => ({
      Id: execs.create(containers.find(name), await readJsonBody<ExecOptions>(body)),
    })),
    defineRoute('POST', '/exec/([^/]+)/start', 200, async ({ name, body, hijack }) => {
      const exec = execs.find(name);
      const { Detach } = await readJsonBody<{ Detach?: boolean }>(body);
      await execs.start(exec, Detach ? undefined : hijack);
    }),
    defineRoute('POST', '/exec/([^/]+)/resize', 200, ({ name, query }) =>
      execs.resize(execs.find(name), query.get('w') ?? '', query.get('h') ?? ''),
    ),
    defineRoute('GET', '/exec/([^/]+)/json', 200, ({ name }) => {
      const { container, running, exitCode, pid } = execs.find(name);
      return { ID: name, Running: running, ExitCode: exitCode, Pid: pid, ContainerID: container.id };
    }),
  ];
}

function imageNetworkVolumeRoutes({
  events,
  images,
  volumes,
  networks,
  containers,
}: EngineServices): ApiRoute[] {
  const inspectNetwork = (network: NetworkRecord) => ({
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
        .runningContainersInNetwork(network.name)
        .map(({ container, address }) => [
          container.id,
          { Name: container.record.name, IPv4Address: `${address}/16` },
        ]),
    ),
  });
  return [
    defineRoute('GET', '/images/json', 200, () => images.list().map(imageListItem)),
    defineRoute('POST', '/images/create', 200, async ({ query, body, response }) => {
      const tag = query.get('tag') ?? '';
      const repository = query.get('repo') ?? query.get('fromImage') ?? '';
      const reference = tag && `${repository}${tag.startsWith('sha256:') ? '@' : ':'}${tag}`;
      if (query.get('fromSrc') === '-')
        return { status: (await images.import(body, reference || repository, query.getAll('changes'))).id };
      const sendProgress = (line: object): void => void response.write(`${JSON.stringify(line)}\n`);
      const login = parseRegistryLogin(response.req.headers['x-registry-auth']);
      response.writeHead(200, { 'Content-Type': 'application/json' });
      // Docker reports errors as lines of the progress stream.
      await images.pull(reference || repository, login, sendProgress).catch((error: unknown) => {
        const message = error instanceof Error ? error.message : String(error);
        sendProgress({ error: message, errorDetail: { message } });
      });
      response.end();
    }),
    defineRoute('GET', '/images/(.+)/json', 200, ({ name }) => imageInspectResponse(images.find(name))),
    defineRoute('POST', '/images/(.+)/tag', 201, ({ name, query }) =>
      images.tag(name, `${query.get('repo')}:${query.get('tag') || 'latest'}`),
    ),
    defineRoute('DELETE', '/images/(.+)', 200, async ({ name }) => {
      await images.remove(name);
      return [{ Untagged: name }];
    }),

    defineRoute('GET', '/networks', 200, ({ query }) =>
      networks.list().filter(createFilterPredicate(query)).map(inspectNetwork),
    ),
    defineRoute('POST', '/networks/create', 201, async ({ body }) => ({
      Id: networks.create(await readJsonBody<NetworkCreateOptions>(body)).id,
      Warning: '',
    })),
    defineRoute('GET', '/networks/([^/]+)', 200, ({ name }) => inspectNetwork(networks.find(name))),
    defineRoute('DELETE', '/networks/([^/]+)', 204, ({ name }) => {
      const network = networks.find(name);
      if (containers.runningContainersInNetwork(network.name).length > 0)
        throw new HttpError(403, `network ${network.name} has active endpoints`);
      return networks.remove(network);
    }),
    defineRoute('POST', '/networks/([^/]+)/connect', 200, async ({ name, body }) => {
      const { Container, EndpointConfig } = await readJsonBody<{
        Container: string;
        EndpointConfig?: Partial<EndpointSettings>;
      }>(body);
      const endpoint = networkEndpointFromSettings(EndpointConfig);
      const network = networks.find(name);
      if (endpoint.fixed && !network.isSubnetChosen)
        throw new HttpError(
          400,
          'user specified IP address is supported only when connecting to networks with user configured subnets',
        );
      containers.connect(containers.find(Container), network.name, endpoint);
    }),
    defineRoute('POST', '/networks/([^/]+)/disconnect', 200, async ({ name, body }) => {
      const { Container } = await readJsonBody<{ Container: string }>(body);
      containers.disconnect(containers.find(Container), networks.find(name).name);
    }),

    defineRoute('GET', '/volumes', 200, ({ query }) => ({
      Volumes: volumes.list().filter(createFilterPredicate(query)).map(volumeInspectResponse),
      Warnings: [],
    })),
    defineRoute('POST', '/volumes/create', 201, async ({ body }) => {
      const { Name, Labels } = await readJsonBody<{ Name: string; Labels?: Record<string, string> }>(body);
      const volume = volumes.create(Name, Labels ?? {});
      events.emit('volume', 'create', Name, { driver: 'local' });
      return volumeInspectResponse(volume);
    }),
    defineRoute('GET', '/volumes/([^/]+)', 200, ({ name }) => volumeInspectResponse(volumes.find(name))),
    defineRoute('DELETE', '/volumes/([^/]+)', 204, ({ name }) => {
      const usingContainer = containers.findContainerUsingVolume(name);
      if (usingContainer) throw conflictError(`remove ${name}: volume is in use - [${usingContainer.id}]`);
      return volumes.remove(name);
    }),
  ];
}

/** The `name:password` that a client sends for a registry. Tokens, which few registries use, are not supported. */
function parseRegistryLogin(header: string | string[] | undefined): string | undefined {
  if (header === undefined) return undefined;
  const json = Buffer.from(String(header), 'base64url').toString();
  const { username, password } = JSON.parse(json) as { username?: string; password?: string };
  return username ? `${username}:${password}` : undefined;
}

const isQueryFlagSet = (query: URLSearchParams, name: string): boolean =>
  /^(1|true)$/i.test(query.get(name) ?? '');

function timeoutSecondsOf(query: URLSearchParams): number | undefined {
  const seconds = query.get('t');
  return seconds === null ? undefined : Number(seconds);
}

/** Filters such as `{"label":["a","b=c"]}`; old clients send `{"label":{"a":true}}`. */
function parseFilters(query: URLSearchParams): Record<string, string[]> {
  const filters = JSON.parse(query.get('filters') || '{}') as Record<
    string,
    string[] | Record<string, boolean>
  >;
  return Object.fromEntries(
    Object.entries(filters).map(([name, values]) => [
      name,
      Array.isArray(values) ? values : Object.keys(values),
    ]),
  );
}

function createFilterPredicate(
  query: URLSearchParams,
): (one: Pick<NetworkRecord, 'name' | 'labels'>) => boolean {
  const { label = [], name = [] } = parseFilters(query);
  return (one) => hasLabels(one.labels, label) && name.every((part) => one.name.includes(part));
}

const hasLabels = (labels: Readonly<Record<string, string>>, requiredLabels: readonly string[]): boolean =>
  requiredLabels.every((label) => {
    const [name = '', value] = label.split(/=(.*)/s);
    return name in labels && (value === undefined || labels[name] === value);
  });
