import type { Duplex } from 'node:stream';
import {
  type ConnectionOptions,
  checkServerIdentity,
  connect,
  createSecureContext,
  type SecureContext,
  TLSSocket,
} from 'node:tls';
import { isIpAddress } from '../model/addresses/addresses';
import { errorMessage, isError } from '../model/failure';
import { startTimeout } from '../time-limits';

/** How to verify a TLS server, and how to identify ourselves to it. Kept in memory only. */
export interface TlsIdentity {
  /** The certificate of the authority that issued the server's certificate, in PEM. Empty for the authorities that Node trusts. */
  readonly caCertificate: string;
  /** For a server outside the engine: its certificate must be for one of these names or addresses. */
  readonly acceptedHosts?: readonly string[];
  /**
   * A name in the server's certificate, regardless of the route. Undefined to accept any certificate of the authority.
   */
  readonly name?: string;
  /** The certificate to present to the server, if any. */
  readonly clientCertificate?: ClientCertificate | undefined;
}

/** A client certificate and its private key, both in PEM. */
export interface ClientCertificate {
  readonly certificate: string;
  readonly key: string;
  /** The passphrase that encrypts the key. */
  readonly passphrase?: string | undefined;
}

/**
 * Starts TLS over an open stream. If the stream breaks later, the returned one fails with the same cause.
 * @param timeoutMs how long the handshake may take, ms
 * @throws TlsTrustError if it is not the expected server or rejects our certificate; Error if it did not answer
 */
export function startTls(stream: Duplex, identity: TlsIdentity, timeoutMs: number): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const tlsSocket = connect({
      socket: stream,
      secureContext: secureContextFor(identity, stream),
      ...nameCheckOptions(identity),
    });
    // A tunnel reports on its own stream that nothing is listening at its other end. TLS only sees that the stream
    // ended.
    let cause: Error | undefined;
    stream.on('error', (error) => {
      cause ??= error;
      tlsSocket.destroy(error);
    });
    const fail = (error: unknown) => {
      stopTimeout();
      const ErrorClass = tlsSocket.authorizationError || isTlsAlert(error) ? TlsTrustError : Error;
      reject(cause ?? new ErrorClass(`TLS: ${tlsErrorMessage(error)}`, { cause: error }));
      tlsSocket.destroy();
      stream.destroy();
    };
    const stopTimeout = startTimeout(timeoutMs, () => fail(new Error(`no handshake within ${timeoutMs} ms`)));
    // Never removed: closing one end of a broken stream may break the other again, and an unhandled error ends the
    // process.
    tlsSocket.on('error', fail);
    tlsSocket.once('secureConnect', () => {
      stopTimeout();
      resolve(tlsSocket);
    });
  });
}

function nameCheckOptions({ name, acceptedHosts }: TlsIdentity): ConnectionOptions {
  if (!acceptedHosts)
    return name === undefined ? { checkServerIdentity: () => undefined } : { servername: name };
  return {
    servername: acceptedHosts.find((host) => !isIpAddress(host)),
    checkServerIdentity: (_, certificate) => {
      const errors = acceptedHosts.map((host) => checkServerIdentity(host, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  };
}

/** @throws TlsTrustError if a certificate or key cannot be read; the stream is then closed */
function secureContextFor(
  { caCertificate: authority, clientCertificate, acceptedHosts }: TlsIdentity,
  stream: Duplex,
): SecureContext {
  try {
    return createSecureContext({
      ca: acceptedHosts && authority === '' ? undefined : authority,
      minVersion: 'TLSv1.2',
      ...(clientCertificate && { cert: clientCertificate.certificate, key: clientCertificate.key }),
      ...(clientCertificate?.passphrase !== undefined && { passphrase: clientCertificate.passphrase }),
    });
  } catch (error) {
    stream.destroy();
    throw new TlsTrustError(`TLS: ${tlsErrorMessage(error)}`, { cause: error });
  }
}

/**
 * The other side speaks TLS, but one side rejected the other, or our own certificate or key is unusable. Other routes
 * lead to the same result.
 */
export class TlsTrustError extends Error {
  override readonly name = 'TlsTrustError';
}

/**
 * The codes that OpenSSL and BoringSSL use for an alert from the other side (RFC 8446, 6.2). With TLS 1.3, a server
 * rejects a client's certificate only after the client considers the handshake complete.
 */
const ALERT_CODE_PATTERN = /^ERR_SSL_.*(ALERT|CERTIFICATE_REQUIRED)/;

const isTlsAlert = (error: unknown): boolean =>
  isError(error) && 'code' in error && ALERT_CODE_PATTERN.test(String(error.code));

/** Whether the root cause is that one side does not trust the other. */
export function isTlsTrustError(error: unknown): boolean {
  if (error instanceof TlsTrustError || isTlsAlert(error)) return true;
  return isError(error) && error.cause !== undefined && isTlsTrustError(error.cause);
}

/**
 * An error's message. In OpenSSL errors, the message says where in its sources the error arose, and `reason` says what
 * is wrong.
 */
export const tlsErrorMessage = (error: unknown): string =>
  isError(error) && 'reason' in error ? String(error.reason) : errorMessage(error);

/** The extended key usage id-kp-clientAuth (RFC 5280, 4.2.1.12). */
const CLIENT_AUTH_OID = '1.3.6.1.5.5.7.3.2';

/**
 * Whether the other side's certificate lists purposes, and that of a client is not among them. Undefined if the stream
 * does not use TLS.
 */
export function hasServerOnlyCertificate(stream: Duplex): boolean | undefined {
  if (!(stream instanceof TLSSocket)) return undefined;
  // A closed socket has no certificate.
  const purposes = stream.getPeerCertificate()?.ext_key_usage;
  return purposes !== undefined && !purposes.includes(CLIENT_AUTH_OID);
}
