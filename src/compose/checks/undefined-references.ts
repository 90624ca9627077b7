/** Compose starts nothing if a server names a network or a service that the project lacks. */

import { type Text, text } from '../../core/model/text';
import { oncePer } from '../../core/model/util/collections';
import { allServices } from '../read/compare-readings';
import { hasGap } from '../read/interpolate';
import type { Project } from '../read/model';
import { valueAt } from '../read/yaml-tree';
import { type CheckContext, checkEach, type Problem } from './check-context';

const namesIn = oncePer((project: Project) => new Set(allServices(project).map(({ name }) => name)));

export function undefinedReferences({ setup, group }: CheckContext): Problem[] {
  const [project] = setup.projects;
  if (!project) return [];
  const services = namesIn(project);
  const adviceFor = (name: string): Text => {
    const meant = project.services.find(({ hostnames }) => hostnames.includes(name));
    return meant && meant.name !== name
      ? text('If you mean that container, write the name of its service: {0}.', meant.name)
      : text('Define it, or add the file that does with “-f”.');
  };
  return checkEach([...group.members, ...group.helpers], (member) => {
    const { networks, dependsOn, definitions } = member.service;
    const written = definitions.map((map) => valueAt(map, 'networks')).findLast(Boolean)?.span;
    const missing = [
      ...networks
        .filter(({ key }) => !project.networks.some((one) => one.key === key))
        .map(({ key }) => ({ name: key, span: written })),
      ...[...dependsOn].filter(([name]) => !services.has(name)).map(([name, { span }]) => ({ name, span })),
    ];
    return missing
      .filter(({ name }) => !hasGap(name))
      .map(({ name, span }) => ({
        rule: 'undefined-reference',
        setting: name,
        // The file may be meant to be given together with another one.
        isUncertain: true,
        what: (names) => text('{0} would not start, because the project does not define {1}', names, name),
        span,
        advice: adviceFor(name),
      }));
  });
}
