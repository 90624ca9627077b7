import type { ExtensionContext } from 'vscode';
import { errorMessage, warnOnError } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { deepEqual } from '../../core/model/util/deep-equal';
import { parseJson } from '../../core/model/util/json';
import type { WatchedAddressEntry } from '../../diagnosis/addresses/address-entry';
import type { AddressTopologyPoller } from '../../diagnosis/addresses/address-survey';
import type { WatchedNamespaceEntry } from '../../diagnosis/kubernetes/kubectl';
import type { NamespacePodPoller } from '../../diagnosis/kubernetes/pod-survey';
import { AddressMonitor, type SavedAddressEntry } from '../../diagnosis/watch/address-monitor';
import { settings } from '../core/settings';

type AddressStorage = Pick<ExtensionContext, 'workspaceState' | 'secrets'>;

interface SavedAddress {
  readonly entry: WatchedAddressEntry;
  /** The key of its logins in the secret storage, which all workspaces share. */
  readonly secret?: string | undefined;
}

const ADDRESSES_KEY = 'addresses';

const NAMESPACES_KEY = 'namespaces';

/** One server that answers is enough to find the others. */
const MAX_SAVED_PEER_ADDRESSES = 20;

const readSavedAddresses = ({ workspaceState }: AddressStorage): Record<string, SavedAddress> =>
  workspaceState.get(ADDRESSES_KEY, {});

const readSavedNamespaces = ({ workspaceState }: AddressStorage): Record<string, WatchedNamespaceEntry> =>
  workspaceState.get(NAMESPACES_KEY) ?? {};

const loadSavedAccess = (storage: AddressStorage): Promise<SavedAddressEntry[]> =>
  Promise.all(
    Object.values(readSavedAddresses(storage)).map(async ({ entry, secret }) => {
      try {
        // The message of JSON.parse would quote the passwords.
        const logins = parseJson((secret && (await storage.secrets.get(secret))) ?? '[]');
        return Array.isArray(logins)
          ? { entry, logins }
          : { entry, logins: [], loginReadError: 'what is stored is damaged' };
      } catch (error) {
        return { entry, logins: [], loginReadError: errorMessage(error) };
      }
    }),
  );

/** The servers that a workspace watches by address or in Kubernetes. Not a setting: a repository must not say where passwords go. */
export class SavedAddressMonitor extends AddressMonitor {
  readonly #storage: AddressStorage;

  constructor(storage: AddressStorage, log: Log) {
    super({
      log,
      intervalMs: settings.pollIntervalMs,
      loadSavedAddresses: () => loadSavedAccess(storage),
      loadSavedNamespaces: () => Object.values(readSavedNamespaces(storage)),
    });
    this.#storage = storage;
    this.store.subscribe(({ kind }) => {
      if (kind === 'list') this.#savePeerAddresses().catch(warnOnError(log, 'saved addresses'));
    });
  }

  /** Stores where the servers are, so that the next window finds them even if those that the user named are down. */
  async #savePeerAddresses(): Promise<void> {
    const before = readSavedAddresses(this.#storage);
    const entries = Object.entries(before).map(([id, saved]) => {
      const nodes = this.store.get(id)?.nodes ?? [];
      const peerAddresses = nodes.map(({ name }) => name).slice(0, MAX_SAVED_PEER_ADDRESSES);
      const shouldUpdate = peerAddresses.length > 1 && nodes.some(({ pollResult }) => 'server' in pollResult);
      return [
        id,
        shouldUpdate ? { ...saved, entry: { ...saved.entry, known: peerAddresses } } : saved,
      ] as const;
    });
    const after = Object.fromEntries(entries);
    if (!deepEqual(after, before)) await this.#storage.workspaceState.update(ADDRESSES_KEY, after);
  }

  async add(survey: AddressTopologyPoller): Promise<void> {
    const { entry, logins } = survey.entryWithLogins;
    const secretKey = logins.length > 0 ? `logins ${crypto.randomUUID()}` : undefined;
    if (secretKey) await this.#storage.secrets.store(secretKey, JSON.stringify(logins));
    await this.#replaceSavedAddress(survey.id, { entry, secret: secretKey });
    this.watch(survey);
  }

  async addNamespace(survey: NamespacePodPoller): Promise<void> {
    await this.relistTopologies();
    await this.#storage.workspaceState.update(NAMESPACES_KEY, {
      ...readSavedNamespaces(this.#storage),
      [survey.id]: survey.entry,
    });
    this.watch(survey);
  }

  /** @param id the id of a topology that is watched by address, or of a namespace */
  async remove(id: string): Promise<void> {
    const { [id]: namespace, ...others } = readSavedNamespaces(this.#storage);
    await (namespace
      ? this.#storage.workspaceState.update(NAMESPACES_KEY, others)
      : this.#replaceSavedAddress(id, undefined));
    this.unwatch(id);
  }

  async #replaceSavedAddress(id: string, saved: SavedAddress | undefined): Promise<void> {
    await this.relistTopologies();
    const { [id]: previous, ...others } = readSavedAddresses(this.#storage);
    await this.#storage.workspaceState.update(ADDRESSES_KEY, saved ? { ...others, [id]: saved } : others);
    if (!previous?.secret) return;
    // The list has changed already, so the servers must be shown or hidden even if the secret storage is unavailable.
    await Promise.resolve(this.#storage.secrets.delete(previous.secret)).catch((error: unknown) =>
      this.log.error(`saved addresses, deleting the logins of ${id}: ${errorMessage(error)}`),
    );
  }
}
