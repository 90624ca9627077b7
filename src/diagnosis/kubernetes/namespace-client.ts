import { createInterface } from 'node:readline';
import type { Duplex, Readable } from 'node:stream';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import type { PodFacts } from '../../core/model/observed/pod-facts';
import { getOrCreate } from '../../core/model/util/collections';
import { parseJson } from '../../core/model/util/json';
import type { EncodedKubernetesSecret } from './api-types';
import {
  KubernetesLoginNeededFailure,
  type KubeTarget,
  kubernetesFailure,
  noReplyWithinMessage,
  RunningKubectl,
  runKubectl,
} from './kubectl';
import { openPodSocket, PortForward } from './pod-socket';
import { type KubeApiServerSettings, KubectlProxy, readKubeApiServerSettings } from './proxy';

export interface KubernetesSecret {
  readonly data: Readonly<Record<string, string>>;
  /** When its data was last written, ms since 1970. */
  readonly changedAt: number;
}

/** The pod is gone, has no node yet, or is not running. A port forward would fare no better. */
const POD_UNAVAILABLE_PATTERN = /not found|does not exist|have a host assigned|not running/i;

/** Reads one namespace with the user's kubectl, so that every way of logging in works. It cannot change anything. */
export class KubeNamespaceClient {
  /** The options that select the context and the namespace. */
  readonly kubectlOptions: readonly string[];
  readonly #basePath: string;
  readonly #closeController = new AbortController();
  /** By the pod's uid and the port. */
  readonly #forwards = new Map<string, PortForward>();
  #proxy: Promise<KubectlProxy | undefined> | undefined;
  #refusesWebSockets = false;
  #clusterAccess: Promise<KubeApiServerSettings> | undefined;
  /** The kubectl of a request that has no reply yet. */
  #pendingKubectl: RunningKubectl | undefined;

  constructor(readonly target: KubeTarget) {
    const { context, namespace } = target;
    this.kubectlOptions = [...(context === undefined ? [] : ['--context', context]), '-n', namespace];
    this.#basePath = `/api/v1/namespaces/${namespace}`;
  }

  /** The prompt of a login plugin, while a request waits for the login; empty otherwise. */
  get loginPrompt(): string {
    return this.#pendingKubectl?.errorOutput.trim() ?? '';
  }

  /** @throws Failure */
  getApiServerSettings(): Promise<KubeApiServerSettings> {
    this.#clusterAccess ??= readKubeApiServerSettings(this.target.context);
    return this.#clusterAccess;
  }

