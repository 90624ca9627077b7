import {
  EventEmitter,
  type Pseudoterminal,
  type Terminal,
  type TerminalDimensions,
  ThemeIcon,
  window,
} from 'vscode';
import type { Engine } from '../../core/docker/engine';
import { isLoopback } from '../../core/model/addresses/addresses';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { TERMINAL_CLIENT_NAME } from '../../core/model/parse/client-list';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { requireContainer } from '../../core/model/topology';
import type { CliLogin } from '../../learn/redis-cli/redis-cli';
import { RedisCliTerminalSession } from '../../learn/redis-cli/session';
import { t } from '../core/localize';

/**
 * A VS Code terminal that runs redis-cli in a node's container. It uses the engine's API, so the docker command need
 * not be installed.
 */
export class RedisCliTerminal implements Pseudoterminal {
  readonly #writeEmitter = new EventEmitter<string>();
  readonly #closeEmitter = new EventEmitter<number | undefined>();
  readonly onDidWrite = this.#writeEmitter.event;
  readonly onDidClose = this.#closeEmitter.event;
  readonly #session: RedisCliTerminalSession;
  /** Whether redis-cli has exited, or could not be started. */
  hasEnded = false;

  constructor(
    engine: Engine,
    topology: TopologySnapshot,
    private readonly node: NodeSnapshot,
    private readonly log: Log,
    login?: CliLogin,
  ) {
    this.#session = new RedisCliTerminalSession({
      engine,
      topology,
      node,
      log,
      cliLogin: login,
      clientName: TERMINAL_CLIENT_NAME,
      onData: (data) => this.#writeEmitter.fire(data),
      // On success the terminal closes; otherwise it stays open, so that the last output can be read.
      onEnd: (code) => {
        this.hasEnded = true;
        if (code === 0) this.#closeEmitter.fire(0);
        else this.#writeEmitter.fire(`\r\n${t('redis-cli ended.')}\r\n`);
      },
    });
  }

  open(size: TerminalDimensions | undefined): void {
    const { name, ip } = requireContainer(this.node);
    // The prompt says 127.0.0.1, which is the one address that other nodes must not be given.
    if (ip && !isLoopback(ip))
      this.#writeEmitter.fire(
        `${t('This is {0}. Other nodes reach it at {1}.', name, `${ip}:${this.node.port}`)}\r\n`,
      );
    this.#session.open(size).catch((error: unknown) => {
      this.hasEnded = true;
      this.log.error(`terminal in ${name}: ${errorMessage(error)}`);
      this.#writeEmitter.fire(
        `${t('redis-cli could not be opened in {0}: {1}', name, errorMessage(error))}\r\n`,
      );
    });
  }

  prefillPrompt(line: string): void {
    this.#session.prefillLine(line);
  }

  handleInput(data: string): void {
    this.#session.handleInput(data);
  }

  setDimensions(size: TerminalDimensions): void {
    this.#session.setDimensions(size);
  }

  close(): void {
    void this.#session.close();
    this.#writeEmitter.dispose();
    this.#closeEmitter.dispose();
  }
}

const terminalsByNodeId = new Map<string, { readonly terminal: Terminal; readonly pty: RedisCliTerminal }>();

/** Shows a node's terminal. A new one is opened only if the node has none in which redis-cli still runs. */
export function showRedisCliTerminal(
  { id, name }: NodeSnapshot,
  createTerminal: () => RedisCliTerminal,
): RedisCliTerminal {
  for (const [key, { terminal }] of terminalsByNodeId) if (terminal.exitStatus) terminalsByNodeId.delete(key);
  let entry = terminalsByNodeId.get(id);
  if (!entry || entry.pty.hasEnded) {
    entry?.terminal.dispose();
    const pty = createTerminal();
    entry = { pty, terminal: window.createTerminal({ name, pty, iconPath: new ThemeIcon('database') }) };
    terminalsByNodeId.set(id, entry);
  }
  entry.terminal.show();
  return entry.pty;
}
