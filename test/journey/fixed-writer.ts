import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import type { Testbed } from './testbed';

/** Writes to one node while `work` runs, like a client that knows a single address. @returns how many writes it made */
export async function whileWritingTo(
  testbed: Testbed,
  node: NodeSnapshot,
  work: () => Promise<void>,
): Promise<number> {
  let isDone = false;
  let writes = 0;
  const write = async (): Promise<void> => {
    for (; !isDone; writes++) {
      await testbed.run(node, 'SET', `order:${writes}`, 'paid');
      await sleep(50);
    }
  };
  await Promise.all([
    write(),
    work().finally(() => {
      isDone = true;
    }),
  ]);
  return writes;
}
