import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import type { toPublicFinding, toPublicTopology } from '../../src/api/core/public-topology';
import { projectDir } from '../lab/paths';
import { run, tryRun } from '../lab/run';
import { uniqueName } from '../lab/run-record';

const LIMITS = { timeoutMs: 120_000 };

export const PATIENCE = { timeout: 90_000, interval: 1000 };

/** The Role that the manual asks for. */
export const manualsRole = (): { rules: { resources: string[] }[] } =>
  parse(
    /```yaml\n(.*?)```/s.exec(readFileSync(join(projectDir, 'docs/outside-docker.md'), 'utf8'))?.[1] ?? '',
  );

type PlainFinding = ReturnType<typeof toPublicFinding>;

/** The result of `status --json`. `problems` are its causes that are more than advice. */
export interface Status extends ReturnType<typeof toPublicTopology> {
  code: number | undefined;
  error?: string;
  findings: PlainFinding[];
  problems: PlainFinding[];
  kinds: string[];
}

/** A namespace for one test. The test is an administrator there; the product has only the manual's Role. */
export class Namespace {
  readonly name = uniqueName('t-pods');
  readonly folder = mkdtempSync(join(tmpdir(), 'pods-'));
  /** The environment of a user with that Role. */
  readonly env = { ...process.env, KUBECONFIG: join(this.folder, 'kubeconfig') };
  /** The options with which redis-cli logs in to a data node in its pod. */
  login = '';

  static async with(...objects: object[]): Promise<Namespace> {
    const made = new Namespace();
    await run('kubectl', ['create', 'namespace', made.name], LIMITS);
    onTestFinished(async () => {
      await made.kubectl('delete', 'statefulsets,pods', '--all', '--wait=false');
      await made.kubectl('delete', 'namespace', made.name, '--wait=false');
    });
    await made.apply({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'viewer' } }, ...objects);
    await made.grant(manualsRole().rules);
    await made.kubectl(
      'create',
      'rolebinding',
      'viewer',
      '--role=viewer',
      `--serviceaccount=${made.name}:viewer`,
    );
    await made.logIn({ token: await made.token() });
    return made;
  }

  kubectl(...args: string[]): Promise<string> {
    return run('kubectl', ['-n', this.name, ...args], LIMITS);
  }

  async apply(...items: object[]): Promise<void> {
    const file = join(this.folder, 'objects.json');
    writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await this.kubectl('apply', '-f', file);
  }

  /** The manual names an example Secret. */
  grant(rules: object[]): Promise<void> {
    const own = rules.map((rule) =>
      'resourceNames' in rule ? { ...rule, resourceNames: ['cache', 'cache-tls'] } : rule,
    );
    return this.apply({ ...manualsRole(), metadata: { name: 'viewer' }, rules: own });
  }

  /** @param cluster replaces fields of the cluster's entry, such as `server` */
  async logIn(user: object, cluster: object = {}): Promise<void> {
    const config = JSON.parse(await this.kubectl('config', 'view', '--minify', '--flatten', '-o', 'json'));
    Object.assign(config.clusters[0].cluster, cluster);
    writeFileSync(
      this.env.KUBECONFIG,
      JSON.stringify({ ...config, users: [{ name: config.users[0].name, user }] }),
    );
  }

  async token(): Promise<string> {
    return (await this.kubectl('create', 'token', 'viewer')).trim();
  }

  /** The truth, from the pod's own client. @param command for a shell */
  async cli(pod: string, command: string): Promise<string> {
    const isSentinel = command.startsWith('SENTINEL');
    const line = `redis-cli ${isSentinel ? '-p 26379' : this.login} ${command}`;
    const { stdout } = await tryRun(
      'kubectl',
      ['-n', this.name, 'exec', pod, '--', 'sh', '-c', line],
      LIMITS,
    );
    return stdout.replaceAll('\r', '');
  }

  async says(pod: string, command: string, reply: RegExp): Promise<void> {
    await expect.poll(() => this.cli(pod, command), PATIENCE).toMatch(reply);
  }

  /** Waits until their servers answer. */
  async addresses(...pods: string[]): Promise<string[]> {
    const found = [];
    for (const pod of pods) {
      await this.says(pod, pod.startsWith('sentinel') ? 'SENTINEL MYID' : 'PING', /^\w+\n$/);
      // A server can answer before the kubelet has reported its address.
      const ip = () => this.kubectl('get', 'pod', pod, '-o', 'jsonpath={.status.podIP}');
      await expect.poll(ip, PATIENCE).not.toBe('');
      found.push(await ip());
    }
    return found;
  }

  async replace(...pods: string[]): Promise<string[]> {
    await this.kubectl('delete', 'pod', ...pods);
    return this.addresses(...pods);
  }

  lab(args: string[], env: NodeJS.ProcessEnv = {}) {
    const program = process.env.LAB_COMMAND_LINE ?? join(projectDir, 'dist/command-line.js');
    return tryRun(process.execPath, [program, ...args], { ...LIMITS, env: { ...this.env, ...env } });
  }

  async status(...options: string[]): Promise<Status> {
    const { code, stdout, stderr } = await this.lab(['status', '-n', this.name, '--json', ...options]);
    const result: Status = JSON.parse(stdout || JSON.stringify({ error: stderr }));
    const problems = (result.findings ?? []).filter(
      ({ severity, causedBy }) => severity !== 'info' && !causedBy,
    );
    return { ...result, code, problems, kinds: [...new Set(problems.map(({ kind }) => kind))] };
  }

  /** Waits until the product raises no alarm. Pods take a moment to be reported as ready. */
  async healthy(...options: string[]) {
    let last!: Status;
    const verdict = async () => {
      last = await this.status(...options);
      return [last.code, last.error ?? last.problems.map(({ what }) => what), last.health?.level];
    };
    await expect.poll(verdict, PATIENCE).toEqual([0, [], 'ok']);
    return last;
  }

  /** Pastes the commands of all problems into an administrator's shell. */
  async paste({ problems }: Pick<Status, 'problems'>): Promise<void> {
    const commands = problems.flatMap((one) => one.commands ?? []);
    expect(commands.join('\n')).toContain('kubectl ');
    await tryRun('sh', ['-c', commands.join('\n')], { ...LIMITS, cwd: this.folder });
  }
}

export const podsOf = (name: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${name}-${i}`);

export async function formCluster(ns: Namespace): Promise<void> {
  const addresses = (await ns.addresses(...podsOf('redis', 6))).map((ip) => `${ip}:6379`);
  const create = `--cluster create ${addresses.join(' ')} --cluster-replicas 1 --cluster-yes 2>&1`;
  expect(await ns.cli('redis-0', create)).toContain('All 16384 slots covered');
  await clusterWorks(ns);
}

export async function clusterWorks(ns: Namespace): Promise<void> {
  for (const pod of podsOf('redis', 6)) {
    await ns.says(pod, 'CLUSTER INFO', /cluster_state:ok/);
    await ns.says(pod, 'INFO replication', /state=online|link_status:up/);
  }
}
