/** Drops the conclusions that would rest on a variable that is not set. */

import { type Text, text } from '../../core/model/text';
import { memoizeByObject } from '../../core/model/util/collections';
import type { Word } from '../../core/startup/traced';
import type { ServiceChange } from '../change';
import { seemsToRunRedis } from '../is-redis';
import type { ComposeProblem } from '../problem';
import { hasUnknownPart } from '../read/interpolate';
import { LINT_RULE_INFO } from '../rules';
import { type ComposeMember, type ComposeSetup, isServer } from '../setup';
import type { CheckContext } from './check-context';
import { isSetupHelper } from './groups';
import { networkOwner } from './reach';

/** Whether a change would write the placeholder of an unknown value. */
function writesUnknownValue(change: ServiceChange): boolean {
  if (change.kind === 'setting')
    return change.values?.some((one) => typeof one === 'string' && hasUnknownPart(one)) === true;
  return (
    change.kind === 'key' &&
    !change.replacesStart &&
    hasUnknownPart(JSON.stringify(change.value).replace(/\$\{[^}]*\}/g, ''))
  );
}

/** A server that is not read may be the master, on any port. */
const hasUnreadServer = memoizeByObject(({ members }: ComposeSetup) =>
  members.some(
    (one) =>
      (one.service.unsetVariables.length > 0 || one.service.missingEnvFile) &&
      !isServer(one) &&
      seemsToRunRedis(one) &&
      !isSetupHelper(one),
  ),
);

export function withoutGuessedProblems(
  context: CheckContext,
  problems: readonly ComposeProblem[],
): ComposeProblem[] {
  const { members, helpers } = context.group;
  const keysWithUnsetVariables = (someMembers: readonly ComposeMember[]): Set<string> =>
    new Set(
      someMembers
        .flatMap(({ service }) => [service, networkOwner(context, service)])
        .flatMap(({ unsetVariables }) => unsetVariables.map(({ usedIn }) => usedIn)),
    );
  const groupKeys = keysWithUnsetVariables([...members, ...helpers]);
  return problems.flatMap((problem) => {
    const { rule, changes, isUncertain, member } = problem;
    const { set = [], toFix = [], ofOneServer, addresses } = LINT_RULE_INFO[rule].needs;
    const unsetKeys = ofOneServer ? keysWithUnsetVariables([member]) : groupKeys;
    const isAddressInDoubt =
      addresses && (hasUnreadServer(context.setup) || (isUncertain && unsetKeys.has('ports')));
    const isDoubtful = isAddressInDoubt || toFix.some((key) => unsetKeys.has(key));
    if ((isDoubtful && isUncertain) || set.some((key) => unsetKeys.has(key))) return [];
    const isWithheld =
      changes.length > 0 && (isDoubtful || (unsetKeys.size > 0 && changes.some(writesUnknownValue)));
    return isWithheld
      ? {
          ...problem,
          changes: [],
          advice: text('This is not fixed, because the cure depends on a variable that is not set.'),
        }
      : problem;
  });
}

/** Says why a value is unknown, for the list of things that were not checked. */
export const whyUnknown = (words: readonly Word[]): Text =>
  words.some(({ chars }) => chars.some(({ isUnknown, unset }) => isUnknown && unset))
    ? text('a variable is not set')
    : text('a script decides');
