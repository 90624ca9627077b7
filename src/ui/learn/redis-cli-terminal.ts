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
import { TERMINAL_NAME } from '../../core/model/parse/client-list';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { containerOf } from '../../core/model/topology';
import type { CliLogin } from '../../learn/redis-cli/redis-cli';
import { CliSession } from '../../learn/redis-cli/session';
import { t } from '../core/localize';

/**
 * A VS Code terminal that runs redis-cli in a node's container. It uses the engine's API, so the docker command need
 * not be installed.
 */
export class NodeTerminal implements Pseudoterminal {
  readonly #writes = new EventEmitter<string>();
  readonly #closes = new EventEmitter<number | undefined>();
  readonly onDidWrite = this.#writes.event;
  readonly onDidClose = this.#closes.event;
  readonly #session: CliSession;
  /** Whether redis-cli has exited, or could not be started. */
  hasEnded = false;

  constructor(
    engine: Engine,
    topology: TopologySnapshot,
    private readonly node: NodeSnapshot,
    private readonly log: Log,
    entrance?: CliLogin,
  ) {
    this.#session = new CliSession({
      engine,
      topology,
      node,
      log,
      entrance,
      clientName: TERMINAL_NAME,
      onData: (data) => this.#writes.fire(data),
      // On success the terminal closes; otherwise it stays open, so that the last output can be read.
      onEnd: (code) => {
        this.hasEnded = true;
        if (code === 0) this.#closes.fire(0);
        else this.#writes.fire(`\r\n${t('redis-cli ended.')}\r\n`);
      },
    });
  }

  open(size: TerminalDimensions | undefined): void {
    const { name, ip } = containerOf(this.node);
    // The prompt says 127.0.0.1, which is the one address that other nodes must not be given.
    if (ip && !isLoopback(ip))
      this.#writes.fire(
        `${t('This is {0}. Other nodes reach it at {1}.', name, `${ip}:${this.node.port}`)}\r\n`,
      );
    this.#session.open(size).catch((error: unknown) => {
      this.hasEnded = true;
      this.log.error(`terminal in ${name}: ${errorMessage(error)}`);
      this.#writes.fire(`${t('redis-cli could not be opened in {0}: {1}', name, errorMessage(error))}\r\n`);
    });
  }

  suggest(line: string): void {
    this.#session.suggest(line);
  }

  handleInput(data: string): void {
    this.#session.handleInput(data);
  }

  setDimensions(size: TerminalDimensions): void {
    this.#session.setDimensions(size);
  }

  close(): void {
    void this.#session.close();
    this.#writes.dispose();
    this.#closes.dispose();
  }
}

/** By node id. */
const terminals = new Map<string, { readonly terminal: Terminal; readonly pty: NodeTerminal }>();

/** Shows a node's terminal. A new one is opened only if the node has none in which redis-cli still runs. */
export function showTerminal({ id, name }: NodeSnapshot, create: () => NodeTerminal): NodeTerminal {
  for (const [key, { terminal }] of terminals) if (terminal.exitStatus) terminals.delete(key);
  let open = terminals.get(id);
  if (!open || open.pty.hasEnded) {
    open?.terminal.dispose();
    const pty = create();
    open = { pty, terminal: window.createTerminal({ name, pty, iconPath: new ThemeIcon('database') }) };
    terminals.set(id, open);
  }
  open.terminal.show();
  return open.pty;
}
