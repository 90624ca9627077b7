import type { Spec } from '../spec';
import type { UnfinishedChange } from './unfinished-change';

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
