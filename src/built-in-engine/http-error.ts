/** Why a request is refused: an HTTP status and a message, which is Docker's own where it has one. */
export class HttpError extends Error {
  override readonly name = 'HttpError';
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

export const notFoundError = (message: string): HttpError => new HttpError(404, message);

export const conflictError = (message: string): HttpError => new HttpError(409, message);

/**
 * The error for something that only a real container engine can do. `action` completes "The built-in engine cannot …".
 */
export const unsupportedError = (action: string): HttpError =>
  new HttpError(501, `The built-in engine cannot ${action}. A Docker engine can.`);
