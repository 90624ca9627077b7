import { execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { resolveEndpoint } from '../../../src/docker/endpoint';
import { silentLog } from '../../../src/domain/log';
import type { NodeSnapshot, TopologySnapshot } from '../../../src/domain/snapshot';
import { isIgnored } from '../../../src/monitor/discovery/discovery';
import type { SecretStore } from '../../../src/monitor/discovery/saved-logins';
import { EngineMonitor } from '../../../src/monitor/engine-monitor';
import { uniqueName } from '../../lab/run-record';

const run = promisify(execFile);

/**
 * Containers created with the docker command, as a user would, and a monitor that discovers them. Everything is removed
 * at the end.
 */
export class ByHand {
  readonly prefix = uniqueName('t-found');
  /** Logins that the user was asked for, as the editor would store them. */
  readonly kept = new Map<string, string>();
  /** Names of containers to ignore. */
  readonly ignore: string[] = [];
  /** Names of running containers that are not servers, so {@link discover} does not wait for them. */
  readonly notServers: string[] = [];
  /** Everything that the monitors logged. */
  readonly log: string[] = [];
  readonly monitor: EngineMonitor;
  readonly labs: EngineMonitor[] = [];
  readonly #folders: string[] = [];
  readonly #networks: string[] = [];

  constructor() {
    this.monitor = this.newLab();
  }

  /** Another window on the same engine. It discovers only what was created here, as the engine may have other users. */
  newLab(): EngineMonitor {
    const secrets: SecretStore = {
      get: async (key) => this.kept.get(key),
      store: async (key, value) => void this.kept.set(key, value),
      delete: async (key) => void this.kept.delete(key),
    };
    const monitor = new EngineMonitor({
      endpoint: () => resolveEndpoint({ env: process.env, home: homedir() }),
      log: { ...silentLog, debug: (line: string) => void this.log.push(line) },
      secrets,
      discovery: () => ({ enabled: true, ignore: this.ignore }),
    });
    this.labs.push(monitor);
    return monitor;
  }

  name(name: string): string {
    return `${this.prefix}-${name}`;
  }

  /** Runs the docker command. @returns its output */
  async docker(...args: string[]): Promise<string> {
    return (await run('docker', args)).stdout.trim();
  }

  /** `docker run -d --name PREFIX-name …` */
  run(name: string, ...args: string[]): Promise<string> {
    return this.docker('run', '-d', '--name', this.name(name), '--label', `t-found=${this.prefix}`, ...args);
  }

  async network(name: string, ...options: string[]): Promise<string> {
    const network = this.name(name);
    await this.docker('network', 'create', ...options, network);
    this.#networks.push(network);
    return network;
  }

  /** `docker exec PREFIX-name redis-cli …` */
  cli(name: string, ...args: string[]): Promise<string> {
    return this.docker('exec', this.name(name), 'redis-cli', ...args);
  }

  /** The container's address in its first network. */
  ip(name: string): Promise<string> {
    const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
    return this.docker('inspect', '-f', format, this.name(name));
  }

  /** Creates a file on this machine to be mounted. */
  async file(name: string, content: string): Promise<string> {
    const folder = await mkdtemp(join(tmpdir(), 't-found-'));
    this.#folders.push(folder);
    // Writable for all, because the server's user in the container is not ours.
    await writeFile(join(folder, name), content);
    await chmod(join(folder, name), 0o666);
    return join(folder, name);
  }

  /** Creates a folder on this machine to be mounted, readable by every user. */
  async folder(files: Readonly<Record<string, string>>): Promise<string> {
    const folder = await mkdtemp(join(tmpdir(), 't-found-'));
    this.#folders.push(folder);
    await chmod(folder, 0o755);
    const write = ([name, content]: [string, string]) =>
      writeFile(join(folder, name), content, { mode: 0o644 });
    await Promise.all(Object.entries(files).map(write));
    return folder;
  }

  /**
   * Waits until a check returns true. Instead of false it may return a description of the current state, which the
   * timeout error then includes. The default timeout is generous: shared processors were seen to be slower by a factor
   * of five.
   */
  async until(what: string, test: () => Promise<boolean | string>, withinMs = 45_000): Promise<void> {
    const end = Date.now() + withinMs;
    for (;;) {
      const now = await test().catch((error: unknown) => String(error));
      if (now === true) return;
      if (Date.now() > end) throw new Error(`not within ${withinMs} ms: ${what} (${now})`);
      await new Promise((r) => setTimeout(r, 50));
    }
  }

  /**
   * Refreshes until every container has been examined and every running server is shown. A refresh alone waits only
   * 1.5 s, and a server that is too slow for its first probe is only found by a later one.
   */
  async discover(monitor = this.monitor): Promise<void> {
    const running = await this.docker(
      'ps',
      '--filter',
      `label=t-found=${this.prefix}`,
      '--format',
      '{{.Names}}',
    );
    const servers = running
      .split('\n')
      .filter((name) => !isIgnored(name, [...this.ignore, ...this.notServers]));
    await this.until('every server is shown', async () => {
      await monitor.refresh();
      if (monitor.discovery.busy) {
        await this.until('everything is examined', async () => !monitor.discovery.busy);
        await monitor.refresh();
      }
      const shown = this.topologies(monitor).flatMap(({ nodes }) => nodes.map((n) => n.container?.name));
      return servers.filter((name) => !shown.includes(name)).join() || true;
    });
  }

  /** The topologies that include a container created here. */
  topologies(monitor = this.monitor): TopologySnapshot[] {
    const isMine = (n: NodeSnapshot) => n.container?.name.startsWith(this.prefix);
    return monitor.store.topologies.filter((t) => t.nodes.some(isMine));
  }

  /** The topology that includes this container. */
  of(name: string, monitor = this.monitor): TopologySnapshot {
    const found = this.topologies(monitor).filter((t) =>
      t.nodes.some((n) => n.container?.name === this.name(name)),
    );
    const [one] = found;
    if (!one || found.length > 1) throw new Error(`${name} is in ${found.length} topologies`);
    return one;
  }

  node(name: string, monitor = this.monitor): NodeSnapshot {
    const node = this.of(name, monitor).nodes.find((n) => n.container?.name === this.name(name));
    if (!node) throw new Error(`no node ${name}`);
    return node;
  }

  /** A summary of a topology: each node's name with its reported role, or the reason why it has none. */
  inShort({ nodes }: TopologySnapshot): string[] {
    return nodes.map(({ name, answer, container }) => {
      const state =
        answer.kind === 'data'
          ? answer.replication.role
          : answer.kind === 'unreachable'
            ? answer.reason
            : container?.state === 'running'
              ? answer.kind
              : (container?.state ?? 'absent');
      return `${name.replace(`${this.prefix}-`, '')} ${state}`;
    });
  }

  async dispose(): Promise<void> {
    for (const monitor of this.labs) monitor.dispose();
    const ids = await this.docker('ps', '-aq', '--filter', `label=t-found=${this.prefix}`);
    if (ids !== '') await this.docker('rm', '-f', '-v', ...ids.split('\n'));
    for (const network of this.#networks) await this.docker('network', 'rm', network);
    await Promise.all(this.#folders.map((folder) => rm(folder, { recursive: true })));
  }
}

/** Random ports on this machine, below those that the kernel gives to outgoing connections (32768 and above). */
export const ports = (count: number): number[] => {
  const first = randomInt(24_000, 29_000);
  return Array.from({ length: count }, (_, i) => first + i);
};
