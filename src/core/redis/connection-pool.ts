import { NodeConnection } from './connection';
import type { Target } from './dial';

/** One connection per server, kept until the routes to the server change. */
export class Connections {
  readonly #byServer = new Map<string, NodeConnection>();

  /** The server's connection. Opens a new one if its routes have changed (another address or published port). */
  to(key: string, target: Target): NodeConnection {
    const present = this.#byServer.get(key);
    if (present?.key === target.key) return present;
    present?.close();
    const made = new NodeConnection(target);
    this.#byServer.set(key, made);
    return made;
  }

  keepOnly(isInUse: (key: string) => boolean): void {
    for (const key of this.#byServer.keys()) if (!isInUse(key)) this.drop(key);
  }

  /** Closes a server's connection, because the server stopped or must be reached differently. */
  drop(key: string): void {
    this.#byServer.get(key)?.close();
    this.#byServer.delete(key);
  }

  closeAll(): void {
    this.keepOnly(() => false);
  }
}
