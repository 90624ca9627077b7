import { consequenceOf, fixesOf, taggedKeys } from '../../drills/cluster-check/advice';
import { checkSummary } from '../../drills/cluster-check/cluster-check-report';
import { type ClusterCheck, findingId, verdictOf } from '../../drills/cluster-check/finding';
import { say } from '../core/output';
import type { ClusterCheckResult } from '../library-types';

export const CHECK_TITLE = 'Cluster readiness';

/** A check as the library returns it and `--json` prints it. */
export function plainClusterCheck(check: ClusterCheck): Omit<ClusterCheckResult, 'report'> {
  const verdict = verdictOf(check);
  return {
    // The published type has no 'incomplete', and adding it could break callers. The summary says what is missing.
    verdict: verdict === 'incomplete' ? 'depends' : verdict,
    summary: say(checkSummary(check)),
    commands: check.commands,
    findings: check.findings.map((finding) => {
      const { outcome, rule, command, patterns, count, programs, example, hashTag, accepted } = finding;
      return {
        id: findingId(finding),
        outcome,
        rule,
        command,
        patterns,
        count,
        programs,
        example,
        accepted,
        what: say(consequenceOf(finding)),
        fix: fixesOf(finding).map(say).join(' '),
        hashTag: hashTag && { ...hashTag, keys: taggedKeys(finding) },
      };
    }),
    unusedAccepted: check.unused,
    unrecordedNodes: check.unrecorded,
  };
}
