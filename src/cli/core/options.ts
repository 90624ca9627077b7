import { type Argument, type Command, InvalidArgumentError, Option } from 'commander';
import { PREFIX_FORM, parseRegistryPrefix } from '../../core/docker/images/registry-prefix';
import { render } from '../../core/model/text';

export const duration = (given: string): number => {
  const [, number, unit = 's'] = /^(\d+(?:\.\d+)?)\s*(ms|s|m|h)?$/.exec(given) ?? [];
  if (number === undefined) throw new InvalidArgumentError('Use a number and a unit, such as 90s or 10m.');
  const ms = Math.round(
    Number(number) * { ms: 1, s: 1000, m: 60_000, h: 3_600_000 }[unit as 'ms' | 's' | 'm' | 'h'],
  );
  if (!Number.isFinite(ms))
    throw new InvalidArgumentError('This is too long. For no limit, omit the option.');
  return ms;
};

export const whole = (given: string): number => {
  if (!/^\d+$/.test(given)) throw new InvalidArgumentError('Use a whole number.');
  return Number(given);
};

export const registryPrefix = (given: string): string => {
  if (given.trim() === '' || parseRegistryPrefix(given)) return given;
  throw new InvalidArgumentError(render(PREFIX_FORM));
};

export const repeated = (given: string, before: readonly string[] = []): readonly string[] => [
  ...before,
  given,
];

export const DRY_RUN = ['--dry-run', 'only show what would be done'] as const;

export const YES = ['--yes', 'do it, instead of showing what would be done'] as const;

export const ACCEPT_LOSS = ['--accept-loss', 'go ahead even if data would be lost'] as const;

export const example = (line: string): string => `\nExample:\n  $ redis-topology-lab ${line}`;

/** Ends a usage error. */
export const forExample = (line: string): string => `For example: redis-topology-lab ${line}`;

/** The words that name a command, such as `exercise test`. */
export const wordsOfCommand = (command: Command): string[] =>
  command.parent ? [...wordsOfCommand(command.parent), command.name()] : [];

/** A command, and all commands below it. */
export const withSubcommands = (command: Command): Command[] => [
  command,
  ...command.commands.flatMap(withSubcommands),
];

const samples = new WeakMap<Command, string>();

export const sampleOf = (command: Command): string | undefined => samples.get(command);

/**
 * Adds a command with an example, which ends its help. Its usage errors take from it what the user has not typed.
 * @param sample it begins with the words that name the command
 */
export function sampleCommand(parent: Command, sample: string, description: string): Command {
  const command = parent
    .command(sample.split(' ')[wordsOfCommand(parent).length] ?? '')
    .description(description);
  samples.set(command, sample);
  return command.addHelpText('after', example(sample));
}

/** Like {@link sampleCommand}, for one about a topology. */
export const topologyCommand = (program: Command, sample: string, description: string): Command =>
  sampleCommand(program, sample, description).argument('<topology>', 'its name, id, or file');

/** Like {@link topologyCommand}, for one that has a plan. */
export const changingCommand = (program: Command, sample: string, description: string): Command =>
  topologyCommand(program, sample, description).option(...DRY_RUN);

/** Like {@link topologyCommand}, for one that does no harm to a topology that was not meant. */
export const readingCommand = (program: Command, sample: string, description: string): Command =>
  sampleCommand(program, sample, description).argument(
    '[topology]',
    'its name, id, or file, or one of its nodes; needed if there are several',
  );

export const isReadingCommand = ({ registeredArguments: [topology] }: Command): boolean =>
  topology?.required === false;

/** Lets the first argument be a node. Call it before further arguments are added. */
export function orNode(command: Command): Command {
  for (const argument of command.registeredArguments)
    argument.description = 'its name, id, or file; may be left out before a node whose name is unique';
  return command;
}

const preferredChoices = new WeakMap<Option | Argument, readonly string[]>();

/** The choices that the help, errors and completion list. */
export const shownChoices = (part: Option | Argument): readonly string[] | undefined =>
  preferredChoices.get(part) ?? part.argChoices;

/** Like `choices`, for an option that also accepts older names, without showing them. */
export function withChoices(option: Option, shown: readonly string[], accepted: readonly string[]): Option {
  preferredChoices.set(option, shown);
  return option.choices([...new Set([...accepted, ...shown])]).argParser((given: string) => {
    if (option.argChoices?.includes(given)) return given;
    throw new InvalidArgumentError(`Allowed choices are ${shown.join(', ')}.`);
  });
}

export interface StrategyOptions {
  readonly strategy?: string;
  readonly way?: number;
}

export const withStrategy = (command: Command): Command =>
  command
    .option('--strategy <name>', 'how to do it, if the plan lists several strategies')
    .addOption(new Option('--way <n>', 'a strategy by its position').argParser(whole).conflicts('strategy'));

const REPEATED = /^--(?:(complete|ask-password)|(?:engine|user|password-env|password-file)(=.*)?)$/s;

/** The options that are not stored, and without which the next command would not find or reach the same servers. */
export function repeatedOptions(args: readonly string[] = process.argv.slice(2)): string[] {
  const ours = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
  return ours.flatMap((word, i) => {
    const match = REPEATED.exec(word);
    if (!match) return [];
    const [, flag, value] = match;
    const words = ours.slice(i, flag || value ? i + 1 : i + 2);
    // The next command is pasted without the pipe that supplied the password.
    return words.join('=') === '--password-file=-' ? ['--ask-password'] : words;
  });
}
