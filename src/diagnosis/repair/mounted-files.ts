// Servers write to the files that are mounted from the user's machine: sentinels after every change, data nodes when a
// sentinel or a repair tells them to. The changed files are found by comparing their content.

import { posix } from 'node:path';
import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { readRegularFile } from '../../core/docker/files/files';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { findMountOf, mountSourcePath } from '../../core/model/config/data-files';
import { parseDirectives } from '../../core/model/config/directives';
import { describeWithCause, Failure } from '../../core/model/failure';
import type { ContainerNode, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { hasContainer } from '../../core/model/topology';
import { firstOfEach } from '../../core/model/util/collections';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { awaitAllThenThrow } from '../../topologies/nodes/wait';
import { inspectedMountsOf } from '../evidence/mounts';
import { passwordsInDirective } from './link-logins';

/** A file that a server may write to, and that is mounted from the engine's host. Contains secrets. */
interface MountedFile {
  /** On the engine's host. */
  readonly hostPath: string;
  /** The container's name, which a recreated container keeps. */
  readonly containerName: string;
  readonly containerPath: string;
  /** Undefined if it does not exist. */
  readonly content: string | undefined;
}

interface ChangedFiles {
  /** On the engine's host. */
  readonly hostPaths: readonly string[];
  readonly remarks: readonly Text[];
}

export const findNoChangedFiles = async (): Promise<ChangedFiles> => ({ hostPaths: [], remarks: [] });

/**
 * Reads the configuration and cluster files of servers that were created elsewhere.
 * @returns a function that finds the files that have changed since this call
 * @throws Failure
 */
export async function trackMountedFiles(
  monitor: ServerAndContainerAccess,
  { origin, nodes }: TopologySnapshot,
) {
  if (origin !== 'discovered') return findNoChangedFiles;
  const engine = await monitor.connect();
  const availableNodes = nodes
    .filter(hasContainer)
    .filter(({ container }) => !container.isMachineUnreachable);
  const files = await awaitAllThenThrow(availableNodes.map((node) => readMountedFiles(engine, node)));
  const distinctFiles = firstOfEach(files.flat(), ({ hostPath: source }) => source);
  return () => findChangedFiles(engine, distinctFiles);
}

async function readMountedFiles(
  engine: Engine,
  { container, evidence }: ContainerNode,
): Promise<MountedFile[]> {
  const mounts =
    evidence?.container?.mounts ?? inspectedMountsOf(await inspectContainer(engine, container.id));
  if (!mounts.some(({ type, writable }) => type === 'bind' && writable)) return [];
  const { configFile, clusterConfigFile: clusterFile } = await readServerStartup(engine, container.id);
  const files: MountedFile[] = [];
  // A server that runs knows its file, whatever its start script does.
  for (const configuredPath of [
    evidence?.configFile || evidence?.sentinelConfigFile?.path || configFile,
    clusterFile,
  ]) {
    const path = configuredPath && posix.normalize(configuredPath);
    const mount = path ? findMountOf(path, mounts) : undefined;
    if (!path || mount?.type !== 'bind' || !mount.writable) continue;
    const content = await readContent(engine, container.name, path);
    files.push({
      hostPath: mountSourcePath(path, mount),
      containerName: container.name,
      containerPath: path,
      content,
    });
  }
  return files;
}

const readContent = async (
  engine: Engine,
  containerName: string,
  path: string,
): Promise<string | undefined> =>
  (await readRegularFile(engine, containerName, path))?.content.toString('utf8');

/**
 * Finds the files that have changed since they were read. A file that cannot be read again is reported as unchecked.
 */
async function findChangedFiles(engine: Engine, files: readonly MountedFile[]): Promise<ChangedFiles> {
  const paths: string[] = [];
  const remarks: Text[] = [];
  for (const { hostPath: source, containerName, containerPath: path, content } of files) {
    const currentContent = await readContent(engine, containerName, path).catch((error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      remarks.push(text('It is not known whether {0} has changed: {1}', source, describeWithCause(error)));
    });
    // A container that was recreated may no longer mount it.
    if (currentContent === undefined || currentContent === content) continue;
    paths.push(source);
    const previousPasswords = passwordsOf(content ?? '');
    if (passwordsOf(currentContent).some((password) => !previousPasswords.includes(password)))
      remarks.push(
        text(
          '{0} now contains a password that it did not contain before. Check it before you share it.',
          source,
        ),
      );
  }
  const summary = text('These files have changed during the repair of the servers: {0}', paths.join(', '));
  return { hostPaths: paths, remarks: paths.length > 0 ? [summary, ...remarks] : remarks };
}

const passwordsOf = (content: string): string[] =>
  parseDirectives(content).flatMap(passwordsInDirective).filter(Boolean);
