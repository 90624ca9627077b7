/** Follows the schema by hand: zod would report how a value differs from every kind of action, not from the one meant. */

import type * as z from 'zod/mini';
import { nameList, type Text, text } from '../../../core/model/text';
import { closestWord } from '../../../core/model/util/closest-word';
import { isRecord } from '../../../core/model/util/json';
import {
  type FieldProblem,
  MAX_FIELD_PROBLEMS,
  withDidYouMean,
} from '../../../topologies/topology-file/topology-fields';

type Schema = z.core.$ZodType;
type FieldPath = FieldProblem['path'];

const zodDefOf = (schema: Schema) => (schema as z.core.$ZodTypes)._zod.def;

function fieldNamesOf(schema: Schema): string[] {
  const def = zodDefOf(schema);
  return def.type === 'object' ? Object.keys(def.shape) : [];
}

/** The lowest and the highest value of a number, or length of a list. */
const limitsOf = (schema: Schema): number[] =>
  (zodDefOf(schema).checks ?? []).flatMap((check) => {
    const { value, minimum, maximum } = check._zod.def as {
      value?: number;
      minimum?: number;
      maximum?: number;
    };
    return value ?? minimum ?? maximum ?? [];
  });

const fieldNameAt = (path: FieldPath): string => String(path.findLast((step) => typeof step === 'string'));

/**
 * Normalizes input that can have only one meaning, such as one item for a list, and adds what is wrong to `problems`.
 */
export function readFieldsBySchema(
  schema: Schema,
  input: unknown,
  path: FieldPath,
  problems: FieldProblem[],
): unknown {
  if (problems.length >= MAX_FIELD_PROBLEMS) return undefined;
  const def = zodDefOf(schema);
  const addTypeProblem = (expected: Text, suggestion?: string): void =>
    void problems.push({
      path,
      message: withDidYouMean(text('“{0}” must be {1}.', fieldNameAt(path), expected), suggestion),
    });
  switch (def.type) {
    case 'optional':
      return readFieldsBySchema(def.innerType, input, path, problems);
    case 'union': {
      const option = chooseUnionOption(def.options, input, path, problems);
      return option && readFieldsBySchema(option, input, path, problems);
    }
    case 'object':
      return isRecord(input)
        ? readObject(def.shape, input, path, problems)
        : addTypeProblem(text('an object'));
    case 'array': {
      const items = Array.isArray(input) ? input : [input];
      const [minimum = 0, maximum = 0] = limitsOf(schema);
      if (items.length < minimum || items.length > maximum)
        return addTypeProblem(text('a list of {0} to {1} items', minimum, maximum));
      return items.map((item, index) => readFieldsBySchema(def.element, item, [...path, index], problems));
    }
    default: {
      // An answer in quotes may be the text of a choice.
      const value = fieldNameAt(path) === 'answer' ? input : coerceToSchemaType(schema, input);
      if ((schema as z.ZodMiniType).safeParse(value).success) return value;
      const suggestion =
        def.type === 'enum' ? closestWord(String(input), Object.keys(def.entries)) : undefined;
      return addTypeProblem(describeExpectedType(schema, value), suggestion);
    }
  }
}

function readObject(
  shape: z.core.$ZodShape,
  input: object,
  path: FieldPath,
  problems: FieldProblem[],
): object {
  const knownFields = Object.keys(shape);
  const fields: Record<string, unknown> = {};
  const mistypedFields = new Set<string | undefined>();
  for (const [writtenName, value] of Object.entries(input)) {
    // Any other null means that the field is left out.
    if (value === null && writtenName === 'is')
      problems.push({
        path: [...path, writtenName],
        message: text('For a missing key, write {0}.', '"is": "(nil)"'),
      });
    if (value === null || writtenName === '$schema' || problems.length >= MAX_FIELD_PROBLEMS) continue;
    const name = /^zh[-_]cn$/i.test(writtenName) ? 'zh-cn' : writtenName;
    const schema = knownFields.includes(name) ? shape[name] : undefined;
    if (schema) fields[name] = readFieldsBySchema(schema, value, [...path, writtenName], problems);
    else {
      const suggestion = closestWord(name, knownFields);
      mistypedFields.add(suggestion);
      const message = text('“{0}” is not supported here.', name.slice(0, 60));
      const messageWithHint = suggestion
        ? withDidYouMean(message, suggestion)
        : text('{0} The fields are {1}.', message, nameList(knownFields));
      problems.push({ path: [...path, writtenName], isInFieldName: true, message: messageWithHint });
    }
  }
  for (const [name, schema] of Object.entries(shape))
    if (zodDefOf(schema).type !== 'optional' && !(name in fields) && !mistypedFields.has(name))
      problems.push({ path, message: text('“{0}” is missing.', name) });
  return fields;
}

function chooseUnionOption(
  options: readonly Schema[],
  input: unknown,
  path: FieldPath,
  problems: FieldProblem[],
): Schema | undefined {
  const discriminatorFields = options.flatMap((option) => fieldNamesOf(option).slice(0, 1));
  if (discriminatorFields.length < 2) {
    const type = Array.isArray(input) ? 'array' : typeof input;
    return options.find((option) => zodDefOf(option).type === type) ?? options[0];
  }
  const names = isRecord(input) ? Object.keys(input).filter((name) => input[name] !== null) : [];
  const [kind, secondKind] = names.filter((name) => discriminatorFields.includes(name));
  if (kind && !secondKind) return options[discriminatorFields.indexOf(kind)];
  const message = text(
    'Each item of “{0}” must be an object with exactly one of {1}.',
    fieldNameAt(path),
    nameList(discriminatorFields),
  );
  const knownFields = options.flatMap(fieldNamesOf);
  const wrongField =
    secondKind ?? names.find((name) => !knownFields.includes(name) && closestWord(name, discriminatorFields));
  const suggestion = wrongField && !secondKind ? closestWord(wrongField, discriminatorFields) : undefined;
  problems.push({
    path: wrongField ? [...path, wrongField] : path,
    ...(wrongField && { isInFieldName: true }),
    message: withDidYouMean(message, suggestion),
  });
  return undefined;
}

function coerceToSchemaType(schema: Schema, input: unknown): unknown {
  const def = zodDefOf(schema);
  if (def.type === 'string' && typeof input === 'number') return String(input);
  if (typeof input !== 'string') return input;
  const normalized = input.trim().toLowerCase();
  if (def.type === 'number' && /^-?\d+$/.test(normalized)) return Number(normalized);
  if (def.type === 'boolean' && /^(true|false)$/.test(normalized)) return normalized === 'true';
  return def.type === 'enum' ? normalized : input;
}

function describeExpectedType(schema: Schema, value: unknown): Text {
  const def = zodDefOf(schema);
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
