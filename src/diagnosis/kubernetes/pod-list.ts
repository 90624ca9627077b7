import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { parseJson } from '../../core/model/util/json';
import type { KubernetesPod, KubernetesService, NamespaceListing } from './api-types';
import { kubernetesFailure } from './kubectl';
import type { KubeNamespaceClient } from './namespace-client';

/** How old a list may be while changes are being watched, and otherwise. Services are not watched. */
const MAX_LIST_AGE_MS = { watched: 30_000, unwatched: 3000 };

interface ApiList<Item> {
  readonly items: readonly Item[];
  readonly metadata: { readonly resourceVersion: string };
}

/** The pods and Services of a namespace, kept current. */
export class NamespaceListingCache {
  #listing: NamespaceListing | undefined;
  #listedAt = Number.NEGATIVE_INFINITY;
  #watchController: AbortController | undefined;
  #resourceVersion = '';
  #isWatchPermitted = true;

  constructor(
    private readonly client: KubeNamespaceClient,
    private readonly log: Log,
  ) {}

  /** The same object for as long as nothing changes. @throws Failure */
  async getListing(now: number): Promise<NamespaceListing> {
    // A single query needs no watch.
    if (this.#listing && this.#isWatchPermitted && !this.#watchController && this.#resourceVersion !== '')
      this.#startWatch();
    if (
      this.#listing &&
      now - this.#listedAt < MAX_LIST_AGE_MS[this.#watchController ? 'watched' : 'unwatched']
    )
      return this.#listing;
    this.#watchController?.abort();
    this.#watchController = undefined;
    this.#listing = undefined;
    // One after the other: without the proxy, each request could ask the user to log in.
    const pods = await this.#list<KubernetesPod>('pods');
    const services = await this.#list<KubernetesService>('services');
    const { target, kubectlOptions } = this.client;
    this.#listedAt = now;
    this.#resourceVersion = pods.metadata.resourceVersion;
    const kubectl = ['kubectl', ...kubectlOptions];
    this.#listing = {
      namespace: target.namespace,
      kubectlCommand: kubectl,
      pods: pods.items,
      services: services.items,
    };
    return this.#listing;
  }

  async #list<Item>(kind: string): Promise<ApiList<Item>> {
    const list = parseJson(await this.client.read(kind)) as ApiList<Item> | undefined;
    if (!Array.isArray(list?.items)) throw kubernetesFailure(`the reply is not a list of ${kind}`);
    return list;
  }

  #startWatch(): void {
    const watch = new AbortController();
    const path = `pods?watch=1&resourceVersion=${encodeURIComponent(this.#resourceVersion)}`;
    this.#watchController = watch;
    this.#resourceVersion = '';
    void this.client
      .streamLines(path, watch.signal, (line) => this.#applyWatchEvent(line))
      .catch((error: unknown) => {
        this.log.debug(`watching pods: ${errorMessage(error)}`);
        this.#isWatchPermitted = !/forbidden/i.test(errorMessage(error));
      })
      .finally(() => {
        if (this.#watchController === watch) this.#watchController = undefined;
      });
  }

  #applyWatchEvent(line: string): void {
    const { type, object } = (parseJson(line) ?? {}) as { type?: string; object?: KubernetesPod };
    if (!this.#listing || !object?.metadata.uid) return;
    const otherPods = this.#listing.pods.filter(({ metadata }) => metadata.name !== object.metadata.name);
    this.#listing = { ...this.#listing, pods: type === 'DELETED' ? otherPods : [...otherPods, object] };
  }
}
