import { DEFAULT_REDIS_PORT, type PastedServerAlias, splitServerAlias } from './aliases';
import { configFileAlias, configPathIn } from './server-start';

/**
 * The facts that tell one configuration file from the others. Its port may stand below the lines that it applies to.
 */
export interface ConfigFileOrigin {
  readonly path?: string | undefined;
  /** The machine or container that has the file. */
  hostAlias?: PastedServerAlias | undefined;
  port?: number;
  /** The server that gets the lines as options or variables, instead of in a file. */
  readonly inlineConfigServer?: PastedServerAlias | undefined;
}

/** Follows which server's configuration file a tutorial is showing. */
export class ConfigFileTracker {
  /** `mentioned`: only a sentence or a server's start names a file. `shown`: the latest lines are those of one. */
  state: 'closed' | 'mentioned' | 'shown' = 'closed';
  origin: ConfigFileOrigin = {};
  /** The server that the file is for, if known. */
  server: PastedServerAlias | undefined;
  #hasPort = false;
  /** The file's REPLICAOF, if that came before any sign of whose file it is. */
  #unassignedReplicaOf: { server: PastedServerAlias | undefined } | undefined;

  /** Takes note of a line that may name a file. @param machine where the file is, if that is a server of its own */
  noteFileName(line: string, machine?: PastedServerAlias): void {
    const names = line.match(/\.conf\b/g) ?? [];
    if (names.length === 0 || /^include /.test(line)) return;
    this.#beginFile(names.length === 1 ? (configFileAlias(line) ?? machine) : undefined);
    const path = names.length === 1 ? configPathIn(line) : undefined;
    const port = this.server?.startsWith(':') ? splitServerAlias(this.server).port : undefined;
    this.origin = port === undefined ? { path, hostAlias: machine } : { path, hostAlias: machine, port };
    if (this.server !== undefined) this.state = 'shown';
  }

  noteDirective(line: string): void {
    this.state = 'shown';
    const port = /^port (\d+)/.exec(line)?.[1];
    if (!port) return;
    if (this.#hasPort) this.#beginFile(undefined);
    this.#hasPort = true;
    this.origin.port = Number(port);
    if (Number(port) === DEFAULT_REDIS_PORT) return;
    this.server = `:${port}`;
    if (this.#unassignedReplicaOf) this.#unassignedReplicaOf.server = this.server;
    this.#unassignedReplicaOf = undefined;
  }

  /** Gives a REPLICAOF its server. A file has only one, so the next belongs to another. */
  assignReplicaOf(command: { server: PastedServerAlias | undefined }): void {
    command.server = this.server ?? command.server;
    const hasUnknownServer = command.server === undefined && !this.#hasPort;
    this.#beginFile(undefined);
    if (hasUnknownServer) this.#unassignedReplicaOf = command;
  }

  /** Notes that the lines that follow may be another file, even if it has no name. */
  notePossibleFileEnd(): void {
    this.#unassignedReplicaOf = undefined;
  }

  close(): void {
    this.#beginFile(undefined);
    this.state = 'closed';
  }

  #beginFile(server: PastedServerAlias | undefined): void {
    if (this.state === 'closed') this.state = 'mentioned';
    this.origin = {};
    this.server = server;
    this.#hasPort = false;
    this.#unassignedReplicaOf = undefined;
  }
}
