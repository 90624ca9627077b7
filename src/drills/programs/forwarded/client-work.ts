import type { ClientWork } from '../../../core/model/observed/program-impact';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ForwardedCommand } from '../../forwarder/exchange';
import { commandPattern } from '../work/pattern-trackers';

/** The most client libraries that are told apart in one program. */
const MAX_LIBRARIES = 10;
/** Command patterns, such as `GET user:*`, kept for each library. Random keys would add new ones without end. */
const MAX_COMMAND_PATTERNS = 50;

class LibraryUsage {
  readonly work = new Set<string>();
  readonly endlessWork = new Set<string>();
  longestWaitMs = 0;
  closesAfterMs: number | undefined;
}

/** Notes which client library carries which work of a program, so that advice goes to the one that has failed. */
export class ClientWorkTracker {
  readonly #usageByLibrary = new Map<string, LibraryUsage>();

  /** @param work a command and key pattern */
  add(library: string, work: string): void {
    const usage = this.#usageOf(library);
    if (usage && usage.work.size < MAX_COMMAND_PATTERNS) usage.work.add(work);
  }

  /** Takes in a blocking command or a subscription, which may never get a reply. */
  addWaiting(library: string, command: ForwardedCommand): void {
    const usage = this.#usageOf(library);
    const work = commandPattern(command);
    const { blockMs } = command;
    this.add(library, work);
    if (!usage || blockMs === undefined) return;
    usage.longestWaitMs = Math.max(usage.longestWaitMs, blockMs);
    if (blockMs === 0 && usage.endlessWork.size < MAX_COMMAND_PATTERNS) usage.endlessWork.add(work);
  }

  /** Notes that a library has closed a connection on which an ordinary command had waited this long. */
  addTimeout(library: string, ms: number): void {
    const usage = this.#usageOf(library);
    if (usage) usage.closesAfterMs ??= ms;
  }

  beginFault(): void {
    for (const usage of this.#usageByLibrary.values()) usage.closesAfterMs = undefined;
  }

  get clients(): ClientWork[] {
    return [...this.#usageByLibrary].map(
      ([library, { work, endlessWork, longestWaitMs, closesAfterMs }]) => ({
        library,
        work: [...work],
        ...(closesAfterMs !== undefined && { closesAfterMs }),
        ...(longestWaitMs > 0 && { longestWaitMs }),
        ...(endlessWork.size > 0 && { endlessWork: [...endlessWork] }),
      }),
    );
  }

  #usageOf(library: string): LibraryUsage | undefined {
    if (this.#usageByLibrary.size >= MAX_LIBRARIES) return this.#usageByLibrary.get(library);
    return getOrCreate(this.#usageByLibrary, library, () => new LibraryUsage());
  }
}
