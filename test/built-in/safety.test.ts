import { readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startContainer } from '../../src/core/docker/containers/containers';
import { type Lab, openLab } from '../engine/core/docker/lab';
import { freePort } from '../lab/free-port';

let lab: Lab;
beforeAll(async () => {
  lab = await openLab();
});
afterAll(() => lab.cleanUp());

test('nobody but its user can talk to the engine', () => {
  const socket = lab.engine.endpoint.host.slice('unix://'.length);
  const rights = (path: string) => (statSync(path).mode & 0o777).toString(8);
  expect([rights(dirname(socket)), rights(socket)]).toEqual(['700', '600']);
});

/** The addresses on which somebody listens at a port, as the kernel writes them (proc(5)): 127.0.0.1 is 0100007F. */
function listeningOn(port: number): string[] {
  const lines = ['tcp', 'tcp6'].flatMap((file) => readFileSync(`/proc/net/${file}`, 'latin1').split('\n'));
  return lines.flatMap((line) => {
    const [, local = '', , state] = line.trim().split(/\s+/);
    const [address = '', hex = ''] = local.split(':');
    return state === '0A' && Number.parseInt(hex, 16) === port ? [address] : [];
  });
}

test('servers listen on this machine only, whatever their configuration says', async () => {
  const [port = 0, bus = 0, sentinel = 0] = await Promise.all([freePort(), freePort(), freePort()]);
  const start = async (program: string, ...settings: string[]) => {
    const file = ['bind 0.0.0.0 ::', 'protected-mode no', ...settings].map((line) => `${line}\\n`).join('');
    const run = `printf '${file}' > /tmp/own.conf; exec ${program} /tmp/own.conf --bind 0.0.0.0`;
    await startContainer(lab.engine, await lab.container(program, [run]));
  };
  await start('redis-server', `port ${port}`, 'cluster-enabled yes', `cluster-port ${bus}`);
  await start('redis-sentinel', `port ${sentinel}`);
  for (const one of [port, bus, sentinel]) {
    await expect.poll(() => listeningOn(one), { timeout: 30_000 }).not.toEqual([]);
    for (const address of listeningOn(one)) expect(address).toMatch(/7F$/);
  }
});
