/** What an existing container would start, by the files that it has now. */
import { posix } from 'node:path';
import type { inspectContainer } from '../docker/containers/containers';
import type { Engine } from '../docker/engine';
import { readPlainFile } from '../docker/files/files';
import { readUnlessUnchanged } from '../docker/files/unchanged-file';
import { LABEL } from '../docker/labels';
import { directivesIn } from '../model/config/directives';
import { isBelow } from '../model/observed/evidence';
import { getOrCreate } from '../model/util/collections';
import { assignmentIn, baseName, type Container } from './container';
import { fileContent } from './content';
import { type Guess, guessFromCommand, guessFromScript } from './guess';
import { imageOf, isExportedScript, isServerProgram } from './images';
import { type KnownServer, readStart } from './read-start';
import { fileOfCommand, isSentinelCommand, type ServerCommand } from './server-command';
import { plainWord } from './traced';
import { isKnown } from './unknown-text';

/** No start script needs more files, and each one costs a request to the engine. */
const MAX_FILES = 12;

/** Reads each file of a container at most once. */
export class Restart {
  readonly container: Container;
  readonly #requests = new Map<string, Promise<string | undefined>>();
  readonly #texts = new Map<string, string | undefined>();
  /** The first file for which the reader has asked in vain. */
  #wanted: string | undefined;

  constructor(
    readonly engine: Engine,
    readonly inspected: Awaited<ReturnType<typeof inspectContainer>>,
  ) {
    const { Path, Args, Config, Mounts } = inspected;
    const env = Config.Env ?? [];
    const mounts = (Mounts ?? [])
      .map(({ Destination, RW }) => ({ target: Destination, isReadOnly: !RW }))
      .sort((a, b) => b.target.length - a.target.length);
    const mountAt = (path: string) => mounts.find(({ target }) => isBelow(path, target));
    const entrypoint = [Config.Entrypoint ?? []].flat();
    this.container = {
      command: [Path, ...Args].map(plainWord),
      environment: new Map(env.map(assignmentIn)),
      folder: Config.WorkingDir || '/',
      image: imageOf(Config.Image ?? '', { entrypoint, cmd: Config.Cmd ?? [], env }),
      isRestart: true,
      file: (path) => {
        if (!this.#texts.has(path)) this.#wanted ??= path;
        const text = this.#texts.get(path);
        // Links and folders have no text either.
        return text === undefined ? { kind: 'unseen' } : { kind: 'text', content: fileContent(path, text) };
      },
      kindOf: () => 'unseen',
      mountAt,
      isReplaced: (path) => mountAt(path) !== undefined,
    };
  }

  /** Undefined also for a folder, which the engine creates in place of a mounted file that does not exist. */
  readonly read = (name: string): Promise<string | undefined> => {
    const path = posix.resolve(this.container.folder, name);
    return getOrCreate(this.#requests, path, async () => {
      const { Id, Config } = this.inspected;
      // The user's tools may replace a file and keep its time.
      const text = Config.Labels?.[LABEL.topology]
        ? await readUnlessUnchanged(this.engine, Id, path)
        : (await readPlainFile(this.engine, Id, path))?.content.toString('utf8');
      this.#texts.set(path, text);
      return text;
    });
  };

  /** Undefined unless it is certain. @throws Failure, Cancelled */
  async server(): Promise<KnownServer | undefined> {
    const container = { ...this.container, command: await this.#command() };
    for (let files = 0; files <= MAX_FILES; files++) {
      this.#wanted = undefined;
      const start = readStart(container);
      if (this.#wanted === undefined) return start.kind === 'server' ? start : undefined;
      await this.read(this.#wanted);
    }
    return undefined;
  }

  /** Without what we put before a server ourselves, which leaves its settings as they are. */
  async #command(): Promise<Container['command']> {
    const { command } = this.container;
    const at = command.findIndex(({ value }) => isServerProgram(baseName(value)));
    if (at <= 0) return command;
    const isExported =
      at === 2 && command[1]?.value === '/start.sh' && isExportedScript((await this.read('/start.sh')) ?? '');
    return isExported || this.inspected.Config.Labels?.[LABEL.topology] ? command.slice(at) : command;
  }

  /** The server that its command names, or else the last script in that. @throws Failure, Cancelled */
  async guess(): Promise<Guess | undefined> {
    const { container } = this;
    const direct = guessFromCommand(container);
    if (direct || container.image?.family === 'bitnami') return direct;
    const name = container.command.findLast(({ value }) => /^\S+\.sh$/.test(value))?.value;
    const script =
      name && ((await this.read(name)) ?? (await this.read(posix.resolve('/usr/local/bin', name))));
    const all = guessFromScript(script ?? '', container);
    const fitting: ServerCommand[] = [];
    for (const command of all)
      if (all.length === 1 || (await this.#mayHaveRun(command))) fitting.push(command);
    const [command] = fitting;
    // The command may be part of a loop.
    return command && fitting.length === 1 ? { command, several: true } : undefined;
  }

  /** A script for several roles has a command for each. The file that it has left shows which one it ran. */
  async #mayHaveRun(command: ServerCommand): Promise<boolean> {
    const name = fileOfCommand(command);
    if (!name || !isKnown(name)) return true;
    const file = await this.read(name.value);
    const isForSentinel = directivesIn(file ?? '').some(([directive]) => directive === 'sentinel');
    return file !== undefined && isForSentinel === isSentinelCommand(command);
  }
}
