import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { programOf } from '../../lab/engines/program';
import { nextPorts } from '../../lab/port-blocks';
import { run, tryRun } from '../../lab/run';
import { uniqueName } from '../../lab/run-record';
import { type Change, edited } from './plan-fault';
import { configOf, PORTS, type Service, type Setup, type Site } from './setup';

const SLOW = { timeoutMs: 180_000 };

/** Ports that no other test has been given and nothing listens on, and a subnet that goes with them. */
export async function reserveSite(): Promise<Site> {
  for (let attempt = 0; attempt < 20; attempt++) {
    const { firstPort } = nextPorts();
    const ports = Array.from({ length: PORTS }, (_, i) => [firstPort + i, firstPort + i + 10_000]).flat();
    if ((await Promise.all(ports.map(isFree))).every(Boolean))
      return { firstPort, subnet: `10.216.${Math.floor(firstPort / 20) % 250}` };
  }
  throw new Error('found no free block of ports');
}

const isFree = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });

/** A setup's files and containers. */
export class Project {
  readonly name = uniqueName('fault');
  /** In memory: a sentinel that waits for a busy disk goes into TILT mode. */
  readonly folder = mkdtempSync(`/dev/shm/${this.name}-`);
  readonly engineSocket = join(this.folder, 'engine');
  readonly #changes = new Map<Service, Change['kind']>();
  #starting: Promise<void> | undefined;
  #isRemoved = false;

  constructor(readonly setup: Setup) {}

  async writeFiles(): Promise<void> {
    const { services, style } = this.setup;
    for (const name of ['sockets', 'tls', ...services.flatMap(({ name }) => [name, `${name}-data`])]) {
      mkdirSync(join(this.folder, name));
      chmodSync(join(this.folder, name), 0o777);
    }
    // Lookups of unknown names stay in the container, and fail at once.
    writeFileSync(join(this.folder, 'resolv.conf'), 'nameserver 127.0.0.1\n');
    for (const service of services) this.#writeConfig(service, configOf(service, this.setup));
    for (const name of style === 'tls' ? ['own', 'other'] : []) {
      const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 365 -subj /CN=${name}`;
      const files = ['-keyout', `${name}.key`, '-out', `${name}.crt`];
      await run('openssl', [...request.split(' '), ...files], { ...SLOW, cwd: join(this.folder, 'tls') });
      chmodSync(join(this.folder, 'tls', `${name}.key`), 0o644);
    }
  }

  config({ name }: Service): string {
    return readFileSync(join(this.folder, name, 'server.conf'), 'utf8');
  }

  /** Changes the files. It takes effect with {@link up}. */
  edit(services: readonly Service[], change: Change): void {
    for (const service of services) {
      this.#changes.set(service, change.kind);
      this.#writeConfig(service, edited(this.config(service).split('\n'), change));
    }
  }

  async up(services: readonly Service[]): Promise<void> {
    if (this.#isRemoved) throw new Error('the search has ended');
    this.#starting = this.#compose('up', '-d', ...services.map(({ name }) => name));
    await this.#starting;
  }

  async docker(command: string, services: readonly Service[]): Promise<void> {
    await run('docker', [...command.split(' '), ...services.map(({ name }) => `${this.name}-${name}`)], SLOW);
  }

  async log({ name }: Service): Promise<string> {
    const { stdout, stderr } = await tryRun('docker', ['logs', '--tail=25', `${this.name}-${name}`], SLOW);
    return stdout + stderr;
  }

  async remove(): Promise<void> {
    this.#isRemoved = true;
    await Promise.allSettled([this.#starting]);
    const ids = await run('docker', ['ps', '-aq', '--filter', `name=^${this.name}-`], SLOW);
    if (ids) await run('docker', ['rm', '-fv', ...ids.trim().split('\n')], SLOW);
    await this.#compose('down');
    rmSync(this.folder, { recursive: true });
  }

  #writeConfig({ name }: Service, lines: readonly string[]): void {
    const path = join(this.folder, name, 'server.conf');
    writeFileSync(path, `${lines.join('\n')}\n`);
    chmodSync(path, 0o666);
  }

  async #compose(...args: string[]): Promise<void> {
    const { services, subnet } = this.setup;
    const network = (first: number) => ({
      internal: true,
      ipam: { config: [{ subnet: `${subnet}.${first}/25` }] },
    });
    const file = join(this.folder, 'compose.yaml');
    const content = {
      services: Object.fromEntries(services.map((one) => [one.name, this.#definition(one)])),
      networks: { main: network(0), other: network(128) },
    };
    writeFileSync(file, JSON.stringify(content));
    const program = await programOf('docker-compose', ['docker-compose']);
    await run(program, ['-p', this.name, '-f', file, ...args], SLOW);
  }

  #definition(service: Service): object {
    const { image, style, services } = this.setup;
    const { name, role, ip } = service;
    const change = this.#changes.get(service);
    const file = change === 'configuration file mounted alone' ? '/server.conf' : '';
    return {
      image,
      container_name: `${this.name}-${name}`,
      command: [
        image.includes('valkey') ? 'valkey-server' : 'redis-server',
        '/conf/server.conf',
        ...(role === 'sentinel' ? ['--sentinel'] : []),
      ],
      volumes: [
        './sockets:/sockets',
        './resolv.conf:/etc/resolv.conf:ro',
        `./${name}${file}:/conf${file}${change === 'read-only configuration' ? ':ro' : ''}`,
        `./${name}-data:/data${change === 'read-only data' ? ':ro' : ''}`,
        ...(style === 'tls' && change !== 'no certificates' ? ['./tls:/tls:ro'] : []),
      ],
      ...(style === 'host network'
        ? { network_mode: 'host' }
        : {
            networks: change === 'other network' ? { other: {} } : { main: { ipv4_address: ip } },
            // Docker's own names vanish with a killed container, which by itself can stop a failover.
            extra_hosts: style === 'hostnames' ? services.map((one) => `${one.name}:${one.ip}`) : [],
          }),
    };
  }
}
