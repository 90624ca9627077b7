import type { Application } from '../../core/application';
import { findingToFailedCheck, type ReadinessCheck } from '../../core/model/checks';
import { assertFindingsShown } from '../../core/model/conditions';
import type { OperationContext } from '../../core/model/operation-context';
import type { FailoverCondition } from '../../core/model/rules/examination';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { isRestoring, restoreLockoutMessage } from '../../topologies/lockout/admit-clients';
import { verifyTopology } from '../../topologies/verify/verify-topology';
import { diagnoseTopology } from './diagnose';

export interface TopologyVerification {
  readonly checks: readonly ReadinessCheck[];
  readonly failoverConditions: readonly FailoverCondition[];
}

/**
 * Checks that a topology works and could fail over, and records the result in its activity.
 * @param allowWrites whether test keys may be written
 * @throws Failure, Cancelled
 */
export async function verifyAndDiagnose(
  app: Application,
  topology: TopologySnapshot,
  allowWrites: boolean,
  operation: OperationContext,
): Promise<TopologyVerification> {
  assertFindingsShown(topology);
  const isLockedOut = await isRestoring(app.monitor, topology.id);
  const readinessChecks = await verifyTopology(
    { monitor: app.monitor, operation },
    topology.id,
    allowWrites && !isLockedOut,
  );
  if (isLockedOut)
    readinessChecks.push({ what: restoreLockoutMessage(topology.name), outcome: 'failed', evidence: [] });
  const restore = app.monitor.store.get(topology.id)?.unfinishedRestore;
  if (restore && !restore.isDataWhole && !isLockedOut) {
    const what = text('The restore or import of "{0}" has not finished', restore.source);
    readinessChecks.push({ what, outcome: 'failed', evidence: [] });
  }
  const { failoverConditions: conditions = [], findings = [] } =
    topology.shape === 'replication'
      ? {}
      : await app.monitor
          .queryNodes(topology.id)
          .then(() => diagnoseTopology(app, topology.id, operation.signal));
  // Something that the user chose to do without, such as replicas, has no finding and fails no check.
  const violations = findings.filter(
    ({ id, rule }) =>
      rule === 'stranded-keys' || conditions.some((condition) => condition.findingIds.includes(id)),
  );
  const checks = [...readinessChecks, ...violations.map(findingToFailedCheck)];
  const failedChecks = checks.filter((check) => check.outcome === 'failed');
  const severity = failedChecks.length === 0 ? 'good' : 'error';
  const result = summarizeChecks(checks, failedChecks);
  const what = allowWrites ? result : text('{0}. {1}', result, text('Writes were not checked.'));
  app.activity.addEvent(topology.id, { severity, what, nodes: [] });
  return { checks, failoverConditions: conditions };
}

function summarizeChecks(checks: readonly ReadinessCheck[], failedChecks: readonly ReadinessCheck[]): Text {
  const failedList = joinTexts(
    failedChecks.map((check) => check.what),
    ', ',
  );
  return failedList
    ? text('Verified: {0} of {1} checks failed: {2}', failedChecks.length, checks.length, failedList)
    : text('Verified: all {0} checks passed', checks.length);
}
