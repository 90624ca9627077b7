import { type Argument, type Command, InvalidArgumentError, type Option } from 'commander';
import { SECRET_MASK } from '../../../core/model/mask';
import { closestWord } from '../../../core/model/util/closest-word';
import { exampleOfCommand, exampleSentence, visibleChoicesOf } from '../options';
import { maskArgumentSecrets } from '../without-secrets';
import { wrapStderrIfTerminal } from '../wrap-lines';
import {
  type CommandLinePart,
  enteredArgsOf,
  exampleArgsOf,
  isOperand,
  optionsWithInherited,
  parseCommandLineParts,
} from './typed-line';
import { formatCommandArgs } from './usage-error';

/**
 * The command names of other tools, each with a hint that names ours. `shop` stands for the word that the user typed
 * next.
 */
const HINTS_BY_FOREIGN_COMMAND: Readonly<Record<string, string>> = {
  'create|new|init': 'To create a topology: redis-topology-lab up shop --shape sentinel',
  'rm|remove|delete|destroy': 'To remove a topology with its data: redis-topology-lab down shop',
  'list|ps': 'To list the topologies: redis-topology-lab ls',
  'exec|redis-cli|shell': 'To run redis-cli on a node: redis-topology-lab cli shop',
};

const HINTS_BY_ERROR_PATTERN: readonly (readonly [RegExp, string])[] = [
  ...Object.entries(HINTS_BY_FOREIGN_COMMAND).map(
    ([names, hint]) => [new RegExp(`unknown command '(${names})'`), hint] as const,
  ),
  [
    /unknown option '(-n|--namespace|--context)\b/,
    'Pods in Kubernetes are only read, by ls, status, diagnose and verify. “status -n NAMESPACE” prints the commands that repair them.',
  ],
];

