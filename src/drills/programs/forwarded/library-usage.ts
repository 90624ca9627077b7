import type { ClientLibraryUsage } from '../../../core/model/observed/program-impact';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ForwardedCommand } from '../../forwarder/exchange';
import { formatCommandPattern } from '../workloads/pattern-trackers';

/** The most client libraries that are told apart in one program. */
const MAX_LIBRARIES = 10;
/** Command patterns, such as `GET user:*`, kept for each library. Random keys would add new ones without end. */
const MAX_COMMAND_PATTERNS = 50;

class LibraryUsage {
  readonly commandLabels = new Set<string>();
  readonly foreverBlockingPatterns = new Set<string>();
  longestBlockMs = 0;
  observedTimeoutMs: number | undefined;
}

/** Notes which client library carries which work of a program, so that advice goes to the one that has failed. */
export class LibraryUsageTracker {
  readonly #usageByLibrary = new Map<string, LibraryUsage>();

  /** @param pattern a command and key pattern */
  add(library: string, pattern: string): void {
    const usage = this.#usageOf(library);
    if (usage && usage.commandLabels.size < MAX_COMMAND_PATTERNS) usage.commandLabels.add(pattern);
  }

  /** Takes in a blocking command or a subscription, which may never get a reply. */
  addBlockingCommand(library: string, command: ForwardedCommand): void {
    const usage = this.#usageOf(library);
    const pattern = formatCommandPattern(command);
    const { blockMs } = command;
    this.add(library, pattern);
    if (!usage || blockMs === undefined) return;
    usage.longestBlockMs = Math.max(usage.longestBlockMs, blockMs);
    if (blockMs === 0 && usage.foreverBlockingPatterns.size < MAX_COMMAND_PATTERNS)
      usage.foreverBlockingPatterns.add(pattern);
  }

  /** Notes that a library has closed a connection on which an ordinary command had waited this long. */
  addObservedTimeout(library: string, ms: number): void {
    const usage = this.#usageOf(library);
    if (usage) usage.observedTimeoutMs ??= ms;
  }

  beginFault(): void {
    for (const usage of this.#usageByLibrary.values()) usage.observedTimeoutMs = undefined;
  }

  get clients(): ClientLibraryUsage[] {
    return [...this.#usageByLibrary].map(
      ([library, { commandLabels, foreverBlockingPatterns, longestBlockMs, observedTimeoutMs }]) => ({
        library,
        work: [...commandLabels],
        ...(observedTimeoutMs !== undefined && { closesAfterMs: observedTimeoutMs }),
        ...(longestBlockMs > 0 && { longestWaitMs: longestBlockMs }),
        ...(foreverBlockingPatterns.size > 0 && { endlessWork: [...foreverBlockingPatterns] }),
      }),
    );
  }

  #usageOf(library: string): LibraryUsage | undefined {
    if (this.#usageByLibrary.size >= MAX_LIBRARIES) return this.#usageByLibrary.get(library);
    return getOrCreate(this.#usageByLibrary, library, () => new LibraryUsage());
  }
}
