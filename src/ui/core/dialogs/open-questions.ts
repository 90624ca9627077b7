/** Tells the dashboards when the editor is waiting for the user, so that they do not report work meanwhile. */

const listeners = new Set<(isAsking: boolean) => void>();
let openCount = 0;

/** @returns a function that ends the subscription */
export function onAskingChange(listener: (isAsking: boolean) => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** Waits for the answer to a dialog or list. */
export async function awaitAnswer<T>(answer: PromiseLike<T>): Promise<T> {
  if (++openCount === 1) for (const listener of listeners) listener(true);
  try {
    return await answer;
  } finally {
    if (--openCount === 0) for (const listener of listeners) listener(false);
  }
}
