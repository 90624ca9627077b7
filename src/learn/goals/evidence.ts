import type { TopologySnapshot } from '../../core/model/snapshot';
import type { TopologyShape } from '../../core/model/spec';
import { observedRole, sentinelViewsOf } from '../../core/model/topology';
import { BUILT_IN_EXERCISE_STEPS } from '../../core/stored/built-in-steps';
import { checkSlotsAreDistributed } from './cluster-goals';
import { isStepGoalMet } from './progress';

/** The evidence that the report of each exercise shows, in this order. The ids are stored in transcripts. */
export const EVIDENCE_IDS_BY_SHAPE = {
  replication: ['unlinked', 'linked', 'copied', 'refused'],
  sentinel: ['linked', 'config', 'quorum', 'log', 'promoted', 'rejoined', 'copiedAgain'],
  cluster: ['alone', 'clusterInfo', 'clusterNodes', 'slots', 'redirected', 'spread'],
} as const satisfies Record<TopologyShape, readonly string[]>;

export type ExerciseEvidenceId = (typeof EVIDENCE_IDS_BY_SHAPE)[TopologyShape][number];

/** The lines of INFO replication that say who replicates whom, and how far. */
export const INFO_REPLICATION_LINE_PATTERN =
  /^(role|connected_slaves|slave\d+|master_(host|port|link_status|repl_offset)|slave_read_only):/;

export const haveSentinelsFailedOver = ({ nodes }: TopologySnapshot): boolean =>
  nodes.flatMap(sentinelViewsOf).some(({ configEpoch }) => configEpoch > 0);

/**
 * Whether the servers' state shows this evidence. It does not wait for a step to be ticked, because pasted commands can
 * run ahead of the steps.
 * @param collectedIds the evidence that has been recorded so far
 */
export function isEvidenceObservable(
  id: ExerciseEvidenceId,
  topology: TopologySnapshot,
  collectedIds: ReadonlySet<string>,
): boolean {
  const completedSteps = topology.exercise?.done ?? 0;
  const wasMasterReplaced =
    collectedIds.has('promoted') || completedSteps > BUILT_IN_EXERCISE_STEPS.sentinel.indexOf('failover');
  switch (id) {
    case 'unlinked':
    case 'alone':
      return completedSteps === 0 && topology.nodes.every((node) => observedRole(node) === 'master');
    case 'linked':
    case 'refused':
      return isStepGoalMet('replicas', topology) && !haveSentinelsFailedOver(topology);
    case 'copied':
      return isStepGoalMet('write', topology);
    case 'config':
      return isStepGoalMet('timeouts', topology);
    case 'quorum':
      return isStepGoalMet('monitor', topology);
    case 'log':
      return wasMasterReplaced || isStepGoalMet('failover', topology);
    case 'promoted':
      return isStepGoalMet('failover', topology);
    case 'rejoined':
      return wasMasterReplaced && isStepGoalMet('rejoin', topology);
    case 'copiedAgain':
      return isStepGoalMet('writeAgain', topology);
    case 'clusterNodes':
    case 'slots':
      return isStepGoalMet('slots', topology);
    case 'clusterInfo':
    case 'redirected':
      return checkSlotsAreDistributed(topology).length === 0;
    case 'spread':
      return isStepGoalMet('spread', topology);
  }
}

/** Replies that were collected together have the same `batch`. */
export interface EvidenceTag {
  readonly id: string;
  readonly batch: string;
}

/** The replies of the latest collection; two windows may both have made one. */
export function latestEvidenceEntries<Entry extends { readonly evidence?: EvidenceTag }>(
  entries: readonly Entry[],
  id: ExerciseEvidenceId,
): Entry[] {
  const matching = entries.filter(({ evidence }) => evidence?.id === id);
  return matching.filter(({ evidence }) => evidence?.batch === matching.at(-1)?.evidence?.batch);
}
