import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectDir } from '../lab/paths';
import { container, followsFirst, fromSecret, SERVER, secret, statefulSet } from './manifests';
import { manualsRole, Namespace } from './namespace';

const replication = () => statefulSet('redis', 2, [container('redis', followsFirst('redis'))]);

const without = (resource: string) =>
  manualsRole().rules.filter(({ resources }) => !resources.includes(resource));

test('each failure to access a namespace gets a clear message, and never a ✔', async () => {
  const ns = await Namespace.with();
  const refusal = async (env = {}, ...options: string[]): Promise<string> => {
    const { code, stdout, stderr } = await ns.lab(['status', '-n', ns.name, ...options], env);
    expect([code, stdout.startsWith('✔')]).toEqual([1, false]);
    return stdout + stderr;
  };
  expect(await refusal()).toContain('has no pods, or does not exist');
  expect(await refusal({ PATH: ns.folder })).toContain('kubectl was not found');
  expect(await refusal({}, '--context', 'gone')).toContain('kubectl has no such context');
  expect(await refusal({}, '-l', 'a=b=c')).toContain('is not a label selector');

  const env = [fromSecret('REDIS_PASSWORD', 'cache')];
  const locked = container('redis', `exec ${SERVER} --requirepass "$REDIS_PASSWORD"`, { env });
  await ns.apply(secret('cache', { password: 'pod-s3cret' }), ...statefulSet('redis', 1, [locked]));
  await ns.healthy('--read-secrets');
  await ns.grant(without('secrets'));
  expect(await refusal({}, '--read-secrets')).toMatch(/secrets "cache" is forbidden/);
  await ns.grant(without('pods/portforward'));
  expect(await refusal()).toMatch(/lack a permission.*portforward/s);
  await ns.grant(without('pods'));
  expect(await refusal()).toMatch(/lack a permission.*cannot list resource "pods"/s);
  await ns.logIn({ token: 'expired' });
  expect(await refusal()).toContain('your login has expired');
  const plugin = {
    apiVersion: 'client.authentication.k8s.io/v1',
    interactiveMode: 'Never',
    command: 'false',
  };
  await ns.logIn({ exec: plugin });
  expect(await refusal()).toContain('your login has expired');
});

test('port forwards take the place of a WebSocket that is refused, and of a socket that cannot be made', async () => {
  const ns = await Namespace.with(...replication());
  await ns.healthy();
  const TMPDIR = join(ns.folder, 'x'.repeat(100));
  mkdirSync(TMPDIR);
  expect((await ns.lab(['status', '-n', ns.name], { TMPDIR })).stdout).toMatch(/^✔.*1 of 1 replicas in sync/);
  await ns.grant([
    ...without('pods/portforward'),
    { apiGroups: [''], resources: ['pods/portforward'], verbs: ['create'] },
  ]);
  expect((await ns.lab(['status', '-n', ns.name])).stdout).toMatch(/^✔.*1 of 1 replicas in sync/);
  await expect.poll(() => kubectlsFor(ns)).toEqual([]);
});

function read<T>(get: () => T, ifEnded: T): T {
  try {
    return get();
  } catch (error) {
    if (/ENOENT|ESRCH/.test(String(error))) return ifEnded;
    throw error;
  }
}

const kubectlsFor = (ns: Namespace) =>
  readdirSync('/proc')
    .filter((pid) => /^\d+$/.test(pid))
    .map((pid) => ({ pid, words: read(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0'), []) }))
    .filter(({ words }) => words[0] === 'kubectl' && words.includes(ns.name));

test('the proxy listens on no TCP port, and ends when we are killed', async () => {
  const ns = await Namespace.with(...replication());
  await ns.healthy();
  // A frozen server keeps the command waiting.
  await ns.cli('redis-1', 'CLIENT PAUSE 20000');
  const child = spawn(process.execPath, [join(projectDir, 'dist/command-line.js'), 'status', '-n', ns.name], {
    env: ns.env,
  });
  const proxy = () => kubectlsFor(ns).find(({ words }) => words.includes('proxy'));
  const socket = () =>
    proxy()
      ?.words.find((word) => word.startsWith('--unix-socket='))
      ?.split('=')[1] ?? '';
  await expect.poll(() => existsSync(socket())).toBe(true);
  const [pid, path] = [proxy()?.pid, socket()];
  const open = readdirSync(`/proc/${pid}/fd`).map((fd) =>
    read(() => readlinkSync(`/proc/${pid}/fd/${fd}`), ''),
  );
  const listening = ['tcp', 'tcp6']
    .flatMap((file) => read(() => readFileSync(`/proc/${pid}/net/${file}`, 'utf8').split('\n'), []))
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => fields[3] === '0A' && open.includes(`socket:[${fields[9]}]`));
  expect(listening).toEqual([]);
  child.kill('SIGKILL');
  await expect.poll(() => [kubectlsFor(ns), existsSync(path)]).toEqual([[], false]);
});
