import { randomInt } from 'node:crypto';
import { posix } from 'node:path';
import { inspectContainer } from '../../../core/docker/containers/containers';
import { readScripts } from '../../../core/docker/containers/start-server';
import type { Engine } from '../../../core/docker/engine';
import { copyFile, putFiles, readFile, statFile } from '../../../core/docker/files/files';
import { inspectImage } from '../../../core/docker/images/images';
import { addModulesOf } from '../../../core/model/config/bundled-modules';
import type { DataFiles } from '../../../core/model/copies/examined-copy';
import { snapshotPosition } from '../../../core/model/copies/file-contents';
import type { FilePart } from '../../../core/model/copies/stop-record';
import { configWord } from '../../../core/model/quoting';
import { loadFailure } from '../../../core/model/rdb/load-failure';
import { isEmptySnapshot } from '../../../core/model/rdb/snapshot-fields';
import { randomPassword } from '../../../core/model/secrets';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { containerOf } from '../../../core/model/topology';
import { isServerProgram } from '../../../core/startup/images';
import type { Startup } from '../../../core/startup/read-startup';
import { readSnapshotBeginning } from '../../backup/snapshots/decode-snapshot';
import { REPLAY_LINES } from '../../backup/snapshots/replay';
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
    const found = await findAppendOnlyFile(engine, containerId, startup);
    if (found || persistence === 'aof') return found;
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
  const { bytes } = (await readSnapshotBeginning(engine, containerId, path)) ?? {};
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
async function appendOnlyParts(
  engine: Engine,
  containerId: string,
  { appendOnlyManifest }: Startup,
): Promise<FilePart[]> {
  const folder = posix.dirname(appendOnlyManifest);
  const manifest = (await readFile(engine, containerId, appendOnlyManifest))?.toString() ?? '';
  const listed = [...manifest.matchAll(/^file "?([^\s"/]+)"? seq \d+ type [bi]\b/gm)].map(([, name = '']) =>
    posix.join(folder, name),
  );
  // Before Redis 7, it is a single file.
  const single = posix.join(folder, '..', posix.basename(appendOnlyManifest, '.manifest'));
  const parts = await settleAll(
    (listed.length > 0 ? listed : [single]).map(async (path) => {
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
  const parts = await appendOnlyParts(engine, containerId, startup);
  const [base] = parts;
  const last = parts.at(-1);
  if (!base || !last) return undefined;
  const folder = posix.dirname(startup.appendOnlyManifest);
  const path = posix.dirname(last.path) === folder ? folder : last.path;
  const bytes = parts.reduce((sum, part) => sum + part.bytes, 0);
  const found = { kind: 'aof', path, parts, changedAt: last.changedAt, bytes } as const;
  const mayHaveData =
    last.bytes > 0 ||
    parts.length > 2 ||
    (base !== last && (await findSnapshot(engine, containerId, base.path))?.content === 'unknown');
  if (mayHaveData) return { ...found, content: 'unknown' };
  // A rewrite leaves no trace of keys that were deleted.
  return { ...found, content: /\.1\.base\.\w+$/.test(base.path) ? 'blank' : 'empty' };
}

const FOLDER = '/loaded';

/**
 * Starts a temporary server with a copy of a stopped node's data. The node's own files stay as they are.
 * @throws Failure, Cancelled
 */
export async function loadFiles(
  engine: Engine,
  node: NodeSnapshot,
  { directives, appendOnlyManifest }: Startup,
  files: DataFiles,
  signal: AbortSignal,
): Promise<TemporaryServer> {
  const { id } = containerOf(node);
  const container = await inspectContainer(engine, id, signal);
  const password = randomPassword(randomInt);
  const name = configWord(posix.basename(files.path));
  const appendOnly = [
    ...REPLAY_LINES,
    `appendfilename ${configWord(posix.basename(appendOnlyManifest, '.manifest'))}`,
    ...(files.path === files.parts[0]?.path ? [] : [`appenddirname ${name}`]),
  ];
  const lines = [
    `requirepass ${password}`,
    `dir ${FOLDER}`,
    'databases 1024',
    'save ""',
    ...(files.kind === 'aof' ? appendOnly : [`dbfilename ${name}`]),
    ...directives
      .filter(([directive]) => directive === 'loadmodule')
      .map((words) => words.map(configWord).join(' ')),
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
      folders: [{ ...owner, path: FOLDER.slice(1), mode: 0o700 }],
      signal,
    });
    await copyFile(
      engine,
      { container: id, path: files.path },
      { container: helperId, folder: FOLDER },
      signal,
    );
  };
  const options = {
    name: node.name,
    image: container.Image,
    setup: addModulesOf(await startScripts(engine, container, signal), '/loaded.conf'),
    command: '"$(command -v valkey-server || command -v redis-server)" /loaded.conf',
    waitingFor: text('{0}: waiting for a temporary server to start with this node’s files', node.name),
    fill,
    login: async () => ({ password }),
    failure: (output: string) => loadFailure(node.name, container.Config.Image, output),
  };
  return startTemporaryServer(engine, options, signal);
}

/**
 * The scripts that may have given a server its modules. Those of the image count too, because a command such as
 * `redis-stack-server` loads the same modules in a way that cannot be read. @throws Failure, Cancelled
 */
async function startScripts(
  engine: Engine,
  container: Awaited<ReturnType<typeof inspectContainer>>,
  signal: AbortSignal,
): Promise<string> {
  // A module that the node lacks could leave data in a backup that the node cannot load.
  if (isServerProgram(posix.basename(container.Path))) return '';
  const { entrypoint, cmd } = await inspectImage(engine, container.Image, signal);
  const words = [container.Path, ...container.Args, ...entrypoint, ...cmd];
  return (await readScripts(engine, container, words, signal)).join('\n');
}
