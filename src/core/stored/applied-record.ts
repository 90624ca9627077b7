import type { AppliedRecord } from '../model/observed/applied-record';
import type { UnfinishedChange } from '../model/observed/unfinished-change';
import { each, isBoolean, isString, listOf, matching, objectWith, optional } from '../model/util/guards';
import { isRecord, parseJson } from '../model/util/json';
import { imageProblem } from '../model/validate-spec';
import { isShape, readSpec } from './spec';

/** Anyone can write labels, so an invalid one yields undefined, never an error. */
export function readAppliedRecord(json: string): AppliedRecord | undefined {
  const value = parseJson(json);
  if (!isRecord(value) || !isRecord(value.spec) || !isShape(value.spec.shape)) return undefined;
  const spec = readSpec(JSON.stringify(value.spec), value.spec.shape);
  const { nodes, unfinished } = value;
  if (!spec || !areWords(nodes)) return undefined;
  return unfinished === undefined || isUnfinished(unfinished) ? { spec, nodes, unfinished } : undefined;
}

const areWords = (value: unknown): value is string[] => listOf(matching(/^[\w.-]+$/))(value);

const isUnfinished = objectWith<UnfinishedChange>({
  ...each(areWords, 'fields', 'directives', 'leaving'),
  ...each(isBoolean, 'restarting', 'rebalance'),
  creator: optional(isString),
  request: optional(objectWith({ fields: isRecord })),
  image: optional((image) => isString(image) && !imageProblem(image)),
});
