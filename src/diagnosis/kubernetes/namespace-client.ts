import { createInterface } from 'node:readline';
import type { Duplex, Readable } from 'node:stream';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import type { PodFacts } from '../../core/model/observed/pod-facts';
import { getOrCreate } from '../../core/model/util/collections';
import { parseJson } from '../../core/model/util/json';
import type { ApiSecret } from './api-types';
import {
  type KubePlace,
  kubernetesFailure,
  NotLoggedIn,
  noReply,
  RunningKubectl,
  runKubectl,
} from './kubectl';
import { openPodSocket, PortForward } from './pod-socket';
import { ApiProxy, type ClusterAccess, readClusterAccess } from './proxy';

export interface Secret {
  readonly data: Readonly<Record<string, string>>;
  /** When its data was last written, ms since 1970. */
  readonly changedAt: number;
}

/** The pod is gone, has no node yet, or is not running. A port forward would fare no better. */
const IS_ABOUT_POD = /not found|does not exist|have a host assigned|not running/i;

/** Reads one namespace with the user's kubectl, so that every way of logging in works. It cannot change anything. */
export class NamespaceClient {
  /** The options that select the context and the namespace. */
  readonly options: readonly string[];
  readonly #base: string;
  readonly #closed = new AbortController();
  /** By the pod's uid and the port. */
  readonly #forwards = new Map<string, PortForward>();
  #proxy: Promise<ApiProxy | undefined> | undefined;
  #refusesWebSockets = false;
  #access: Promise<ClusterAccess> | undefined;
  /** The kubectl of a request that has no reply yet. */
  #waitingFor: RunningKubectl | undefined;

  constructor(readonly place: KubePlace) {
    const { context, namespace } = place;
    this.options = [...(context === undefined ? [] : ['--context', context]), '-n', namespace];
    this.#base = `/api/v1/namespaces/${namespace}`;
  }

  /** What a login plugin has told the user while a request waits for it; empty otherwise. */
  get loginPrompt(): string {
    return this.#waitingFor?.errors.trim() ?? '';
  }

  /** @throws Failure */
  access(): Promise<ClusterAccess> {
    this.#access ??= readClusterAccess(this.place.context);
    return this.#access;
  }

  /** @throws Failure, Cancelled */
  async read(path: string): Promise<string> {
    const { limitMs, hasLoginPlugin } = await this.access();
    const lines: string[] = [];
    const signal = AbortSignal.timeout(limitMs);
    await this.follow(path, signal, (line) => lines.push(line));
    if (signal.aborted) {
      const said = [
        this.loginPrompt,
        noReply(limitMs),
        ...(hasLoginPlugin ? ['while getting credentials'] : []),
      ];
      throw kubernetesFailure(said.join('\n'));
    }
    if (this.#closed.signal.aborted) throw new Cancelled();
    this.#waitingFor = undefined;
    return lines.join('\n');
  }

  /** Passes on the lines of a reply until it ends or the signal is aborted. @throws Failure */
  async follow(path: string, stop: AbortSignal, onLine: (line: string) => void): Promise<void> {
    const signal = AbortSignal.any([stop, this.#closed.signal]);
    const relay = async (input: Readable): Promise<void> => {
      for await (const line of createInterface({ input, signal })) onLine(line);
    };
    try {
      const proxy = await this.#startProxy();
      this.#waitingFor = proxy?.kubectl;
      if (proxy) return await relay(await proxy.get(`${this.#base}/${path}`, signal));
      const kubectl = new RunningKubectl(await this.#rawRequest(path));
      this.#waitingFor = kubectl;
      try {
        await relay(kubectl.child.stdout);
        if (!signal.aborted && (await kubectl.ended) !== 0) throw kubernetesFailure(kubectl.errors);
      } finally {
        kubectl.stop();
      }
    } catch (error) {
      if (!signal.aborted) throw error instanceof Failure ? error : kubernetesFailure(errorMessage(error));
    }
  }

  /** Connects to a port on a pod's loopback address. @throws Failure, Error */
  async connect({ name, uid }: PodFacts, port: number): Promise<Duplex> {
    const { isBehindProxy, limitMs } = await this.access();
    const proxy = await this.#startProxy();
    if (proxy && !isBehindProxy && !this.#refusesWebSockets) {
      try {
        return await openPodSocket(proxy, `${this.#base}/pods/${name}/portforward?ports=${port}`);
      } catch (error) {
        if (error instanceof NotLoggedIn || IS_ABOUT_POD.test(errorMessage(error))) throw error;
        // A WebSocket needs the verb `get`, where many Roles have only `create`, and some gateways pass none.
        this.#refusesWebSockets = true;
      }
    }
    if (this.#closed.signal.aborted) throw new Cancelled();
    const args = [...this.options, 'port-forward', `pod/${name}`, `:${port}`];
    return getOrCreate(this.#forwards, `${uid} ${port}`, () => new PortForward(args, limitMs)).open();
  }

  /** Ends the port forward to a server that is gone. */
  release({ uid }: PodFacts, port: number): void {
    this.#forwards.get(`${uid} ${port}`)?.stop();
    this.#forwards.delete(`${uid} ${port}`);
  }

  /** Not through the proxy, which refuses Secrets. @throws Failure */
  async secret(name: string): Promise<Secret> {
    const reply = await runKubectl(await this.#rawRequest(`secrets/${name}`), (await this.access()).limitMs);
    return readSecret((parseJson(reply) ?? {}) as ApiSecret);
  }

  /** A running kubectl does not notice a new login in its configuration. */
  restart(): void {
    void this.#proxy?.then(
      (proxy) => proxy?.kubectl.stop(),
      () => undefined, // It never ran, and whoever needed it has been told why.
    );
    this.#proxy = undefined;
    this.#access = undefined;
    this.#refusesWebSockets = false;
    for (const forward of this.#forwards.values()) forward.stop();
    this.#forwards.clear();
  }

  dispose(): void {
    this.#closed.abort();
    this.restart();
  }

  async #rawRequest(resource: string): Promise<string[]> {
    const { path, rootOptions } = await this.access();
    return [...this.options, ...rootOptions, 'get', '--raw', `${path}${this.#base}/${resource}`];
  }

  async #startProxy(): Promise<ApiProxy | undefined> {
    const access = await this.access();
    if (this.#closed.signal.aborted) throw new Cancelled();
    this.#proxy ??= ApiProxy.start(this.options, this.place.namespace, access);
    return this.#proxy;
  }
}

function readSecret({ data = {}, metadata }: ApiSecret): Secret {
  const writes = metadata?.managedFields?.filter(({ fieldsV1 }) => fieldsV1?.['f:data']) ?? [];
  const times = [metadata?.creationTimestamp, ...writes.map(({ time }) => time)];
  return {
    data: Object.fromEntries(
      Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]),
    ),
    changedAt: Math.max(0, ...times.flatMap((time) => (time ? Date.parse(time) : []))),
  };
}
