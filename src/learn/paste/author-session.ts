/** Follows where the author of a tutorial is typing. */

import { groupBy } from '../../core/model/util/collections';
import {
  type Alias,
  addressAlias,
  DEFAULT_REDIS_PORT,
  isContainerId,
  isLocalOrNoHost,
  isUnparsedAlias,
  splitAlias,
  unparsedAlias,
} from './aliases';
import { mentionsServer } from './headings';
import type { PastedCommand, ServerVisit } from './pasted-command';

/** The server of a redis-cli that was given no address. */
export const IMPLIED_SERVER = ':';

/** Where a command was entered. */
export type CommandLocation = Pick<
  PastedCommand,
  'server' | 'database' | 'visit' | 'mayHaveMoved' | 'isAtDefault'
>;

/** The destination of the lines that follow. */
type CliSession =
  | { readonly kind: 'none' }
  /** A heading has named the server. */
  | { readonly kind: 'heading'; readonly server: Alias }
  /** `promptAddress` is the address in its prompt. Inside a container, that says nothing about the server. */
  | {
      readonly kind: 'open';
      readonly server: Alias;
      readonly promptAddress: Alias;
      readonly database: number | undefined;

      /** Only a sentence has opened the session, so a prompt overrides it. */
      readonly isTentative?: boolean;
      /** The sentence that has opened the session. */
      readonly sentence?: string;
    };

/** Whose shell is open. */
type OpenShell =
  | { readonly kind: 'unknown' }
  | { readonly kind: 'machine'; readonly name: string }
  /** `outerHost` is the name in the prompt outside the container, and `innerHost` the one inside. */
  | {
      readonly kind: 'container';
      readonly name: Alias;
      readonly from: string | undefined;
      readonly innerHost?: string;
    };

const NO_SESSION: CliSession = { kind: 'none' };

export const DEFAULT_ADDRESS = `:${DEFAULT_REDIS_PORT}`;

export class AuthorTracker {
  #session = NO_SESSION;
  #shell: OpenShell = { kind: 'unknown' };
  /** The visit to which the next command belongs. */
  #visit: ServerVisit = {};
  /** `opened`: a prompt has just been opened. `listed`: so have several in a row. `used`: the visit has commands. */
  #stage: 'idle' | 'opened' | 'listed' | 'used' = 'idle';
  /** Whether the text has spoken of a server since it last showed where the author is. */
  #mayHaveMoved = false;
  /** The aliases such as `web2:7000` that were made of a shell's prompt and a port. */
  readonly #machineAliases = new Set<Alias>();

  /** @param hasSeveralMachines whether the prompts of the text's shells have different names */
  constructor(private readonly hasSeveralMachines: boolean) {}

  /** The container or machine whose shell is open, if its name tells a server from the others. */
  get host(): Alias | undefined {
    const shell = this.#shell;
    if (shell.kind === 'unknown') return undefined;
    const { kind, name } = shell;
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
    this.#session = role ? NO_SESSION : { kind: 'heading', server };
    this.#mayHaveMoved = role !== undefined;
    this.#visit = { intro: line, role };
    this.#stage = 'idle';
  }

