import {
  describeClusterConsequence,
  describeClusterFixes,
  taggedKeys,
} from '../../drills/cluster-check/advice';
import { clusterCheckSummary } from '../../drills/cluster-check/cluster-check-report';
import { type ClusterCheck, clusterCheckVerdict, clusterFindingId } from '../../drills/cluster-check/finding';
import { renderForCli } from '../core/output';
import type { ClusterCheckResult } from '../library-types';

export const CLUSTER_CHECK_TITLE = 'Cluster readiness';

/** A check as the library returns it and `--json` prints it. */
export function plainClusterCheck(check: ClusterCheck): Omit<ClusterCheckResult, 'report'> {
  const verdict = clusterCheckVerdict(check);
  return {
    // The published type has no 'incomplete', and adding it could break callers. The summary says what is missing.
    verdict: verdict === 'incomplete' ? 'depends' : verdict,
    summary: renderForCli(clusterCheckSummary(check)),
    commands: check.commands,
    findings: check.findings.map((finding) => {
      const { outcome, rule, command, patterns, count, programs, example, hashTag, accepted } = finding;
      return {
        id: clusterFindingId(finding),
        outcome,
        rule,
        command,
        patterns,
        count,
        programs,
        example,
        accepted,
        what: renderForCli(describeClusterConsequence(finding)),
        fix: describeClusterFixes(finding).map(renderForCli).join(' '),
        hashTag: hashTag && { ...hashTag, keys: taggedKeys(finding) },
      };
    }),
    unusedAccepted: check.unused,
    unrecordedNodes: check.unrecorded,
  };
}
