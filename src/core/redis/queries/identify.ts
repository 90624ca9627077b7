import type { Duplex } from 'node:stream';
import { isPlace, type Place } from '../../model/addresses/server-url';
import { errorMessage, isError } from '../../model/failure';
import type { Arrival } from '../../model/observed/client-access';
import { startTimeout, timeLimits } from '../../time-limits';
import { dialTcp } from '../dial';
import { leadsTo } from '../route-proofs';
import { secure, type TlsIdentity } from '../tls';

/** The server that an address should lead to. */
interface Expected {
  /** Undefined if we have not reached it in any way. */
  readonly runId: string | undefined;
  readonly tls: TlsIdentity | undefined;
  /** CLIENT LIST, over a connection that is known to lead to it. */
  readonly listClients: () => Promise<string>;
}

/** The run id is near the beginning of a reply of about 700 bytes. */
const MAX_REPLY = 16_384;

/** Connects as a client does, and checks whom it has reached. No password is sent. Never rejects. */
export async function identify(place: Place, expected: Expected): Promise<Arrival> {
  if (!isPlace(place)) return { outcome: 'silent', cause: 'not an address' };
  let stream: Duplex;
  try {
    stream = await dialTcp(place.host, place.port);
  } catch (error) {
    return {
      outcome: 'silent',
      cause: isError(error) && 'code' in error ? String(error.code) : errorMessage(error),
    };
  }
  try {
    if (expected.tls) stream = await secure(stream, expected.tls, timeLimits.handshake);
    return await examine(stream, expected);
  } catch (error) {
    return { outcome: 'unverified', cause: errorMessage(error) };
  } finally {
    stream.destroy();
  }
}

async function examine(stream: Duplex, { runId, listClients }: Expected): Promise<Arrival> {
  const reply = await serverInfo(stream);
  if (typeof reply !== 'string') return reply;
  const [line = ''] = reply.split('\r\n');
  // The rest of a reply in protected mode is a page of advice.
  const said = line
    .slice(1)
    .replace(/ because .*/, '')
    .slice(0, 100);
  if (/^-DENIED |^-ERR max number of clients/.test(line)) return { outcome: 'refused', cause: said };
  const met = /^run_id:(\w+)/m.exec(reply)?.[1];
  if (!met && !line.startsWith('-')) return { outcome: 'other', cause: 'no run id' };
  if (runId === undefined) return { outcome: 'unverified', cause: met ? 'its run id is not known' : said };
  const isIt = met ? met === runId : await leadsTo(stream, listClients);
  return isIt ? { outcome: 'reached' } : { outcome: 'other', cause: 'another run id' };
}

/** The reply to `INFO server`, or what kept it from coming. */
function serverInfo(stream: Duplex): Promise<string | Arrival> {
  return new Promise((resolve) => {
    let reply = '';
    const end = (result: string | Arrival): void => {
      stopTimeout();
      stream.off('data', onData);
      resolve(result);
    };
    const onData = (chunk: Buffer): void => {
      reply += chunk.toString('latin1');
      const [head = '', length] = /^\$(\d+)\r\n/.exec(reply) ?? [];
      const isWhole = length ? reply.length >= head.length + Number(length) + 2 : reply.includes('\n');
      if (isWhole || reply.length > MAX_REPLY) end(reply);
    };
    // A port forwarder accepts a connection before it knows whether anything is behind it.
    const hangUp = (): void => end(reply || { outcome: 'silent', cause: 'closed without a reply' });
    const stopTimeout = startTimeout(timeLimits.quickReply, () =>
      end({ outcome: 'unverified', cause: 'no reply' }),
    );
    stream
      .on('data', onData)
      .on('error', hangUp)
      .on('close', hangUp)
      .write('*2\r\n$4\r\nINFO\r\n$6\r\nserver\r\n');
  });
}
