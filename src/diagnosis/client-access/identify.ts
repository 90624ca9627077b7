import type { Duplex } from 'node:stream';
import { isValidAddress, type ServerAddress } from '../../core/model/addresses/server-url';
import { errorMessage, isError } from '../../core/model/failure';
import type { ConnectionOutcome } from '../../core/model/observed/client-access';
import { dialTcp } from '../../core/redis/dial';
import { leadsToSameServer } from '../../core/redis/route-proofs';
import { startTls, type TlsIdentity } from '../../core/redis/tls';
import { startTimeout, timeLimits } from '../../core/time-limits';

/** The server that an address should lead to. */
interface ExpectedServer {
  /** Undefined if we have not reached it in any way. */
  readonly runId: string | undefined;
  readonly tls: TlsIdentity | undefined;
  /** Runs CLIENT LIST over a connection that is known to lead to this server. */
  readonly listClients: () => Promise<string>;
}

/** The run id is near the beginning of a reply of about 700 bytes. */
const MAX_REPLY_BYTES = 16_384;

/** Connects as a client does, and checks whom it has reached. No password is sent. Never rejects. */
export async function identifyServerAt(
  address: ServerAddress,
  expected: ExpectedServer,
): Promise<ConnectionOutcome> {
  if (!isValidAddress(address)) return { outcome: 'silent', cause: 'not an address' };
  let stream: Duplex;
  try {
    stream = await dialTcp(address.host, address.port);
  } catch (error) {
    return {
      outcome: 'silent',
      cause: isError(error) && 'code' in error ? String(error.code) : errorMessage(error),
    };
  }
  try {
    if (expected.tls) stream = await startTls(stream, expected.tls, timeLimits.handshake);
    return await checkIdentity(stream, expected);
  } catch (error) {
    return { outcome: 'unverified', cause: errorMessage(error) };
  } finally {
    stream.destroy();
  }
}

async function checkIdentity(
  stream: Duplex,
  { runId, listClients }: ExpectedServer,
): Promise<ConnectionOutcome> {
  const reply = await readServerInfo(stream);
  if (typeof reply !== 'string') return reply;
  const [line = ''] = reply.split('\r\n');
  // The rest of a reply in protected mode is a page of advice.
  const errorText = line
    .slice(1)
    .replace(/ because .*/, '')
    .slice(0, 100);
  if (/^-DENIED |^-ERR max number of clients/.test(line)) return { outcome: 'refused', cause: errorText };
  const actualRunId = /^run_id:(\w+)/m.exec(reply)?.[1];
  if (!actualRunId && !line.startsWith('-')) return { outcome: 'other', cause: 'no run id' };
  if (runId === undefined)
    return { outcome: 'unverified', cause: actualRunId ? 'its run id is not known' : errorText };
  const isExpected = actualRunId ? actualRunId === runId : await leadsToSameServer(stream, listClients);
  return isExpected ? { outcome: 'reached' } : { outcome: 'other', cause: 'another run id' };
}

/** The reply to `INFO server`, or the reason why none came. */
function readServerInfo(stream: Duplex): Promise<string | ConnectionOutcome> {
  return new Promise((resolve) => {
    let reply = '';
    const finish = (result: string | ConnectionOutcome): void => {
      stopTimeout();
      stream.off('data', onData);
      resolve(result);
    };
    const onData = (chunk: Buffer): void => {
      reply += chunk.toString('latin1');
      const [header = '', length] = /^\$(\d+)\r\n/.exec(reply) ?? [];
      const isComplete = length ? reply.length >= header.length + Number(length) + 2 : reply.includes('\n');
      if (isComplete || reply.length > MAX_REPLY_BYTES) finish(reply);
    };
    // A port forwarder accepts a connection before it knows whether anything is behind it.
    const onClose = (): void => finish(reply || { outcome: 'silent', cause: 'closed without a reply' });
    const stopTimeout = startTimeout(timeLimits.quickReply, () =>
      finish({ outcome: 'unverified', cause: 'no reply' }),
    );
    stream
      .on('data', onData)
      .on('error', onClose)
      .on('close', onClose)
      .write('*2\r\n$4\r\nINFO\r\n$6\r\nserver\r\n');
  });
}
