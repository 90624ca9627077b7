import { createHash, type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto';
import { isIPv4 } from 'node:net';

/** The content of a certificate. */
interface Certified {
  readonly subject: string;
  readonly issuer: string;
  readonly publicKey: KeyObject;
  readonly issuerKey: KeyObject;
  /** ms since 1970 */
  readonly from: number;
  readonly until: number;
  /** Names and IPv4 addresses of a server, which may also act as a client; undefined for an authority. */
  readonly server: { readonly names: readonly string[]; readonly addresses: readonly string[] } | undefined;
}

export const sequence = (...parts: readonly Uint8Array[]): Buffer => value(0x30, ...parts);

/**
 * Distinguished Encoding Rules (ITU-T X.690), limited to the types of values that a certificate consists of. Each
 * function returns a complete value: tag, length, content.
 */
const value = (tag: number, ...parts: readonly Uint8Array[]): Buffer => {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.from([tag]), length(content.length), content]);
};

const ECDSA_WITH_SHA256 = sequence(identifier('1.2.840.10045.4.3.2'));

/**
 * Creates a signed X.509 certificate as specified in RFC 5280, section 4, in PEM. Node can sign and read certificates
 * but not write them. The usual library (@peculiar/x509) takes 350 KB and 20 packages, while this is the only kind of
 * certificate we need.
 * @param signingKey the issuer's private key on P-256
 */
export function certificate(what: Certified, signingKey: KeyObject): string {
  const toBeSigned = sequence(
    explicit(0, integer(Buffer.from([2]))), // version 3
    integer(serialNumber()),
    ECDSA_WITH_SHA256,
    commonName(what.issuer),
    sequence(time(what.from), time(what.until)),
    commonName(what.subject),
    spki(what.publicKey),
    explicit(3, sequence(...extensions(what))),
  );
  const der = sequence(toBeSigned, ECDSA_WITH_SHA256, bits(sign('sha256', toBeSigned, signingKey)));
  return new X509Certificate(der).toString();
}

/** A positive random number of 127 bits. */
function serialNumber(): Buffer {
  const bytes = randomBytes(16);
  bytes[0] = ((bytes[0] ?? 0) & 0x7f) | 0x40;
  return bytes;
}

const commonName = (name: string) => sequence(setOf(sequence(identifier('2.5.4.3'), utf8(name))));

const spki = (key: KeyObject) => key.export({ type: 'spki', format: 'der' });

/** Links a certificate to those it signs; any digest of the key will do (RFC 5280, 4.2.1.2). */
const keyIdentifier = (key: KeyObject) => createHash('sha256').update(spki(key)).digest().subarray(0, 20);

const extension = (id: string, content: Uint8Array) => sequence(identifier(id), octets(content));

const critical = (id: string, content: Uint8Array) => sequence(identifier(id), TRUE, octets(content));

function extensions({ publicKey, issuerKey, server }: Certified): Buffer[] {
  const keys = [
    extension('2.5.29.14', octets(keyIdentifier(publicKey))),
    extension('2.5.29.35', sequence(implicit(0, keyIdentifier(issuerKey)))),
  ];
  if (!server) {
    // An authority that may sign certificates and revocation lists, but no other authorities.
    const constraints = sequence(TRUE, integer(Buffer.from([0])));
    return [critical('2.5.29.19', constraints), critical('2.5.29.15', bits(Buffer.from([0x06]), 1)), ...keys];
  }
  return [
    critical('2.5.29.19', sequence()),
    critical('2.5.29.15', bits(Buffer.from([0x80]), 7)), // signs in handshakes
    // Nodes are servers to their clients and clients to each other.
    extension('2.5.29.37', sequence(identifier('1.3.6.1.5.5.7.3.1'), identifier('1.3.6.1.5.5.7.3.2'))),
    extension(
      '2.5.29.17',
      sequence(
        ...server.names.map((name) => implicit(2, Buffer.from(name))),
        ...server.addresses.map((address) => implicit(7, ipv4(address))),
      ),
    ),
    ...keys,
  ];
}

/** @throws RangeError */
function ipv4(address: string): Buffer {
  if (!isIPv4(address)) throw new RangeError(`no IPv4 address: ${address}`);
  return Buffer.from(address.split('.').map(Number));
}

/** One byte below 128; otherwise the number of length bytes, followed by these. */
function length(n: number): Buffer {
  if (n < 0x80) return Buffer.from([n]);
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(n);
  const significant = bytes.subarray(bytes.findIndex((b) => b !== 0));
  return Buffer.concat([Buffer.from([0x80 | significant.length]), significant]);
}

const setOf = (...parts: readonly Uint8Array[]): Buffer => value(0x31, ...parts);

const TRUE = value(0x01, Buffer.from([0xff]));

const utf8 = (text: string): Buffer => value(0x0c, Buffer.from(text));

export const octets = (bytes: Uint8Array): Buffer => value(0x04, bytes);

/**
 * Encodes a non-negative integer from its big-endian bytes: without unnecessary leading zeros, but with one where it
 * would otherwise look negative.
 */
export function integer(bytes: Uint8Array): Buffer {
  const first = bytes.findIndex((b) => b !== 0);
  const short = first < 0 ? Buffer.alloc(1) : Buffer.from(bytes.subarray(first));
  return value(0x02, (short[0] ?? 0) & 0x80 ? Buffer.concat([Buffer.alloc(1), short]) : short);
}

/** @param unused number of unused bits at the end */
export const bits = (bytes: Uint8Array, unused = 0): Buffer => value(0x03, Buffer.from([unused]), bytes);

/**
 * Encodes an identifier such as `2.5.29.17`: the first two numbers share a byte, and the others are split into groups
 * of seven bits.
 */
export function identifier(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number);
  return value(0x06, Buffer.from([first * 40 + second, ...rest.flatMap(sevenBitGroups)]));
}

function sevenBitGroups(n: number): number[] {
  const groups = [n & 0x7f];
  for (let left = n >>> 7; left > 0; left >>>= 7) groups.unshift((left & 0x7f) | 0x80);
  return groups;
}

/** Uses a two-digit year until 2049 and a four-digit year after that (RFC 5280, 4.1.2.5). */
export function time(ms: number): Buffer {
  const date = new Date(ms);
  const digits = date.toISOString().replace(/\.\d+Z$|[-:T]/g, '');
  return date.getUTCFullYear() < 2050
    ? value(0x17, Buffer.from(`${digits.slice(2)}Z`))
    : value(0x18, Buffer.from(`${digits}Z`));
}

/** Wraps a value in an additional tag. */
const explicit = (n: number, inner: Uint8Array): Buffer => value(0xa0 | n, inner);

/** Encodes a value whose tag is replaced. */
const implicit = (n: number, content: Uint8Array): Buffer => value(0x80 | n, content);
