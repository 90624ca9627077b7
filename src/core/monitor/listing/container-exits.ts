import { type ContainerRow, isRowUp } from '../../docker/containers/container-row';
import type { EngineEvent } from '../../docker/events';

/** If the engine still lists a container as running this long after reporting its exit, the list is believed. ms */
const BELIEVED_MS = 10_000;

interface Death {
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
export class ContainerExits {
  readonly #deaths = new Map<string, Death>();

  /** @param now ms, by the same clock as in {@link correct} */
  hear({ action, containerId, exitCode }: EngineEvent, now: number): void {
    if (action === 'die') this.#deaths.set(containerId, { exitCode, at: now });
    else if (action === 'start' || action === 'destroy') this.#deaths.delete(containerId);
  }

  /**
   * Returns the engine's list with known exits applied. Forgets exits that the list already shows.
   * @param askedAt when the list was requested, ms: it does not cover later exits
   */
  correct(rows: readonly ContainerRow[], askedAt: number): readonly ContainerRow[] {
    if (this.#deaths.size === 0) return rows;
    const lively = new Set(rows.filter(isRowUp).map(({ facts }) => facts.id));
    for (const [id, { at }] of this.#deaths) {
      const shown = at < askedAt && !lively.has(id);
      if (shown || askedAt - at > BELIEVED_MS) this.#deaths.delete(id);
    }
    return rows.map((row) => {
      const death = this.#deaths.get(row.facts.id);
      return death ? { ...row, facts: { ...row.facts, state: 'exited', status: statusOf(death) } } : row;
    });
  }

  /** Whether the list lags behind the events and should be read again. */
  get pending(): boolean {
    return this.#deaths.size > 0;
  }

  clear(): void {
    this.#deaths.clear();
  }
}

/** Like the text in the engine's own list, but without the time since the exit. */
const statusOf = ({ exitCode }: Death): string => `Exited${exitCode === undefined ? '' : ` (${exitCode})`}`;
