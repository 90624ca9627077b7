import { causeOptionsOf, errorMessage, Failure, isFailure } from '../../core/model/failure';
import type { Text } from '../../core/model/text';
import { NoRouteError } from '../../core/redis/dial';
import { NoReplyError, ServerError } from '../../core/redis/reply';

/** Whether a server could not be reached, did not reply, or refused a command. */
export const isServerRequestError = (error: unknown): error is NoRouteError | NoReplyError | ServerError =>
  error instanceof NoRouteError || error instanceof NoReplyError || error instanceof ServerError;

/** Whether an error is neither a cancellation nor a defect. */
export const isExpectedError = (error: unknown): boolean => isFailure(error) || isServerRequestError(error);

/**
 * Wraps a connection or server error in a Failure that names the interrupted operation: such errors say what went
 * wrong, but not what was being attempted. Failures, cancellations and defects are returned unchanged.
 */
export function wrapServerError(what: Text, error: unknown): unknown {
  if (!isServerRequestError(error)) return error;
  const nodePrefix = error instanceof NoReplyError && error.node ? `${error.node}: ` : '';
  return new Failure(what, {
    why: nodePrefix + errorMessage(error),
    remedies: ['retry', 'showLog'],
    cause: error,
  });
}

/** {@link wrapServerError}, as the argument of `catch`. */
export const rethrowAsFailure =
  (what: Text) =>
  (error: unknown): never => {
    throw wrapServerError(what, error);
  };

/** Wraps any error of a step that can be repeated. */
export const retryableFailure = (what: Text, cause: unknown): Failure =>
  new Failure(what, { ...causeOptionsOf(cause), remedies: ['retry', 'showLog'] });
