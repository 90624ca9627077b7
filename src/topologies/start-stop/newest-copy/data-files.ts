import { randomInt } from 'node:crypto';
import { posix } from 'node:path';
import { inspectContainer } from '../../../core/docker/containers/containers';
import { readScripts } from '../../../core/docker/containers/start-server';
import type { Engine } from '../../../core/docker/engine';
import {
  copyBetweenContainers,
  putFiles,
  readContainerFile,
  statFile,
} from '../../../core/docker/files/files';
import { inspectImage } from '../../../core/docker/images/images';
import { addModulesScript } from '../../../core/model/config/bundled-modules';
import type { DataFiles } from '../../../core/model/copies/examined-copy';
import { snapshotPosition } from '../../../core/model/copies/file-contents';
import type { DataFilePart } from '../../../core/model/copies/stop-record';
import { quoteConfigArg } from '../../../core/model/quoting';
import { snapshotLoadFailure } from '../../../core/model/rdb/load-failure';
import { isEmptySnapshot } from '../../../core/model/rdb/snapshot-fields';
import { randomPassword } from '../../../core/model/secrets';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { requireContainer } from '../../../core/model/topology';
import { isServerProgram } from '../../../core/startup/images';
import type { Startup } from '../../../core/startup/read-startup';
import { readSnapshotHeader } from '../../backup/snapshots/decode-snapshot';
import { AOF_REPLAY_CONFIG } from '../../backup/snapshots/replay';
import { settleAll } from '../../nodes/wait';
import { startTemporaryServer, type TemporaryServer } from '../../servers/temporary-server';

/** @returns undefined if there are none @throws Failure */
export async function findDataFiles(
  engine: Engine,
  containerId: string,
  startup: Startup,
): Promise<DataFiles | undefined> {
  const { persistence, snapshotFile } = startup;
  if ((persistence ?? 'aof') === 'aof') {
    const aofFiles = await findAppendOnlyFile(engine, containerId, startup);
    if (aofFiles || persistence === 'aof') return aofFiles;
  }
  return findSnapshot(engine, containerId, snapshotFile);
}

/** @returns undefined if there is none @throws Failure */
export async function findSnapshot(
  engine: Engine,
  containerId: string,
  path: string,
): Promise<DataFiles | undefined> {
  const stat = await statFile(engine, containerId, path);
  if (!stat) return undefined;
  const { bytes } = (await readSnapshotHeader(engine, containerId, path)) ?? {};
  const position = bytes && snapshotPosition(bytes);
  const content = bytes && isEmptySnapshot(bytes) ? (position ? 'empty' : 'blank') : 'unknown';
  return {
    kind: 'rdb',
    path,
    parts: [],
    content,
    changedAt: stat.changedAt,
    bytes: stat.bytes,
    position,
    isUndecoded: !bytes,
  };
}

/** @returns none if there is no such file @throws Failure */
async function findAppendOnlyParts(
  engine: Engine,
  containerId: string,
  { appendOnlyManifest }: Startup,
): Promise<DataFilePart[]> {
  const folder = posix.dirname(appendOnlyManifest);
  const manifest = (await readContainerFile(engine, containerId, appendOnlyManifest))?.toString() ?? '';
  const manifestPaths = [...manifest.matchAll(/^file "?([^\s"/]+)"? seq \d+ type [bi]\b/gm)].map(
    ([, name = '']) => posix.join(folder, name),
  );
  // Before Redis 7, it is a single file.
  const singleFilePath = posix.join(folder, '..', posix.basename(appendOnlyManifest, '.manifest'));
  const parts = await settleAll(
    (manifestPaths.length > 0 ? manifestPaths : [singleFilePath]).map(async (path) => {
      const stat = await statFile(engine, containerId, path);
      return stat && { path, bytes: stat.bytes, changedAt: stat.changedAt };
    }),
  );
  return parts.every((part) => part !== undefined) ? parts : [];
}

