import pLimit from 'p-limit';
import { MAX_LOG_LINES } from '../../core/logs/parse-log';
import { debugOf, errorMessage, Failure } from '../../core/model/failure';
import type { PodFacts } from '../../core/model/observed/pod-facts';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { getOrCreate } from '../../core/model/util/collections';
import { hearSentinels } from '../../core/redis/sentinel-events';
import { greetingOf, type SurveyOptions } from '../addresses/address-entry';
import { addressedTopology } from '../discovery/grouping/addressed-topology';
import type { NamespaceListing } from './api-types';
import { type Candidate, candidatesIn, isCandidateAt } from './candidates';
import { groupPods, mentionsOf } from './group-pods';
import { kubernetesFailure, type NamespaceEntry, NotLoggedIn, namespaceId } from './kubectl';
import { NamespaceClient, type Secret } from './namespace-client';
import { PodList, parseSelector, type Selector } from './pod-list';
import { PodRoute, type ReadSecrets } from './pod-route';

/** How often to listen for sentinels that we do not know, to read a Secret, and to try a cluster that has failed. ms */
const AGAIN_MS = { listen: 30_000, secret: 15_000, failed: 5000 };

/** Each new connection is a request to the API server, and without the proxy a process. */
const AT_ONCE = 12;

/** Asks the servers in the pods of a namespace, and follows the pods as they come and go. It only reads. */
export class PodSurvey {
  readonly id: string;
  readonly name: string;
  /** Why the pods could not be listed the last time. */
  problem: Failure | undefined;
  readonly #client: NamespaceClient;
  readonly #list: PodList;
  readonly #selects: Selector;
  readonly #routes = new Map<string, PodRoute>();
  readonly #asking = new Map<PodRoute, Promise<void>>();
  readonly #limit = pLimit(AT_ONCE);
  readonly #names = new TopologyNames();
  /** Families that the selector leaves out, but whose pods are members of a topology that it selects. */
  readonly #mentioned = new Set<string>();
  /** By node name: when we listened there for sentinels, and whether that ruled out further ones. */
  readonly #listened = new Map<string, { readonly at: number; isKnown: boolean }>();
  readonly #secrets = new Map<string, { readonly at: number; readonly data: Promise<Secret> }>();
  #listing: NamespaceListing | undefined;
  #candidates: readonly Candidate[] = [];
  #listRound: Promise<void> | undefined;
  #failedAt = Number.NEGATIVE_INFINITY;
  #hasAsked = false;
  #isDisposed = false;

  /** @throws Failure if the selector is not valid */
  constructor(
    readonly entry: NamespaceEntry,
    private readonly options: SurveyOptions,
  ) {
    this.id = namespaceId(entry);
    this.name = entry.namespace;
    this.#selects = parseSelector(entry.selector);
    this.#client = new NamespaceClient(entry);
    this.#list = new PodList(this.#client, options.log);
  }

