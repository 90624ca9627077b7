import { spawn } from 'node:child_process';
import { join } from 'node:path';
import type { Spec } from '../../../../src/core/model/spec';
import { expireWork } from '../../../fixtures/expire-work';

/** Runs a creation in a process of its own and kills it when a step is reached. */
export async function createAndDie(spec: Spec, atStep: string): Promise<void> {
  const script = join(__dirname, 'create-until-killed.ts');
  const child = spawn(process.execPath, ['--import', 'tsx', script, JSON.stringify(spec)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  child.stdout.on('data', (data: Buffer) => {
    if (String(data).includes(atStep)) child.kill('SIGKILL');
  });
  await new Promise((resolve) => child.on('exit', resolve));
  await expireWork(spec.name);
}
