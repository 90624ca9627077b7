// @module-tag posix
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findRegistryLogin, registryOf } from '../../../../src/core/docker/images/registry-login';

const HUB = 'https://index.docker.io/v1/';

/** A credential helper that knows one user, one token, and otherwise fails in the ways that real ones do. */
const HELPER = `#!/bin/sh
[ "$*" = get ] || exit 9
case $(cat) in
  private.test) echo '{"ServerURL":"private.test","Username":"ann","Secret":"s3cret"}';;
  ${HUB}) echo '{"ServerURL":"${HUB}","Username":"<token>","Secret":"t0ken"}';;
  locked.test) echo 'the key ring is locked'; exit 1;;
  broken.test) echo '{"Secret":"s3cret';;
  *) echo 'credentials not found in native keychain'; exit 1;;
esac
`;

let home: string;
let env: NodeJS.ProcessEnv;
beforeAll(() => {
  home = mkdtempSync(join(tmpdir(), 'registry-login-'));
  env = { PATH: [home, process.env.PATH].join(delimiter) };
  writeFileSync(join(home, 'docker-credential-fake'), HELPER);
  chmodSync(join(home, 'docker-credential-fake'), 0o755);
  mkdirSync(join(home, '.docker'));
});
afterAll(() => rmSync(home, { recursive: true }));

function find(config: object, image: string) {
  writeFileSync(join(home, '.docker', 'config.json'), JSON.stringify(config));
  return findRegistryLogin(image, env, home);
}

test.each([
  ['redis', HUB],
  ['valkey/valkey:9', HUB],
  ['docker.io/valkey/valkey', HUB],
  ['ghcr.io/ann/redis:8', 'ghcr.io'],
  ['localhost/redis', 'localhost'],
  ['registry:5000/redis@sha256:00', 'registry:5000'],
])('%s comes from %s', (image, registry) => {
  expect(registryOf(image)).toBe(registry);
});

test('a registry gets the login that is stored for it, and no other', async () => {
  const auth = (login: string) => ({ auth: Buffer.from(login).toString('base64') });
  const auths = {
    [HUB]: { ...auth('ann:'), identitytoken: 't0ken' },
    'private.test': auth('ann:with:colon'),
    'https://old.test/v1/': auth('bob:s3cret'),
    'empty.test': {},
  };
  expect(await find({ auths }, 'redis')).toEqual({ serveraddress: HUB, identitytoken: 't0ken' });
  expect(await find({ auths }, 'private.test/redis')).toEqual({
    serveraddress: 'private.test',
    username: 'ann',
    password: 'with:colon',
  });
  expect(await find({ auths }, 'old.test/redis')).toMatchObject({ username: 'bob', password: 's3cret' });
  for (const image of ['empty.test/redis', 'other.test/redis', 'private.test:5000/redis'])
    expect(await find({ auths }, image)).toBeUndefined();
  expect(await findRegistryLogin('redis', {}, join(home, 'nowhere'))).toBeUndefined();
});

test('a credential helper is asked where the docker CLI asks it', async () => {
  const all = { credsStore: 'fake' };
  const one = { credHelpers: { 'private.test': 'fake' } };
  const login = { serveraddress: 'private.test', username: 'ann', password: 's3cret' };
  expect(await find(all, 'private.test/redis')).toEqual(login);
  expect(await find(one, 'private.test/redis')).toEqual(login);
  expect(await find(all, 'redis')).toEqual({ serveraddress: HUB, identitytoken: 't0ken' });
  expect(await find(one, 'redis')).toBeUndefined();
  expect(await find(all, 'other.test/redis')).toBeUndefined();
});

test('a helper that fails is named with its reason, but without secrets', async () => {
  const failure = (config: object, image: string) =>
    find(config, image).catch((error: Error) => error.message);
  const all = { credsStore: 'fake' };
  expect(await failure(all, 'locked.test/redis')).toBe('docker-credential-fake: the key ring is locked');
  expect(await failure(all, 'broken.test/redis')).toBe('docker-credential-fake: the reply is not valid JSON');
  expect(await failure({ credsStore: 'missing' }, 'redis')).toContain('docker-credential-missing');
});

test('DOCKER_AUTH_CONFIG comes first for the registries that it names, and is never quoted', async () => {
  await find({ credsStore: 'fake' }, 'redis');
  const DOCKER_AUTH_CONFIG = JSON.stringify({ auths: { 'private.test': { auth: btoa('ci:job-token') } } });
  const inCi = { ...env, DOCKER_AUTH_CONFIG };
  expect(await findRegistryLogin('private.test/redis', inCi, home)).toMatchObject({
    username: 'ci',
    password: 'job-token',
  });
  expect(await findRegistryLogin('redis', inCi, home)).toMatchObject({ identitytoken: 't0ken' });
  await expect(findRegistryLogin('redis', { DOCKER_AUTH_CONFIG: 's3cret' }, home)).rejects.toThrow(
    /^DOCKER_AUTH_CONFIG is not valid JSON$/,
  );
});
