import pLimit from 'p-limit';
import { debugOnError, errorMessage, Failure } from '../../core/model/failure';
import type { PodFacts } from '../../core/model/observed/pod-facts';
import { MAX_LOG_LINES } from '../../core/model/parse/parse-log';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { getOrCreate } from '../../core/model/util/collections';
import { collectSentinelHellos } from '../../core/redis/sentinel-events';
import { type AddressPollerOptions, helloToPeerReport } from '../addresses/address-entry';
import { toAddressTopology } from '../discovery/grouping/addressed-topology';
import type { NamespaceListing } from './api-types';
import { isCandidateAt, type PodServerCandidate, serverCandidatesIn } from './candidates';
import { groupPodServers, peerReportsOfPod } from './group-pods';
import {
  KubernetesLoginNeededFailure,
  kubernetesFailure,
  namespaceId,
  type WatchedNamespaceEntry,
} from './kubectl';
import { KubeNamespaceClient, type KubernetesSecret } from './namespace-client';
import { NamespaceListingCache } from './pod-list';
import { type PodSecretsReader, PolledPodServer } from './pod-route';
import { type LabelMatcher, parseLabelSelector } from './selector';

/** How often to listen for sentinels that we do not know, to read a Secret, and to retry a cluster that has failed. */
const REPEAT_INTERVAL_MS = { listen: 30_000, secret: 15_000, failed: 5000 };

/** Each new connection is a request to the API server, and without the proxy a process. */
const MAX_CONCURRENT_QUERIES = 12;

/** Queries the servers in the pods of a namespace, and follows the pods as they come and go. It only reads. */
export class NamespacePodPoller {
  readonly id: string;
  readonly name: string;
  /** Why the pods could not be listed the last time. */
  listError: Failure | undefined;
  readonly #client: KubeNamespaceClient;
  readonly #podList: NamespaceListingCache;
  readonly #matchesSelector: LabelMatcher;
  readonly #routes = new Map<string, PolledPodServer>();
  readonly #pendingQueries = new Map<PolledPodServer, Promise<void>>();
  readonly #limitConcurrentQueries = pLimit(MAX_CONCURRENT_QUERIES);
  readonly #topologyNamer = new TopologyNamer();
  /** The keys of deployments that the selector leaves out, but whose pods are members of a topology that it selects. */
  readonly #mentionedDeployments = new Set<string>();
  /** By node name: when we listened there for sentinels, and whether that ruled out further ones. */
  readonly #helloListenByNodeName = new Map<string, { readonly at: number; areSentinelsKnown: boolean }>();
  readonly #secretCache = new Map<
    string,
    { readonly at: number; readonly data: Promise<KubernetesSecret> }
  >();
  #listing: NamespaceListing | undefined;
  #candidates: readonly PodServerCandidate[] = [];
  #pendingRelist: Promise<void> | undefined;
  #failedAt = Number.NEGATIVE_INFINITY;
  #hasQueried = false;
  #isDisposed = false;

  /** @throws Failure if the selector is not valid */
  constructor(
    readonly entry: WatchedNamespaceEntry,
    private readonly options: AddressPollerOptions,
  ) {
    this.id = namespaceId(entry);
    this.name = entry.namespace;
    this.#matchesSelector = parseLabelSelector(entry.selector);
    this.#client = new KubeNamespaceClient(entry);
    this.#podList = new NamespaceListingCache(this.#client, options.log);
  }

