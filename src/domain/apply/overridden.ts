import { configWords } from '../quoting';
import { type Text, text } from '../text';
import type { ApplyPlan, Difference } from './apply-plan';
import { directivesIn, valueIn, type WantedSetting } from './settings';

const UNITS: Readonly<Record<string, number>> = {
  '': 1,
  b: 1,
  k: 1e3,
  m: 1e6,
  g: 1e9,
  kb: 2 ** 10,
  mb: 2 ** 20,
  gb: 2 ** 30,
};

/** Numbers and switches have one meaning however they are spelled. Undefined for all other values. */
function meaningOf(value: string): number | boolean | undefined {
  if (/^(yes|no)$/i.test(value)) return value.toLowerCase() === 'yes';
  const [, digits, unit = ''] = /^(-?\d+)([kmg]?b?)$/i.exec(value) ?? [];
  return digits === undefined ? undefined : Number(digits) * (UNITS[unit.toLowerCase()] ?? 1);
}

/** Whether a server accepts a line, but then uses another value, as a Redis cluster does for `databases`. */
export function isOverridden({ lines, value }: WantedSetting): boolean {
  const [asked, used] = [
    configWords(lines.at(-1) ?? '')
      .slice(1)
      .join(' '),
    value ?? '',
  ].map(meaningOf);
  return asked !== undefined && typeof asked === typeof used && asked !== used;
}

const unapplied = ({ settings }: ApplyPlan): WantedSetting[] =>
  settings.filter((setting) => setting.isIgnored || isOverridden(setting));

export const overrideRemarks = (plan: ApplyPlan): Text[] =>
  unapplied(plan).map(({ name, lines, value }) => {
    const line = `${name} ${valueIn(name, lines.slice(-1))}`;
    return value === undefined
      ? text('“{0}” is not applied: the servers ignore it.', line)
      : text('“{0}” is not applied: the servers override it, and use {1}.', line, value);
  });

/** The differences that the servers will no longer have. */
export function effectiveDifferences(plan: ApplyPlan): Difference[] {
  const names = unapplied(plan).map(({ name }) => name);
  return plan.differences.filter(
    ({ field, to }) => field !== 'extraConfig' || !directivesIn([to]).some((name) => names.includes(name)),
  );
}
