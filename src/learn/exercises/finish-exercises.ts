import { errorMessage } from '../../core/model/failure';
import { seriousIn } from '../../core/model/health/topology-health';
import type { Diagnoser } from '../../core/monitor/diagnoser';
import type { TopologySource } from '../../core/monitor/topology-source';
import { awaitsDiagnosis } from './goals/progress';

/** The pause between diagnoses while a finding keeps the last step open, ms. */
const PAUSE_MS = 2000;

/**
 * Ticks the last step of an exercise when a fresh diagnosis finds no problem.
 * @returns a function that stops this
 */
export function finishExercises({ store, log, now }: TopologySource, diagnostics: Diagnoser): () => void {
  const notBefore = new Map<string, number>();
  const stopped = new AbortController();
  const diagnose = async (id: string): Promise<void> => {
    notBefore.set(id, Number.POSITIVE_INFINITY);
    try {
      const result = await diagnostics.diagnose(id, stopped.signal);
      // The servers may have left the step's state meanwhile.
      const latest = store.get(id);
      if (result && seriousIn(result.findings).length === 0 && latest && awaitsDiagnosis(latest))
        store.finishExercise(id);
    } catch (error) {
      if (!stopped.signal.aborted) log.warn(`last step of an exercise: ${errorMessage(error)}`);
    } finally {
      notBefore.set(id, now() + PAUSE_MS);
    }
  };
  const unsubscribe = store.subscribe((change) => {
    const topology = change.kind === 'topology' ? store.get(change.id) : undefined;
    if (topology && awaitsDiagnosis(topology) && now() >= (notBefore.get(topology.id) ?? 0))
      void diagnose(topology.id);
  });
  return () => {
    unsubscribe();
    stopped.abort();
  };
}
