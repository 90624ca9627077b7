/** Checks a project's files with each choice of profiles, and joins the results. */

import { render, text } from '../../core/model/text';
import { firstOfEach, groupBy } from '../../core/model/util/collections';
import { keyOf, type LiveState, type Problem } from '../checks/check-context';
import { checkStart, type StartCheck } from '../checks/check-start';
import { addressIn, nodeWords } from '../checks/create-command';
import { isHelper, isRedis } from '../checks/groups';
import { withdrawnImage } from '../checks/withdrawn-images';
import { canBePatched } from '../cure';
import { isIgnored } from '../ignored';
import type { Project } from '../read/model';
import { isEnabled } from '../read/project';
import { directivesNamed } from '../read/service-start';
import { type Member, nameOf, namesOf, type Setup } from '../setup';
import { riskOf } from './fix-risk';
import { missingVariables } from './missing-variables';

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
  const withdrawn = once(
    setups.flatMap(({ members }) => members.flatMap((one) => withdrawnImage(one) ?? [])),
  );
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

/**
 * The services that start together: those of a plain `up`, and those of each profile. With `--profile`, there is only
 * the user's choice.
 */
function profileSetups(whole: Setup): Setup[] {
  const [project] = whole.projects;
  if (!project || project.inactive.length === 0) return [whole];
  if (project.chosenProfiles) return [setupWith(project.profiles, project, whole)];
  const optional = whole.members.filter(
    (one) => project.inactive.includes(one.service) && (isRedis(one) || isHelper(one)),
  );
  const choices = [
    project.profiles,
    ...[...new Set(optional.flatMap(({ service }) => service.profiles))].map((one) => [one]),
  ];
  const setups = choices.map((profiles) => withNeeded(setupWith(profiles, project, whole), project, whole));
  return firstOfEach(setups, ({ members }) => namesOf(members));
}

function setupWith(profiles: readonly string[], project: Project, whole: Setup): Setup {
  const active = new Set(profiles);
  const members = whole.members.filter(({ service }) => isEnabled(service.profiles, active));
  const idle = whole.members.filter((one) => !members.includes(one));
  const services = members.map(({ service }) => service);
  return {
    ...whole,
    members,
    idle,
    projects: [{ ...project, profiles, services, inactive: idle.map(({ service }) => service) }],
  };
}

/** A replica in one profile may name a master in another. Its owner then enables both. */
function withNeeded(setup: Setup, project: Project, whole: Setup): Setup {
  const present = new Set(setup.members.flatMap(hostsOf));
  const wanted = new Set(setup.members.flatMap(hostsNamedBy).filter((host) => !present.has(host)));
  const [profile] =
    setup.idle?.find((one) => hostsOf(one).some((host) => wanted.has(host)))?.service.profiles ?? [];
  if (profile === undefined) return setup;
  const profiles = [...(setup.projects[0]?.profiles ?? []), profile];
  return withNeeded(setupWith(profiles, project, whole), project, whole);
}

const hostsOf = ({ service: { hostnames, networks } }: Member): string[] => [
  ...hostnames,
  ...networks.flatMap(({ aliases, address }) => (address ? [...aliases, address] : aliases)),
];

function hostsNamedBy({ start }: Member): string[] {
  if (start.kind === 'creator') return nodeWords(start.launch).map((word) => addressIn(word).host);
  if (start.kind !== 'server') return [];
  return [
    ...directivesNamed(start, 'replicaof').flatMap(({ words }) => words[1]?.value ?? []),
    ...directivesNamed(start, 'sentinel monitor').flatMap(({ words }) => words[3]?.value ?? []),
    ...(start.variables?.value('NODES').split(/[\s,;:]+/) ?? []),
  ];
}
