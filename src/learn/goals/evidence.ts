import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Shape } from '../../core/model/spec';
import { observedRole, sentinelViewsOf } from '../../core/model/topology';
import { BUILT_IN_STEPS } from '../../core/stored/built-in-steps';
import { checkSlotsAreShared } from './cluster-goals';
import { isStepReached } from './progress';

/** The evidence that the report of each exercise shows, in this order. The ids are stored in transcripts. */
export const EVIDENCE_IDS_BY_SHAPE = {
  replication: ['unlinked', 'linked', 'copied', 'refused'],
  sentinel: ['linked', 'config', 'quorum', 'log', 'promoted', 'rejoined', 'copiedAgain'],
  cluster: ['alone', 'clusterInfo', 'clusterNodes', 'slots', 'redirected', 'spread'],
} as const satisfies Record<Shape, readonly string[]>;

export type EvidenceId = (typeof EVIDENCE_IDS_BY_SHAPE)[Shape][number];

/** The lines of INFO replication that say who replicates whom, and how far. */
export const REPLICATION_FIELDS =
  /^(role|connected_slaves|slave\d+|master_(host|port|link_status|repl_offset)|slave_read_only):/;

export const hasFailedOver = ({ nodes }: TopologySnapshot): boolean =>
  nodes.flatMap(sentinelViewsOf).some(({ configEpoch }) => configEpoch > 0);

/**
 * Whether the servers' state shows this evidence. It does not wait for a step to be ticked, because pasted commands can
 * run ahead of the steps.
 * @param collectedIds the evidence that has been recorded so far
 */
export function isEvidenceObservable(
  id: EvidenceId,
  topology: TopologySnapshot,
  collectedIds: ReadonlySet<string>,
): boolean {
  const done = topology.exercise?.done ?? 0;
  const wasReplaced = collectedIds.has('promoted') || done > BUILT_IN_STEPS.sentinel.indexOf('failover');
  switch (id) {
    case 'unlinked':
    case 'alone':
      return done === 0 && topology.nodes.every((node) => observedRole(node) === 'master');
    case 'linked':
    case 'refused':
      return isStepReached('replicas', topology) && !hasFailedOver(topology);
    case 'copied':
      return isStepReached('write', topology);
    case 'config':
      return isStepReached('timeouts', topology);
    case 'quorum':
      return isStepReached('monitor', topology);
    case 'log':
      return wasReplaced || isStepReached('failover', topology);
    case 'promoted':
      return isStepReached('failover', topology);
    case 'rejoined':
      return wasReplaced && isStepReached('rejoin', topology);
    case 'copiedAgain':
      return isStepReached('writeAgain', topology);
    case 'clusterNodes':
    case 'slots':
      return isStepReached('slots', topology);
    case 'clusterInfo':
    case 'redirected':
      return checkSlotsAreShared(topology).length === 0;
    case 'spread':
      return isStepReached('spread', topology);
  }
}

/** Replies that were collected together have the same `batch`. */
export interface EvidenceMark {
  readonly id: string;
  readonly batch: string;
}

/** The replies of the latest collection; two windows may both have made one. */
export function latestEvidenceEntries<Entry extends { readonly evidence?: EvidenceMark }>(
  entries: readonly Entry[],
  id: EvidenceId,
): Entry[] {
  const matching = entries.filter(({ evidence }) => evidence?.id === id);
  return matching.filter(({ evidence }) => evidence?.batch === matching.at(-1)?.evidence?.batch);
}
