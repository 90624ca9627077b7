import { randomInt } from 'node:crypto';
import { posix } from 'node:path';
import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { copyBetweenContainers, writeContainerFiles } from '../../core/docker/files/files';
import { inspectImage } from '../../core/docker/images/images';
import type { ServerStartup } from '../../core/docker/servers/read-startup';
import { readContainerScripts } from '../../core/docker/servers/start-server';
import { addModulesScript } from '../../core/model/config/bundled-modules';
import type { DataFiles } from '../../core/model/copies/examined-copy';
import { quoteConfigArg } from '../../core/model/quoting';
import { randomPassword } from '../../core/model/secrets';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import { isServerExecutable } from '../../core/startup/images';
import { AOF_REPLAY_CONFIG } from '../data-files/aof-replay';
import { rdbLoadFailure } from '../nodes/load-failure';
import { startTemporaryServer, type TemporaryServer } from '../servers/temporary-server';

const LOAD_FOLDER = '/loaded';

/**
 * Starts a temporary server with a copy of a stopped node's data. The node's own files stay as they are.
 * @throws Failure, Cancelled
 */
export async function startTemporaryServerWithNodeData(
  engine: Engine,
  node: NodeSnapshot,
  { directives, appendOnlyManifest }: ServerStartup,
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
    ...(files.path === files.aofParts[0]?.path ? [] : [`appenddirname ${fileName}`]),
  ];
  const configLines = [
    `requirepass ${password}`,
    `dir ${LOAD_FOLDER}`,
    'databases 1024',
    'save ""',
    ...(files.kind === 'aof' ? appendOnlyLines : [`dbfilename ${fileName}`]),
    ...directives
      .filter(([directive]) => directive === 'loadmodule')
      .map((args) => args.map(quoteConfigArg).join(' ')),
  ];
  const copyFilesIn = async (helperId: string, port: number): Promise<void> => {
    const owner = { uid: 0, gid: 0 };
    const conf = {
      ...owner,
      path: 'loaded.conf',
      mode: 0o600,
      content: `port ${port}\n${configLines.join('\n')}\n`,
    };
    await writeContainerFiles(engine, helperId, '/', [conf], {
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
    setupScript: addModulesScript(await readStartScripts(engine, container, signal), '/loaded.conf'),
    command: '"$(command -v valkey-server || command -v redis-server)" /loaded.conf',
    waitMessage: text('{0}: waiting for a temporary server to start with this node’s files', node.name),
    copyFilesInto: copyFilesIn,
    readLogin: async () => ({ password }),
    startFailureFrom: (output: string) => rdbLoadFailure(node.name, container.Config.Image, output),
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
  if (isServerExecutable(posix.basename(container.Path))) return '';
  const { entrypoint, cmd } = await inspectImage(engine, container.Image, signal);
  const args = [container.Path, ...container.Args, ...entrypoint, ...cmd];
  return (await readContainerScripts(engine, container, args, signal)).join('\n');
}
