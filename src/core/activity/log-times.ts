import { setTimeout as sleep } from 'node:timers/promises';
import type { LogEntry } from '../model/observed/evidence';
import { getOrCreate } from '../model/util/collections';
import type { TimelineEvent, Witness } from './timeline-event';

/** The pauses before a log is read again: an engine stores a line a moment after the server has written it. ms */
const RETRIES_MS = [100, 400] as const;

/** Reads the end of a node's log, with times on our clock. Undefined if it has none that we can read. Never rejects. */
type ReadLog = (nodeId: string) => Promise<readonly LogEntry[] | undefined>;

/**
 * Gives events the times at which their servers logged them. Messages and answers carry no such time, and arrive late and
 * in any order on a busy machine. Events wait here until their logs have been read, and they have been explained.
 */
export class LogTimes {
  readonly #waiting = new Map<string, TimelineEvent[]>();
  readonly #running = new Map<string, Promise<void>>();
  /** When each sentinel logged the last of its messages, which arrive in the order of its log. */
  readonly #heardUntil = new Map<string, number>();

  /** @param onDated gets events in the order in which they happened */
  constructor(
    private readonly read: ReadLog,
    private readonly onDated: (topologyId: string, events: readonly TimelineEvent[]) => void,
    private readonly servers: (topologyId: string) => Omit<Witness, 'logOf'>,
  ) {}

  add(topologyId: string, events: readonly TimelineEvent[]): void {
    getOrCreate(this.#waiting, topologyId, () => []).push(...events);
    getOrCreate(this.#running, topologyId, () => this.#run(topologyId));
  }

  isBusy(topologyId: string): boolean {
    return this.#running.has(topologyId);
  }

  /** Resolves when no event waits any more. */
  async idle(): Promise<void> {
    await Promise.all(this.#running.values());
  }

  async #run(topologyId: string): Promise<void> {
    try {
      for (;;) {
        // What has arrived together is sorted together.
        await sleep(0);
        const events = this.#waiting.get(topologyId);
        if (!events) return;
        this.#waiting.delete(topologyId);
        const witness = { ...this.servers(topologyId), logOf: this.#reader() };
        const byNode = Map.groupBy(events, ({ logged }) => logged?.node);
        const dated = await Promise.all([...byNode].map(([id, own]) => this.#date(id, own, witness)));
        const explained = await Promise.all(
          dated.flat().map(async ({ explain, ...event }) => (explain ? explain(event, witness) : event)),
        );
        const inOrder = explained.flat().sort((a, b) => a.at - b.at);
        this.onDated(topologyId, inOrder);
      }
    } finally {
      this.#running.delete(topologyId);
    }
  }

  /** The events of one batch share what has been read. */
  #reader(): Witness['logOf'] {
    const readings = new Map<string, ReturnType<ReadLog>[]>();
    return async (nodeId, isComplete = () => true) => {
      const read = getOrCreate(readings, nodeId, () => [this.read(nodeId)]);
      for (let attempt = read.length - 1; ; attempt++) {
        const log = await read[attempt];
        const pause = RETRIES_MS[attempt];
        if (!log || pause === undefined || isComplete(log)) return log;
        read[attempt + 1] ??= sleep(pause).then(() => this.read(nodeId));
      }
    };
  }

  async #date(
    nodeId: string | undefined,
    events: readonly TimelineEvent[],
    { logOf }: Witness,
  ): Promise<readonly TimelineEvent[]> {
    if (nodeId === undefined) return events;
    let heardUntil = 0;
    const datedBy = (log: readonly LogEntry[]): TimelineEvent[] => {
      heardUntil = this.#heardUntil.get(nodeId) ?? 0;
      return events.map((event) => {
        const at = loggedAt(event, log, heardUntil);
        if (at === undefined) return event;
        if (event.kind === 'sentinel') heardUntil = at - DRIFT_MS;
        return { ...event, at, isExact: true };
      });
    };
    const log = await logOf(nodeId, (lines) => datedBy(lines).every(({ isExact }) => isExact));
    const dated = datedBy(log ?? []);
    if (heardUntil > 0) this.#heardUntil.set(nodeId, heardUntil);
    return dated;
  }
}

/** Looks for something that is about to arrive, as long as for a line of a log. */
export async function soon<T>(look: () => T | undefined): Promise<T | undefined> {
  for (const pause of RETRIES_MS) {
    const found = look();
    if (found !== undefined) return found;
    await sleep(pause);
  }
  return look();
}

/** By how much our idea of a server's clock may change between two readings of its log, ms. */
export const DRIFT_MS = 100;

/** A node's answer is put together from several replies, so a line may be later than the time in the first. ms */
const LATER_MS = 1000;

function loggedAt({ logged, at }: TimelineEvent, log: readonly LogEntry[], from: number): number | undefined {
  if (!logged) return undefined;
  const { line, since } = logged;
  return log.find(
    ({ at: time = 0, message }) =>
      time >= Math.max(since, from) &&
      time <= at + LATER_MS &&
      (typeof line === 'string' ? message === line : line.test(message)),
  )?.at;
}
