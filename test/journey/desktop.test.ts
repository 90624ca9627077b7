// @module-tag docker
// @module-tag linux
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect } from 'vitest';
import { copyImage } from '../lab/engines/docker-at';
import { startDesktopMachine } from '../lab/machines/desktop';
import { Parts } from '../lab/machines/machine';
import { run } from '../lab/run';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { rowOf, rowsOf, seeRow } from './tree';
import { Wizard } from './wizard';

const parts = new Parts();
const env = { DOCKER_HOST: '', DOCKER_CONTEXT: undefined };
const docker = (...args: string[]): Promise<string> =>
  run('docker', ['-H', env.DOCKER_HOST, ...args], { timeoutMs: 30_000 });

afterAll(() => parts.dispose());
beforeAll(async () => {
  env.DOCKER_HOST = (await startDesktopMachine(parts, 'here')).host;
  await copyImage('redis:8.8', env.DOCKER_HOST);
}, 600_000);

/** Sends one command to a published port, without a second attempt. */
function send(port: number, command: string, ...args: string[]): Promise<unknown> {
  const client = new Redis({ host: '127.0.0.1', port, retryStrategy: () => null });
  return client.call(command, ...args).finally(() => client.disconnect());
}

journey(
  'the README’s first failover works with no route to containers and with ports that are forwarded late',
  'desktop',
  async ({ workbench, picture }) => {
    const wizard = await Wizard.open(workbench);
    await wizard.box.choose('Sentinel');
    const name = await wizard.proposedName();
    await wizard.enter('create');
    await workbench.notification(`${name} is ready.`).waitFor();
    const published = (await docker('ps', '--format', '{{.Ports}}')).match(/(?<=127\.0\.0\.1:)\d+/g) ?? [];
    const first = Math.min(...published.map(Number));
    const firstSentinel = Math.min(...published.map(Number).filter((port) => port >= 26_379));
    const ports = [first, firstSentinel].flatMap((port) => [port, port + 1, port + 2]);
    expect(await Promise.all(ports.map((port) => send(port, 'PING')))).toEqual(Array(6).fill('PONG'));
    await send(first, 'SET', 'journey', 'before');

    const dashboard = await Dashboard.open(workbench, name);
    await dashboard.health('3 of 3 sentinels agree').waitFor();
    const old = `${name}-${first}`;
    await workbench.chooseFromMenu(rowOf(workbench, old), 'Kill Node');
    // The wizard's settings make the sentinels wait two minutes after a split vote.
    await dashboard.health().getByText(`took over from ${old}`).waitFor({ timeout: 180_000 });
    await picture('1-promoted');

    await workbench.chooseFromMenu(rowOf(workbench, old), 'Start Node');
    await seeRow(workbench, name, /healthy, .*2 of 2 replicas in sync; 3 of 3 sentinels agree/);
    const master = Number(/-(\d+), healthy, master$/m.exec((await rowsOf(workbench, name)).join('\n'))?.[1]);
    await seeRow(workbench, old, `healthy, replica of ${name}-${master}`);
    expect(await send(master, 'GETSET', 'journey', 'after')).toBe('before');

    await workbench.chooseFromMenu(rowOf(workbench, name), 'Remove Topology…');
    await workbench.answerDialog(`Remove ${name}?`, 'Remove');
    await expect.poll(() => docker('ps', '-aq'), { timeout: 60_000 }).toBe('');
  },
  { env, timeout: 420_000 },
);
