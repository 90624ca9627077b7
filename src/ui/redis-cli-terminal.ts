import { EventEmitter, type Pseudoterminal, type TerminalDimensions } from 'vscode';
import { CliSession } from '../app/cli-session';
import type { CliLogin } from '../app/redis-cli';
import type { Engine } from '../docker/engine';
import { errorMessage } from '../domain/failure';
import type { Log } from '../domain/log';
import type { NodeSnapshot, TopologySnapshot } from '../domain/snapshot';
import { containerOf } from '../domain/topology';
import { t } from './localize';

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

  constructor(
    engine: Engine,
    topology: TopologySnapshot,
    private readonly node: NodeSnapshot,
    private readonly log: Log,
    entrance?: CliLogin,
  ) {
    this.#session = new CliSession({
      ...{ engine, topology, node, log, entrance },
      onData: (data) => this.#writes.fire(data),
      // On success the terminal closes; otherwise it stays open, so that the last output can be read.
      onEnd: (code) =>
        code === 0 ? this.#closes.fire(0) : this.#writes.fire(`\r\n${t('redis-cli ended.')}\r\n`),
    });
  }

  open(size: TerminalDimensions | undefined): void {
    this.#session.open(size).catch((error: unknown) => {
      const { name } = containerOf(this.node);
      this.log.error(`terminal in ${name}: ${errorMessage(error)}`);
      this.#writes.fire(`${t('redis-cli could not be opened in {0}: {1}', name, errorMessage(error))}\r\n`);
    });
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
