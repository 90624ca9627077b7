import { homedir } from 'node:os';
import { join } from 'node:path';
import { hasRootPrivileges } from '../../src/built-in-engine/programs';
import {
  builtInEngineFolder,
  builtInEngineSocket,
  startBuiltInEngine,
  stopBuiltInEngine,
} from '../../src/core/docker/built-in-engine';
import { DOCKER_COMMAND } from './debian';
import { programOf } from './engines/program';
import { projectDir } from './paths';

/** Runs the built-in engine from its sources. */
export const BUILT_IN_COMMAND = [
  process.execPath,
  '--import',
  'tsx',
  join(projectDir, 'src', 'built-in-engine', 'main.ts'),
];

/** Whether this run uses the built-in engine instead of Docker. Engine tests take a fifth to half of the time on it. */
export const isBuiltIn = (): boolean => process.env.LAB_ENGINE === 'built-in';

/** Starts the built-in engine, or uses the one that is running. Until it is stopped, it answers in Docker's place. */
export async function useBuiltInEngine(
  folder = builtInEngineFolder(process.env, homedir()),
  command: readonly string[] = BUILT_IN_COMMAND,
): Promise<{ ours: boolean; stop(everything?: boolean): Promise<void> }> {
  // Tests and image builds talk to the engine with Docker's command.
  await programOf('docker', [DOCKER_COMMAND]);
  if (!hasRootPrivileges) await programOf('proot', ['proot']);
  const ours = await startBuiltInEngine(command, folder);
  const before = process.env.DOCKER_HOST;
  process.env.DOCKER_HOST = `unix://${builtInEngineSocket(folder)}`;
  const stop = async (everything = false): Promise<void> => {
    if (before === undefined) delete process.env.DOCKER_HOST;
    else process.env.DOCKER_HOST = before;
    await stopBuiltInEngine(folder, everything);
  };
  return { ours, stop };
}
