import { type Argument, type Command, InvalidArgumentError, Option } from 'commander';
import { parseRegistryPrefix, REGISTRY_PREFIX_ADVICE } from '../../core/docker/images/registry-prefix';
import { render } from '../../core/model/text';

export const parseDurationMs = (input: string): number => {
  const [, number, unit = 's'] = /^(\d+(?:\.\d+)?)\s*(ms|s|m|h)?$/.exec(input) ?? [];
  if (number === undefined) throw new InvalidArgumentError('Use a number and a unit, such as 90s or 10m.');
  const ms = Math.round(
    Number(number) * { ms: 1, s: 1000, m: 60_000, h: 3_600_000 }[unit as 'ms' | 's' | 'm' | 'h'],
  );
  if (!Number.isFinite(ms))
    throw new InvalidArgumentError('This is too long. For no limit, omit the option.');
  return ms;
};

export const parseWholeNumber = (input: string): number => {
  if (/^\d{1,3}(,\d{3})+$/.test(input))
    throw new InvalidArgumentError(`Leave out thousands separators: ${input.replaceAll(',', '')}.`);
  if (!/^\d+$/.test(input)) throw new InvalidArgumentError('Use a whole number.');
  return Number(input);
};

export const parseRegistryPrefixOption = (input: string): string => {
  if (input.trim() === '' || parseRegistryPrefix(input)) return input;
  throw new InvalidArgumentError(render(REGISTRY_PREFIX_ADVICE));
};

export const collectRepeatedOption = (input: string, previous: readonly string[] = []): readonly string[] => [
  ...previous,
  input,
];

export const DRY_RUN_OPTION = ['--dry-run', 'only show what would be done'] as const;

export const YES_OPTION = ['--yes', 'do it, instead of showing what would be done'] as const;

export const ACCEPT_LOSS_OPTION = ['--accept-loss', 'go ahead even if data would be lost'] as const;

export const exampleHelpText = (line: string): string => `\nExample:\n  $ redis-topology-lab ${line}`;

/** Ends a usage error. */
export const exampleSentence = (line: string): string => `For example: redis-topology-lab ${line}`;

/** The words that name a command, such as `exercise test`. */
export const commandPathOf = (command: Command): string[] =>
  command.parent ? [...commandPathOf(command.parent), command.name()] : [];

export const commandAndDescendants = (command: Command): Command[] => [
  command,
  ...command.commands.flatMap(commandAndDescendants),
];

const examples = new WeakMap<Command, string>();

export const exampleOfCommand = (command: Command): string | undefined => examples.get(command);

/**
 * Adds a command with an example, which ends its help. Its usage errors take from the example what the user has not
 * typed.
 * @param example begins with the words that name the command
 */
export function addCommandWithExample(parent: Command, example: string, description: string): Command {
  const command = parent
    .command(example.split(' ')[commandPathOf(parent).length] ?? '')
    .description(description);
  examples.set(command, example);
  return command.addHelpText('after', exampleHelpText(example));
}

/** Like {@link addCommandWithExample}, for a command about a topology. */
export const addTopologyCommand = (program: Command, example: string, description: string): Command =>
  addCommandWithExample(program, example, description).argument('<topology>', 'its name, id, or file');

/** Like {@link addTopologyCommand}, for a command that has a plan. */
export const addTopologyCommandWithDryRun = (
  program: Command,
  example: string,
  description: string,
): Command => addTopologyCommand(program, example, description).option(...DRY_RUN_OPTION);

/** Like {@link addTopologyCommand}, for a command that does no harm to a topology that was not meant. */
export const addReadOnlyTopologyCommand = (program: Command, example: string, description: string): Command =>
  addCommandWithExample(program, example, description).argument(
    '[topology]',
    'its name, id, or file, or one of its nodes; needed if there are several',
  );

export const isReadOnlyTopologyCommand = ({ registeredArguments: [topology] }: Command): boolean =>
  topology?.required === false;

/** Lets the first argument be a node. Call it before further arguments are added. */
export function allowNodeAsFirstArgument(command: Command): Command {
  for (const argument of command.registeredArguments)
    argument.description = 'its name, id, or file; may be left out before a node whose name is unique';
  return command;
}

const visibleChoicesByOption = new WeakMap<Option | Argument, readonly string[]>();

/** The choices that the help, errors and completion list. */
export const visibleChoicesOf = (part: Option | Argument): readonly string[] | undefined =>
  visibleChoicesByOption.get(part) ?? part.argChoices;

/** Like `choices`, for an option that also accepts older names, without showing them. */
export function withVisibleAndHiddenChoices(
  option: Option,
  visible: readonly string[],
  accepted: readonly string[],
): Option {
  visibleChoicesByOption.set(option, visible);
  return option.choices([...new Set([...accepted, ...visible])]).argParser((input: string) => {
    if (option.argChoices?.includes(input)) return input;
    throw new InvalidArgumentError(`Allowed choices are ${visible.join(', ')}.`);
  });
}

export interface StrategyOptions {
  readonly strategy?: string;
  readonly way?: number;
}

export const withStrategyOptions = (command: Command): Command =>
  command
    .option('--strategy <name>', 'how to do it, if the plan lists several strategies')
    .addOption(
      new Option('--way <n>', 'a strategy by its position').argParser(parseWholeNumber).conflicts('strategy'),
    );

const REPEATED_OPTION_PATTERN =
  /^--(?:(complete|ask-password)|(?:engine|user|password-env|password-file)(=.*)?)$/s;

/** The options that are not stored, and without which the next command would not find or reach the same servers. */
export function connectionOptionsToRepeat(args: readonly string[] = process.argv.slice(2)): string[] {
  const argsBeforeSeparator = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
  return argsBeforeSeparator.flatMap((arg, i) => {
    const match = REPEATED_OPTION_PATTERN.exec(arg);
    if (!match) return [];
    const [, flag, value] = match;
    const optionArgs = argsBeforeSeparator.slice(i, flag || value ? i + 1 : i + 2);
    // The next command is pasted without the pipe that supplied the password.
    return optionArgs.join('=') === '--password-file=-' ? ['--ask-password'] : optionArgs;
  });
}
