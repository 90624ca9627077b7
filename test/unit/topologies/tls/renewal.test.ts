import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import type { CertificateEvidence } from '../../../../src/core/model/observed/evidence/engine';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import { formatStepCommands } from '../../../../src/diagnosis/repair-plans/repair-step';
import {
  createCertificateAuthority,
  loadCertificateAuthority,
  renewAuthorityCertificate,
} from '../../../../src/topologies/tls/authority';
import {
  changed,
  container,
  rulesOf,
  stopped,
  watched,
  withEvidence,
} from '../../../fixtures/offline/broken';

const DAY_MS = 86_400_000;
const NOW = Date.UTC(2036, 0, 1);
const NODE = { container: 'orders-7000', name: 'orders-7000', address: '10.0.0.2', index: 1 };

test('a renewed CA verifies its earlier certificates, and its new ones are valid under the old CA certificate', () => {
  const old = createCertificateAuthority({ id: '12345678', name: 'orders' }, NOW - 3640 * DAY_MS);
  const earlier = new X509Certificate(old.issue(NODE).certificate);
  const certificate = renewAuthorityCertificate(old.certificate, old.key, NOW);
  const later = new X509Certificate(
    loadCertificateAuthority(certificate, old.key, NOW).issue(NODE).certificate,
  );
  for (const own of [old.certificate, certificate].map((pem) => new X509Certificate(pem)))
    for (const issued of [earlier, later]) {
      expect(issued.checkIssued(own)).toBe(true);
      expect(issued.verify(own.publicKey)).toBe(true);
    }
  expect(Date.parse(later.validTo) - NOW).toBeGreaterThan(3600 * DAY_MS);
  expect(new X509Certificate(certificate).ca).toBe(true);
});

/** Some nodes' certificates, by name: until when, in days from the time of the evidence, and for which addresses. */
function certified(some: Readonly<Record<string, Partial<CertificateEvidence> & { days: number }>>) {
  const changes = Object.entries(some).map(([name, { days, ...rest }]) => {
    const until = NOW + days * DAY_MS;
    const addresses = [`10.0.0.${Number(name.slice(1)) + 2}`, '127.0.0.1'];
    const certificate = { expiresAt: until, caExpiresAt: NOW + 3000 * DAY_MS, addresses, ...rest };
    return [name, withEvidence({ at: NOW, certificate })] as const;
  });
  return (t: TopologySnapshot) => changed(t, Object.fromEntries(changes));
}

test('a certificate is reported from a month before it expires, and as an error once it has expired', () => {
  const told = (days: number) =>
    evaluateRulesWithoutDelay(certified({ n0: { days }, n1: { days: 400 } })(watched()), NOW).map(
      (f) => f.severity,
    );
  expect([31, 29, 0].map(told)).toEqual([[], ['info'], ['error']]);
  // It ends with its authority's.
  const authorityUntil = NOW + 5 * DAY_MS;
  expect(rulesOf(certified({ n0: { days: 400, caExpiresAt: authorityUntil } })(watched()))).toEqual([
    'ending-certificate',
  ]);
});

test('a certificate for other addresses is a warning, except on a stopped node without an address', () => {
  const moved = certified({ n1: { days: 400, addresses: ['10.9.9.9'] } })(watched());
  expect(evaluateRulesWithoutDelay(moved, NOW).map((f) => [f.rule, f.severity])).toEqual([
    ['foreign-certificate', 'warning'],
  ]);
  const away = changed(moved, {
    n1: (n) => ({ ...stopped(n), container: { ...requireContainer(stopped(n)), ip: undefined } }),
  });
  expect(rulesOf(away)).not.toContain('foreign-certificate');
});

test('an address in an additional network that the certificate lacks is reported as information', () => {
  const networks = [...container.networks, { name: 'apps', address: '172.20.0.9', isStatic: false }];
  const certificate = { expiresAt: NOW + 4000 * DAY_MS, caExpiresAt: NOW + 4000 * DAY_MS };
  const joined = changed(watched(), {
    n1: withEvidence({
      at: NOW,
      container: { ...container, networks },
      certificate: { ...certificate, addresses: ['10.0.0.3'] },
    }),
  });
  const [found] = evaluateRulesWithoutDelay(joined, NOW);
  expect(found).toMatchObject({ rule: 'foreign-certificate', severity: 'info' });
  expect(render(found?.why ?? { key: '', args: [] })).toContain('172.20.0.9');
});

test('a renewal reloads responding servers, restarts sentinels and silent nodes, and starts no stopped node', () => {
  const ending = certified({ n0: { days: 1, caExpiresAt: NOW + DAY_MS }, n1: { days: 1 } })(watched());
  const t = changed(ending, {
    n1: (n) => ({ ...n, pollResult: { kind: 'unreachable', since: 1, cause: 'x', reason: 'protocol' } }),
    n2: stopped,
  });
  const plan = planRepair(
    { kind: 'renewCertificates', nodes: ['t/n0', 't/n1', 't/n2', 't/n3'] },
    t,
    new Map(),
  );
  if (plan.kind !== 'repair') throw new Error(plan.kind);
  expect(plan.steps.map((step) => formatStepCommands(step)[1])).toEqual([
    'CONFIG SET tls-cert-file /data/tls/node.crt',
    'docker restart n1',
    undefined,
    'docker restart n3',
  ]);
  const costs = plan.sideEffects.map((cost) => render(cost)).join('\n');
  expect(costs).toContain('These are restarted, one after another: n1, n3');
  expect(costs).toContain(
    'Starting on 2036-01-02, clients that trust the old CA certificate need the new one',
  );
});
