import type { RedisCommand } from '../../topologies/nodes/commands';
import type { RepairPlan } from './repair-plan';
import { PASSWORD_PLACEHOLDER, type RepairStep } from './repair-step';

/** A change that a repair makes to a server, as the line of a configuration file that would make it permanent. */
export interface PlannedSetting {
  readonly nodeId: string;
  /**
   * The words that identify the line, such as `replica-read-only` or `sentinel failover-timeout mymaster`. In a file,
   * `sentinel quorum mymaster` is the last word of the monitor line.
   */
  readonly name: string;
  /**
   * The remaining words of the line; undefined if the line is to be removed. Empty for a password, which no plan
   * contains.
   */
  readonly values: readonly string[] | undefined;
  readonly isPassword: boolean;
}

export const plannedSettings = ({ steps }: RepairPlan): PlannedSetting[] => steps.flatMap(settingsOfStep);

export function settingsOfStep(step: RepairStep): PlannedSetting[] {
  const settings = (step.kind === 'command' ? step.commands : [])
    .flatMap((command) => toConfigLine(command) ?? [])
    .map(({ name, values }): PlannedSetting => {
      const isPassword = values.includes(PASSWORD_PLACEHOLDER);
      const visibleValues = isPassword ? [] : values;
      return { nodeId: step.node.id, name, values: values[0] === '' ? undefined : visibleValues, isPassword };
    });
  // The settings that follow SENTINEL MONITOR only restore what the sentinel had before.
  const monitorIndex = settings.findIndex(({ name }) => name.startsWith('sentinel monitor'));
  return monitorIndex < 0 ? settings : settings.slice(0, monitorIndex + 1);
}

function toConfigLine([command, ...args]: RedisCommand): { name: string; values: string[] } | undefined {
  if (command === 'REPLICAOF') return { name: 'replicaof', values: args[0] === 'NO' ? [''] : args };
  const [subcommand, name = '', ...rest] = args;
  switch (`${command} ${subcommand}`) {
    case 'CONFIG SET': {
      const values = rest.flatMap((value) => value.split(' '));
      // The `client-output-buffer-limit` directive has one line for each class of clients.
      if (name !== 'client-output-buffer-limit') return { name, values };
      return { name: `${name} ${values[0]}`, values: values.slice(1) };
    }
    case 'SENTINEL SET':
      return { name: `sentinel ${rest[0]} ${name}`, values: rest.slice(1) };
    case 'SENTINEL MONITOR':
      return { name: `sentinel monitor ${name}`, values: rest };
    case 'SENTINEL CONFIG':
      return name === 'SET' ? { name: `sentinel ${rest[0]}`, values: rest.slice(1) } : undefined;
    default:
      return undefined;
  }
}
