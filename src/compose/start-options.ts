import { namesOf } from '../core/model/node-names';
import { type Text, text } from '../core/model/text';
import { isEnabled, type Project, type Service } from './read/project';
import type { ProjectContainer } from './setup';

/** The options without which `up` would start less than there is now. */
export function startOptions(
  { services, profiles, defaultProfiles }: Project,
  containers: readonly ProjectContainer[],
): Text[] {
  const countOf = ({ project, name }: Service) =>
    containers.filter((one) => one.project === project && one.service === name).length;
  const byDefault = new Set(defaultProfiles);
  const optional = services.filter(
    (service) => countOf(service) > 0 && !isEnabled(service.profiles, byDefault),
  );
  const flags = profiles.map((profile) => `--profile ${profile}`).join(' ');
  return [
    ...(optional.length > 0 ? [text('{0} would start only with “{1}”.', namesOf(optional), flags)] : []),
    ...services
      .filter((service) => countOf(service) > service.scale)
      .map((service) =>
        text(
          'A plain “up” would start only {0} of the {1} containers of {2}. Add “{3}”.',
          service.scale,
          countOf(service),
          service.name,
          `--scale ${service.name}=${countOf(service)}`,
        ),
      ),
  ];
}
