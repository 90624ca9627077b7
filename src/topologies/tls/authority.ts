import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Engine } from '../../core/docker/engine';
import type { ContainerSettings } from '../../core/model/container-settings';
import type { CertificateIssuer, CertificateSubject } from '../../core/model/secrets';
import { createCertificate } from './certificate';

const DAY_MS = 86_400_000;

/** Ten years: longer than most topologies are kept. */
const VALIDITY_DURATION_MS = 3652 * DAY_MS;

/**
 * Certificates are valid from a day earlier, because the clocks of the engine's machine and ours may differ, especially
 * after a laptop was asleep.
 */
const CLOCK_SKEW_TOLERANCE_MS = DAY_MS;

/**
 * Creates a certificate authority for one topology.
 * @param now ms since 1970
 * @param externalHosts names and addresses at which clients on other machines reach its nodes
 */
export function createCertificateAuthority(
  topology: { readonly id: string; readonly name: string },
  now: number,
  externalHosts: readonly string[] = [],
): CertificateIssuer {
  const { privateKey } = createKeyPair();
  const caCertificate = createSelfSignedCertificate(authorityName(topology), privateKey, now);
  return loadCertificateAuthority(caCertificate, pemOf(privateKey), now, externalHosts);
}

/**
 * Renews an authority's certificate, keeping its name and key. Certificates issued before and after can then be
 * verified with either one, as long as the one a client trusts is valid.
 * @param now ms since 1970
 */
export function renewAuthorityCertificate(previousPem: string, key: string, now: number): string {
  return createSelfSignedCertificate(
    commonNameOf(new X509Certificate(previousPem)),
    createPrivateKey(key),
    now,
  );
}

function createSelfSignedCertificate(name: string, privateKey: KeyObject, now: number): string {
  const publicKey = createPublicKey(privateKey);
  const fields = {
    subject: name,
    issuer: name,
    publicKey,
    issuerPublicKey: publicKey,
    subjectAltNames: undefined,
  };
  return createCertificate({ ...fields, ...validityPeriod(now) }, privateKey);
}

/**
 * Loads an authority, which issues certificates that are valid no longer than its own.
 * @param now ms since 1970
 * @param externalHosts as for {@link createCertificateAuthority}
 * @throws Error when `certificatePem` and `key` are not a certificate and key
 */
export function loadCertificateAuthority(
  certificatePem: string,
  key: string,
  now: number,
  externalHosts: readonly string[] = [],
): CertificateIssuer {
  const caCertificate = new X509Certificate(certificatePem);
  const signingKey = createPrivateKey(key);
  const { validFromMs: from } = validityPeriod(now);
  const validUntil = Math.min(validityPeriod(now).validUntilMs, Date.parse(caCertificate.validTo));
  const commonFields = {
    issuer: commonNameOf(caCertificate),
    issuerPublicKey: createPublicKey(signingKey),
    validFromMs: from,
    validUntilMs: validUntil,
  };
  return {
    certificate: certificatePem,
    key,
    issue(node: CertificateSubject) {
      const { privateKey, publicKey } = createKeyPair();
      const localHosts = [node.container, node.name, 'localhost', node.address, '127.0.0.1'];
      const subjectAltNames = splitNamesAndAddresses([...localHosts, ...externalHosts]);
      const fields = {
        ...commonFields,
        subject: node.container.slice(0, 64),
        publicKey,
        subjectAltNames,
      };
      return { certificate: createCertificate(fields, signingKey), key: pemOf(privateKey) };
    },
  };
}

/**
 * A different name for each topology, also recognizable in a list of trusted authorities. At most 64 characters (RFC
 * 5280, A.1).
 */
const authorityName = ({ id, name }: { id: string; name: string }) =>
  `${name.slice(0, 36)} ${id.slice(0, 8)} Topology Lab CA`;

const commonNameOf = ({ subject }: X509Certificate) => subject.replace(/^CN=/, '');

const validityPeriod = (now: number) => ({
  validFromMs: now - CLOCK_SKEW_TOLERANCE_MS,
  validUntilMs: now + VALIDITY_DURATION_MS,
});

const createKeyPair = () => generateKeyPairSync('ec', { namedCurve: 'P-256' });

const pemOf = (key: KeyObject) => String(key.export({ type: 'pkcs8', format: 'pem' }));

const ALL_INTERFACES = '0.0.0.0';

/**
 * Addresses other than 127.0.0.1 at which clients on other machines reach published ports. Certificates must include
 * them, or clients reject them. For a remote engine that publishes on all interfaces, only the address we use ourselves
 * is known, and those that the machines of a Swarm use among themselves.
 */
export function findExternalHosts(
  { isLocal: local, publishedPortHosts }: Pick<Engine, 'isLocal' | 'publishedPortHosts'>,
  { publishOn }: Pick<ContainerSettings, 'publishOn'>,
): string[] {
  if (publishOn !== ALL_INTERFACES) return [publishOn];
  if (!local) return [...publishedPortHosts];
  return Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ family, internal }) => family === 'IPv4' && !internal)
    .map(({ address }) => address);
}

/** Separates names from addresses, as certificates do. IPv6 is left out because no ports are published on it. */
function splitNamesAndAddresses(hosts: readonly string[]): { names: string[]; addresses: string[] } {
  const uniqueHosts = [...new Set(hosts)];
  return {
    names: uniqueHosts.filter((one) => isIP(one) === 0),
    addresses: uniqueHosts.filter((one) => isIP(one) === 4),
  };
}
