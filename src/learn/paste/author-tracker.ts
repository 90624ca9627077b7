/** Follows where the author of a tutorial is typing. */

import { groupBy } from '../../core/model/util/collections';
import {
  DEFAULT_REDIS_PORT,
  isContainerId,
  isLocalOrNoHost,
  isPlaceholderAlias,
  type PastedServerAlias,
  placeholderAliasForUnparsedLine,
  serverAliasForAddress,
  splitServerAlias,
} from './aliases';
import { mentionsServer } from './headings';
import type { PastedCommand, SameServerSection } from './pasted-command';

/** The server of a redis-cli that was given no address. */
export const DEFAULT_CLI_SERVER_ALIAS = ':';

/** Where a command was entered. */
export type CommandLocation = Pick<
  PastedCommand,
  'server' | 'database' | 'section' | 'mayHaveSwitchedServer' | 'isAtDefaultAddress'
>;

/** The destination of the lines that follow. */
type AuthorCliSession =
  | { readonly kind: 'none' }
  /** A heading has named the server. */
  | { readonly kind: 'heading'; readonly server: PastedServerAlias }
  /** `promptAddress` is the address in its prompt. Inside a container, that says nothing about the server. */
  | {
      readonly kind: 'open';
      readonly server: PastedServerAlias;
      readonly promptAddress: PastedServerAlias;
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
      readonly name: PastedServerAlias;
      readonly outerHost: string | undefined;
      readonly innerHost?: string;
    };

const NO_SESSION: AuthorCliSession = { kind: 'none' };

export const DEFAULT_ADDRESS_ALIAS = `:${DEFAULT_REDIS_PORT}`;

export class AuthorLocationTracker {
  #session = NO_SESSION;
  #shell: OpenShell = { kind: 'unknown' };
  /** The visit to which the next command belongs. */
  #visit: SameServerSection = {};
  /** `opened`: a prompt has just been opened. `listed`: so have several in a row. `used`: the visit has commands. */
  #promptStage: 'idle' | 'opened' | 'listed' | 'used' = 'idle';
  /** Whether the text has spoken of a server since it last showed where the author is. */
  #mayHaveSwitchedServer = false;
  /** The aliases such as `web2:7000` that were made of a shell's prompt and a port. */
  readonly #machineAliases = new Set<PastedServerAlias>();

  /** @param hasSeveralMachines whether the prompts of the text's shells have different names */
  constructor(private readonly hasSeveralMachines: boolean) {}

  /** The container or machine whose shell is open, if its name tells a server from the others. */
  get host(): PastedServerAlias | undefined {
    const shell = this.#shell;
    if (shell.kind === 'unknown') return undefined;
    const { kind, name } = shell;
    const looksLikeServerName = isContainerId(name) || /master|primary|slave|replica|\D\d$/.test(name);
    return kind === 'container' || looksLikeServerName || this.hasSeveralMachines ? name : undefined;
  }

  get isAtRedisPrompt(): boolean {
    return this.#session.kind === 'open';
  }

  /** The server whose configuration file the text would be showing. */
  get configFileOwner(): PastedServerAlias | undefined {
    const session = this.#session;
    if (session.kind !== 'heading') return undefined;
    // The comments in a sentinel's file speak of its master.
    return this.#mayHaveSwitchedServer && !/sentinel/.test(session.server) ? undefined : session.server;
  }

  readHeading(server: PastedServerAlias, line: string): void {
    const role = server === 'master' || server === 'replica' ? server : undefined;
    this.#session = role ? NO_SESSION : { kind: 'heading', server };
    this.#mayHaveSwitchedServer = role !== undefined;
    this.#visit = { introLine: line, role };
    this.#promptStage = 'idle';
  }

