import { Failure, isError } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import { NoRouteError } from '../../core/redis/dial';
import { NoReplyError } from '../../core/redis/reply';
import { isTlsTrustError } from '../../core/redis/tls';

/** The name of the node that could not be reached or did not reply, if that has caused an error. */
export function unresponsiveNodeOf(error: unknown): string | undefined {
  if (error instanceof NoReplyError) return error.node;
  // A server that rejects our certificate is there, and the error says what to correct.
  if (error instanceof NoRouteError) return isTlsTrustError(error) ? undefined : error.target;
  return isError(error) ? unresponsiveNodeOf(error.cause) : undefined;
}

/** Says that an error has interrupted a migration, and blames a node only if that has stopped responding. */
export function describeInterruption(error: unknown): Text {
  const name = unresponsiveNodeOf(error);
  return name === undefined
    ? text('The slots could not be moved')
    : text('{0} stopped responding while slots were being moved', name);
}

/**
 * Makes a failure name the node that does not respond, instead of quoting a socket error. A move involves several
 * nodes, and only the error knows whose connection has failed. Other errors are returned unchanged.
 */
export function withUnresponsiveNode(error: unknown): unknown {
  const name = unresponsiveNodeOf(error);
  if (!(error instanceof Failure) || error.why === undefined || name === undefined) return error;
  const { what, next, remedies, remedyTargetId } = error;
  const isAlreadySaid = what.args[0] === name && /^\{0\} .*respond/.test(what.key);
  return new Failure(isAlreadySaid ? what : text('{0}: {1}', what, text('{0} is not responding', name)), {
    next,
    remedies,
    remedyTargetId,
    cause: error,
  });
}

/** {@link withUnresponsiveNode}, as the argument of `catch`. */
export function rethrowWithUnresponsiveNode(error: unknown): never {
  throw withUnresponsiveNode(error);
}
