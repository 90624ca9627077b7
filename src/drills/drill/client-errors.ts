import { errorMessage, isAggregate } from '../../core/model/failure';
import type { Fault } from '../../core/model/observed/drill-report';
import { NoRoute } from '../../core/redis/dial';
import { ConnectionLost, NoReply, ServerError } from '../../core/redis/reply';
import { isUntrusted } from '../../core/redis/tls';
import { FAULT_KINDS } from '../faults/faults';

const REFUSED = 'ECONNREFUSED connection refused';
const RESET = 'ECONNRESET connection closed by the server';
const TIMED_OUT = 'ETIMEDOUT no reply in time';

/**
 * A failed write as a program would see it. Our own errors list every route that we tried, including the tunnel
 * through the container, which no program uses.
 */
export function clientError(error: unknown, fault: Fault): string {
  if (isAggregate(error)) {
    // Of the nodes that were asked for the master, the broken one is the one that a program was using.
    const broken: unknown = error.errors.find(
      (one) => one instanceof NoRoute || one instanceof NoReply || one instanceof ServerError,
    );
    return broken ? clientError(broken, fault) : errorMessage(error);
  }
  if (error instanceof ConnectionLost) return RESET;
  if (error instanceof NoReply) return TIMED_OUT;
  if (!(error instanceof NoRoute) || isUntrusted(error)) return errorMessage(error);
  const direct = error.tried.findLast(({ route, how }) => route !== 'tunnel' && how !== 'unreachable');
  if (direct) return direct.how === 'refused' ? REFUSED : RESET;
  // Only the tunnel could tell more. Nothing listens on the port of a stopped container; other faults leave it silent.
  return FAULT_KINDS[fault].stopsServer ? REFUSED : TIMED_OUT;
}
