import type { ExtensionContext } from 'vscode';
import { errorMessage, warnOf } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { deepEqual } from '../../core/model/util/deep-equal';
import { parseJson } from '../../core/model/util/json';
import type { AddressEntry } from '../../diagnosis/addresses/address-entry';
import { AddressMonitor, type SavedAccess } from '../../diagnosis/addresses/address-monitor';
import type { AddressSurvey } from '../../diagnosis/addresses/address-survey';
import type { NamespaceEntry } from '../../diagnosis/kubernetes/kubectl';
import type { PodSurvey } from '../../diagnosis/kubernetes/pod-survey';
import { settings } from '../core/settings';

type Storage = Pick<ExtensionContext, 'workspaceState' | 'secrets'>;

interface Saved {
  readonly entry: AddressEntry;
  /** The key of its logins in the secret storage, which all workspaces share. */
  readonly secret?: string | undefined;
}

const KEY = 'addresses';

const NAMESPACES = 'namespaces';

/** One server that answers is enough to find the others. */
const MAX_KNOWN = 20;

const savedIn = ({ workspaceState }: Storage): Record<string, Saved> => workspaceState.get(KEY, {});

const namespacesIn = ({ workspaceState }: Storage): Record<string, NamespaceEntry> =>
  workspaceState.get(NAMESPACES) ?? {};

const load = (storage: Storage): Promise<SavedAccess[]> =>
  Promise.all(
    Object.values(savedIn(storage)).map(async ({ entry, secret }) => {
      try {
        // The message of JSON.parse would quote the passwords.
        const logins = parseJson((secret && (await storage.secrets.get(secret))) ?? '[]');
        return Array.isArray(logins)
          ? { entry, logins }
          : { entry, logins: [], unreadable: 'what is stored is damaged' };
      } catch (error) {
        return { entry, logins: [], unreadable: errorMessage(error) };
      }
    }),
  );

/** The servers that a workspace watches by address or in Kubernetes. Not a setting: a repository must not say where passwords go. */
export class SavedAddresses extends AddressMonitor {
  readonly #storage: Storage;

  constructor(storage: Storage, log: Log) {
    super({
      log,
      intervalMs: settings.pollIntervalMs,
      saved: () => load(storage),
      savedNamespaces: () => Object.values(namespacesIn(storage)),
    });
    this.#storage = storage;
    this.store.subscribe(({ kind }) => {
      if (kind === 'list') this.#remember().catch(warnOf(log, 'saved addresses'));
    });
  }

  /** Stores where the servers are, so that the next window finds them even if those that the user named are down. */
  async #remember(): Promise<void> {
    const before = savedIn(this.#storage);
    const entries = Object.entries(before).map(([id, saved]) => {
      const nodes = this.store.get(id)?.nodes ?? [];
      const known = nodes.map(({ name }) => name).slice(0, MAX_KNOWN);
      const isNews = known.length > 1 && nodes.some(({ answer }) => 'server' in answer);
      return [id, isNews ? { ...saved, entry: { ...saved.entry, known } } : saved] as const;
    });
    const after = Object.fromEntries(entries);
    if (!deepEqual(after, before)) await this.#storage.workspaceState.update(KEY, after);
  }

  async add(survey: AddressSurvey): Promise<void> {
    const { entry, logins } = survey.access;
    const secret = logins.length > 0 ? `logins ${crypto.randomUUID()}` : undefined;
    if (secret) await this.#storage.secrets.store(secret, JSON.stringify(logins));
    await this.#replace(survey.id, { entry, secret });
    this.show(survey);
  }

  async addNamespace(survey: PodSurvey): Promise<void> {
    await this.relist();
    await this.#storage.workspaceState.update(NAMESPACES, {
      ...namespacesIn(this.#storage),
      [survey.id]: survey.entry,
    });
    this.show(survey);
  }

  /** @param id that of a topology that is watched by address, or of a namespace */
  async remove(id: string): Promise<void> {
    const { [id]: namespace, ...others } = namespacesIn(this.#storage);
    await (namespace
      ? this.#storage.workspaceState.update(NAMESPACES, others)
      : this.#replace(id, undefined));
    this.hide(id);
  }

  async #replace(id: string, saved: Saved | undefined): Promise<void> {
    await this.relist();
    const { [id]: before, ...others } = savedIn(this.#storage);
    await this.#storage.workspaceState.update(KEY, saved ? { ...others, [id]: saved } : others);
    if (!before?.secret) return;
    // The list has changed already, so the servers must be shown or hidden even if the secret storage is unavailable.
    await Promise.resolve(this.#storage.secrets.delete(before.secret)).catch((error: unknown) =>
      this.log.error(`saved addresses, deleting the logins of ${id}: ${errorMessage(error)}`),
    );
  }
}
