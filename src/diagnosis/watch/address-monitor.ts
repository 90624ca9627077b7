import { errorMessage, Failure, requireTopologyExists } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { PodFacts } from '../../core/model/observed/pod-facts';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { Emitter } from '../../core/model/util/emitter';
import type { TopologySource } from '../../core/monitor/monitor-interfaces';
import { pollIntervalMs } from '../../core/monitor/polling';
import { TopologyStore } from '../../core/monitor/store';
import { TopologyViewers } from '../../core/monitor/viewers';
import type { NodeConnection } from '../../core/redis/connection';
import type { ServerTarget } from '../../core/redis/dial';
import type { EngineSessions } from '../../core/sessions/engine-sessions';
import type { AddressEntryWithLogins, AddressPollerOptions } from '../addresses/address-entry';
import type { AddressTopologyPoller } from '../addresses/address-survey';
import type { WatchedNamespaceEntry } from '../kubernetes/kubectl';
import type { NamespacePodPoller } from '../kubernetes/pod-survey';

/**
 * A set of servers that are only read: those found from an address, or the pods of a namespace. The id of each of its
 * topologies is the survey's id, or begins with that id and an @. A survey's id contains neither an @ nor a slash.
 */
type WatchedServersPoller = AddressTopologyPoller | NamespacePodPoller;

export interface SavedAddressEntry extends AddressEntryWithLogins {
  /** Why the logins could not be read. The servers are then watched without them. */
  readonly loginReadError?: string;
}

interface AddressMonitorOptions {
  readonly log: Log;
  /** Time between two rounds of polling, ms; default 1000. */
  readonly intervalMs?: () => number;
  /** Loads the addresses that were watched when the last window closed. */
  readonly loadSavedAddresses?: () => Promise<readonly SavedAddressEntry[]>;
  readonly loadSavedNamespaces?: () => readonly WatchedNamespaceEntry[];
}

/** Answers that arrive within this time are published together. */
const PUBLISH_DELAY_MS = 50;

/** Keeps a store current for servers that are watched by address or in Kubernetes. They are only read. */
export class AddressMonitor implements TopologySource {
  readonly store = new TopologyStore();
  readonly log: Log;
  readonly now = Date.now;
  readonly #viewers = new TopologyViewers();
  readonly #viewersChanged = new Emitter();
  readonly onViewersChange = this.#viewersChanged.subscribe;
  readonly #options: AddressMonitorOptions;
  readonly #surveys = new Map<string, WatchedServersPoller>();
  /** The states that the namespaces' rows showed at the last change of the list. */
  #namespaceStatesKey = '';
  #loading: Promise<void> | undefined;
  #hasLoaded = false;
  /** Why some saved logins could not be read the last time. */
  #loginReadError: string | undefined;
  #pollTimer: NodeJS.Timeout | undefined;
  #publishTimer: NodeJS.Timeout | undefined;

  constructor(options: AddressMonitorOptions) {
    this.log = options.log;
    this.#options = options;
    this.store.setEngineStatus({ kind: 'ready', name: '', version: '' });
  }

