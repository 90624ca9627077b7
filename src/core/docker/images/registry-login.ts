import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type Dockerode from 'dockerode';
import { errorMessage } from '../../model/failure';
import { parseJson } from '../../model/util/json';
import { getProperty, getStringProperty, readDockerConfig } from '../contexts';

/** What an engine sends to a registry to log in. */
type RegistryLogin = Dockerode.AuthConfigObject;

/** Under this name, the docker CLI keeps the login for Docker Hub. */
const DOCKER_HUB = 'https://index.docker.io/v1/';

/** A credential helper may ask the user to unlock a key ring. */
const HELPER_TIMEOUT_MS = 60_000;

/**
 * The login that `docker login` has stored for the registry of an image, found as the docker CLI finds it: in the
 * variable DOCKER_AUTH_CONFIG, in the file config.json, or with the credential helper that the file names.
 * @returns undefined if there is none
 * @throws Error if the file cannot be read or the helper fails
 */
export async function findRegistryLogin(
  image: string,
  env: NodeJS.ProcessEnv,
  home: string,
  signal?: AbortSignal,
): Promise<RegistryLogin | undefined> {
  const registry = registryOf(image);
  const loginFromEnv = loginIn(
    parseSecretJson(env.DOCKER_AUTH_CONFIG?.trim() || '{}', 'DOCKER_AUTH_CONFIG'),
    registry,
  );
  if (loginFromEnv) return loginFromEnv;
  const config = await readDockerConfig(env, home);
  const helper =
    getStringProperty(getProperty(config, 'credHelpers'), registry) ??
    getStringProperty(config, 'credsStore');
  if (helper) return runCredentialHelper(`docker-credential-${helper}`, registry, env, signal);
  return loginIn(config, registry);
}

function loginIn(config: unknown, registry: string): RegistryLogin | undefined {
  const logins = getProperty(config, 'auths') ?? {};
  // Old versions stored an address instead of a host name.
  const key = Object.keys(logins).find((name) => name === registry || hostOf(name) === registry);
  return key === undefined ? undefined : readLogin(getProperty(logins, key), registry);
}

/** The registry's host name, by which its login is stored. */
export function registryOf(image: string): string {
  const [, host = 'docker.io'] = /^([^/]*[.:][^/]*|localhost)\//.exec(image) ?? [];
  return /^(index\.)?docker\.io$/.test(host) ? DOCKER_HUB : host;
}

const hostOf = (address: string): string => address.replace(/^https?:\/\//, '').replace(/\/.*$/, '');

function readLogin(authEntry: unknown, serveraddress: string): RegistryLogin | undefined {
  const [, username, password] =
    /^([^:]*):(.*)$/s.exec(decodeBase64(getStringProperty(authEntry, 'auth') ?? '')) ?? [];
  const identitytoken = getStringProperty(authEntry, 'identitytoken');
  if (!username && !identitytoken) return undefined;
  return { serveraddress, ...(identitytoken ? { identitytoken } : { username, password }) };
}

const decodeBase64 = (base64: string): string => Buffer.from(base64, 'base64').toString();

/** Asks a program that follows the protocol of docker-credential-helpers. */
async function runCredentialHelper(
  program: string,
  serveraddress: string,
  env: NodeJS.ProcessEnv,
  signal: AbortSignal | undefined,
): Promise<RegistryLogin | undefined> {
  const execution = promisify(execFile)(program, ['get'], { env, signal, timeout: HELPER_TIMEOUT_MS });
  // If the program does not read its input, its exit says why.
  execution.child.stdin?.on('error', () => {}).end(serveraddress);
  let reply: unknown;
  try {
    reply = parseSecretJson((await execution).stdout, 'the reply');
  } catch (error) {
    // Helpers report errors on their standard output.
    const why = getStringProperty(error, 'stdout')?.trim() || errorMessage(error);
    if (why.includes('credentials not found')) return undefined;
    throw new Error(`${program}: ${why}`);
  }
  const username = getStringProperty(reply, 'Username') ?? '';
  const secret = getStringProperty(reply, 'Secret') ?? '';
  return username === '<token>'
    ? { serveraddress, identitytoken: secret }
    : { serveraddress, username, password: secret };
}

/** JSON.parse quotes what it cannot read, which would be a secret here. */
function parseSecretJson(json: string, source: string): unknown {
  const value = parseJson(json);
  if (value === undefined) throw new Error(`${source} is not valid JSON`);
  return value;
}
