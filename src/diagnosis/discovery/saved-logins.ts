import type { Login } from '../../core/model/secrets';
import type { SecretStore } from '../../core/monitor/discoverer';

/**
 * Logins entered by the user. A new one is used even before it is saved. Servers are identified by container id and
 * port, because a later container with the same name may be a different server.
 */
export class SavedLogins {
  readonly #secrets: SecretStore;
  readonly #now: () => number;
  readonly #enteredLogins = new Map<string, Login>();

  constructor(secrets: SecretStore, now: () => number) {
    this.#secrets = secrets;
    this.#now = now;
  }

  async get(serverKey: string): Promise<Login | undefined> {
    const enteredLogin = this.#enteredLogins.get(serverKey);
    if (enteredLogin) return enteredLogin;
    const [password, user] = await Promise.all([
      this.#secrets.get(passwordKey(serverKey)),
      this.#secrets.get(userKey(serverKey)),
    ]);
    if (password === undefined) return undefined;
    return user ? { user, password } : { password };
  }

  /** Uses a login for this session only, to find out whether the server accepts it. */
  useWithoutSaving(serverKey: string, login: Login): void {
    this.#enteredLogins.set(serverKey, login);
  }

  /** Saves the login after the server accepted it. */
  async save(serverKey: string): Promise<void> {
    const login = this.#enteredLogins.get(serverKey);
    if (!login) return;
    await this.#updateLastSeen((lastSeen) => lastSeen.set(serverKey, this.#now()));
    if (login.user === undefined) await this.#secrets.delete(userKey(serverKey));
    else await this.#secrets.store(userKey(serverKey), login.user);
    await this.#secrets.store(passwordKey(serverKey), login.password);
  }

  /** Drops the login after the server rejected it. */
  discardUnsaved(serverKey: string): void {
    this.#enteredLogins.delete(serverKey);
  }

  /** Copies a login to a replacement container with the same data and users. */
  async copy(fromKey: string, toKey: string): Promise<void> {
    const login = await this.get(fromKey);
    if (!login) return;
    this.useWithoutSaving(toKey, login);
    await this.save(toKey);
  }

  /** Deletes the login after its container was removed. */
  async deleteSaved(serverKey: string): Promise<void> {
    this.discardUnsaved(serverKey);
    await this.#secrets.delete(passwordKey(serverKey));
    await this.#secrets.delete(userKey(serverKey));
    await this.#updateLastSeen((lastSeen) => lastSeen.delete(serverKey));
  }

  /**
   * Notes which containers an engine has, and deletes the logins for those that no engine has had for a month: they were
   * removed while no window was open. One engine alone does not prove it, as others may have the same address.
   */
  async pruneLoginsOfRemovedContainers(containerIds: ReadonlySet<string>): Promise<void> {
    const now = this.#now();
    await this.#updateLastSeen((lastSeen) => {
      for (const serverKey of lastSeen.keys())
        if (containerIds.has(serverKey.replace(/:\d+$/, ''))) lastSeen.set(serverKey, now);
    });
    for (const [serverKey, seenAt] of await this.#readLastSeen())
      if (now - seenAt > MAX_UNSEEN_AGE_MS) await this.deleteSaved(serverKey);
  }

  /** When each server with a saved login was last seen, ms since 1970. */
  async #readLastSeen(): Promise<Map<string, number>> {
    return new Map(Object.entries(JSON.parse((await this.#secrets.get(LAST_SEEN_KEY)) ?? '{}')));
  }

  async #updateLastSeen(change: (lastSeen: Map<string, number>) => void): Promise<void> {
    const lastSeen = await this.#readLastSeen();
    change(lastSeen);
    if (lastSeen.size === 0) await this.#secrets.delete(LAST_SEEN_KEY);
    else await this.#secrets.store(LAST_SEEN_KEY, JSON.stringify(Object.fromEntries(lastSeen)));
  }
}

/** A login is deleted when its container has not been seen for this long. */
const MAX_UNSEEN_AGE_MS = 30 * 86_400_000;

/**
 * The key of the index of saved logins. The index is no secret, but VS Code cannot list the keys of its secret storage.
 */
const LAST_SEEN_KEY = 'seen';

const passwordKey = (serverKey: string) => `password ${serverKey}`;

const userKey = (serverKey: string) => `user ${serverKey}`;
