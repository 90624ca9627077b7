/** Compose starts nothing if a server names a network or a service that the project lacks. */

import { type Text, text } from '../../core/model/text';
import { memoizeByObject } from '../../core/model/util/collections';
import type { ComposeProblem } from '../problem';
import { allServicesOfProject } from '../read/compare-readings';
import { hasUnknownPart } from '../read/interpolate';
import type { ComposeProject } from '../read/model';
import { yamlNodeAt } from '../read/yaml-tree';
import { checkEachMember, type StartCheckContext } from './check-context';

const serviceNamesIn = memoizeByObject(
  (project: ComposeProject) => new Set(allServicesOfProject(project).map(({ name }) => name)),
);

export function undefinedReferenceProblems({ setup, group }: StartCheckContext): ComposeProblem[] {
  const [project] = setup.projects;
  if (!project) return [];
  const serviceNames = serviceNamesIn(project);
  const adviceFor = (name: string): Text => {
    const intendedService = project.services.find(({ hostnames }) => hostnames.includes(name));
    return intendedService && intendedService.name !== name
      ? text('If you mean that container, write the name of its service: {0}.', intendedService.name)
      : text('Define it, or add the file that does with “-f”.');
  };
  return checkEachMember([...group.members, ...group.setupHelpers], (member) => {
    const { networks, dependsOn, definitions } = member.service;
    const networksSpan = definitions.map((map) => yamlNodeAt(map, 'networks')).findLast(Boolean)?.span;
    const undefinedReferences = [
      ...networks
        .filter(({ key }) => !project.networks.some((one) => one.key === key))
        .map(({ key }) => ({ name: key, span: networksSpan })),
      ...[...dependsOn]
        .filter(([name]) => !serviceNames.has(name))
        .map(([name, { span }]) => ({ name, span })),
    ];
    return undefinedReferences
      .filter(({ name }) => !hasUnknownPart(name))
      .map(({ name, span }) => ({
        rule: 'undefined-reference',
        setting: name,
        // The file may be meant to be given together with another one.
        isUncertain: true,
        describeForServices: (names) =>
          text('{0} would not start, because the project does not define {1}', names, name),
        span,
        advice: adviceFor(name),
      }));
  });
}
