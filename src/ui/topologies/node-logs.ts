import { setTimeout as sleep } from 'node:timers/promises';
import { type Disposable, type OutputChannel, window } from 'vscode';
import { followLogs } from '../../core/docker/containers/logs';
import { maskOutput } from '../../core/known-passwords';
import { debugOf, errorMessage, Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { runnerOf } from '../../core/model/sources';
import { text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import type { Store } from '../../core/monitor/store';
import type { AddressMonitor } from '../../diagnosis/addresses/address-monitor';
import { learnPasswords } from '../../topologies/nodes/node-logs';
import { t } from '../core/localize';

interface LogSource {
  readonly store: Store;
  /** Resolves when the output ends or the signal is aborted. @throws Failure */
  follow(
    node: NodeSnapshot,
    tail: number,
    signal: AbortSignal,
    onData: (lines: string) => void,
  ): Promise<void>;
  /** Brings the store up to date. */
  relist(node: NodeSnapshot): Promise<unknown>;
}

export const engineLogs = (monitor: EngineMonitor): LogSource => ({
  store: monitor.store,
  async follow(node, tail, signal, onData) {
    await learnPasswords(monitor, [node]);
    await followLogs(await monitor.connect(), containerOf(node).id, { tail, signal, onData, onEnd() {} });
  },
  relist: () => monitor.relist(),
});

export const podLogs = (monitor: AddressMonitor): LogSource => ({
  store: monitor.store,
  async follow({ id }, tail, signal, onData) {
    const { survey, pod } = monitor.inPod(id);
    await survey.followOutput(pod, tail, signal, (line) => onData(`${line}\n`));
    // A pod's status changes a moment after its container has ended.
    await sleep(STATUS_MS);
  },
  relist: ({ id }) => monitor.askAll(id),
});

const STATUS_MS = 2000;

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
    private readonly source: LogSource,
    private readonly log: Log,
  ) {
    this.#unsubscribe = source.store.subscribe(() => this.#keepUp());
  }

  /** Shows the last lines of a node's log and follows it. */
  show(nodeId: string): void {
    const found = this.source.store.findNode(nodeId);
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
    void this.#follow(found.node, followed, 1000);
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
      const node = this.source.store.findNode(nodeId)?.node;
      // Start over a few lines back: repeating some is better than losing those written before we noticed the start.
      if (node && runnerOf(node)?.state === 'running' && !followed.stop)
        void this.#follow(node, followed, 20);
    }
  }

  async #follow(node: NodeSnapshot, followed: Followed, tail: number): Promise<void> {
    const stop = new AbortController();
    followed.stop = stop;
    try {
      // A server that rejects a line of its configuration prints it in full, passwords included.
      await this.source.follow(node, tail, stop.signal, (lines) =>
        followed.channel.append(maskOutput(lines)),
      );
    } catch (error) {
      if (stop.signal.aborted) return;
      this.log.warn(`following the log of ${node.name}: ${errorMessage(error)}`);
      followed.channel.appendLine(t('The log cannot be read: {0}', errorMessage(error)));
      // A pod that is waiting for its container has no log yet.
      if (node.pod?.state === 'waiting') followed.stop = undefined;
      else followed.failed = true;
      return;
    }
    if (stop.signal.aborted) return;
    followed.channel.appendLine(t('--- container exited ---'));
    // The list may be out of date: it may still show the container as running, or it may have been restarted already.
    await this.source.relist(node).catch(debugOf(this.log, 'list'));
    followed.stop = undefined;
    this.#keepUp();
  }
}