/** An error of the argument parser, without secrets, with a hint for the usual mistakes, and with a line that works. */
export function explainParserError(message: string, command: Command): string {
  // The parser lists surplus arguments, one of which may be a password, as after `--auth password`.
  const withoutArgumentList = message.replace(/^(error: too many arguments.*? but got \d+): .*/s, '$1.\n');
  // The clients of other databases take a password as -aPASSWORD, -pPASSWORD or --auth PASSWORD.
  const masked = maskArgumentSecrets(withoutArgumentList).replace(
    /(unknown option '-[ap]|option '--(?:auth|request-header) [^']*' argument ').+'/,
    `$1${SECRET_MASK}'`,
  );
  const topologyName = /^\w[\w.-]*$/.exec(command.args[1] ?? '')?.[0] ?? 'shop';
  const hint = HINTS_BY_ERROR_PATTERN.find(([mistake]) => mistake.test(message))?.[1].replace(
    ' shop',
    ` ${topologyName}`,
  );
  return [
    // The parser's guess goes by spelling: it would suggest “run” for “rm”.
    ...(hint ? [masked.replace(/^\(Did you mean.*\n/m, ''), hint] : [masked]),
    ...exampleLinesFor(message, command),
  ]
    .map((lines) => `${wrapStderrIfTerminal(lines.trimEnd())}\n`)
    .join('');
}

function exampleLinesFor(message: string, command: Command): string[] {
  const example = exampleOfCommand(command);
  if (example === undefined) return [];
  const conflictingFlag = /option '(--[\w-]+)[^']*' cannot be used with/.exec(message)?.[1];
  const correctedArgs = correctCommandLine(command, example, conflictingFlag);
  const line = correctedArgs ? maskArgumentSecrets(formatCommandArgs(correctedArgs)) : example;
  return /value '(master|primary)' is invalid for argument 'what'/.test(message)
    ? [`A new master is a shard: redis-topology-lab ${line}`]
    : [exampleSentence(line)];
}

/**
 * Turns a line that the parser has rejected into one that it accepts, changing as little as possible.
 * @param example the command's example, which supplies values
 * @param conflictingFlag a flag that conflicts with another
 * @returns undefined if the user has not even named what the command is about
 */
function correctCommandLine(
  command: Command,
  example: string,
  conflictingFlag?: string,
): string[] | undefined {
  const exampleParts = parseCommandLineParts(command, example.split(' ').slice(1));
  const registeredArguments = command.registeredArguments;
  const typedParts = withoutSurplusOperands(
    parseCommandLineParts(command, correctMistypedFlags(command)),
    registeredArguments,
  );
  const operands = typedParts.filter(isOperand);
  if (operands.length === 0 && registeredArguments[0]?.required) return undefined;
  const keptParts = typedParts.flatMap((part): CommandLinePart[] => {
    const { option, value } = part;
    if (isOperand(part))
      return [{ value: suggestOperand(registeredArguments[operands.indexOf(part)], value) }];
    if (!option) return part.flag === '--' ? [part] : [];
    if (conflictingFlag !== undefined && option.long === conflictingFlag) return [];
    if (!option.required) return [part];
    return [
      {
        ...part,
        value: suggestOptionValue(option, value, exampleParts.find((one) => one.option === option)?.value),
      },
    ];
  });
  const missingArguments = registeredArguments.slice(operands.length).filter(({ required }) => required);
  return exampleArgsOf(command, [
    ...keptParts,
    ...missingArguments.map((argument) => ({ value: suggestOperand(argument) })),
  ]);
}

/** Unknown options that may be followed by a password. */
const SECRET_FLAG_PATTERN = /^-[ap]$|^--(?!ask)[\w-]*(?:pas|pw|auth|secret|token)[\w-]*$/i;

function correctMistypedFlags(command: Command): string[] {
  const args = enteredArgsOf(command);
  // The `cli` command passes options that we do not know, such as --scan, on to redis-cli. They are not typos.
  if (command.name() === 'cli') return args;
  const knownFlags = optionsWithInherited(command).flatMap(({ long, hidden }) =>
    hidden ? [] : (long ?? []),
  );
  const isSecretFlag = (word = ''): boolean => SECRET_FLAG_PATTERN.test(word) && !knownFlags.includes(word);
  return args.flatMap((word, i) => {
    const [, flag, value = ''] = /^(--[^=]+)(=.*)?$/s.exec(word) ?? [];
    if (isSecretFlag(flag ?? word) || isSecretFlag(args[i - 1])) return [];
    if (flag === undefined || knownFlags.includes(flag)) return word;
    return (knownFlags.find((one) => one.startsWith(flag)) ?? closestWord(flag, knownFlags) ?? flag) + value;
  });
}

/** Of too many operands, those that follow an unknown option go first: they are probably its value. */
function withoutSurplusOperands(
  parts: readonly CommandLinePart[],
  registeredArguments: readonly Argument[],
): readonly CommandLinePart[] {
  if (registeredArguments.at(-1)?.variadic || parts.filter(isOperand).length <= registeredArguments.length)
    return parts;
  const isUnknown = (part?: CommandLinePart): boolean => part?.flag !== undefined && !part.option;
  const strayIndex = parts.findIndex((part, i) => isOperand(part) && isUnknown(parts[i - 1]));
  const remainingParts =
    strayIndex < 0 ? parts.toSpliced(parts.findLastIndex(isOperand), 1) : parts.toSpliced(strayIndex - 1, 2);
  return withoutSurplusOperands(remainingParts, registeredArguments);
}

function suggestOperand(argument: Argument | undefined, typedValue?: string): string | undefined {
  const choices = argument?.argChoices;
  if (!choices) return typedValue ?? argument?.name().toUpperCase();
  if (/^(master|primary)$/.test(typedValue ?? '') && choices.includes('shard')) return 'shard';
  return closestWord(typedValue ?? '', choices) ?? choices[0];
}

function suggestOptionValue(
  option: Option,
  typedValue: string | undefined,
  exampleValue: string | undefined,
): string {
  const choices = visibleChoicesOf(option) ?? [];
  const valuePlaceholder = /<(.*)>/.exec(option.flags)?.[1] ?? '';
  // A node name from the example command would not exist in the user's topology, so we suggest NODE or MASTER instead.
  const fallbacks = ['master', 'node'].includes(valuePlaceholder)
    ? []
    : [
        closestWord(typedValue ?? '', choices),
        exampleValue,
        choices[0],
        { n: '1', duration: '30s' }[valuePlaceholder],
      ];
  return (
    [typedValue, ...fallbacks].find((one) => one !== undefined && acceptsValue(option, one)) ??
    valuePlaceholder.toUpperCase()
  );
}

function acceptsValue(option: Option, value: string): boolean {
  try {
    option.parseArg?.(value, undefined);
    return true;
  } catch (error) {
    if (error instanceof InvalidArgumentError) return false;
    throw error;
  }
}
