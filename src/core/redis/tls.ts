import type { Duplex } from 'node:stream';
import {
  type ConnectionOptions,
  checkServerIdentity,
  connect,
  createSecureContext,
  type SecureContext,
  TLSSocket,
} from 'node:tls';
import { isAddress } from '../model/addresses/addresses';
import { errorMessage, isError } from '../model/failure';
import { startTimeout } from '../time-limits';

/** How to verify a TLS server, and how to identify ourselves to it. Kept in memory only. */
export interface TlsIdentity {
  /** The certificate of the authority that issued the server's certificate, in PEM. Empty for the authorities that Node trusts. */
  readonly authority: string;
  /** For a server outside the engine: its certificate must be for one of these names or addresses. */
  readonly hosts?: readonly string[];
  /**
   * A name in the server's certificate, regardless of the route. Undefined to accept any certificate of the authority.
   */
  readonly name?: string;
  /** The certificate to present to the server, if any. */
  readonly own?: OwnCertificate | undefined;
}

/** A client certificate and its private key, both in PEM. */
export interface OwnCertificate {
  readonly certificate: string;
  readonly key: string;
  /** The passphrase that encrypts the key. */
  readonly passphrase?: string | undefined;
}

/**
 * Starts TLS over an open stream. If the stream breaks later, the returned one fails with the same cause.
 * @param withinMs how long the handshake may take, ms
 * @throws Untrusted if it is not the expected server or rejects our certificate; Error if it did not answer
 */
export function secure(stream: Duplex, identity: TlsIdentity, withinMs: number): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const secured = connect({
      socket: stream,
      secureContext: contextFor(identity, stream),
      ...nameCheck(identity),
    });
    // A tunnel reports on its own stream that nothing is listening at its other end. TLS only sees that the stream
    // ended.
    let cause: Error | undefined;
    stream.on('error', (error) => {
      cause ??= error;
      secured.destroy(error);
    });
    const fail = (error: unknown) => {
      stopTimeout();
      const Kind = secured.authorizationError || isAlert(error) ? Untrusted : Error;
      reject(cause ?? new Kind(`TLS: ${tlsErrorMessage(error)}`, { cause: error }));
      secured.destroy();
      stream.destroy();
    };
    const stopTimeout = startTimeout(withinMs, () => fail(new Error(`no handshake within ${withinMs} ms`)));
    // Never removed: closing one end of a broken stream may break the other again, and an unhandled error ends the
    // process.
    secured.on('error', fail);
    secured.once('secureConnect', () => {
      stopTimeout();
      resolve(secured);
    });
  });
}

function nameCheck({ name, hosts }: TlsIdentity): ConnectionOptions {
  if (!hosts) return name === undefined ? { checkServerIdentity: () => undefined } : { servername: name };
  return {
    servername: hosts.find((host) => !isAddress(host)),
    checkServerIdentity: (_, certificate) => {
      const errors = hosts.map((host) => checkServerIdentity(host, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  };
}

/** @throws Untrusted if a certificate or key cannot be read; the stream is then closed */
function contextFor({ authority, own, hosts }: TlsIdentity, stream: Duplex): SecureContext {
  try {
    return createSecureContext({
      ca: hosts && authority === '' ? undefined : authority,
      minVersion: 'TLSv1.2',
      ...(own && { cert: own.certificate, key: own.key }),
      ...(own?.passphrase !== undefined && { passphrase: own.passphrase }),
    });
  } catch (error) {
    stream.destroy();
    throw new Untrusted(`TLS: ${tlsErrorMessage(error)}`, { cause: error });
  }
}

/**
 * The other side speaks TLS, but one side rejected the other, or our own certificate or key is unusable. Other routes
 * lead to the same result.
 */
export class Untrusted extends Error {
  override readonly name = 'Untrusted';
}

/**
 * The codes that OpenSSL and BoringSSL use for an alert from the other side (RFC 8446, 6.2). With TLS 1.3, a server
 * rejects a client's certificate only after the client considers the handshake complete.
 */
const ALERT = /^ERR_SSL_.*(ALERT|CERTIFICATE_REQUIRED)/;

const isAlert = (error: unknown): boolean =>
  isError(error) && 'code' in error && ALERT.test(String(error.code));

/** Whether the root cause is that one side does not trust the other. */
export function isUntrusted(error: unknown): boolean {
  if (error instanceof Untrusted || isAlert(error)) return true;
  return isError(error) && error.cause !== undefined && isUntrusted(error.cause);
}

/**
 * An error's message. In OpenSSL errors, the message says where in its sources the error arose, and `reason` says what
 * is wrong.
 */
export const tlsErrorMessage = (error: unknown): string =>
  isError(error) && 'reason' in error ? String(error.reason) : errorMessage(error);

/** The extended key usage id-kp-clientAuth (RFC 5280, 4.2.1.12). */
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';

/**
 * Whether the other side's certificate lists purposes, and that of a client is not among them. Undefined if the stream
 * does not use TLS.
 */
export function isForServersOnly(stream: Duplex): boolean | undefined {
  if (!(stream instanceof TLSSocket)) return undefined;
  // A closed socket has no certificate.
  const purposes = stream.getPeerCertificate()?.ext_key_usage;
  return purposes !== undefined && !purposes.includes(CLIENT_AUTH);
}
