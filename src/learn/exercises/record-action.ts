import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { collectEvidence } from './exercise-evidence';
import { type Monitor, transcriptOf } from './transcript';

/**
 * Runs an action on containers, and records it for those that belong to an exercise.
 * @param verb Docker's name for it
 */
export async function recordingAction<T>(
  monitor: Monitor,
  verb: string,
  chosen: readonly { readonly node: NodeSnapshot; readonly topology: TopologySnapshot }[],
  act: () => Promise<T>,
): Promise<T> {
  const own = chosen.filter(({ topology }) => topology.exercise);
  const steps = new Map<string, number | undefined>();
  for (const id of new Set(own.map(({ topology }) => topology.id))) {
    steps.set(id, (await monitor.askAll(id))?.exercise?.done);
    await collectEvidence(monitor, id);
  }
  // Sentinels may have reacted by the time that a stop is confirmed.
  const begunAt = monitor.now();
  const result = await act();
  for (const { node, topology } of own) {
    const line = `docker ${verb} ${node.container?.name ?? node.name}`;
    const step = steps.get(topology.id);
    transcriptOf(monitor, topology.id).add(
      { by: 'action', step, node: '', line, state: 'done', reply: [] },
      begunAt,
    );
  }
  return result;
}
