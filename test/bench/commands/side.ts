import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createEngineClient } from '../../../src/core/docker/connect-engine';
import { resolveEngineEndpoint } from '../../../src/core/docker/endpoint';
import { removeNamed } from '../../lab/engines/remove-named';
import { projectDir } from '../../lab/paths';
import { uniqueName } from '../../lab/run-record';
import { checkData, type Data } from './data';
import { JOBS, type Job, NEW_IMAGE } from './jobs';
import type { Scenario } from './matrix';
import { execute, isReady, isStored, masterOf, PATIENCE_MS, type Server, until } from './servers';

const MAIN = resolve(process.env.COMMANDS_BENCH_MAIN ?? join(projectDir, 'dist-npm', 'main.js'));
const FIRST_PORT = 23_600;

/** Where an upgrade starts if the scenario has the new image already. */
const OLDER_IMAGE = 'redis:8.6';

export interface Measurement {
  readonly ms: number;
  /** The part of `ms` after the exit, until the nodes were in the end state. */
  readonly lateMs: number;
  readonly peakMb?: number;
}

type Variables = Readonly<Record<string, string>>;

/** One topology, which either our command line or the script works on. */
export class Side {
  readonly #name = uniqueName('bench');
  readonly #folder = mkdtempSync(join(tmpdir(), 'commands-'));
  readonly #size: number;

  constructor(
    private readonly who: 'ours' | 'by hand',
    private readonly scenario: Scenario,
    private readonly data: Data,
  ) {
    this.#size = scenario.nodes - (scenario.shape === 'sentinel' ? 3 : 0);
  }

  /** Starts from servers at rest, and throws if the result is wrong. */
  async measure(name: string): Promise<Measurement> {
    const job = JOBS[name] as Job;
    const upgrades = name === 'image' && this.who === 'ours';
    if (upgrades && this.scenario.image === NEW_IMAGE)
      for (const step of ['down', 'seed'])
        await this.#command(JOBS[step] as Job, this.#variables([], OLDER_IMAGE));
    const [servers] = await until(this.#name, isStored);
    const [master, replica] = firstShard(servers);
    const scene = master && replica && { servers, master, replica };
    if (scene) await job.prepare?.(scene);

    const variables = this.#variables(servers, this.scenario.image);
    const began = performance.now();
    const peakMb = await (this.who === 'ours'
      ? this.#command(job, variables)
      : this.#script(job.byHand ?? name, variables));
    const ms = performance.now() - began;
    const [after, lateMs] = await until(this.#name, job.stores ? isStored : isReady);

    const { nodes = 0 } = job;
    const expected = typeof nodes === 'number' ? servers.length + nodes : { all: this.#size, none: 0 }[nodes];
    if (after.length !== expected) throw new Error(`${after.length} data nodes run instead of ${expected}`);
    if (scene && job.done?.(after, scene) === false) throw new Error('It ended without having done its job');
    if (upgrades && !after.every(({ info }) => `redis:${info.redis_version}`.startsWith(NEW_IMAGE)))
      throw new Error(`Not every node runs ${NEW_IMAGE}`);
    if (name !== 'up' && expected > 0) await checkData(this.data, after);
    return { ms: ms + lateMs, lateMs, peakMb };
  }

  async dispose(): Promise<void> {
    const engine = createEngineClient(await resolveEngineEndpoint({ env: process.env, home: homedir() }));
    await removeNamed(engine, [this.#name]).finally(() => engine.dispose());
    rmSync(this.#folder, { recursive: true });
  }

  #variables(servers: readonly Server[], image: string): Variables {
    const ports = (some: readonly Server[]): string => some.map(({ port }) => port).join(' ');
    const [master, replica] = firstShard(servers);
    return {
      NAME: this.#name,
      IMAGE: image,
      SHAPE: this.scenario.shape,
      FILE: this.data.file,
      PORTS: ports(servers) || Array.from({ length: this.#size }, (_, i) => FIRST_PORT + i).join(' '),
      MASTERS: ports(servers.filter((one) => one.isMaster)),
      REPLICAS: ports(servers.filter((one) => !one.isMaster)),
      MASTER: String(master?.port),
      REPLICA: String(replica?.port),
      ADDED: String(servers[this.#size]?.port ?? FIRST_PORT + this.#size),
    };
  }

  async #script(job: string, variables: Variables): Promise<undefined> {
    await this.#start('bash', [join(__dirname, 'by-hand.sh'), job], variables);
  }

  /** @returns the peak memory of the process, in MB */
  async #command({ ours }: Job, variables: Variables): Promise<number> {
    const { shape } = this.scenario;
    const size = shape === 'cluster' ? `--masters ${this.#size / 2}` : `--replicas ${this.#size - 1}`;
    const args = ours
      .replace('OPTIONS', `--shape ${shape} ${size} --image IMAGE --port ${FIRST_PORT}`)
      .split(' ')
      .map((word) => variables[word]?.replace(/^\d+$/, `${this.#name}-$&`) ?? word);
    const running = this.#start(process.execPath, ['--require', join(__dirname, 'peak.cjs'), MAIN, ...args]);
    await running;
    const status = readFileSync(join(this.#folder, `status-${running.child.pid}`), 'utf8');
    return Number(/VmHWM:\s*(\d+)/.exec(status)?.[1]) / 1024;
  }

  #start(program: string, args: readonly string[], variables: Variables = {}) {
    const env = { ...process.env, ...variables };
    return execute(program, args, { cwd: this.#folder, env, timeout: PATIENCE_MS, maxBuffer: 2 ** 28 });
  }
}

/** The first master that has a replica, and that replica. */
function firstShard(servers: readonly Server[]): [Server?, Server?] {
  const replicaOf = (master?: Server) =>
    servers.find((one) => !one.isMaster && masterOf(one, servers) === master);
  const master = servers.find((one) => replicaOf(one));
  return [master, replicaOf(master)];
}
