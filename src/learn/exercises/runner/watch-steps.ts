import type { Application } from '../../../core/application';
import { currentStep, openStep } from '../../../core/model/exercise-steps';
import { errorMessage } from '../../../core/model/failure';
import type { Text } from '../../../core/model/text';
import { lookAtStep } from './runner';
import { awaitedOf } from './step-state';

/** Why the checks of a step fail. */
export interface Missing {
  readonly step: number;
  readonly what: Text;
}

/** A look queries the nodes, which would call for the next one. ms */
const PAUSE_MS = 500;

/**
 * Checks the open step whenever the nodes have answered, and so only while somebody looks at the topology.
 * @returns a function that stops this
 */
export function watchSteps(
  app: Application,
  topologyId: string,
  onMissing: (missing: Missing | undefined) => void,
): () => void {
  const { store, log } = app.monitor;
  const stopped = new AbortController();
  let notBefore = 0;
  const look = async (step: number): Promise<void> => {
    notBefore = Number.POSITIVE_INFINITY;
    try {
      const what = await lookAtStep(app, topologyId, stopped.signal);
      onMissing(what && { step, what });
    } catch (error) {
      if (!stopped.signal.aborted) log.warn(`checking a step of an exercise: ${errorMessage(error)}`);
    } finally {
      notBefore = performance.now() + PAUSE_MS;
    }
  };
  const unsubscribe = store.subscribe(() => {
    const topology = store.get(topologyId);
    const step = topology && openStep(topology);
    if (!topology?.exercise || step === undefined || currentStep(topology)) return;
    if (awaitedOf(topology.exercise) === 'checks' && performance.now() >= notBefore) void look(step);
  });
  return () => {
    unsubscribe();
    stopped.abort();
  };
}
