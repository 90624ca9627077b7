import { expect, test } from 'vitest';
import { topologyCapabilities } from '../../../../src/core/model/capabilities';
import { buildConnectionInfo } from '../../../../src/core/model/connection-info';
import { nodeHealth } from '../../../../src/core/model/health/node-health';
import type { PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render, text } from '../../../../src/core/model/text';
import { requiresClientCertificates, usesTls } from '../../../../src/core/model/topology';
import { cliCommandForDiscoveredNode } from '../../../../src/learn/redis-cli/redis-cli';
import { currentSpecOf } from '../../../../src/topologies/export/current-spec';
import { master, observed, topology } from '../../../fixtures/offline/observed';

/** Made by somebody else: no spec says that it speaks TLS. */
const found = (tls: 'server' | 'mutual' | undefined): TopologySnapshot => ({
  ...topology('replication', [observed(0, master(), tls && { tls })]),
  origin: 'discovered',
});

test('connection code, spec and capabilities of a discovered topology follow the TLS mode of its nodes', () => {
  for (const tls of ['server', 'mutual', undefined] as const) {
    const snapshot = found(tls);
    expect(usesTls(snapshot)).toBe(tls !== undefined);
    expect(requiresClientCertificates(snapshot)).toBe(tls === 'mutual');
    expect(buildConnectionInfo(snapshot, 'host', false).tls).toBe(tls !== undefined);
    expect(currentSpecOf(snapshot).tls).toBe(tls === undefined ? undefined : true);
    expect(topologyCapabilities(snapshot).includes('hasTls')).toBe(tls !== undefined);
  }
});

test('the redis-cli command for a TLS node has the certificate file names, and no secret', () => {
  const own = { certificate: '/c.crt', key: '/c.key', passphrase: 's3cret' };
  const login = { user: 'ann', password: 's3cret' };
  const tls = { caCertificate: '/ca.crt', clientCertificate: own, requiresClientCertificate: true };
  const [node] = found('mutual').nodes;
  const command = node && cliCommandForDiscoveredNode(node, true, { login, tls });
  const files = ['--tls', '--cacert', '/ca.crt', '--cert', '/c.crt', '--key', '/c.key'];
  expect(command?.slice(3)).toEqual(['redis-cli', '-p', '6379', '--user', 'ann', ...files, '-c']);
  expect(JSON.stringify(command)).not.toContain('s3cret');
});

test('a failure on our side, such as an unreadable CA file, shows what failed, why, and what to do next', () => {
  const why = 'no such file';
  const failure = {
    what: text('The CA certificate of {0} could not be read', 'n0'),
    why,
    next: text('Put it back.'),
  };
  const answer: PollResult = { kind: 'unreachable', since: 1, reason: 'protocol', cause: 'x', failure };
  const node = observed(0, answer);
  expect(render(nodeHealth(node, topology('replication', [node])).sentence)).toBe(
    'The CA certificate of n0 could not be read: no such file. Put it back.',
  );
});
