import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { readSentinelPauses, readShutdownRecords } from '../../core/docker/records/shutdown-records';
import { debugOnError, throwIfCancelled } from '../../core/model/failure';
import { isNotResponding } from '../../core/model/health/node-health';
import { displayStateOf, toDisplaySnapshot } from '../../core/model/health/shown-state';
import type { Log } from '../../core/model/log';
import { hidesFindings } from '../../core/model/manual-mode';
import type { ClientAccess } from '../../core/model/observed/client-access';
import type { NodeEvidence } from '../../core/model/observed/evidence/node-evidence';
import { hasSlowNodes, isNodeSlow } from '../../core/model/poll-results/slow-nodes';
import type { FailoverCondition, TopologyExamination } from '../../core/model/rules/examination';
import type { Finding, FindingRule } from '../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { containerOrPodId, containerStatusOf, isReadOnly } from '../../core/model/sources';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { deepEqual } from '../../core/model/util/deep-equal';
import { Emitter } from '../../core/model/util/emitter';
import type { Diagnoser } from '../../core/monitor/monitor-interfaces';
import { pollIntervalMs } from '../../core/monitor/polling';
import type { TopologyStore } from '../../core/monitor/store';
import type { NodeConnection } from '../../core/redis/connection';
import type { ServerTarget } from '../../core/redis/dial';
import type { FirstSeenByFindingId } from '../findings/evaluate-rules';

type RulesModule = typeof import('./diagnosis-rules');

/** The parts of an engine monitor that diagnostics need. */
interface DiagnosticsSource {
  readonly store: TopologyStore;
  readonly log: Log;
  readonly now: () => number;
  /** Servers that are watched by address have no engine. */
  connect?(): Promise<Engine>;
  readPodLog?(nodeId: string): Promise<string>;
  queryNodes(topologyId: string): Promise<unknown>;
  connectionTo(nodeId: string): Promise<NodeConnection>;
  targetTo(nodeId: string): ServerTarget | undefined;
  isViewed(topologyId: string): boolean;
}

/** How often to evaluate the topologies being viewed. */
const EVALUATE_INTERVAL_MS = 1000;

/**
 * Evidence is gathered again after the maximum interval, or sooner if something changed, but no more often than the
 * minimum.
 */
const MAX_GATHER_INTERVAL_MS = 60_000;

const MIN_GATHER_INTERVAL_MS = 2000;

/**
 * After a longer gap without evaluation, a finding's duration starts over, since its cause may have been absent
 * meanwhile.
 */
const MAX_EVALUATION_AGE_MS = 5000;

const MAX_CONCURRENT_NODE_QUERIES = 6;

const NO_FINDINGS: readonly Finding[] = [];

interface GatheredEvidence {
  readonly containerKey: string | undefined;
  /** False for a server that was silent or stopped, and so was not queried. */
  readonly wasAnswering: boolean;
  readonly evidence: NodeEvidence;
}

interface TopologyDiagnosisState {
  evidence: Map<string, GatheredEvidence>;
  gatheredAt: number;
  /** The operations as they were when the evidence was gathered. */
  operationsAtGathering?: TopologySnapshot['runningOperations'];
  fingerprint: string;
  pendingGathering: Promise<void> | undefined;
  firstSeenByFindingId: FirstSeenByFindingId;
  evaluatedSnapshot: TopologySnapshot | undefined;
  evaluatedAt: number;
  findings: readonly Finding[];
  uncheckedNote?: Text | undefined;
  failoverConditions?: readonly FailoverCondition[];
}

/** Findings for the topologies being viewed. Queries the nodes sparingly, and not at all while no one is looking. */
export class Diagnostics implements Diagnoser {
  readonly #source: DiagnosticsSource;
  readonly #isMovingSlots: (topologyId: string) => boolean;
  readonly #states = new Map<string, TopologyDiagnosisState>();
  readonly #changed = new Emitter<string>();
  readonly onChange = this.#changed.subscribe;
  readonly #timer: NodeJS.Timeout;
  readonly #unsubscribe: () => void;
  #rulesModule: RulesModule | undefined;