  readProse(line: string): void {
    // Nobody opens a prompt to leave it at once.
    if (this.#stage !== 'opened' && mentionsServer(line)) this.noteUnknownLocation(line);
  }

  /** After this line, the author may be anywhere. */
  noteUnknownLocation(line: string): void {
    this.#mayHaveMoved = true;
    this.#visit = { intro: line };
    this.#stage = 'idle';
  }

  readOtherProgram(): void {
    if (this.#stage !== 'used') this.#stage = 'idle';
  }

  readShellPrompt(machine: string): void {
    const shell = this.#shell;
    // The container's own prompt is the first after `docker exec`.
    if (shell.kind === 'container' && machine !== shell.from && (shell.innerHost ?? machine) === machine) {
      this.#shell = { ...shell, innerHost: machine };
      this.#mayHaveMoved = false;
      return;
    }
    if (this.#session.kind === 'open' && (shell.kind !== 'machine' || shell.name !== machine))
      this.#session = NO_SESSION;
    this.#shell = { kind: 'machine', name: machine };
    if (!this.host) return;
    // The prompt overrides a heading.
    if (this.#session.kind === 'heading') this.#session = NO_SESSION;
    this.#mayHaveMoved = false;
    this.#visit = {};
    this.#stage = 'idle';
  }

  /** For a shell that `docker exec` or `ssh` opens. */
  enterShell(name: Alias): void {
    const shell = this.#shell;
    const from = shell.kind === 'machine' ? shell.name : undefined;
    this.#shell = { kind: 'container', name, from };
    this.openPrompt(name, DEFAULT_ADDRESS, undefined);
    // A list of such lines offers a choice, or opens several terminals.
    if (this.#stage === 'listed') this.#mayHaveMoved = true;
  }

  leaveContainer(): void {
    const shell = this.#shell;
    if (shell.kind !== 'container') return;
    this.#shell = shell.from ? { kind: 'machine', name: shell.from } : { kind: 'unknown' };
  }

  /** The server that redis-cli reaches from the open shell, or from the container of `docker exec`. */
  serverAt(host: string | undefined, port: number | undefined, container?: Alias): Alias {
    if (!isLocalOrNoHost(host)) return addressAlias(host, port ?? DEFAULT_REDIS_PORT);
    const containerName = container ?? (this.#shell.kind === 'container' ? this.#shell.name : undefined);
    if (containerName) return aliasInContainer(containerName, port);
    if (port === undefined) return this.host ?? IMPLIED_SERVER;
    if (!this.hasSeveralMachines || !this.host) return `:${port}`;
    if (port === DEFAULT_REDIS_PORT) return this.host;
    const alias = `${this.host}:${port}`;
    this.#machineAliases.add(alias);
    return alias;
  }

  /** A port that only one machine uses needs no machine's name, and then matches the addresses that have it. */
  shortAliases(): ReadonlyMap<Alias, Alias> {
    const byPort = groupBy([...this.#machineAliases], (alias) => splitAlias(alias).port);
    return new Map(
      byPort.flatMap(([alias, ...otherAliases]) =>
        otherAliases.length === 0 ? [[alias, `:${splitAlias(alias).port}`]] : [],
      ),
    );
  }

  /**
   * For a call of redis-cli that opens a prompt.
   * @param isNamed whether that line says which server it is for
   */
  openPrompt(server: Alias, promptAddress: Alias, database: number | undefined, isNamed = true): void {
    const session = this.#session;
    const namedServer = !isNamed && session.kind === 'heading' ? session.server : server;
    const followsPrompt = this.#stage === 'opened' || this.#stage === 'listed';
    this.#session = { kind: 'open', server: namedServer, promptAddress, database };
    this.#visit = { ...(this.#stage !== 'used' && this.#visit), isOpened: true };
    this.#stage = followsPrompt && isNamed ? 'listed' : 'opened';
    if (isNamed) this.#mayHaveMoved = false;
  }

  /** For a line that may have opened a prompt, but cannot be read. */
  openUnparsedPrompt(line: string, isSentence = false): void {
    const port = / -p (\d+)/.exec(line)?.[1] ?? DEFAULT_REDIS_PORT;
    this.openPrompt(unparsedAlias(line), `:${port}`, / -n /.test(line) ? Number.NaN : 0);
    if (isSentence) this.noteOpenedBy(line);
  }

  noteOpenedBy(sentence: string): void {
    Object.assign(this.#session, { sentence, isTentative: !/docker|podman|kubectl|ssh/.test(sentence) });
  }

  /** A sentence that is followed by another, and not by commands, may only have mentioned redis-cli. */
  doubtUnusedPrompt(): void {
    const session = this.#session;
    if (
      session.kind === 'open' &&
      session.sentence &&
      !isUnparsedAlias(session.server) &&
      this.#stage !== 'used'
    )
      this.openUnparsedPrompt(session.sentence, true);
  }

  connect(host: string | undefined, port: number): void {
    const session = this.#session;
    const address = addressAlias(host, port);
    this.openPrompt(address, address, session.kind === 'open' ? session.database : undefined);
  }

  closePrompt(): void {
    this.#session = NO_SESSION;
    this.#visit = {};
    this.#stage = 'idle';
  }

  /** After SELECT, the console is in the author's database by itself. */
  forgetDatabase(): void {
    if (this.#session.kind === 'open') this.#session = { ...this.#session, database: undefined };
  }

  /** For a command on the command line of redis-cli. */
  locateCliCall(server: Alias, database: number, isNamed: boolean): CommandLocation {
    const session = this.#session;
    const namedServer = !isNamed && session.kind === 'heading' ? session.server : server;
    return {
      ...this.#locate(namedServer, database),
      ...(isNamed ? { mayHaveMoved: false } : { isAtDefault: true }),
    };
  }

  /** For a command behind a prompt that shows an address. */
  locatePromptLine(host: string | undefined, port: number, database: number): CommandLocation {
    const session = this.#session.kind === 'open' && this.#session.isTentative ? NO_SESSION : this.#session;
    const promptAddress = addressAlias(host, port);
    // Every container and machine has the default prompt, so it does not show where the author is.
    const isDefault = promptAddress === DEFAULT_ADDRESS;
    const isSame = session.kind === 'open' ? session.promptAddress === promptAddress : isDefault;
    const server =
      isSame && session.kind !== 'none' ? session.server : this.serverAt(host, isDefault ? undefined : port);
    if (!isSame && this.#stage === 'used') this.#visit = {};
    if (!isDefault) this.#mayHaveMoved = false;
    this.#session = { kind: 'open', server, promptAddress, database };
    return { ...this.#locate(server, database), isAtDefault: isDefault };
  }

  /** For a command behind a prompt such as `redis>`, or behind none. */
  locateBareLine(): CommandLocation {
    const session = this.#session;
    const machine = this.hasSeveralMachines ? this.host : undefined;
    const server = session.kind === 'none' ? machine : session.server;
    return this.#locate(server, session.kind === 'open' ? session.database : undefined);
  }

  #locate(server: Alias | undefined, database: number | undefined): CommandLocation {
    this.#stage = 'used';
    return { server, database, visit: this.#visit, mayHaveMoved: this.#mayHaveMoved };
  }
}

function aliasInContainer(container: Alias, port: number | undefined): Alias {
  if (isUnparsedAlias(container)) return container;
  const containerPort = splitAlias(container).port;
  if (port === undefined || port === containerPort || port === DEFAULT_REDIS_PORT) return container;
  return containerPort === undefined ? `${container}:${port}` : `:${port}`;
}
