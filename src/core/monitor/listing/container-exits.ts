import { type ContainerSummary, isContainerRunningOrPaused } from '../../docker/containers/container-row';
import type { EngineEvent } from '../../docker/events';

/** If the engine still lists a container as running this long after reporting its exit, the list is believed. ms */
const MAX_EXIT_EVENT_AGE_MS = 10_000;

interface ContainerExit {
  readonly exitCode: number | undefined;
  /** When the event arrived, ms. */
  readonly at: number;
}

/**
 * Containers whose exit the engine has reported but does not yet show in its list. Docker first sends the event, then
 * disconnects the container from its networks, and only then updates the list, without another event: 0.25 to 0.75 s
 * later (measured with 20.10 and six containers at once). A list requested right after the event would show the
 * container as running until the next event, however long that takes.
 */
export class ContainerExitTracker {
  readonly #exits = new Map<string, ContainerExit>();

  /** @param now ms, by the same clock as in {@link withExitsApplied} */
  onEngineEvent({ action, containerId, exitCode }: EngineEvent, now: number): void {
    if (action === 'die') this.#exits.set(containerId, { exitCode, at: now });
    else if (action === 'start' || action === 'destroy') this.#exits.delete(containerId);
  }

  /**
   * Returns the engine's list with known exits applied. Forgets exits that the list already shows.
   * @param requestedAt when the list was requested, ms: it does not cover later exits
   */
  withExitsApplied(rows: readonly ContainerSummary[], requestedAt: number): readonly ContainerSummary[] {
    if (this.#exits.size === 0) return rows;
    const runningIds = new Set(rows.filter(isContainerRunningOrPaused).map(({ facts }) => facts.id));
    for (const [id, { at }] of this.#exits) {
      const isListedAsExited = at < requestedAt && !runningIds.has(id);
      if (isListedAsExited || requestedAt - at > MAX_EXIT_EVENT_AGE_MS) this.#exits.delete(id);
    }
    return rows.map((row) => {
      const exit = this.#exits.get(row.facts.id);
      return exit ? { ...row, facts: { ...row.facts, state: 'exited', status: exitStatusText(exit) } } : row;
    });
  }

  /** Whether the list lags behind the events and should be read again. */
  get hasUnlistedExits(): boolean {
    return this.#exits.size > 0;
  }

  clear(): void {
    this.#exits.clear();
  }
}

/** Like the text in the engine's own list, but without the time since the exit. */
const exitStatusText = ({ exitCode }: ContainerExit): string =>
  `Exited${exitCode === undefined ? '' : ` (${exitCode})`}`;
