import { randomUUID } from 'node:crypto';
import { builtInSteps } from '../../core/model/exercise-steps';
import { errorMessage } from '../../core/model/failure';
import { getOrCreate } from '../../core/model/util/cache';
import { deepEqual } from '../../core/model/util/deep-equal';
import { Probes } from './exercise-probes';
import { EVIDENCE, type EvidenceId, evidenceIn, hasFailedOver, isObservable } from './goals/evidence';
import { layoutOf } from './goals/layout';
import { type Monitor, type Transcript, transcriptOf } from './transcript';

interface Collection {
  /** Spares most commands a reading of the stored transcript. */
  readonly collected: Set<string>;
  turn: Promise<void>;
}

const collections = new WeakMap<Transcript, Collection>();

/**
 * Records what the servers of an exercise now show and its report still lacks. Await it before anything that may end that
 * state. What fails is logged, and tried again next time.
 */
export async function collectEvidence(monitor: Monitor, topologyId: string): Promise<void> {
  const progress = monitor.store.get(topologyId)?.exercise;
  if (!progress || builtInSteps(progress).length === 0) return;
  const own = getOrCreate(collections, transcriptOf(monitor, topologyId), () => ({
    collected: new Set<string>(),
    turn: Promise.resolve(),
  }));
  own.turn = own.turn.then(async () => {
    const shape = monitor.store.get(topologyId)?.exercise?.shape;
    for (const id of shape ? EVIDENCE[shape] : [])
      await record(monitor, topologyId, id, own.collected).catch((error: unknown) =>
        monitor.log.warn(`evidence of an exercise (${id}): ${errorMessage(error)}`),
      );
  });
  await own.turn;
}

async function record(
  monitor: Monitor,
  topologyId: string,
  id: EvidenceId,
  collected: Set<string>,
): Promise<void> {
  const topology = monitor.store.get(topologyId);
  if (!topology?.exercise || !isObservable(id, topology, collected)) return;
  // Learners go on changing settings, and the report needs those under which the master failed.
  const mayChange = id === 'config' && !hasFailedOver(topology);
  if (collected.has(id) && !mayChange) return;
  const transcript = transcriptOf(monitor, topologyId);
  const entries = await transcript.ofExercise();
  for (const { evidence } of entries) if (evidence) collected.add(evidence.id);
  if (collected.has(id) && !mayChange) return;
  const seen = await new Probes(monitor, topology, entries).observe(id);
  if (deepEqual(seen[0]?.reply, evidenceIn(entries, id)[0]?.reply)) return;
  const evidence = { id, batch: randomUUID().slice(0, 8) };
  const step = topology.exercise.done;
  for (const [i, one] of seen.entries())
    transcript.add({
      ...one,
      by: 'check',
      step,
      state: 'done',
      evidence,
      ...(i === 0 && { layout: layoutOf(topology) }),
    });
  collected.add(id);
}
