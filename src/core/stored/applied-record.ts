import type { AppliedSpecRecord } from '../model/observed/applied-record';
import type { UnfinishedChange } from '../model/observed/unfinished-change';
import {
  guardForFields,
  isBoolean,
  isString,
  listOf,
  objectWith,
  optional,
  stringMatching,
} from '../model/util/guards';
import { isRecord, parseJson } from '../model/util/json';
import { imageProblem } from '../model/validate-spec';
import { isShape, parseStoredSpec } from './spec';

/** Anyone can write labels, so an invalid one yields undefined, never an error. */
export function parseAppliedSpecRecord(json: string): AppliedSpecRecord | undefined {
  const value = parseJson(json);
  if (!isRecord(value) || !isRecord(value.spec) || !isShape(value.spec.shape)) return undefined;
  const spec = parseStoredSpec(JSON.stringify(value.spec), value.spec.shape);
  const { nodes, unfinished } = value;
  if (!spec || !areIdentifiers(nodes)) return undefined;
  return unfinished === undefined || isUnfinishedChange(unfinished) ? { spec, nodes, unfinished } : undefined;
}

const areIdentifiers = (value: unknown): value is string[] => listOf(stringMatching(/^[\w.-]+$/))(value);

const isUnfinishedChange = objectWith<UnfinishedChange>({
  ...guardForFields(areIdentifiers, 'fields', 'directives', 'leaving'),
  ...guardForFields(isBoolean, 'restarting', 'rebalance'),
  creator: optional(isString),
  request: optional(objectWith({ fields: isRecord })),
  image: optional((image) => isString(image) && !imageProblem(image)),
});
