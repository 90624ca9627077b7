import { fork } from 'node:child_process';
import { on } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Observed } from './under-write';

const PROGRAM = fileURLToPath(new URL('./writer-program.ts', import.meta.url));

/** `underWrite` with the writer in its own process, so that it does not wait for this one's event loop. */
export async function underWriteApart<T>(
  topologyId: string,
  act: (masterId: string) => Promise<T>,
): Promise<Observed<T>> {
  const child = fork(PROGRAM, [topologyId], { execArgv: ['--import', 'tsx'] });
  const messages = on(child, 'message', { close: ['exit'] });
  const next = async (): Promise<unknown> => {
    const { done, value } = await messages.next();
    if (done) throw new Error('the writer has exited');
    return value[0];
  };
  try {
    const result = await act(String(await next()));
    child.send('stop');
    return { ...((await next()) as Observed<unknown>), result };
  } finally {
    child.kill();
  }
}
