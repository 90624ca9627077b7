import { addressOf, type ListedClient, OWN_CLIENT_NAME } from '../../../core/model/parse/client-list';
import { isScriptCall } from '../../../core/model/parse/monitor';
import { type CounterDelta, isUpkeep, type NodeSample } from './node-sample';

/** Errors that a program gets, although other commands of it may work. */
export interface Blame {
  readonly code: string;
  /** Since when, ms since 1970. */
  readonly from: number;
  /** Whether they may just as well be those of another program. */
  readonly isDoubtful: boolean;
}

/** Errors that libraries handle by themselves. They only matter if nothing of the program is executed. */
const HANDLED = ['MOVED', 'ASK', 'TRYAGAIN', 'UNBLOCKED'];

/** What the test clients of a drill, a diagnosis and sentinels send. */
export const OF_OTHERS = ['psetex', 'pfcount', 'publish'];

/** Errors that are at most this far apart belong together. ms */
export const RECURRING_MS = 3000;

/**
 * Works out whose commands one node refuses. Servers count errors by code and by command, but not by connection; of a
 * connection, they only tell its last command.
 */
export class RefusalBlame<Program> {
  /** The commands that each program was seen to send while they failed. */
  readonly #failing = new Map<Program, Set<string>>();
  #noScript: { readonly from: number; readonly to: number } | undefined;

  /** @param active the connections of each program that have just been used */
  add(
    before: NodeSample,
    sample: NodeSample,
    growth: CounterDelta,
    active: ReadonlyMap<Program, readonly ListedClient[]>,
  ): Map<Program, Blame[]> {
    const blamed = new Map<Program, Blame[]>();
    const blame = (program: Program, codes: readonly string[], from: number, isDoubtful = false): void => {
      if (codes.length === 0) return;
      blamed.set(program, [
        ...(blamed.get(program) ?? []),
        ...codes.map((code) => ({ code, from, isDoubtful })),
      ]);
    };
    if (growth.refusals.has('NOSCRIPT')) {
      const last = this.#noScript;
      const from = last && before.at - last.to <= RECURRING_MS ? last.from : before.at;
      this.#noScript = { from, to: sample.at };
      for (const [program, clients] of active) {
        const caller = clients.find((client) => sample.lackingScripts?.has(addressOf(client)));
        if (caller) blame(program, ['NOSCRIPT'], Math.max(from, sample.at - (caller.ageSeconds + 1) * 1000));
      }
    }
    const codesOf = (commands: readonly string[]): string[] =>
      [...growth.refusals.keys()].filter((code) =>
        code === 'NOSCRIPT'
          ? sample.lackingScripts === undefined && commands.some(isScriptCall)
          : !HANDLED.includes(code) && commands.length > 0,
      );
    const failing = failingCommands(sample, growth).filter((command) => codesOf([command]).length > 0);
    if (failing.length === 0) return blamed;
    for (const [program, clients] of active) {
      const known = this.#failing.get(program) ?? new Set();
      for (const { command } of clients) if (failing.includes(command)) known.add(command);
      if (known.size > 0) this.#failing.set(program, known);
      blame(program, codesOf(failing.filter((command) => known.has(command))), before.at);
    }
    // CLIENT LIST shows only a connection's last command. A program that always follows a failing SET with a GET is never
    // seen with SET, so errors that nobody was blamed for go to all active programs.
    const hasTraffic = sample.clients.some(({ name }) => name.startsWith(`${OWN_CLIENT_NAME}:`));
    if (blamed.size > 0 || hasTraffic) return blamed;
    const unexplained = codesOf(failing.filter((command) => !OF_OTHERS.includes(command)));
    for (const program of active.keys()) blame(program, unexplained, before.at, active.size > 1);
    return blamed;
  }
}

/** The commands that failed for everyone. What a replica has executed of them came from its master. */
const failingCommands = ({ isMaster }: NodeSample, { commands }: CounterDelta): string[] =>
  [...commands]
    .filter(
      ([name, { done, refused }]) =>
        refused > 0 && !isUpkeep(name) && (done === 0 || (!isMaster && !isScriptCall(name))),
    )
    .map(([name]) => name);
