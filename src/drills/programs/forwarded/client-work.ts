import type { ClientWork } from '../../../core/model/observed/program-impact';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ForwardedCommand } from '../exchange';
import { commandPattern } from './pattern-trackers';

/** Client libraries that are told apart in one program. */
const MAX_LIBRARIES = 10;
/** Command patterns, such as `GET user:*`, kept for each library. Random keys would add new ones without end. */
const MAX_WORK = 50;

class Seen {
  readonly work = new Set<string>();
  readonly endlessWork = new Set<string>();
  longestWaitMs = 0;
  closesAfterMs: number | undefined;
}

/** Notes which client library carries which work of a program, so that advice goes to the one that has failed. */
export class ClientLibraries {
  readonly #seen = new Map<string, Seen>();

  /** @param work a command and key pattern */
  add(library: string, work: string): void {
    const seen = this.#of(library);
    if (seen && seen.work.size < MAX_WORK) seen.work.add(work);
  }

  /** Takes in a blocking command or a subscription, which may never get a reply. */
  addWaiting(library: string, command: ForwardedCommand): void {
    const seen = this.#of(library);
    const work = commandPattern(command);
    const { blockMs } = command;
    this.add(library, work);
    if (!seen || blockMs === undefined) return;
    seen.longestWaitMs = Math.max(seen.longestWaitMs, blockMs);
    if (blockMs === 0 && seen.endlessWork.size < MAX_WORK) seen.endlessWork.add(work);
  }

  /** It has closed a connection on which an ordinary command had waited this long. */
  addTimeout(library: string, ms: number): void {
    const seen = this.#of(library);
    if (seen) seen.closesAfterMs ??= ms;
  }

  beginFault(): void {
    for (const seen of this.#seen.values()) seen.closesAfterMs = undefined;
  }

  get all(): ClientWork[] {
    return [...this.#seen].map(([library, { work, endlessWork, longestWaitMs, closesAfterMs }]) => ({
      library,
      work: [...work],
      ...(closesAfterMs !== undefined && { closesAfterMs }),
      ...(longestWaitMs > 0 && { longestWaitMs }),
      ...(endlessWork.size > 0 && { endlessWork: [...endlessWork] }),
    }));
  }

  #of(library: string): Seen | undefined {
    if (this.#seen.size >= MAX_LIBRARIES) return this.#seen.get(library);
    return getOrCreate(this.#seen, library, () => new Seen());
  }
}
