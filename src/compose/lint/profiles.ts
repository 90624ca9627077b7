/** The services that start together: those of a plain `up`, and those of each profile. */

import { groupBy } from '../../core/model/util/group-by';
import { namesOf } from '../checks/check-context';
import { addressIn, nodeWords } from '../checks/create-command';
import { isHelper, isRedis } from '../checks/groups';
import type { Project } from '../read/model';
import { isEnabled } from '../read/project';
import { directivesNamed } from '../read/service-start';
import type { Member, Setup } from '../setup';

/** With `--profile`, there is only the user's choice. */
export function profileSetups(whole: Setup): Setup[] {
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
  return groupBy(setups, ({ members }) => namesOf(members)).map(([first]) => first);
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
  return withNeeded(
    setupWith([...(setup.projects[0]?.profiles ?? []), profile], project, whole),
    project,
    whole,
  );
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
