// Wherever `kubectl get pods` works, we work, on the same cluster.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NamespacePodPoller } from '../../src/diagnosis/kubernetes/pod-survey';
import { findProgram } from '../lab/debian';
import { testLog } from '../lab/test-log';
import { bastion, pathGateway } from './gateways';
import { container, fromSecret, SERVER, secret, statefulSet } from './manifests';
import { Namespace } from './namespace';

async function lockedServer() {
  const env = [fromSecret('REDIS_PASSWORD', 'cache')];
  const locked = container('redis', `exec ${SERVER} --requirepass "$REDIS_PASSWORD"`, { env });
  const ns = await Namespace.with(
    secret('cache', { password: 'pod-s3cret' }),
    ...statefulSet('redis', 1, [locked]),
  );
  await ns.healthy('--read-secrets');
  const api = new URL(await ns.kubectl('config', 'view', '--minify', '-o', 'jsonpath={..server}'));
  // A path that is too long for a socket makes it use port forwards, as on Windows.
  const TMPDIR = join(ns.folder, 'x'.repeat(100));
  mkdirSync(TMPDIR);
  const verdict = async (variables = {}): Promise<string> => {
    const { stdout, stderr } = await ns.lab(['status', '-n', ns.name, '--read-secrets'], variables);
    return stdout + stderr;
  };
  return { ns, api, verdict, withoutSocket: { TMPDIR }, token: await ns.token() };
}

const HEALTHY = /^✔.*redis-0 is a single server/;

const UNVERIFIED = { 'insecure-skip-tls-verify': true, 'certificate-authority-data': undefined };

function script(folder: string, name: string, body: string): string {
  writeFileSync(join(folder, name), `#!/bin/sh\n${body}\n`, { mode: 0o755 });
  return join(folder, name);
}

const plugin = (command: string) => ({
  exec: { apiVersion: 'client.authentication.k8s.io/v1', interactiveMode: 'Never', command },
});

test('a server behind a path, a proxy-url or HTTPS_PROXY is reached', async () => {
  const { ns, api, verdict, withoutSocket, token } = await lockedServer();
  await ns.logIn({ token }, { ...UNVERIFIED, server: await pathGateway(api, ns.folder) });
  expect.soft(await verdict(), 'path').toMatch(HEALTHY);
  expect.soft(await verdict(withoutSocket), 'path, without a socket').toMatch(HEALTHY);

  // Only the proxy leads to this name.
  const hidden = { ...UNVERIFIED, server: 'https://api.invalid' };
  const proxy = await bastion(api);
  await ns.logIn({ token }, { ...hidden, 'proxy-url': proxy });
  expect.soft(await verdict(), 'proxy-url').toMatch(HEALTHY);
  await ns.logIn({ token }, hidden);
  expect
    .soft(
      await verdict({ HTTPS_PROXY: proxy, https_proxy: proxy, NO_PROXY: '', no_proxy: '' }),
      'HTTPS_PROXY',
    )
    .toMatch(HEALTHY);
});

test('a login may take a minute and print a warning, and a wrapper leaves no kubectl behind', async () => {
  const { ns, verdict, withoutSocket, token } = await lockedServer();
  const credential = {
    apiVersion: 'client.authentication.k8s.io/v1',
    kind: 'ExecCredential',
    status: { token },
  };
  const logins = join(ns.folder, 'logins');
  const login = `echo 'Warning: this plugin is old' >&2
[ -e ${logins}.done ] || { echo asked >>${logins}; sleep 60; touch ${logins}.done; }
echo '${JSON.stringify(credential)}'`;
  await ns.logIn(plugin(script(ns.folder, 'login', login)));
  expect.soft(await verdict(), 'a slow login').toMatch(HEALTHY);
  expect.soft(readFileSync(logins, 'utf8')).toBe('asked\n');

  writeFileSync(`${logins}.done`, '');
  const calls = join(ns.folder, 'calls');
  script(ns.folder, 'kubectl', `echo "$*" >>${calls}; ${findProgram('kubectl')} "$@"; exit $?`);
  const PATH = `${ns.folder}${delimiter}${process.env.PATH}`;
  expect.soft(await verdict({ ...withoutSocket, PATH }), 'a wrapper').toMatch(HEALTHY);
  expect.soft(readFileSync(calls, 'utf8').match(/port-forward/g), 'after a warning').toHaveLength(1);
  await expect.poll(() => commandsWith(ns.name)).toEqual([]);
});

test('a kubectl may log in before any command, as that of the Google Cloud CLI does', async () => {
  const { ns, verdict } = await lockedServer();
  const slowOnce = `[ -e "$0.waited" ] || { touch "$0.waited"; sleep 10; }`;
  script(ns.folder, 'kubectl', `${slowOnce}; exec ${findProgram('kubectl')} "$@"`);
  expect(await verdict({ PATH: `${ns.folder}${delimiter}${process.env.PATH}` })).toMatch(HEALTHY);
});

function commandsWith(word: string): string[] {
  return readdirSync('/proc').flatMap((pid) => {
    try {
      const words = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
      return words.includes(word) ? words.join(' ') : [];
    } catch (error) {
      if (/ENOENT|ESRCH|ENOTDIR/.test(String(error))) return [];
      throw error;
    }
  });
}

test('after a login has failed, the next one waits for a refresh', async () => {
  const ns = await Namespace.with();
  const logins = join(ns.folder, 'logins');
  await ns.logIn(plugin(script(ns.folder, 'login', `echo asked >>${logins}; exit 1`)));
  const context = (await ns.kubectl('config', 'current-context')).trim();
  const asked = (): number => (existsSync(logins) ? readFileSync(logins, 'utf8').length : 0);
  vi.stubEnv('KUBECONFIG', ns.env.KUBECONFIG);
  const survey = new NamespacePodPoller(
    { context, namespace: ns.name, readsSecrets: false },
    { log: testLog, now: Date.now, onPollResult() {} },
  );
  onTestFinished(() => survey.dispose());
  try {
    await survey.poll();
    const first = asked();
    expect([first > 0, survey.listError?.message]).toEqual([true, expect.stringContaining('not logged in')]);
    // Other failures are tried again after 5 s.
    await sleep(6000);
    await survey.poll();
    expect(asked()).toBe(first);
    await survey.refresh();
    expect(asked()).toBeGreaterThan(first);
  } finally {
    vi.unstubAllEnvs();
  }
});
