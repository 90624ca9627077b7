/** Checks a project's files with each choice of profiles, and joins the results. */

import { render, text } from '../../core/model/text';
import { firstOfEach, groupBy } from '../../core/model/util/collections';
import { composeProblemKey, type LiveTopologyState } from '../checks/check-context';
import { checkNextStart, type StartCheckResult } from '../checks/check-start';
import { nodeAddressWords, parseNodeAddress } from '../checks/create-command';
import { isSetupHelper } from '../checks/groups';
import { withdrawnImageProblem } from '../checks/withdrawn-images';
import { canBePatched } from '../fix-problems';
import { isProblemIgnored } from '../ignored';
import { seemsToRunRedis } from '../is-redis';
import type { ComposeProblem } from '../problem';
import type { ComposeProject } from '../read/model';
import { isEnabledByProfiles } from '../read/project';
import { directivesNamed } from '../read/service-start';
import { type ComposeMember, type ComposeSetup, joinServiceNames, serviceNameOf } from '../setup';
import { riskOfFix } from './fix-risk';
import { missingVariableProblems } from './missing-variables';

export interface ProjectFilesCheckResult extends StartCheckResult {
  /** The profiles that start the services that were not checked, or some of them. */
  readonly uncheckedProfiles: readonly string[];
}

export function checkProjectFiles(fullSetup: ComposeSetup, live: LiveTopologyState): ProjectFilesCheckResult {
  const setups = profileSetups(fullSetup);
  const checks = setups.map((setup) => checkNextStart(setup, live));
  const groups = checks.flatMap((one) => one.groups);
  const isIgnored = (problem: ComposeProblem): boolean =>
    isProblemIgnored(problem, fullSetup, live.ignoredRules);
  const variableProblems = missingVariableProblems(groups, fullSetup, isIgnored);
  const imageProblems = dedupeProblems(
    setups.flatMap(({ members }) => members.flatMap((one) => withdrawnImageProblem(one) ?? [])),
  );
  const skippedMembers = fullSetup.members.filter(
    (one) => seemsToRunRedis(one) && !setups.some(({ members }) => members.includes(one)),
  );
  const unreadableMembers = fullSetup.members.filter(
    (one) => one.service.readFailure && one.baseImage === '' && !one.service.build && !seemsToRunRedis(one),
  );
  const uncheckedLengths = checks.map(
    ({ notChecked: unchecked }) => unchecked.map((one) => render(one)).join().length,
  );
  const leastCheckedSetup = setups[uncheckedLengths.indexOf(Math.max(...uncheckedLengths))];
  return {
    groups,
    problems: [
      ...variableProblems.filter((one) => !isIgnored(one)),
      ...[
        ...dedupeProblems(checks.flatMap(({ problems }) => problems)),
        ...imageProblems.filter((one) => !isIgnored(one)),
      ].map((one) => ({
        ...one,
        fixRisk: canBePatched(one) ? riskOfFix(one, groups) : undefined,
      })),
    ],
    ignoredProblems: [
      ...[...variableProblems, ...imageProblems].filter(isIgnored),
      ...checks.flatMap(({ ignoredProblems }) => ignoredProblems),
    ],
    notChecked: [
      ...checks.flatMap(({ notChecked: unchecked }) => unchecked),
      ...unreadableMembers.map((one) =>
        text('the settings of {0} ({1})', serviceNameOf(one), text('its definition cannot be read')),
      ),
      ...(groups.length === 0 && skippedMembers.length > 0
        ? [text('{0} (not in the chosen profiles)', joinServiceNames(skippedMembers))]
        : []),
    ],
    uncheckedProfiles:
      (groups.length === 0 ? skippedMembers[0]?.service.profiles.slice(0, 1) : undefined) ??
      leastCheckedSetup?.projects[0]?.profiles ??
      [],
    harmfulProblems: checks.flatMap(({ harmfulProblems }) => harmfulProblems),
    predictions: [],
    runtimeDifferences: [],
    dataRetention: [],
  };
}

/** A service may have the same problem with several profiles. It is an error if it is one with any of them. */
const dedupeProblems = (problems: readonly ComposeProblem[]): ComposeProblem[] =>
  groupBy(problems, (one) => `${composeProblemKey(one)} ${one.span?.start}`).map(
    (duplicates) => duplicates.find(({ isUncertain }) => !isUncertain) ?? duplicates[0],
  );

/**
 * The services that start together: those of a plain `up`, and those of each profile. With `--profile`, there is only
 * the user's choice.
 */
function profileSetups(fullSetup: ComposeSetup): ComposeSetup[] {
  const [project] = fullSetup.projects;
  if (!project || project.inactiveServices.length === 0) return [fullSetup];
  if (project.chosenProfiles) return [setupWithProfiles(project.profiles, project, fullSetup)];
  const optionalMembers = fullSetup.members.filter(
    (one) => project.inactiveServices.includes(one.service) && (seemsToRunRedis(one) || isSetupHelper(one)),
  );
  const profileChoices = [
    project.profiles,
    ...[...new Set(optionalMembers.flatMap(({ service }) => service.profiles))].map((one) => [one]),
  ];
  const setups = profileChoices.map((profiles) =>
    withNeededProfiles(setupWithProfiles(profiles, project, fullSetup), project, fullSetup),
  );
  return firstOfEach(setups, ({ members }) => joinServiceNames(members));
}

function setupWithProfiles(
  profiles: readonly string[],
  project: ComposeProject,
  fullSetup: ComposeSetup,
): ComposeSetup {
  const activeProfiles = new Set(profiles);
  const members = fullSetup.members.filter(({ service }) =>
    isEnabledByProfiles(service.profiles, activeProfiles),
  );
  const inactiveMembers = fullSetup.members.filter((one) => !members.includes(one));
  const services = members.map(({ service }) => service);
  return {
    ...fullSetup,
    members,
    inactiveMembers,
    projects: [
      { ...project, profiles, services, inactiveServices: inactiveMembers.map(({ service }) => service) },
    ],
  };
}

/** A replica in one profile may name a master in another. Its owner then enables both. */
function withNeededProfiles(
  setup: ComposeSetup,
  project: ComposeProject,
  fullSetup: ComposeSetup,
): ComposeSetup {
  const definedHosts = new Set(setup.members.flatMap(hostsOf));
  const missingHosts = new Set(
    setup.members.flatMap(hostsReferencedBy).filter((host) => !definedHosts.has(host)),
  );
  const [profile] =
    setup.inactiveMembers?.find((one) => hostsOf(one).some((host) => missingHosts.has(host)))?.service
      .profiles ?? [];
  if (profile === undefined) return setup;
  const profiles = [...(setup.projects[0]?.profiles ?? []), profile];
  return withNeededProfiles(setupWithProfiles(profiles, project, fullSetup), project, fullSetup);
}

const hostsOf = ({ service: { hostnames, networks } }: ComposeMember): string[] => [
  ...hostnames,
  ...networks.flatMap(({ aliases, address }) => (address ? [...aliases, address] : aliases)),
];

function hostsReferencedBy({ start }: ComposeMember): string[] {
  if (start.kind === 'creator')
    return nodeAddressWords(start.launch).map((word) => parseNodeAddress(word).host);
  if (start.kind !== 'server') return [];
  return [
    ...directivesNamed(start, 'replicaof').flatMap(({ words }) => words[1]?.value ?? []),
    ...directivesNamed(start, 'sentinel monitor').flatMap(({ words }) => words[3]?.value ?? []),
    ...(start.bitnamiVariables?.value('NODES').split(/[\s,;:]+/) ?? []),
  ];
}
