import type * as z from 'zod/mini';
import { Failure } from '../../core/model/failure';
import { DEFAULT_IMAGE } from '../../core/model/images/official-images';
import { isSecretName, maskArgument } from '../../core/model/mask';
import { majorityOf } from '../../core/model/sizes';
import { defaultSpec, type Spec, type TopologyShape } from '../../core/model/spec';
import { joinTexts, type Text, text } from '../../core/model/text';
import { closestWord } from '../../core/model/util/closest-word';
import { extraConfigProblem, specProblems } from '../../core/model/validate-spec';
import { toTopologyName } from './topology-file-name';
import { SHAPE_NAMES, SHAPE_SCHEMAS, topologySchema } from './topology-schema';

/** The fields of a topology as a user wrote them. Omitted ones have the wizard's defaults. */
export type TopologyFields = Readonly<Record<string, unknown>>;

export interface FieldProblem {
  /** The field names and list indexes that lead to the wrong field. */
  readonly path: readonly (string | number)[];
  /** Whether the name of the field is wrong, rather than its value. */
  readonly isInFieldName?: true;
  readonly message: Text;
}

export type FieldCheckResult =
  { readonly spec: Spec; readonly fields: TopologyFields } | { readonly problems: readonly FieldProblem[] };

const FIELD_TYPES = new Map(
  Object.entries(topologySchema.shape).map(([name, schema]) => [
    name,
    schema.type === 'optional' ? schema.def.innerType : schema,
  ]),
);

/**
 * Makes a spec from the input of a flag, a tool or a library.
 * @throws Failure that says which fields are wrong and why
 */
export function specFromFields(fields: object, defaultName: string): Spec {
  const checked = checkTopologyFields(fields, defaultName);
  if ('spec' in checked) return checked.spec;
  throw invalidTopologyFailure(
    defaultName,
    checked.problems.map(({ message: what }) => what),
  );
}

/** Limits the report, because an unrelated JSON file has as many problems as fields. */
export const MAX_FIELD_PROBLEMS = 5;

export const invalidTopologyFailure = (source: string, problems: readonly Text[]): Failure =>
  new Failure(text('{0} does not describe a valid topology', source), {
    next: joinTexts(problems.slice(0, MAX_FIELD_PROBLEMS), ' ') ?? text(''),
  });

/** @returns the spec and the given fields in their standard form, or everything that is wrong with them */
export function checkTopologyFields(input: object, defaultName: string): FieldCheckResult {
  const fields = normalizeTopologyFields(input);
  const shape = SHAPE_NAMES.find((one) => one === fields.shape);
  const { error } = (shape ? SHAPE_SCHEMAS[shape] : topologySchema).safeParse(fields);
  if (!shape || error)
    return { problems: (error?.issues ?? []).flatMap((issue) => describeIssue(issue, fields, shape)) };

  if (shape === 'cluster' && 'replicas' in fields) {
    if ((fields.replicasPerMaster ?? fields.replicas) !== fields.replicas) {
      const what = text('In a cluster, “replicas” is the same as “replicasPerMaster”. Keep one of them.');
      return { problems: [{ path: ['replicas'], isInFieldName: true, message: what }] };
    }
    fields.replicasPerMaster = fields.replicas;
    delete fields.replicas;
  }
  if (fields.tls === false) delete fields.tls;
  // A spec ends up in labels, where everyone who uses the engine would see the paths.
  const { seed = [], ...specFields } = fields;
  const defaultQuorum = typeof fields.sentinels === 'number' && { quorum: majorityOf(fields.sentinels) };
  const spec = { ...defaultSpec(shape, defaultName, DEFAULT_IMAGE), ...defaultQuorum, ...specFields } as Spec;
  const problems = [...findSpecRuleProblems(spec), ...findSeedProblems(seed as string[])];
  return problems.length > 0 ? { problems } : { spec, fields };
}

/** Rewrites what can have only one meaning, such as `"2"` and `"Cluster"`, and leaves the rest for the schema to judge. */
export function normalizeTopologyFields(input: object): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(input)
      .filter(([name, value]) => name !== '$schema' && value !== undefined && value !== null)
      .map(([name, value]) => [name, normalizeValue(name, value)]),
  );
}

function normalizeValue(name: string, value: unknown): unknown {
  if (typeof value === 'string') return parseStringValue(name, value);
  return Array.isArray(value) ? truncateAtMaxProblems(value) : value;
}

/**
 * Cuts a list off after as many wrong items as are reported. All our lists are of strings, and the schema overflows the
 * stack if it finds a hundred thousand problems.
 */
export function truncateAtMaxProblems(list: readonly unknown[]): readonly unknown[] {
  let wrongCount = 0;
  const lastIndex = list.findIndex((item) => typeof item !== 'string' && ++wrongCount === MAX_FIELD_PROBLEMS);
  return lastIndex < 0 ? list : list.slice(0, lastIndex + 1);
}

