/** Follows where the author of a tutorial is typing. */

import { groupBy } from '../../core/model/util/collections';
import {
  type Alias,
  addressAlias,
  DEFAULT_PORT,
  isContainerId,
  isLocal,
  isUnread,
  splitAlias,
  unreadAlias,
} from './aliases';
import { mentionsServer } from './headings';
import type { PastedCommand, Visit } from './pasted-command';

/** The server of a redis-cli that was given no address. */
export const IMPLIED = ':';

/** Where a command was entered. */
export type Where = Pick<PastedCommand, 'server' | 'database' | 'visit' | 'mayHaveMoved' | 'isAtDefault'>;

/** What the lines below are sent to. */
type Session =
  | { readonly kind: 'none' }
  /** A heading has named the server. */
  | { readonly kind: 'heading'; readonly server: Alias }
  /** `shows`: the address in its prompt. Inside a container, that says nothing about the server. */
  | {
      readonly kind: 'open';
      readonly server: Alias;
      readonly shows: Alias;
      readonly database: number | undefined;

      /** Only a sentence has opened it, so a prompt knows better. */
      readonly isTentative?: boolean;
      /** The sentence that has opened it. */
      readonly sentence?: string;
    };

/** Whose shell is open. */
type Terminal =
  | { readonly kind: 'unknown' }
  | { readonly kind: 'machine'; readonly name: string }
  /** `from` is the name in the prompt outside the container, and `shows` the one inside. */
  | {
      readonly kind: 'container';
      readonly name: Alias;
      readonly from: string | undefined;
      readonly shows?: string;
    };

const NONE: Session = { kind: 'none' };

export const DEFAULT_ADDRESS = `:${DEFAULT_PORT}`;

export class Author {
  #session = NONE;
  #terminal: Terminal = { kind: 'unknown' };
  /** The visit to which the next command belongs. */
  #visit: Visit = {};
  /** `opened`: a prompt has just been opened. `listed`: so have several in a row. `used`: the visit has commands. */
  #stage: 'idle' | 'opened' | 'listed' | 'used' = 'idle';
  /** Whether the text has spoken of a server since it last showed where the author is. */
  #mayHaveMoved = false;
  /** The aliases such as `web2:7000` that were made of a shell's prompt and a port. */
  readonly #onMachines = new Set<Alias>();

  /** @param hasSeveralMachines whether the prompts of the text's shells have different names */
  constructor(private readonly hasSeveralMachines: boolean) {}

  /** The container or machine whose shell is open, if its name tells a server from the others. */
  get host(): Alias | undefined {
    const terminal = this.#terminal;
    if (terminal.kind === 'unknown') return undefined;
    const { kind, name } = terminal;
    const isServer = isContainerId(name) || /master|primary|slave|replica|\D\d$/.test(name);
    return kind === 'container' || isServer || this.hasSeveralMachines ? name : undefined;
  }

  get isAtPrompt(): boolean {
    return this.#session.kind === 'open';
  }

  /** The server whose configuration file the text would be showing. */
  get fileOwner(): Alias | undefined {
    const session = this.#session;
    if (session.kind !== 'heading') return undefined;
    // The comments in a sentinel's file speak of its master.
    return this.#mayHaveMoved && !/sentinel/.test(session.server) ? undefined : session.server;
  }

  readHeading(server: Alias, line: string): void {
    const role = server === 'master' || server === 'replica' ? server : undefined;
    this.#session = role ? NONE : { kind: 'heading', server };
    this.#mayHaveMoved = role !== undefined;
    this.#visit = { intro: line, role };
    this.#stage = 'idle';
  }

