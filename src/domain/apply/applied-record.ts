import type { Spec } from '../spec';

/** What the servers cannot tell about a change that was begun, and what the next one needs to finish it. */
export interface UnfinishedChange {
  /** The fields that are being changed. */
  readonly fields: readonly string[];
  /** Directives that may be set on only some nodes, or not be saved yet. */
  readonly directives: readonly string[];
  /** Whether a rolling restart was begun, which may have left a node stopped. */
  readonly restarting: boolean;
  /** The image that some nodes may have already. */
  readonly image?: string | undefined;
  /** The nodes that are being removed, by their volumes, which are the last thing to go. */
  readonly leaving: readonly string[];
  /** Whether slots remain to be distributed. */
  readonly rebalance: boolean;
}

/** A topology's spec after it was changed. It overrides the labels of the containers, which cannot change. */
export interface AppliedRecord {
  readonly spec: Spec;
  /** The names of the nodes that it had then. */
  readonly nodes: readonly string[];
  readonly unfinished?: UnfinishedChange | undefined;
}

/**
 * The recorded spec, with what additions and removals have changed since.
 * @param counted the spec from the labels, with the current sizes
 */
export function recordedSpec(counted: Spec, nodes: readonly string[], record: AppliedRecord): Spec {
  const { spec } = record;
  if (spec.shape === counted.shape && nodes.join() === record.nodes.join()) return spec;
  if (spec.shape === 'cluster' && counted.shape === 'cluster')
    return { ...spec, masters: counted.masters, replicasPerMaster: counted.replicasPerMaster };
  if (spec.shape === 'cluster' || counted.shape === 'cluster') return counted;
  if (counted.shape === 'replication')
    return spec.shape === 'replication' ? { ...spec, replicas: counted.replicas } : counted;
  const { maxmemoryMb: _replaced, ...labeled } = counted;
  const { shape, replicas, sentinels } = counted;
  const { quorum } = spec.shape === 'sentinel' && spec.sentinels === sentinels ? spec : counted;
  return { ...labeled, ...spec, shape, replicas, sentinels, quorum };
}
