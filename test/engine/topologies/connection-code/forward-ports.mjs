// Runs a command, and meanwhile forwards every port that an engine publishes to the relay of only-published-ports.ts.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { get } from 'node:http';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const [socketPath, relay, program, ...args] = process.argv.slice(2);
const servers = new Map();
/** How long a port stays open after its container has gone, as with an engine in a virtual machine. */
const lingerMs = Number(process.env.LINGER_MS ?? 0);
const lastSeen = new Map();

function forward(port) {
  const server = createServer((client) => {
    const outer = connect(relay);
    outer.write(Uint8Array.of(port >> 8, port & 255));
    pipeline(client, outer, client, () => {});
  });
  return server.listen(port, '127.0.0.1');
}

async function follow() {
  const [response] = await once(get({ socketPath, path: '/containers/json' }), 'response');
  const ports = (await json(response))
    .flatMap(({ Ports }) => Ports)
    .flatMap(({ PublicPort }) => PublicPort ?? []);
  const now = Date.now();
  for (const port of ports) {
    lastSeen.set(port, now);
    if (!servers.has(port)) servers.set(port, forward(port));
  }
  for (const [port, server] of servers)
    if (now - lastSeen.get(port) > lingerMs && servers.delete(port)) server.close();
}

await follow();
const child = spawn(program, args, { stdio: 'inherit' }).on('exit', (code) => process.exit(code ?? 1));
process.on('SIGTERM', () => child.kill());
// A port can only linger if its container was seen, however briefly that ran.
for (;;) await sleep(lingerMs > 0 ? 50 : 500).then(follow);
