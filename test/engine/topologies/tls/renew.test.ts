import { X509Certificate } from 'node:crypto';
import { connect } from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { readContainerFile, writeContainerFiles } from '../../../../src/core/docker/files/files';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { tlsFiles } from '../../../../src/topologies/server-config/tls';
import { loadCertificateAuthority } from '../../../../src/topologies/tls/authority';
import { Fixture } from '../../../fixtures/fixture';
import { Repairer } from '../../../fixtures/repairer';

const fixture = new Fixture();
const repairer = new Repairer(fixture.monitor);
afterAll(async () => {
  repairer.dispose();
  await fixture.dispose();
}, 60_000);

const DAY_MS = 86_400_000;
const OWNER = { mode: 0o600, uid: 999, gid: 999 };

/** Puts a certificate for another address, of which 20 days are left, in the place of a node's own. */
async function spoil({ container, name }: NodeSnapshot): Promise<void> {
  const engine = await fixture.engine();
  const kept = async (file: string) =>
    String(await readContainerFile(engine, container?.id ?? '', `/data/tls/${file}`));
  const [certificate, key] = [await kept('ca.crt'), await kept('ca.key')];
  const longAgo = Date.now() - 3652 * DAY_MS + 20 * DAY_MS;
  const whom = { container: container?.name ?? '', name, address: '10.9.9.9', index: -1 };
  const files = tlsFiles(whom, loadCertificateAuthority(certificate, key, longAgo));
  await writeContainerFiles(
    engine,
    container?.id ?? '',
    '/data',
    files.map((file) => ({ path: file.name, content: file.content, ...OWNER })),
  );
}

/** The certificate that a server shows to who connects now. */
async function shown({ container }: NodeSnapshot): Promise<X509Certificate> {
  return new Promise((resolve, reject) => {
    const port = container?.publishedPort ?? 0;
    const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false }, () => {
      resolve(new X509Certificate(socket.getPeerCertificate().raw));
      socket.destroy();
    });
    socket.on('error', reject);
  });
}

test('expiring certificates and those for other addresses are reported and renewed, on data nodes without a restart', async () => {
  const spec = await fixture.spec('sentinel', 'redis:8.0', {
    tls: true,
    replicas: 1,
    sentinels: 1,
    quorum: 1,
  });
  const { id, nodes } = await fixture.create(spec);
  expect((await repairer.rules(id)).filter((rule) => rule.endsWith('-certificate'))).toEqual([]);
  const [first] = nodes;
  if (!first) throw new Error('no nodes');
  await spoil(first);

  const found = (await repairer.wrong(id)).filter((f) => f.rule.endsWith('-certificate'));
  expect(found.map((f) => f.rule)).toEqual(['foreign-certificate', 'ending-certificate']);
  const [, ending] = found;
  if (ending?.remedy.kind !== 'action') throw new Error('no remedy');
  const before = await Promise.all(nodes.map(shown));
  const said = await repairer.repair(id, ending.remedy.repair);
  expect(said.map((line) => line.replace(/^\S+ .*; /, ''))).toEqual([
    'CONFIG SET tls-cert-file /data/tls/node.crt',
    'CONFIG SET tls-cert-file /data/tls/node.crt',
    `docker restart ${nodes[2]?.name}`,
  ]);
  expect((await repairer.rules(id)).filter((rule) => rule.endsWith('-certificate'))).toEqual([]);
  const after = await Promise.all(nodes.map(shown));
  for (const [i, certificate] of after.entries()) {
    expect(certificate.serialNumber).not.toBe(before[i]?.serialNumber);
    expect(Date.parse(certificate.validTo) - Date.now()).toBeGreaterThan(3600 * DAY_MS);
    expect(certificate.checkIP(nodes[i]?.container?.ip ?? '')).toBeDefined();
  }
  // The data nodes have not been restarted, and the link between them holds.
  expect((await fixture.monitor.queryNodes(id))?.nodes.map((n) => n.pollResult.kind)).toEqual([
    'data',
    'data',
    'sentinel',
  ]);
}, 90_000);
