/** Works out what an existing container would start, from the files that it has now. */
import { posix } from 'node:path';
import { parseDirectives } from '../../model/config/directives';
import { getOrCreate } from '../../model/util/collections';
import { isWithinPath } from '../../model/util/is-within-path';
import { analyzeContainerStart, type KnownServerStart } from '../../startup/analyze-container-start';
import { type ContainerDefinition, containerBaseName, parseEnvAssignment } from '../../startup/container';
import { cachedFileContent } from '../../startup/content';
import {
  guessServerCommandsInScript,
  guessServerFromCommand,
  type ServerCommandGuess,
} from '../../startup/guess';
import { findKnownImage, isExportedComposeStartScript, isServerExecutable } from '../../startup/images';
import { configFileArgOf, isSentinelCommand, type ServerCommand } from '../../startup/server-command';
import { toUntracedWord } from '../../startup/traced';
import { isFullyKnownWord } from '../../startup/unknown-text';
import { LABEL } from '../../stored/labels';
import type { inspectContainer } from '../containers/containers';
import type { Engine } from '../engine';
import { readContainerFileCached } from '../files/cached-file';
import { readRegularFile } from '../files/files';

/** No start script needs more files, and each one costs a request to the engine. */
const MAX_FILES = 12;

/** Reads each file of a container at most once. */
export class ContainerStartReader {
  readonly container: ContainerDefinition;
  readonly #requests = new Map<string, Promise<string | undefined>>();
  readonly #texts = new Map<string, string | undefined>();
  /** The first file that `analyzeContainerStart` asked for and that has not been fetched yet. */
  #missingPath: string | undefined;

  constructor(
    readonly engine: Engine,
    readonly inspectInfo: Awaited<ReturnType<typeof inspectContainer>>,
  ) {
    const { Path, Args, Config, Mounts } = inspectInfo;
    const env = Config.Env ?? [];
    const mounts = (Mounts ?? [])
      .map(({ Destination, RW }) => ({ target: Destination, isReadOnly: !RW }))
      .sort((a, b) => b.target.length - a.target.length);
    const mountAt = (path: string) => mounts.find(({ target }) => isWithinPath(path, target));
    const entrypoint = [Config.Entrypoint ?? []].flat();
    this.container = {
      command: [Path, ...Args].map(toUntracedWord),
      environment: new Map(env.map(parseEnvAssignment)),
      workingDir: Config.WorkingDir || '/',
      image: findKnownImage(Config.Image ?? '', { entrypoint, cmd: Config.Cmd ?? [], env }),
      hasRunBefore: true,
      fileStateAt: (path) => {
        if (!this.#texts.has(path)) this.#missingPath ??= path;
        const text = this.#texts.get(path);
        // Links and folders have no text either.
        return text === undefined
          ? { kind: 'unseen' }
          : { kind: 'text', content: cachedFileContent(path, text) };
      },
      entryKindAt: () => 'unseen',
      mountAt,
      isImageFileReplaced: (path) => mountAt(path) !== undefined,
    };
  }

  /** Undefined also for a folder, which the engine creates in place of a mounted file that does not exist. */
  readonly readFile = (name: string): Promise<string | undefined> => {
    const path = posix.resolve(this.container.workingDir, name);
    return getOrCreate(this.#requests, path, async () => {
      const { Id, Config } = this.inspectInfo;
      // The user's tools may replace a file and keep its time.
      const text = Config.Labels?.[LABEL.topology]
        ? await readContainerFileCached(this.engine, Id, path)
        : (await readRegularFile(this.engine, Id, path))?.content.toString('utf8');
      this.#texts.set(path, text);
      return text;
    });
  };

  /**
   * The server that the container would start; undefined unless that is certain.
   * @throws Failure, Cancelled
   */
  async readServerToStart(): Promise<KnownServerStart | undefined> {
    const container = { ...this.container, command: await this.#readUnwrappedCommand() };
    for (let fileCount = 0; fileCount <= MAX_FILES; fileCount++) {
      this.#missingPath = undefined;
      const start = analyzeContainerStart(container);
      if (this.#missingPath === undefined) return start.kind === 'server' ? start : undefined;
      await this.readFile(this.#missingPath);
    }
    return undefined;
  }

  /**
   * The container's command, without the wrapper that we put before a server, which leaves its settings as they are.
   */
  async #readUnwrappedCommand(): Promise<ContainerDefinition['command']> {
    const { command } = this.container;
    const serverIndex = command.findIndex(({ value }) => isServerExecutable(containerBaseName(value)));
    if (serverIndex <= 0) return command;
    const isExportedStartScript =
      serverIndex === 2 &&
      command[1]?.value === '/start.sh' &&
      isExportedComposeStartScript((await this.readFile('/start.sh')) ?? '');
    return isExportedStartScript || this.inspectInfo.Config.Labels?.[LABEL.topology]
      ? command.slice(serverIndex)
      : command;
  }

  /**
   * The server that the container's command names, or else the one in the last script that it names.
   * @throws Failure, Cancelled
   */
  async guessServer(): Promise<ServerCommandGuess | undefined> {
    const { container } = this;
    const fromCommand = guessServerFromCommand(container);
    if (fromCommand || container.image?.family === 'bitnami') return fromCommand;
    const name = container.command.findLast(({ value }) => /^\S+\.sh$/.test(value))?.value;
    const script =
      name && ((await this.readFile(name)) ?? (await this.readFile(posix.resolve('/usr/local/bin', name))));
    const commands = guessServerCommandsInScript(script ?? '', container);
    const candidates: ServerCommand[] = [];
    for (const command of commands)
      if (commands.length === 1 || (await this.#mayHaveRun(command))) candidates.push(command);
    const [command] = candidates;
    // The command may be part of a loop.
    return command && candidates.length === 1 ? { command, mayStartSeveral: true } : undefined;
  }

  /** A script for several roles has a command for each. The file that it has left shows which one it ran. */
  async #mayHaveRun(command: ServerCommand): Promise<boolean> {
    const name = configFileArgOf(command);
    if (!name || !isFullyKnownWord(name)) return true;
    const file = await this.readFile(name.value);
    const isForSentinel = parseDirectives(file ?? '').some(([directive]) => directive === 'sentinel');
    return file !== undefined && isForSentinel === isSentinelCommand(command);
  }
}
