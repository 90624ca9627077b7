import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { MonitorFeedCommand } from '../../core/model/parse/monitor';
import type { ServerTarget } from '../../core/redis/dial';
import { ServerError } from '../../core/redis/reply';
import { CommandSummary } from '../forwarder/command-summary';
import { MonitorCommandFeed } from './command-feed';
import type { ExecutedCommand } from './workloads/node-sample';

/** MONITOR costs a server about as much as its output is long. This allows some 4,000 small commands a second. */
const MONITOR_OUTPUT_BUDGET = { burstBytes: 1024 * 1024, bytesPerMs: 512 };

/** A node may fail just as MONITOR is sent to it. */
const MAX_MONITOR_ATTEMPTS = 3;

interface MonitoredNode {
  readonly commands: ExecutedCommand[];
  /** Undefined while the MONITOR connection opens. */
  feed?: MonitorCommandFeed;
}

/** Records the commands of the nodes that programs use, until a node refuses MONITOR or is too busy for it. */
export class CommandRecorder {
  readonly #nodes = new Map<string, MonitoredNode>();
  readonly #failureCounts = new Map<string, number>();
  #isClosed = false;

  constructor(private readonly log: Log) {}

  /**
   * @param isUsed whether a program is connected to the node
   * @returns the commands that the node has executed since the last call; undefined once recording has stopped
   */
  takeCommands(node: string, target: ServerTarget, isUsed: boolean): ExecutedCommand[] | undefined {
    if (this.#isClosed) return undefined;
    const monitoredNode = this.#nodes.get(node);
    // Sentinels close all connections of a node whose role they change.
    if (isUsed && (!monitoredNode || monitoredNode.feed?.isOpen === false))
      void this.#monitorNode(node, target);
    return monitoredNode?.commands.splice(0) ?? [];
  }

  /** A connection to a node that has not responded may have died unnoticed. */
  dropNode(node: string): void {
    this.#nodes.get(node)?.feed?.close();
    this.#nodes.delete(node);
  }

  close(): void {
    this.#isClosed = true;
    for (const node of [...this.#nodes.keys()]) this.dropNode(node);
  }

  /** Never rejects. */
  async #monitorNode(node: string, target: ServerTarget): Promise<void> {
    const monitoredNode: MonitoredNode = { commands: [] };
    const startedAt = Date.now();
    this.#nodes.set(node, monitoredNode);
    try {
      monitoredNode.feed = await MonitorCommandFeed.open(target, {
        onClients() {},
        onCommand: ({ at }, command) => {
          if (command.source !== 'lua') monitoredNode.commands.push(summarizeCommand(command, at));
          const allowedBytes =
            MONITOR_OUTPUT_BUDGET.burstBytes + MONITOR_OUTPUT_BUDGET.bytesPerMs * (Date.now() - startedAt);
          if ((monitoredNode.feed?.receivedBytes ?? 0) > allowedBytes) this.#giveUp(`${node} is too busy`);
        },
      });
      this.#failureCounts.delete(node);
      if (this.#nodes.get(node) !== monitoredNode) monitoredNode.feed.close();
    } catch (error) {
      if (this.#nodes.get(node) !== monitoredNode) return;
      this.#nodes.delete(node);
      const failureCount = (this.#failureCounts.get(node) ?? 0) + 1;
      this.#failureCounts.set(node, failureCount);
      const isRefused = error instanceof ServerError && !['BUSY', 'LOADING'].includes(error.code);
      if (isRefused || failureCount >= MAX_MONITOR_ATTEMPTS) this.#giveUp(`${node}: ${errorMessage(error)}`);
    }
  }

  #giveUp(reason: string): void {
    if (!this.#isClosed)
      this.log.info(`programs are judged without their keys, because MONITOR cannot be used: ${reason}`);
    this.close();
  }
}

function summarizeCommand(
  { name, argCount: length, argAt, source, database }: MonitorFeedCommand,
  at: number,
): ExecutedCommand {
  const command = new CommandSummary(name, length - 1);
  command.sentAt = at;
  // Lines are clipped, so the key behind the text of a script would only show by chance.
  for (let i = 1; i < length && name !== 'EVAL'; i++)
    if (command.needsArgument(i)) command.takeArgument(argAt(i));
  return { command, clientAddress: source, database };
}
