import { once } from 'node:events';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { createApiServer, type RouteHandler, readJsonBody } from '../../../src/built-in-engine/http';

const BODY = '{"name":"echo"}';
const HEAD = `POST /talk HTTP/1.1\r\nHost: engine\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: ${BODY.length}\r\n\r\n`;

const echo: RouteHandler = async (call) => {
  const { name } = await readJsonBody<{ name: string }>(call.body);
  const { input, output } = call.hijack();
  output.write(`${name}: `);
  input.pipe(output);
};

/** A client of a new server, and the errors that the server has reported. */
async function connected(): Promise<{ client: Socket; reported: unknown[] }> {
  const reported: unknown[] = [];
  const server = createApiServer(
    [{ method: 'POST', path: /^\/talk$/, successStatus: 200, handler: echo }],
    (error) => reported.push(error),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const client = connect({ port: (server.address() as AddressInfo).port, host: '127.0.0.1', noDelay: true });
  return { client, reported };
}

test('a body that breaks off is reported, and its connection is closed', async () => {
  const { client, reported } = await connected();
  await text(client.end(HEAD + BODY.slice(0, 4)));
  await expect.poll(() => reported.join()).toContain('the body of POST /talk is incomplete');
});

test.for([
  ['all at once', [`${HEAD}${BODY}input`]],
  ['part by part', [HEAD, BODY, 'input']],
  ['with a split body', [HEAD + BODY.slice(0, 4), `${BODY.slice(4)}input`]],
] as const)('a request that takes over its connection keeps body and input apart: %s', async ([, pieces]) => {
  const { client } = await connected();
  const reply = text(client);
  for (const piece of pieces) {
    client.write(piece);
    // Makes it a packet of its own.
    await sleep(20);
  }
  client.end();
  expect(await reply).toMatch(/^HTTP\/1.1 101 .*\r\n\r\necho: input$/s);
});
