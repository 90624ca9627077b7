/** Real servers in the setup of a model, which are changed through the command line and `docker`, and read with ioredis. */

import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect } from 'vitest';
import { parseInfo } from '../../../../../src/core/model/parse/info';
import type { Move } from '../../../../fixtures/shard-model/moves';
import type { Setup, World } from '../../../../fixtures/shard-model/world';
import { projectDir } from '../../../../lab/paths';
import { nextPorts } from '../../../../lab/port-blocks';
import { type RunResult, run, tryRun } from '../../../../lab/run';
import { uniqueName } from '../../../../lab/run-record';

const LIMITS = { timeoutMs: 150_000 };
const SOON = { timeout: 30_000, interval: 100 };

/** Nobody is elected until a sequence says so. */
const PATIENT_MS = '90000';

const KEYS_PER_WRITE = 20;

/** This tag is in the first shard of a cluster. */
const keysOfWrite = (write: number): string[] =>
  Array.from({ length: KEYS_PER_WRITE }, (_, i) => `{b}:${write}:${i}`);

const PERSISTENCE = { aof: ['--save', '', '--appendonly', 'yes'], rdb: [], none: ['--save', ''] };

const docker = async (...args: string[]): Promise<string> => (await run('docker', args, LIMITS)).trim();

/** `LAB_COMMAND_LINE` names another build, such as a release. */
const lab = (...args: string[]): Promise<RunResult> =>
  tryRun(
    process.execPath,
    [process.env.LAB_COMMAND_LINE ?? join(projectDir, 'dist', 'command-line.js'), ...args],
    LIMITS,
  );

/** @returns the last reply */
async function send(port: number, ...commands: (string | number)[][]): Promise<unknown> {
  const client = new Redis(port, '127.0.0.1', {
    lazyConnect: true,
    retryStrategy: null,
    enableReadyCheck: false,
    protocol: 2,
  });
  // `connect` rejects as well.
  client.on('error', () => {});
  try {
    await client.connect();
    return (await Promise.all(commands.map(([name, ...args]) => client.call(String(name), ...args)))).at(-1);
  } finally {
    client.disconnect();
  }
}

const infoOf = async (port: number) => parseInfo(String(await send(port, ['INFO'])));

export class RealShard {
  readonly #name = uniqueName('t-model');
  /** Of the model's nodes, and of the sentinels or other masters. */
  #ports: number[] = [];
  #voters: number[] = [];

  constructor(
    private readonly setup: Setup,
    private readonly image: string,
  ) {}

