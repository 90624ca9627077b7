import type { Engine } from '../../core/docker/engine';
import { type ContainerTerminal, openTerminal } from '../../core/docker/exec/terminal';
import { debugOf, errorMessage, warnOf } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { cliCommand } from '../../topologies/nodes/cli-command';
import { type CliContainer, cliContainerOf, isRedirectedToLoopback, readsCommands } from './container';
import { type CliLogin, foundCliCommand, READY_FOR_PASSWORD } from './redis-cli';
import { TerminalRedirections } from './terminal-redirections';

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
  readonly entrance: CliLogin | undefined;
  /** More arguments for redis-cli. */
  readonly args?: readonly string[];
  /** How it appears in CLIENT LIST, until it connects anew. */
  readonly clientName?: string;
  onData(text: string): void;
  /** The exit code is undefined if the engine could not report it. */
  onEnd(exitCode: number | undefined): void;
}

/** redis-cli on a terminal in a node's container, connected to the node and logged in. */
export class CliSession {
  readonly #closed = new AbortController();
  #terminal: ContainerTerminal | undefined;
  #container: CliContainer | undefined;
  #size: TerminalSize | undefined;
  /** Output received before the program asks for its password. */
  #heard = '';
  #handedOver = false;
  readonly #redirections = new TerminalRedirections(
    (keys) => this.#terminal?.write(keys),
    (output) => this.options.onData(output),
  );

  constructor(private readonly options: CliSessionOptions) {
    // Only the newest versions of redis-cli have an option for this.
    if (options.clientName) this.#redirections.runHidden(`CLIENT SETNAME ${options.clientName}`);
  }

  /** Types a line at the next empty prompt, and leaves Enter to the user. */
  suggest(line: string): void {
    this.#redirections.suggest(line);
  }

  handleInput(data: string): void {
    // Anything typed before the password is sent would become part of it.
    if (!this.options.entrance?.login || this.#handedOver) this.#redirections.fromUser(data);
  }

  setDimensions(size: TerminalSize): void {
    this.#size = size;
    if (this.#terminal) void this.#fit(this.#terminal);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#terminal?.close().catch(warnOf(this.options.log, 'ending redis-cli'));
    await this.#release();
  }

  /** @throws Failure, Cancelled */
  async open(size: TerminalSize | undefined): Promise<void> {
    this.#size = size;
    const { engine, topology, node, entrance, args = [] } = this.options;
    const cluster = topology.shape === 'cluster';
    const command = [
      ...(entrance ? foundCliCommand(node, cluster, entrance) : cliCommand(node, cluster)),
      ...args,
    ];
    const misled = await isRedirectedToLoopback(engine, topology, node, args, this.#closed.signal);
    // A prompt stays in the node's container, for DEBUG and MODULE.
    const isLocal = !misled || readsCommands(args);
    if (misled && isLocal)
      this.#redirections.detours = new Map(
        topology.nodes.flatMap(({ id, port, container }) =>
          id !== node.id && container?.ip ? [[port, container.ip]] : [],
        ),
      );
    const container = await cliContainerOf(engine, node, isLocal, this.#closed.signal);
    this.#container = container;
    const terminal = await openTerminal(engine, container.id, command, {
      signal: this.#closed.signal,
      onData: (data) => this.#show(data),
      onEnd: (code, error) => {
        if (error !== undefined) this.options.log.warn(`redis-cli has no exit code: ${errorMessage(error)}`);
        void this.#end(code);
      },
    }).catch(async (error: unknown) => {
      await this.#release();
      throw error;
    });
    // Set the size before sending the password. A client that does not know its width asks the terminal for it, and
    // the answer would be lost.
    const fitted = this.#size;
    // Without a password to wait for, the terminal may answer such a question meanwhile.
    if (!this.options.entrance?.login) this.#terminal = terminal;
    await this.#fit(terminal);
    if (this.#closed.signal.aborted) return terminal.close();
    this.#terminal = terminal;
    this.#handOver();
    if (this.#size !== fitted) await this.#fit(terminal);
  }

  /** Shows the program's output, except for its request for the password, which is answered here. */
  #show(data: string): void {
    if (!this.options.entrance?.login || this.#handedOver) {
      this.#redirections.fromProgram(data);
    } else {
      this.#heard += data;
      this.#handOver();
    }
  }

  #handOver(): void {
    const login = this.options.entrance?.login;
    const [before = '', after] = this.#heard.split(READY_FOR_PASSWORD);
    if (!login || after === undefined || !this.#terminal || this.#handedOver) return;
    this.#handedOver = true;
    this.#terminal.write(`${login.password}\n`);
    this.#redirections.fromProgram(before + after);
  }

  async #fit(terminal: ContainerTerminal): Promise<void> {
    if (!this.#size) return;
    // The program may just have ended, and a wrong width is harmless.
    await terminal
      .resize(this.#size.columns, this.#size.rows)
      .catch(debugOf(this.options.log, 'terminal size'));
  }

  async #release(): Promise<void> {
    const container = this.#container;
    this.#container = undefined;
    // Otherwise the engine removes it when this process ends.
    await container?.release().catch(warnOf(this.options.log, 'container of redis-cli'));
  }

  async #end(code: number | undefined): Promise<void> {
    if (this.#closed.signal.aborted) return;
    // A terminal can stay open after its program, and must not keep the node's volume in use.
    await this.#release();
    // The program ended without asking for the password: its output explains why.
    if (this.options.entrance?.login && !this.#handedOver) this.options.onData(this.#heard);
    this.options.onEnd(code);
  }
}
