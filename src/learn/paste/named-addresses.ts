import { addressAlias, DEFAULT_PORT, type Fact, isLocal } from './aliases';
import { headingAlias } from './headings';
import type { PastedCommand } from './pasted-command';

/** The first two cells of a row, whatever separates them. */
const CELLS = /^[\s#|*-]*([\w.:-]+)[\s|:：=>[(（]+([\w.:-]+)/;

const ADDRESS = /^(\d{1,3}(?:\.\d{1,3}){3})(?::(\d+))?$/;

/** Reads the rows that give an address to a machine or container in which commands run, as in a table, a heading or /etc/hosts. */
export function addressesOfNames(lines: readonly string[], commands: readonly PastedCommand[]): Fact[] {
  const names = new Set(commands.map(({ server }) => server));
  const facts = new Map<string, Fact>();
  for (const line of lines) {
    // Without a number, a role may stand for several servers.
    const heading = /^(?:replica|slave)-?\d$/.exec(headingAlias(line) ?? '')?.[0];
    const cells = heading
      ? [heading, /[(（]([\d.:]+)/.exec(line)?.[1] ?? '']
      : (CELLS.exec(line)?.slice(1) ?? []).map((cell) => cell.replace(/:$/, ''));
    const subject = cells.find((cell) => names.has(cell) && !cell.includes(':'));
    const [, host, port = DEFAULT_PORT] = cells.map((cell) => ADDRESS.exec(cell)).find(Boolean) ?? [];
    if (subject && !isLocal(host) && !facts.has(subject))
      facts.set(subject, { subject, aliases: [addressAlias(host, port)] });
  }
  return [...facts.values()];
}
