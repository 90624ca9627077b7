import type { RedisCommand } from '../../../topologies/failover/failover-plan';
import type { RepairPlan } from './repair-plan';
import { PASSWORD, type RepairStep } from './repair-step';

/** A change that a repair makes to a server, as the line of a configuration file that would make it last. */
export interface PlannedSetting {
  readonly nodeId: string;
  /**
   * The words that identify the line, such as `replica-read-only` or `sentinel failover-timeout mymaster`. In a file,
   * `sentinel quorum mymaster` is the last word of the monitor line.
   */
  readonly name: string;
  /** Its other words; undefined if the line is to be removed. Empty for a password, which no plan contains. */
  readonly values: readonly string[] | undefined;
  readonly isPassword: boolean;
}

export const plannedSettings = ({ steps }: RepairPlan): PlannedSetting[] => steps.flatMap(settingsOfStep);

export function settingsOfStep(step: RepairStep): PlannedSetting[] {
  const settings = (step.kind === 'command' ? step.commands : [])
    .flatMap((command) => lineOf(command) ?? [])
    .map(({ name, values }): PlannedSetting => {
      const isPassword = values.includes(PASSWORD);
      const shown = isPassword ? [] : values;
      return { nodeId: step.node.id, name, values: values[0] === '' ? undefined : shown, isPassword };
    });
  // The settings that follow SENTINEL MONITOR only restore what the sentinel had before.
  const monitor = settings.findIndex(({ name }) => name.startsWith('sentinel monitor'));
  return monitor < 0 ? settings : settings.slice(0, monitor + 1);
}

function lineOf([command, ...args]: RedisCommand): { name: string; values: string[] } | undefined {
  if (command === 'REPLICAOF') return { name: 'replicaof', values: args[0] === 'NO' ? [''] : args };
  const [verb, name = '', ...rest] = args;
  switch (`${command} ${verb}`) {
    case 'CONFIG SET': {
      const values = rest.flatMap((value) => value.split(' '));
      // That limit has a line for each class of clients.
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
