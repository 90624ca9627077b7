import { onTestFinished, vi } from 'vitest';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { MigrationNodePool } from '../../../../src/topologies/slots/migration-node';
import type { Fixture } from '../../../fixtures/fixture';

/** Sends DEBUG commands in one batch, from inside a node's container. */
export async function debug(
  fixture: Fixture,
  t: TopologySnapshot,
  at: NodeSnapshot,
  ...commands: string[][]
): Promise<void> {
  const nodes = new MigrationNodePool(fixture.monitor, t);
  try {
    const { localConnection, controlConnection } = nodes.nodeById(at.id);
    const batch = commands.map((words) => ['DEBUG', ...words]);
    for (const reply of await (localConnection ?? controlConnection).runAllSettled(batch, 30_000))
      if (reply instanceof Error) throw reply;
  } finally {
    nodes.close();
  }
}

/**
 * Causes a fault around the first batch of commands that matches. The test fails if there is none.
 * @param fault sends the batch when it calls `send`
 */
export function around(
  pattern: { test(command: string): boolean },
  fault: (send: () => Promise<void>) => Promise<void>,
): void {
  const { runAllSettled: batch } = NodeConnection.prototype;
  let hasFired = false;
  const spy = vi.spyOn(NodeConnection.prototype, 'runAllSettled').mockImplementation(async function (
    this: NodeConnection,
    commands,
    timeoutMs,
  ) {
    const send = () => batch.call(this, commands, timeoutMs);
    if (hasFired || !commands.some((command) => pattern.test(command.join(' ')))) return send();
    hasFired = true;
    let replies: ReturnType<typeof send> | undefined;
    await fault(async () => {
      replies = send();
      await Promise.allSettled([replies]);
    });
    return replies ?? send();
  });
  onTestFinished(() => {
    spy.mockRestore();
    if (!hasFired) throw new Error(`no command matched ${pattern}`);
  });
}
