/**
 * The test library, as far as it runs in the test's process. Each topology is run by a process of its own, the keeper,
 * which can remove it after the test has ended in any way, and which fake timers and HTTP mocks do not reach.
 */
import { resolve } from 'node:path';
import { TopologyKeeperProcess } from './library/keeper-process';
import { cloneForIpc } from './library/messages';
import type { startTopology as StartTopology, TestTopology } from './library-types';

export const startTopology: typeof StartTopology = async (options = {}) => {
  const { signal, onStep, ...topologyOptions } = options;
  // A getter may throw, and a keeper that was never called would not end.
  const clonedOptions = cloneForIpc(topologyOptions);
  const keeper = new TopologyKeeperProcess(onStep);
  const cancel = (): void => keeper.cancelCreation();
  const creation = keeper.call<TestTopology>('create', clonedOptions);
  if (signal?.aborted) cancel();
  signal?.addEventListener('abort', cancel);
  try {
    return withKeeperMethods(await creation, keeper);
  } catch (error) {
    await keeper.closed();
    throw error;
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
};

function withKeeperMethods(properties: TestTopology, keeper: TopologyKeeperProcess): TestTopology {
  let removal: Promise<void> | undefined;
  const remove = (): Promise<void> => {
    removal ??= keeper.call<void>('remove').finally(() => keeper.closed());
    return removal;
  };
  const remoteMethod =
    (name: string) =>
    <T>(...args: readonly unknown[]): Promise<T> =>
      removal ? Promise.reject(new Error(`${properties.name} has been removed`)) : keeper.call(name, ...args);
  return {
    ...properties,
    status: remoteMethod('status'),
    failover: remoteMethod('failover'),
    kill: remoteMethod('kill'),
    pause: remoteMethod('pause'),
    unpause: remoteMethod('unpause'),
    start: remoteMethod('start'),
    stop: remoteMethod('stop'),
    restart: remoteMethod('restart'),
    partition: remoteMethod('partition'),
    heal: remoteMethod('heal'),
    reshard: remoteMethod('reshard'),
    apply: remoteMethod('apply'),
    drill: remoteMethod('drill'),
    logs: remoteMethod('logs'),
    ready: remoteMethod('ready'),
    async checkCluster({ accept } = {}) {
      // The test may have changed its directory since the start.
      const checkOptions = { accept: typeof accept === 'string' ? resolve(accept) : accept };
      const recordingId = await remoteMethod('checkCluster')<number>(checkOptions);
      let stopResult: Promise<never> | undefined;
      return { stop: () => (stopResult ??= remoteMethod('stopRecording')(recordingId)) };
    },
    remove,
    [Symbol.asyncDispose]: remove,
  };
}
