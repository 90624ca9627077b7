import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expireWork } from '../../../fixtures/expire-work';

/** Restores in a process of its own, and kills it when a step is reached and `then` has finished. */
export async function restoreAndDie(
  savedId: string,
  topologyId: string,
  atStep: string,
  then?: () => Promise<void>,
): Promise<void> {
  const script = join(__dirname, 'restore-until-killed.ts');
  const child = spawn(process.execPath, ['--import', 'tsx', script, savedId, topologyId], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  child.stdout.on('data', async (data: Buffer) => {
    if (!String(data).includes(atStep)) return;
    await then?.();
    child.kill('SIGKILL');
  });
  const [, signal] = await once(child, 'exit');
  if (signal !== 'SIGKILL') throw new Error(`the restore ended before "${atStep}"`);
  await expireWork(topologyId);
}
