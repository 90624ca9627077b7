import type { Application } from '../../core/application';
import { errorMessage, Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, render, type Text, type Translate, text } from '../../core/model/text';
import { queryTopology } from '../find-topologies';
import type { TopologyFields } from '../topology-file/topology-fields';
import { readDifferences } from './apply';
import { type Applied, type Difference, describeDifference } from './apply-plan';
import type { ApplyRequest } from './wanted-spec';

// What the editor, the command line, the library, the API and the tools share when they apply changes.

/** Fields that only matter when a topology is created. */
export const CREATION_FIELDS: readonly string[] = ['name', 'firstPort', 'firstSentinelPort', 'seed'];

export const fileRequest = (fields: TopologyFields): ApplyRequest => ({ fields, omitted: 'default' });

/**
 * A request to change some fields and keep the others.
 * @param options `forCopy` allows ports, which a new topology can have
 * @throws Failure for a field that would have no effect
 */
export function changeRequest(fields: TopologyFields, { forCopy = false } = {}): ApplyRequest {
  const refused = CREATION_FIELDS.filter((field) => !(forCopy && field.endsWith('Port')));
  // Callers without types may pass anything, which the planner reports.
  const fixed = refused.find((field) => fields?.[field] !== undefined);
  if (fixed) throw new Failure(text('“{0}” can only be set when a topology is created', fixed));
  return { fields, omitted: 'keep' };
}

/**
 * Says how a topology that was brought up differs from its file; undefined if it does not. The topology is ready either
 * way, so a comparison that fails is reported in the same way.
 */
export async function differsFromFile(
  app: Application,
  id: string,
  fields: TopologyFields,
): Promise<Text | undefined> {
  const topology = await queryTopology(app, id);
  try {
    const differences = await readDifferences(app, topology, fileRequest(fields));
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

/** Warns that a topology may only share its name with the one that a file means. @param mark identifies the file */
export const fromOtherFile = ({ name, file }: TopologySnapshot, mark: string): Text | undefined =>
  file === undefined || file === mark
    ? undefined
    : text('{0} was created from another topology file, or this file has been moved since then.', name);

export interface PlainApplied {
  readonly changed: boolean;
  readonly differences: readonly Omit<Difference, 'inPlace'>[];
  readonly summary: string;
  readonly notes: readonly string[];
  readonly backup: string | undefined;
}

/** What other programs get. */
export const plainApplied = (applied: Applied, translate?: Translate): PlainApplied => ({
  changed: applied.changed,
  differences: plainDifferences(applied.differences),
  summary: render(applied.summary, translate),
  notes: applied.remarks.map((remark) => render(remark, translate)),
  backup: applied.backup,
});

export const plainDifferences = (differences: readonly Difference[]): PlainApplied['differences'] =>
  differences.map(({ field, from, to }) => ({ field, from, to }));
