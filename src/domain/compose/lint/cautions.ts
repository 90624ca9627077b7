/** What the owner of a project has to know before it starts with a fix. */

import { versionInTag } from '../../images/version-in-tag';
import { type Text, text } from '../../text';
import { deepEqual } from '../../util/deep-equal';
import { keyOf, namesOf } from '../checks/check-context';
import type { StartCheck } from '../checks/check-start';
import type { Cured } from '../cure';
import { settingOf } from '../read/service-start';
import { isServer, memberOf, type Setup } from '../setup';
import { endangeredBy } from './fix-risk';

export function cautionsOf(before: StartCheck, original: Setup, { draft, check, solved }: Cured): Text[] {
  const { members, projects } = draft.setup;
  const left = new Set(check.problems.map(keyOf));
  const connected = before.problems
    .filter((one) => !left.has(keyOf(one)))
    .flatMap((one) => endangeredBy(one, before.groups))
    .flatMap(({ service }) => memberOf(draft.setup, service) ?? [])
    .filter((one) => isServer(one) && settingOf(one.start, 'replicaof'));
  const changed = [...draft.files.keys()].filter((file) => !projects[0]?.inputFiles.includes(file));
  const isBuiltIn = changed.some((file) =>
    members.some(
      ({ service }) => service.build && !service.mounts.some(({ source }) => file.startsWith(source)),
    ),
  );
  const cautions: Text[] = [];
  if (connected.length > 0)
    cautions.push(
      text(
        'If {0} has saved keys of its own, it loses them once it replicates its master. Back them up before the next start.',
        namesOf(connected),
      ),
    );
  if (isBuiltIn)
    cautions.push(text('If an image contains a changed file, start with “docker compose up --build”.'));
  if (
    solved.some(
      ({ rule, member }) => rule === 'cluster-bus-protection' && versionInTag(member.baseImage)?.isFloating,
    )
  )
    cautions.push(
      text('Run “docker compose pull” first. An old image with the same tag may reject the new setting.'),
    );
  if (!deepEqual(projects[0]?.networks, original.projects[0]?.networks))
    cautions.push(
      text('With its fixed subnet, only one copy of the project can run at a time.'),
      text(
        'If the project has containers, the new subnet needs “docker compose down”. Only keys in a named volume or a mounted folder survive that.',
      ),
    );
  return cautions;
}
