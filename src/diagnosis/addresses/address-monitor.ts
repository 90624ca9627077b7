import { errorMessage, existing, Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { PodFacts } from '../../core/model/observed/pod-facts';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { Emitter } from '../../core/model/util/emitter';
import type { EngineSessions } from '../../core/monitor/engine-sessions';
import { roundMs } from '../../core/monitor/polling';
import type { TopologySource } from '../../core/monitor/roles';
import { Store } from '../../core/monitor/store';
import { Viewers } from '../../core/monitor/viewers';
import type { NodeConnection } from '../../core/redis/connection';
import type { Target } from '../../core/redis/dial';
import type { NamespaceEntry } from '../kubernetes/kubectl';
import type { PodSurvey } from '../kubernetes/pod-survey';
import type { AddressAccess, SurveyOptions } from './address-entry';
import type { AddressSurvey } from './address-survey';

/**
 * Servers that are only read: those around an address, or the pods of a namespace. The ids of its topologies are its own,
 * or begin with it and an @. Its own has neither that nor a slash.
 */
type Survey = AddressSurvey | PodSurvey;

export interface SavedAccess extends AddressAccess {
  /** Why its logins could not be read. It is then watched without them. */
  readonly unreadable?: string;
}

interface AddressMonitorOptions {
  readonly log: Log;
  /** Time between two rounds of polling, ms; default 1000. */
  readonly intervalMs?: () => number;
  /** What was watched when the last window closed. */
  readonly saved?: () => Promise<readonly SavedAccess[]>;
  readonly savedNamespaces?: () => readonly NamespaceEntry[];
}

/** Answers that arrive within this time are published together, ms. */
const GATHER_MS = 50;

/** Keeps a store current for servers that are watched by address or in Kubernetes. They are only read. */
export class AddressMonitor implements TopologySource {
  readonly store = new Store();
  readonly log: Log;
  readonly now = Date.now;
  readonly #viewers = new Viewers();
  readonly #attentionChanged = new Emitter();
  readonly onAttention = this.#attentionChanged.subscribe;
  readonly #options: AddressMonitorOptions;
  readonly #surveys = new Map<string, Survey>();
  /** What the rows of the namespaces showed at the last change of the list. */
  #namespaceStates = '';
  #loading: Promise<void> | undefined;
  #hasLoaded = false;
  /** Why some saved logins could not be read the last time. */
  #unreadable: string | undefined;
  #round: NodeJS.Timeout | undefined;
  #gathering: NodeJS.Timeout | undefined;

  constructor(options: AddressMonitorOptions) {
    this.log = options.log;
    this.#options = options;
    this.store.setEngine({ kind: 'ready', name: '', version: '' });
  }

  /** A survey that has asked nobody yet. Pass it to {@link show}, or dispose of it. */
  async survey(access: AddressAccess): Promise<AddressSurvey> {
    const { AddressSurvey } = await import('../evidence/diagnosis-rules');
    return new AddressSurvey(access, this.#surveyOptions());
  }

  /** Likewise for the pods of a namespace. @throws Failure if its selector is not valid */
  async surveyPods(entry: NamespaceEntry): Promise<PodSurvey> {
    const { PodSurvey } = await import('../evidence/diagnosis-rules');
    return new PodSurvey(entry, this.#surveyOptions());
  }

  get surveys(): readonly Survey[] {
    return [...this.#surveys.values()];
  }

  get namespaces(): readonly PodSurvey[] {
    return this.surveys.filter((survey) => 'entry' in survey);
  }

  /** The survey that a topology or a node belongs to, even if it has not found that yet. */
  surveyOf(id: string): Survey | undefined {
    return this.#surveys.get(id.replace(/[@/].*/s, ''));
  }

  /** Watches a survey's servers, in place of those with the same address or namespace. */
  show(survey: Survey): void {
    this.#surveys.get(survey.id)?.dispose();
    this.#surveys.set(survey.id, survey);
    this.#publish();
    this.#poll();
  }

  hide(surveyId: string): void {
    this.#surveys.get(surveyId)?.dispose();
    this.#surveys.delete(surveyId);
    this.#publish();
  }

  /** Shows the saved addresses, unless that has been done. */
  relist(): Promise<void> {
    this.#loading ??= this.#load().finally(() => {
      // What could not be read is tried again by the next call.
      if (!this.#hasLoaded || this.#unreadable !== undefined) this.#loading = undefined;
    });
    return this.#loading;
  }

  /** Starts again at the seeds, which forgets servers that have left. @throws Failure if saved logins cannot be read */
  async refresh(): Promise<void> {
    await this.relist();
    await Promise.all(
      this.surveys.map(async (before) => {
        if ('entry' in before) return before.refresh();
        const { entry, logins } = before.access;
        const known = before.routes.filter(({ lastAnswer }) => lastAnswer).map(({ name }) => name);
        const survey = await this.survey({ logins, entry: known.length > 0 ? { ...entry, known } : entry });
        await survey.ask();
        if (this.#surveys.get(before.id) === before && survey.routes.some(({ lastAnswer }) => lastAnswer))
          this.show(survey);
        else survey.dispose();
      }),
    );
    if (this.#unreadable !== undefined)
      throw new Failure(text('The saved passwords of servers watched by address could not be read'), {
        why: this.#unreadable,
        next: text('Unlock the keyring of your system and refresh, or add the servers again.'),
      });
  }

  async askAll(topologyId: string): Promise<TopologySnapshot | undefined> {
    await this.surveyOf(topologyId)?.ask();
    this.#publish();
    return this.store.get(topologyId);
  }

  attention(who: string, what: string | undefined): void {
    this.#viewers.set(who, what);
    this.#attentionChanged.emit();
    this.#poll();
    if (what !== undefined)
      this.relist().catch((error: unknown) => this.log.error(`saved addresses: ${errorMessage(error)}`));
  }

  isLookedAt(topologyId: string): boolean {
    return this.#viewers.see(topologyId);
  }

  targetTo(nodeId: string): Target | undefined {
    const route = this.#route(nodeId);
    if (!(route && 'isShared' in route && route.isShared)) return route?.target;
    // A command that is sent to a shared address could reach any of its servers.
    const clientOptions =
      route.target.clientOptions?.with(1, 'HOST-OF-THIS-SERVER').with(3, 'PORT-OF-THIS-SERVER') ?? [];
    return { ...route.target, clientOptions };
  }

  async connectionTo(nodeId: string): Promise<NodeConnection> {
    return existing(this.#route(nodeId)).connection;
  }

  /** The end of the output of a node in a pod. @throws Failure */
  outputOf(nodeId: string): Promise<string> {
    const { survey, pod } = this.inPod(nodeId);
    return survey.outputOf(pod);
  }

  /** @throws Failure */
  inPod(nodeId: string): { readonly survey: PodSurvey; readonly pod: PodFacts } {
    const survey = this.surveyOf(nodeId);
    const pod = this.store.findNode(nodeId)?.node.pod;
    if (!pod || !survey || !('entry' in survey)) throw new Failure(text('This node no longer exists.'));
    return { survey, pod };
  }

  dispose(): void {
    this.#viewers.clear();
    this.#attentionChanged.dispose();
    clearTimeout(this.#round);
    clearTimeout(this.#gathering);
    for (const survey of this.#surveys.values()) survey.dispose();
    this.#surveys.clear();
  }

  async #load(): Promise<void> {
    if (!this.#hasLoaded)
      for (const entry of this.#options.savedNamespaces?.() ?? []) this.show(await this.surveyPods(entry));
    const saved = (await this.#options.saved?.()) ?? [];
    for (const { entry, logins } of saved) {
      const survey = await this.survey({ entry, logins });
      const shown = this.#surveys.get(survey.id);
      // A later attempt only supplies missing logins: the user may have added or removed servers meanwhile.
      if (
        shown && 'access' in shown ? shown.access.logins.length === 0 && logins.length > 0 : !this.#hasLoaded
      )
        this.show(survey);
      else survey.dispose();
    }
    this.#hasLoaded = true;
    this.#unreadable = saved.find(({ unreadable }) => unreadable !== undefined)?.unreadable;
    if (this.#unreadable !== undefined) this.log.warn(`saved addresses, reading logins: ${this.#unreadable}`);
    this.#publish();
  }

  #surveyOptions(): SurveyOptions {
    const onAnswer = (): void => {
      this.#gathering ??= setTimeout(() => this.#publish(), GATHER_MS);
    };
    return { log: this.log, now: this.now, onAnswer };
  }

  #route(nodeId: string): Survey['routes'][number] | undefined {
    const found = this.store.findNode(nodeId);
    return found && this.surveyOf(nodeId)?.routeTo(found.node.name);
  }

  #poll(): void {
    clearTimeout(this.#round);
    const viewed = this.surveys.filter(({ id }) => this.#viewers.seeBelow(id));
    if (viewed.length === 0) return;
    for (const survey of viewed) void survey.ask();
    const servers = viewed.reduce((sum, { routes }) => sum + routes.length, 0);
    this.#round = setTimeout(() => this.#poll(), roundMs(this.#options.intervalMs?.() ?? 1000, servers));
  }

  #publish(): void {
    clearTimeout(this.#gathering);
    this.#gathering = undefined;
    const { store } = this;
    const all = this.surveys.flatMap((survey) => survey.topologies());
    const before = this.#namespaceStates;
    this.#namespaceStates = this.namespaces
      .map(({ id, problem, podCount }) => `${id} ${problem?.message} ${podCount && 1}`)
      .join();
    if (store.listed && before === this.#namespaceStates && outline(all) === outline(store.topologies))
      for (const { id, nodes } of all) store.setNodes(id, nodes);
    else
      store.setTopologies(all.map((one) => ({ ...one, revision: (store.get(one.id)?.revision ?? 0) + 1 })));
  }
}

const outline = (topologies: readonly TopologySnapshot[]): string =>
  topologies
    .map(
      ({ shape, maybeSentinels, sharedAddresses, silentAddresses, doubt, nodes }) =>
        `${shape} ${maybeSentinels} ${sharedAddresses} ${silentAddresses} ${doubt?.about} ${nodes.map(({ id }) => id)}`,
    )
    .sort()
    .join();

/** The monitor of the servers that a window watches by address, if it has one. */
export const addressMonitorOf = ({ addresses }: EngineSessions): AddressMonitor | undefined =>
  addresses?.monitor instanceof AddressMonitor ? addresses.monitor : undefined;
