import { Failure } from '../../core/model/failure';
import type { NodeConnection } from '../../core/redis/connection';
import { dialServer, NoRouteError, type ServerTarget } from '../../core/redis/dial';
import { ConnectionLostError, NoReplyError, ServerError } from '../../core/redis/reply';
import { isTlsTrustError, startTls } from '../../core/redis/tls';
import { timeLimits } from '../../core/time-limits';

/**
 * The result of probing a port.
 * - `closed`: nothing is listening (yet).
 * - `silent`: no reply in time.
 * - `hungUp`: the connection was accepted and closed without a reply. The engine's proxy does this until a server is
 * listening, and so do TLS servers.
 * - `sealed`: it requires TLS, and we cannot connect.
 * - `other`: it does not speak the Redis protocol.
 */
export type PortProbeVerdict = 'server' | 'sealed' | 'closed' | 'silent' | 'hungUp' | 'other';

const VERDICT_BY_OUTCOME = { refused: 'closed', hungUp: 'hungUp', unreachable: 'silent' } as const;

/** Errors that only a Redis or Valkey server returns for INFO. */
const REDIS_ERROR_CODES = ['NOAUTH', 'WRONGPASS', 'NOPERM', 'LOADING', 'MASTERDOWN', 'DENIED', 'BUSY'];

/**
 * Checks with a single attempt whether a connection leads to a server. Never throws.
 * @param timeoutMs how long to wait for the answer, ms
 */
export async function probeServer(connection: NodeConnection, timeoutMs: number): Promise<PortProbeVerdict> {
  try {
    const info = await connection.sentinelStallDetector.runUnlessStalled(() =>
      connection.run(['INFO', 'server'], timeoutMs),
    );
    return typeof info === 'string' && /^(redis|valkey)_version:/m.test(info) ? 'server' : 'other';
  } catch (error) {
    if (error instanceof Failure || isTlsTrustError(error)) return 'sealed';
    if (error instanceof ServerError) return isRedisError(error) ? 'server' : 'other';
    if (error instanceof NoRouteError) return VERDICT_BY_OUTCOME[error.failureKind];
    if (error instanceof ConnectionLostError) return 'hungUp';
    return error instanceof NoReplyError ? 'silent' : 'other';
  }
}

/**
 * Whether the other side answers a TLS greeting within 1.5 s, over the first route that leads there. Nothing else is
 * sent: no authority is trusted, so the handshake ends after the greeting. Never throws.
 */
export async function respondsToTlsHandshake(target: ServerTarget): Promise<boolean> {
  try {
    // A server without TLS takes the greeting for the start of a command and waits silently for the rest.
    (
      await startTls(await dialServer(target), { caCertificate: PLACEHOLDER_AUTHORITY }, timeLimits.poll)
    ).destroy();
    return true;
  } catch (error) {
    return isTlsTrustError(error);
  }
}

/** Not empty: without any authority, the publicly trusted ones would apply. */
const PLACEHOLDER_AUTHORITY = 'nobody';

const isRedisError = (error: ServerError) =>
  REDIS_ERROR_CODES.includes(error.code) || /\b(AUTH|password|max number of clients)\b/.test(error.message);
