import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { render } from '../../../../src/core/model/text';
import type { Diagnosis } from '../../../../src/diagnosis/findings/diagnose';
import { run } from '../../../lab/run';
import {
  configOf,
  type Service,
  type Setup,
  sentinelsOf,
  serversOf,
  serviceNamed,
} from '../../../search/setups/setup';

const SLOTS = [
  [0, 5460],
  [5461, 10_922],
  [10_923, 16_383],
];

/** The files of a generated setup, and what its servers say through their sockets, however they are packaged. */
export class PackagedServers {
  readonly folder = mkdtempSync(join(tmpdir(), 'packaged-'));

  /** @param setup may be replaced until the servers have been started */
  constructor(public setup: Setup) {
    chmodSync(this.folder, 0o777);
    onTestFinished(() => rmSync(this.folder, { recursive: true, force: true }));
  }

  /** Writes a server's configuration. @returns the arguments that start it */
  argumentsOf(service: Service, ...more: string[]): string[] {
    const home = join(this.folder, service.name);
    const file = join(home, 'server.conf');
    const own = [`unixsocket ${home}/socket`, 'unixsocketperm 777', `dir ${home}`, ...more];
    // Nothing here waits for a timeout, which on a busy machine would only cause a failover of its own.
    const lines = configOf(service, this.setup).map((line) =>
      line.replace(/(down-after|node-timeout).* \d+$/, '$&0'),
    );
    mkdirSync(home, { recursive: true });
    writeFileSync(file, `${[...lines, ...own].join('\n')}\n`);
    for (const path of [home, file]) chmodSync(path, 0o777);
    return [file, ...(service.role === 'sentinel' ? ['--sentinel'] : [])];
  }

  ask({ name }: Service, ...words: (string | number)[]): Promise<string> {
    return run('redis-cli', ['-s', join(this.folder, name, 'socket'), ...words.map(String)], {
      timeoutMs: 30_000,
    });
  }

  async allSay(services: readonly Service[], command: string, wanted: RegExp): Promise<void> {
    for (const service of services)
      await expect
        .poll(() => this.ask(service, ...command.split(' ')), { timeout: 60_000, interval: 200 })
        .toMatch(wanted);
  }

  /** Forms the cluster, if it is one, and waits until every server knows the others. */
  async connect(): Promise<void> {
    const { setup } = this;
    const first = serviceNamed(setup);
    await this.allSay(setup.services, 'PING', /PONG/);
    if (setup.shape === 'cluster') {
      for (const [i, node] of setup.services.entries()) {
        const slots = SLOTS[i];
        if (slots) await this.ask(node, 'CLUSTER', 'ADDSLOTSRANGE', ...slots);
        await this.ask(node, 'CLUSTER', 'SET-CONFIG-EPOCH', i + 1);
        if (node !== first) await this.ask(node, 'CLUSTER', 'MEET', first.ip, first.port);
      }
      await this.allSay(setup.services, 'CLUSTER INFO', /state:ok.*known_nodes:6/s);
      for (const node of setup.services.filter(({ follows }) => follows)) {
        const id = await this.ask(serviceNamed(setup, node.follows), 'CLUSTER', 'MYID');
        await this.ask(node, 'CLUSTER', 'REPLICATE', id.trim());
      }
    }
    await this.#settle();
  }

  /** Lets a replica take the place of the first master. */
  async failOver(): Promise<void> {
    const { setup } = this;
    const [sentinel] = sentinelsOf(setup);
    if (sentinel) expect(await this.ask(sentinel, 'SENTINEL', 'FAILOVER', 'main')).toMatch(/OK/);
    else await this.ask(serviceNamed(setup, 'node4'), 'CLUSTER', 'FAILOVER');
    await this.allSay([serviceNamed(setup)], 'INFO replication', /role:slave/);
    await this.#settle();
  }

  async #settle(): Promise<void> {
    const { setup } = this;
    await this.allSay(
      serversOf(setup),
      'INFO replication',
      /role:master.*state=online|master_link_status:up/s,
    );
    if (setup.shape === 'cluster') return this.allSay(setup.services, 'CLUSTER NODES', /(slave.*){3}/s);
    await this.allSay(sentinelsOf(setup), 'INFO sentinel', /sentinel_tilt:0.*slaves=2,sentinels=3/s);
    await this.allSay(
      sentinelsOf(setup),
      'SENTINEL REPLICAS main',
      /(flags\nslave\n.*master-link-status\nok.*){2}/s,
    );
  }

  /** The truth is the set of run ids. */
  async expectEachOnceWithoutAlarm({ topology, health }: Diagnosis): Promise<void> {
    const infos = await Promise.all(
      this.setup.services.map((service) => this.ask(service, 'INFO', 'server')),
    );
    expect(
      topology.nodes
        .map(({ pollResult }) => ('server' in pollResult ? pollResult.server.runId : pollResult))
        .sort(),
    ).toEqual(infos.map((info) => /run_id:(\w+)/.exec(info)?.[1]).sort());
    expect(health.level, render(health.sentence)).toBe('ok');
  }
}
