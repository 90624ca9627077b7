/** Checks a project's files with each choice of profiles, and joins the results. */

import { render, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/group-by';
import { keyOf, type LiveState, nameOf, namesOf, type Problem } from '../checks/check-context';
import { checkStart, type StartCheck } from '../checks/check-start';
import { isRedis } from '../checks/groups';
import { withdrawnImage } from '../checks/withdrawn-images';
import { canBePatched } from '../cure';
import { isIgnored } from '../ignored';
import type { Setup } from '../setup';
import { riskOf } from './fix-risk';
import { missingVariables } from './missing-variables';
import { profileSetups } from './profiles';

export interface FilesCheck extends StartCheck {
  /** The profiles that start what was not checked, or a part of it. */
  readonly uncheckedProfiles: readonly string[];
}

export function checkFiles(whole: Setup, live: LiveState): FilesCheck {
  const setups = profileSetups(whole);
  const checks = setups.map((setup) => checkStart(setup, live));
  const groups = checks.flatMap((one) => one.groups);
  const isAccepted = (problem: Problem): boolean => isIgnored(problem, whole, live.ignored);
  const missing = missingVariables(groups, whole, isAccepted);
  const withdrawn = once(setups.flatMap(({ members }) => members.flatMap(withdrawnImage)));
  const skipped = whole.members.filter(
    (one) => isRedis(one) && !setups.some(({ members }) => members.includes(one)),
  );
  const broken = whole.members.filter(
    (one) => one.service.failure && one.baseImage === '' && !one.service.build && !isRedis(one),
  );
  const gaps = checks.map(({ unchecked }) => unchecked.map((one) => render(one)).join().length);
  const most = setups[gaps.indexOf(Math.max(...gaps))];
  return {
    groups,
    problems: [
      ...missing.filter((one) => !isAccepted(one)),
      ...[
        ...once(checks.flatMap(({ problems }) => problems)),
        ...withdrawn.filter((one) => !isAccepted(one)),
      ].map((one) => ({
        ...one,
        risk: canBePatched(one) ? riskOf(one, groups) : undefined,
      })),
    ],
    ignored: [...[...missing, ...withdrawn].filter(isAccepted), ...checks.flatMap(({ ignored }) => ignored)],
    unchecked: [
      ...checks.flatMap(({ unchecked }) => unchecked),
      ...broken.map((one) =>
        text('the settings of {0} ({1})', nameOf(one), text('its definition cannot be read')),
      ),
      ...(groups.length === 0 && skipped.length > 0
        ? [text('{0} (not in the chosen profiles)', namesOf(skipped))]
        : []),
    ],
    uncheckedProfiles:
      (groups.length === 0 ? skipped[0]?.service.profiles.slice(0, 1) : undefined) ??
      most?.projects[0]?.profiles ??
      [],
    harms: checks.flatMap(({ harms }) => harms),
    outlook: [],
    differences: [],
    dataKeeping: [],
  };
}

/** A service may have the same problem with several profiles. It is an error if it is one with any of them. */
const once = (problems: readonly Problem[]): Problem[] =>
  groupBy(problems, (one) => `${keyOf(one)} ${one.span?.start}`).map(
    (same) => same.find(({ isUncertain }) => !isUncertain) ?? same[0],
  );
