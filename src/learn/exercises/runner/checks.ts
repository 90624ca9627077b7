import type { Application } from '../../../core/application';
import type { ExerciseCheck } from '../../../core/model/exercise-plan';
import type { Seen } from '../../../core/model/exercise-progress';
import { hidesFindings } from '../../../core/model/exercise-steps';
import { existing, onFailure, withCause } from '../../../core/model/failure';
import { seriousIn } from '../../../core/model/health/topology-health';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { observedRole } from '../../../core/model/topology';
import { timeLimits } from '../../../core/time-limits';
import { wordsIn } from '../plan-of';
import { Clients, compare, excerpt, sendLine } from './commands';
import { nodesFor } from './plan-nodes';

export interface Checked {
  /** Why the first check that fails does so; undefined if all pass. */
  readonly missing?: Text | undefined;
  readonly seen: readonly Seen[];
}

/** Asks the servers, and changes nothing on them. What cannot be asked does not pass. @throws Cancelled */
export async function runChecks(
  app: Application,
  topology: TopologySnapshot,
  checks: readonly ExerciseCheck[],
  signal: AbortSignal,
): Promise<Checked> {
  using clients = new Clients(app.monitor, timeLimits.reply, signal);
  const seen: Seen[] = [];
  for (const check of checks) {
    const asked =
      'finding' in check
        ? checkFinding(app, topology, check, signal)
        : checkReplies(clients, topology, check);
    const result = await asked.catch(onFailure(withCause));
    if (!Array.isArray(result))
      return {
        missing: check.missing ? wordsIn(existing(topology.exercise), check.missing) : result,
        seen,
      };
    seen.push(...result.map(excerpt));
  }
  return { seen };
}

/** What shows that a check passes, or else why it does not. */
type Verdict = Seen[] | Text;

async function checkReplies(
  clients: Clients,
  topology: TopologySnapshot,
  check: Exclude<ExerciseCheck, { finding: string }>,
): Promise<Verdict> {
  const { on } = check;
  const expected =
    'role' in check
      ? { field: 'role', is: check.role === 'replica' ? 'slave' : 'master' }
      : { ...check, ...('info' in check && { field: check.info }) };
  const line = 'reply' in check ? check.reply : 'INFO everything';
  const seen: Seen[] = [];
  for (const node of nodesFor(on, topology)) {
    const answered = await sendLine({ clients, topology, on, isCheck: true }, node, line);
    const compared = compare(answered, expected, topology);
    if (compared.differs) return compared.differs;
    seen.push('reply' in check ? compared.seen : { ...compared.seen, line: 'INFO' });
  }
  return seen;
}

async function checkFinding(
  { diagnostics }: Application,
  topology: TopologySnapshot,
  { finding, present }: Extract<ExerciseCheck, { finding: string }>,
  signal: AbortSignal,
): Promise<Verdict> {
  const { findings, gaps = [] } = existing(
    await diagnostics.diagnose(topology.id, signal, { evenIfHidden: true }),
  );
  const [found] = finding === 'any' ? seriousIn(findings) : findings.filter(({ rule }) => rule === finding);
  if (present && found) return [{ node: '', line: '', reply: [], what: found.what }];
  if (present) return text('The finding “{0}” has not appeared.', finding);
  if (found) return hidesFindings(topology) ? text('The topology still has a problem.') : found.what;
  // Most rules are not applied to stopped servers, or across a partition.
  const isUnchecked =
    topology.partition !== undefined ||
    !topology.nodes.some(observedRole) ||
    gaps.some(({ rules }) => rules.some((rule) => rule === finding));
  return isUnchecked ? text('This cannot be checked unless the nodes respond and reach each other.') : [];
}
