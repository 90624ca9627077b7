/**
 * Settings that work, have a drawback, and were written by the owner of a topology. A repair would be saved in the owner's
 * files, so it is made only if the finding is named. What cannot work or loses all data is no choice, whoever wrote it.
 */
import { canonicalDirectiveName } from '../config/directives';
import { OWNER_CHOICE_SETTINGS, type StartupChoices } from '../observed/evidence/startup';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import type { Finding } from './rule';

export const isAboutDeliberateSetting = ({ isDeliberateSetting: isChoice }: Finding): boolean =>
  isChoice === true;

/**
 * Picks the settings that may be the owner's choice from the lines of a configuration. Undefined if an included file
 * may set them too.
 */
export function pickStartupChoices(directives: readonly (readonly string[])[]): StartupChoices | undefined {
  const settings: Partial<Record<keyof StartupChoices, string>> = {};
  for (const [rawName = '', ...values] of directives) {
    if (canonicalDirectiveName(rawName) === 'include') return undefined;
    const name = OWNER_CHOICE_SETTINGS.find((one) => one === canonicalDirectiveName(rawName));
    if (name) settings[name] = values.join(' ').toLowerCase();
  }
  return settings;
}

/**
 * Whether a node has a setting from its command or configuration file, rather than from a CONFIG SET. If those cannot be
 * read, it may have, and nothing is overwritten on a guess.
 * @param value undefined for any
 */
export function isConfiguredAtStart(
  { evidence }: NodeSnapshot,
  { origin }: TopologySnapshot,
  name: keyof StartupChoices,
  value?: string,
): boolean {
  if (origin !== 'discovered') return false;
  if (evidence?.settingsAtStart === undefined) return true;
  const configuredValue = evidence.settingsAtStart[name];
  return configuredValue !== undefined && (value === undefined || configuredValue === value.toLowerCase());
}
