import type { Application } from '../../../core/application';
import { catchFailure, describeWithCause, requireTopologyExists } from '../../../core/model/failure';
import { seriousFindings } from '../../../core/model/health/topology-health';
import { hidesFindings } from '../../../core/model/manual-mode';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { observedRole } from '../../../core/model/topology';
import type { ExerciseCheck } from '../../../core/stored/exercise-plan';
import type { RecordedReply } from '../../../core/stored/exercise-progress';
import { timeLimits } from '../../../core/time-limits';
import { planTextWithNodeNames } from '../plan-of';
import { ExerciseConnections, truncateRecordedReply } from './clients';
import { compareReplyToExpectation, sendExerciseCommand } from './commands';
import { requireSelectedNodes } from './plan-nodes';

export interface ExerciseCheckResult {
  /** Why the first check that fails does so; undefined if all pass. */
  readonly failureReason?: Text | undefined;
  readonly recordedReplies: readonly RecordedReply[];
}

/**
 * Queries the servers, and changes nothing on them. A check whose server cannot be queried does not pass.
 * @throws Cancelled
 */
export async function runExerciseChecks(
  app: Application,
  topology: TopologySnapshot,
  checks: readonly ExerciseCheck[],
  signal: AbortSignal,
): Promise<ExerciseCheckResult> {
  using connections = new ExerciseConnections(app.monitor, timeLimits.reply, signal);
  const recordedReplies: RecordedReply[] = [];
  for (const check of checks) {
    const pendingVerdict =
      'finding' in check
        ? checkFinding(app, topology, check, signal)
        : checkReplies(connections, topology, check);
    const result = await pendingVerdict.catch(catchFailure(describeWithCause));
    if (!Array.isArray(result))
      return {
        failureReason: check.missing
          ? planTextWithNodeNames(requireTopologyExists(topology.exercise), check.missing)
          : result,
        recordedReplies,
      };
    recordedReplies.push(...result.map(truncateRecordedReply));
  }
  return { recordedReplies };
}

/** The replies that show that a check passes, or else why it does not. */
type CheckVerdict = RecordedReply[] | Text;

async function checkReplies(
  connections: ExerciseConnections,
  topology: TopologySnapshot,
  check: Exclude<ExerciseCheck, { finding: string }>,
): Promise<CheckVerdict> {
  const { on } = check;
  const expectation =
    'role' in check
      ? { field: 'role', is: check.role === 'replica' ? 'slave' : 'master' }
      : { ...check, ...('info' in check && { field: check.info }) };
  const line = 'reply' in check ? check.reply : 'INFO everything';
  const replies: RecordedReply[] = [];
  for (const node of requireSelectedNodes(on, topology)) {
    const response = await sendExerciseCommand(
      { connections, topology, nodeSelector: on, isForCheck: true },
      node,
      line,
    );
    const comparison = compareReplyToExpectation(response, expectation, topology);
    if (comparison.mismatchMessage) return comparison.mismatchMessage;
    replies.push('reply' in check ? comparison.seen : { ...comparison.seen, line: 'INFO' });
  }
  return replies;
}

async function checkFinding(
  { diagnostics }: Application,
  topology: TopologySnapshot,
  { finding, present }: Extract<ExerciseCheck, { finding: string }>,
  signal: AbortSignal,
): Promise<CheckVerdict> {
  const { findings, uncheckedInputs = [] } = requireTopologyExists(
    await diagnostics.diagnose(topology.id, signal, { evenIfHidden: true }),
  );
  const [match] =
    finding === 'any' ? seriousFindings(findings) : findings.filter(({ rule }) => rule === finding);
  if (present && match) return [{ node: '', line: '', reply: [], what: match.what }];
  if (present) return text('The finding “{0}” has not appeared.', finding);
  if (match) return hidesFindings(topology) ? text('The topology still has a problem.') : match.what;
  // Most rules are not applied to stopped servers, or across a partition.
  const isUnchecked =
    topology.partition !== undefined ||
    !topology.nodes.some(observedRole) ||
    uncheckedInputs.some(({ rules }) => rules.some((rule) => rule === finding));
  return isUnchecked ? text('This cannot be checked unless the nodes respond and reach each other.') : [];
}
