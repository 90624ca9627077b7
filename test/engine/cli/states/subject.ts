import { type ChildProcess, execFile } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { expect, vi } from 'vitest';
import { RESTORE_LOCKOUT_USER_PREFIX } from '../../../../src/core/model/config/acl-rules';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec } from '../../../../src/core/model/spec';
import { dataNodes, observedRole, topologyStructure } from '../../../../src/core/model/topology';
import type { EngineMonitor } from '../../../../src/core/monitor/engine-monitor';

/** It loads no modules, so its servers start fastest. */
export const IMAGE = 'redis:7.0';

export const docker = async (...args: string[]): Promise<string> =>
  (await promisify(execFile)('docker', args)).stdout.trim();

/** Enough to give each master of a cluster some. */
export const keysNamed = (prefix: string): string[] => Array.from({ length: 12 }, (_, i) => `${prefix}:${i}`);

/** The topology that a cell's command is run on. */
export class Subject {
  /** What names it on the command line. */
  argument: string;
  /** The keys that must survive. */
  keys: readonly string[] = [];
  /** The process that is at work on it. */
  worker: ChildProcess | undefined;

  /** @param created how it looked before it was brought into its state */
  constructor(
    readonly monitor: EngineMonitor,
    readonly spec: Spec,
    readonly created: TopologySnapshot,
  ) {
    this.argument = created.name;
  }

  get name(): string {
    return this.created.name;
  }

  /** As it was last listed. A topology that was created again has another id. */
  get #listed(): TopologySnapshot | undefined {
    const { topologies } = this.monitor.store;
    return topologies.find(({ name, origin }) => name === this.name && origin === this.created.origin);
  }

  async look(): Promise<TopologySnapshot | undefined> {
    await this.monitor.relistTopologies();
    return this.#listed && this.monitor.queryNodes(this.#listed.id);
  }

  async nodes(): Promise<readonly NodeSnapshot[]> {
    return (await this.look())?.nodes ?? [];
  }

  async withRole(role: 'master' | 'replica'): Promise<NodeSnapshot[]> {
    return (await this.nodes()).filter((node) => observedRole(node) === role);
  }

  /** The name of the first or last node that was created as a replica. */
  replica(which: 0 | -1): string {
    const { spec, created } = this;
    const { shards } = topologyStructure(created);
    const replica = shards.flatMap(({ master, replicas }) => (master ? replicas : [])).at(which);
    return replica?.name ?? dataNodes(created).at(-1)?.name ?? `${spec.name}-${spec.firstPort + 1}`;
  }

  /** Differs as soon as a container was created, removed, started or stopped. */
  async containers(): Promise<string[]> {
    await this.monitor.relistTopologies();
    return (this.#listed?.nodes ?? []).map(
      ({ name, container }) => `${name} ${container?.state} ${container?.id}`,
    );
  }

  async send(node: NodeSnapshot, ...args: string[]): Promise<unknown> {
    return (await this.monitor.connectionTo(node.id)).run(args);
  }

  /** Writes keys, and waits until all replicas have them. */
  async write(keys: readonly string[]): Promise<void> {
    const masters = await this.withRole('master');
    for (const key of keys) await Promise.any(masters.map((node) => this.send(node, 'SET', key, key)));
    for (const node of masters) {
      const replicas = /connected_slaves:(\d+)/.exec(String(await this.send(node, 'INFO', 'replication')));
      await this.send(node, 'WAIT', replicas?.[1] ?? '0', '2500');
    }
  }

  /** A restore that the worker is in the middle of has locked us out, and puts the rules back when it ends. */
  async #keysOn(node: NodeSnapshot, mayBeLockedOut = false): Promise<unknown> {
    const users = this.worker || mayBeLockedOut ? String(await this.send(node, 'ACL', 'USERS')) : '';
    if (users.includes(RESTORE_LOCKOUT_USER_PREFIX))
      await this.send(node, 'ACL', 'SETUSER', String(await this.send(node, 'ACL', 'WHOAMI')), '+keys');
    return this.send(node, 'KEYS', '*');
  }

  /** The keys that the responding masters have. */
  async readKeys(): Promise<string[]> {
    const masters = await this.withRole('master');
    return (await Promise.all(masters.map((node) => this.#keysOn(node)))).flat() as string[];
  }

  async expectKeys(keys: readonly string[]): Promise<void> {
    // `expect.poll` is refused in `afterAll`, which checks the topology that the last cells have shared.
    await vi.waitFor(
      async () => expect(await this.readKeys()).toEqual(expect.arrayContaining([...keys])),
      10_000,
    );
  }

  /** Asks only the nodes that were masters when it was last looked at, which is enough if nothing has changed. */
  async expectKeysUntouched(mayBeLockedOut: boolean): Promise<void> {
    const masters = this.#listed?.nodes.filter((node) => observedRole(node) === 'master') ?? [];
    const keys = await Promise.all(masters.map((node) => this.#keysOn(node, mayBeLockedOut)));
    if (masters.length > 0) expect(keys.flat()).toEqual(expect.arrayContaining([...this.keys]));
  }

  async killWorker(): Promise<void> {
    const { worker } = this;
    this.worker = undefined;
    if (worker?.kill('SIGKILL')) await once(worker, 'exit');
  }
}
