import { setTimeout as sleep } from 'node:timers/promises';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { readSentinelPauses, readTakeDownRecords } from '../../core/docker/records/take-down-records';
import { hasSlowNodes, isSlow } from '../../core/model/answers/slow-nodes';
import { hidesFindings } from '../../core/model/exercise-steps';
import { debugOf, throwIfCancelled } from '../../core/model/failure';
import { isSilent } from '../../core/model/health/node-health';
import { asShown, shownState } from '../../core/model/health/shown-state';
import type { Log } from '../../core/model/log';
import type { ClientAccess } from '../../core/model/observed/client-access';
import type { NodeEvidence } from '../../core/model/observed/evidence';
import type { Examination, FailoverCondition, Finding, Rule } from '../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { homeOf, isReadOnly, runnerOf } from '../../core/model/sources';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { deepEqual } from '../../core/model/util/deep-equal';
import { Emitter } from '../../core/model/util/emitter';
import { roundMs } from '../../core/monitor/polling';
import type { Diagnoser } from '../../core/monitor/roles';
import type { Store } from '../../core/monitor/store';
import type { NodeConnection } from '../../core/redis/connection';
import type { Target } from '../../core/redis/dial';
import type { FirstSeen } from '../findings/evaluate-rules';

type Rules = typeof import('./diagnosis-rules');

/** The parts of an engine monitor that diagnostics need. */
interface DiagnosticsSource {
  readonly store: Store;
  readonly log: Log;
  readonly now: () => number;
  /** Servers that are watched by address have no engine. */
  connect?(): Promise<Engine>;
  outputOf?(nodeId: string): Promise<string>;
  askAll(topologyId: string): Promise<unknown>;
  connectionTo(nodeId: string): Promise<NodeConnection>;
  targetTo(nodeId: string): Target | undefined;
  isLookedAt(topologyId: string): boolean;
}

/** How often to evaluate the topologies being viewed, ms. */
const JUDGE_MS = 1000;

/**
 * Evidence is gathered again after the first interval, or sooner if something changed, but no more often than the
 * second. ms
 */
const GATHER_MS = 60_000;

const SOONEST_MS = 2000;

/**
 * After a longer gap without evaluation, a finding's duration starts over, since its cause may have been absent
 * meanwhile. ms
 */
const BREAK_MS = 5000;

/** How many nodes to gather evidence from at a time. */
const AT_ONCE = 6;

const NONE: readonly Finding[] = [];

interface GatheredEvidence {
  readonly container: string | undefined;
  /** A server that was silent or stopped was asked nothing. */
  readonly wasAnswering: boolean;
  readonly evidence: NodeEvidence;
}

interface TopologyDiagnostics {
  evidence: Map<string, GatheredEvidence>;
  gatheredAt: number;
  /** The operations as they were when the evidence was gathered. */
  gatheredDuring?: TopologySnapshot['activities'];
  mark: string;
  gathering: Promise<void> | undefined;
  since: FirstSeen;
  /** The snapshot that was evaluated last. */
  judged: TopologySnapshot | undefined;
  judgedAt: number;
  findings: readonly Finding[];
  notChecked?: Text | undefined;
  conditions?: readonly FailoverCondition[];
}

/** Findings for the topologies being viewed. Queries the nodes sparingly, and not at all while no one is looking. */
export class Diagnostics implements Diagnoser {
  readonly #source: DiagnosticsSource;
  readonly #isMoving: (topologyId: string) => boolean;
  readonly #cases = new Map<string, TopologyDiagnostics>();
  readonly #changed = new Emitter<string>();
  readonly onChange = this.#changed.subscribe;
  readonly #timer: NodeJS.Timeout;
  readonly #unsubscribe: () => void;
  #loaded: Rules | undefined;

