import { connect, isIP } from 'node:net';
import { connect as connectTls } from 'node:tls';
import Dockerode from 'dockerode';
import { timeLimits } from '../../time-limits';
import { Connections, Engine, notResponding, type Route, request } from '../engine';
import { WindowsContainers } from '../engine-errors';
import { SwarmEngine } from '../swarm/swarm';
import type { Endpoint } from './endpoint';
import { SshRoute } from './ssh-route';

/** Options that docker-modem accepts but its published types lack. */
interface ModemOptions extends Dockerode.DockerOptions {
  agent?: Connections;
}

/** Creates an engine for the endpoint. Nothing connects until the first request. */
export function connectEngine(endpoint: Endpoint): Engine {
  const { host, members } = endpoint;
  if (members) {
    const [first, ...others] = members;
    return new SwarmEngine(endpoint, [connectEngine(first), ...others.map(connectEngine)]);
  }
  const [scheme = '', address = ''] = host.split(/:\/\/(.*)/s);
  if (scheme === 'unix' || scheme === 'npipe') {
    const connections = new Connections({ connect: () => connect(address) });
    return new Engine(endpoint, makeDocker(host, connections), '127.0.0.1', true, connections);
  }
  const url = new URL(host);
  const portHost = url.hostname.replace(/^\[|\]$/g, '');
  const isSsh = scheme === 'ssh';
  const route = isSsh ? new SshRoute(host) : tcpRoute(endpoint, url, portHost);
  // Connecting is expensive, so requests reuse connections.
  const connections = new Connections(route, { keepAlive: true, maxFreeSockets: 4 });
  const loopback = portHost === 'localhost' || portHost === '::1' || portHost.startsWith('127.');
  const docker = makeDocker(host, connections, isSsh ? undefined : url);
  return new Engine(endpoint, docker, portHost, loopback && !isSsh, connections);
}

type EngineVersion = Record<'version' | 'apiVersion' | 'os', string>;

/** @throws Failure, Cancelled. */
export function pingEngine(engine: Engine, signal?: AbortSignal): Promise<EngineVersion> {
  // The published type declares no options, but the implementation accepts them.
  const version: (options: { abortSignal: AbortSignal }) => Promise<Dockerode.DockerVersion> =
    engine.docker.version.bind(engine.docker);
  const ask = async (abortSignal: AbortSignal): Promise<EngineVersion> => {
    await engine.ping(abortSignal);
    const answer = await version({ abortSignal });
    if (answer.Os === 'windows' && !engine.endpoint.members) throw new WindowsContainers(engine.name);
    const isDocker =
      !engine.endpoint.members && answer.Components?.some(({ Name }) => Name === 'docker-init');
    engine.dockerVersion = (isDocker && Number.parseFloat(answer.Version)) || undefined;
    return { version: answer.Version, apiVersion: answer.ApiVersion, os: answer.Os };
  };
  // A local engine that is not running refuses the connection at once, so only one that has accepted it is waited for.
  const timeoutMs = engine.local ? timeLimits.engineWaking : timeLimits.engineCheck;
  return request(engine, notResponding(engine), ask, { signal, timeoutMs });
}

/**
 * Every request specifies a socket path, which our connections ignore, because VS Code's proxy support leaves such
 * requests alone. In other requests it replaces our agent with its own, which lacks the engine's certificates.
 * @param url of an engine reached over TCP, for the Host header
 */
function makeDocker(socketPath: string, agent: Connections, url?: URL): Dockerode {
  // We close the connection, not the engine. Node ends a large upload with an empty write, which fails with EPIPE if
  // the engine has already stored the files and hung up.
  const headers = { Connection: 'keep-alive', ...(url && { Host: url.host }) };
  const options: ModemOptions = { socketPath, protocol: 'http', agent, headers };
  // The constructor of docker-modem reads DOCKER_HOST and related variables, and throws for some values.
  const saved = process.env.DOCKER_HOST;
  delete process.env.DOCKER_HOST;
  try {
    return new Dockerode(options);
  } finally {
    if (saved !== undefined) process.env.DOCKER_HOST = saved;
  }
}

/** A direct connection to the engine, with TLS if configured. */
function tcpRoute({ host, tls }: Endpoint, { port }: URL, hostname: string): Route {
  const isSecure = tls !== undefined || host.startsWith('https:');
  const at = { host: hostname, port: Number(port) || (isSecure ? 2376 : 2375) };
  const { ca, cert, key, skipVerify } = tls ?? {};
  // Only a name may be sent to the server, not an address (RFC 6066, section 3).
  const servername = isIP(hostname) ? '' : hostname;
  const secured = { ...at, servername, ca, cert, key, rejectUnauthorized: skipVerify !== true };
  return {
    connect: () => (isSecure ? connectTls(secured) : connect(at)).setNoDelay().setKeepAlive(true, QUIET_MS),
  };
}

/** Keep-alive interval, ms. Routers drop connections that are idle for much longer. */
const QUIET_MS = 30_000;