async function findAppendOnlyFile(
  engine: Engine,
  containerId: string,
  startup: Startup,
): Promise<DataFiles | undefined> {
  const parts = await findAppendOnlyParts(engine, containerId, startup);
  const [basePart] = parts;
  const lastPart = parts.at(-1);
  if (!basePart || !lastPart) return undefined;
  const folder = posix.dirname(startup.appendOnlyManifest);
  const path = posix.dirname(lastPart.path) === folder ? folder : lastPart.path;
  const bytes = parts.reduce((sum, part) => sum + part.bytes, 0);
  const files = { kind: 'aof', path, parts, changedAt: lastPart.changedAt, bytes } as const;
  const mayHaveData =
    lastPart.bytes > 0 ||
    parts.length > 2 ||
    (basePart !== lastPart &&
      (await findSnapshot(engine, containerId, basePart.path))?.content === 'unknown');
  if (mayHaveData) return { ...files, content: 'unknown' };
  // A rewrite leaves no trace of keys that were deleted.
  return { ...files, content: /\.1\.base\.\w+$/.test(basePart.path) ? 'blank' : 'empty' };
}

const LOAD_FOLDER = '/loaded';

/**
 * Starts a temporary server with a copy of a stopped node's data. The node's own files stay as they are.
 * @throws Failure, Cancelled
 */
export async function startServerWithFiles(
  engine: Engine,
  node: NodeSnapshot,
  { directives, appendOnlyManifest }: Startup,
  files: DataFiles,
  signal: AbortSignal,
): Promise<TemporaryServer> {
  const { id } = requireContainer(node);
  const container = await inspectContainer(engine, id, signal);
  const password = randomPassword(randomInt);
  const fileName = quoteConfigArg(posix.basename(files.path));
  const appendOnlyLines = [
    ...AOF_REPLAY_CONFIG,
    `appendfilename ${quoteConfigArg(posix.basename(appendOnlyManifest, '.manifest'))}`,
    ...(files.path === files.parts[0]?.path ? [] : [`appenddirname ${fileName}`]),
  ];
  const lines = [
    `requirepass ${password}`,
    `dir ${LOAD_FOLDER}`,
    'databases 1024',
    'save ""',
    ...(files.kind === 'aof' ? appendOnlyLines : [`dbfilename ${fileName}`]),
    ...directives
      .filter(([directive]) => directive === 'loadmodule')
      .map((args) => args.map(quoteConfigArg).join(' ')),
  ];
  const fill = async (helperId: string, port: number): Promise<void> => {
    const owner = { uid: 0, gid: 0 };
    const conf = {
      ...owner,
      path: 'loaded.conf',
      mode: 0o600,
      content: `port ${port}\n${lines.join('\n')}\n`,
    };
    await putFiles(engine, helperId, '/', [conf], {
      folders: [{ ...owner, path: LOAD_FOLDER.slice(1), mode: 0o700 }],
      signal,
    });
    await copyBetweenContainers(
      engine,
      { container: id, path: files.path },
      { container: helperId, folder: LOAD_FOLDER },
      signal,
    );
  };
  const options = {
    name: node.name,
    image: container.Image,
    setup: addModulesScript(await readStartScripts(engine, container, signal), '/loaded.conf'),
    command: '"$(command -v valkey-server || command -v redis-server)" /loaded.conf',
    waitingFor: text('{0}: waiting for a temporary server to start with this node’s files', node.name),
    fill,
    login: async () => ({ password }),
    failure: (output: string) => snapshotLoadFailure(node.name, container.Config.Image, output),
  };
  return startTemporaryServer(engine, options, signal);
}

/**
 * The scripts that may have given a server its modules. Those of the image count too, because a command such as
 * `redis-stack-server` loads the same modules in a way that cannot be read. @throws Failure, Cancelled
 */
async function readStartScripts(
  engine: Engine,
  container: Awaited<ReturnType<typeof inspectContainer>>,
  signal: AbortSignal,
): Promise<string> {
  // A module that the node lacks could leave data in a backup that the node cannot load.
  if (isServerProgram(posix.basename(container.Path))) return '';
  const { entrypoint, cmd } = await inspectImage(engine, container.Image, signal);
  const args = [container.Path, ...container.Args, ...entrypoint, ...cmd];
  return (await readScripts(engine, container, args, signal)).join('\n');
}
