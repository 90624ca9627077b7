import type { Application } from '../../core/application';
import { errorMessage, Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, render, type Text, type Translate, text } from '../../core/model/text';
import { queryTopology } from '../find-topologies';
import type { TopologyFields } from '../topology-file/topology-fields';
import { readSpecDifferences } from './apply';
import { type ApplySpecResult, describeDifference, type SpecDifference } from './apply-plan';
import type { ApplyRequest } from './wanted-spec';

// Helpers that the editor, the command line, the library, the API and the tools share when they apply changes.

/** Fields that only matter when a topology is created. */
export const CREATION_ONLY_FIELDS: readonly string[] = ['name', 'firstPort', 'firstSentinelPort', 'seed'];

export const applyRequestForFile = (fields: TopologyFields): ApplyRequest => ({ fields, omitted: 'default' });

/**
 * A request to change some fields and keep the others.
 * @param options `forCopy` allows ports, which a new topology can have
 * @throws Failure for a field that would have no effect
 */
export function applyRequestForFields(fields: TopologyFields, { forCopy = false } = {}): ApplyRequest {
  const creationOnlyFields = CREATION_ONLY_FIELDS.filter((field) => !(forCopy && field.endsWith('Port')));
  // Callers without types may pass anything, which the planner reports.
  const refusedField = creationOnlyFields.find((field) => fields?.[field] !== undefined);
  if (refusedField) throw new Failure(text('“{0}” can only be set when a topology is created', refusedField));
  return { fields, omitted: 'keep' };
}

/**
 * Says how a topology that was brought up differs from its file; undefined if it does not. The topology is ready either
 * way, so a comparison that fails is reported in the same way.
 */
export async function describeFileDifferences(
  app: Application,
  id: string,
  fields: TopologyFields,
): Promise<Text | undefined> {
  const topology = await queryTopology(app, id);
  try {
    const differences = await readSpecDifferences(app, topology, applyRequestForFile(fields));
    const list = joinTexts(differences.map(describeDifference), '; ');
    return list && text('{0} differs from its topology file ({1}).', topology.name, list);
  } catch (error) {
    return text(
      '{0} could not be compared with its topology file ({1}).',
      topology.name,
      errorMessage(error),
    );
  }
}

/** Warns that a topology may only share its name with the one that a file means. */
export const createdFromOtherFileWarning = (
  { name, topologyFileId: file }: TopologySnapshot,
  fileId: string,
): Text | undefined =>
  file === undefined || file === fileId
    ? undefined
    : text('{0} was created from another topology file, or this file has been moved since then.', name);

export interface ApplyResultJson {
  readonly changed: boolean;
  readonly differences: readonly Omit<SpecDifference, 'canChangeInPlace'>[];
  readonly summary: string;
  readonly notes: readonly string[];
  readonly backup: string | undefined;
}

/** Converts a result to the plain data that other programs get. */
export const toApplyResultJson = (result: ApplySpecResult, translate?: Translate): ApplyResultJson => ({
  changed: result.hasChanged,
  differences: toDifferencesJson(result.differences),
  summary: render(result.summary, translate),
  notes: result.remarks.map((remark) => render(remark, translate)),
  backup: result.backupName,
});

export const toDifferencesJson = (differences: readonly SpecDifference[]): ApplyResultJson['differences'] =>
  differences.map(({ field, from, to }) => ({ field, from, to }));
