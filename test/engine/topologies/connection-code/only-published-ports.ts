import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { programOf } from '../../../lab/engines/program';
import { requireRoot } from '../../../lab/unavailable';

export interface OnlyPublishedPorts {
  /** Put before a command to run it there. */
  readonly prefix: readonly [program: string, ...args: string[]];
  close(): void;
}

/**
 * What programs see beside Docker Desktop: a network with nothing but 127.0.0.1, to which the engine's published ports
 * are forwarded.
 */
export async function onlyPublishedPorts(engineHost: string): Promise<OnlyPublishedPorts> {
  requireRoot();
  const folder = mkdtempSync(join(tmpdir(), 'published-ports-'));
  const socket = join(folder, 'relay.sock');
  const relay = createServer((inner) => {
    inner.once('readable', () => {
      const port: Buffer | null = inner.read(2);
      // Killed servers break connections, which the client is meant to notice.
      if (port) pipeline(inner, connect(port.readUInt16BE(), '127.0.0.1'), inner, () => {});
    });
  });
  await once(relay.listen(socket), 'listening');
  const loopbackUp = ['sh', '-c', '"$0" link set lo up && exec "$@"', await programOf('ip', ['iproute2'])];
  const forward = [join(__dirname, 'forward-ports.mjs'), engineHost.replace('unix://', ''), socket];
  return {
    prefix: ['unshare', '--net', ...loopbackUp, process.execPath, ...forward],
    close() {
      relay.close();
      rmSync(folder, { recursive: true });
    },
  };
}