  readProse(line: string): void {
    // Nobody opens a prompt to leave it at once.
    if (this.#stage !== 'opened' && mentionsServer(line)) this.doubt(line);
  }

  /** After this line, the author may be anywhere. */
  doubt(line: string): void {
    this.#mayHaveMoved = true;
    this.#visit = { intro: line };
    this.#stage = 'idle';
  }

  readOtherProgram(): void {
    if (this.#stage !== 'used') this.#stage = 'idle';
  }

  readShellPrompt(machine: string): void {
    const terminal = this.#terminal;
    // The container's own prompt is the first after `docker exec`.
    if (
      terminal.kind === 'container' &&
      machine !== terminal.from &&
      (terminal.shows ?? machine) === machine
    ) {
      this.#terminal = { ...terminal, shows: machine };
      this.#mayHaveMoved = false;
      return;
    }
    if (this.#session.kind === 'open' && (terminal.kind !== 'machine' || terminal.name !== machine))
      this.#session = NONE;
    this.#terminal = { kind: 'machine', name: machine };
    if (!this.host) return;
    // The prompt knows better than a heading.
    if (this.#session.kind === 'heading') this.#session = NONE;
    this.#mayHaveMoved = false;
    this.#visit = {};
    this.#stage = 'idle';
  }

  /** For a shell that `docker exec` or `ssh` opens. */
  enter(name: Alias): void {
    const terminal = this.#terminal;
    const from = terminal.kind === 'machine' ? terminal.name : undefined;
    this.#terminal = { kind: 'container', name, from };
    this.open(name, DEFAULT_ADDRESS, undefined);
    // A list of such lines offers a choice, or opens several terminals.
    if (this.#stage === 'listed') this.#mayHaveMoved = true;
  }

  leaveContainer(): void {
    const terminal = this.#terminal;
    if (terminal.kind !== 'container') return;
    this.#terminal = terminal.from ? { kind: 'machine', name: terminal.from } : { kind: 'unknown' };
  }

  /** The server that redis-cli reaches from the open shell, or from the container of `docker exec`. */
  serverAt(host: string | undefined, port: number | undefined, container?: Alias): Alias {
    if (!isLocal(host)) return addressAlias(host, port ?? DEFAULT_PORT);
    const inside = container ?? (this.#terminal.kind === 'container' ? this.#terminal.name : undefined);
    if (inside) return inContainer(inside, port);
    if (port === undefined) return this.host ?? IMPLIED;
    if (!this.hasSeveralMachines || !this.host) return `:${port}`;
    if (port === DEFAULT_PORT) return this.host;
    const alias = `${this.host}:${port}`;
    this.#onMachines.add(alias);
    return alias;
  }

  /** A port that only one machine uses needs no machine's name, and then matches the addresses that have it. */
  shortAliases(): ReadonlyMap<Alias, Alias> {
    const byPort = groupBy([...this.#onMachines], (alias) => splitAlias(alias).port);
    return new Map(
      byPort.flatMap(([alias, ...more]) =>
        more.length === 0 ? [[alias, `:${splitAlias(alias).port}`]] : [],
      ),
    );
  }

  /**
   * For a call of redis-cli that opens a prompt.
   * @param isNamed whether that line says which server it is for
   */
  open(server: Alias, shows: Alias, database: number | undefined, isNamed = true): void {
    const session = this.#session;
    const named = !isNamed && session.kind === 'heading' ? session.server : server;
    const follows = this.#stage === 'opened' || this.#stage === 'listed';
    this.#session = { kind: 'open', server: named, shows, database };
    this.#visit = { ...(this.#stage !== 'used' && this.#visit), isOpened: true };
    this.#stage = follows && isNamed ? 'listed' : 'opened';
    if (isNamed) this.#mayHaveMoved = false;
  }

  /** For a line that may have opened a prompt, but cannot be read. */
  openUnread(line: string, isSentence = false): void {
    const port = / -p (\d+)/.exec(line)?.[1] ?? DEFAULT_PORT;
    this.open(unreadAlias(line), `:${port}`, / -n /.test(line) ? Number.NaN : 0);
    if (isSentence) this.noteOpenedBy(line);
  }

  noteOpenedBy(sentence: string): void {
    Object.assign(this.#session, { sentence, isTentative: !/docker|podman|kubectl|ssh/.test(sentence) });
  }

  /** A sentence that is followed by another, and not by commands, may only have mentioned redis-cli. */
  doubtUnusedPrompt(): void {
    const session = this.#session;
    if (session.kind === 'open' && session.sentence && !isUnread(session.server) && this.#stage !== 'used')
      this.openUnread(session.sentence, true);
  }

  connect(host: string | undefined, port: number): void {
    const session = this.#session;
    const address = addressAlias(host, port);
    this.open(address, address, session.kind === 'open' ? session.database : undefined);
  }

  close(): void {
    this.#session = NONE;
    this.#visit = {};
    this.#stage = 'idle';
  }

  /** After SELECT, the console is in the author's database by itself. */
  forgetDatabase(): void {
    if (this.#session.kind === 'open') this.#session = { ...this.#session, database: undefined };
  }

  /** For a command on the command line of redis-cli. */
  atCall(server: Alias, database: number, isNamed: boolean): Where {
    const session = this.#session;
    const named = !isNamed && session.kind === 'heading' ? session.server : server;
    return { ...this.#at(named, database), ...(isNamed ? { mayHaveMoved: false } : { isAtDefault: true }) };
  }

  /** For a command behind a prompt that shows an address. */
  atPrompt(host: string | undefined, port: number, database: number): Where {
    const session = this.#session.kind === 'open' && this.#session.isTentative ? NONE : this.#session;
    const shows = addressAlias(host, port);
    // Every container and machine has the default prompt, so it does not show where the author is.
    const isDefault = shows === DEFAULT_ADDRESS;
    const isSame = session.kind === 'open' ? session.shows === shows : isDefault;
    const server =
      isSame && session.kind !== 'none' ? session.server : this.serverAt(host, isDefault ? undefined : port);
    if (!isSame && this.#stage === 'used') this.#visit = {};
    if (!isDefault) this.#mayHaveMoved = false;
    this.#session = { kind: 'open', server, shows, database };
    return { ...this.#at(server, database), isAtDefault: isDefault };
  }

  /** For a command behind a prompt such as `redis>`, or behind none. */
  atBareLine(): Where {
    const session = this.#session;
    const machine = this.hasSeveralMachines ? this.host : undefined;
    const server = session.kind === 'none' ? machine : session.server;
    return this.#at(server, session.kind === 'open' ? session.database : undefined);
  }

  #at(server: Alias | undefined, database: number | undefined): Where {
    this.#stage = 'used';
    return { server, database, visit: this.#visit, mayHaveMoved: this.#mayHaveMoved };
  }
}

function inContainer(container: Alias, port: number | undefined): Alias {
  if (isUnread(container)) return container;
  const own = splitAlias(container).port;
  if (port === undefined || port === own || port === DEFAULT_PORT) return container;
  return own === undefined ? `${container}:${port}` : `:${port}`;
}
