import { spawnSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

/**
 * Pastes the block of commands in a message into a shell, in an empty folder.
 * @param typed the answers to its questions
 * @returns that folder
 * @throws Error if the commands fail
 */
export async function runPrinted(message: string, typed = ''): Promise<string> {
  const [block] = /^(?:.* &&\n)+.*/m.exec(message) ?? [];
  if (block === undefined) throw new Error(`no commands in: ${message}`);
  const cwd = await mkdtemp(join(tmpdir(), 't-printed-'));
  onTestFinished(() => rm(cwd, { recursive: true }));
  const { status, stdout, stderr } = spawnSync('sh', ['-c', block], { cwd, input: typed, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${block}\nexited with ${status}: ${stdout}${stderr}`);
  return cwd;
}