  /** @param isMovingSlots whether this window is moving a topology's slots, in which case open slots are intentional */
  constructor(source: DiagnosticsSource, isMovingSlots: (topologyId: string) => boolean = () => false) {
    this.#source = source;
    this.#isMovingSlots = isMovingSlots;
    this.#timer = setInterval(() => this.#tick(), EVALUATE_INTERVAL_MS);
    this.#timer.unref();
    this.#unsubscribe = source.store.subscribe((change) => {
      for (const id of change.kind === 'topology' ? [change.id] : this.#states.keys())
        this.#reevaluateIfChanged(id);
    });
  }

  findingsOf(topologyId: string): readonly Finding[] {
    return this.#states.get(topologyId)?.findings ?? NO_FINDINGS;
  }

  describeUnchecked(topologyId: string): Text | undefined {
    return this.#states.get(topologyId)?.uncheckedNote;
  }

  failoverConditionsOf(topologyId: string): readonly FailoverCondition[] {
    return this.#states.get(topologyId)?.failoverConditions ?? [];
  }

  topologyWithEvidence(topologyId: string): TopologySnapshot | undefined {
    const topology = this.#source.store.get(topologyId);
    return topology && this.#withEvidence(topology);
  }

  async examine(topologyId: string): Promise<readonly Finding[]> {
    const topology = this.#source.store.get(topologyId);
    if (!topology) return NO_FINDINGS;
    // A round in progress may have queried the nodes before the latest change. Its errors are reported to whoever
    // started it.
    await this.#stateOf(topologyId).pendingGathering?.catch(() => undefined);
    await this.#gatherEvidence(topology, false);
    return this.#evaluate(topologyId);
  }

  async diagnose(
    topologyId: string,
    signal?: AbortSignal,
    { evenIfHidden = false } = {},
  ): Promise<TopologyExamination | undefined> {
    const { now } = this.#source;
    const rulesModule = await this.#loadRules();
    await this.#waitForSlowNodes(topologyId, signal);
    await this.examine(topologyId);
    const firstSample = this.topologyWithEvidence(topologyId);
    const startedAt = now();
    // The first pauses are short: the replicas of a busy master are always a few milliseconds behind.
    for (let pauseMs = 0; ; pauseMs = Math.min(pauseMs * 4 + 10, 500)) {
      if (signal) throwIfCancelled(signal);
      const topology = this.topologyWithEvidence(topologyId);
      if (!firstSample || !topology) return undefined;
      if (!evenIfHidden && topology.manualMode?.findingsObstacle) {
        const { reason } = topology.manualMode.findingsObstacle;
        const gap = {
          input: 'findings',
          reason,
          nodeIds: [],
          rules: rulesModule.ALL_RULES.map(({ id }) => id),
        } as const;
        return { topology, findings: NO_FINDINGS, uncheckedInputs: [gap] };
      }
      const findings = rulesModule.evaluateRulesWithoutDelay(
        topology,
        now(),
        this.#activeRules(topologyId, rulesModule),
      );
      if (now() - startedAt >= rulesModule.requiredSamplingDurationMs(firstSample, topology, findings))
        return {
          topology,
          findings: this.#withOfferedRemedies(findings, topology, rulesModule),
          uncheckedInputs: rulesModule.findUncheckedInputs(topology, rulesModule.ALL_RULES),
          failoverConditions: rulesModule.evaluateFailoverConditions(topology, findings),
        };
      await sleep(pauseMs);
      await this.#source.queryNodes(topologyId);
      const { gatheredAt, fingerprint } = this.#stateOf(topologyId);
      const hasChanged = fingerprint !== evidenceFingerprint(this.#source.store.get(topologyId) ?? topology);
      if (hasChanged || now() - gatheredAt > MIN_GATHER_INTERVAL_MS) await this.examine(topologyId);
    }
  }

  async probeAsClient(
    topologyId: string,
  ): Promise<(topologyWithEvidence: TopologySnapshot) => ClientAccess | undefined> {
    const { clientAccessFromProbe, probeEndpointsAsClient } = await this.#loadRules();
    const topology = this.#source.store.get(topologyId);
    const probeResults = topology && (await probeEndpointsAsClient(this.#source, topology));
    return (topologyWithEvidence) => clientAccessFromProbe(probeResults, topologyWithEvidence);
  }

  dispose(): void {
    clearInterval(this.#timer);
    this.#unsubscribe();
    this.#changed.dispose();
  }

  /** A verdict waits for a slow node as long as the servers do, and no longer for the sake of an operation. */
  async #waitForSlowNodes(topologyId: string, signal: AbortSignal | undefined): Promise<void> {
    for (;;) {
      const topology = this.#source.store.get(topologyId);
      if (!topology || !hasSlowNodes({ ...topology, runningOperations: undefined })) return;
      throwIfCancelled(signal);
      await sleep(100);
      await this.#source.queryNodes(topologyId);
    }
  }

  #tick(): void {
    const { store, isViewed, now } = this.#source;
    for (const id of [...this.#states.keys()]) if (!store.get(id)) this.#states.delete(id);
    if (store.engineStatus.kind !== 'ready') return;
    for (const topology of store.topologies) {
      if (!isViewed.call(this.#source, topology.id)) {
        this.#dropStaleFindings(topology.id);
        continue;
      }
      const {
        gatheredAt,
        operationsAtGathering,
        fingerprint,
        pendingGathering,
        evaluatedSnapshot,
        evaluatedAt,
        firstSeenByFindingId: since,
      } = this.#stateOf(topology.id);
      const age = now() - gatheredAt;
      // However an operation has ended, the evidence from before that is outdated.
      const isOutdated =
        (!topology.runningOperations &&
          operationsAtGathering?.some(({ endedAt }) => endedAt === undefined)) ||
        topology.runningOperations?.some(({ endedAt }) => endedAt !== undefined && endedAt >= gatheredAt) ||
        (age > MIN_GATHER_INTERVAL_MS && fingerprint !== evidenceFingerprint(topology));
      if (!pendingGathering && (age > gatherIntervalMs(gatheredAt, since) || isOutdated))
        this.#gatherEvidence(topology, true).catch(
          debugOnError(this.#source.log, `evidence of ${topology.name}`),
        );
      // Large topologies are polled less often than every tick, and are the most expensive to evaluate.
      const isDue =
        topology !== evaluatedSnapshot ||
        now() - evaluatedAt >=
          pollIntervalMs(EVALUATE_INTERVAL_MS, topology.nodes.length) - EVALUATE_INTERVAL_MS / 2;
      if (isDue) this.#evaluate(topology.id);
      this.#forgetFinishedOperations(topology);
    }
  }

  /** A problem must not be shown beside answers that refute it, not even until the next tick. */
  #reevaluateIfChanged(id: string): void {
    const { evaluatedSnapshot, findings = NO_FINDINGS } = this.#states.get(id) ?? {};
    const topology = this.#source.store.get(id);
    if (!evaluatedSnapshot || !topology || !this.#source.isViewed(id)) return;
    if (hidesFindings(evaluatedSnapshot) !== hidesFindings(topology)) return void this.#evaluate(id);
    if (findings.every(({ severity }) => severity === 'info')) return;
    const isNodeStatusUnchanged = (node: NodeSnapshot, i: number): boolean =>
      node === evaluatedSnapshot.nodes[i] || statusKeyOf(node) === statusKeyOf(evaluatedSnapshot.nodes[i]);
    if (
      topology.nodes.length !== evaluatedSnapshot.nodes.length ||
      !topology.nodes.every(isNodeStatusUnchanged)
    )
      this.#evaluate(id);
  }

  /** An operation is over once the answers and the evidence from after its end leave nothing to explain. */
  #forgetFinishedOperations(topology: TopologySnapshot): void {
    const { pendingGathering, gatheredAt, fingerprint, findings } = this.#stateOf(topology.id);
    if (!topology.runningOperations || pendingGathering || fingerprint !== evidenceFingerprint(topology))
      return;
    const oldestObservationAt = Math.min(
      gatheredAt,
      ...topology.nodes.flatMap(({ pollResult }) => ('at' in pollResult ? pollResult.at : [])),
    );
    if (displayStateOf(toDisplaySnapshot(topology), findings).areSymptomsExpected) return;
    for (const runningOperation of topology.runningOperations)
      if (runningOperation.endedAt !== undefined && runningOperation.endedAt < oldestObservationAt)
        this.#source.store.runningOperations.forget(runningOperation);
  }

  #stateOf(id: string): TopologyDiagnosisState {
    return getOrCreate(this.#states, id, () => ({
      evidence: new Map(),
      gatheredAt: Number.NEGATIVE_INFINITY,
      fingerprint: '',
      pendingGathering: undefined,
      firstSeenByFindingId: new Map(),
      evaluatedSnapshot: undefined,
      evaluatedAt: 0,
      findings: NO_FINDINGS,
    }));
  }

  #withEvidence(topology: TopologySnapshot): TopologySnapshot {
    const evidence = this.#states.get(topology.id)?.evidence;
    const nodes = topology.nodes.map((node) => {
      const gatheredEvidence = evidence?.get(node.id);
      return gatheredEvidence &&
        node.pollResult.kind !== 'notAsked' &&
        gatheredEvidence.containerKey === containerOrPodId(node)
        ? { ...node, evidence: gatheredEvidence.evidence }
        : node;
    });
    return { ...topology, nodes };
  }

  async #loadRules(): Promise<RulesModule> {
    this.#rulesModule ??= await import('./diagnosis-rules');
    return this.#rulesModule;
  }

  #activeRules(id: string, { ALL_RULES, openSlotsRule }: RulesModule): readonly FindingRule[] {
    return this.#isMovingSlots(id) ? ALL_RULES.filter((r) => r !== openSlotsRule) : ALL_RULES;
  }

  /** The servers of a read-only source are repaired by the user. */
  #withOfferedRemedies(
    findings: readonly Finding[],
    topology: TopologySnapshot,
    { withRepairAsCommands }: RulesModule,
  ): readonly Finding[] {
    if (!isReadOnly(topology)) return findings;
    return findings.map((finding) =>
      withRepairAsCommands(finding, topology, (id) => this.#source.targetTo(id)?.redisCliOptions ?? []),
    );
  }

  /** @returns all findings, even those that are not shown yet */
  #evaluate(id: string): readonly Finding[] {
    const topology = this.#source.store.get(id);
    const rulesModule = this.#rulesModule;
    if (!topology || !rulesModule) return NO_FINDINGS;
    const state = this.#stateOf(id);
    const now = this.#source.now();
    const firstSeen =
      now - state.evaluatedAt > MAX_EVALUATION_AGE_MS ? new Map() : state.firstSeenByFindingId;
    const topologyWithEvidence = this.#withEvidence(topology);
    // Evidence from before a node answered lacks its settings, which would read as a refusal. So may evidence from the
    // middle of an operation.
    const isEvidenceCurrent =
      !topology.runningOperations &&
      !state.pendingGathering &&
      state.fingerprint === evidenceFingerprint(topology);
    const notChecked = isEvidenceCurrent
      ? rulesModule.describeUncheckedInputs(
          rulesModule.findUncheckedInputs(topologyWithEvidence, rulesModule.ALL_RULES),
        )
      : state.uncheckedNote;
    const evaluation = rulesModule.evaluateRules(
      topologyWithEvidence,
      firstSeen,
      now,
      this.#activeRules(id, rulesModule),
    );
    state.firstSeenByFindingId = evaluation.firstSeenByFindingId;
    state.evaluatedSnapshot = topology;
    state.evaluatedAt = now;
    // The rules have run all the same, so that a finding has lasted long enough when the user asks for it.
    const areFindingsHidden = hidesFindings(topology);
    const findings = this.#withOfferedRemedies(evaluation.findings, topologyWithEvidence, rulesModule);
    const pendingFindingIds = [...evaluation.firstSeenByFindingId.keys()].filter(
      (findingId) => !findings.some((finding) => finding.id === findingId),
    );
    // Until a server has been asked, its missing evidence would read as "ACL is not available".
    const isAnyUnqueried = topologyWithEvidence.nodes.some(
      (node) => observedRole(node) && !(node.evidence && state.evidence.get(node.id)?.wasAnswering),
    );
    const conditions = rulesModule
      .evaluateFailoverConditions(topologyWithEvidence, findings, pendingFindingIds)
      .map((condition) =>
        isAnyUnqueried && condition.outcome === 'notChecked'
          ? { ...condition, reason: text('not checked yet') }
          : condition,
      );
    const previousResult = {
      findings: state.findings,
      uncheckedNote: state.uncheckedNote,
      failoverConditions: state.failoverConditions ?? [],
    };
    const result = areFindingsHidden
      ? { findings: NO_FINDINGS, uncheckedNote: undefined, failoverConditions: [] }
      : hasSlowNodes(topology)
        ? {
            ...previousResult,
            findings: filterFindingsForSlowNodes(findings, previousResult.findings, topology),
          }
        : { findings, uncheckedNote: notChecked, failoverConditions: conditions };
    if (!deepEqual(result, previousResult)) {
      Object.assign(state, result);
      this.#changed.emit(id);
    }
    return areFindingsHidden ? NO_FINDINGS : findings;
  }

  /** Drops old findings of topologies no longer viewed, so that they are not shown as current. */
  #dropStaleFindings(id: string): void {
    const state = this.#states.get(id);
    if (!state || this.#source.now() - state.evaluatedAt <= MAX_EVALUATION_AGE_MS) return;
    state.failoverConditions = [];
    if (state.findings.length === 0) return;
    state.findings = NO_FINDINGS;
    this.#changed.emit(id);
  }

  /** Runs one round at a time; concurrent callers share it. @throws Failure if the engine does not respond */
  #gatherEvidence(topology: TopologySnapshot, isRoutine: boolean): Promise<void> {
    const state = this.#stateOf(topology.id);
    state.pendingGathering ??= this.#runGatherRound(topology, state, isRoutine).finally(() => {
      state.pendingGathering = undefined;
    });
    return state.pendingGathering;
  }

  async #runGatherRound(
    topology: TopologySnapshot,
    state: TopologyDiagnosisState,
    isRoutine: boolean,
  ): Promise<void> {
    const { log, now, store } = this.#source;
    state.gatheredAt = now();
    state.operationsAtGathering = topology.runningOperations;
    state.fingerprint = evidenceFingerprint(topology);
    const { unownedOrOpenSlots, gatherNodeEvidence } = await this.#loadRules();
    const engine = await this.#source.connect?.();
    const [rows, records] = engine
      ? await Promise.all([listAllContainers(engine), readShutdownRecords(engine, topology.id)])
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
      readLogOf: this.#source.readPodLog?.bind(this.#source),
      containers: rows,
      shutdownRecords: records,
      sentinelPauses: engine && isAnyPaused ? await readSentinelPauses(engine, topology) : [],
      nodesOfAllTopologies: allNodes,
      slotsNeedingKeyCounts: unownedOrOpenSlots(topology),
      hasOurCertificates: topology.origin === 'created' && topology.spec?.tls === true,
      isBackgroundPoll: isRoutine,
    };
    const queriedNodes = topology.nodes.filter(({ pollResult }) => pollResult.kind !== 'notAsked');
    await pLimit(MAX_CONCURRENT_NODE_QUERIES).map(queriedNodes, async (node) => {
      const previous = state.evidence.get(node.id);
      const previousEvidence =
        previous?.containerKey === containerOrPodId(node) ? previous?.evidence : undefined;
      const evidence = await gatherNodeEvidence(node, previousEvidence, round);
      const wasAnswering = observedRole(node) !== undefined;
      state.evidence.set(node.id, { containerKey: containerOrPodId(node), wasAnswering, evidence });
    });
  }
}

