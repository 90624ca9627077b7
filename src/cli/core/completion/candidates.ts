import type { Argument, Command, Option } from 'commander';
import type { IntendedRole } from '../../../core/model/snapshot';
import { COMMAND_NAMES } from '../help';
import { shownChoices } from '../options';

export interface Names {
  readonly name: string;
  /** `role` is undefined if it is not known. */
  readonly nodes: readonly { readonly name: string; readonly role?: IntendedRole | undefined }[];
}

/**
 * Looks up the topologies.
 * @param engine the value of --engine
 * @param needsMasters whether to ask the nodes for their roles, which takes longer
 */
export type ListNames = (engine: string | undefined, needsMasters: boolean) => Promise<readonly Names[]>;

/** Splits an unfinished line, whose last word may be empty or have an open quote. */
function wordsOf(line: string): string[] {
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

interface Typed {
  readonly command: Command | undefined;
  readonly options: readonly Option[];
  readonly operands: readonly string[];
  readonly values: ReadonlyMap<string, string>;
  /** The option whose value comes next. */
  readonly open: Option | undefined;
}

function parse(program: Command, words: readonly string[]): Typed {
  const operands: string[] = [];
  const values = new Map<string, string>();
  let command: Command | undefined;
  let options = program.options;
  let open: Option | undefined;
  for (const word of words) {
    if (open) {
      values.set(open.name(), word);
      open = undefined;
    } else if (word.startsWith('-'))
      open = options.find(({ short, long, required }) => required && [short, long].includes(word));
    else if (command?.commands.length === 0) operands.push(word);
    else {
      command = (command ?? program).commands.find((one) => one.name() === word);
      options = [...(command?.options ?? []), ...program.options];
    }
  }
  return { command, options, operands, values, open };
}

const splitAtEquals = (word: string): string[] => /^(--[\w-]+)=(.*)$/s.exec(word)?.slice(1) ?? [word];

/** The words that could stand at the end of a line. The engine is asked only for names. */
export async function candidatesFor(program: Command, line: string, listNames: ListNames): Promise<string[]> {
  const [, ...typed] = wordsOf(line);
  const words = typed.flatMap(splitAtEquals);
  const begun = words.pop() ?? '';
  // What follows is the user's program.
  if (words.includes('--')) return [];
  const all = await allCandidates(parse(program, words), begun, listNames);
  const last = typed.at(-1) ?? '';
  const flag = last.slice(0, last.length - begun.length);
  return [...new Set(all)].filter((word) => word.startsWith(begun)).map((word) => flag + word);
}

async function allCandidates(typed: Typed, begun: string, listNames: ListNames): Promise<readonly string[]> {
  const { command, options, operands, values, open } = typed;
  if (!open && begun.startsWith('-'))
    return options.flatMap(({ long, hidden }) => (hidden ? [] : (long ?? [])));
  if (!open && !command) return COMMAND_NAMES;
  if (!open && command?.commands.length) return command.commands.map((one) => one.name());
  const expected = command?.registeredArguments ?? [];
  const last = expected.at(-1);
  const next: Option | Argument | undefined =
    open ?? expected[operands.length] ?? (last?.variadic ? last : undefined);
  if (next?.argChoices) return shownChoices(next) ?? [];
  const kind = open ? /<(.*)>/.exec(open.flags)?.[1] : next?.name();
  if (!['topology', 'node', 'master'].includes(kind ?? '') || values.has('namespace')) return [];

  const topologies = await listNames(values.get('engine'), kind === 'master');
  const fits = ({ role }: Names['nodes'][number]): boolean =>
    kind === 'master'
      ? (role ?? 'master') === 'master'
      : role !== 'sentinel' || command?.name() !== 'failover';
  const nodesOf = (among: readonly Names[]): string[] =>
    among.flatMap(({ nodes }) => nodes.filter(fits).map(({ name }) => name));
  const [first] = operands;
  if (kind !== 'topology')
    return nodesOf(
      topologies.filter((one) => first === undefined || one.name === first || nodesOf([one]).includes(first)),
    );
  const names = topologies.map(({ name }) => name);
  // Nodes are usually named after their topology, whose name would never be completed if they were always offered.
  const takesNode = expected.some((one) => one.name() === 'node') || command?.name() === 'cli';
  if (!takesNode || names.some((name) => name.startsWith(begun))) return names;
  const nodes = nodesOf(topologies);
  return nodes.filter((name) => nodes.indexOf(name) === nodes.lastIndexOf(name));
}
