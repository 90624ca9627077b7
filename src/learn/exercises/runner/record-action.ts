import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type TranscriptAccess, transcriptOf } from '../../console/transcript';
import { recordEvidenceForExerciseReport } from './exercise-evidence';

/**
 * Collects the evidence that an action on containers could destroy, for those that belong to an exercise.
 * @param verb Docker's name for the action
 * @returns a function that adds the action to the transcripts, once it has succeeded
 */
export async function prepareToRecordNodeAction(
  monitor: TranscriptAccess,
  verb: string,
  targets: readonly { readonly node: NodeSnapshot; readonly topology: TopologySnapshot }[],
): Promise<() => void> {
  const exerciseTargets = targets.filter(({ topology }) => topology.exercise);
  const stepByTopology = new Map<string, number | undefined>();
  for (const id of new Set(exerciseTargets.map(({ topology }) => topology.id))) {
    stepByTopology.set(id, (await monitor.queryNodes(id))?.exercise?.done);
    await recordEvidenceForExerciseReport(monitor, id);
  }
  // Sentinels may have reacted by the time that a stop is confirmed.
  const startedAt = monitor.now();
  return () => {
    for (const { node, topology } of exerciseTargets) {
      const line = `docker ${verb} ${node.container?.name ?? node.name}`;
      const step = stepByTopology.get(topology.id);
      transcriptOf(monitor, topology.id).add(
        { by: 'action', step, node: '', line, state: 'done', reply: [] },
        startedAt,
      );
    }
  };
}