  /** @throws Failure, Cancelled */
  async read(path: string): Promise<string> {
    const { timeoutMs, hasLoginPlugin } = await this.getApiServerSettings();
    const lines: string[] = [];
    const signal = AbortSignal.timeout(timeoutMs);
    await this.streamLines(path, signal, (line) => lines.push(line));
    if (signal.aborted) {
      const messages = [
        this.loginPrompt,
        noReplyWithinMessage(timeoutMs),
        ...(hasLoginPlugin ? ['while getting credentials'] : []),
      ];
      throw kubernetesFailure(messages.join('\n'));
    }
    if (this.#closeController.signal.aborted) throw new Cancelled();
    this.#pendingKubectl = undefined;
    return lines.join('\n');
  }

  /** Passes on the lines of a reply until it ends or the signal is aborted. @throws Failure */
  async streamLines(path: string, stopSignal: AbortSignal, onLine: (line: string) => void): Promise<void> {
    const signal = AbortSignal.any([stopSignal, this.#closeController.signal]);
    const relay = async (input: Readable): Promise<void> => {
      for await (const line of createInterface({ input, signal })) onLine(line);
    };
    try {
      const proxy = await this.#startProxy();
      this.#pendingKubectl = proxy?.kubectl;
      if (proxy) return await relay(await proxy.get(`${this.#basePath}/${path}`, signal));
      const kubectl = new RunningKubectl(await this.#rawRequestArgs(path));
      this.#pendingKubectl = kubectl;
      try {
        await relay(kubectl.child.stdout);
        if (!signal.aborted && (await kubectl.exited) !== 0) throw kubernetesFailure(kubectl.errorOutput);
      } finally {
        kubectl.stop();
      }
    } catch (error) {
      if (!signal.aborted) throw error instanceof Failure ? error : kubernetesFailure(errorMessage(error));
    }
  }

  /** Connects to a port on a pod's loopback address. @throws Failure, Error */
  async connect({ name, uid }: PodFacts, port: number): Promise<Duplex> {
    const { isBehindProxy, timeoutMs } = await this.getApiServerSettings();
    const proxy = await this.#startProxy();
    if (proxy && !isBehindProxy && !this.#refusesWebSockets) {
      try {
        return await openPodSocket(proxy, `${this.#basePath}/pods/${name}/portforward?ports=${port}`);
      } catch (error) {
        if (
          error instanceof KubernetesLoginNeededFailure ||
          POD_UNAVAILABLE_PATTERN.test(errorMessage(error))
        )
          throw error;
        // A WebSocket needs the verb `get`, where many Roles have only `create`, and some gateways pass none.
        this.#refusesWebSockets = true;
      }
    }
    if (this.#closeController.signal.aborted) throw new Cancelled();
    const args = [...this.kubectlOptions, 'port-forward', `pod/${name}`, `:${port}`];
    return getOrCreate(this.#forwards, `${uid} ${port}`, () => new PortForward(args, timeoutMs)).open();
  }

  /** Ends the port forward to a server that is gone. */
  stopPortForward({ uid }: PodFacts, port: number): void {
    this.#forwards.get(`${uid} ${port}`)?.stop();
    this.#forwards.delete(`${uid} ${port}`);
  }

  /** Reads a Secret with kubectl itself, because the proxy refuses Secrets. @throws Failure */
  async readSecret(name: string): Promise<KubernetesSecret> {
    const reply = await runKubectl(
      await this.#rawRequestArgs(`secrets/${name}`),
      (await this.getApiServerSettings()).timeoutMs,
    );
    return decodeSecret((parseJson(reply) ?? {}) as EncodedKubernetesSecret);
  }

  /** A running kubectl does not notice a new login in its configuration. */
  restart(): void {
    void this.#proxy?.then(
      (proxy) => proxy?.kubectl.stop(),
      () => undefined, // The proxy never ran, and its caller has already received the error.
    );
    this.#proxy = undefined;
    this.#clusterAccess = undefined;
    this.#refusesWebSockets = false;
    for (const forward of this.#forwards.values()) forward.stop();
    this.#forwards.clear();
  }

  dispose(): void {
    this.#closeController.abort();
    this.restart();
  }

  async #rawRequestArgs(resource: string): Promise<string[]> {
    const { basePath: path, rootUrlOptions: rootOptions } = await this.getApiServerSettings();
    return [...this.kubectlOptions, ...rootOptions, 'get', '--raw', `${path}${this.#basePath}/${resource}`];
  }

  async #startProxy(): Promise<KubectlProxy | undefined> {
    const access = await this.getApiServerSettings();
    if (this.#closeController.signal.aborted) throw new Cancelled();
    this.#proxy ??= KubectlProxy.start(this.kubectlOptions, this.target.namespace, access);
    return this.#proxy;
  }
}

function decodeSecret({ data = {}, metadata }: EncodedKubernetesSecret): KubernetesSecret {
  const writes = metadata?.managedFields?.filter(({ fieldsV1 }) => fieldsV1?.['f:data']) ?? [];
  const times = [metadata?.creationTimestamp, ...writes.map(({ time }) => time)];
  return {
    data: Object.fromEntries(
      Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]),
    ),
    changedAt: Math.max(0, ...times.flatMap((time) => (time ? Date.parse(time) : []))),
  };
}
