import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { ContainerSettings } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import type { CertifiedNode, Issuer } from '../../core/model/secrets';
import { certificate } from './certificate';

const DAY_MS = 86_400_000;

/** Ten years: longer than most topologies are kept. */
const VALID_MS = 3652 * DAY_MS;

/**
 * Certificates are valid from a day earlier, because the clocks of the engine's machine and ours may differ, especially
 * after a laptop was asleep.
 */
const EARLIER_MS = DAY_MS;

/**
 * Creates a certificate authority for one topology.
 * @param now ms since 1970
 * @param outside names and addresses at which clients on other machines reach its nodes
 */
export function newAuthority(
  topology: { readonly id: string; readonly name: string },
  now: number,
  outside: readonly string[] = [],
): Issuer {
  const { privateKey } = keyPair();
  const own = ownCertificate(authorityName(topology), privateKey, now);
  return authority(own, pemOf(privateKey), now, outside);
}

/**
 * Renews an authority's certificate, keeping its name and key. Certificates issued before and after can then be
 * verified with either one, as long as the one a client trusts is valid.
 * @param now ms since 1970
 */
export function renewed(previous: string, key: string, now: number): string {
  return ownCertificate(nameIn(new X509Certificate(previous)), createPrivateKey(key), now);
}

function ownCertificate(name: string, privateKey: KeyObject, now: number): string {
  const publicKey = createPublicKey(privateKey);
  const what = { subject: name, issuer: name, publicKey, issuerKey: publicKey, server: undefined };
  return certificate({ ...what, ...validity(now) }, privateKey);
}

/**
 * An authority that issues certificates valid no longer than its own.
 * @param now ms since 1970
 * @param outside as for {@link newAuthority}
 * @throws Error when `present` and `key` are not a certificate and key
 */
export function authority(
  present: string,
  key: string,
  now: number,
  outside: readonly string[] = [],
): Issuer {
  const own = new X509Certificate(present);
  const signingKey = createPrivateKey(key);
  const { from } = validity(now);
  const until = Math.min(validity(now).until, Date.parse(own.validTo));
  const common = { issuer: nameIn(own), issuerKey: createPublicKey(signingKey), from, until };
  return {
    certificate: present,
    key,
    issue(node: CertifiedNode) {
      const { privateKey, publicKey } = keyPair();
      const here = [node.container, node.name, 'localhost', node.address, '127.0.0.1'];
      const server = namesAndAddresses([...here, ...outside]);
      const what = { ...common, subject: node.container.slice(0, 64), publicKey, server };
      return { certificate: certificate(what, signingKey), key: pemOf(privateKey) };
    },
  };
}

/**
 * A different name for each topology, also recognizable in a list of trusted authorities. At most 64 characters (RFC
 * 5280, A.1).
 */
const authorityName = ({ id, name }: { id: string; name: string }) =>
  `${name.slice(0, 36)} ${id.slice(0, 8)} Topology Lab CA`;

const nameIn = ({ subject }: X509Certificate) => subject.replace(/^CN=/, '');

const validity = (now: number) => ({ from: now - EARLIER_MS, until: now + VALID_MS });

const keyPair = () => generateKeyPairSync('ec', { namedCurve: 'P-256' });

const pemOf = (key: KeyObject) => String(key.export({ type: 'pkcs8', format: 'pem' }));

/** All network interfaces. */
const EVERYWHERE = '0.0.0.0';

/**
 * Addresses other than 127.0.0.1 at which clients on other machines reach published ports. Certificates must include
 * them, or clients reject them. For a remote engine that publishes on all interfaces, only the address we use ourselves
 * is known, and those that the machines of a Swarm use among themselves.
 */
export function reachedAt(
  { local, portHosts }: Pick<Engine, 'local' | 'portHosts'>,
  { publishOn }: Pick<ContainerSettings, 'publishOn'>,
): string[] {
  if (publishOn !== EVERYWHERE) return [publishOn];
  if (!local) return [...portHosts];
  return Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ family, internal }) => family === 'IPv4' && !internal)
    .map(({ address }) => address);
}

/** Separates names from addresses, as certificates do. IPv6 is left out because no ports are published on it. */
function namesAndAddresses(all: readonly string[]): { names: string[]; addresses: string[] } {
  const different = [...new Set(all)];
  return {
    names: different.filter((one) => isIP(one) === 0),
    addresses: different.filter((one) => isIP(one) === 4),
  };
}
