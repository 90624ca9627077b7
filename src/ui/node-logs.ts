import { type Disposable, type OutputChannel, window } from 'vscode';
import { followLogs } from '../docker/logs';
import { errorMessage, Failure } from '../domain/failure';
import type { Log } from '../domain/log';
import { maskSecrets } from '../domain/mask';
import { text } from '../domain/text';
import { containerOf } from '../domain/topology';
import type { EngineMonitor } from '../monitor/engine-monitor';
import { t } from './localize';

interface Followed {
  readonly channel: OutputChannel;
  /** Stops following the log; undefined while the container is not running. */
  stop: AbortController | undefined;
  /** Reading the log failed; only retried when the user opens the log again. */
  failed: boolean;
}

/** One output channel per node whose log the user opened. It continues when the node is restarted. */
export class NodeLogs implements Disposable {
  readonly #followed = new Map<string, Followed>();
  readonly #unsubscribe: () => void;

  constructor(
    private readonly monitor: EngineMonitor,
    private readonly log: Log,
  ) {
    this.#unsubscribe = monitor.store.subscribe(() => this.#keepUp());
  }

  /** Shows the last lines of a node's log and follows it. */
  show(nodeId: string): void {
    const found = this.monitor.store.findNode(nodeId);
    if (!found) throw new Failure(text('This node no longer exists.'));
    const known = this.#followed.get(nodeId);
    if (known && !known.failed) {
      known.channel.show(true);
      return;
    }
    const channel = known?.channel ?? window.createOutputChannel(found.node.name, 'log');
    const followed: Followed = { channel, stop: undefined, failed: false };
    this.#followed.set(nodeId, followed);
    channel.show(true);
    void this.#follow(containerOf(found.node).id, followed, 1000);
  }

  dispose(): void {
    this.#unsubscribe();
    for (const { channel, stop } of this.#followed.values()) {
      stop?.abort();
      channel.dispose();
    }
    this.#followed.clear();
  }

  #keepUp(): void {
    for (const [nodeId, followed] of this.#followed) {
      const node = this.monitor.store.findNode(nodeId)?.node;
      // Start over a few lines back: repeating some is better than losing those written before we noticed the start.
      if (node?.container?.state === 'running' && !followed.stop) {
        void this.#follow(node.container.id, followed, 20);
      }
    }
  }

  async #follow(containerId: string, followed: Followed, tail: number): Promise<void> {
    const stop = new AbortController();
    followed.stop = stop;
    const ended = async (why: string) => {
      if (stop.signal.aborted) return;
      followed.channel.appendLine(why);
      // The list may be out of date: it may still show the container as running, or it may have been restarted already.
      await this.monitor.relist().catch((error: unknown) => this.log.debug(`list: ${errorMessage(error)}`));
      followed.stop = undefined;
      this.#keepUp();
    };
    try {
      await followLogs(await this.monitor.connect(), containerId, {
        tail,
        signal: stop.signal,
        // A server that rejects a line of its configuration prints it in full, passwords included.
        onData: (lines) => followed.channel.append(maskSecrets(lines)),
        onEnd: () => void ended(t('--- container exited ---')),
      });
    } catch (error) {
      followed.failed = true;
      this.log.warn(`following the log of ${containerId}: ${errorMessage(error)}`);
      followed.channel.appendLine(t('The log cannot be read: {0}', errorMessage(error)));
    }
  }
}