  /** Creates a survey that has not queried any server yet. Pass it to {@link watch}, or dispose of it. */
  async createAddressPoller(access: AddressEntryWithLogins): Promise<AddressTopologyPoller> {
    const { AddressTopologyPoller } = await import('../evidence/diagnosis-rules');
    return new AddressTopologyPoller(access, this.#pollerOptions());
  }

  /** Like {@link createAddressPoller}, for the pods of a namespace. @throws Failure if its selector is not valid */
  async createPodPoller(entry: WatchedNamespaceEntry): Promise<NamespacePodPoller> {
    const { NamespacePodPoller } = await import('../evidence/diagnosis-rules');
    return new NamespacePodPoller(entry, this.#pollerOptions());
  }

  get surveys(): readonly WatchedServersPoller[] {
    return [...this.#surveys.values()];
  }

  get podPollers(): readonly NamespacePodPoller[] {
    return this.surveys.filter((survey) => 'entry' in survey);
  }

  /** The survey that a topology or a node belongs to, even if the survey has not found it yet. */
  pollerOf(id: string): WatchedServersPoller | undefined {
    return this.#surveys.get(id.replace(/[@/].*/s, ''));
  }

  /** Watches a survey's servers, in place of those with the same address or namespace. */
  watch(survey: WatchedServersPoller): void {
    this.#surveys.get(survey.id)?.dispose();
    this.#surveys.set(survey.id, survey);
    this.#publishToStore();
    this.#runViewedPollers();
  }

  unwatch(surveyId: string): void {
    this.#surveys.get(surveyId)?.dispose();
    this.#surveys.delete(surveyId);
    this.#publishToStore();
  }

  /** Shows the saved addresses, unless that has been done. */
  relistTopologies(): Promise<void> {
    this.#loading ??= this.#load().finally(() => {
      // The next call retries whatever could not be read.
      if (!this.#hasLoaded || this.#loginReadError !== undefined) this.#loading = undefined;
    });
    return this.#loading;
  }

  /** Starts again at the seeds, which forgets servers that have left. @throws Failure if saved logins cannot be read */
  async refresh(): Promise<void> {
    await this.relistTopologies();
    await Promise.all(
      this.surveys.map(async (previous) => {
        if ('entry' in previous) return previous.refresh();
        const { entry, logins } = previous.entryWithLogins;
        const known = previous.polledAddresses.filter(({ lastReply }) => lastReply).map(({ name }) => name);
        const survey = await this.createAddressPoller({
          logins,
          entry: known.length > 0 ? { ...entry, known } : entry,
        });
        await survey.poll();
        if (
          this.#surveys.get(previous.id) === previous &&
          survey.polledAddresses.some(({ lastReply }) => lastReply)
        )
          this.watch(survey);
        else survey.dispose();
      }),
    );
    if (this.#loginReadError !== undefined)
      throw new Failure(text('The saved passwords of servers watched by address could not be read'), {
        why: this.#loginReadError,
        next: text('Unlock the keyring of your system and refresh, or add the servers again.'),
      });
  }

  async queryNodes(topologyId: string): Promise<TopologySnapshot | undefined> {
    await this.pollerOf(topologyId)?.poll();
    this.#publishToStore();
    return this.store.get(topologyId);
  }

  setViewing(viewerId: string, topologyId: string | undefined): void {
    this.#viewers.set(viewerId, topologyId);
    this.#viewersChanged.emit();
    this.#runViewedPollers();
    if (topologyId !== undefined)
      this.relistTopologies().catch((error: unknown) =>
        this.log.error(`saved addresses: ${errorMessage(error)}`),
      );
  }

  isViewed(topologyId: string): boolean {
    return this.#viewers.isViewing(topologyId);
  }

  targetTo(nodeId: string): ServerTarget | undefined {
    const route = this.#findRoute(nodeId);
    if (!(route && 'leadsToSeveralServers' in route && route.leadsToSeveralServers)) return route?.target;
    // A command that is sent to a shared address could reach any of its servers.
    const clientOptions =
      route.target.redisCliOptions?.with(1, 'HOST-OF-THIS-SERVER').with(3, 'PORT-OF-THIS-SERVER') ?? [];
    return { ...route.target, redisCliOptions: clientOptions };
  }

  async connectionTo(nodeId: string): Promise<NodeConnection> {
    return requireTopologyExists(this.#findRoute(nodeId)).connection;
  }

  /** The end of the output of a node in a pod. @throws Failure */
  readPodLog(nodeId: string): Promise<string> {
    const { survey, pod } = this.findPodOf(nodeId);
    return survey.readPodLog(pod);
  }

  /** @throws Failure */
  findPodOf(nodeId: string): { readonly survey: NamespacePodPoller; readonly pod: PodFacts } {
    const survey = this.pollerOf(nodeId);
    const pod = this.store.findNode(nodeId)?.node.pod;
    if (!pod || !survey || !('entry' in survey)) throw new Failure(text('This node no longer exists.'));
    return { survey, pod };
  }

  dispose(): void {
    this.#viewers.clear();
    this.#viewersChanged.dispose();
    clearTimeout(this.#pollTimer);
    clearTimeout(this.#publishTimer);
    for (const survey of this.#surveys.values()) survey.dispose();
    this.#surveys.clear();
  }

  async #load(): Promise<void> {
    if (!this.#hasLoaded)
      for (const entry of this.#options.loadSavedNamespaces?.() ?? [])
        this.watch(await this.createPodPoller(entry));
    const savedAddresses = (await this.#options.loadSavedAddresses?.()) ?? [];
    for (const { entry, logins } of savedAddresses) {
      const survey = await this.createAddressPoller({ entry, logins });
      const watchedSurvey = this.#surveys.get(survey.id);
      // A later attempt only supplies missing logins: the user may have added or removed servers meanwhile.
      if (
        watchedSurvey && 'entryWithLogins' in watchedSurvey
          ? watchedSurvey.entryWithLogins.logins.length === 0 && logins.length > 0
          : !this.#hasLoaded
      )
        this.watch(survey);
      else survey.dispose();
    }
    this.#hasLoaded = true;
    this.#loginReadError = savedAddresses.find(
      ({ loginReadError }) => loginReadError !== undefined,
    )?.loginReadError;
    if (this.#loginReadError !== undefined)
      this.log.warn(`saved addresses, reading logins: ${this.#loginReadError}`);
    this.#publishToStore();
  }

  #pollerOptions(): AddressPollerOptions {
    const onPollResult = (): void => {
      this.#publishTimer ??= setTimeout(() => this.#publishToStore(), PUBLISH_DELAY_MS);
    };
    return { log: this.log, now: this.now, onPollResult };
  }

  #findRoute(nodeId: string): WatchedServersPoller['polledAddresses'][number] | undefined {
    const listedNode = this.store.findNode(nodeId);
    return listedNode && this.pollerOf(nodeId)?.polledAddressOf(listedNode.node.name);
  }

  #runViewedPollers(): void {
    clearTimeout(this.#pollTimer);
    const viewedSurveys = this.surveys.filter(({ id }) => this.#viewers.isViewingAnyWithBaseId(id));
    if (viewedSurveys.length === 0) return;
    for (const survey of viewedSurveys) void survey.poll();
    const serverCount = viewedSurveys.reduce((sum, { polledAddresses: routes }) => sum + routes.length, 0);
    this.#pollTimer = setTimeout(
      () => this.#runViewedPollers(),
      pollIntervalMs(this.#options.intervalMs?.() ?? 1000, serverCount),
    );
  }

  #publishToStore(): void {
    clearTimeout(this.#publishTimer);
    this.#publishTimer = undefined;
    const { store } = this;
    const topologies = this.surveys.flatMap((survey) => survey.topologies());
    const previousStates = this.#namespaceStatesKey;
    this.#namespaceStatesKey = this.podPollers
      .map(({ id, listError, podCount }) => `${id} ${listError?.message} ${podCount && 1}`)
      .join();
    if (
      store.hasBeenListed &&
      previousStates === this.#namespaceStatesKey &&
      structureKeyOf(topologies) === structureKeyOf(store.topologies)
    )
      for (const { id, nodes } of topologies) store.updateNodes(id, nodes);
    else
      store.setTopologies(
        topologies.map((one) => ({ ...one, revision: (store.get(one.id)?.revision ?? 0) + 1 })),
      );
  }
}

const structureKeyOf = (topologies: readonly TopologySnapshot[]): string =>
  topologies
    .map(
      ({
        shape,
        mayHaveSentinels: maybeSentinels,
        multiServerAddresses: sharedAddresses,
        unresponsiveAddresses,
        groupingUncertainty: doubt,
        nodes,
      }) =>
        `${shape} ${maybeSentinels} ${sharedAddresses} ${unresponsiveAddresses} ${doubt?.kind} ${nodes.map(({ id }) => id)}`,
    )
    .sort()
    .join();

/** The monitor of the servers that a window watches by address, if it has one. */
export const addressMonitorOf = ({ watchedAddressSession }: EngineSessions): AddressMonitor | undefined =>
  watchedAddressSession?.monitor instanceof AddressMonitor ? watchedAddressSession.monitor : undefined;