/** The rules take a slow node for absent. So a new finding is shown only if it is about a node that is known to be down. */
function filterFindingsForSlowNodes(
  findings: readonly Finding[],
  previousFindings: readonly Finding[],
  topology: TopologySnapshot,
): readonly Finding[] {
  const downNodes = topology.nodes.filter((node) => isNotResponding(node) && !isNodeSlow(node, topology));
  return findings.flatMap((finding) =>
    downNodes.some(({ id }) => finding.nodes.includes(id))
      ? finding
      : previousFindings.filter(({ id }) => id === finding.id),
  );
}

/** A key that changes with the status that a node's row shows. */
function statusKeyOf(node: NodeSnapshot | undefined): string | undefined {
  if (node?.pollResult.kind !== 'data') return node && `${node.container?.state} ${node.pollResult.kind}`;
  const { replication, cluster } = node.pollResult;
  return `${replication.role === 'replica' ? replication.linkStatus : 'master'} ${cluster?.state}`;
}

/** A new problem is checked again soon, then less and less often: it may pass, or its cause may reach the log later. */
function gatherIntervalMs(gatheredAt: number, firstSeen: FirstSeenByFindingId): number {
  const problemAge = gatheredAt - Math.max(...firstSeen.values());
  return firstSeen.size === 0
    ? MAX_GATHER_INTERVAL_MS
    : Math.min(Math.max(problemAge, 2 * MIN_GATHER_INTERVAL_MS), MAX_GATHER_INTERVAL_MS);
}

/**
 * A string that changes when the evidence becomes outdated: with containers, roles, links, and open or missing slots.
 */
function evidenceFingerprint({ nodes }: TopologySnapshot): string {
  return nodes
    .map((node) => {
      const { pollResult, pod } = node;
      const containerKey = `${containerOrPodId(node)} ${containerStatusOf(node)?.state} ${pod?.restartCount}`;
      if (pollResult.kind === 'sentinel')
        return `${containerKey} ${pollResult.server.runId} ${pollResult.masterViews.map((view) => `${view.masterName} ${view.otherSentinels.length}`).join()} ${pollResult.isInTilt}`;
      if (pollResult.kind !== 'data') return `${containerKey} ${pollResult.kind}`;
      const { replication, server, cluster } = pollResult;
      const link = replication.role === 'replica' ? replication.linkStatus : '';
      const slots = cluster ? `${cluster.slotsAssigned} ${cluster.open.map((o) => o.slot).join()}` : '';
      return `${containerKey} ${server.runId} ${replication.role} ${link} ${slots}`;
    })
    .join('\n');
}
