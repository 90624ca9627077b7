import { Disposable, type TextDocument, workspace } from 'vscode';
import { warnOf } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { NextStart } from '../../core/model/observed/next-start';
import type { Examination, Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { observedRole } from '../../core/model/topology';
import { Emitter } from '../../core/model/util/emitter';
import type { EngineSession, EngineSessions } from '../../core/monitor/engine-sessions';
import { fileKey } from './documents';

/** What the next start of a Compose project would do, with the findings that it was worked out from. */
export interface KnownStart {
  readonly next: NextStart;
  readonly findings: readonly Finding[];
}

/** The files that its problems and its patch depend on. */
export const filesOfStart = ({ files, problems, patch }: NextStart): string[] => [
  ...files,
  ...problems.flatMap(({ places }) => places.map(({ file }) => file)),
  ...[...(patch?.files ?? []), ...(patch?.review?.otherInputs ?? [])].map(({ path }) => path),
];

/** A topology has to stay as it is for this long, so that its files are not read at each step of a failover. ms */
const CALM_MS = 1500;

/** Changes whenever the next start may differ. */
const markOf = ({ nodes }: TopologySnapshot, findings: readonly Finding[]): string =>
  [
    workspace.isTrusted,
    ...nodes.map((node) => `${node.container?.id} ${observedRole(node)} ${node.evidence?.at}`),
    ...findings.map(({ id }) => id),
  ].join();

/** Keeps the next start of each Compose project that is being viewed up to date. */
export class NextStarts implements Disposable {
  readonly #known = new Map<string, KnownStart>();
  /** By topology: its state at the last look, and whether that has been checked. */
  readonly #seen = new Map<string, { readonly mark: string; readonly isChecked: boolean }>();
  /** By topology: the check that began last. */
  readonly #latest = new Map<string, Promise<unknown>>();
  readonly #changed = new Emitter<string>();
  readonly onChange = this.#changed.subscribe;
  readonly #parts: Disposable;

  constructor(
    private readonly sessions: EngineSessions,
    private readonly log: Log,
    private readonly read: (
      session: EngineSession,
      examination: Examination,
    ) => Promise<NextStart | undefined>,
  ) {
    const timer = setInterval(() => this.#look(), CALM_MS);
    timer.unref();
    this.#parts = Disposable.from(
      new Disposable(() => clearInterval(timer)),
      workspace.onDidSaveTextDocument((document) => this.#fileChanged(document)),
      // Another program has changed an open file.
      workspace.onDidChangeTextDocument(
        ({ document, contentChanges }) =>
          contentChanges.length > 0 && !document.isDirty && this.#fileChanged(document),
      ),
    );
  }

  get all(): ReadonlyMap<string, KnownStart> {
    return this.#known;
  }

  of(topologyId: string): NextStart | undefined {
    return this.#known.get(topologyId)?.next;
  }

  set(topologyId: string, next: NextStart | undefined, findings: readonly Finding[] = []): void {
    if (next) this.#known.set(topologyId, { next, findings });
    if (next || this.#known.delete(topologyId)) this.#changed.emit(topologyId);
  }

  /** Examines a topology and reads its files, whether or not it is being viewed. @throws Failure */
  async refresh(topologyId: string): Promise<NextStart | undefined> {
    const session = this.sessions.of(topologyId);
    await session?.monitor.askAll(topologyId);
    const examination = await session?.diagnostics.diagnose(topologyId);
    if (!session || !examination) return undefined;
    return this.#check(session, examination);
  }

  dispose(): void {
    this.#parts.dispose();
    this.#changed.dispose();
  }

  #look(): void {
    for (const id of [...this.#seen.keys(), ...this.#known.keys()])
      if (!this.sessions.of(id)?.monitor.store.get(id)) {
        this.#seen.delete(id);
        this.#latest.delete(id);
        this.set(id, undefined);
      }
    for (const session of this.sessions.all)
      for (const { id, origin } of session.monitor.store.topologies) {
        const isViewed = origin === 'discovered' && session.monitor.isLookedAt(id);
        const topology = isViewed ? session.diagnostics.examined(id) : undefined;
        if (!topology?.nodes.some(({ evidence }) => evidence)) continue;
        const findings = session.diagnostics.of(id);
        const mark = markOf(topology, findings);
        const before = this.#seen.get(id);
        this.#seen.set(id, { mark, isChecked: before?.mark === mark });
        if (before?.mark === mark && !before.isChecked)
          this.#inBackground(this.#check(session, { topology, findings }));
      }
  }

  async #check(session: EngineSession, { topology, findings }: Examination): Promise<NextStart | undefined> {
    const reading = this.read(session, { topology, findings });
    this.#latest.set(topology.id, reading);
    const next = await reading;
    // A check that began later has read newer files, but may have ended sooner.
    if (this.#latest.get(topology.id) === reading) this.set(topology.id, next, findings);
    return next;
  }

  #fileChanged({ uri }: TextDocument): void {
    for (const [id, { next }] of this.#known)
      if (filesOfStart(next).some((file) => fileKey(file) === uri.toString()))
        this.#inBackground(this.refresh(id));
  }

  #inBackground(work: Promise<unknown>): void {
    work.catch(warnOf(this.log, 'next start'));
  }
}
