import { plainValue, type SettingChange, type Value } from '../change';
import { imageInFiles } from '../read/dockerfile';
import type { Machine } from '../read/model';
import { settingOf } from '../read/service-start';
import type { Member } from '../setup';

/**
 * The variables of a Dockerfile's `ENV` from which a setting has the values that are to change, with their new values.
 * The Compose file can override those, so that the image's script keeps using them.
 */
export function imageVariablesFor(
  { service, start }: Member,
  { name, values = [] }: SettingChange,
  machine: Machine,
): [name: string, value: Value][] {
  const old = start.kind === 'server' && service.build ? settingOf(start, name)?.values : undefined;
  if (old?.length !== values.length) return [];
  const defined = imageInFiles(service, machine).defaults?.env ?? [];
  return old.flatMap(({ value: present, chars }, i): [string, Value][] => {
    const value = values[i] ?? '';
    const variable = chars[0]?.variable ?? '';
    const isOfImage = defined.includes(`${variable}=${present}`) && !service.environment.has(variable);
    return isOfImage && present !== plainValue(value) ? [[variable, value]] : [];
  });
}
