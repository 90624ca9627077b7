// @module-tag docker
// @module-tag posix
// The servers are real. A stand-in for kubectl presents their containers as pods, so that no cluster is needed.
import { chmod, readFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, vi } from 'vitest';
import type { KubernetesPod } from '../../../../src/diagnosis/kubernetes/api-types';
import { ByHand } from '../../../fixtures/by-hand';
import { cli } from '../../../fixtures/command-line';
import { forRelease, testRows } from '../../../fixtures/variants';
import for200 from './kubernetes-for-2.0.0.json';
import { expectAsRecorded, type Line } from './recorded-line';

const hand = new ByHand();
const [IMAGE, PASSWORD] = ['redis:8.0', 'pod-s3cret'];

function podOf(name: string, command: readonly string[], podIP: string): KubernetesPod {
  const app = name.replace(/-\d$/, '');
  const env = [{ name: 'REDIS_PASSWORD', valueFrom: { secretKeyRef: { name: 'redis', key: 'password' } } }];
  const container = {
    name: 'redis',
    image: IMAGE,
    command: command.map((word) => word.replace(PASSWORD, '$(REDIS_PASSWORD)')),
    ports: [{ containerPort: 6379 }],
    env,
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  const state = { running: { startedAt: '2026-01-01T00:00:00Z' } };
  return {
    metadata: {
      name,
      uid: `uid-${name}`,
      labels: { app },
      ownerReferences: [{ kind: 'StatefulSet', name: app }],
    },
    spec: { containers: [container], volumes: [{ name: 'data', persistentVolumeClaim: {} }] },
    status: {
      phase: 'Running',
      podIP,
      containerStatuses: [{ name: 'redis', ready: true, restartCount: 0, state }],
    },
  };
}

// `cache` is healthy. The replica of `queue` has the wrong password for its master.
beforeAll(async () => {
  const network = await hand.network('net');
  const pods: KubernetesPod[] = [];
  const ports: Record<string, string> = {};
  async function startPod(name: string, options: string): Promise<string> {
    const command =
      `redis-server --appendonly yes --repl-diskless-sync-delay 0 --requirepass ${PASSWORD} ${options}`.split(
        ' ',
      );
    await hand.run(name, '--net', network, '-p', '127.0.0.1::6379', IMAGE, ...command);
    ports[name] = (await hand.docker('port', hand.name(name), '6379')).replace(/.*:/, '');
    const ip = await hand.ip(name);
    pods.push(podOf(name, command, ip));
    return ip;
  }
  for (const [app, password] of [
    ['cache', PASSWORD],
    ['queue', 'outdated'],
  ]) {
    const master = await startPod(`${app}-0`, `--masterauth ${PASSWORD}`);
    await startPod(`${app}-1`, `--masterauth ${password} --replicaof ${master} 6379`);
  }
  const logOf = (name: string) => hand.docker('logs', hand.name(name));
  await hand.until('cache-1 is in sync', async () =>
    /link_status:up/.test(await hand.cli('cache-1', '-a', PASSWORD, 'INFO')),
  );
  await hand.until('queue-1 is rejected', async () => /WRONGPASS/.test(await logOf('queue-1')));

  const metadata = { resourceVersion: '1' };
  const replies: Record<string, unknown> = {
    pods: { metadata, items: pods },
    services: { metadata, items: [] },
    'secrets/redis': { data: { password: btoa(PASSWORD) } },
  };
  for (const name of Object.keys(ports)) replies[`pods/${name}/log`] = await logOf(name);
  const folder = await hand.folder({
    kubectl: await readFile(join(__dirname, 'kubectl.cjs'), 'utf8'),
    'shop.json': JSON.stringify({ replies, ports }),
  });
  await chmod(join(folder, 'kubectl'), 0o755);
  vi.stubEnv('PATH', [folder, process.env.PATH].join(delimiter));
}, 120_000);

afterAll(async () => {
  vi.unstubAllEnvs();
  await hand.dispose();
}, 60_000);

// The answers were recorded from the release. Never record them again.
testRows<[string, readonly Line[]]>([
  forRelease(['2.0.0', for200]),
  ['2.0.0, in brief,', for200.filter(({ brief }) => brief)],
])(
  'a script for %s that reads a namespace gets the same exit codes, ids and JSON fields',
  async (_, script) => {
    for (const recorded of script)
      expectAsRecorded(await cli('--json', ...recorded.line.split(' ')), recorded);
  },
  180_000,
);
