import type { Application } from '../../../core/application';
import type { ExerciseCheck } from '../../../core/model/exercise-plan';
import type { Seen } from '../../../core/model/exercise-progress';
import { hidesFindings } from '../../../core/model/exercise-steps';
import { existing, Failure, withCause } from '../../../core/model/failure';
import { seriousIn } from '../../../core/model/health/topology-health';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { observedRole } from '../../../core/model/topology';
import { timeLimits } from '../../../core/time-limits';
import { wordsIn } from '../plan-of';
import { Clients, excerpt } from './clients';
import { compare, sendLine } from './commands';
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
  const clients = new Clients(app.monitor, timeLimits.reply, signal);
  const seen: Seen[] = [];
  try {
    for (const check of checks) {
      const asked =
        'finding' in check
          ? checkFinding(app, topology, check, signal)
          : checkReplies(clients, topology, check);
      const result = await asked.catch((error: unknown): Checked => {
        if (!(error instanceof Failure)) throw error;
        return { missing: withCause(error), seen: [] };
      });
      if (result.missing)
        return {
          missing: check.missing ? wordsIn(existing(topology.exercise), check.missing) : result.missing,
          seen,
        };
      seen.push(...result.seen.map(excerpt));
    }
    return { seen };
  } finally {
    clients.close();
  }
}

async function checkReplies(
  clients: Clients,
  topology: TopologySnapshot,
  check: Exclude<ExerciseCheck, { finding: string }>,
): Promise<Checked> {
  const { on } = check;
  const expected =
    'role' in check
      ? { field: 'role', is: check.role === 'replica' ? 'slave' : 'master' }
      : { ...check, ...('info' in check && { field: check.info }) };
  const line = 'reply' in check ? check.reply : 'INFO everything';
  const seen: Seen[] = [];
  for (const node of nodesFor(on, topology)) {
    const compared = compare(
      await sendLine({ clients, topology, on, isCheck: true }, node, line),
      expected,
      topology,
    );
    if (compared.differs) return { missing: compared.differs, seen };
    seen.push('reply' in check ? compared.seen : { ...compared.seen, line: 'INFO' });
  }
  return { seen };
}

async function checkFinding(
  { diagnostics }: Application,
  topology: TopologySnapshot,
  { finding, present }: Extract<ExerciseCheck, { finding: string }>,
  signal: AbortSignal,
): Promise<Checked> {
  const { findings, gaps = [] } = existing(
    await diagnostics.diagnose(topology.id, signal, { evenIfHidden: true }),
  );
  const [found] = finding === 'any' ? seriousIn(findings) : findings.filter(({ rule }) => rule === finding);
  const shown = (what: Text): Checked => ({ seen: [{ node: '', line: '', reply: [], what }] });
  if (present)
    return found
      ? shown(found.what)
      : { missing: text('The finding “{0}” has not appeared.', finding), seen: [] };
  if (found)
    return {
      missing: hidesFindings(topology) ? text('The topology still has a problem.') : found.what,
      seen: [],
    };
  // Most rules are not applied to stopped servers, or across a partition.
  const isUnchecked =
    topology.partition !== undefined ||
    !topology.nodes.some(observedRole) ||
    gaps.some(({ rules }) => rules.some((rule) => rule === finding));
  if (isUnchecked)
    return {
      missing: text('This cannot be checked unless the nodes respond and reach each other.'),
      seen: [],
    };
  return { seen: [] };
}
