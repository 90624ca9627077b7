import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import { programOf } from './engines/program';
import { freePort } from './free-port';
import { run } from './run';

export interface PlainServer {
  readonly port: number;
  readonly address: string;
  readonly process: ChildProcess;
  /** Runs a command with the stock redis-cli. */
  ask(...words: (string | number)[]): Promise<string>;
}

const PATIENCE = { timeout: 60_000, interval: 100 };

/** Real servers as processes on the loopback address, without any engine. */
export class PlainServers {
  readonly folder = mkdtempSync(join(tmpdir(), 'plain-servers-'));
  readonly #processes: ChildProcess[] = [];

  /** @param lines of its configuration, in which PORT stands for its port */
  async start(...lines: string[]): Promise<PlainServer> {
    // The same program as the server, whose own package would start a service.
    const program = await programOf('redis-check-rdb', ['redis-tools']);
    const port = await freePort();
    const cwd = mkdtempSync(join(this.folder, 'server-'));
    const isSentinel = lines.some((line) => line.startsWith('sentinel '));
    const all = ['port PORT', 'bind 127.0.0.1', 'save ""', 'repl-diskless-sync-delay 0', ...lines];
    writeFileSync(join(cwd, 'server.conf'), all.join('\n').replaceAll('PORT', String(port)));
    const child = spawn(program, ['server.conf', ...(isSentinel ? ['--sentinel'] : [])], {
      cwd,
      argv0: 'redis-server',
    });
    this.#processes.push(child);
    let log = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (data) => {
        log += data;
      });
    await expect.poll(() => log, PATIENCE).toMatch(/Ready to accept|Sentinel ID/);
    const login = lines.flatMap((line) => (line.startsWith('requirepass ') ? ['-a', line.slice(12)] : []));
    const ask: PlainServer['ask'] = (...words) =>
      run('redis-cli', ['-p', port, ...login, ...words].map(String), { timeoutMs: 30_000 });
    return { port, address: `127.0.0.1:${port}`, process: child, ask };
  }

  async replicaOf(master: PlainServer, ...lines: string[]): Promise<PlainServer> {
    const replica = await this.start(`replicaof 127.0.0.1 ${master.port}`, ...lines);
    await says(replica, ['INFO'], /master_link_status:up/);
    await says(master, ['INFO'], new RegExp(`port=${replica.port},state=online`));
    return replica;
  }

  /** Three sentinels that know each other. */
  async sentinelsOf(master: PlainServer, ...lines: string[]) {
    const one = () => this.start(`sentinel monitor shop 127.0.0.1 ${master.port} 2`, ...lines);
    const sentinels = [await one(), await one(), await one()] as const;
    for (const sentinel of sentinels) await says(sentinel, ['SENTINEL', 'CKQUORUM', 'shop'], /^OK 3/);
    return sentinels;
  }

  /** Three masters, then their replicas. */
  async cluster(replicas: number, ...lines: string[]) {
    const nodes: PlainServer[] = [];
    while (nodes.length < 3 + 3 * replicas)
      nodes.push(
        await this.start(
          'cluster-enabled yes',
          `cluster-port ${await freePort()}`,
          'cluster-node-timeout 5000',
          ...lines,
        ),
      );
    await nodes[0]?.ask(
      '--cluster',
      'create',
      ...nodes.map(({ address }) => address),
      '--cluster-replicas',
      replicas,
      '--cluster-yes',
    );
    for (const node of nodes) {
      await says(node, ['CLUSTER', 'INFO'], /cluster_state:ok/);
      await says(node, ['CLUSTER', 'NODES'], new RegExp(`(slave.*){${3 * replicas}}`, 's'));
      await says(node, ['INFO'], /role:master|master_link_status:up/);
    }
    return nodes as [PlainServer, PlainServer, PlainServer, ...PlainServer[]];
  }

  async stop(): Promise<void> {
    const running = this.#processes.filter(
      ({ exitCode, signalCode }) => exitCode === null && signalCode === null,
    );
    await Promise.all(running.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Waits until a server's reply matches. */
export async function says(server: PlainServer, command: string[], wanted: RegExp): Promise<void> {
  await expect.poll(() => server.ask(...command), PATIENCE).toMatch(wanted);
}
