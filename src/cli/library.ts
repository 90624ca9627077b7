/**
 * The test library, as far as it runs in the test's process. Each topology is run by a process of its own, which can
 * remove it after the test has ended in any way, and which fake timers and HTTP mocks do not reach.
 */
import { resolve } from 'node:path';
import { KeeperProcess } from './library/keeper-process';
import { deepClone } from './library/messages';
import type { startTopology as StartTopology, TestTopology } from './library-types';

export const startTopology: typeof StartTopology = async (options = {}) => {
  const { signal, onStep, ...others } = options;
  // A getter may throw, and a keeper that was never called would not end.
  const given = deepClone(others);
  const keeper = new KeeperProcess(onStep);
  const cancel = (): void => keeper.cancelCreation();
  const created = keeper.call<TestTopology>('create', given);
  if (signal?.aborted) cancel();
  signal?.addEventListener('abort', cancel);
  try {
    return withMethods(await created, keeper);
  } catch (error) {
    await keeper.closed();
    throw error;
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
};

function withMethods(properties: TestTopology, keeper: KeeperProcess): TestTopology {
  let removal: Promise<void> | undefined;
  const remove = (): Promise<void> => {
    removal ??= keeper.call<void>('remove').finally(() => keeper.closed());
    return removal;
  };
  const method =
    (name: string) =>
    <T>(...args: readonly unknown[]): Promise<T> =>
      removal ? Promise.reject(new Error(`${properties.name} has been removed`)) : keeper.call(name, ...args);
  return {
    ...properties,
    status: method('status'),
    failover: method('failover'),
    kill: method('kill'),
    pause: method('pause'),
    unpause: method('unpause'),
    start: method('start'),
    stop: method('stop'),
    restart: method('restart'),
    partition: method('partition'),
    heal: method('heal'),
    reshard: method('reshard'),
    apply: method('apply'),
    drill: method('drill'),
    logs: method('logs'),
    ready: method('ready'),
    async checkCluster({ accept } = {}) {
      // The test may have changed its directory since the start.
      const given = { accept: typeof accept === 'string' ? resolve(accept) : accept };
      const recording = await method('checkCluster')<number>(given);
      let result: Promise<never> | undefined;
      return { stop: () => (result ??= method('stopRecording')(recording)) };
    },
    remove,
    [Symbol.asyncDispose]: remove,
  };
}
