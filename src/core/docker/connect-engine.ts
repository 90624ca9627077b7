import { connect, isIP } from 'node:net';
import { connect as connectTls } from 'node:tls';
import Dockerode from 'dockerode';
import { timeLimits } from '../time-limits';
import { SshTransport } from './connection/ssh-transport';
import type { EngineEndpoint } from './endpoint';
import { Engine, EngineAgent, type EngineTransport, engineNotRespondingText, requestEngine } from './engine';
import { WindowsContainersFailure } from './engine-errors';
import { SwarmEngine } from './swarm/swarm';

/** Options that docker-modem accepts but its published types lack. */
interface ModemOptions extends Dockerode.DockerOptions {
  agent?: EngineAgent;
}

/** Creates an engine for the endpoint. Nothing connects until the first request. */
export function createEngineClient(endpoint: EngineEndpoint): Engine {
  const { host, swarmCandidates: members } = endpoint;
  if (members) {
    const [first, ...others] = members;
    return new SwarmEngine(endpoint, [createEngineClient(first), ...others.map(createEngineClient)]);
  }
  const [scheme = '', address = ''] = host.split(/:\/\/(.*)/s);
  if (scheme === 'unix' || scheme === 'npipe') {
    const connections = new EngineAgent({ connect: () => connect(address) });
    return new Engine(endpoint, createDockerode(host, connections), '127.0.0.1', true, connections);
  }
  const url = new URL(host);
  const portHost = url.hostname.replace(/^\[|\]$/g, '');
  const isSsh = scheme === 'ssh';
  const transport = isSsh ? new SshTransport(host) : tcpTransport(endpoint, url, portHost);
  // Connecting is expensive, so requests reuse connections.
  const connections = new EngineAgent(transport, { keepAlive: true, maxFreeSockets: 4 });
  const isLoopbackHost = portHost === 'localhost' || portHost === '::1' || portHost.startsWith('127.');
  const docker = createDockerode(host, connections, isSsh ? undefined : url);
  return new Engine(endpoint, docker, portHost, isLoopbackHost && !isSsh, connections);
}

type EngineVersion = Record<'version' | 'apiVersion' | 'os', string>;

/** @throws Failure, Cancelled. */
export function pingEngine(engine: Engine, signal?: AbortSignal): Promise<EngineVersion> {
  // The published type declares no options, but the implementation accepts them.
  const version: (options: { abortSignal: AbortSignal }) => Promise<Dockerode.DockerVersion> =
    engine.docker.version.bind(engine.docker);
  const queryVersion = async (abortSignal: AbortSignal): Promise<EngineVersion> => {
    await engine.ping(abortSignal);
    const response = await version({ abortSignal });
    if (response.Os === 'windows' && !engine.endpoint.swarmCandidates)
      throw new WindowsContainersFailure(engine.name);
    const isDocker =
      !engine.endpoint.swarmCandidates && response.Components?.some(({ Name }) => Name === 'docker-init');
    engine.standaloneDockerVersion = (isDocker && Number.parseFloat(response.Version)) || undefined;
    return { version: response.Version, apiVersion: response.ApiVersion, os: response.Os };
  };
  // A local engine that is not running refuses the connection at once, so only one that has accepted it is waited for.
  const timeoutMs = engine.isLocal ? timeLimits.engineWaking : timeLimits.engineCheck;
  return requestEngine(engine, engineNotRespondingText(engine), queryVersion, { signal, timeoutMs });
}

/**
 * Every request specifies a socket path, which our connections ignore, because VS Code's proxy support leaves such
 * requests alone. In other requests it replaces our agent with its own, which lacks the engine's certificates.
 * @param url of an engine reached over TCP, for the Host header
 */
function createDockerode(socketPath: string, agent: EngineAgent, url?: URL): Dockerode {
  // We close the connection, not the engine. Node ends a large upload with an empty write, which fails with EPIPE if
  // the engine has already stored the files and hung up.
  const headers = { Connection: 'keep-alive', ...(url && { Host: url.host }) };
  const options: ModemOptions = { socketPath, protocol: 'http', agent, headers };
  // The constructor of docker-modem reads DOCKER_HOST and related variables, and throws for some values.
  const savedDockerHost = process.env.DOCKER_HOST;
  delete process.env.DOCKER_HOST;
  try {
    return new Dockerode(options);
  } finally {
    if (savedDockerHost !== undefined) process.env.DOCKER_HOST = savedDockerHost;
  }
}

/** A direct connection to the engine, with TLS if configured. */
function tcpTransport({ host, tls }: EngineEndpoint, { port }: URL, hostname: string): EngineTransport {
  const isSecure = tls !== undefined || host.startsWith('https:');
  const address = { host: hostname, port: Number(port) || (isSecure ? 2376 : 2375) };
  const { ca, cert, key, skipVerify } = tls ?? {};
  // Only a name may be sent to the server, not an address (RFC 6066, section 3).
  const servername = isIP(hostname) ? '' : hostname;
  const tlsOptions = { ...address, servername, ca, cert, key, rejectUnauthorized: skipVerify !== true };
  return {
    connect: () =>
      (isSecure ? connectTls(tlsOptions) : connect(address))
        .setNoDelay()
        .setKeepAlive(true, KEEP_ALIVE_INTERVAL_MS),
  };
}

/** Routers drop connections that are idle for much longer than this. */
const KEEP_ALIVE_INTERVAL_MS = 30_000;
