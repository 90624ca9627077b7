import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createEngineClient } from '../../../../src/core/docker/connect-engine';
import type { EngineEndpoint } from '../../../../src/core/docker/endpoint';
import type { Engine } from '../../../../src/core/docker/engine';
import { buildNodeLabels } from '../../../../src/core/stored/labels';

/** What machines of a Swarm say about it. Each has a container and a volume of its name, of the same topology. The real one takes seconds to notice that a machine is gone. */
export class FakeSwarm {
  readonly #folder = mkdtempSync(join(tmpdir(), 'fake-swarm-'));
  readonly #servers = new Map<string, Server>();
  readonly #engines: Engine[] = [];
  readonly #names: readonly string[];
  /** The machines that the managers consider down. */
  readonly down = new Set<string>();
  /** The containers and volumes that were removed, in this order. */
  readonly removed: string[] = [];
  /** The machines that reply no more, although connections to them stay open. */
  readonly silent = new Set<string>();

  /** @param names of its machines; the engine of the first one is a manager */
  constructor(...names: string[]) {
    this.#names = names;
  }

  async start(name: string): Promise<void> {
    const server = createServer(({ method, url = '' }, response) => {
      if (this.silent.has(name)) return;
      const path = url.replace(/\?.*$/, '');
      if (path === '/events') {
        response.flushHeaders();
        return;
      }
      const body = this.#answer(name, path);
      const isRemoved = method === 'DELETE' && body !== undefined;
      if (isRemoved) this.removed.push(path);
      const headers = { 'Content-Type': 'application/json' };
      response
        .writeHead(isRemoved ? 204 : body ? 200 : 404, headers)
        .end(isRemoved ? undefined : JSON.stringify(body ?? {}));
    });
    this.#servers.set(name, server);
    await new Promise<void>((done) => server.listen(join(this.#folder, name), done));
  }

  async stop(name: string): Promise<void> {
    const server = this.#servers.get(name);
    this.#servers.delete(name);
    server?.closeAllConnections();
    await new Promise((done) => (server ? server.close(done) : done(undefined)));
  }

  /** All machines as one engine, by contexts of these names. */
  endpoint(first: string, ...others: string[]): EngineEndpoint {
    const of = (name: string): EngineEndpoint => {
      const host = `unix://${join(this.#folder, name)}`;
      return { id: host, name, host, source: 'setting' };
    };
    return { ...of(first), swarmCandidates: [of(first), ...others.map(of)] };
  }

  connect(first: string, ...others: string[]): Engine {
    const engine = createEngineClient(this.endpoint(first, ...others));
    this.#engines.push(engine);
    return engine;
  }

  async dispose(): Promise<void> {
    for (const engine of this.#engines) engine.dispose();
    for (const name of [...this.#servers.keys()]) await this.stop(name);
    rmSync(this.#folder, { recursive: true });
  }

  #answer(name: string, path: string): unknown {
    const [manager] = this.#names;
    const Labels = buildNodeLabels({
      ...{ topology: 'orders', name: 'orders', shape: 'replication', node: name, role: 'replica' },
      ...{ index: this.#names.indexOf(name), shard: 0, port: 6379, nodes: 3, spec: undefined },
    });
    switch (path) {
      case '/_ping':
      case '/version':
        return {};
      case '/info': {
        const ControlAvailable = name === manager;
        const RemoteManagers = [{ NodeID: `id-${manager}` }];
        const Swarm = { NodeID: `id-${name}`, NodeAddr: `address-${name}`, ControlAvailable, RemoteManagers };
        return { Name: name, Swarm };
      }
      case '/nodes':
        return name === manager ? this.#names.map((one) => this.#member(one)) : undefined;
      case '/containers/json':
        return this.#left(`/containers/${name}`, { Id: name, Names: [`/${name}`], State: 'running', Labels });
      case '/volumes':
        return { Volumes: this.#left(`/volumes/${name}`, { Name: name, Labels }) };
      case '/networks':
      case '/configs':
        return [];
      default:
        return path.endsWith(`/${name}`) ? {} : undefined;
    }
  }

  #left(path: string, row: object): object[] {
    return this.removed.includes(path) ? [] : [row];
  }

  #member(name: string): object {
    const Status = { State: this.down.has(name) ? 'down' : 'ready', Addr: `address-${name}` };
    return { ID: `id-${name}`, Description: { Hostname: name }, Status };
  }
}
