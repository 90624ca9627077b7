/**
 * The test library, as far as it runs in the test's process. Each topology is run by a process of its own, the worker,
 * which can remove it after the test has ended in any way, and which fake timers and HTTP mocks do not reach.
 */
import { resolve } from 'node:path';
import { cloneForIpc } from './library/messages';
import { TopologyWorkerProcess } from './library/worker-process';
import type { startTopology as StartTopology, TestTopology } from './library-types';

export const startTopology: typeof StartTopology = async (options = {}) => {
  const { signal, onStep, ...topologyOptions } = options;
  // A getter may throw, and a worker that was never called would not end.
  const clonedOptions = cloneForIpc(topologyOptions);
  const worker = new TopologyWorkerProcess(onStep);
  const cancel = (): void => worker.cancelCreation();
  const creation = worker.call<TestTopology>('create', clonedOptions);
  if (signal?.aborted) cancel();
  signal?.addEventListener('abort', cancel);
  try {
    return withWorkerMethods(await creation, worker);
  } catch (error) {
    await worker.closed();
    throw error;
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
};

function withWorkerMethods(properties: TestTopology, worker: TopologyWorkerProcess): TestTopology {
  let removal: Promise<void> | undefined;
  const remove = (): Promise<void> => {
    removal ??= worker.call<void>('remove').finally(() => worker.closed());
    return removal;
  };
  const remoteMethod =
    (name: string) =>
    <T>(...args: readonly unknown[]): Promise<T> =>
      removal ? Promise.reject(new Error(`${properties.name} has been removed`)) : worker.call(name, ...args);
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
