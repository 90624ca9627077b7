import type { Spec } from '../spec';
import type { UnfinishedChange } from './unfinished-change';

/** A topology's spec after it was changed. It overrides the labels of the containers, which cannot change. */
export interface AppliedSpecRecord {
  readonly spec: Spec;
  /** The names of the nodes that the topology had when the record was written. */
  readonly nodes: readonly string[];
  readonly unfinished?: UnfinishedChange | undefined;
}

/**
 * The recorded spec, updated for the nodes that were added and removed since.
 * @param labelSpec the spec from the labels, with the current sizes
 */
export function specFromAppliedRecord(
  labelSpec: Spec,
  nodes: readonly string[],
  record: AppliedSpecRecord,
): Spec {
  const { spec } = record;
  if (spec.shape === labelSpec.shape && nodes.join() === record.nodes.join()) return spec;
  if (spec.shape === 'cluster' && labelSpec.shape === 'cluster')
    return { ...spec, masters: labelSpec.masters, replicasPerMaster: labelSpec.replicasPerMaster };
  if (spec.shape === 'cluster' || labelSpec.shape === 'cluster') return labelSpec;
  if (labelSpec.shape === 'replication')
    return spec.shape === 'replication' ? { ...spec, replicas: labelSpec.replicas } : labelSpec;
  const { maxmemoryMb: _replaced, ...labelFields } = labelSpec;
  const { shape, replicas, sentinels } = labelSpec;
  const { quorum } = spec.shape === 'sentinel' && spec.sentinels === sentinels ? spec : labelSpec;
  return { ...labelFields, ...spec, shape, replicas, sentinels, quorum };
}
