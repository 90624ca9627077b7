import type { Login } from '../../core/model/secrets';
import type { SecretStore } from '../../core/monitor/discoverer';

/**
 * Logins entered by the user. A new one is used even before it is saved. Servers are identified by container id and
 * port, because a later container with the same name may be a different server.
 */
export class SavedLogins {
  readonly #secrets: SecretStore;
  readonly #now: () => number;
  readonly #typed = new Map<string, Login>();

  constructor(secrets: SecretStore, now: () => number) {
    this.#secrets = secrets;
    this.#now = now;
  }

  async of(server: string): Promise<Login | undefined> {
    const typed = this.#typed.get(server);
    if (typed) return typed;
    const [password, user] = await Promise.all([
      this.#secrets.get(passwordKey(server)),
      this.#secrets.get(userKey(server)),
    ]);
    if (password === undefined) return undefined;
    return user ? { user, password } : { password };
  }

  /** Uses a login for this session only, to find out whether the server accepts it. */
  attempt(server: string, login: Login): void {
    this.#typed.set(server, login);
  }

  /** Saves the login after the server accepted it. */
  async keep(server: string): Promise<void> {
    const login = this.#typed.get(server);
    if (!login) return;
    await this.#note((seen) => seen.set(server, this.#now()));
    if (login.user === undefined) await this.#secrets.delete(userKey(server));
    else await this.#secrets.store(userKey(server), login.user);
    await this.#secrets.store(passwordKey(server), login.password);
  }

  /** Drops the login after the server rejected it. */
  discard(server: string): void {
    this.#typed.delete(server);
  }

  /** Copies a login to a replacement container with the same data and users. */
  async copy(from: string, to: string): Promise<void> {
    const login = await this.of(from);
    if (!login) return;
    this.attempt(to, login);
    await this.keep(to);
  }

  /** Deletes the login after its container was removed. */
  async forget(server: string): Promise<void> {
    this.discard(server);
    await this.#secrets.delete(passwordKey(server));
    await this.#secrets.delete(userKey(server));
    await this.#note((seen) => seen.delete(server));
  }

  /**
   * Notes which containers an engine has, and deletes the logins for those that no engine has had for a month: they were
   * removed while no window was open. One engine alone does not prove it, as others may have the same address.
   */
  async see(containers: ReadonlySet<string>): Promise<void> {
    const now = this.#now();
    await this.#note((seen) => {
      for (const server of seen.keys())
        if (containers.has(server.replace(/:\d+$/, ''))) seen.set(server, now);
    });
    for (const [server, at] of await this.#seen()) if (now - at > UNSEEN_MS) await this.forget(server);
  }

  /** When each server with a saved login was last seen, ms since 1970. */
  async #seen(): Promise<Map<string, number>> {
    return new Map(Object.entries(JSON.parse((await this.#secrets.get(SEEN)) ?? '{}')));
  }

  async #note(change: (seen: Map<string, number>) => void): Promise<void> {
    const seen = await this.#seen();
    change(seen);
    if (seen.size === 0) await this.#secrets.delete(SEEN);
    else await this.#secrets.store(SEEN, JSON.stringify(Object.fromEntries(seen)));
  }
}

/** After how long without its container a login is deleted, ms. */
const UNSEEN_MS = 30 * 86_400_000;

/** No secret, but VS Code cannot list the keys of its secret storage. */
const SEEN = 'seen';

const passwordKey = (server: string) => `password ${server}`;

const userKey = (server: string) => `user ${server}`;