  get polledAddresses(): readonly PolledPodServer[] {
    return [...this.#routes.values()];
  }

  /** How many pods the namespace has, of whatever kind; undefined until its servers have been asked. */
  get podCount(): number | undefined {
    return this.#hasQueried ? this.#listing?.pods.length : undefined;
  }

  /** The prompt of a login plugin, if a request is waiting for the login. */
  get loginPrompt(): string {
    return this.#client.loginPrompt;
  }

  /** Like {@link poll}, at the user's request: it also retries after a login has failed. */
  refresh(): Promise<void> {
    this.#failedAt = Number.NEGATIVE_INFINITY;
    return this.poll();
  }

  polledAddressOf(nodeName: string): PolledPodServer | undefined {
    return this.#routes.get(nodeName);
  }

  topologies(): TopologySnapshot[] {
    if (!this.#listing || !this.#hasQueried) return [];
    const groups = groupPodServers(this.polledAddresses, this.#listing);
    const names = this.#topologyNamer.assign(
      groups.map(({ members }) => members.flatMap(({ name }) => this.#routes.get(name)?.candidate ?? [])),
    );
    return groups.map((group, i) => {
      const name = names[i] ?? '';
      const maybeSentinels = !group.members.some(
        (member) => this.#helloListenByNodeName.get(member.name)?.areSentinelsKnown,
      );
      return toAddressTopology(group, {
        id: `${this.id}@${name}`,
        name,
        origin: 'kubernetes',
        tls: undefined,
        mayHaveSentinels: maybeSentinels,
      });
    });
  }

  /** Queries every server. Never rejects. */
  async poll(): Promise<void> {
    this.#pendingRelist ??= this.#relist().finally(() => {
      this.#pendingRelist = undefined;
    });
    await this.#pendingRelist;
    for (
      let dueRoutes = this.listError ? [] : this.polledAddresses;
      dueRoutes.length > 0 && !this.#isDisposed;
    ) {
      await Promise.all(dueRoutes.map((route) => this.#queryUnlessPending(route)));
      this.#hasQueried = true;
      await this.#listenForSentinels();
      this.#addMentionedDeployments();
      dueRoutes = this.polledAddresses.filter(({ pollResult }) => pollResult.kind === 'pending');
    }
    this.#hasQueried = true;
    this.options.onPollResult();
  }

  /** The end of a container's output or, if it keeps restarting, that of its previous run. @throws Failure */
  async readPodLog(pod: PodFacts): Promise<string> {
    const readLog = (extraQuery: string): Promise<string> =>
      this.#client.read(logPath(pod, MAX_LOG_LINES, extraQuery));
    if (pod.restartCount === 0 || pod.state !== 'running') return readLog('');
    const [previousRun, currentRun] = await Promise.all([readLog('&previous=true'), readLog('')]);
    return `${previousRun}\n${currentRun}`;
  }

  /** Follows a container's output until it ends or the signal is aborted. @throws Failure */
  followPodLog(
    pod: PodFacts,
    tailLines: number,
    signal: AbortSignal,
    onLine: (line: string) => void,
  ): Promise<void> {
    return this.#client.streamLines(logPath(pod, tailLines, '&follow=true'), signal, onLine);
  }

  dispose(): void {
    this.#isDisposed = true;
    for (const route of this.polledAddresses) route.close();
    this.#client.dispose();
  }

  async #relist(): Promise<void> {
    const now = this.options.now();
    if (now - this.#failedAt < REPEAT_INTERVAL_MS.failed) return;
    try {
      const listing = await this.#podList.getListing(now);
      if (listing !== this.#listing) {
        this.#listing = listing;
        this.#candidates = serverCandidatesIn(listing);
      }
      this.listError = undefined;
      this.#syncRoutes();
    } catch (error) {
      this.listError = error instanceof Failure ? error : kubernetesFailure(errorMessage(error));
      // Another attempt would open another login in the user's browser.
      const waitsForUser =
        this.listError instanceof KubernetesLoginNeededFailure &&
        (await this.#client.getApiServerSettings()).hasLoginPlugin;
      this.#failedAt = waitsForUser ? Number.POSITIVE_INFINITY : this.options.now();
      this.#client.restart();
      for (const route of this.polledAddresses)
        route.pollResult = { kind: 'notAsked', reason: 'outOfReach', cause: this.listError.message };
    }
  }

  /** A selector only says where to begin: a verdict on a part of a topology would be wrong. */
  #syncRoutes(): void {
    if (this.#isDisposed) return;
    const selectedCandidates = this.#candidates.filter(({ apiPod }) =>
      this.#matchesSelector(apiPod.metadata.labels ?? {}),
    );
    const deploymentKeys = new Set([
      ...selectedCandidates.map(({ deploymentKey }) => deploymentKey),
      ...this.#mentionedDeployments,
    ]);
    const wantedCandidates = new Map(
      this.#candidates
        .filter(({ deploymentKey }) => deploymentKeys.has(deploymentKey))
        .map((one) => [one.name, one]),
    );
    for (const [name, route] of this.#routes) {
      const { pod, port } = wantedCandidates.get(name) ?? {};
      if (pod?.uid === route.candidate.pod.uid && port === route.candidate.port) continue;
      route.close();
      this.#routes.delete(name);
    }
    const readSecrets = this.entry.readsSecrets ? this.#readSecrets : undefined;
    for (const [name, candidate] of wantedCandidates) {
      const openRoute = () => new PolledPodServer(candidate, this.#client, readSecrets, this.options.now);
      getOrCreate(this.#routes, name, openRoute).candidate = candidate;
    }
  }

  #addMentionedDeployments(): void {
    const unselectedCandidates = this.#candidates.filter(({ name }) => !this.#routes.has(name));
    if (unselectedCandidates.length === 0) return;
    const mentions = this.polledAddresses.flatMap(peerReportsOfPod);
    for (const candidate of unselectedCandidates)
      if (mentions.some(({ ip, port }) => isCandidateAt(candidate, ip, port)))
        this.#mentionedDeployments.add(candidate.deploymentKey);
    this.#syncRoutes();
  }

  #queryUnlessPending(route: PolledPodServer): Promise<void> {
    return getOrCreate(this.#pendingQueries, route, () =>
      this.#limitConcurrentQueries(() => route.query()).finally(() => {
        this.#pendingQueries.delete(route);
        this.options.onPollResult();
      }),
    );
  }

  /** Sentinels may be in pods that were not selected, or outside the namespace. */
  async #listenForSentinels(): Promise<void> {
    const { now, log } = this.options;
    const isDue = ({ candidate, pollResult }: PolledPodServer): boolean =>
      pollResult.kind === 'data' &&
      !pollResult.cluster &&
      now() - (this.#helloListenByNodeName.get(candidate.name)?.at ?? -Infinity) > REPEAT_INTERVAL_MS.listen;
    if (!this.polledAddresses.some(isDue)) return;
    const pendingListens = this.topologies().map(async ({ nodes }) => {
      const routes = nodes.flatMap(({ name }) => this.#routes.get(name) ?? []);
      const dueRoute = routes.find(isDue);
      if (!dueRoute) return;
      const state = {
        at: now(),
        areSentinelsKnown:
          this.#helloListenByNodeName.get(dueRoute.candidate.name)?.areSentinelsKnown ?? false,
      };
      for (const { candidate } of routes) this.#helloListenByNodeName.set(candidate.name, state);
      const sentinels = routes.some(({ pollResult }) => pollResult.kind === 'sentinel')
        ? []
        : await collectSentinelHellos(dueRoute.target).catch(
            debugOnError(log, `sentinels of ${dueRoute.target.name}`),
          );
      state.areSentinelsKnown = Boolean(sentinels);
      for (const route of routes) route.sentinelHellos = undefined;
      dueRoute.sentinelHellos = (sentinels || []).map(helloToPeerReport);
    });
    await Promise.all(pendingListens);
  }

  readonly #readSecrets: PodSecretsReader = async (names) => {
    const now = this.options.now();
    const secrets = new Map<string, KubernetesSecret['data']>();
    const changedAt = new Map<string, number>();
    const problems: string[] = [];
    for (const name of names) {
      if (now - (this.#secretCache.get(name)?.at ?? now) >= REPEAT_INTERVAL_MS.secret)
        this.#secretCache.delete(name);
      await getOrCreate(this.#secretCache, name, () => ({
        at: now,
        data: this.#client.readSecret(name),
      })).data.then(
        (secret) => {
          secrets.set(name, secret.data);
          changedAt.set(name, secret.changedAt);
        },
        (error: unknown) => problems.push(errorMessage(error)),
      );
    }
    return { secrets, changedAt, ...(problems[0] && { problem: problems[0] }) };
  };
}

const logPath = (
  { name, container, pendingInitContainer }: PodFacts,
  tailLines: number,
  extraQuery: string,
): string =>
  `pods/${name}/log?container=${pendingInitContainer ?? container}&tailLines=${tailLines}${extraQuery}`;

/** Names topologies after their workloads. A topology keeps its name while its pods come and go. */
class TopologyNamer {
  readonly #namesByDeployment = new Map<string, string>();

  /** @param groups the members of each topology */
  assign(groups: readonly (readonly PodServerCandidate[])[]): string[] {
    const takenNames = new Set<string>();
    return groups.map((members) => {
      const dataNodes = members.filter(({ isSentinel }) => !isSentinel);
      const namingMembers = dataNodes.length > 0 ? dataNodes : members;
      const workloads = namingMembers.map(({ workloadName: workload }) => workload).sort();
      const candidateNames = [
        ...namingMembers.flatMap(({ deploymentKey }) => this.#namesByDeployment.get(deploymentKey) ?? []),
        commonDashedPrefix(workloads),
        ...workloads,
        ...members.map(({ name }) => name),
      ];
      const name =
        candidateNames.find((one) => one !== '' && !takenNames.has(one)) ??
        `${workloads[0]}-${takenNames.size}`;
      takenNames.add(name);
      for (const { deploymentKey } of namingMembers) this.#namesByDeployment.set(deploymentKey, name);
      return name;
    });
  }
}

/** `cache-redis` for `cache-redis-master` and `cache-redis-replicas`. */
function commonDashedPrefix(names: readonly string[]): string {
  const [first = [], ...others] = names.map((name) => name.split('-'));
  const end = first.findIndex((word, i) => others.some((other) => other[i] !== word));
  return first.slice(0, end < 0 ? undefined : end).join('-');
}
