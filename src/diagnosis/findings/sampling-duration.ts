import { REPLICA_LAG_TOLERANCE_MS, sustainedLagBytes } from '../../core/model/health/replica-progress';
import { type Finding, rootCausesIn } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { lagBytes } from '../../core/model/topology';
import { replicasIn } from '../roles';
import { ALL_RULES } from './evaluate-rules';

/**
 * How long after the first sample a single diagnosis should keep sampling, given the latest one. 0 if there is nothing
 * that more samples could change.
 */
export function requiredSamplingDurationMs(
  firstSample: TopologySnapshot,
  latestSample: TopologySnapshot,
  findings: readonly Finding[],
): number {
  const samplingDurations = rootCausesIn(findings).map(
    ({ rule }) => ALL_RULES.find(({ id }) => id === rule)?.waitToClearMs ?? 0,
  );
  return Math.max(
    isCatchingUp(firstSample, latestSample) ? REPLICA_LAG_TOLERANCE_MS + 1000 : 0,
    ...samplingDurations,
  );
}

/** Whether a replica still lacks writes that its master had in the first sample, but not for long enough to report it. */
function isCatchingUp(firstSample: TopologySnapshot, latestSample: TopologySnapshot): boolean {
  const targetOffsets = new Map(
    replicasIn(firstSample).map(({ node, replication }) => [
      node.id,
      replication.offset + (lagBytes(node, firstSample) ?? 0),
    ]),
  );
  return replicasIn(latestSample).some(
    ({ node, replication }) =>
      replication.linkStatus === 'up' &&
      replication.offset < (targetOffsets.get(node.id) ?? 0) &&
      sustainedLagBytes(node, latestSample) === undefined,
  );
}
