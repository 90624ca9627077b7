// Runs before each file of the project `servers`. The tests of programs compare a drill's times with those that real clients
// log, and these clients have timeouts of 250 ms to 2 s. Beside four busy workers they would time out by themselves, so
// their worker, and the programs that it starts, get the processor first.
import { getPriority, setPriority } from 'node:os';
import { afterAll, expect } from 'vitest';

if (expect.getState().testPath?.includes('/test/engine/programs/')) {
  const usual = getPriority();
  try {
    setPriority(usual - 10);
    afterAll(() => setPriority(usual));
  } catch (error) {
    // In a container, even root may lack CAP_SYS_NICE.
    if ((error as { info?: { code?: string } }).info?.code !== 'EACCES') throw error;
    process.stderr.write(
      'This worker may not raise its priority, so a busy machine can distort the times of programs.\n',
    );
  }
}
