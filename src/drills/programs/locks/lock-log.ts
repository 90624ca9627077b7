import type { ForwardedCommand, ForwardedReply } from '../exchange';
import {
  actionOf,
  findCycle,
  isSameStep,
  type KeyAction,
  type KeyStep,
  type StepRun,
  shortReply,
} from './lock-cycle';
import { type KeyPlace, WatchedLock } from './watched-lock';

/** A key is forgotten once between this many and twice as many others have been used after it. */
const MAX_KEYS = 2000;
/** What is kept for each key. */
const MAX_RUNS = 100;
const MAX_ACTIONS = 8;

interface KeyHistory {
  readonly place: KeyPlace;
  readonly actions: KeyAction[];
  readonly runs: StepRun[];
}

/** Finds the locks in the traffic of all programs, since one may release what another waits for. */
export class LockLog {
  #recent = new Map<string, KeyHistory>();
  #older = new Map<string, KeyHistory>();
  readonly #watched = new Map<string, WatchedLock>();

  /** The keys that were used as locks before the last fault. */
  get watched(): WatchedLock[] {
    return [...this.#watched.values()];
  }

  /** Takes in a reply without an error, from a node that clients should use. */
  add(
    command: ForwardedCommand,
    answer: ForwardedReply,
    { node, database }: Omit<KeyPlace, 'key'>,
    program: object,
    recoveredAt: number,
  ): void {
    const { key } = command;
    const action = actionOf(command);
    if (action === undefined || key === undefined) return;
    const reply = shortReply(action, answer);
    if (!reply) return;
    const id = `${database} ${key}`;
    const place = { node, database, key };
    const step = { action, reply };
    this.#record(id, place, step, answer.at);
    const lock = this.#watched.get(id);
    if (!lock) return;
    lock.place = place;
    lock.add(step, program, answer.at, recoveredAt);
  }

  /** @param since when the previous fault was overcome. The long holds that it caused must not pass for usual ones */
  beginFault(at: number, since: number): void {
    this.#watched.clear();
    for (const [id, { place, actions, runs }] of new Map([...this.#older, ...this.#recent])) {
      const cycle = findCycle(
        actions,
        runs.filter(({ from }) => from >= since),
      );
      if (cycle) this.#watched.set(id, new WatchedLock(place, cycle, at));
    }
  }

  #record(id: string, place: KeyPlace, step: KeyStep, at: number): void {
    const { action, reply } = step;
    let history = this.#recent.get(id);
    if (!history) {
      const mayTake = action === 'create' || typeof action === 'number';
      history = this.#older.get(id) ?? (mayTake ? { place, actions: [], runs: [] } : undefined);
      if (!history) return;
      if (this.#recent.size >= MAX_KEYS) {
        this.#older = this.#recent;
        this.#recent = new Map();
      }
      this.#recent.set(id, history);
    }
    const { actions, runs } = history;
    if (actions.length < MAX_ACTIONS && !actions.includes(action)) actions.push(action);
    const last = runs.at(-1);
    if (last && isSameStep(last, step)) last.to = at;
    else if (runs.push({ action, reply, from: at, to: at }) > MAX_RUNS) runs.shift();
  }
}
