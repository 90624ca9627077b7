import { Failure } from '../../core/model/failure';
import type { ClusterRecording, TestTopology } from '../library-types';
import { CANCEL, type Call, deepClone, type KeeperMessage, type PlainError } from './messages';
import { startTopology } from './start-topology';

type Method = (...args: readonly unknown[]) => Promise<unknown>;

/** Runs one topology for the parent process, and removes it when that process asks for it or ends in any way. */
export function keep(): void {
  const creation = new AbortController();
  const recordings: ClusterRecording[] = [];
  let started: Promise<TestTopology> | undefined;

  const perform = async ({ method, args }: Call): Promise<unknown> => {
    if (!started) {
      const onStep = (step: string): void => void send({ step });
      started = startTopology({ ...(args[0] as object), signal: creation.signal, onStep });
      return Object.fromEntries(Object.entries(await started).filter(([, one]) => typeof one !== 'function'));
    }
    if (method === 'stopRecording') return recordings[Number(args[0])]?.stop();
    const result = await ((await started)[method as keyof TestTopology] as Method)(...args);
    return method === 'checkCluster' ? recordings.push(result as ClusterRecording) - 1 : result;
  };

  const answer = async (call: Call): Promise<void> => {
    const { id, method } = call;
    const reply = await perform(call).then(
      (result) => ({ id, result: deepClone(result) }),
      (error: unknown) => ({ id, error: plainError(error) }),
    );
    // The calls that a removal has canceled are answered first.
    if (method === 'remove') await new Promise(setImmediate);
    await send(reply);
    if (method === 'remove' || (method === 'create' && 'error' in reply)) process.exit();
  };

  const end = async (): Promise<void> => {
    creation.abort();
    // Nobody is left to hear of a failure. What it leaves behind, the next run removes.
    await Promise.allSettled([started?.then((topology) => topology.remove())]);
    process.exit();
  };

  process.on('message', (message: Call | typeof CANCEL) =>
    message === CANCEL ? creation.abort() : answer(message),
  );
  for (const event of ['disconnect', 'SIGINT', 'SIGTERM', 'SIGHUP']) process.on(event, end);
  process.on('uncaughtException', (error) => {
    process.stderr.write(`${error.stack}\n`);
    void end();
  });
  // The pipe breaks when the parent ends.
  process.stderr.on('error', () => {});
}

/** Resolves also if the parent has ended, which `disconnect` deals with. */
const send = (message: KeeperMessage): Promise<void> =>
  new Promise((resolve) => process.send?.(message, undefined, {}, () => resolve()));

function plainError(error: unknown): PlainError {
  if (!(error instanceof Error)) return { name: 'Error', message: String(error) };
  const { name, message, stack, cause } = error;
  if (cause instanceof Failure)
    return { name, message, cause: { ...cause, message: cause.message, cause: undefined } };
  return { name, message, stack };
}
