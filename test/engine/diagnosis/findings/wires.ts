import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { docker } from '../../../fixtures/docker-command';
import { programOf } from '../../../lab/engines/program';

const run = promisify(execFile);

/**
 * Cuts a container off from some addresses by routes in its network namespace: whatever it sends there, replies
 * included, is dropped. Everybody else still reaches both sides. Needs root or a sudo without a password.
 */
export async function cut(container: string, ...addresses: string[]): Promise<void> {
  for (const address of addresses) await route(container, 'add', address);
}

/** Reverts `cut`. */
export async function restoreWire(container: string, ...addresses: string[]): Promise<void> {
  for (const address of addresses) await route(container, 'del', address);
}

async function route(container: string, how: 'add' | 'del', address: string): Promise<void> {
  const pid = await docker('inspect', '-f', '{{.State.Pid}}', container);
  const ip = await programOf('ip', ['iproute2']);
  const words = ['nsenter', '-t', pid, '-n', ip, 'route', how, 'blackhole', address];
  const [command = '', ...args] = process.getuid?.() === 0 ? words : ['sudo', '-n', ...words];
  await run(command, args);
}
