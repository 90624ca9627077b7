// @module-tag posix
// @module-tag docker
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { adminLogin, type TopologySecrets } from '../../../../src/core/model/secrets';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { render, text } from '../../../../src/core/model/text';
import { NodeConnection } from '../../../../src/core/redis/connection';
import type { ExportedFile } from '../../../../src/topologies/export/blueprint';
import { buildExportBlueprint, type ExportBlueprint } from '../../../../src/topologies/export/blueprint';
import { composeExportFiles } from '../../../../src/topologies/export/compose';
import { generateShellScript } from '../../../../src/topologies/export/shell-script';
import { setAnnouncedEndpoints } from '../../../../src/topologies/nodes/announce-endpoints';
import type { NodeHandle } from '../../../../src/topologies/nodes/node-handle';
import { ConditionNotMet, waitUntil } from '../../../../src/topologies/nodes/wait';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { readServerVersion } from '../../../../src/topologies/servers/inspect-image';
import { createCertificateAuthority } from '../../../../src/topologies/tls/authority';
import { runReadinessChecks } from '../../../../src/topologies/verify/verify-topology';
import { runProgram } from '../../../fixtures/client-programs';
import { docker } from '../../../fixtures/docker-command';
import { Fixture, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { installPackages } from '../../../lab/debian';
import { ensureImages } from '../../../lab/images';
import { resultsDir } from '../../../lab/paths';
import { run, tryRun } from '../../../lab/run';
import { timedSay } from '../../../lab/say';

const fixture = new Fixture();
type Auth = 'password' | 'users';
type Speech = 'plain' | 'TLS';

const password = 'it\'s "quoted" \\ $HOME `x`';

beforeAll(async () => {
  const there = await runProgram('docker-compose', ['version']).catch(() => undefined);
  if (there === undefined) await installPackages(['docker-compose'], timedSay());
}, 300_000);

afterAll(() => fixture.dispose(), 60_000);

/** A topology of ours as a blueprint; the topology itself is gone afterwards, its names and ports are free. */
async function blueprint(
  shape: TopologyShape,
  image: string,
  auth: Auth,
  speech: Speech,
): Promise<{ made: ExportBlueprint; secrets: TopologySecrets }> {
  // One Sentinel topology of each form of export has a shared network.
  const forHost = shape === 'sentinel' &&
    auth === 'password' && { clients: 'host' as const, masterName: 'mymaster' };
  await ensureImages([image], () => {});
  const spec = await fixture.spec(shape, image, { auth, ...forHost, ...(speech === 'TLS' && { tls: true }) });
  const topology = await fixture.create(spec, auth === 'users' ? {} : { password });
  const secrets = await fixture.monitor.credentials.secretsOf(topology.id);
  const engine = await fixture.engine();
  const server = await readServerVersion(engine, image, new AbortController().signal);
  // Changed after it was made: the export must say what the nodes say, not what was asked for.
  if (shape === 'cluster')
    await setAnnouncedEndpoints({ monitor: fixture.monitor, operation: work() }, topology.id, 'host');
  const made = buildExportBlueprint(fixture.get(topology.id), {
    serverVersion: server,
    requiresPassword: true,
  });
  if (forHost) expect(new Set(made.nodes.map(({ address }) => address))).toEqual(new Set(['127.0.0.1']));
  await removeTopology({ monitor: fixture.monitor, operation: work() }, topology.id);
  return { made, secrets };
}

/** The proof of readiness that our own topologies get, on containers that carry none of our labels. */
async function proven(
  made: ExportBlueprint,
  secrets: TopologySecrets,
  authority?: string,
): Promise<string[]> {
  const nodes = made.nodes.map((node): NodeHandle => {
    const connection = new NodeConnection({
      routesKey: node.name,
      name: node.name,
      publishedAddress: { host: '127.0.0.1', port: node.publishedPort ?? 0 },
      containerAddress: undefined,
      openTunnel: () => Promise.reject(new Error('not wanted here')),
      readLogin: async () => adminLogin(secrets, node.role),
      readTlsIdentity: async () =>
        authority === undefined ? undefined : { caCertificate: authority, name: node.name },
    });
    const shard = made.nodes
      .filter((n) => n.role === 'master')
      .findIndex((m) => m.name === (node.master ?? node.name));
    return { ...node, containerId: '', shard, connection, readExitReason: async () => undefined };
  });
  try {
    const what = { shape: made.shape, name: made.sentinel.masterName };
    const checks = await runReadinessChecks(what, nodes, 30_000, work().signal);
    if (made.shape === 'cluster') await sendClientsHere(nodes);
    for (const { connection } of nodes.filter(({ role }) => role === 'sentinel'))
      expect(await connection.run(['ACL', 'LIST'])).toContainEqual(
        expect.stringMatching(/^user default .*-@all/),
      );
    return checks
      .filter((c) => c.outcome === 'failed')
      .map((c) => `${render(c.what)}: ${c.evidence.join('; ')}`);
  } finally {
    for (const { connection } of nodes) connection.close();
  }
}

/** Every node names every node of the cluster as this machine does; they tell each other of it in their pings. */
async function sendClientsHere(members: readonly NodeHandle[]): Promise<void> {
  await waitUntil(
    text('That clients are sent to this machine'),
    async () => {
      const told = await Promise.all(members.map(({ connection }) => connection.run(['CLUSTER', 'SLOTS'])));
      // A range of slots: its ends, then a list per node that begins with where clients find it.
      const places = (told as [number, number, ...[string][]][][])
        .flat()
        .flatMap(([, , ...nodes]) => nodes.map(([place]) => place));
      return places.every((place) => place === '127.0.0.1') ? true : new ConditionNotMet(places.join(' '));
    },
    { signal: work().signal, timeoutMs: 20_000, pollIntervalMs: 200 },
  );
}

/** What of secrets must not be seen; the quoted words of our password, which every way of quoting leaves as they are. */
const wordsOf = ({ userPasswords: users }: TopologySecrets) => ['quoted', ...Object.values(users ?? {})];

function write(files: readonly ExportedFile[]): string {
  mkdirSync(resultsDir, { recursive: true });
  const folder = mkdtempSync(join(resultsDir, 'export-'));
  for (const { path, content, mode } of files) {
    const file = join(folder, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content, { mode });
    chmodSync(file, mode);
  }
  return folder;
}

testRows<[TopologyShape, string, Auth, Speech]>([
  ['replication', 'redis:7.0', 'password', 'plain'],
  forRelease(['sentinel', 'redis:8.0', 'users', 'TLS']),
  forRelease(['sentinel', 'redis:7.0', 'password', 'plain']),
  forRelease(['cluster', 'valkey/valkey:9.1', 'users', 'plain']),
  forRelease(['cluster', 'redis:7.0', 'password', 'TLS']),
  forRelease(['cluster', 'redis:8.12', 'password', 'plain']),
])(
  'docker-compose up on the export recreates the topology: %s, %s, %s, %s',
  async (shape, image, auth, speech) => {
    const { made, secrets } = await blueprint(shape, image, auth, speech);
    const issuer =
      speech === 'TLS'
        ? createCertificateAuthority({ id: made.subnet, name: made.name }, Date.now())
        : undefined;
    const randomId = () => randomBytes(20).toString('hex');
    for (const file of composeExportFiles(made, undefined, randomId, issuer))
      for (const word of wordsOf(secrets)) expect(file.content).not.toContain(word);

    const folder = write(composeExportFiles(made, secrets, randomId, issuer));
    const project = ['-p', made.name, '-f', join(folder, 'compose.yaml')];
    try {
      await run('docker-compose', [...project, 'up', '-d'], { timeoutMs: 90_000 });
      expect(await proven(made, secrets, issuer?.certificate)).toEqual([]);
    } finally {
      await tryRun('docker-compose', [...project, 'down', '-v', '-t', '1'], { timeoutMs: 60_000 });
      rmSync(folder, { recursive: true });
    }
  },
  180_000,
);

testRows<[TopologyShape, string, Auth, Speech]>([
  ['replication', 'valkey/valkey:8.1', 'password', 'plain'],
  forRelease(['sentinel', 'redis:7.0', 'users', 'plain']),
  forRelease(['sentinel', 'valkey/valkey:8.1', 'password', 'TLS']),
  forRelease(['cluster', 'redis:8.0', 'users', 'TLS']),
  forRelease(['cluster', 'redis:8.12', 'password', 'plain']),
])(
  'the exported script recreates the topology: %s, %s, %s, %s',
  async (shape, image, auth, speech) => {
    const { made, secrets } = await blueprint(shape, image, auth, speech);
    const script = generateShellScript(made, render);
    for (const word of wordsOf(secrets)) expect(script).not.toContain(word);
    const own = auth === 'users' ? 'OnePasswordForAllUsers7' : password;
    const its = auth === 'users' ? { admin: own, app: own, replication: own, sentinel: own } : undefined;
    const folder = write([{ path: 'make.sh', content: script, mode: 0o755 }]);
    try {
      await runProgram('sh', ['-c', 'cd "$0" && sh make.sh', folder], {
        env: { REDIS_PASSWORD: own },
        timeoutMs: 120_000,
      });
      const ca = join(folder, `${made.name}-tls`, 'ca.crt');
      const authority = speech === 'TLS' ? readFileSync(ca, 'utf8') : undefined;
      expect(await proven(made, its ? { userPasswords: its } : secrets, authority)).toEqual([]);
    } finally {
      const names = [...made.nodes, ...(made.networkHolder ? [made.networkHolder] : [])].map((n) => n.name);
      await docker('rm', '-f', '-v', ...names);
      await run('docker', ['volume', 'rm', '-f', ...names], { timeoutMs: 60_000 });
      await tryRun('docker', ['network', 'rm', made.name], { timeoutMs: 60_000 });
      rmSync(folder, { recursive: true });
    }
  },
  240_000,
);
