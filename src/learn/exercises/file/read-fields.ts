/** Follows the schema by hand: zod would report how a value differs from every kind of action, not from the one meant. */

import type * as z from 'zod/mini';
import { nameList, type Text, text } from '../../../core/model/text';
import { closestWord } from '../../../core/model/util/closest-word';
import { isRecord } from '../../../core/model/util/json';
import { type FieldProblem, MAX_PROBLEMS, suggest } from '../../../topologies/topology-file/topology-fields';

type Schema = z.core.$ZodType;
type Path = FieldProblem['path'];

const defOf = (schema: Schema) => (schema as z.core.$ZodTypes)._zod.def;

function fieldsOf(schema: Schema): string[] {
  const def = defOf(schema);
  return def.type === 'object' ? Object.keys(def.shape) : [];
}

/** The lowest and the highest value of a number, or length of a list. */
const limitsOf = (schema: Schema): number[] =>
  (defOf(schema).checks ?? []).flatMap((check) => {
    const { value, minimum, maximum } = check._zod.def as {
      value?: number;
      minimum?: number;
      maximum?: number;
    };
    return value ?? minimum ?? maximum ?? [];
  });

const nameAt = (path: Path): string => String(path.findLast((step) => typeof step === 'string'));

/** Rewrites what can have only one meaning, such as one item for a list, and adds what is wrong to `problems`. */
export function readFields(schema: Schema, given: unknown, path: Path, problems: FieldProblem[]): unknown {
  if (problems.length >= MAX_PROBLEMS) return undefined;
  const def = defOf(schema);
  const mustBe = (what: Text, meant?: string): void =>
    void problems.push({ path, what: suggest(text('“{0}” must be {1}.', nameAt(path), what), meant) });
  switch (def.type) {
    case 'optional':
      return readFields(def.innerType, given, path, problems);
    case 'union': {
      const option = optionFor(def.options, given, path, problems);
      return option && readFields(option, given, path, problems);
    }
    case 'object':
      return isRecord(given) ? readObject(def.shape, given, path, problems) : mustBe(text('an object'));
    case 'array': {
      const items = Array.isArray(given) ? given : [given];
      const [minimum = 0, maximum = 0] = limitsOf(schema);
      if (items.length < minimum || items.length > maximum)
        return mustBe(text('a list of {0} to {1} items', minimum, maximum));
      return items.map((item, index) => readFields(def.element, item, [...path, index], problems));
    }
    default: {
      // An answer in quotes may be the text of a choice.
      const value = nameAt(path) === 'answer' ? given : converted(schema, given);
      if ((schema as z.ZodMiniType).safeParse(value).success) return value;
      const meant = def.type === 'enum' ? closestWord(String(given), Object.keys(def.entries)) : undefined;
      return mustBe(expectation(schema, value), meant);
    }
  }
}

function readObject(shape: z.core.$ZodShape, given: object, path: Path, problems: FieldProblem[]): object {
  const known = Object.keys(shape);
  const read: Record<string, unknown> = {};
  const mistyped = new Set<string | undefined>();
  for (const [written, value] of Object.entries(given)) {
    // Any other null means that the field is left out.
    if (value === null && written === 'is')
      problems.push({
        path: [...path, written],
        what: text('For a missing key, write {0}.', '"is": "(nil)"'),
      });
    if (value === null || written === '$schema' || problems.length >= MAX_PROBLEMS) continue;
    const name = /^zh[-_]cn$/i.test(written) ? 'zh-cn' : written;
    const schema = known.includes(name) ? shape[name] : undefined;
    if (schema) read[name] = readFields(schema, value, [...path, written], problems);
    else {
      const meant = closestWord(name, known);
      mistyped.add(meant);
      const what = text('“{0}” is not supported here.', name.slice(0, 60));
      const advised = meant ? suggest(what, meant) : text('{0} The fields are {1}.', what, nameList(known));
      problems.push({ path: [...path, written], inName: true, what: advised });
    }
  }
  for (const [name, schema] of Object.entries(shape))
    if (defOf(schema).type !== 'optional' && !(name in read) && !mistyped.has(name))
      problems.push({ path, what: text('“{0}” is missing.', name) });
  return read;
}

function optionFor(
  options: readonly Schema[],
  given: unknown,
  path: Path,
  problems: FieldProblem[],
): Schema | undefined {
  const kinds = options.flatMap((option) => fieldsOf(option).slice(0, 1));
  if (kinds.length < 2) {
    const type = Array.isArray(given) ? 'array' : typeof given;
    return options.find((option) => defOf(option).type === type) ?? options[0];
  }
  const names = isRecord(given) ? Object.keys(given).filter((name) => given[name] !== null) : [];
  const [kind, second] = names.filter((name) => kinds.includes(name));
  if (kind && !second) return options[kinds.indexOf(kind)];
  const what = text(
    'Each item of “{0}” must be an object with exactly one of {1}.',
    nameAt(path),
    nameList(kinds),
  );
  const known = options.flatMap(fieldsOf);
  const wrong = second ?? names.find((name) => !known.includes(name) && closestWord(name, kinds));
  const meant = wrong && !second ? closestWord(wrong, kinds) : undefined;
  problems.push({
    path: wrong ? [...path, wrong] : path,
    ...(wrong && { inName: true }),
    what: suggest(what, meant),
  });
  return undefined;
}

function converted(schema: Schema, given: unknown): unknown {
  const def = defOf(schema);
  if (def.type === 'string' && typeof given === 'number') return String(given);
  if (typeof given !== 'string') return given;
  const word = given.trim().toLowerCase();
  if (def.type === 'number' && /^-?\d+$/.test(word)) return Number(word);
  if (def.type === 'boolean' && /^(true|false)$/.test(word)) return word === 'true';
  return def.type === 'enum' ? word : given;
}

function expectation(schema: Schema, value: unknown): Text {
  const def = defOf(schema);
  const [minimum = 0, maximum] = limitsOf(schema);
  switch (def.type) {
    case 'enum':
      return text('one of {0}', Object.keys(def.entries).join(', '));
    case 'boolean':
      return text('true or false');
    case 'number':
      if (!('format' in def)) return text('a number');
      return maximum ? text('a whole number from {0} to {1}', minimum, maximum) : text('a whole number');
    case 'record':
      return text('an object');
    default:
      return value === '' ? text('a string that is not empty') : text('a string');
  }
}
