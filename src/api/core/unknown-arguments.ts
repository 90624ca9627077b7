import { distance } from 'fastest-levenshtein';
import { Failure } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import { MAX_FIELD_PROBLEMS } from '../../topologies/topology-file/topology-fields';

// Released tools accept arguments that they do not know, so those cannot be refused. But dropping “findingId” would turn
// the repair of one finding into that of all.

/** Without these, a tool works on more or on something else. `acceptLoss` is not one of them: it is never guessed. */
const SCOPE_LIMITING_FIELDS = ['finding', 'strategy', 'node', 'fault', 'from'];

/** The front ends choose the engine by this argument, for every tool. */
const ENGINE_ARGUMENT = 'engine';

/** Whether a name is that of a field in another spelling, such as `finding_ids`, `targetNode` or `fnding`. */
function isVariantSpellingOf(name: string, field: string): boolean {
  const letters = name.toLowerCase().replace(/[^a-z]/g, '');
  const stem = letters.replace(/^(target|only)/, '').replace(/(?<=.)(id|name|type|node|master)?s?$/, '');
  // One letter turns a short name into another word, as “node” into “note”.
  const maxTypos = field.length > 6 ? 2 : Number(field.length > 4);
  return stem[0] === field[0] && distance(stem, field) <= maxTypos;
}

/** The names in a value; none if it is blank or of another type. */
const nonEmptyStringsIn = (value: unknown): string[] =>
  [value].flat().filter((one): one is string => typeof one === 'string' && one !== '');

export const quoteNames = (names: readonly string[]): string =>
  names
    .slice(0, MAX_FIELD_PROBLEMS)
    .map((name) => `“${name.slice(0, 60)}”`)
    .join(', ');

/** @param why for the assistant, and so in English */
export const invalidToolInputFailure = (why: string): Failure =>
  new Failure(text('The input of the tool is not valid'), { why });

interface InterpretedInput {
  readonly input: Readonly<Record<string, unknown>>;
  /** A note on how each unknown argument was treated. */
  readonly notes: readonly Text[];
}

/**
 * Takes an unknown argument for the omitted field that it stands for, and ignores the others.
 * @param fields those of the tool
 * @throws Failure if they give several values for a field that takes one
 */
export function interpretUnknownToolArguments(
  rawInput: Readonly<Record<string, unknown>>,
  fields: readonly string[],
): InterpretedInput {
  const input = { ...rawInput };
  const notes: Text[] = [];
  let unknownNames = Object.keys(rawInput).filter(
    (name) => !fields.includes(name) && name !== ENGINE_ARGUMENT,
  );
  for (const field of SCOPE_LIMITING_FIELDS.filter(
    (one) => fields.includes(one) && rawInput[one] === undefined,
  )) {
    const names = unknownNames.filter(
      (name) => isVariantSpellingOf(name, field) && nonEmptyStringsIn(rawInput[name]).length > 0,
    );
    const values = [...new Set(names.flatMap((name) => nonEmptyStringsIn(rawInput[name])))];
    if (values.length === 0) continue;
    const isList = field === 'from';
    if (!isList && values.length > 1)
      throw invalidToolInputFailure(
        `there is no field ${quoteNames(names)}; use “${field}”, which takes one value`,
      );
    input[field] = isList ? values : values[0];
    notes.push(text('The unknown argument {0} was read as {1}.', quoteNames(names), quoteNames([field])));
    unknownNames = unknownNames.filter((name) => !names.includes(name));
  }
  if (unknownNames.length > 0)
    notes.push(
      text(
        'These unknown arguments were ignored: {0}. This tool takes only {1}.',
        quoteNames(unknownNames),
        fields.join(', '),
      ),
    );
  return { input, notes };
}
