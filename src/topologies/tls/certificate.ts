import { createHash, type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto';
import { isIPv4 } from 'node:net';

interface CertificateFields {
  readonly subject: string;
  readonly issuer: string;
  readonly publicKey: KeyObject;
  readonly issuerPublicKey: KeyObject;
  /** ms since 1970 */
  readonly validFromMs: number;
  readonly validUntilMs: number;
  /** Names and IPv4 addresses of a server, which may also act as a client; undefined for an authority. */
  readonly subjectAltNames:
    | { readonly names: readonly string[]; readonly addresses: readonly string[] }
    | undefined;
}

export const derSequence = (...parts: readonly Uint8Array[]): Buffer => derValue(0x30, ...parts);

/**
 * Distinguished Encoding Rules (ITU-T X.690), limited to the types of values that a certificate consists of. Each
 * function returns a complete value: tag, length, content.
 */
const derValue = (tag: number, ...parts: readonly Uint8Array[]): Buffer => {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.from([tag]), derLength(content.length), content]);
};

const ECDSA_WITH_SHA256 = derSequence(derObjectIdentifier('1.2.840.10045.4.3.2'));

/**
 * Creates a signed X.509 certificate as specified in RFC 5280, section 4, in PEM. Node can sign and read certificates
 * but not write them. The usual library (@peculiar/x509) takes 350 KB and 20 packages, while this is the only kind of
 * certificate we need.
 * @param signingKey the issuer's private key on P-256
 */
export function createCertificate(fields: CertificateFields, signingKey: KeyObject): string {
  const toBeSigned = derSequence(
    derExplicit(0, derInteger(Buffer.from([2]))), // version 3
    derInteger(randomSerialNumber()),
    ECDSA_WITH_SHA256,
    encodeCommonName(fields.issuer),
    derSequence(derTime(fields.validFromMs), derTime(fields.validUntilMs)),
    encodeCommonName(fields.subject),
    exportSpki(fields.publicKey),
    derExplicit(3, derSequence(...encodeExtensions(fields))),
  );
  const der = derSequence(
    toBeSigned,
    ECDSA_WITH_SHA256,
    derBitString(sign('sha256', toBeSigned, signingKey)),
  );
  return new X509Certificate(der).toString();
}

/** A positive random number of 127 bits. */
function randomSerialNumber(): Buffer {
  const bytes = randomBytes(16);
  bytes[0] = ((bytes[0] ?? 0) & 0x7f) | 0x40;
  return bytes;
}

const encodeCommonName = (name: string) =>
  derSequence(derSet(derSequence(derObjectIdentifier('2.5.4.3'), derUtf8String(name))));

const exportSpki = (key: KeyObject) => key.export({ type: 'spki', format: 'der' });

/** Links a certificate to those it signs; any digest of the key will do (RFC 5280, 4.2.1.2). */
const keyIdentifier = (key: KeyObject) =>
  createHash('sha256').update(exportSpki(key)).digest().subarray(0, 20);

const encodeExtension = (id: string, content: Uint8Array) =>
  derSequence(derObjectIdentifier(id), derOctetString(content));

const encodeCriticalExtension = (id: string, content: Uint8Array) =>
  derSequence(derObjectIdentifier(id), DER_TRUE, derOctetString(content));

