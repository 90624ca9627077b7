import { getOrCreate } from '../cache';
import { plainClientName } from '../parse/client-list';
import type { ConnectionListener, ForwardedCommand } from './exchange';
import { Rhythm } from './rhythm';
import type { ClientBehavior } from './work-report';

/** Some clients give each connection a name of its own. */
const MAX_NAMES = 1000;

/** The clients of a program all ask for the slots when it starts. ms */
const START_MS = 3000;

/** Notices how clients follow a topology, by client name. They do that on connections that carry no work. */
export class ClientOptions {
  readonly #refreshes = new Map<string, Rhythm>();
  readonly #listening = new Set<string>();

  add(clientName: string, { subcommand, sentAt }: ForwardedCommand): void {
    if (subcommand && /^(?:slots|nodes|shards)$/.test(subcommand) && this.#refreshes.size < MAX_NAMES)
      getOrCreate(this.#refreshes, clientName, () => new Rhythm()).add(sentAt);
  }

  /** Hears a connection to a sentinel. */
  openSentinel(): ConnectionListener {
    let clientName = '';
    return {
      onCommand: (command) => {
        clientName = plainClientName(command.clientName ?? clientName);
        if (/^p?subscribe$/.test(command.name) && this.#listening.size < MAX_NAMES)
          this.#listening.add(clientName);
      },
      onReply() {},
      onUnknown() {},
      onClientEnd() {},
      onServerEnd() {},
      onClose() {},
    };
  }

  /** @param clientName undefined if all connections are those of one program */
  of(clientName: string | undefined): ClientBehavior {
    const isOwn = (name: string): boolean => clientName === undefined || name === clientName;
    const refreshesSlots = [...this.#refreshes].some(
      ([name, rhythm]) => isOwn(name) && rhythm.timesSince(rhythm.firstAt + START_MS) > 0,
    );
    return {
      ...(refreshesSlots && { refreshesSlots }),
      ...([...this.#listening].some(isOwn) && { listensToSentinels: true }),
    };
  }
}
