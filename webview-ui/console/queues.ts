/** `unsent`: the extension did not take the line, or it was dropped before its turn. */
export type ConsoleLineOutcome = 'done' | 'failed' | 'unsent';

export interface QueuedLine {
  readonly line: string;
  readonly isPasted: boolean;
}

interface QueueEntry extends QueuedLine {
  readonly resolve: (outcome: ConsoleLineOutcome) => void;
}

/** Lines that wait for their turn. Each node has its own queue, so a blocked command holds up no other node. */
export class ConsoleLineQueues {
  /** By node id. The first of each has been sent. */
  private readonly queuesByNodeId = new Map<string, QueueEntry[]>();

  constructor(private readonly send: (nodeId: string, line: QueuedLine) => Promise<ConsoleLineOutcome>) {}

  isBusy(nodeId: string): boolean {
    return this.queuesByNodeId.has(nodeId);
  }

  /** The typed lines that have not been sent yet. */
  waitingLines(nodeId: string): string[] {
    return (this.queuesByNodeId.get(nodeId) ?? [])
      .slice(1)
      .flatMap(({ line, isPasted }) => (isPasted ? [] : line));
  }

  /** Lines may build on each other, so those after a failure are not sent. */
  run(nodeId: string, line: QueuedLine): Promise<ConsoleLineOutcome> {
    return new Promise((resolve) => {
      const queue = this.queuesByNodeId.get(nodeId);
      if (queue) queue.push({ ...line, resolve });
      else void this.drain(nodeId, [{ ...line, resolve }]);
    });
  }

  dropWaitingLines(nodeId: string): void {
    for (const { resolve } of this.queuesByNodeId.get(nodeId)?.splice(1) ?? []) resolve('unsent');
  }

  private async drain(nodeId: string, queue: QueueEntry[]): Promise<void> {
    this.queuesByNodeId.set(nodeId, queue);
    for (let next = queue[0]; next; next = queue[0]) {
      const outcome = await this.send(nodeId, next);
      next.resolve(outcome);
      if (outcome !== 'done') this.dropWaitingLines(nodeId);
      queue.shift();
    }
    this.queuesByNodeId.delete(nodeId);
  }
}
