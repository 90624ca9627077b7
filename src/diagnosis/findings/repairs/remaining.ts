import { openStep } from '../../../core/model/exercise-steps';
import { nodeHealth } from '../../../core/model/health/node-health';
import { topologyHealth } from '../../../core/model/health/topology-health';
import { isOwnersChoice } from '../../../core/model/rules/owners-choice';
import { currentFinding, type Finding } from '../../../core/model/rules/rule';
import type { SentinelView, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { observedRole, onlyMaster, sentinelNodes } from '../../../core/model/topology';
import { ALL_RULES } from '../evaluate-rules';

/** What a second examination found after a repair. */
export interface Recheck {
  /** Whether every node that belonged to the topology was examined, and no problem is left or new. */
  readonly resolved: boolean;
  /** Warnings and errors that are left or new. */
  readonly remaining: readonly Finding[];
  /** The findings that are only advice, or about what the owner chose. */
  readonly advice: readonly Finding[];
  /** What no finding covers, such as nodes that could not be examined or have left the topology. */
  readonly unchecked: readonly Text[];
  readonly examined: TopologySnapshot;
}

/** The warnings and errors, but for what the owner chose and what follows from that. */
export function problemsIn(findings: readonly Finding[]): Finding[] {
  const chosen = new Set(findings.filter(isOwnersChoice).map(({ id }) => id));
  return findings.filter(({ id, severity, causedBy }) => severity !== 'info' && !chosen.has(causedBy ?? id));
}

/** @param repaired findings that count as remaining whatever their severity */
export function recheck(
  before: TopologySnapshot,
  examined: TopologySnapshot,
  findings: readonly Finding[],
  repaired: readonly Finding[],
): Recheck {
  const problems = problemsIn(findings);
  // A choice may take over the id of a repaired finding about other nodes.
  const remaining = findings.filter(
    (f) =>
      problems.includes(f) ||
      repaired.some((one) => one.id === f.id && isOwnersChoice(one) === isOwnersChoice(f)),
  );
  const unchecked = before.nodes.flatMap(({ id, name, container }) => {
    if (!container) return [];
    const node = examined.nodes.find((n) => n.id === id);
    if (!node) return text('{0} is no longer part of the topology', name);
    return observedRole(node)
      ? []
      : text('{0} could not be checked: {1}', name, nodeHealth(node, examined).sentence);
  });
  const { level, sentence } = topologyHealth(examined);
  const isWell = level === 'ok' || (level === 'pending' && openStep(examined) !== undefined);
  if (remaining.length + unchecked.length === 0 && !isWell) unchecked.push(sentence);
  const advice = findings.filter((finding) => !remaining.includes(finding));
  return { resolved: remaining.length + unchecked.length === 0, remaining, advice, unchecked, examined };
}

/**
 * The slowest effects of a repair take 30 s: sentinels stay in TILT mode that long, and a cluster keeps a master marked
 * as failed for two default node timeouts. ms
 */
const EFFECT_MS = 40_000;

/**
 * How long after a repair what remains may still go away by itself, ms.
 * @param unrelated the earlier findings that the repair was not meant to solve
 */
export function settlingTime({ remaining, examined }: Recheck, unrelated: readonly Finding[]): number {
  if (remaining.length === 0)
    return examined.nodes.every((n) => n.container?.state === 'running') ? EFFECT_MS : 0;
  // Time does not change how the DNS server answers. The result then names a problem anyway, and can name TILT mode too.
  const isDecided = remaining.some(({ rule }) => rule === 'slow-lookups') && seeTheirMaster(examined);
  const lasting = new Set(remaining.filter(({ isLasting }) => isLasting).map(({ id }) => id));
  const timeOf = ({ id, rule, causedBy }: Finding): number => {
    if (lasting.has(causedBy ?? id)) return 0;
    if (rule === 'slow-lookups' || (rule === 'tilt' && isDecided)) return 0;
    return rule === 'tilt' || !currentFinding(unrelated, id)
      ? EFFECT_MS
      : (ALL_RULES.find((r) => r.id === rule)?.afterMs ?? 0);
  };
  return Math.max(...remaining.map(timeOf));
}

/**
 * Whether every sentinel is connected to the master and has heard from it since it started. None of them will then start a
 * failover when it leaves TILT mode, although it keeps its old flags until then.
 */
function seeTheirMaster(snapshot: TopologySnapshot): boolean {
  const master = onlyMaster(snapshot)?.answer;
  const isConnected = ({ masterRunId, flags, failoverState }: SentinelView): boolean =>
    master?.kind === 'data' &&
    masterRunId === master.server.runId &&
    !flags.includes('disconnected') &&
    !failoverState;
  return sentinelNodes(snapshot).every(
    ({ answer }) => answer.kind === 'sentinel' && answer.views.every(isConnected),
  );
}
