import { Failure } from '../../model/failure';
import { timeLimits } from '../../time-limits';
import type { NodeConnection } from '../connection';
import { dial, NoRoute, type Target } from '../dial';
import { ConnectionLost, NoReply, ServerError } from '../reply';
import { isUntrusted, secure } from '../tls';

/**
 * What is behind a port.
 * - `closed`: nothing is listening (yet).
 * - `silent`: no reply in time.
 * - `hungUp`: the connection was accepted and closed without a reply. The engine's proxy does this until a server is
 *   listening, and so do TLS servers.
 * - `sealed`: it requires TLS, and we cannot connect.
 * - `other`: it does not speak the Redis protocol.
 */
export type ProbeVerdict = 'server' | 'sealed' | 'closed' | 'silent' | 'hungUp' | 'other';

const VERDICTS = { refused: 'closed', hungUp: 'hungUp', unreachable: 'silent' } as const;

/** Errors that only a Redis or Valkey server returns for INFO. */
const OWN_WORDS = ['NOAUTH', 'WRONGPASS', 'NOPERM', 'LOADING', 'MASTERDOWN', 'DENIED', 'BUSY'];

/**
 * Checks with a single attempt whether a connection leads to a server. Never throws.
 * @param timeoutMs how long to wait for the answer, ms
 */
export async function probe(connection: NodeConnection, timeoutMs: number): Promise<ProbeVerdict> {
  try {
    const info = await connection.sentinelStalls.briefly(() => connection.run(['INFO', 'server'], timeoutMs));
    return typeof info === 'string' && /^(redis|valkey)_version:/m.test(info) ? 'server' : 'other';
  } catch (error) {
    if (error instanceof Failure || isUntrusted(error)) return 'sealed';
    if (error instanceof ServerError) return isOwn(error) ? 'server' : 'other';
    if (error instanceof NoRoute) return VERDICTS[error.how];
    if (error instanceof ConnectionLost) return 'hungUp';
    return error instanceof NoReply ? 'silent' : 'other';
  }
}

/**
 * Whether the other side answers a TLS greeting within 1.5 s, over the first route that leads there. Nothing else is
 * sent: no authority is trusted, so the handshake ends after the greeting. Never throws.
 */
export async function answersTls(target: Target): Promise<boolean> {
  try {
    // A server without TLS takes the greeting for the start of a command and waits silently for the rest.
    (await secure(await dial(target), { authority: NOBODY }, timeLimits.poll)).destroy();
    return true;
  } catch (error) {
    return isUntrusted(error);
  }
}

/** Not empty: without any authority, the publicly trusted ones would apply. */
const NOBODY = 'nobody';

const isOwn = (error: ServerError) =>
  OWN_WORDS.includes(error.code) || /\b(AUTH|password|max number of clients)\b/.test(error.message);
