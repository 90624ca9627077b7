import { CA_CERTIFICATE_PATH, TLS_FOLDER } from '../../core/model/config/node-paths';
import type { CertificateIssuer, CertificateSubject } from '../../core/model/secrets';

export const NODE_CERTIFICATE_PATH = `${TLS_FOLDER}/node.crt`;

const NODE_KEY_PATH = `${TLS_FOLDER}/node.key`;

/**
 * The authority's private key, kept only in the first node's volume. Nodes added later get their certificates from it.
 * When the first node is removed, the key moves to another node together with the completeness mark.
 */
export const CA_KEY_PATH = `${TLS_FOLDER}/ca.key`;

/** Certificates that expire within this time are reported, and renewed when the occasion arises. */
export const CERTIFICATE_EXPIRY_THRESHOLD_MS = 30 * 86_400_000;

/**
 * Makes a data node reload its certificates. Settings that name a file are applied even if the name is unchanged
 * (`VOLATILE_CONFIG` in config.c). Affects new connections only.
 */
export const RELOAD_CERTIFICATES_COMMAND: readonly string[] = [
  'CONFIG',
  'SET',
  'tls-cert-file',
  `/data/${NODE_CERTIFICATE_PATH}`,
];

export const NODE_INDEX_WITHOUT_CA_KEY = -1;

/**
 * The files a node needs to identify itself and to verify others. Paths are relative to its data directory.
 * @throws Error without an issuer: a node with TLS does not start without a certificate
 */
export function tlsFiles(
  node: CertificateSubject,
  issuer: CertificateIssuer | undefined,
): { name: string; content: string }[] {
  if (!issuer) throw new Error(`there is no certificate authority for ${node.container}`);
  const { certificate, key } = issuer.issue(node);
  return [
    { name: CA_CERTIFICATE_PATH, content: issuer.certificate },
    { name: NODE_CERTIFICATE_PATH, content: certificate },
    { name: NODE_KEY_PATH, content: key },
    ...(node.index === 0 ? [{ name: CA_KEY_PATH, content: issuer.key }] : []),
  ];
}

/**
 * Configuration lines for the port. With TLS, a server accepts nothing else, and uses it towards other nodes too:
 * `tls-replication` covers a replica's link and all connections a sentinel opens, `tls-cluster` the bus and MIGRATE.
 */
export function portConfigLines(
  { tls }: { readonly tls?: boolean },
  port: number,
  isCluster = false,
): string[] {
  if (!tls) return [`port ${port}`];
  return [
    'port 0',
    `tls-port ${port}`,
    `tls-cert-file /data/${NODE_CERTIFICATE_PATH}`,
    `tls-key-file /data/${NODE_KEY_PATH}`,
    `tls-ca-cert-file /data/${CA_CERTIFICATE_PATH}`,
    // Clients need only the authority's certificate; if they present one of their own, it is verified. Between cluster
    // nodes both sides must present one regardless.
    'tls-auth-clients optional',
    'tls-replication yes',
    ...(isCluster ? ['tls-cluster yes'] : []),
  ];
}
