import { errorMessage, Failure } from '../failure';
import type { Log } from '../log';

/** The checks treat a missing fact as unknown. */
export async function orLogged<T>(log: Log, subject: string, work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    log.debug(`${subject}: ${errorMessage(error)}`);
    return undefined;
  }
}
