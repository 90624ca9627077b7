import { setTimeout as sleep } from 'node:timers/promises';
import type { ServerLogEntry } from '../model/observed/evidence/log';
import { getOrCreate } from '../model/util/collections';
import type { ActivityEvent, EventExplanationSources } from './activity-event';

/** The pauses before a log is read again: an engine stores a line a moment after the server has written it. */
const RETRY_DELAYS_MS = [100, 400] as const;

/** Reads the end of a node's log, with times on our clock. Undefined if it has none that we can read. Never rejects. */
type ReadLog = (nodeId: string) => Promise<readonly ServerLogEntry[] | undefined>;

/**
 * Gives events the times at which their servers logged them. Messages and poll results carry no such time, and arrive
 * late and in any order on a busy machine. Events wait here until their logs have been read, and they have been
 * explained.
 */
export class EventTimestamper {
  readonly #pendingEvents = new Map<string, ActivityEvent[]>();
  readonly #workers = new Map<string, Promise<void>>();
  /** When each sentinel logged the last of its messages, which arrive in the order of its log. */
  readonly #lastSentinelLogTime = new Map<string, number>();

  /** @param onTimestamped gets events in the order in which they happened */
  constructor(
    private readonly readLog: ReadLog,
    private readonly onTimestamped: (topologyId: string, events: readonly ActivityEvent[]) => void,
    private readonly serverAccessOf: (topologyId: string) => Omit<EventExplanationSources, 'readLog'>,
  ) {}

  add(topologyId: string, events: readonly ActivityEvent[]): void {
    getOrCreate(this.#pendingEvents, topologyId, () => []).push(...events);
    getOrCreate(this.#workers, topologyId, () => this.#processPending(topologyId));
  }

  isBusy(topologyId: string): boolean {
    return this.#workers.has(topologyId);
  }

  /** Resolves when no event waits any more. */
  async whenIdle(): Promise<void> {
    await Promise.all(this.#workers.values());
  }

  async #processPending(topologyId: string): Promise<void> {
    try {
      for (;;) {
        // What has arrived together is sorted together.
        await sleep(0);
        const events = this.#pendingEvents.get(topologyId);
        if (!events) return;
        this.#pendingEvents.delete(topologyId);
        const sources = { ...this.serverAccessOf(topologyId), readLog: this.#createLogReader() };
        const byNode = Map.groupBy(events, ({ logMatcher }) => logMatcher?.node);
        const timestampedEvents = await Promise.all(
          [...byNode].map(([id, nodeEvents]) => this.#applyLogTimes(id, nodeEvents, sources)),
        );
        const explainedEvents = await Promise.all(
          timestampedEvents
            .flat()
            .map(async ({ explain, ...event }) => (explain ? explain(event, sources) : event)),
        );
        const inOrder = explainedEvents.flat().sort((a, b) => a.at - b.at);
        this.onTimestamped(topologyId, inOrder);
      }
    } finally {
      this.#workers.delete(topologyId);
    }
  }

  /** The events of one batch share what has been read. */
  #createLogReader(): EventExplanationSources['readLog'] {
    const readsByNode = new Map<string, ReturnType<ReadLog>[]>();
    return async (nodeId, isComplete = () => true) => {
      const reads = getOrCreate(readsByNode, nodeId, () => [this.readLog(nodeId)]);
      for (let attempt = reads.length - 1; ; attempt++) {
        const log = await reads[attempt];
        const delayMs = RETRY_DELAYS_MS[attempt];
        if (!log || delayMs === undefined || isComplete(log)) return log;
        reads[attempt + 1] ??= sleep(delayMs).then(() => this.readLog(nodeId));
      }
    };
  }

  async #applyLogTimes(
    nodeId: string | undefined,
    events: readonly ActivityEvent[],
    { readLog }: EventExplanationSources,
  ): Promise<readonly ActivityEvent[]> {
    if (nodeId === undefined) return events;
    let lastLogTime = 0;
    const withTimesFrom = (log: readonly ServerLogEntry[]): ActivityEvent[] => {
      lastLogTime = this.#lastSentinelLogTime.get(nodeId) ?? 0;
      return events.map((event) => {
        const at = findLogTime(event, log, lastLogTime);
        if (at === undefined) return event;
        if (event.kind === 'sentinel') lastLogTime = at - CLOCK_DRIFT_TOLERANCE_MS;
        return { ...event, at, isTimeExact: true };
      });
    };
    const log = await readLog(nodeId, (lines) =>
      withTimesFrom(lines).every(({ isTimeExact }) => isTimeExact),
    );
    const timestampedEvents = withTimesFrom(log ?? []);
    if (lastLogTime > 0) this.#lastSentinelLogTime.set(nodeId, lastLogTime);
    return timestampedEvents;
  }
}

/** Polls for a value that is about to arrive, with the same delays as for a line of a log. */
export async function pollBriefly<T>(check: () => T | undefined): Promise<T | undefined> {
  for (const delayMs of RETRY_DELAYS_MS) {
    const result = check();
    if (result !== undefined) return result;
    await sleep(delayMs);
  }
  return check();
}

/** By how much our idea of a server's clock may change between two readings of its log. */
export const CLOCK_DRIFT_TOLERANCE_MS = 100;

/** A node's poll result is put together from several replies, so a line may be later than the time in the first. */
const LATE_LINE_TOLERANCE_MS = 1000;

function findLogTime(
  { logMatcher, at }: ActivityEvent,
  log: readonly ServerLogEntry[],
  notBefore: number,
): number | undefined {
  if (!logMatcher) return undefined;
  const { line, since } = logMatcher;
  return log.find(
    ({ at: time = 0, message }) =>
      time >= Math.max(since, notBefore) &&
      time <= at + LATE_LINE_TOLERANCE_MS &&
      (typeof line === 'string' ? message === line : line.test(message)),
  )?.at;
}
