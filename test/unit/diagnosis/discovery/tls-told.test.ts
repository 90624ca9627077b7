import { expect, test } from 'vitest';
import { parseDirectives, readTlsDirectives } from '../../../../src/core/startup/configuration';

const FILES = 'tls-cert-file s.crt\ntls-key-file s.key\ntls-ca-cert-file ca.crt\n';
const read = (content: string) => readTlsDirectives(parseDirectives(content));

test.each([
  ['nothing of TLS', 'port 0', undefined],
  ['a port for TLS alone', 'port 0\ntls-port 6390', { port: 6390, shouldUseTls: true }],
  ['both, and peers come without', 'tls-port 6390', { port: 6390, shouldUseTls: false }],
  [
    'both, and replicas come with TLS',
    'tls-port 6390\ntls-replication yes',
    { port: 6390, shouldUseTls: true },
  ],
  ['both, and the bus speaks TLS', 'tls-port 6390\ntls-cluster yes', { port: 6390, shouldUseTls: true }],
  ['a port that was closed again', 'port 0\ntls-port 6390\ntls-port 0\ntls-replication yes', undefined],
  ['a port that only its shell knows', 'port 0\ntls-port "$p"', { port: undefined, shouldUseTls: true }],
])('%s', (_, content, told) => {
  if (told) expect(read(content)).toMatchObject(told);
  else expect(read(content)?.shouldUseTls ?? false).toBe(false);
});

test('client certificates are required unless tls-auth-clients is no or optional', () => {
  const own = { certificate: 's.crt', key: 's.key', passphrase: undefined };
  expect(read(FILES)?.files).toEqual({
    caCertificate: 'ca.crt',
    clientCertificate: own,
    requiresClientCertificate: true,
  });
  for (const some of ['no', 'optional'])
    expect(read(`${FILES}tls-auth-clients ${some}`)?.files).toEqual({
      caCertificate: 'ca.crt',
      requiresClientCertificate: false,
    });
});

test('the client certificate and its key’s passphrase are preferred to those of the server', () => {
  const client = 'tls-client-cert-file c.crt\ntls-client-key-file c.key\ntls-client-key-file-pass "a b"\n';
  const own = { certificate: 'c.crt', key: 'c.key', passphrase: 'a b' };
  expect(read(`${FILES}tls-key-file-pass other\n${client}`)?.files.clientCertificate).toEqual(own);
});

test('without a CA file, the server’s own certificate is used as the authority', () => {
  expect(read('tls-port 1\ntls-cert-file s.crt')?.files).toEqual({
    caCertificate: 's.crt',
    clientCertificate: undefined,
    requiresClientCertificate: true,
  });
});
