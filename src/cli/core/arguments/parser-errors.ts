import { type Argument, type Command, InvalidArgumentError, type Option } from 'commander';
import { MASK } from '../../../core/model/mask';
import { closestWord } from '../../../core/model/util/closest-word';
import { forExample, sampleOf, shownChoices } from '../options';
import { withoutSecrets } from '../output';
import { wrapNote } from '../wrap-lines';
import { isOperand, lineOf, optionsOf, type Part, partsOf, typedWords } from './typed-line';
import { commandWords } from './usage-error';

/** Words of other tools, and what ours is called. `shop` stands for the word after them. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  'create|new|init': 'To create a topology: redis-topology-lab up shop --shape sentinel',
  'rm|remove|delete|destroy': 'To remove a topology with its data: redis-topology-lab down shop',
  'list|ps': 'To list the topologies: redis-topology-lab ls',
  'exec|redis-cli|shell': 'To run redis-cli on a node: redis-topology-lab cli shop',
};

const HINTS: readonly (readonly [RegExp, string])[] = [
  ...Object.entries(OTHER_NAMES).map(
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
  const unlisted = message.replace(/^(error: too many arguments.*? but got \d+): .*/s, '$1.\n');
  // The clients of other databases take a password as -aPASSWORD, -pPASSWORD or --auth PASSWORD.
  const masked = withoutSecrets(unlisted).replace(
    /(unknown option '-[ap]|option '--(?:auth|request-header) [^']*' argument ').+'/,
    `$1${MASK}'`,
  );
  const name = /^\w[\w.-]*$/.exec(command.args[1] ?? '')?.[0] ?? 'shop';
  const hint = HINTS.find(([mistake]) => mistake.test(message))?.[1].replace(' shop', ` ${name}`);
  return [
    // The parser's guess goes by spelling: it would suggest “run” for “rm”.
    ...(hint ? [masked.replace(/^\(Did you mean.*\n/m, ''), hint] : [masked]),
    ...exampleAfter(message, command),
  ]
    .map((lines) => `${wrapNote(lines.trimEnd())}\n`)
    .join('');
}

function exampleAfter(message: string, command: Command): string[] {
  const sample = sampleOf(command);
  if (sample === undefined) return [];
  const conflicting = /option '(--[\w-]+)[^']*' cannot be used with/.exec(message)?.[1];
  const corrected = correctedLine(command, sample, conflicting);
  const line = corrected ? withoutSecrets(commandWords(corrected)) : sample;
  return /value '(master|primary)' is invalid for argument 'what'/.test(message)
    ? [`A new master is a shard: redis-topology-lab ${line}`]
    : [forExample(line)];
}

/**
 * Turns a line that the parser has rejected into one that it accepts, changing as little as possible.
 * @param sample the command's example, which supplies values
 * @param unwanted a flag that conflicts with another
 * @returns undefined if the user has not even named what the command is about
 */
function correctedLine(command: Command, sample: string, unwanted?: string): string[] | undefined {
  const samples = partsOf(command, sample.split(' ').slice(1));
  const expected = command.registeredArguments;
  const typed = withoutSurplus(partsOf(command, withKnownFlags(command)), expected);
  const operands = typed.filter(isOperand);
  if (operands.length === 0 && expected[0]?.required) return undefined;
  const kept = typed.flatMap((part): Part[] => {
    const { option, value } = part;
    if (isOperand(part)) return [{ value: operandFor(expected[operands.indexOf(part)], value) }];
    if (!option) return part.flag === '--' ? [part] : [];
    if (unwanted !== undefined && option.long === unwanted) return [];
    if (!option.required) return [part];
    return [{ ...part, value: valueFor(option, value, samples.find((one) => one.option === option)?.value) }];
  });
  const lacking = expected.slice(operands.length).filter(({ required }) => required);
  return lineOf(command, [...kept, ...lacking.map((argument) => ({ value: operandFor(argument) }))]);
}

/** Unknown options that may be followed by a password. */
const SECRET_FLAG = /^-[ap]$|^--(?!ask)[\w-]*(?:pas|pw|auth|secret|token)[\w-]*$/i;

/** Corrects mistyped flags. */
function withKnownFlags(command: Command): string[] {
  const words = typedWords(command);
  // The `cli` command passes options that we do not know, such as --scan, on to redis-cli. They are not typos.
  if (command.name() === 'cli') return words;
  const known = optionsOf(command).flatMap(({ long, hidden }) => (hidden ? [] : (long ?? [])));
  const isSecretFlag = (word = ''): boolean => SECRET_FLAG.test(word) && !known.includes(word);
  return words.flatMap((word, i) => {
    const [, flag, value = ''] = /^(--[^=]+)(=.*)?$/s.exec(word) ?? [];
    if (isSecretFlag(flag ?? word) || isSecretFlag(words[i - 1])) return [];
    if (flag === undefined || known.includes(flag)) return word;
    return (known.find((one) => one.startsWith(flag)) ?? closestWord(flag, known) ?? flag) + value;
  });
}

/** Of too many operands, those that follow an unknown option go first: they are probably its value. */
function withoutSurplus(parts: readonly Part[], expected: readonly Argument[]): readonly Part[] {
  if (expected.at(-1)?.variadic || parts.filter(isOperand).length <= expected.length) return parts;
  const isUnknown = (part?: Part): boolean => part?.flag !== undefined && !part.option;
  const stray = parts.findIndex((part, i) => isOperand(part) && isUnknown(parts[i - 1]));
  const without =
    stray < 0 ? parts.toSpliced(parts.findLastIndex(isOperand), 1) : parts.toSpliced(stray - 1, 2);
  return withoutSurplus(without, expected);
}

function operandFor(argument: Argument | undefined, given?: string): string | undefined {
  const choices = argument?.argChoices;
  if (!choices) return given ?? argument?.name().toUpperCase();
  if (/^(master|primary)$/.test(given ?? '') && choices.includes('shard')) return 'shard';
  return closestWord(given ?? '', choices) ?? choices[0];
}

function valueFor(option: Option, given: string | undefined, sample: string | undefined): string {
  const choices = shownChoices(option) ?? [];
  const kind = /<(.*)>/.exec(option.flags)?.[1] ?? '';
  // A node name from the example command would not exist in the user's topology, so we suggest NODE or MASTER instead.
  const others = ['master', 'node'].includes(kind)
    ? []
    : [closestWord(given ?? '', choices), sample, choices[0], { n: '1', duration: '30s' }[kind]];
  return [given, ...others].find((one) => one !== undefined && accepts(option, one)) ?? kind.toUpperCase();
}

function accepts(option: Option, value: string): boolean {
  try {
    option.parseArg?.(value, undefined);
    return true;
  } catch (error) {
    if (error instanceof InvalidArgumentError) return false;
    throw error;
  }
}
