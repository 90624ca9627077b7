import type { ScriptRun } from '../../../core/model/observed/drill-report';
import type { OperationContext } from '../../../core/model/operation-context';
import { text } from '../../../core/model/text';
import type { BackgroundProgram } from '../../programs/child-program';

/** How long a script may run unless the user gives another limit, ms. */
export const USUAL_SCRIPT_MS = 300_000;

/** The user's own procedure, which a drill runs in place of a fault or during one. */
export interface Runbook {
  /** The name of its file. */
  readonly name: string;
  /** It is stopped after this time, ms. */
  readonly limitMs: number;
  /** Starts it with the variables of the topology. @throws Failure */
  start(): Promise<BackgroundProgram>;
}

/**
 * Runs a script until it exits, its time is up or the operation is canceled, and ends all processes that it has left. The
 * topology is unlocked meanwhile, because a runbook may call our own command line.
 * @param since when the drill's measurement began (performance.now())
 * @param keepUp waits for a moment, and keeps the drill's fault going
 * @throws Failure; what `keepUp` throws
 */
export function rehearse(
  { name, limitMs, start }: Runbook,
  since: number,
  { signal, step, withoutLock = (act) => act() }: OperationContext,
  keepUp: () => Promise<void>,
): Promise<ScriptRun> {
  step(text('Running {0}', name));
  return withoutLock(async (): Promise<ScriptRun> => {
    const begun = performance.now();
    const { exited, stop } = await start();
    const tookMs = (): number => Math.round(performance.now() - begun);
    try {
      while (!exited.aborted && !signal.aborted && tookMs() < limitMs) await keepUp();
      const run = { name, fromMs: Math.round(begun - since), tookMs: tookMs() };
      if (exited.aborted) return { ...run, ending: 'exited', exitCode: Number(exited.reason) };
      return { ...run, ending: signal.aborted ? 'canceled' : 'timedOut' };
    } finally {
      await stop();
    }
  });
}
