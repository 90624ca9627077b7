/** Explains the user's own configuration lines that a server does not take. None of them holds a password (validate-spec.ts). */
import { isModuleSetting, KNOWN_SETTINGS } from '../../core/model/config/known-settings';
import { Failure } from '../../core/model/failure';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { closestWord } from '../../core/model/util/closest-word';
import { BUS_PROTECTION } from './cluster-bus';

/** Suggests the setting that a line probably means. Only the server can refuse the line: a newer one may know it. */
export function misspelling(line: string): Text | undefined {
  const [name = ''] = line.trim().toLowerCase().split(/\s+/);
  const isKnown = KNOWN_SETTINGS.has(name) || isModuleSetting(name) || name === BUS_PROTECTION;
  if (isKnown || !/^[a-z]/.test(name)) return undefined;
  const meant = closestWord(name, [...KNOWN_SETTINGS.keys()]);
  return meant === undefined ? undefined : text('Did you mean “{0}”?', meant);
}

export class RejectedLine extends Failure {}

/** @param exit has the last output of a server, which quotes the line that it stopped at */
export function rejectedLine(
  exit: Failure,
  { name, extraConfig }: Pick<Spec, 'name' | 'extraConfig'>,
): RejectedLine | undefined {
  const said = squeezed(exit.why ?? '');
  const line = extraConfig.find((one) => said.includes(`>>> '${squeezed(one)}'`));
  if (line === undefined) return undefined;
  return new RejectedLine(text('A server of {0} rejects the configuration line “{1}”', name, line), {
    why: exit.why,
    next: misspelling(line) ?? text('Correct or remove that line.'),
    remedies: ['retry', 'showLog'],
    cause: exit,
  });
}

const squeezed = (words: string): string => words.trim().replace(/\s+/g, ' ');
