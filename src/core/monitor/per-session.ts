import type { Ending, EngineSession, EngineSessions } from './engine-sessions';

/** Keeps one object per engine, created and disposed along with the engine's session. */
export class PerSession<T extends Ending> implements Ending {
  readonly #things = new Map<EngineSession, T>();
  readonly #ending: Ending;

  constructor(sessions: EngineSessions, make: (session: EngineSession) => T) {
    this.#ending = sessions.each((session) => {
      const thing = make(session);
      this.#things.set(session, thing);
      return {
        dispose: () => {
          this.#things.delete(session);
          thing.dispose();
        },
      };
    });
  }

  /** The object for an engine, or undefined if the engine has been removed. */
  of(session: EngineSession): T | undefined {
    return this.#things.get(session);
  }

  get all(): readonly T[] {
    return [...this.#things.values()];
  }

  dispose(): void {
    this.#ending.dispose();
  }
}
