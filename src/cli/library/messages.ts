/** What a test's process and the worker of its topology send each other. */

export interface WorkerCall {
  readonly id: number;
  /** A method of the topology, or one of the others in worker.ts. */
  readonly method: string;
  readonly args: readonly unknown[];
}

export const CANCEL_CREATION_MESSAGE = 'cancel';

export interface SerializedError {
  readonly name: string;
  readonly message: string;
  /** Set only for a defect. For a failure, the caller's own stack says more. */
  readonly stack?: string | undefined;
  readonly cause?: SerializedError | undefined;
}

export type WorkerReply =
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly error: SerializedError };

export type WorkerMessage = WorkerReply | { readonly step: string };

/** No option and no result is nested this deep. */
const MAX_DEPTH = 32;

/**
 * Copies data into objects of the caller's context, which in Jest is not the one that receives messages. A function, a
 * symbol and a reference to an enclosing object cannot be sent or checked, and become an object that no option takes.
 */
export function cloneForIpc(data: unknown): unknown {
  // A client or a logger has very many paths to the same objects.
  const copies = new Map<object, unknown>();
  const copyOf = (value: unknown, depth: number): unknown => {
    if (typeof value === 'function' || typeof value === 'symbol' || depth > MAX_DEPTH) return {};
    if (typeof value !== 'object' || value === null) return value;
    if (!copies.has(value)) {
      copies.set(value, {});
      const copy = Array.isArray(value)
        ? Array.from(value, (one) => copyOf(one, depth + 1))
        : Object.fromEntries(Object.entries(value).map(([key, one]) => [key, copyOf(one, depth + 1)]));
      copies.set(value, copy);
    }
    return copies.get(value);
  };
  return copyOf(data, 0);
}
