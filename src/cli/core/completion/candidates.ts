import type { Argument, Command, Option } from 'commander';
import type { IntendedRole } from '../../../core/model/snapshot';
import { COMMAND_NAMES } from '../help';
import { visibleChoicesOf } from '../options';

export interface TopologyAndNodeNames {
  readonly name: string;
  /** `role` is undefined if it is not known. */
  readonly nodes: readonly { readonly name: string; readonly role?: IntendedRole | undefined }[];
}

/**
 * Looks up the topologies.
 * @param engine the value of --engine
 * @param needsMasters whether to ask the nodes for their roles, which takes longer
 */
export type ListTopologyNames = (
  engine: string | undefined,
  needsMasters: boolean,
) => Promise<readonly TopologyAndNodeNames[]>;

/** Splits an unfinished line, whose last word may be empty or have an open quote. */
function splitUnfinishedLine(line: string): string[] {
  const words = `${line}\0`.match(/(?:\\.|'[^']*'?|"[^"]*"?|[^\s'"\\])+/gs) ?? [];
  return words.map((word) =>
    word
      .replace(
        /\\(.)|'([^']*)'?|"([^"]*)"?/gs,
        (_, ...inner: string[]) => inner[0] ?? inner[1] ?? inner[2] ?? '',
      )
      .replace('\0', ''),
  );
}

interface ParsedLine {
  readonly command: Command | undefined;
  readonly options: readonly Option[];
  readonly operands: readonly string[];
  readonly optionValues: ReadonlyMap<string, string>;
  /** The option whose value comes next. */
  readonly optionAwaitingValue: Option | undefined;
}

function parseWords(program: Command, words: readonly string[]): ParsedLine {
  const operands: string[] = [];
  const optionValues = new Map<string, string>();
  let command: Command | undefined;
  let options = program.options;
  let pendingOption: Option | undefined;
  for (const word of words) {
    if (pendingOption) {
      optionValues.set(pendingOption.name(), word);
      pendingOption = undefined;
    } else if (word.startsWith('-'))
      pendingOption = options.find(({ short, long, required }) => required && [short, long].includes(word));
    else if (command?.commands.length === 0) operands.push(word);
    else {
      command = (command ?? program).commands.find((one) => one.name() === word);
      options = [...(command?.options ?? []), ...program.options];
    }
  }
  return { command, options, operands, optionValues, optionAwaitingValue: pendingOption };
}

const splitAtEquals = (word: string): string[] => /^(--[\w-]+)=(.*)$/s.exec(word)?.slice(1) ?? [word];

/** The words that could stand at the end of a line. The engine is asked only for names. */
export async function completionCandidates(
  program: Command,
  line: string,
  listNames: ListTopologyNames,
): Promise<string[]> {
  const [, ...typedWords] = splitUnfinishedLine(line);
  const words = typedWords.flatMap(splitAtEquals);
  const prefix = words.pop() ?? '';
  // The words after `--` are the user's program.
  if (words.includes('--')) return [];
  const candidates = await allCandidates(parseWords(program, words), prefix, listNames);
  const lastWord = typedWords.at(-1) ?? '';
  const flagPrefix = lastWord.slice(0, lastWord.length - prefix.length);
  return [...new Set(candidates)].filter((word) => word.startsWith(prefix)).map((word) => flagPrefix + word);
}

async function allCandidates(
  parsed: ParsedLine,
  prefix: string,
  listNames: ListTopologyNames,
): Promise<readonly string[]> {
  const { command, options, operands, optionValues: values, optionAwaitingValue: pendingOption } = parsed;
  if (!pendingOption && prefix.startsWith('-'))
    return options.flatMap(({ long, hidden }) => (hidden ? [] : (long ?? [])));
  if (!pendingOption && !command) return COMMAND_NAMES;
  if (!pendingOption && command?.commands.length) return command.commands.map((one) => one.name());
  const registeredArguments = command?.registeredArguments ?? [];
  const lastArgument = registeredArguments.at(-1);
  const partToComplete: Option | Argument | undefined =
    pendingOption ??
    registeredArguments[operands.length] ??
    (lastArgument?.variadic ? lastArgument : undefined);
  if (partToComplete?.argChoices) return visibleChoicesOf(partToComplete) ?? [];
  const valueKind = pendingOption ? /<(.*)>/.exec(pendingOption.flags)?.[1] : partToComplete?.name();
  if (!['topology', 'node', 'master'].includes(valueKind ?? '') || values.has('namespace')) return [];

  const topologies = await listNames(values.get('engine'), valueKind === 'master');
  const hasSuitableRole = ({ role }: TopologyAndNodeNames['nodes'][number]): boolean =>
    valueKind === 'master'
      ? (role ?? 'master') === 'master'
      : role !== 'sentinel' || command?.name() !== 'failover';
  const nodeNamesOf = (candidateTopologies: readonly TopologyAndNodeNames[]): string[] =>
    candidateTopologies.flatMap(({ nodes }) => nodes.filter(hasSuitableRole).map(({ name }) => name));
  const [firstOperand] = operands;
  if (valueKind !== 'topology')
    return nodeNamesOf(
      topologies.filter(
        (one) =>
          firstOperand === undefined ||
          one.name === firstOperand ||
          nodeNamesOf([one]).includes(firstOperand),
      ),
    );
  const names = topologies.map(({ name }) => name);
  // Nodes are usually named after their topology, whose name would never be completed if they were always offered.
  const takesNode = registeredArguments.some((one) => one.name() === 'node') || command?.name() === 'cli';
  if (!takesNode || names.some((name) => name.startsWith(prefix))) return names;
  const nodes = nodeNamesOf(topologies);
  return nodes.filter((name) => nodes.indexOf(name) === nodes.lastIndexOf(name));
}
