import { namesIn, numberIn, valueIn } from '../../core/model/config/directives';
import { type Text, text } from '../../core/model/text';
import type { ApplyPlan, Difference } from './apply-plan';
import type { WantedSetting } from './settings';

/** Numbers and switches have one meaning however they are spelled. Undefined for all other values. */
const meaningOf = (value: string): number | boolean | undefined =>
  /^(yes|no)$/i.test(value) ? value.toLowerCase() === 'yes' : numberIn(value);

/** Whether a server accepts a line, but then uses another value, as a Redis cluster does for `databases`. */
export function isOverridden({ name, lines, value }: WantedSetting): boolean {
  const [asked, used] = [valueIn(name, lines.slice(-1)), value ?? ''].map(meaningOf);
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
    ({ field, to }) => field !== 'extraConfig' || !namesIn([to]).some((name) => names.includes(name)),
  );
}
