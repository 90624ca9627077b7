import type Dockerode from 'dockerode';
import { describe, expect, it } from 'vitest';
import type { Engine } from '../../../../src/core/docker/engine';
import { cloneCreateOptions, replaceContainer } from '../../../../src/core/docker/servers/replace-container';
import { moduleCleanupEntryPoint } from '../../../../src/core/model/config/bundled-modules';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';

/** A sentinel in the host's network whose file is mounted by itself, as `docker inspect` shows it. */
const old = {
  Id: 'abcdef0123456789',
  Name: '/s',
  Config: {
    Hostname: 'abcdef012345',
    Image: 'redis',
    Cmd: ['redis-sentinel', '/etc/s.conf'],
    Entrypoint: ['docker-entrypoint.sh'],
    Env: ['A=b'],
    Labels: { mine: 'yes' },
    ExposedPorts: { '6379/tcp': {} },
  },
  HostConfig: { NetworkMode: 'net', Binds: ['/home/me/s.conf:/etc/s.conf', 'named:/other:ro'], Memory: 5 },
  Mounts: [
    { Type: 'bind', Source: '/home/me/s.conf', Destination: '/etc/s.conf' },
    { Type: 'volume', Name: 'named', Destination: '/other' },
    { Type: 'volume', Name: 'f00', Destination: '/data' },
  ],
  NetworkSettings: {
    Networks: {
      bridge: { IPAddress: '172.17.0.9' },
      net: { IPAddress: '10.1.0.9', IPAMConfig: null, Aliases: ['abcdef012345', 'called'] },
    },
  },
} as unknown as Dockerode.ContainerInspectInfo;

describe('a container in the place of another', () => {
  it('has the same settings and volumes, unnamed ones included, but not the old id as its host name', () => {
    const { Hostname, HostConfig, NetworkingConfig, Env, Labels, Cmd } = cloneCreateOptions(old, {});
    expect(Hostname).toBeUndefined();
    expect({ Env, Labels, Cmd }).toEqual({ Env: ['A=b'], Labels: { mine: 'yes' }, Cmd: old.Config.Cmd });
    expect(HostConfig).toMatchObject({
      Memory: 5,
      Binds: old.HostConfig.Binds,
      Mounts: [{ Type: 'volume', Source: 'f00', Target: '/data' }],
    });
    expect(NetworkingConfig?.EndpointsConfig).toEqual({ net: { Aliases: ['called'] } });
  });

  it('loses a mounted file, gets a volume, and its command names the new place', () => {
    const { HostConfig, Cmd } = cloneCreateOptions(old, {
      replaceArguments: new Map([['/etc/s.conf', '/data/sentinel.conf']]),
      mountToRemove: '/etc/s.conf',
      volume: { name: 'new', target: '/data' },
    });
    expect(Cmd).toEqual(['redis-sentinel', '/data/sentinel.conf']);
    expect(HostConfig?.Binds).toEqual(['named:/other:ro']);
    expect(HostConfig?.Mounts).toEqual([{ Type: 'volume', Source: 'new', Target: '/data' }]);
  });

  it.each(['C:\\p\\s.conf:/etc/s.conf:rw', 'C:/p/s.conf:/etc/s.conf', 'c:/etc/s.conf:ro'])(
    'loses the mount %s',
    (bind) => {
      const mounted = { ...old, HostConfig: { Binds: [bind, 'D:/data:/data', 'named:/other'] } };
      expect(cloneCreateOptions(mounted, { mountToRemove: '/etc/s.conf' }).HostConfig).toMatchObject({
        Binds: ['D:/data:/data', 'named:/other'],
        Mounts: [],
      });
    },
  );

  it('removes modules that are loaded anyway from its file before its own entry point goes on', () => {
    const modules = { modulePaths: ['/modules'], configFile: '/etc/r.conf' };
    const { Entrypoint, Cmd } = cloneCreateOptions(old, { bundledModules: modules });
    expect(Entrypoint).toEqual(moduleCleanupEntryPoint(['docker-entrypoint.sh'], modules));
    expect(Cmd).toEqual(old.Config.Cmd);
  });

  it('keeps its present address, and publishes a port, when that is wanted', () => {
    const { HostConfig, NetworkingConfig, ExposedPorts } = cloneCreateOptions(old, {
      staticAddress: true,
      portToPublish: { port: 7000, hostIp: '127.0.0.1' },
    });
    expect(NetworkingConfig?.EndpointsConfig?.net).toEqual({
      Aliases: ['called'],
      IPAMConfig: { IPv4Address: '10.1.0.9' },
    });
    expect(HostConfig?.PortBindings).toEqual({ '7000/tcp': [{ HostIp: '127.0.0.1', HostPort: '7000' }] });
    expect(Object.keys(ExposedPorts ?? {})).toEqual(['6379/tcp', '7000/tcp']);
  });

  it('is refused, before the server is touched, if the old container was started with --rm', async () => {
    const temporary = { ...old, HostConfig: { ...old.HostConfig, AutoRemove: true } };
    const docker = { getContainer: () => ({ inspect: async () => temporary }) };
    const untouched = async () => expect.unreachable();
    const replaced = replaceContainer(
      { docker } as unknown as Engine,
      old.Id,
      {},
      untouched,
      untouched,
      NEVER_ABORTED,
    );
    await expect(replaced).rejects.toThrow('s was started with --rm');
  });
});
