import { nodeHealth } from '../../../core/model/health/node-health';
import { topologyHealth } from '../../../core/model/health/topology-health';
import { isAboutDeliberateSetting } from '../../../core/model/rules/owners-choice';
import { type Finding, findCurrentFinding } from '../../../core/model/rules/rule';
import type { SentinelView, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { observedRole, onlyMaster, sentinelNodes } from '../../../core/model/topology';
import { ALL_RULES } from '../evaluate-rules';

/** The result of a second examination after a repair. */
export interface RepairRecheckResult {
  /** Whether every node that belonged to the topology was examined, and no problem is left or new. */
  readonly isResolved: boolean;
  /** Warnings and errors that are left or new. */
  readonly remainingProblems: readonly Finding[];
  /** The findings that are only advice, or about the owner's deliberate choices. */
  readonly advisoryFindings: readonly Finding[];
  /** Problems that no finding covers, such as nodes that could not be examined or have left the topology. */
  readonly problemsWithoutFinding: readonly Text[];
  readonly examinedTopology: TopologySnapshot;
}

/** The warnings and errors, except for the owner's deliberate choices and their symptoms. */
export function unintendedProblemsIn(findings: readonly Finding[]): Finding[] {
  const choiceIds = new Set(findings.filter(isAboutDeliberateSetting).map(({ id }) => id));
  return findings.filter(
    ({ id, severity, causedBy }) => severity !== 'info' && !choiceIds.has(causedBy ?? id),
  );
}

/** @param repairedFindings findings that count as remaining whatever their severity */
export function recheckAfterRepair(
  topologyBefore: TopologySnapshot,
  examinedTopology: TopologySnapshot,
  findings: readonly Finding[],
  repairedFindings: readonly Finding[],
): RepairRecheckResult {
  const problems = unintendedProblemsIn(findings);
  // A choice may take over the id of a repaired finding about other nodes.
  const remaining = findings.filter(
    (finding) =>
      problems.includes(finding) ||
      repairedFindings.some(
        (one) => one.id === finding.id && isAboutDeliberateSetting(one) === isAboutDeliberateSetting(finding),
      ),
  );
  const unchecked = topologyBefore.nodes.flatMap(({ id, name, container }) => {
    if (!container) return [];
    const node = examinedTopology.nodes.find((n) => n.id === id);
    if (!node) return text('{0} is no longer part of the topology', name);
    return observedRole(node)
      ? []
      : text('{0} could not be checked: {1}', name, nodeHealth(node, examinedTopology).sentence);
  });
  const { level, sentence } = topologyHealth(examinedTopology);
  const isHealthy =
    level === 'ok' || (level === 'pending' && examinedTopology.manualMode?.progress !== undefined);
  if (remaining.length + unchecked.length === 0 && !isHealthy) unchecked.push(sentence);
  const advice = findings.filter((finding) => !remaining.includes(finding));
  return {
    isResolved: remaining.length + unchecked.length === 0,
    remainingProblems: remaining,
    advisoryFindings: advice,
    problemsWithoutFinding: unchecked,
    examinedTopology,
  };
}

/**
 * The slowest effects of a repair take 30 s: sentinels stay in TILT mode that long, and a cluster keeps a master marked
 * as failed for two default node timeouts.
 */
const REPAIR_EFFECT_TIMEOUT_MS = 40_000;

/**
 * How long after a repair the remaining findings may still go away by themselves.
 * @param unrelatedFindings the previous findings that the repair was not meant to solve
 */
export function repairEffectTimeoutMs(
  { remainingProblems: remaining, examinedTopology }: RepairRecheckResult,
  unrelatedFindings: readonly Finding[],
): number {
  if (remaining.length === 0)
    return examinedTopology.nodes.every((n) => n.container?.state === 'running')
      ? REPAIR_EFFECT_TIMEOUT_MS
      : 0;
  // Time does not change how the DNS server answers. The result then names a problem anyway, and can name TILT mode too.
  const isOutcomeFinal =
    remaining.some(({ rule }) => rule === 'slow-lookups') && allSentinelsSeeMaster(examinedTopology);
  const lastingIds = new Set(remaining.filter(({ isPermanent: isLasting }) => isLasting).map(({ id }) => id));
  const effectTimeoutOf = ({ id, rule, causedBy }: Finding): number => {
    if (lastingIds.has(causedBy ?? id)) return 0;
    if (rule === 'slow-lookups' || (rule === 'tilt' && isOutcomeFinal)) return 0;
    return rule === 'tilt' || !findCurrentFinding(unrelatedFindings, id)
      ? REPAIR_EFFECT_TIMEOUT_MS
      : (ALL_RULES.find((r) => r.id === rule)?.reportAfterMs ?? 0);
  };
  return Math.max(...remaining.map(effectTimeoutOf));
}

/**
 * Whether every sentinel is connected to the master and has heard from it since it started. None of them will then start a
 * failover when it leaves TILT mode, although it keeps its old flags until then.
 */
function allSentinelsSeeMaster(snapshot: TopologySnapshot): boolean {
  const master = onlyMaster(snapshot)?.pollResult;
  const isConnected = ({ masterRunId, flags, failoverState }: SentinelView): boolean =>
    master?.kind === 'data' &&
    masterRunId === master.server.runId &&
    !flags.includes('disconnected') &&
    !failoverState;
  return sentinelNodes(snapshot).every(
    ({ pollResult }) => pollResult.kind === 'sentinel' && pollResult.masterViews.every(isConnected),
  );
}
