import { hash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { causeOptionsOf, Failure, ignoreErrors, ignoreFailure } from '../model/failure';
import { text } from '../model/text';
import { isMissingFileError } from './engine-errors';

/** The values that determine where a user's Docker configuration is. */
export interface UserEnvironment {
  readonly env: NodeJS.ProcessEnv;
  readonly home: string;
}

/** A context as `docker context ls` shows it. */
export interface DockerContext {
  readonly name: string;
  readonly host: string;
  readonly description: string;
  /** Whether `docker` uses this context by default in the current environment. */
  readonly isCurrent: boolean;
}

interface StoredContext extends Omit<DockerContext, 'isCurrent'> {
  readonly id: string;
  readonly skipVerify: boolean;
}

/**
 * The stored contexts, sorted by name. "default" is not stored and therefore not included. Contexts with invalid
 * metadata are skipped, so that a broken one does not hide the others.
 */
export async function listDockerContexts(env: NodeJS.ProcessEnv, home: string): Promise<DockerContext[]> {
  const current = env.DOCKER_HOST ? undefined : await readCurrentContextName({ env, home });
  const storedContexts = await readStoredContexts(dockerConfigFolder(env, home));
  return storedContexts.map(({ name, host, description }) => ({
    name,
    host,
    description,
    isCurrent: name === current,
  }));
}

/** A context with its TLS files. @throws Failure if it does not exist or cannot be read. */
export async function findDockerContext(
  name: string,
  { env, home }: UserEnvironment,
): Promise<{ readonly host: string; readonly tls?: TlsFiles }> {
  const folder = dockerConfigFolder(env, home);
  // The docker CLI names a context's folder after this digest.
  const storedContext = await readStoredContext(join(folder, 'contexts', 'meta'), hash('sha256', name));
  if (!storedContext)
    throw new Failure(text('There is no Docker context "{0}"', name), {
      next: text('Choose one of the contexts that "docker context ls" shows.'),
      remedies: ['chooseContext'],
    });
  const { host, skipVerify } = storedContext;
  if (!host.startsWith('tcp://')) return { host };
  const files = await readTlsFolder(join(folder, 'contexts', 'tls', storedContext.id, 'docker'));
  const tls = { ...files, ...(skipVerify ? { skipVerify } : {}) };
  return Object.keys(tls).length > 0 ? { host, tls } : { host };
}

/** DOCKER_CONTEXT, or else `currentContext` from config.json. @throws Failure if the file is not valid JSON. */
export async function readCurrentContextName({ env, home }: UserEnvironment): Promise<string | undefined> {
  return (
    env.DOCKER_CONTEXT || getStringProperty(await readDockerConfig(env, home), 'currentContext') || undefined
  );
}

/** The docker CLI's config.json, if it exists. @throws Failure if it is not valid JSON. */
export function readDockerConfig(env: NodeJS.ProcessEnv, home: string): Promise<unknown> {
  return readJsonFileIfPresent(join(dockerConfigFolder(env, home), 'config.json'));
}

async function readJsonFileIfPresent(path: string): Promise<unknown> {
  try {
    // The docker CLI accepts an empty file.
    return JSON.parse((await readFile(path, 'utf8')).trim() || '{}');
  } catch (error) {
    if (isMissingFileError(error)) return undefined;
    throw new Failure(text('{0} cannot be read', path), {
      ...causeOptionsOf(error),
      next: text('Correct the file, or choose a Docker context here.'),
      remedies: ['chooseContext'],
    });
  }
}

async function readStoredContexts(configFolder: string): Promise<StoredContext[]> {
  const folder = join(configFolder, 'contexts', 'meta');
  const ids = (await readdir(folder).catch(ignoreErrors(isMissingFileError))) ?? [];
  const contexts = await Promise.all(ids.map((id) => readStoredContext(folder, id).catch(ignoreFailure)));
  return contexts.filter((c) => c !== undefined).sort((a, b) => a.name.localeCompare(b.name));
}

async function readStoredContext(folder: string, id: string): Promise<StoredContext | undefined> {
  const meta = await readJsonFileIfPresent(join(folder, id, 'meta.json'));
  const name = getStringProperty(meta, 'Name');
  const docker = getProperty(getProperty(meta, 'Endpoints'), 'docker');
  const host = getStringProperty(docker, 'Host');
  if (!name || !host) return undefined;
  const description = getStringProperty(getProperty(meta, 'Metadata'), 'Description') ?? '';
  return { id, name, host, description, skipVerify: getProperty(docker, 'SkipTLSVerify') === true };
}

export function getProperty(source: unknown, key: string): unknown {
  return typeof source === 'object' && source !== null ? (source as Record<string, unknown>)[key] : undefined;
}

export function getStringProperty(source: unknown, key: string): string | undefined {
  const value = getProperty(source, key);
  return typeof value === 'string' ? value : undefined;
}

/** The docker CLI's configuration folder: DOCKER_CONFIG, or `.docker` in the home folder. */
export function dockerConfigFolder(env: NodeJS.ProcessEnv, home: string): string {
  return env.DOCKER_CONFIG || join(home, '.docker');
}

/** The TLS options for connecting to an engine. */
export interface TlsFiles {
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
  /** Skips verification of the engine's certificate. */
  readonly skipVerify?: boolean;
}

/** The TLS options set by DOCKER_TLS_VERIFY, DOCKER_TLS, and DOCKER_CERT_PATH; undefined if TLS is not enabled. */
export async function readEnvironmentTls({ env, home }: UserEnvironment): Promise<TlsFiles | undefined> {
  if (!env.DOCKER_TLS_VERIFY && !env.DOCKER_TLS) return undefined;
  const files = await readTlsFolder(env.DOCKER_CERT_PATH || dockerConfigFolder(env, home));
  return { ...files, ...(env.DOCKER_TLS_VERIFY ? {} : { skipVerify: true }) };
}

/** The folder's ca.pem, cert.pem, and key.pem, if they exist. @throws if one exists but cannot be read */
async function readTlsFolder(folder: string): Promise<TlsFiles> {
  const [ca, cert, key] = await Promise.all(
    ['ca.pem', 'cert.pem', 'key.pem'].map((name) =>
      readFile(join(folder, name)).catch(ignoreErrors(isMissingFileError)),
    ),
  );
  return { ...(ca ? { ca } : {}), ...(cert ? { cert } : {}), ...(key ? { key } : {}) };
}
