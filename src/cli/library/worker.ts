import { Failure } from '../../core/model/failure';
import type { ClusterRecording, TestTopology } from '../library-types';
import {
  CANCEL_CREATION_MESSAGE,
  cloneForIpc,
  type SerializedError,
  type WorkerCall,
  type WorkerMessage,
} from './messages';
import { startTopologyInProcess } from './start-topology';

type Method = (...args: readonly unknown[]) => Promise<unknown>;

/** Runs one topology for the parent process, and removes it when that process asks for it or ends in any way. */
export function runTopologyWorker(): void {
  const creationController = new AbortController();
  const recordings: ClusterRecording[] = [];
  let topologyPromise: Promise<TestTopology> | undefined;

  const executeCall = async ({ method, args }: WorkerCall): Promise<unknown> => {
    if (!topologyPromise) {
      const onStep = (step: string): void => void sendToParent({ step });
      topologyPromise = startTopologyInProcess({
        ...(args[0] as object),
        signal: creationController.signal,
        onStep,
      });
      return Object.fromEntries(
        Object.entries(await topologyPromise).filter(([, one]) => typeof one !== 'function'),
      );
    }
    if (method === 'stopRecording') return recordings[Number(args[0])]?.stop();
    const result = await ((await topologyPromise)[method as keyof TestTopology] as Method)(...args);
    return method === 'checkCluster' ? recordings.push(result as ClusterRecording) - 1 : result;
  };

  const onCall = async (call: WorkerCall): Promise<void> => {
    const { id, method } = call;
    const reply = await executeCall(call).then(
      (result) => ({ id, result: cloneForIpc(result) }),
      (error: unknown) => ({ id, error: serializeError(error) }),
    );
    // The calls that a removal has canceled are answered first.
    if (method === 'remove') await new Promise(setImmediate);
    await sendToParent(reply);
    if (method === 'remove' || (method === 'create' && 'error' in reply)) process.exit();
  };

  const shutDown = async (): Promise<void> => {
    creationController.abort();
    // Nobody is left to hear of a failure. The next run removes what a failed removal leaves behind.
    await Promise.allSettled([topologyPromise?.then((topology) => topology.remove())]);
    process.exit();
  };

  process.on('message', (message: WorkerCall | typeof CANCEL_CREATION_MESSAGE) =>
    message === CANCEL_CREATION_MESSAGE ? creationController.abort() : onCall(message),
  );
  for (const event of ['disconnect', 'SIGINT', 'SIGTERM', 'SIGHUP']) process.on(event, shutDown);
  process.on('uncaughtException', (error) => {
    process.stderr.write(`${error.stack}\n`);
    void shutDown();
  });
  // The pipe breaks when the parent ends.
  process.stderr.on('error', () => {});
}

/** Resolves also if the parent has ended, which `disconnect` deals with. */
const sendToParent = (message: WorkerMessage): Promise<void> =>
  new Promise((resolve) => process.send?.(message, undefined, {}, () => resolve()));

function serializeError(error: unknown): SerializedError {
  if (!(error instanceof Error)) return { name: 'Error', message: String(error) };
  const { name, message, stack, cause } = error;
  if (cause instanceof Failure)
    return { name, message, cause: { ...cause, message: cause.message, cause: undefined } };
  return { name, message, stack };
}