  /** @param isMoving whether this window is moving a topology's slots, in which case open slots are intentional */
  constructor(source: DiagnosticsSource, isMoving: (topologyId: string) => boolean = () => false) {
    this.#source = source;
    this.#isMoving = isMoving;
    this.#timer = setInterval(() => this.#tick(), JUDGE_MS);
    this.#timer.unref();
    this.#unsubscribe = source.store.subscribe((change) => {
      for (const id of change.kind === 'topology' ? [change.id] : this.#cases.keys()) this.#keepCurrent(id);
    });
  }

  of(topologyId: string): readonly Finding[] {
    return this.#cases.get(topologyId)?.findings ?? NONE;
  }

  notChecked(topologyId: string): Text | undefined {
    return this.#cases.get(topologyId)?.notChecked;
  }

  conditions(topologyId: string): readonly FailoverCondition[] {
    return this.#cases.get(topologyId)?.conditions ?? [];
  }

  examined(topologyId: string): TopologySnapshot | undefined {
    const topology = this.#source.store.get(topologyId);
    return topology && this.#withEvidence(topology);
  }

  async examine(topologyId: string): Promise<readonly Finding[]> {
    const topology = this.#source.store.get(topologyId);
    if (!topology) return NONE;
    // A round in progress may have queried the nodes before the latest change. Its errors are reported to whoever
    // started it.
    await this.#case(topologyId).gathering?.catch(() => undefined);
    await this.#gather(topology, false);
    return this.#judge(topologyId);
  }

  async diagnose(
    topologyId: string,
    signal?: AbortSignal,
    { evenIfHidden = false } = {},
  ): Promise<Examination | undefined> {
    const { now } = this.#source;
    const rules = await this.#load();
    await this.#awaitSlowNodes(topologyId, signal);
    await this.examine(topologyId);
    const first = this.examined(topologyId);
    const began = now();
    // The first pauses are short: the replicas of a busy master are always a few milliseconds behind.
    for (let pauseMs = 0; ; pauseMs = Math.min(pauseMs * 4 + 10, 500)) {
      if (signal) throwIfCancelled(signal);
      const topology = this.examined(topologyId);
      if (!first || !topology) return undefined;
      if (!evenIfHidden && hidesFindings(topology)) {
        const reason = text('findings, which are hidden in this exercise');
        const gap = {
          input: 'findings',
          reason,
          nodes: [],
          rules: rules.ALL_RULES.map(({ id }) => id),
        } as const;
        return { topology, findings: NONE, gaps: [gap] };
      }
      const findings = rules.evaluateNow(topology, now(), this.#rules(topologyId, rules));
      if (now() - began >= rules.settleTimeMs(first, topology, findings))
        return {
          topology,
          findings: this.#offered(findings, topology, rules),
          gaps: rules.gapsIn(topology, rules.ALL_RULES),
          conditions: rules.failoverConditions(topology, findings),
        };
      await sleep(pauseMs);
      await this.#source.askAll(topologyId);
      const { gatheredAt, mark } = this.#case(topologyId);
      const hasChanged = mark !== evidenceFingerprint(this.#source.store.get(topologyId) ?? topology);
      if (hasChanged || now() - gatheredAt > SOONEST_MS) await this.examine(topologyId);
    }
  }

  async walkAsClient(topologyId: string): Promise<(examined: TopologySnapshot) => ClientAccess | undefined> {
    const { accessAfter, walkAsClient } = await this.#load();
    const topology = this.#source.store.get(topologyId);
    const walk = topology && (await walkAsClient(this.#source, topology));
    return (examined) => accessAfter(walk, examined);
  }

  dispose(): void {
    clearInterval(this.#timer);
    this.#unsubscribe();
    this.#changed.dispose();
  }

  /** A verdict waits for a slow node as long as the servers do, and no longer for the sake of an operation. */
  async #awaitSlowNodes(topologyId: string, signal: AbortSignal | undefined): Promise<void> {
    for (;;) {
      const topology = this.#source.store.get(topologyId);
      if (!topology || !hasSlowNodes({ ...topology, activities: undefined })) return;
      throwIfCancelled(signal);
      await sleep(100);
      await this.#source.askAll(topologyId);
    }
  }

  #tick(): void {
    const { store, isLookedAt, now } = this.#source;
    for (const id of [...this.#cases.keys()]) if (!store.get(id)) this.#cases.delete(id);
    if (store.engine.kind !== 'ready') return;
    for (const topology of store.topologies) {
      if (!isLookedAt.call(this.#source, topology.id)) {
        this.#forgetOld(topology.id);
        continue;
      }
      const { gatheredAt, gatheredDuring, mark, gathering, judged, judgedAt, since } = this.#case(
        topology.id,
      );
      const age = now() - gatheredAt;
      // However an operation has ended, the evidence from before that is outdated.
      const changed =
        (!topology.activities && gatheredDuring?.some(({ endedAt }) => endedAt === undefined)) ||
        topology.activities?.some(({ endedAt }) => endedAt !== undefined && endedAt >= gatheredAt) ||
        (age > SOONEST_MS && mark !== evidenceFingerprint(topology));
      if (!gathering && (age > gatherIntervalMs(gatheredAt, since) || changed))
        this.#gather(topology, true).catch(debugOf(this.#source.log, `evidence of ${topology.name}`));
      // Large topologies are polled less often than every tick, and are the most expensive to evaluate.
      const isDue =
        topology !== judged || now() - judgedAt >= roundMs(JUDGE_MS, topology.nodes.length) - JUDGE_MS / 2;
      if (isDue) this.#judge(topology.id);
      this.#forgetSettled(topology);
    }
  }

  /** A problem must not be shown beside answers that refute it, not even until the next tick. */
  #keepCurrent(id: string): void {
    const { judged, findings = NONE } = this.#cases.get(id) ?? {};
    const topology = this.#source.store.get(id);
    if (!judged || !topology || !this.#source.isLookedAt(id)) return;
    if (hidesFindings(judged) !== hidesFindings(topology)) return void this.#judge(id);
    if (findings.every(({ severity }) => severity === 'info')) return;
    const isSame = (node: NodeSnapshot, i: number): boolean =>
      node === judged.nodes[i] || standingOf(node) === standingOf(judged.nodes[i]);
    if (topology.nodes.length !== judged.nodes.length || !topology.nodes.every(isSame)) this.#judge(id);
  }

  /** An operation is over once the answers and the evidence from after its end leave nothing to explain. */
  #forgetSettled(topology: TopologySnapshot): void {
    const { gathering, gatheredAt, mark, findings } = this.#case(topology.id);
    if (!topology.activities || gathering || mark !== evidenceFingerprint(topology)) return;
    const seenAt = Math.min(
      gatheredAt,
      ...topology.nodes.flatMap(({ answer }) => ('at' in answer ? answer.at : [])),
    );
    if (shownState(asShown(topology), findings).isExplained) return;
    for (const activity of topology.activities)
      if (activity.endedAt !== undefined && activity.endedAt < seenAt)
        this.#source.store.activities.forget(activity);
  }

  #case(id: string): TopologyDiagnostics {
    return getOrCreate(this.#cases, id, () => ({
      evidence: new Map(),
      gatheredAt: Number.NEGATIVE_INFINITY,
      mark: '',
      gathering: undefined,
      since: new Map(),
      judged: undefined,
      judgedAt: 0,
      findings: NONE,
    }));
  }

  #withEvidence(topology: TopologySnapshot): TopologySnapshot {
    const evidence = this.#cases.get(topology.id)?.evidence;
    const nodes = topology.nodes.map((n) => {
      const known = evidence?.get(n.id);
      return known && n.answer.kind !== 'notAsked' && known.container === homeOf(n)
        ? { ...n, evidence: known.evidence }
        : n;
    });
    return { ...topology, nodes };
  }

  async #load(): Promise<Rules> {
    this.#loaded ??= await import('./diagnosis-rules');
    return this.#loaded;
  }

  #rules(id: string, { ALL_RULES, openSlotsRule }: Rules): readonly Rule[] {
    return this.#isMoving(id) ? ALL_RULES.filter((r) => r !== openSlotsRule) : ALL_RULES;
  }

  /** The servers of a read-only source are repaired by the user. */
  #offered(
    findings: readonly Finding[],
    topology: TopologySnapshot,
    { asCommands }: Rules,
  ): readonly Finding[] {
    if (!isReadOnly(topology)) return findings;
    return findings.map((finding) =>
      asCommands(finding, topology, (id) => this.#source.targetTo(id)?.clientOptions ?? []),
    );
  }

  /** @returns all findings, even those that are not shown yet */
  #judge(id: string): readonly Finding[] {
    const topology = this.#source.store.get(id);
    const rules = this.#loaded;
    if (!topology || !rules) return NONE;
    const at = this.#case(id);
    const now = this.#source.now();
    const since = now - at.judgedAt > BREAK_MS ? new Map() : at.since;
    const examined = this.#withEvidence(topology);
    // Evidence from before a node answered lacks its settings, which would read as a refusal. So may evidence from the
    // middle of an operation.
    const isCurrent = !topology.activities && !at.gathering && at.mark === evidenceFingerprint(topology);
    const notChecked = isCurrent
      ? rules.describeGaps(rules.gapsIn(examined, rules.ALL_RULES))
      : at.notChecked;
    const evaluation = rules.evaluateRules(examined, since, now, this.#rules(id, rules));
    at.since = evaluation.since;
    at.judged = topology;
    at.judgedAt = now;
    // The rules have run all the same, so that a finding has lasted long enough when the learner asks for it.
    const isHidden = hidesFindings(topology);
    const findings = this.#offered(evaluation.findings, examined, rules);
    const pending = [...evaluation.since.keys()].filter(
      (seen) => !findings.some((found) => found.id === seen),
    );
    // Until a server has been asked, its missing evidence would read as "ACL is not available".
    const isAnyUnasked = examined.nodes.some(
      (node) => observedRole(node) && !(node.evidence && at.evidence.get(node.id)?.wasAnswering),
    );
    const conditions = rules
      .failoverConditions(examined, findings, pending)
      .map((condition) =>
        isAnyUnasked && condition.outcome === 'notChecked'
          ? { ...condition, reason: text('not checked yet') }
          : condition,
      );
    const before = { findings: at.findings, notChecked: at.notChecked, conditions: at.conditions ?? [] };
    const shown = isHidden
      ? { findings: NONE, notChecked: undefined, conditions: [] }
      : hasSlowNodes(topology)
        ? { ...before, findings: despiteSlowNodes(findings, before.findings, topology) }
        : { findings, notChecked, conditions };
    if (!deepEqual(shown, before)) {
      Object.assign(at, shown);
      this.#changed.emit(id);
    }
    return isHidden ? NONE : findings;
  }

  /** Drops old findings of topologies no longer viewed, so that they are not shown as current. */
  #forgetOld(id: string): void {
    const at = this.#cases.get(id);
    if (!at || this.#source.now() - at.judgedAt <= BREAK_MS) return;
    at.conditions = [];
    if (at.findings.length === 0) return;
    at.findings = NONE;
    this.#changed.emit(id);
  }

  /** Runs one round at a time; concurrent callers share it. @throws Failure if the engine does not respond */
  #gather(topology: TopologySnapshot, isRoutine: boolean): Promise<void> {
    const at = this.#case(topology.id);
    at.gathering ??= this.#round(topology, at, isRoutine).finally(() => {
      at.gathering = undefined;
    });
    return at.gathering;
  }

  async #round(topology: TopologySnapshot, at: TopologyDiagnostics, isRoutine: boolean): Promise<void> {
    const { log, now, store } = this.#source;
    at.gatheredAt = now();
    at.gatheredDuring = topology.activities;
    at.mark = evidenceFingerprint(topology);
    const { doubtfulSlots, gatherEvidence } = await this.#load();
    const engine = await this.#source.connect?.();
    const [rows, records] = engine
      ? await Promise.all([listAllContainers(engine), readTakeDownRecords(engine, topology.id)])
      : [[], []];
    const isAnyPaused = topology.nodes.some(({ container }) => container?.state === 'paused');
    const allNodes = store.topologies.flatMap(({ nodes }) => nodes);
    const round = {
      topology,
      engine,
      log,
      now,
      connectionTo: (id: string) => this.#source.connectionTo(id),
      targetTo: (id: string) => this.#source.targetTo(id),
      outputOf: this.#source.outputOf?.bind(this.#source),
      rows,
      records,
      pauses: engine && isAnyPaused ? await readSentinelPauses(engine, topology) : [],
      allNodes,
      doubtfulSlots: doubtfulSlots(topology),
      certified: topology.origin === 'created' && topology.spec?.tls === true,
      isRoutine,
    };
    const present = topology.nodes.filter(({ answer }) => answer.kind !== 'notAsked');
    for (let i = 0; i < present.length; i += AT_ONCE) {
      const some = present.slice(i, i + AT_ONCE).map(async (node) => {
        const before = at.evidence.get(node.id);
        const same = before?.container === homeOf(node) ? before?.evidence : undefined;
        const evidence = await gatherEvidence(node, same, round);
        const wasAnswering = observedRole(node) !== undefined;
        at.evidence.set(node.id, { container: homeOf(node), wasAnswering, evidence });
      });
      await Promise.all(some);
    }
  }
}

