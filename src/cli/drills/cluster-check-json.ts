import {
  describeClusterConsequence,
  describeClusterFixes,
  exampleKeysWithHashTag,
} from '../../drills/cluster-check/advice';
import { clusterCheckSummary } from '../../drills/cluster-check/cluster-check-report';
import {
  clusterCheckVerdict,
  clusterFindingId,
  type RecordedClusterCheck,
} from '../../drills/cluster-check/finding';
import { renderForCli } from '../core/output';
import type { ClusterCheckResult } from '../library-types';

export const CLUSTER_CHECK_TITLE = 'Cluster readiness';

/** A check as the library returns it and `--json` prints it. */
export function toPublicClusterCheck(check: RecordedClusterCheck): Omit<ClusterCheckResult, 'report'> {
  const verdict = clusterCheckVerdict(check);
  return {
    // The published type has no 'incomplete', and adding it could break callers. The summary says what is missing.
    verdict: verdict === 'incomplete' ? 'depends' : verdict,
    summary: renderForCli(clusterCheckSummary(check)),
    commands: check.commandCount,
    findings: check.findings.map((finding) => {
      const {
        outcome,
        rule,
        command,
        keyPatterns: patterns,
        count,
        programs,
        exampleKeys: example,
        hashTag,
        isAccepted: accepted,
      } = finding;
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
        hashTag: hashTag && { ...hashTag, keys: exampleKeysWithHashTag(finding) },
      };
    }),
    unusedAccepted: check.unusedAcceptedEntries,
    unrecordedNodes: check.unrecordedNodes,
  };
}
