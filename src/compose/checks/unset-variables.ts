/** Drops what would be concluded from a variable that is not set. */

import { type Text, text } from '../../core/model/text';
import { oncePer } from '../../core/model/util/collections';
import type { Word } from '../../core/startup/traced';
import type { Change } from '../change';
import { hasGap } from '../read/interpolate';
import { RULES } from '../rules';
import { isServer, type Member, type Setup } from '../setup';
import type { CheckContext, Problem } from './check-context';
import { isHelper, isRedis } from './groups';
import { networkOwner } from './reach';

/** Whether a change would write what stands for an unknown value. */
function writesGap(change: Change): boolean {
  if (change.kind === 'setting')
    return change.values?.some((one) => typeof one === 'string' && hasGap(one)) === true;
  return (
    change.kind === 'key' &&
    !change.replacesStart &&
    hasGap(JSON.stringify(change.value).replace(/\$\{[^}]*\}/g, ''))
  );
}

/** A server that is not read may be the master, on any port. */
const hasUnread = oncePer(({ members }: Setup) =>
  members.some(
    (one) =>
      (one.service.unsetVariables.length > 0 || one.service.missingEnvFile) &&
      !isServer(one) &&
      isRedis(one) &&
      !isHelper(one),
  ),
);

export function withoutGuesses(context: CheckContext, problems: readonly Problem[]): Problem[] {
  const { members, helpers } = context.group;
  const keysOf = (some: readonly Member[]): Set<string> =>
    new Set(
      some
        .flatMap(({ service }) => [service, networkOwner(context, service)])
        .flatMap(({ unsetVariables }) => unsetVariables.map(({ usedIn }) => usedIn)),
    );
  const ofGroup = keysOf([...members, ...helpers]);
  return problems.flatMap((problem) => {
    const { rule, changes, isUncertain, member } = problem;
    const { set = [], toFix = [], ofOneServer, addresses } = RULES[rule].needs;
    const keys = ofOneServer ? keysOf([member]) : ofGroup;
    const isOfAddress = addresses && (hasUnread(context.setup) || (isUncertain && keys.has('ports')));
    const isDoubtful = isOfAddress || toFix.some((key) => keys.has(key));
    if ((isDoubtful && isUncertain) || set.some((key) => keys.has(key))) return [];
    const isWithheld = changes.length > 0 && (isDoubtful || (keys.size > 0 && changes.some(writesGap)));
    return isWithheld
      ? {
          ...problem,
          changes: [],
          advice: text('This is not fixed, because the cure depends on a variable that is not set.'),
        }
      : problem;
  });
}

/** Why a value is unknown, for what was not checked. */
export const whyUnknown = (words: readonly Word[]): Text =>
  words.some(({ chars }) => chars.some(({ isUnknown, unset }) => isUnknown && unset))
    ? text('a variable is not set')
    : text('a script decides');
