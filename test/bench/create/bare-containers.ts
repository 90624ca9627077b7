import type Dockerode from 'dockerode';
import { packTarFiles } from '../../../src/core/docker/files/tar';
import { awaitAllThenThrow } from '../../../src/topologies/nodes/wait';
import { uniqueName } from '../../lab/run-record';

/** What our containers have, and bare ones do not. */
export interface Extras {
  readonly network?: boolean;
  readonly addresses?: boolean;
  readonly volumes?: boolean;
  readonly entryPoint?: boolean;
  readonly uploads?: boolean;
  /** How many ports a seventh container publishes, whose network namespace the others share. */
  readonly holderPorts?: number;
}

const IMAGE = 'redis:8.0';
const FIRST_PORT = 22_200;

/** From the range that is reserved for benchmarks. */
const SUBNET = '198.18.0';

const ARCHIVE = packTarFiles([{ path: 'redis.conf', content: '', mode: 0o600, uid: 999, gid: 999 }]);

const range = (length: number): number[] => [...Array(length).keys()];

/** The floor for a container per node: six servers with a published port, started at once. Nothing waits for them. */
export async function bareContainers(
  docker: Dockerode,
  { network, addresses, volumes, entryPoint, uploads, holderPorts }: Extras = {},
): Promise<{ startMs: number; removeMs: number }> {
  const name = uniqueName('bare');
  const containers: Dockerode.Container[] = [];
  const create = async (
    suffix: number | string,
    offsets: number[],
    options: Dockerode.ContainerCreateOptions,
  ) => {
    const ports = offsets.map((i) => String(FIRST_PORT + i));
    const bindings = ports.map((port) => [`${port}/tcp`, [{ HostIp: '127.0.0.1', HostPort: port }]]);
    const container = await docker.createContainer({
      ...options,
      name: `${name}-${suffix}`,
      Image: IMAGE,
      ExposedPorts: Object.fromEntries(ports.map((port) => [`${port}/tcp`, {}])),
      HostConfig: {
        NetworkMode: network ? name : 'bridge',
        PortBindings: Object.fromEntries(bindings),
        ...options.HostConfig,
      },
    });
    containers.push(container);
    return container;
  };

  const began = performance.now();
  const subnet = addresses && { IPAM: { Driver: 'default', Config: [{ Subnet: `${SUBNET}.0/24` }] } };
  const own = network ? await docker.createNetwork({ Name: name, ...subnet }) : undefined;
  const holder = holderPorts
    ? await create('holder', range(holderPorts), { Entrypoint: ['sleep', '600'] })
    : undefined;
  const holderUp = holder?.start();
  const launch = async (i: number): Promise<void> => {
    const endpoint = { IPAMConfig: { IPv4Address: `${SUBNET}.${i + 2}` } };
    const container = await create(i, holder ? [] : [i], {
      Cmd: ['redis-server', '--port', String(FIRST_PORT + i)],
      ...(entryPoint && {
        User: '999:999',
        Entrypoint: ['sh', '-c', 'sed q /dev/null; exec "$0" "$@"', 'docker-entrypoint.sh'],
      }),
      ...(addresses && { NetworkingConfig: { EndpointsConfig: { [name]: endpoint } } }),
      HostConfig: {
        ...(holder && { NetworkMode: `container:${holder.id}` }),
        ...(volumes && { Binds: [`${name}-${i}:/data`] }),
      },
    });
    if (uploads) await container.putArchive(await ARCHIVE, { path: '/data' });
    await holderUp;
    await container.start();
  };
  await awaitAllThenThrow(range(6).map(launch));
  const started = performance.now();

  await awaitAllThenThrow(containers.map((one) => one.remove({ force: true, v: true })));
  await Promise.all([
    own?.remove(),
    ...range(volumes ? 6 : 0).map((i) => docker.getVolume(`${name}-${i}`).remove()),
  ]);
  return { startMs: started - began, removeMs: performance.now() - started };
}
