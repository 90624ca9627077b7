/** Turns a line that the parser has rejected into one that it accepts, changing as little as possible. */
import { type Argument, type Command, InvalidArgumentError, type Option } from 'commander';
import { closestWord } from '../../../core/model/util/closest-word';
import { shownChoices } from '../options';
import { isOperand, lineOf, optionsOf, type Part, partsOf, typedWords } from './typed-line';

/**
 * @param sample the command's example, which supplies values
 * @param unwanted a flag that conflicts with another
 * @returns undefined if the user has not even named what the command is about
 */
export function correctedLine(command: Command, sample: string, unwanted?: string): string[] | undefined {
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
