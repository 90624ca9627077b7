import { homedir, hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { version } from '../../../package.json';
import type { Application, ClosableApplication } from '../../core/application';
import {
  builtInEngineFolder,
  removeBuiltInEngine,
  startBuiltInEngine,
} from '../../core/docker/built-in-engine';
import { DEFAULT_CONTAINER_SETTINGS } from '../../core/docker/containers/containers';
import {
  BUILT_IN_ENGINE_SETTING,
  type EngineEndpoint,
  existingSockets,
  resolveEngineEndpoint,
} from '../../core/docker/endpoint';
import { withLogFile } from '../../core/log-file';
import type { Log } from '../../core/model/log';
import { createEngineMonitor, createHeadlessApplication } from '../../features';

export { version };

export interface CliApplicationOptions {
  /** A Docker context, an engine's address or {@link BUILT_IN_ENGINE_SETTING}; undefined for the engine that `docker` would use. */
  readonly engine?: string | undefined;
  /** The address on which ports are published. */
  readonly publishOn?: string | undefined;
  /** Whether the network between the machines of a Swarm is encrypted. */
  readonly encryptNetwork?: boolean | undefined;
  /** Whether to include topologies that Topology Lab did not create. That takes longer. */
  readonly discoversTopologies?: boolean;
  /** False to leave the built-in engine stopped. */
  readonly startsBuiltInEngine?: boolean;
  /** Called when the built-in engine was started without having been asked for. */
  readonly onBuiltInEngineFallback?: () => void;
  readonly notify?: Application['notify'];
}

/** The application without an editor. The engine is contacted when it is first needed. */
export function createApplication(options: CliApplicationOptions, outputLog: Log): ClosableApplication {
  const log = withLogFile(outputLog);
  const {
    publishOn = DEFAULT_CONTAINER_SETTINGS.publishOn,
    encryptNetwork,
    discoversTopologies = false,
  } = options;
  const monitor = createEngineMonitor({
    endpoint: () => findEndpoint(options, log),
    peekEndpoint: () => findEndpoint({ ...options, startsBuiltInEngine: false }, log),
    log,
    discoverySettings: () => ({ enabled: discoversTopologies, ignorePatterns: [] }),
    containerSettings: () => ({ ...DEFAULT_CONTAINER_SETTINGS, publishOn, encryptNetwork }),
  });
  monitor.store.subscribe(({ kind }) => {
    const { engineStatus: engine } = monitor.store;
    if (kind === 'engine' && engine.kind === 'connecting' && engine.delayReason)
      options.notify?.(engine.delayReason);
  });
  return createHeadlessApplication(
    monitor,
    `redis-topology-lab (${hostname()}, process ${process.pid})`,
    version,
    options.notify,
  );
}

/** A separate program, bundled next to this file. It keeps running, as a Docker engine does. */
const BUILT_IN_ENGINE_COMMAND = [process.execPath, join(__dirname, 'built-in-engine.js')];

/** Stops the built-in engine and deletes everything on it. @throws Failure */
export const removeLocalBuiltInEngine = (): Promise<void> =>
  removeBuiltInEngine(BUILT_IN_ENGINE_COMMAND, builtInEngineFolder(process.env, homedir()));

/** The engine asked for. On a Linux machine without any engine, the built-in one takes its place. @throws Failure */
async function findEndpoint(
  { engine = '', startsBuiltInEngine = true, onBuiltInEngineFallback }: CliApplicationOptions,
  log: Log,
): Promise<EngineEndpoint> {
  const env = process.env;
  const home = homedir();
  const requestedEndpoint = await resolveEngineEndpoint({ setting: engine, env, home });
  const endpoint = (await isDefaultEngineMissing(requestedEndpoint))
    ? await resolveEngineEndpoint({ setting: BUILT_IN_ENGINE_SETTING, env, home })
    : requestedEndpoint;
  if (endpoint.source !== BUILT_IN_ENGINE_SETTING || !startsBuiltInEngine) return endpoint;
  log.info('using the built-in engine');
  const wasJustStarted = await startBuiltInEngine(BUILT_IN_ENGINE_COMMAND, builtInEngineFolder(env, home));
  if (wasJustStarted && engine !== BUILT_IN_ENGINE_SETTING) onBuiltInEngineFallback?.();
  return endpoint;
}

/** Whether nobody asked for an engine, and there is none. */
async function isDefaultEngineMissing({ source, name, host }: EngineEndpoint): Promise<boolean> {
  if (source !== 'default' || process.platform !== 'linux') return false;
  return (await existingSockets([{ name, path: host.replace('unix://', '') }])).length === 0;
}

/** Where the certificates of authorities, which are public, are kept for programs that take a path. */
export const caCertificateFolder = (): string => dirname(builtInEngineFolder(process.env, homedir()));
