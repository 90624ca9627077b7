import { type ComposeSettingValue, revealSettingValue, type ServiceSettingChange } from '../change';
import { declaredImageOf } from '../read/dockerfile';
import type { ComposeFileSystem } from '../read/model';
import { effectiveSetting } from '../read/service-start';
import type { ComposeMember } from '../setup';

/**
 * The variables of a Dockerfile's `ENV` from which a setting has the values that are to change, with their new values.
 * The Compose file can override those, so that the image's script keeps using them.
 */
export function imageVariableOverridesFor(
  { service, start }: ComposeMember,
  { name, values = [] }: ServiceSettingChange,
  machine: ComposeFileSystem,
): [name: string, value: ComposeSettingValue][] {
  const oldValues =
    start.kind === 'server' && service.build ? effectiveSetting(start, name)?.values : undefined;
  if (oldValues?.length !== values.length) return [];
  const imageEnv = declaredImageOf(service, machine).defaults?.env ?? [];
  return oldValues.flatMap(({ value: currentValue, chars }, i): [string, ComposeSettingValue][] => {
    const value = values[i] ?? '';
    const variable = chars[0]?.variable ?? '';
    const isFromImage =
      imageEnv.includes(`${variable}=${currentValue}`) && !service.environment.has(variable);
    return isFromImage && currentValue !== revealSettingValue(value) ? [[variable, value]] : [];
  });
}
