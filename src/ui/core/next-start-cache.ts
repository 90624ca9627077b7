import { Disposable, type TextDocument, workspace } from 'vscode';
import { warnOnError } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { NextStartPrediction } from '../../core/model/observed/next-start';
import type { TopologyExamination } from '../../core/model/rules/examination';
import type { Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { observedRole } from '../../core/model/topology';
import { Emitter } from '../../core/model/util/emitter';
import type { EngineSession, EngineSessions } from '../../core/sessions/engine-sessions';
import { fileUriKey } from './compose-documents';

/** What the next start of a Compose project would do, with the findings that it was worked out from. */
export interface CheckedNextStart {
  readonly prediction: NextStartPrediction;
  readonly findings: readonly Finding[];
}

/** The files that the problems and the patch of a next start depend on. */
export const nextStartInputFiles = ({ files, problems, patch }: NextStartPrediction): string[] => [
  ...files,
  ...problems.flatMap(({ filePositions: places }) => places.map(({ file }) => file)),
  ...[...(patch?.patchedFiles ?? []), ...(patch?.review?.otherInputFiles ?? [])].map(({ path }) => path),
];

/** A topology has to stay as it is for this long, so that its files are not read at each step of a failover. ms */
const STABILITY_CHECK_INTERVAL_MS = 1500;

/** Changes whenever the next start may differ. */
const fingerprintOf = ({ nodes }: TopologySnapshot, findings: readonly Finding[]): string =>
  [
    workspace.isTrusted,
    ...nodes.map((node) => `${node.container?.id} ${observedRole(node)} ${node.evidence?.at}`),
    ...findings.map(({ id }) => id),
  ].join();

/** Keeps the next start of each Compose project that is being viewed up to date. */
export class ComposeNextStartCache implements Disposable {
  readonly #byTopology = new Map<string, CheckedNextStart>();
  /** By topology: its fingerprint at the last poll, and whether that state has been checked. */
  readonly #lastPollByTopology = new Map<
    string,
    { readonly fingerprint: string; readonly isChecked: boolean }
  >();
  /** By topology: the check that began last. */
  readonly #latestChecks = new Map<string, Promise<unknown>>();
  readonly #changeEmitter = new Emitter<string>();
  readonly onChange = this.#changeEmitter.subscribe;
  readonly #disposables: Disposable;

  constructor(
    private readonly sessions: EngineSessions,
    private readonly log: Log,
    private readonly readNextStart: (
      session: EngineSession,
      examination: TopologyExamination,
    ) => Promise<NextStartPrediction | undefined>,
  ) {
    const timer = setInterval(() => this.#poll(), STABILITY_CHECK_INTERVAL_MS);
    timer.unref();
    this.#disposables = Disposable.from(
      new Disposable(() => clearInterval(timer)),
      workspace.onDidSaveTextDocument((document) => this.#onFileChanged(document)),
      // Another program has changed an open file.
      workspace.onDidChangeTextDocument(
        ({ document, contentChanges }) =>
          contentChanges.length > 0 && !document.isDirty && this.#onFileChanged(document),
      ),
    );
  }

  get byTopologyId(): ReadonlyMap<string, CheckedNextStart> {
    return this.#byTopology;
  }

  predictionOf(topologyId: string): NextStartPrediction | undefined {
    return this.#byTopology.get(topologyId)?.prediction;
  }

  set(
    topologyId: string,
    nextStart: NextStartPrediction | undefined,
    findings: readonly Finding[] = [],
  ): void {
    if (nextStart) this.#byTopology.set(topologyId, { prediction: nextStart, findings });
    if (nextStart || this.#byTopology.delete(topologyId)) this.#changeEmitter.emit(topologyId);
  }

  /** Examines a topology and reads its files, whether or not it is being viewed. @throws Failure */
  async refresh(topologyId: string): Promise<NextStartPrediction | undefined> {
    const session = this.sessions.sessionOf(topologyId);
    await session?.monitor.queryNodes(topologyId);
    const examination = await session?.diagnostics.diagnose(topologyId);
    if (!session || !examination) return undefined;
    return this.#readAndStoreNextStart(session, examination);
  }

  dispose(): void {
    this.#disposables.dispose();
    this.#changeEmitter.dispose();
  }

  #poll(): void {
    for (const id of [...this.#lastPollByTopology.keys(), ...this.#byTopology.keys()])
      if (!this.sessions.sessionOf(id)?.monitor.store.get(id)) {
        this.#lastPollByTopology.delete(id);
        this.#latestChecks.delete(id);
        this.set(id, undefined);
      }
    for (const session of this.sessions.all)
      for (const { id, origin } of session.monitor.store.topologies) {
        const isViewed = origin === 'discovered' && session.monitor.isViewed(id);
        const topology = isViewed ? session.diagnostics.topologyWithEvidence(id) : undefined;
        if (!topology?.nodes.some(({ evidence }) => evidence)) continue;
        const findings = session.diagnostics.findingsOf(id);
        const fingerprint = fingerprintOf(topology, findings);
        const previous = this.#lastPollByTopology.get(id);
        this.#lastPollByTopology.set(id, { fingerprint, isChecked: previous?.fingerprint === fingerprint });
        if (previous?.fingerprint === fingerprint && !previous.isChecked)
          this.#logFailureOf(this.#readAndStoreNextStart(session, { topology, findings }));
      }
  }

  async #readAndStoreNextStart(
    session: EngineSession,
    { topology, findings }: TopologyExamination,
  ): Promise<NextStartPrediction | undefined> {
    const pendingRead = this.readNextStart(session, { topology, findings });
    this.#latestChecks.set(topology.id, pendingRead);
    const nextStart = await pendingRead;
    // A check that began later has read newer files, but may have ended sooner.
    if (this.#latestChecks.get(topology.id) === pendingRead) this.set(topology.id, nextStart, findings);
    return nextStart;
  }

  #onFileChanged({ uri }: TextDocument): void {
    for (const [id, { prediction: next }] of this.#byTopology)
      if (nextStartInputFiles(next).some((file) => fileUriKey(file) === uri.toString()))
        this.#logFailureOf(this.refresh(id));
  }

  #logFailureOf(promise: Promise<unknown>): void {
    promise.catch(warnOnError(this.log, 'next start'));
  }
}
