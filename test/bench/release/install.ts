import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { projectDir } from '../../lab/paths';

const execute = promisify(execFile);

export async function checkOut(commit: string, folder: string): Promise<string> {
  mkdirSync(folder);
  await execute('git', ['archive', '-o', join(folder, 'source.tar'), commit], { cwd: projectDir });
  await execute('tar', ['xf', 'source.tar'], { cwd: folder });
  // Its own libraries: it does not build with today's, and they are part of what is compared.
  await execute('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: folder });
  return folder;
}

/** @returns the installed main file */
export async function install(checkout: string, folder: string): Promise<string> {
  mkdirSync(folder);
  await execute(process.execPath, ['scripts/build-npm.mjs'], { cwd: checkout });
  const packed = await execute('npm', ['pack', '--silent', join(checkout, 'dist-npm')], { cwd: folder });
  const file = join(folder, packed.stdout.trim());
  await execute('npm', ['install', '--prefix', folder, '--no-audit', file], { cwd: folder });
  return join(folder, 'node_modules', 'redis-topology-lab', 'main.js');
}
