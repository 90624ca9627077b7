import { randomInt } from 'node:crypto';
import { posix } from 'node:path';
import { inspectContainer } from '../../docker/containers/containers';
import type { Engine } from '../../docker/engine';
import { copyFile, putFiles } from '../../docker/files/files';
import type { DataFiles } from '../../domain/copies/examined-copy';
import { configWord } from '../../domain/quoting';
import { loadFailure } from '../../domain/rdb/load-failure';
import { randomPassword } from '../../domain/secrets';
import type { NodeSnapshot } from '../../domain/snapshot';
import { text } from '../../domain/text';
import { containerOf } from '../../domain/topology';
import type { Startup } from '../../monitor/discovery/startup';
import { startTemporaryServer, type TemporaryServer } from '../servers/temporary-server';
import { REPLAY_LINES } from '../snapshots/replay';

const FOLDER = '/loaded';

/** Where the entry point of Redis 8 finds the modules that it loads. */
const BUNDLED_MODULES = '/usr/local/lib/redis/modules/*.so';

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
  const { Image: image, Config } = await inspectContainer(engine, id, signal);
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
    image,
    setup: `for m in ${BUNDLED_MODULES}; do [ ! -x "$m" ] || grep -qF "/\${m##*/}" /loaded.conf || echo "loadmodule $m" >> /loaded.conf; done`,
    command: '"$(command -v valkey-server || command -v redis-server)" /loaded.conf',
    waitingFor: text('{0}: waiting for a temporary server to start with this node’s files', node.name),
    fill,
    login: async () => ({ password }),
    failure: (output: string) => loadFailure(node.name, Config.Image, output),
  };
  return startTemporaryServer(engine, options, signal);
}