function parseStringValue(name: string, value: string): unknown {
  const type = FIELD_TYPES.get(name);
  const lowerCased = value.trim().toLowerCase();
  switch (type?.type) {
    case 'number':
      return /^-?\d+$/.test(lowerCased) ? Number(lowerCased) : value;
    case 'boolean':
      return lowerCased === 'true' || lowerCased === 'false' ? lowerCased === 'true' : value;
    case 'enum':
      return type.options.find((option) => option.toLowerCase() === lowerCased) ?? value;
    case 'array':
      if (name === 'seed') return lowerCased === '' ? [] : [value.trim()];
      return value.split(/\r?\n/).filter((line) => line.trim() !== '');
    case 'string':
      return value.trim();
    default:
      return value;
  }
}

export const withDidYouMean = (what: Text, suggestion: string | undefined): Text =>
  suggestion === undefined ? what : text('{0} Did you mean “{1}”?', what, suggestion);

/** Never quotes a value: it may be a password in the wrong field. */
function describeIssue(
  issue: z.core.$ZodIssue,
  fields: TopologyFields,
  shape: TopologyShape | undefined,
): FieldProblem[] {
  if (issue.code === 'unrecognized_keys')
    return issue.keys
      .slice(0, MAX_FIELD_PROBLEMS)
      .map((name) => ({ path: [name], isInFieldName: true, message: describeUnknownField(name, shape) }));
  const path = issue.path.filter((step) => typeof step !== 'symbol');
  const name = String(path[0]);
  const what = text('“{0}” must be {1}.', name, describeExpectedValue(issue, name));
  const value = fields[name];
  const isMisspelledOption = issue.code === 'invalid_value' && typeof value === 'string';
  return [
    {
      path,
      message: isMisspelledOption ? withDidYouMean(what, closestWord(value, issue.values.map(String))) : what,
    },
  ];
}

function describeExpectedValue(issue: z.core.$ZodIssue, name: string): Text {
  if (issue.code === 'invalid_value') return text('one of {0}', issue.values.join(', '));
  if (issue.code === 'too_small') return text('a whole number from {0} up', Number(issue.minimum));
  if (issue.code === 'too_big') return text('a whole number up to {0}', Number(issue.maximum));
  if (name === 'seed') return text('a path or a list of paths');
  const type = FIELD_TYPES.get(name)?.type;
  if (type === 'number') return text('a whole number');
  if (type === 'boolean') return text('true or false');
  return type === 'array' ? text('a list of strings') : text('a string');
}

/** Maps the field names of other tools to ours. */
const FIELD_NAME_SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['mode', 'shape'],
  ['type', 'shape'],
  ['version', 'image'],
  ['slaves', 'replicas'],
  ['shards', 'masters'],
  ['ssl', 'tls'],
  ['data', 'seed'],
  ['dump', 'seed'],
  ['rdb', 'seed'],
]);

function describeUnknownField(name: string, shape: TopologyShape | undefined): Text {
  if (shape && FIELD_TYPES.has(name))
    return text('“{0}” is not supported when “shape” is “{1}”.', name, shape);
  if (isSecretName(name))
    return text(
      '“{0}” is not supported: it would be stored in plain text. Set “auth” to “password”, and provide the password when you create the topology.',
      name.slice(0, 60),
    );
  const supportedNames = Object.keys((shape ? SHAPE_SCHEMAS[shape] : topologySchema).shape);
  const suggestion = closestWord(FIELD_NAME_SYNONYMS.get(name) ?? name, supportedNames);
  return withDidYouMean(text('“{0}” is not supported.', name.slice(0, 60)), suggestion);
}

function findSeedProblems(paths: readonly string[]): FieldProblem[] {
  // In JSON, the single backslash of "test\fixtures" is valid, and makes a control character of the next letter.
  const what = text(
    '“seed” must be a path on this machine, with forward slashes, such as {0}.',
    'data/dump.rdb',
  );
  return paths.flatMap((path, index) =>
    /^\s*$|\p{Cc}|^\w{2,}:\/\//u.test(path) ? [{ path: ['seed', index], message: what }] : [],
  );
}

function findSpecRuleProblems(spec: Spec): FieldProblem[] {
  const badLineIndexes = spec.extraConfig.flatMap((line, index) => (extraConfigProblem(line) ? [index] : []));
  return specProblems(spec, [])
    .filter(({ severity }) => severity === 'error')
    .slice(0, MAX_FIELD_PROBLEMS)
    .map(({ field, message: what }) => ({
      path: [field, ...(field === 'extraConfig' ? badLineIndexes.splice(0, 1) : [])],
      message: withDidYouMean(
        text('“{0}”: {1}', field, what),
        // A name made from an address would show its password.
        field === 'name' && spec.name && maskArgument(spec.name) === spec.name
          ? toTopologyName(spec.name)
          : undefined,
      ),
    }));
}
