/** Drops the conclusions that would rest on a variable that is not set. */

import { type Text, text } from '../../core/model/text';
import { memoizeByObject } from '../../core/model/util/collections';
import type { TracedWord } from '../../core/startup/traced';
import type { ServiceChange } from '../change';
import { seemsToRunRedis } from '../is-redis';
import type { ComposeProblem } from '../problem';
import { hasUnknownPart } from '../read/interpolate';
import { LINT_RULE_INFO } from '../rules';
import { type ComposeMember, type ComposeSetup, isServerMember } from '../setup';
import type { StartCheckContext } from './check-context';
import { isSetupHelper } from './groups';
import { networkOwnerServiceOf } from './resolve-address';

/** Whether a change would write the placeholder of an unknown value. */
function writesUnknownValue(change: ServiceChange): boolean {
  if (change.kind === 'setting')
    return change.values?.some((one) => typeof one === 'string' && hasUnknownPart(one)) === true;
  return (
    change.kind === 'key' &&
    !change.replacesStartCommand &&
    hasUnknownPart(JSON.stringify(change.value).replace(/\$\{[^}]*\}/g, ''))
  );
}

/** A server that is not read may be the master, on any port. */
const hasUnreadServer = memoizeByObject(({ members }: ComposeSetup) =>
  members.some(
    (one) =>
      (one.service.unsetVariables.length > 0 || one.service.missingEnvFile) &&
      !isServerMember(one) &&
      seemsToRunRedis(one) &&
      !isSetupHelper(one),
  ),
);

export function withoutProblemsFromUnsetVariables(
  context: StartCheckContext,
  problems: readonly ComposeProblem[],
): ComposeProblem[] {
  const { members, setupHelpers } = context.group;
  const keysWithUnsetVariables = (someMembers: readonly ComposeMember[]): Set<string> =>
    new Set(
      someMembers
        .flatMap(({ service }) => [service, networkOwnerServiceOf(context, service)])
        .flatMap(({ unsetVariables }) => unsetVariables.map(({ usedIn }) => usedIn)),
    );
  const groupUnsetKeys = keysWithUnsetVariables([...members, ...setupHelpers]);
  return problems.flatMap((problem) => {
    const { rule, changes, isUncertain, member } = problem;
    const { set = [], toFix = [], ofOneServer, addresses } = LINT_RULE_INFO[rule].needs;
    const unsetKeys = ofOneServer ? keysWithUnsetVariables([member]) : groupUnsetKeys;
    const isAddressUncertain =
      addresses && (hasUnreadServer(context.setup) || (isUncertain && unsetKeys.has('ports')));
    const dependsOnUnsetVariable = isAddressUncertain || toFix.some((key) => unsetKeys.has(key));
    if ((dependsOnUnsetVariable && isUncertain) || set.some((key) => unsetKeys.has(key))) return [];
    const isFixWithheld =
      changes.length > 0 &&
      (dependsOnUnsetVariable || (unsetKeys.size > 0 && changes.some(writesUnknownValue)));
    return isFixWithheld
      ? {
          ...problem,
          changes: [],
          advice: text('This is not fixed, because the cure depends on a variable that is not set.'),
        }
      : problem;
  });
}

/** Says why a value is unknown, for the list of things that were not checked. */
export const whyValueUnknown = (words: readonly TracedWord[]): Text =>
  words.some(({ chars }) => chars.some(({ isUnknown, unsetVariableName: unset }) => isUnknown && unset))
    ? text('a variable is not set')
    : text('a script decides');