  readProse(line: string): void {
    // Nobody opens a prompt to leave it at once.
    if (this.#promptStage !== 'opened' && mentionsServer(line)) this.noteUnknownLocation(line);
  }

  /** After this line, the author may be anywhere. */
  noteUnknownLocation(line: string): void {
    this.#mayHaveSwitchedServer = true;
    this.#visit = { introLine: line };
    this.#promptStage = 'idle';
  }

  noteOtherShellCommand(): void {
    if (this.#promptStage !== 'used') this.#promptStage = 'idle';
  }

  readShellPrompt(promptHostname: string): void {
    const shell = this.#shell;
    // The container's own prompt is the first after `docker exec`.
    if (
      shell.kind === 'container' &&
      promptHostname !== shell.outerHost &&
      (shell.innerHost ?? promptHostname) === promptHostname
    ) {
      this.#shell = { ...shell, innerHost: promptHostname };
      this.#mayHaveSwitchedServer = false;
      return;
    }
    if (this.#session.kind === 'open' && (shell.kind !== 'machine' || shell.name !== promptHostname))
      this.#session = NO_SESSION;
    this.#shell = { kind: 'machine', name: promptHostname };
    if (!this.host) return;
    // The prompt overrides a heading.
    if (this.#session.kind === 'heading') this.#session = NO_SESSION;
    this.#mayHaveSwitchedServer = false;
    this.#visit = {};
    this.#promptStage = 'idle';
  }

  /** For a shell that `docker exec` or `ssh` opens. */
  enterShell(name: PastedServerAlias): void {
    const shell = this.#shell;
    const outerHost = shell.kind === 'machine' ? shell.name : undefined;
    this.#shell = { kind: 'container', name, outerHost };
    this.openRedisPrompt(name, DEFAULT_ADDRESS_ALIAS, undefined);
    // A list of such lines offers a choice, or opens several terminals.
    if (this.#promptStage === 'listed') this.#mayHaveSwitchedServer = true;
  }

  leaveContainer(): void {
    const shell = this.#shell;
    if (shell.kind !== 'container') return;
    this.#shell = shell.outerHost ? { kind: 'machine', name: shell.outerHost } : { kind: 'unknown' };
  }

  /** The server that redis-cli reaches from the open shell, or from the container of `docker exec`. */
  serverAt(
    host: string | undefined,
    port: number | undefined,
    container?: PastedServerAlias,
  ): PastedServerAlias {
    if (!isLocalOrNoHost(host)) return serverAliasForAddress(host, port ?? DEFAULT_REDIS_PORT);
    const containerName = container ?? (this.#shell.kind === 'container' ? this.#shell.name : undefined);
    if (containerName) return aliasInContainer(containerName, port);
    if (port === undefined) return this.host ?? DEFAULT_CLI_SERVER_ALIAS;
    if (!this.hasSeveralMachines || !this.host) return `:${port}`;
    if (port === DEFAULT_REDIS_PORT) return this.host;
    const alias = `${this.host}:${port}`;
    this.#machineAliases.add(alias);
    return alias;
  }

  /** A port that only one machine uses needs no machine's name, and then matches the addresses that have it. */
  portOnlyAliasByMachineAlias(): ReadonlyMap<PastedServerAlias, PastedServerAlias> {
    const byPort = groupBy([...this.#machineAliases], (alias) => splitServerAlias(alias).port);
    return new Map(
      byPort.flatMap(([alias, ...otherAliases]) =>
        otherAliases.length === 0 ? [[alias, `:${splitServerAlias(alias).port}`]] : [],
      ),
    );
  }

  /**
   * For a call of redis-cli that opens a prompt.
   * @param namesServer whether that line says which server it is for
   */
  openRedisPrompt(
    server: PastedServerAlias,
    promptAddress: PastedServerAlias,
    database: number | undefined,
    namesServer = true,
  ): void {
    const session = this.#session;
    const namedServer = !namesServer && session.kind === 'heading' ? session.server : server;
    const followsPrompt = this.#promptStage === 'opened' || this.#promptStage === 'listed';
    this.#session = { kind: 'open', server: namedServer, promptAddress, database };
    this.#visit = { ...(this.#promptStage !== 'used' && this.#visit), showsCliStart: true };
    this.#promptStage = followsPrompt && namesServer ? 'listed' : 'opened';
    if (namesServer) this.#mayHaveSwitchedServer = false;
  }

  /** For a line that may have opened a prompt, but cannot be read. */
  openUnparsedPrompt(line: string, isSentence = false): void {
    const port = / -p (\d+)/.exec(line)?.[1] ?? DEFAULT_REDIS_PORT;
    this.openRedisPrompt(
      placeholderAliasForUnparsedLine(line),
      `:${port}`,
      / -n /.test(line) ? Number.NaN : 0,
    );
    if (isSentence) this.notePromptOpenedBySentence(line);
  }

  notePromptOpenedBySentence(sentence: string): void {
    Object.assign(this.#session, { sentence, isTentative: !/docker|podman|kubectl|ssh/.test(sentence) });
  }

  /** A sentence that is followed by another, and not by commands, may only have mentioned redis-cli. */
  markUnusedPromptAsUnparsed(): void {
    const session = this.#session;
    if (
      session.kind === 'open' &&
      session.sentence &&
      !isPlaceholderAlias(session.server) &&
      this.#promptStage !== 'used'
    )
      this.openUnparsedPrompt(session.sentence, true);
  }

  noteConnectCommand(host: string | undefined, port: number): void {
    const session = this.#session;
    const address = serverAliasForAddress(host, port);
    this.openRedisPrompt(address, address, session.kind === 'open' ? session.database : undefined);
  }

  closeRedisPrompt(): void {
    this.#session = NO_SESSION;
    this.#visit = {};
    this.#promptStage = 'idle';
  }

  /** After SELECT, the console is in the author's database by itself. */
  forgetDatabase(): void {
    if (this.#session.kind === 'open') this.#session = { ...this.#session, database: undefined };
  }

  /** For a command on the command line of redis-cli. */
  locateCliCall(server: PastedServerAlias, database: number, namesServer: boolean): CommandLocation {
    const session = this.#session;
    const namedServer = !namesServer && session.kind === 'heading' ? session.server : server;
    return {
      ...this.#locate(namedServer, database),
      ...(namesServer ? { mayHaveSwitchedServer: false } : { isAtDefaultAddress: true }),
    };
  }

  /** For a command behind a prompt that shows an address. */
  locatePromptLine(host: string | undefined, port: number, database: number): CommandLocation {
    const session = this.#session.kind === 'open' && this.#session.isTentative ? NO_SESSION : this.#session;
    const promptAddress = serverAliasForAddress(host, port);
    // Every container and machine has the default prompt, so it does not show where the author is.
    const isDefaultPrompt = promptAddress === DEFAULT_ADDRESS_ALIAS;
    const isSameSession = session.kind === 'open' ? session.promptAddress === promptAddress : isDefaultPrompt;
    const server =
      isSameSession && session.kind !== 'none'
        ? session.server
        : this.serverAt(host, isDefaultPrompt ? undefined : port);
    if (!isSameSession && this.#promptStage === 'used') this.#visit = {};
    if (!isDefaultPrompt) this.#mayHaveSwitchedServer = false;
    this.#session = { kind: 'open', server, promptAddress, database };
    return { ...this.#locate(server, database), isAtDefaultAddress: isDefaultPrompt };
  }

  /** For a command behind a prompt such as `redis>`, or behind none. */
  locateBareLine(): CommandLocation {
    const session = this.#session;
    const machine = this.hasSeveralMachines ? this.host : undefined;
    const server = session.kind === 'none' ? machine : session.server;
    return this.#locate(server, session.kind === 'open' ? session.database : undefined);
  }

  #locate(server: PastedServerAlias | undefined, database: number | undefined): CommandLocation {
    this.#promptStage = 'used';
    return { server, database, section: this.#visit, mayHaveSwitchedServer: this.#mayHaveSwitchedServer };
  }
}

function aliasInContainer(container: PastedServerAlias, port: number | undefined): PastedServerAlias {
  if (isPlaceholderAlias(container)) return container;
  const containerPort = splitServerAlias(container).port;
  if (port === undefined || port === containerPort || port === DEFAULT_REDIS_PORT) return container;
  return containerPort === undefined ? `${container}:${port}` : `:${port}`;
}
