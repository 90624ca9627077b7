import {
  type ClientListEntry,
  clientAddressOf,
  TOPOLOGY_LAB_CLIENT_NAME,
} from '../../../core/model/parse/client-list';
import { isEvalshaCommand } from '../../../core/model/parse/monitor';
import { type CounterDelta, isSetupOrHealthCommand, type NodeSample } from '../workloads/node-sample';

/** An error that a program gets, although its other commands may work. */
export interface AttributedError {
  readonly code: string;
  /** Since when, ms since 1970. */
  readonly since: number;
  /** Whether the error may just as well belong to another program. */
  readonly mayBelongToOtherProgram: boolean;
}

/** Errors that libraries handle by themselves. They only matter if nothing of the program is executed. */
const CLIENT_HANDLED_ERRORS = ['MOVED', 'ASK', 'TRYAGAIN', 'UNBLOCKED'];

/** The commands that a drill's test clients, a diagnosis and sentinels send. */
export const NON_PROGRAM_COMMANDS = ['psetex', 'pfcount', 'publish'];

/** Errors that are at most this far apart belong together. */
export const MAX_ERROR_INTERVAL_MS = 3000;

/**
 * Works out whose commands one node refuses. Servers count errors by code and by command, but not by connection; of a
 * connection, they only tell its last command.
 */
export class RefusalAttributor<Program> {
  /** The commands that each program was seen to send while they failed. */
  readonly #failingCommandsByProgram = new Map<Program, Set<string>>();
  #noScriptPeriod: { readonly from: number; readonly to: number } | undefined;

  /** @param activeClients the connections of each program that have just been used */
  add(
    previousSample: NodeSample,
    sample: NodeSample,
    delta: CounterDelta,
    activeClients: ReadonlyMap<Program, readonly ClientListEntry[]>,
  ): Map<Program, AttributedError[]> {
    const errorsByProgram = new Map<Program, AttributedError[]>();
    const attribute = (
      program: Program,
      codes: readonly string[],
      from: number,
      mayBelongToOtherProgram = false,
    ): void => {
      if (codes.length === 0) return;
      errorsByProgram.set(program, [
        ...(errorsByProgram.get(program) ?? []),
        ...codes.map((code) => ({ code, since: from, mayBelongToOtherProgram })),
      ]);
    };
    if (delta.refusalCountByCode.has('NOSCRIPT')) {
      const lastPeriod = this.#noScriptPeriod;
      const from =
        lastPeriod && previousSample.at - lastPeriod.to <= MAX_ERROR_INTERVAL_MS
          ? lastPeriod.from
          : previousSample.at;
      this.#noScriptPeriod = { from, to: sample.at };
      for (const [program, clients] of activeClients) {
        const caller = clients.find((client) => sample.missingScriptCallers?.has(clientAddressOf(client)));
        if (caller)
          attribute(program, ['NOSCRIPT'], Math.max(from, sample.at - (caller.ageSeconds + 1) * 1000));
      }
    }
    const errorCodesOf = (commands: readonly string[]): string[] =>
      [...delta.refusalCountByCode.keys()].filter((code) =>
        code === 'NOSCRIPT'
          ? sample.missingScriptCallers === undefined && commands.some(isEvalshaCommand)
          : !CLIENT_HANDLED_ERRORS.includes(code) && commands.length > 0,
      );
    const failingCommandNames = failingCommands(sample, delta).filter(
      (command) => errorCodesOf([command]).length > 0,
    );
    if (failingCommandNames.length === 0) return errorsByProgram;
    for (const [program, clients] of activeClients) {
      const programCommands = this.#failingCommandsByProgram.get(program) ?? new Set();
      for (const { command } of clients)
        if (failingCommandNames.includes(command)) programCommands.add(command);
      if (programCommands.size > 0) this.#failingCommandsByProgram.set(program, programCommands);
      attribute(
        program,
        errorCodesOf(failingCommandNames.filter((command) => programCommands.has(command))),
        previousSample.at,
      );
    }
    // CLIENT LIST shows only a connection's last command. A program that always follows a failing SET with a GET is never
    // seen with SET, so errors that nobody was blamed for go to all active programs.
    const hasTopologyLabTraffic = sample.clients.some(({ name }) =>
      name.startsWith(`${TOPOLOGY_LAB_CLIENT_NAME}:`),
    );
    if (errorsByProgram.size > 0 || hasTopologyLabTraffic) return errorsByProgram;
    const unattributedCodes = errorCodesOf(
      failingCommandNames.filter((command) => !NON_PROGRAM_COMMANDS.includes(command)),
    );
    for (const program of activeClients.keys())
      attribute(program, unattributedCodes, previousSample.at, activeClients.size > 1);
    return errorsByProgram;
  }
}

/**
 * Returns the commands that failed for all clients. If a replica has executed some of them, those came from its master.
 */
const failingCommands = ({ isMaster }: NodeSample, { commands }: CounterDelta): string[] =>
  [...commands]
    .filter(
      ([name, { executed: done, refusedOrFailed: refused }]) =>
        refused > 0 &&
        !isSetupOrHealthCommand(name) &&
        (done === 0 || (!isMaster && !isEvalshaCommand(name))),
    )
    .map(([name]) => name);
