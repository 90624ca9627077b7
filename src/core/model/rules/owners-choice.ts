/**
 * Settings that work, have a drawback, and were written by the owner of a topology. A repair would be saved in the owner's
 * files, so it is made only if the finding is named. What cannot work or loses all data is no choice, whoever wrote it.
 */
import { usualName } from '../config/directives';
import { CHOICES, type StartsWith } from '../observed/evidence';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import type { Finding } from './rule';

export const isOwnersChoice = ({ isChoice }: Finding): boolean => isChoice === true;

/** Picks those settings from the lines of a configuration. Undefined if an included file may set them too. */
export function startsWithIn(directives: readonly (readonly string[])[]): StartsWith | undefined {
  const settings: Partial<Record<keyof StartsWith, string>> = {};
  for (const [written = '', ...values] of directives) {
    if (usualName(written) === 'include') return undefined;
    const name = CHOICES.find((one) => one === usualName(written));
    if (name) settings[name] = values.join(' ').toLowerCase();
  }
  return settings;
}

/**
 * Whether a node has a setting from its command or configuration file, rather than from a CONFIG SET. If those cannot be
 * read, it may have, and nothing is overwritten on a guess.
 * @param value undefined for any
 */
export function isWritten(
  { evidence }: NodeSnapshot,
  { origin }: TopologySnapshot,
  name: keyof StartsWith,
  value?: string,
): boolean {
  if (origin !== 'discovered') return false;
  if (evidence?.startsWith === undefined) return true;
  const written = evidence.startsWith[name];
  return written !== undefined && (value === undefined || written === value.toLowerCase());
}
