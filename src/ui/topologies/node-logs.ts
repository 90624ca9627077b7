import { setTimeout as sleep } from 'node:timers/promises';
import { type Disposable, type OutputChannel, window } from 'vscode';
import { followLogs } from '../../core/docker/containers/logs';
import { maskServerOutput } from '../../core/known-passwords';
import { debugOnError, errorMessage, Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { containerStatusOf } from '../../core/model/sources';
import { text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import type { TopologyStore } from '../../core/monitor/store';
import type { AddressMonitor } from '../../diagnosis/watch/address-monitor';
import { loadPasswordsForMasking } from '../../topologies/nodes/node-logs';
import { t } from '../core/localize';

interface NodeLogSource {
  readonly store: TopologyStore;
  /** Resolves when the output ends or the signal is aborted. @throws Failure */
  follow(
    node: NodeSnapshot,
    tail: number,
    signal: AbortSignal,
    onData: (lines: string) => void,
  ): Promise<void>;
  /** Brings the store up to date. */
  refreshStore(node: NodeSnapshot): Promise<unknown>;
}

export const engineLogSource = (monitor: EngineMonitor): NodeLogSource => ({
  store: monitor.store,
  async follow(node, tail, signal, onData) {
    await loadPasswordsForMasking(monitor, [node]);
    await followLogs(await monitor.connect(), requireContainer(node).id, {
      tail,
      signal,
      onData,
      onEnd() {},
    });
  },
  refreshStore: () => monitor.relistTopologies(),
});

export const podLogSource = (monitor: AddressMonitor): NodeLogSource => ({
  store: monitor.store,
  async follow({ id }, tail, signal, onData) {
    const { survey, pod } = monitor.findPodOf(id);
    await survey.followPodLog(pod, tail, signal, (line) => onData(`${line}\n`));
    // A pod's status changes a moment after its container has ended.
    await sleep(POD_STATUS_DELAY_MS);
  },
  refreshStore: ({ id }) => monitor.queryNodes(id),
});

const POD_STATUS_DELAY_MS = 2000;

interface FollowedLog {
  readonly channel: OutputChannel;
  /** Stops following the log; undefined while the container is not running. */
  controller: AbortController | undefined;
  /** Reading the log failed; only retried when the user opens the log again. */
  hasFailed: boolean;
}

/** One output channel per node whose log the user opened. It continues when the node is restarted. */
export class NodeLogChannels implements Disposable {
  readonly #logsByNode = new Map<string, FollowedLog>();
  readonly #unsubscribe: () => void;

  constructor(
    private readonly source: NodeLogSource,
    private readonly log: Log,
  ) {
    this.#unsubscribe = source.store.subscribe(() => this.#resumeRestartedNodes());
  }

  /** Shows the last lines of a node's log and follows it. */
  show(nodeId: string): void {
    const match = this.source.store.findNode(nodeId);
    if (!match) throw new Failure(text('This node no longer exists.'));
    const existingLog = this.#logsByNode.get(nodeId);
    if (existingLog && !existingLog.hasFailed) {
      existingLog.channel.show(true);
      return;
    }
    const channel = existingLog?.channel ?? window.createOutputChannel(match.node.name, 'log');
    const followedLog: FollowedLog = { channel, controller: undefined, hasFailed: false };
    this.#logsByNode.set(nodeId, followedLog);
    channel.show(true);
    void this.#follow(match.node, followedLog, 1000);
  }

  dispose(): void {
    this.#unsubscribe();
    for (const { channel, controller } of this.#logsByNode.values()) {
      controller?.abort();
      channel.dispose();
    }
    this.#logsByNode.clear();
  }

  #resumeRestartedNodes(): void {
    for (const [nodeId, followedLog] of this.#logsByNode) {
      const node = this.source.store.findNode(nodeId)?.node;
      // Start over a few lines back: repeating some is better than losing those written before we noticed the start.
      if (node && containerStatusOf(node)?.state === 'running' && !followedLog.controller)
        void this.#follow(node, followedLog, 20);
    }
  }

  async #follow(node: NodeSnapshot, followedLog: FollowedLog, tail: number): Promise<void> {
    const controller = new AbortController();
    followedLog.controller = controller;
    try {
      // A server that rejects a line of its configuration prints it in full, passwords included.
      await this.source.follow(node, tail, controller.signal, (lines) =>
        followedLog.channel.append(maskServerOutput(lines)),
      );
    } catch (error) {
      if (controller.signal.aborted) return;
      this.log.warn(`following the log of ${node.name}: ${errorMessage(error)}`);
      followedLog.channel.appendLine(t('The log cannot be read: {0}', errorMessage(error)));
      // A pod that is waiting for its container has no log yet.
      if (node.pod?.state === 'waiting') followedLog.controller = undefined;
      else followedLog.hasFailed = true;
      return;
    }
    if (controller.signal.aborted) return;
    followedLog.channel.appendLine(t('--- container exited ---'));
    // The list may be out of date: it may still show the container as running, or it may have been restarted already.
    await this.source.refreshStore(node).catch(debugOnError(this.log, 'list'));
    followedLog.controller = undefined;
    this.#resumeRestartedNodes();
  }
}