  #port(i: number): number {
    return this.#ports[i] ?? 0;
  }

  #container(port: number): string {
    return `${this.#name}-${port}`;
  }

  async create(): Promise<void> {
    await (this.setup.origin === 'ours' ? this.#createOurs() : this.#createByHand());
    // Sentinels would take 10 s or more to correct a role.
    if (this.setup.shape === 'sentinel')
      for (const port of this.#voters)
        await send(port, ['SENTINEL', 'DEBUG', 'info-period', 500, 'publish-period', 500]);
  }

  async #createOurs(): Promise<void> {
    const { shape, persistence, isQuiet } = this.setup;
    const { firstPort, firstSentinelPort } = nextPorts();
    const settings = {
      replication: [],
      sentinel: [
        `firstSentinelPort=${firstSentinelPort}`,
        `downAfterMs=${PATIENT_MS}`,
        'failoverTimeoutMs=2000',
      ],
      cluster: [`nodeTimeoutMs=${PATIENT_MS}`],
    }[shape];
    const options = [
      '--shape',
      shape,
      '--image',
      this.image,
      '--port',
      `${firstPort}`,
      '--replicas',
      `${persistence.length - 1}`,
    ];
    const made = await lab(
      'up',
      this.#name,
      ...options,
      ...[
        ...settings,
        `persistence=${persistence[0]}`,
        ...(isQuiet ? ['extraConfig=loglevel warning'] : []),
      ].flatMap((one) => ['--set', one]),
    );
    expect(made.code, made.stderr).toBe(0);
    const replicas = [...String(await send(firstPort, ['INFO', 'replication'])).matchAll(/,port=(\d+)/g)];
    this.#ports = [firstPort, ...replicas.map(([, port]) => Number(port)).sort()];
    const all = Array.from({ length: 3 * persistence.length }, (_, i) => firstPort + i);
    if (shape === 'sentinel') this.#voters = [0, 1, 2].map((i) => firstSentinelPort + i);
    if (shape === 'cluster') this.#voters = all.filter((port) => !this.#ports.includes(port));
  }

  async #createByHand(): Promise<void> {
    const { shape, persistence } = this.setup;
    const { firstPort, firstSentinelPort } = nextPorts();
    this.#ports = persistence.map((_, i) => firstPort + i);
    this.#voters = {
      replication: [],
      sentinel: [firstSentinelPort],
      cluster: [firstPort + 3, firstPort + 4],
    }[shape];
    // Only a network with a subnet of its own allows fixed addresses.
    await docker('network', 'create', this.#name);
    const subnet = await docker('network', 'inspect', '-f', '{{(index .IPAM.Config 0).Subnet}}', this.#name);
    await docker('network', 'rm', this.#name);
    await docker('network', 'create', '--subnet', subnet, this.#name);
    const all = [...this.#ports, ...this.#voters];
    const ip = (port: number): string => subnet.replace(/\d+\/\d+$/, String(10 + all.indexOf(port)));
    const start = async (port: number, ...command: string[]): Promise<void> => {
      const place = [
        '--name',
        this.#container(port),
        '--net',
        this.#name,
        '--ip',
        ip(port),
        '-p',
        `127.0.0.1:${port}:${port}`,
      ];
      await docker('run', '-d', ...place, this.image, ...command);
      await expect.poll(() => send(port, ['PING']), SOON).toBe('PONG');
    };
    const inCluster = [
      '--cluster-enabled',
      'yes',
      '--cluster-node-timeout',
      PATIENT_MS,
      '--cluster-allow-replica-migration',
      'no',
    ];
    for (const [i, port] of (shape === 'cluster' ? all : this.#ports).entries()) {
      const role =
        shape === 'cluster' ? inCluster : i > 0 ? ['--replicaof', ip(firstPort), `${firstPort}`] : [];
      await start(
        port,
        'redis-server',
        '--port',
        `${port}`,
        ...PERSISTENCE[persistence[i] ?? 'aof'],
        '--repl-diskless-sync-delay',
        '0',
        ...(this.setup.isQuiet ? ['--loglevel', 'warning'] : []),
        ...role,
      );
    }
    if (shape === 'cluster') await this.#formCluster(ip);
    for (const port of this.#ports.slice(1))
      await expect
        .poll(() => send(port, ['INFO']), SOON)
        .toMatch(/aof_rewrite_in_progress:0.*master_link_status:up/s);
    if (shape !== 'sentinel') return;
    const lines = [
      `monitor NAME ${ip(firstPort)} ${firstPort} 1`,
      `down-after-milliseconds NAME ${PATIENT_MS}`,
      'failover-timeout NAME 2000',
    ];
    const conf = `port ${firstSentinelPort}\\n${lines.map((line) => `sentinel ${line.replace('NAME', this.#name)}\\n`).join('')}`;
    await start(
      firstSentinelPort,
      'sh',
      '-c',
      `printf '${conf}' > s.conf; exec redis-server s.conf --sentinel`,
    );
    await expect
      .poll(() => send(firstSentinelPort, ['INFO']), SOON)
      .toContain(`slaves=${persistence.length - 1}`);
  }

  async #formCluster(ip: (port: number) => string): Promise<void> {
    const all = [...this.#ports, ...this.#voters];
    for (const [i, port] of [this.#port(0), ...this.#voters].entries())
      await send(
        port,
        ['CLUSTER', 'ADDSLOTSRANGE', i * 5462, Math.min(16_383, i * 5462 + 5461)],
        ['CLUSTER', 'SET-CONFIG-EPOCH', i + 1],
      );
    const meetAll = () =>
      Promise.all(
        all.map((port) => send(port, ...all.map((other) => ['CLUSTER', 'MEET', ip(other), other]))),
      );
    await meetAll();
    const id = String(await send(this.#port(0), ['CLUSTER', 'MYID']));
    for (const port of this.#ports.slice(1))
      await expect.poll(() => send(port, ['CLUSTER', 'REPLICATE', id]), SOON).toBe('OK');
    for (const port of all)
      await expect
        .poll(() => send(port, ['CLUSTER', 'REPLICAS', id]), SOON)
        .toHaveLength(this.#ports.length - 1);
  }

  /** @param world the model after that move @returns how our command ended, if it is one */
  async make({ kind, nodes, acceptsLoss }: Move, world: World): Promise<RunResult | undefined> {
    const port = this.#port(nodes[0] ?? 0);
    const names = nodes.map((i) => this.#container(this.#port(i)));
    if (kind === 'write') {
      const write = world.written - 1;
      const commands = keysOfWrite(write).map((key) => ['SET', key, 'value']);
      // A cluster master accepts writes only two seconds after its start.
      await expect.poll(() => send(port, ['DEL', '{b}:none']), SOON).toBe(0);
      await send(
        port,
        ...(world.workload === 'overwrite' ? [['APPEND', '{b}:all', write]] : []),
        ...commands,
      );
    } else if (kind === 'save') await send(port, ['SAVE']);
    else if (kind === 'rewrite') await send(port, ['BGREWRITEAOF']);
    else if (kind === 'cut')
      await send(port, ['CONFIG', 'SET', 'masterauth', 'wrong'], ['CLIENT', 'KILL', 'TYPE', 'master']);
    else if (kind === 'elect') await this.#elect(port, world);
    else if (kind.startsWith('docker')) await docker(kind.replace('docker ', ''), ...names);
    else if (kind !== 'mend') {
      const members = [...this.#ports, ...this.#voters].map((one) => this.#container(one)).join();
      return lab(
        kind,
        this.setup.origin === 'ours' ? this.#name : members,
        ...names,
        ...(acceptsLoss ? ['--accept-loss'] : []),
      );
    }
    return undefined;
  }

  async #elect(port: number, world: World): Promise<void> {
    const isCluster = this.setup.shape === 'cluster';
    const voters = [...this.#voters, ...(isCluster ? world.running.map((i) => this.#port(i)) : [])];
    const waitFor = (ms: string) => {
      const command = isCluster
        ? ['CONFIG', 'SET', 'cluster-node-timeout', ms, 'cluster-replica-validity-factor', 0]
        : ['SENTINEL', 'SET', this.#name, 'down-after-milliseconds', ms];
      return Promise.all(voters.map((voter) => send(voter, command)));
    };
    await waitFor('2000');
    await expect.poll(() => send(port, ['ROLE']), SOON).toContain('master');
    for (const voter of isCluster ? [] : voters)
      await expect.poll(() => send(voter, ['INFO', 'sentinel']), SOON).toContain(`:${port},`);
    await waitFor(PATIENT_MS);
  }

  /** Waits until each running server has the role, the link and the keys that the model gives it. */
  async expectToBe(world: World, message: string): Promise<void> {
    const writes = Array.from({ length: world.written }, (_, write) => write);
    const expected = world.running.map((i) => {
      const { follows, isLinked, memory } = world.at(i);
      return {
        i,
        isMaster: follows === undefined,
        isLinked,
        isBusy: false,
        keys: writes.map((write) => (memory & (1 << write) ? KEYS_PER_WRITE : 0)),
      };
    });
    const read = async (i: number) => {
      // A rewritten file may have kept the wrong password.
      if (!world.at(i).isCut) await send(this.#port(i), ['CONFIG', 'SET', 'masterauth', '']);
      const [info, all] = [
        await infoOf(this.#port(i)),
        (await send(this.#port(i), ['KEYS', '*'])) as string[],
      ];
      const isBusy = ['aof_rewrite_in_progress', 'aof_rewrite_scheduled'].some(
        (field) => info.get(field) === '1',
      );
      const keys = writes.map((write) => keysOfWrite(write).filter((key) => all.includes(key)).length);
      return {
        i,
        isMaster: info.get('role') === 'master',
        isLinked: info.get('master_link_status') === 'up',
        isBusy,
        keys,
      };
    };
    await expect.poll(() => Promise.all(world.running.map(read)), { ...SOON, message }).toEqual(expected);
    const running = (await docker('ps', '--format', '{{.Names}}')).split('\n');
    expect(
      world.all.filter((i) => running.includes(this.#container(this.#port(i)))),
      message,
    ).toEqual(world.running);
    // In the model, a ping passes between any two moves.
    for (const i of world.running.filter((one) => world.isMaster(one) && this.setup.shape !== 'cluster'))
      await send(this.#port(i), ['PUBLISH', 'ping', '']);
  }

  async isHeld(i: number): Promise<boolean> {
    const settings = await send(this.#port(i), [
      'CONFIG',
      'GET',
      'replica-priority',
      'cluster-replica-no-failover',
    ]);
    return /priority,0|failover,yes/.test(String(settings));
  }

  /** The writes whose keys are all in a backup, as a bit mask. */
  async writesIn(backup: string, world: World): Promise<number> {
    const [name, { firstPort }] = [`${this.#name}-copy`, nextPorts()];
    await lab('up', name, '--replicas', '0', '--image', this.image, '--port', `${firstPort}`);
    const restored = await lab('restore', name, backup, '--yes');
    expect(restored.code, restored.stdout + restored.stderr).toBe(0);
    let writes = 0;
    for (let write = 0; write < world.written; write++)
      if ((await send(firstPort, ['EXISTS', ...keysOfWrite(write)])) === KEYS_PER_WRITE) writes |= 1 << write;
    await lab('down', name);
    await lab('remove-backup', backup);
    return writes;
  }

  async dispose(): Promise<void> {
    if (this.setup.origin === 'ours') await lab('down', this.#name);
    else {
      await docker('rm', '-fv', ...[...this.#ports, ...this.#voters].map((port) => this.#container(port)));
      await docker('network', 'rm', this.#name);
    }
  }
}
