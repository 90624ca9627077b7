import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../../lab/say';
import { Connections, waitFor } from '../connections';
import { TAG } from '../writes';

/** Far longer than a server needs for a write, even one that has just woken on a busy machine. ms */
const PATIENCE_MS = 5000;

/** The server takes it for a write, but it changes nothing. */
const EMPTY_WRITE = ['DEL', `${TAG}nothing`] as const;

/** How many keys are added before a restore, so that their deletion shows. Far fewer expire at once. */
const DRAFTS = 60;

async function withConnections<Result>(use: (connections: Connections) => Promise<Result>): Promise<Result> {
  const connections = new Connections(PATIENCE_MS);
  try {
    return await use(connections);
  } finally {
    connections.close();
  }
}

/** An error is a reply too: a master that was replaced should refuse writes. @returns the complaint */
export const hangingWrite = (port: number): Promise<string | undefined> =>
  withConnections(async (connections) => {
    const reply = await connections.send(port, ...EMPTY_WRITE).catch(messageOf);
    return /timed out/.test(String(reply)) ? `no reply to a write within ${PATIENCE_MS / 1000} s` : undefined;
  });

/** @returns why a master still accepts no write after some seconds */
export const refusedWrite = (port: number): Promise<string | undefined> =>
  withConnections((connections) =>
    waitFor(PATIENCE_MS, async () => void (await connections.send(port, ...EMPTY_WRITE))),
  );

/**
 * Runs a restore, and cancels it as soon as the master shows that its data is being replaced. That goes by `INFO`, since
 * other commands may be refused meanwhile.
 */
export function cancelAtDeletion<Result>(
  port: number,
  restore: (cancel: AbortSignal) => Promise<Result>,
): Promise<Result> {
  return withConnections(async (connections) => {
    const drafts = Array.from({ length: DRAFTS }, (_, i) => [`${TAG}draft:${Date.now()}:${i}`, i]);
    await connections.send(port, 'MSET', ...drafts.flat());
    const cancel = new AbortController();
    const watch = async (): Promise<void> => {
      for (let most = 0; !cancel.signal.aborted; await sleep(3)) {
        // A restore may close connections, and the next look opens another.
        const info = await connections.send(port, 'INFO', 'keyspace').then(String, () => undefined);
        if (info === undefined) continue;
        const keys = [...info.matchAll(/:keys=(\d+)/g)].reduce((sum, [, count]) => sum + Number(count), 0);
        most = Math.max(most, keys);
        if (keys < most - DRAFTS / 2) cancel.abort();
      }
    };
    const watching = watch();
    try {
      return await restore(cancel.signal);
    } finally {
      cancel.abort();
      await watching;
    }
  });
}
