import { STEPS } from '../../../core/model/exercise-steps';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import type { Shape } from '../../../core/model/spec';
import { observedRole, viewsOf } from '../../../core/model/topology';
import { slotsAreShared } from './cluster-goals';
import { isReached } from './progress';

/** What the report of each exercise shows, in this order. The ids are stored in transcripts. */
export const EVIDENCE = {
  replication: ['unlinked', 'linked', 'copied', 'refused'],
  sentinel: ['linked', 'config', 'quorum', 'log', 'promoted', 'rejoined', 'copiedAgain'],
  cluster: ['alone', 'clusterInfo', 'clusterNodes', 'slots', 'redirected', 'spread'],
} as const satisfies Record<Shape, readonly string[]>;

export type EvidenceId = (typeof EVIDENCE)[Shape][number];

/** The lines of INFO replication that say who replicates whom, and how far. */
export const REPLICATION_FIELDS =
  /^(role|connected_slaves|slave\d+|master_(host|port|link_status|repl_offset)|slave_read_only):/;

export const hasFailedOver = ({ nodes }: TopologySnapshot): boolean =>
  nodes.flatMap(viewsOf).some(({ configEpoch }) => configEpoch > 0);

/**
 * Whether the servers now show this. It does not wait for a tick, because pasted commands can run ahead of the steps.
 * @param collected what has been recorded so far
 */
export function isObservable(
  id: EvidenceId,
  topology: TopologySnapshot,
  collected: ReadonlySet<string>,
): boolean {
  const done = topology.exercise?.done ?? 0;
  const wasReplaced = collected.has('promoted') || done > STEPS.sentinel.indexOf('failover');
  switch (id) {
    case 'unlinked':
    case 'alone':
      return done === 0 && topology.nodes.every((node) => observedRole(node) === 'master');
    case 'linked':
    case 'refused':
      return isReached('replicas', topology) && !hasFailedOver(topology);
    case 'copied':
      return isReached('write', topology);
    case 'config':
      return isReached('timeouts', topology);
    case 'quorum':
      return isReached('monitor', topology);
    case 'log':
      return wasReplaced || isReached('failover', topology);
    case 'promoted':
      return isReached('failover', topology);
    case 'rejoined':
      return wasReplaced && isReached('rejoin', topology);
    case 'copiedAgain':
      return isReached('writeAgain', topology);
    case 'clusterNodes':
    case 'slots':
      return isReached('slots', topology);
    case 'clusterInfo':
    case 'redirected':
      return slotsAreShared(topology).length === 0;
    case 'spread':
      return isReached('spread', topology);
  }
}

/** Replies that were collected together have the same `batch`. */
export interface EvidenceMark {
  readonly id: string;
  readonly batch: string;
}

/** The replies of the latest collection; two windows may both have made one. */
export function evidenceIn<Entry extends { readonly evidence?: EvidenceMark }>(
  entries: readonly Entry[],
  id: EvidenceId,
): Entry[] {
  const all = entries.filter(({ evidence }) => evidence?.id === id);
  return all.filter(({ evidence }) => evidence?.batch === all.at(-1)?.evidence?.batch);
}
