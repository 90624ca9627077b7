import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { Transform } from 'node:stream';
import { resolveEndpoint } from '../../../src/docker/endpoint';
import { type Log, silentLog } from '../../../src/domain/log';
import { EngineMonitor } from '../../../src/monitor/engine-monitor';

/** `pretend`: the request succeeds without reaching the engine. */
type Interception = 'pretend' | { readonly delayMs: number };

/**
 * A door to the real engine, which can be shut or stand still: the engine itself is everybody's and must not be stopped.
 */
export class EngineRelay {
  readonly #folder = mkdtempSync(join(tmpdir(), 'engine-away-'));
  readonly #open = new Set<Socket>();
  #server: Server | undefined;
  #isShut = false;
  #moving: Promise<unknown> = Promise.resolve();
  #rule: { readonly path: RegExp; readonly how: Interception } | undefined;
  /** How many requests {@link intercept} has applied to. */
  intercepted = 0;

  async listen(): Promise<void> {
    const real = await resolveEndpoint({ env: process.env, home: homedir() });
    const path = real.host.replace('unix://', '');
    const gate = () =>
      new Transform({ transform: (chunk, _, pass) => void this.#moving.then(() => pass(null, chunk)) });
    const server = createServer((client) => {
      if (this.#isShut) {
        client.destroy();
        return;
      }
      const engine = connect(path);
      for (const socket of [client, engine]) {
        this.#open.add(socket);
        socket.on('close', () => this.#open.delete(socket));
        socket.on('error', () => socket.destroy());
      }
      client.pipe(this.#interceptor(client)).pipe(gate()).pipe(engine).pipe(gate()).pipe(client);
      client.on('close', () => engine.destroy());
      // After a complete reply, the pipe ends the connection, once the client has been sent all of it.
      engine.on('close', () => engine.readableEnded || client.destroy());
    });
    this.#server = server;
    await new Promise<void>((resolve) => server.listen(join(this.#folder, 'docker.sock'), resolve));
  }

  /** A monitor that reaches the engine through this door only. */
  monitor(log: Log = silentLog): EngineMonitor {
    const setting = `unix://${join(this.#folder, 'docker.sock')}`;
    return new EngineMonitor({
      endpoint: () => resolveEndpoint({ setting, env: {}, home: this.#folder }),
      log,
    });
  }

  /** Interferes with the POST requests whose path matches. */
  intercept(path: RegExp, how: Interception): void {
    this.#rule = { path, how };
  }

  #interceptor(client: Socket): Transform {
    return new Transform({
      transform: (chunk: Buffer, _, pass) => {
        const path = /^POST (\S+)/.exec(chunk.toString('latin1', 0, 300))?.[1];
        if (path === undefined || !this.#rule?.path.test(path)) return pass(null, chunk);
        this.intercepted++;
        const { how } = this.#rule;
        if (how === 'pretend') client.end('HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n');
        else setTimeout(() => pass(null, chunk), how.delayMs);
      },
    });
  }

  /** Ends all connections, and accepts no others. */
  shut(): void {
    this.#isShut = true;
    for (const socket of this.#open) socket.destroy();
  }

  reopen(): void {
    this.#isShut = false;
  }

  /** Nothing passes until the promise is fulfilled, but connections stay open, and others are accepted. */
  standStill(until: Promise<unknown>): void {
    this.#moving = until;
  }

  async close(): Promise<void> {
    for (const socket of this.#open) socket.destroy();
    await new Promise((resolve) => this.#server?.close(resolve));
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
