import { describe, expect, test } from 'vitest';
import { Cancelled, Failure } from '../../../../src/core/model/failure';
import { silentLog } from '../../../../src/core/model/log';
import { NodeConnection } from '../../../../src/core/redis/connection';
import type { RedisReply } from '../../../../src/core/redis/reply';
import { pauseUntilSynced } from '../../../../src/topologies/failover/catch-up';
import type { FailoverNode } from '../../../../src/topologies/nodes/node-handle';

/** Stands for a node: answers as told, and remembers what it was sent. */
function actor(
  name: string,
  answer: (command: string) => string,
): FailoverNode & { readonly sent: string[] } {
  const sent: string[] = [];
  const connection: Pick<NodeConnection, 'run' | 'runAllOrThrow' | 'runAllSettled'> = {
    runAllOrThrow: NodeConnection.prototype.runAllOrThrow,
    async run(args): Promise<RedisReply> {
      sent.push(args.join(' '));
      return answer(args.join(' '));
    },
    async runAllSettled(commands) {
      return commands.map((c) => {
        sent.push(c.join(' '));
        return answer(c.join(' '));
      });
    },
  };
  return {
    name,
    sent,
    containerId: name,
    role: 'replica',
    shard: 0,
    address: '10.0.0.2',
    port: 1,
    connection: connection as NodeConnection,
    readExitReason: async () => undefined,
    sendUnderLock: connection.runAllSettled,
    ref: { id: name, name, ip: '10.0.0.2', port: 1 },
  };
}

/** A master at offset 100 with writes going on or held, and a replica that has `offset()`. */
function pair(offset: (held: boolean) => number) {
  let held = false;
  const m = actor('m', (command) => {
    if (command.startsWith('CLIENT PAUSE')) held = true;
    if (command === 'CLIENT UNPAUSE') held = false;
    return command.startsWith('INFO') ? 'role:master\nmaster_replid:x\nmaster_repl_offset:100' : 'OK';
  });
  const r = actor('r', () => {
    return `role:slave\nmaster_link_status:up\nmaster_replid:x\nslave_repl_offset:${offset(held)}`;
  });
  return { m, r, isHeld: () => held };
}
const count = (sent: readonly string[], begin: string) => sent.filter((s) => s.startsWith(begin)).length;
const signal = new AbortController().signal;

describe('writes are held until the replica has everything', () => {
  test('a replica that has caught up returns at once, and writes stay paused until the release', async () => {
    const { m, r, isHeld } = pair(() => 100);
    const pause = await pauseUntilSynced(m, r, 'pause', 30, signal, silentLog);
    expect([isHeld(), pause.offset]).toEqual([true, 100]);
    await pause.release();
    expect(isHeld()).toBe(false);
  });

  test('a replica that stays behind is tried five times, with writes resumed in between, and then it fails', async () => {
    const { m, r, isHeld } = pair((held) => (held ? 99 : 100));
    const error = await pauseUntilSynced(m, r, 'pause', 10, signal, silentLog).catch((e: unknown) => e);
    expect(error).toBeInstanceOf(Failure);
    expect(error).toMatchObject({
      why: 'r lacks 1 bytes',
      message: expect.stringContaining('r did not catch up'),
    });
    expect([count(m.sent, 'CLIENT PAUSE 2000 WRITE'), count(m.sent, 'CLIENT UNPAUSE'), isHeld()]).toEqual([
      5,
      5,
      false,
    ]);
  });

  test('canceling during the pause resumes the writes', async () => {
    const abort = new AbortController();
    const { m, r, isHeld } = pair((held) => {
      if (held) abort.abort();
      return 100;
    });
    const error = await pauseUntilSynced(m, r, 'pause', 30, abort.signal, silentLog).catch((e: unknown) => e);
    expect(error).toBeInstanceOf(Cancelled);
    expect(isHeld()).toBe(false);
  });

  test('a node that is no longer the master gives an error, and is unpaused', async () => {
    const { r } = pair(() => 100);
    const former = actor('m', () => 'role:slave\nmaster_replid:x\nmaster_repl_offset:100');
    const error = await pauseUntilSynced(former, r, 'pause', 30, signal, silentLog).catch((e: unknown) => e);
    expect(error).toMatchObject({ message: 'm is no longer the master' });
    expect(former.sent.at(-1)).toBe('CLIENT UNPAUSE');
  });

  test('a master that refuses writes instead is not paused, and accepts them again after the release', async () => {
    const { m, r } = pair(() => 100);
    let isRefusing = false;
    const refuse = async (): Promise<AsyncDisposable> => {
      isRefusing = true;
      return {
        async [Symbol.asyncDispose]() {
          isRefusing = false;
        },
      };
    };
    const pause = await pauseUntilSynced(m, r, refuse, 30, signal, silentLog);
    expect(isRefusing).toBe(true);
    await pause.release();
    expect([isRefusing, count(m.sent, 'CLIENT')]).toEqual([false, 0]);
  });
});