  get routes(): readonly PodRoute[] {
    return [...this.#routes.values()];
  }

  /** How many pods the namespace has, of whatever kind; undefined until its servers have been asked. */
  get podCount(): number | undefined {
    return this.#hasAsked ? this.#listing?.pods.length : undefined;
  }

  /** What a login plugin has told the user, if it is being waited for. */
  get loginPrompt(): string {
    return this.#client.loginPrompt;
  }

  /** Like {@link ask}, when the user wants it: also after a login has failed. */
  refresh(): Promise<void> {
    this.#failedAt = Number.NEGATIVE_INFINITY;
    return this.ask();
  }

  routeTo(nodeName: string): PodRoute | undefined {
    return this.#routes.get(nodeName);
  }

  topologies(): TopologySnapshot[] {
    if (!this.#listing || !this.#hasAsked) return [];
    const groups = groupPods(this.routes, this.#listing);
    const names = this.#names.of(
      groups.map(({ members }) => members.flatMap(({ name }) => this.#routes.get(name)?.candidate ?? [])),
    );
    return groups.map((group, i) => {
      const name = names[i] ?? '';
      const maybeSentinels = !group.members.some((member) => this.#listened.get(member.name)?.isKnown);
      return addressedTopology(group, {
        id: `${this.id}@${name}`,
        name,
        origin: 'kubernetes',
        tls: undefined,
        maybeSentinels,
      });
    });
  }

  /** Asks every server. Never rejects. */
  async ask(): Promise<void> {
    this.#listRound ??= this.#relist().finally(() => {
      this.#listRound = undefined;
    });
    await this.#listRound;
    for (let next = this.problem ? [] : this.routes; next.length > 0 && !this.#isDisposed;) {
      await Promise.all(next.map((route) => this.#ask(route)));
      this.#hasAsked = true;
      await this.#listen();
      this.#followMentions();
      next = this.routes.filter(({ answer }) => answer.kind === 'pending');
    }
    this.#hasAsked = true;
    this.options.onAnswer();
  }

  /** The end of a container's output or, if it keeps restarting, that of its previous run. @throws Failure */
  async outputOf(pod: PodFacts): Promise<string> {
    const read = (more: string): Promise<string> => this.#client.read(logPath(pod, MAX_LOG_LINES, more));
    if (pod.restartCount === 0 || pod.state !== 'running') return read('');
    const [earlier, current] = await Promise.all([read('&previous=true'), read('')]);
    return `${earlier}\n${current}`;
  }

  /** Follows a container's output until it ends or the signal is aborted. @throws Failure */
  followOutput(
    pod: PodFacts,
    tail: number,
    signal: AbortSignal,
    onLine: (line: string) => void,
  ): Promise<void> {
    return this.#client.follow(logPath(pod, tail, '&follow=true'), signal, onLine);
  }

  dispose(): void {
    this.#isDisposed = true;
    for (const route of this.routes) route.close();
    this.#client.dispose();
  }

  async #relist(): Promise<void> {
    const now = this.options.now();
    if (now - this.#failedAt < AGAIN_MS.failed) return;
    try {
      const listing = await this.#list.current(now);
      if (listing !== this.#listing) {
        this.#listing = listing;
        this.#candidates = candidatesIn(listing);
      }
      this.problem = undefined;
      this.#fitRoutes();
    } catch (error) {
      this.problem = error instanceof Failure ? error : kubernetesFailure(errorMessage(error));
      // Another attempt would open another login in the user's browser.
      const waitsForUser =
        this.problem instanceof NotLoggedIn && (await this.#client.access()).hasLoginPlugin;
      this.#failedAt = waitsForUser ? Number.POSITIVE_INFINITY : this.options.now();
      this.#client.restart();
      for (const route of this.routes)
        route.answer = { kind: 'notAsked', reason: 'outOfReach', cause: this.problem.message };
    }
  }

  /** A selector only says where to begin: a verdict on a part of a topology would be wrong. */
  #fitRoutes(): void {
    if (this.#isDisposed) return;
    const selected = this.#candidates.filter(({ object }) => this.#selects(object.metadata.labels ?? {}));
    const families = new Set([...selected.map(({ family }) => family), ...this.#mentioned]);
    const wanted = new Map(
      this.#candidates.filter(({ family }) => families.has(family)).map((one) => [one.name, one]),
    );
    for (const [name, route] of this.#routes) {
      const { pod, port } = wanted.get(name) ?? {};
      if (pod?.uid === route.candidate.pod.uid && port === route.candidate.port) continue;
      route.close();
      this.#routes.delete(name);
    }
    const read = this.entry.readsSecrets ? this.#readSecrets : undefined;
    for (const [name, candidate] of wanted) {
      const open = () => new PodRoute(candidate, this.#client, read, this.options.now);
      getOrCreate(this.#routes, name, open).candidate = candidate;
    }
  }

  #followMentions(): void {
    const others = this.#candidates.filter(({ name }) => !this.#routes.has(name));
    if (others.length === 0) return;
    const mentions = this.routes.flatMap(mentionsOf);
    for (const other of others)
      if (mentions.some(({ ip, port }) => isCandidateAt(other, ip, port))) this.#mentioned.add(other.family);
    this.#fitRoutes();
  }

  #ask(route: PodRoute): Promise<void> {
    return getOrCreate(this.#asking, route, () =>
      this.#limit(() => route.ask()).finally(() => {
        this.#asking.delete(route);
        this.options.onAnswer();
      }),
    );
  }

  /** Sentinels may be in pods that were not selected, or outside the namespace. */
  async #listen(): Promise<void> {
    const { now, log } = this.options;
    const isDue = ({ candidate, answer }: PodRoute): boolean =>
      answer.kind === 'data' &&
      !answer.cluster &&
      now() - (this.#listened.get(candidate.name)?.at ?? -Infinity) > AGAIN_MS.listen;
    if (!this.routes.some(isDue)) return;
    const listening = this.topologies().map(async ({ nodes }) => {
      const routes = nodes.flatMap(({ name }) => this.#routes.get(name) ?? []);
      const by = routes.find(isDue);
      if (!by) return;
      const state = { at: now(), isKnown: this.#listened.get(by.candidate.name)?.isKnown ?? false };
      for (const { candidate } of routes) this.#listened.set(candidate.name, state);
      const heard = routes.some(({ answer }) => answer.kind === 'sentinel')
        ? []
        : await hearSentinels(by.target).catch(debugOf(log, `sentinels of ${by.target.name}`));
      state.isKnown = Boolean(heard);
      for (const route of routes) route.greetings = undefined;
      by.greetings = (heard || []).map(greetingOf);
    });
    await Promise.all(listening);
  }

  readonly #readSecrets: ReadSecrets = async (names) => {
    const now = this.options.now();
    const secrets = new Map<string, Secret['data']>();
    const changedAt = new Map<string, number>();
    const problems: string[] = [];
    for (const name of names) {
      if (now - (this.#secrets.get(name)?.at ?? now) >= AGAIN_MS.secret) this.#secrets.delete(name);
      await getOrCreate(this.#secrets, name, () => ({ at: now, data: this.#client.secret(name) })).data.then(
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

const logPath = ({ name, container, waitsFor }: PodFacts, tail: number, more: string): string =>
  `pods/${name}/log?container=${waitsFor ?? container}&tailLines=${tail}${more}`;

/** Names topologies after their workloads. One keeps its name while its pods come and go. */
class TopologyNames {
  /** By family. */
  readonly #given = new Map<string, string>();

  /** @param groups the members of each topology */
  of(groups: readonly (readonly Candidate[])[]): string[] {
    const taken = new Set<string>();
    return groups.map((members) => {
      const data = members.filter(({ isSentinel }) => !isSentinel);
      const naming = data.length > 0 ? data : members;
      const workloads = naming.map(({ workload }) => workload).sort();
      const choices = [
        ...naming.flatMap(({ family }) => this.#given.get(family) ?? []),
        commonStart(workloads),
        ...workloads,
        ...members.map(({ name }) => name),
      ];
      const name = choices.find((one) => one !== '' && !taken.has(one)) ?? `${workloads[0]}-${taken.size}`;
      taken.add(name);
      for (const { family } of naming) this.#given.set(family, name);
      return name;
    });
  }
}

/** `cache-redis` for `cache-redis-master` and `cache-redis-replicas`. */
function commonStart(names: readonly string[]): string {
  const [first = [], ...others] = names.map((name) => name.split('-'));
  const end = first.findIndex((word, i) => others.some((other) => other[i] !== word));
  return first.slice(0, end < 0 ? undefined : end).join('-');
}
