import type { Engine } from '../../core/docker/engine';
import { type ContainerTerminal, openContainerTerminal } from '../../core/docker/exec/terminal';
import { debugOnError, errorMessage, warnOnError } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { interactiveRedisCliCommand } from '../../topologies/nodes/cli-command';
import { CliPromptDriver } from './cli-prompt-driver';
import {
  acquireCliContainer,
  mayRedirectToUnreachableLoopback,
  type RedisCliContainer,
  readsCommandsFromInput,
} from './container';
import { type CliLogin, cliCommandForDiscoveredNode, PASSWORD_PROMPT_MARKER } from './redis-cli';

interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

interface CliSessionOptions {
  readonly engine: Engine;
  readonly topology: TopologySnapshot;
  readonly node: NodeSnapshot;
  readonly log: Log;
  /** The login, if the container does not hold it in the files that this extension writes. */
  readonly cliLogin: CliLogin | undefined;
  /** More arguments for redis-cli. */
  readonly args?: readonly string[];
  /** The session's name in CLIENT LIST, until redis-cli reconnects. */
  readonly clientName?: string;
  onData(text: string): void;
  /** The exit code is undefined if the engine could not report it. */
  onEnd(exitCode: number | undefined): void;
}

/** redis-cli on a terminal in a node's container, connected to the node and logged in. */
export class RedisCliTerminalSession {
  readonly #closeController = new AbortController();
  #terminal: ContainerTerminal | undefined;
  #container: RedisCliContainer | undefined;
  #size: TerminalSize | undefined;
  #outputBeforePassword = '';
  #isPasswordSent = false;
  readonly #promptDriver = new CliPromptDriver(
    (keys) => this.#terminal?.write(keys),
    (output) => this.options.onData(output),
  );

  constructor(private readonly options: CliSessionOptions) {
    // Only the newest versions of redis-cli have an option for this.
    if (options.clientName) this.#promptDriver.runHidden(`CLIENT SETNAME ${options.clientName}`);
  }

  /** Types a line at the next empty prompt, and leaves Enter to the user. */
  prefillLine(line: string): void {
    this.#promptDriver.prefillLine(line);
  }

  handleInput(data: string): void {
    // Anything typed before the password is sent would become part of it.
    if (!this.options.cliLogin?.login || this.#isPasswordSent) this.#promptDriver.onUserInput(data);
  }

  setDimensions(size: TerminalSize): void {
    this.#size = size;
    if (this.#terminal) void this.#applySize(this.#terminal);
  }

  async close(): Promise<void> {
    this.#closeController.abort();
    await this.#terminal?.close().catch(warnOnError(this.options.log, 'ending redis-cli'));
    await this.#releaseContainer();
  }

  /** @throws Failure, Cancelled */
  async open(size: TerminalSize | undefined): Promise<void> {
    this.#size = size;
    const { engine, topology, node, cliLogin, args = [] } = this.options;
    const isCluster = topology.shape === 'cluster';
    const command = [
      ...(cliLogin
        ? cliCommandForDiscoveredNode(node, isCluster, cliLogin)
        : interactiveRedisCliCommand(node, isCluster)),
      ...args,
    ];
    const redirectsToLoopback = await mayRedirectToUnreachableLoopback(
      engine,
      topology,
      node,
      args,
      this.#closeController.signal,
    );
    // A prompt stays in the node's container, for DEBUG and MODULE.
    const runsInNodeContainer = !redirectsToLoopback || readsCommandsFromInput(args);
    if (redirectsToLoopback && runsInNodeContainer)
      this.#promptDriver.nodeIpByPort = new Map(
        topology.nodes.flatMap(({ id, port, container }) =>
          id !== node.id && container?.ip ? [[port, container.ip]] : [],
        ),
      );
    const container = await acquireCliContainer(
      engine,
      node,
      runsInNodeContainer,
      this.#closeController.signal,
    );
    this.#container = container;
    const terminal = await openContainerTerminal(engine, container.id, command, {
      signal: this.#closeController.signal,
      onData: (data) => this.#onOutput(data),
      onEnd: (code, error) => {
        if (error !== undefined) this.options.log.warn(`redis-cli has no exit code: ${errorMessage(error)}`);
        void this.#onExit(code);
      },
    }).catch(async (error: unknown) => {
      await this.#releaseContainer();
      throw error;
    });
    // Set the size before sending the password. A client that does not know its width asks the terminal for it, and
    // the answer would be lost.
    const appliedSize = this.#size;
    // Without a password to wait for, the terminal may answer such a question meanwhile.
    if (!this.options.cliLogin?.login) this.#terminal = terminal;
    await this.#applySize(terminal);
    if (this.#closeController.signal.aborted) return terminal.close();
    this.#terminal = terminal;
    this.#sendPasswordIfAsked();
    if (this.#size !== appliedSize) await this.#applySize(terminal);
  }

  /** Shows the program's output, except for its request for the password, which is answered here. */
  #onOutput(data: string): void {
    if (!this.options.cliLogin?.login || this.#isPasswordSent) {
      this.#promptDriver.onCliOutput(data);
    } else {
      this.#outputBeforePassword += data;
      this.#sendPasswordIfAsked();
    }
  }

  #sendPasswordIfAsked(): void {
    const login = this.options.cliLogin?.login;
    const [before = '', after] = this.#outputBeforePassword.split(PASSWORD_PROMPT_MARKER);
    if (!login || after === undefined || !this.#terminal || this.#isPasswordSent) return;
    this.#isPasswordSent = true;
    this.#terminal.write(`${login.password}\n`);
    this.#promptDriver.onCliOutput(before + after);
  }

  async #applySize(terminal: ContainerTerminal): Promise<void> {
    if (!this.#size) return;
    // The program may just have ended, and a wrong width is harmless.
    await terminal
      .resize(this.#size.columns, this.#size.rows)
      .catch(debugOnError(this.options.log, 'terminal size'));
  }

  async #releaseContainer(): Promise<void> {
    const container = this.#container;
    this.#container = undefined;
    // Otherwise the engine removes it when this process ends.
    await container?.release().catch(warnOnError(this.options.log, 'container of redis-cli'));
  }

  async #onExit(exitCode: number | undefined): Promise<void> {
    if (this.#closeController.signal.aborted) return;
    // A terminal can stay open after its program, and must not keep the node's volume in use.
    await this.#releaseContainer();
    // The program ended without asking for the password: its output explains why.
    if (this.options.cliLogin?.login && !this.#isPasswordSent)
      this.options.onData(this.#outputBeforePassword);
    this.options.onEnd(exitCode);
  }
}
