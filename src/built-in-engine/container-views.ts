import type { EngineContainer, NetworkEndpoint } from './container';
import { gatewayOf, type NetworkRecord } from './networks';

const ZERO_TIME = '0001-01-01T00:00:00Z';

const formatTime = (ms: number | undefined): string =>
  ms === undefined ? ZERO_TIME : new Date(ms).toISOString();

/** The response to `GET /containers/{id}/json`. */
export function containerInspectResponse(container: EngineContainer, networks: readonly NetworkRecord[]) {
  const { record, state } = container;
  const { config, host, running, exitCode = 0 } = record;
  const [path = '', ...args] = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])];
  return {
    Id: record.id,
    Name: `/${record.name}`,
    Created: formatTime(record.createdAt),
    Path: path,
    Args: args,
    Image: record.imageId,
    RestartCount: 0,
    Platform: 'linux',
    State: {
      Status: state,
      Running: running !== undefined,
      Paused: state === 'paused',
      Restarting: false,
      OOMKilled: false,
      Dead: false,
      Error: '',
      // Clients use the PID to enter the container's namespaces. There are none, so they would end up in the host's.
      Pid: 0,
      ExitCode: running ? 0 : exitCode,
      StartedAt: formatTime(record.startedAt),
      FinishedAt: formatTime(record.endedAt),
    },
    Config: config,
    HostConfig: { RestartPolicy: { Name: 'no', MaximumRetryCount: 0 }, Memory: 0, PortBindings: {}, ...host },
    Mounts: mountList(container),
    NetworkSettings: { Networks: endpointMap(record.endpoints, networks), Ports: portMap(container) },
  };
}

/** An item of the response to `GET /containers/json`. */
export function containerListItem(container: EngineContainer, networks: readonly NetworkRecord[]) {
  const { record, state } = container;
  const { config } = record;
  return {
    Id: record.id,
    Names: [`/${record.name}`],
    Image: config.Image,
    ImageID: record.imageId,
    Command: [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])].join(' '),
    Created: Math.floor(record.createdAt / 1000),
    Labels: config.Labels,
    State: state,
    Status: statusOf(container),
    Ports: portList(container),
    HostConfig: { NetworkMode: record.host.NetworkMode },
    NetworkSettings: { Networks: endpointMap(record.endpoints, networks) },
    Mounts: mountList(container),
  };
}

function statusOf({ record, state }: EngineContainer): string {
  const { startedAt = 0, endedAt = 0, exitCode } = record;
  if (state === 'created') return 'Created';
  if (state === 'exited') return `Exited (${exitCode}) ${formatDuration(Date.now() - endedAt)} ago`;
  return `Up ${formatDuration(Date.now() - startedAt)}${state === 'paused' ? ' (Paused)' : ''}`;
}

function formatDuration(ms: number): string {
  const units = [
    ['day', 86_400_000],
    ['hour', 3_600_000],
    ['minute', 60_000],
  ] as const;
  const [unit, unitMs] = units.find(([, lengthMs]) => ms >= lengthMs) ?? ['second', 1000];
  const count = Math.floor(ms / unitMs);
  return `${count} ${unit}${count === 1 ? '' : 's'}`;
}

const mountList = ({ record }: EngineContainer) =>
  record.mounts.map(({ name, target, writable }) => ({
    Type: 'volume',
    Name: name,
    Source: '',
    Destination: target,
    Driver: 'local',
    Mode: writable ? 'z' : 'ro',
    RW: writable,
    Propagation: '',
  }));

const endpointMap = (
  endpointsByNetwork: Readonly<Record<string, NetworkEndpoint>>,
  networks: readonly NetworkRecord[],
) =>
  Object.fromEntries(
    Object.entries(endpointsByNetwork).map(([name, { address, fixed: staticAddress, aliases }]) => {
      const network = networks.find((one) => one.name === name);
      const gateway = address && network ? gatewayOf(network) : '';
      const assigned = { IPAddress: address ?? '', IPPrefixLen: address ? 16 : 0, Gateway: gateway };
      const requested = {
        IPAMConfig: staticAddress ? { IPv4Address: staticAddress } : null,
        Aliases: aliases,
      };
      return [name, { NetworkID: network?.id ?? '', ...assigned, ...requested }];
    }),
  );

/** Docker lists published ports only while the container runs. */
const activePublishedPorts = ({ record }: EngineContainer) => (record.running ? record.ports : []);

const portList = (container: EngineContainer) => {
  const publishedPorts = activePublishedPorts(container);
  const exposed = container.record.running ? Object.keys(container.record.config.ExposedPorts) : [];
  const exposedPorts = exposed.map((port) => Number.parseInt(port, 10));
  return [
    ...publishedPorts.map((port) => ({
      IP: '127.0.0.1',
      PrivatePort: port.inside,
      PublicPort: port.outside,
      Type: 'tcp',
    })),
    ...exposedPorts
      .filter((port) => !publishedPorts.some((one) => one.inside === port))
      .map((port) => ({ PrivatePort: port, Type: 'tcp' })),
  ];
};

const portMap = (container: EngineContainer) =>
  Object.fromEntries(
    activePublishedPorts(container).map(({ inside, outside }) => [
      `${inside}/tcp`,
      [{ HostIp: '127.0.0.1', HostPort: String(outside) }],
    ]),
  );
