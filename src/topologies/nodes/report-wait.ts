import type { OperationContext } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';

/** Most waits are shorter, and would only flicker. In ms. */
const EVERY_MS = 2000;

/**
 * Reports a wait as a step once it has lasted a while, and again when its cause changes. A timer does that, because a
 * single request to a silent server can take many seconds.
 * @param wait may say what is still missing
 */
export async function reportingWait<T>(
  step: OperationContext['step'],
  what: Text,
  wait: (because: (cause: string) => void) => Promise<T>,
): Promise<T> {
  let cause = '';
  let reported: string | undefined;
  const timer = setInterval(() => {
    if (cause !== reported) step(cause ? text('{0}: {1}', what, cause) : what);
    reported = cause;
  }, EVERY_MS);
  try {
    return await wait((latest) => {
      cause = latest;
    });
  } finally {
    clearInterval(timer);
  }
}