function encodeExtensions({
  publicKey,
  issuerPublicKey: issuerKey,
  subjectAltNames: server,
}: CertificateFields): Buffer[] {
  const keyIdExtensions = [
    encodeExtension('2.5.29.14', derOctetString(keyIdentifier(publicKey))),
    encodeExtension('2.5.29.35', derSequence(derImplicit(0, keyIdentifier(issuerKey)))),
  ];
  if (!server) {
    // An authority that may sign certificates and revocation lists, but no other authorities.
    const constraints = derSequence(DER_TRUE, derInteger(Buffer.from([0])));
    return [
      encodeCriticalExtension('2.5.29.19', constraints),
      encodeCriticalExtension('2.5.29.15', derBitString(Buffer.from([0x06]), 1)),
      ...keyIdExtensions,
    ];
  }
  return [
    encodeCriticalExtension('2.5.29.19', derSequence()),
    encodeCriticalExtension('2.5.29.15', derBitString(Buffer.from([0x80]), 7)), // signs in handshakes
    // Nodes are servers to their clients and clients to each other.
    encodeExtension(
      '2.5.29.37',
      derSequence(derObjectIdentifier('1.3.6.1.5.5.7.3.1'), derObjectIdentifier('1.3.6.1.5.5.7.3.2')),
    ),
    encodeExtension(
      '2.5.29.17',
      derSequence(
        ...server.names.map((name) => derImplicit(2, Buffer.from(name))),
        ...server.addresses.map((address) => derImplicit(7, ipv4Bytes(address))),
      ),
    ),
    ...keyIdExtensions,
  ];
}

/** @throws RangeError */
function ipv4Bytes(address: string): Buffer {
  if (!isIPv4(address)) throw new RangeError(`no IPv4 address: ${address}`);
  return Buffer.from(address.split('.').map(Number));
}

/** One byte below 128; otherwise the number of length bytes, followed by these. */
function derLength(byteCount: number): Buffer {
  if (byteCount < 0x80) return Buffer.from([byteCount]);
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(byteCount);
  const significant = bytes.subarray(bytes.findIndex((b) => b !== 0));
  return Buffer.concat([Buffer.from([0x80 | significant.length]), significant]);
}

const derSet = (...parts: readonly Uint8Array[]): Buffer => derValue(0x31, ...parts);

const DER_TRUE = derValue(0x01, Buffer.from([0xff]));

const derUtf8String = (text: string): Buffer => derValue(0x0c, Buffer.from(text));

export const derOctetString = (bytes: Uint8Array): Buffer => derValue(0x04, bytes);

/**
 * Encodes a non-negative integer from its big-endian bytes: without unnecessary leading zeros, but with one where it
 * would otherwise look negative.
 */
export function derInteger(bytes: Uint8Array): Buffer {
  const firstNonZero = bytes.findIndex((b) => b !== 0);
  const trimmed = firstNonZero < 0 ? Buffer.alloc(1) : Buffer.from(bytes.subarray(firstNonZero));
  return derValue(0x02, (trimmed[0] ?? 0) & 0x80 ? Buffer.concat([Buffer.alloc(1), trimmed]) : trimmed);
}

/** @param unusedBits number of unused bits at the end */
export const derBitString = (bytes: Uint8Array, unusedBits = 0): Buffer =>
  derValue(0x03, Buffer.from([unusedBits]), bytes);

/**
 * Encodes an identifier such as `2.5.29.17`: the first two numbers share a byte, and the others are split into groups
 * of seven bits.
 */
export function derObjectIdentifier(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number);
  return derValue(0x06, Buffer.from([first * 40 + second, ...rest.flatMap(sevenBitGroups)]));
}

function sevenBitGroups(component: number): number[] {
  const groups = [component & 0x7f];
  for (let remaining = component >>> 7; remaining > 0; remaining >>>= 7)
    groups.unshift((remaining & 0x7f) | 0x80);
  return groups;
}

/** Uses a two-digit year until 2049 and a four-digit year after that (RFC 5280, 4.1.2.5). */
export function derTime(ms: number): Buffer {
  const date = new Date(ms);
  const digits = date.toISOString().replace(/\.\d+Z$|[-:T]/g, '');
  return date.getUTCFullYear() < 2050
    ? derValue(0x17, Buffer.from(`${digits.slice(2)}Z`))
    : derValue(0x18, Buffer.from(`${digits}Z`));
}

/** Wraps a value in an additional tag. */
const derExplicit = (tagNumber: number, inner: Uint8Array): Buffer => derValue(0xa0 | tagNumber, inner);

/** Encodes a value whose tag is replaced. */
const derImplicit = (tagNumber: number, content: Uint8Array): Buffer => derValue(0x80 | tagNumber, content);
