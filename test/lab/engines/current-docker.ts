import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { firewallThatWorks } from '../dockerd';
import { aptRoot } from '../images/apt-root';
import { packageFile } from '../images/packages';
import { withLock } from '../lock';
import { run, tryRun } from '../run';
import { recordUndo, uniqueName } from '../run-record';
import type { Say } from '../say';
import { requireRoot } from '../unavailable';
import { answersAt, removeContainers } from './docker-at';
import { programOf } from './program';
import { removeFolder } from './remove-folder';
import { type Service, startService } from './service';

const LIMITS = { timeoutMs: 120_000 };
const OLDEST_MAJOR = 28;

export interface CurrentDocker {
  /** For DOCKER_HOST. */
  readonly host: string;
  /** Put before a command to run it in the engine's network namespace, where its ports are published. */
  readonly enter: readonly string[];
  dispose(): Promise<void>;
}

/**
 * Starts the Docker of Debian unstable with the containerd image store, which Docker Desktop and new installations use.
 * It is unpacked, not installed, and has a network namespace of its own, so it leaves the machine's engine alone.
 */
export async function startCurrentDocker(say: Say): Promise<CurrentDocker> {
  requireRoot();
  // The runc of Debian unstable needs a newer glibc than the other programs do.
  await programOf('runc', ['runc']);
  const ip = await programOf('ip', ['iproute2']);
  const folder = mkdtempSync(join(tmpdir(), 'docker-'));
  const file = (name: string): string => join(folder, name);
  const host = `unix://${file('docker.sock')}`;
  const namespace = uniqueName('lab');
  const net = `--net=/run/netns/${namespace}`;
  let service: Service | undefined;
  const dispose = async (): Promise<void> => {
    if (service) await removeContainers(host).finally(service.stop);
    await tryRun(ip, ['netns', 'delete', namespace], LIMITS);
    await removeFolder(folder);
  };
  try {
    await unpack(folder);
    recordUndo(ip, 'netns', 'delete', namespace);
    await run(ip, ['netns', 'add', namespace], LIMITS);
    await run(ip, ['-n', namespace, 'link', 'set', 'lo', 'up'], LIMITS);
    writeFileSync(file('daemon.json'), JSON.stringify({ features: { 'containerd-snapshotter': true } }));
    const { path, flags } = await firewallThatWorks(folder, () => {});
    const args = [
      ...['--data-root', file('data'), '--exec-root', file('exec'), '--pidfile', file('pid')],
      // Where the machine runs a containerd, dockerd uses that one, and would share its images and containers.
      ...['--containerd-namespace', namespace, '--containerd-plugins-namespace', `${namespace}-plugins`],
      ...['--config-file', file('daemon.json'), '--ip6tables=false', '-H', host, ...flags],
    ];
    service = await startService('nsenter', [net, 'dockerd', ...args], {
      log: file('log'),
      serves: () => answersAt(host),
      env: { PATH: [file('usr/sbin'), file('usr/bin'), file('usr/libexec/docker'), path].join(':') },
    });
    say(`Docker ${await checkedVersion(host)} is running with the containerd image store`);
    return { host, enter: ['nsenter', net], dispose };
  } catch (error) {
    await dispose();
    throw error;
  }
}

function unpack(folder: string): Promise<void> {
  return withLock('images', async () => {
    const apt = await aptRoot('sid');
    for (const name of ['docker.io', 'containerd'])
      await run('dpkg-deb', ['-x', await packageFile(apt, name), folder], LIMITS);
  });
}

async function checkedVersion(host: string): Promise<string> {
  const format = '{{.ServerVersion}} {{.DriverStatus}}';
  const info = await run('docker', ['-H', host, 'info', '--format', format], LIMITS);
  if (!(Number.parseInt(info, 10) >= OLDEST_MAJOR && info.includes('io.containerd.snapshotter')))
    throw new Error(`expected Docker ${OLDEST_MAJOR} or later with the containerd store, but got ${info}`);
  return info.split(' ')[0] ?? '';
}