/** The rules take a slow node for absent. So a new finding is shown only if it is about a node that is known to be down. */
function despiteSlowNodes(
  findings: readonly Finding[],
  known: readonly Finding[],
  topology: TopologySnapshot,
): readonly Finding[] {
  const down = topology.nodes.filter((node) => isSilent(node) && !isSlow(node, topology));
  return findings.flatMap((finding) =>
    down.some(({ id }) => finding.nodes.includes(id)) ? finding : known.filter(({ id }) => id === finding.id),
  );
}

/** What a node's row says about it. */
function standingOf(node: NodeSnapshot | undefined): string | undefined {
  if (node?.answer.kind !== 'data') return node && `${node.container?.state} ${node.answer.kind}`;
  const { replication, cluster } = node.answer;
  return `${replication.role === 'replica' ? replication.link : 'master'} ${cluster?.state}`;
}

/** A new problem is checked again soon, then less and less often: it may pass, or its cause may reach the log later. */
function gatherIntervalMs(gatheredAt: number, since: FirstSeen): number {
  const problemAge = gatheredAt - Math.max(...since.values());
  return since.size === 0 ? GATHER_MS : Math.min(Math.max(problemAge, 2 * SOONEST_MS), GATHER_MS);
}

/**
 * A string that changes when the evidence becomes outdated: with containers, roles, links, and open or missing slots.
 */
function evidenceFingerprint({ nodes }: TopologySnapshot): string {
  return nodes
    .map((node) => {
      const { answer, pod } = node;
      const place = `${homeOf(node)} ${runnerOf(node)?.state} ${pod?.restartCount}`;
      if (answer.kind === 'sentinel')
        return `${place} ${answer.server.runId} ${answer.views.map((view) => `${view.masterName} ${view.otherSentinels.length}`).join()} ${answer.tilt}`;
      if (answer.kind !== 'data') return `${place} ${answer.kind}`;
      const { replication, server, cluster } = answer;
      const link = replication.role === 'replica' ? replication.link : '';
      const slots = cluster ? `${cluster.slotsAssigned} ${cluster.open.map((o) => o.slot).join()}` : '';
      return `${place} ${server.runId} ${replication.role} ${link} ${slots}`;
    })
    .join('\n');
}
