import { Failure } from '../../core/model/failure';
import type { ApplyRequest } from '../../core/model/observed/unfinished-change';
import { majorityOf } from '../../core/model/sizes';
import { PORT_FIELDS, type Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { legacyFileDefaults } from '../../core/stored/topology-file';
import {
  normalizeTopologyFields,
  specFromFields,
  type TopologyFields,
} from '../topology-file/topology-fields';
import type { ParsedTopologyFile } from '../topology-file/topology-file';
import {
  SHAPE_NAMES,
  SHAPE_SCHEMAS,
  TOPOLOGY_SIZE_FIELDS,
  topologySchema,
} from '../topology-file/topology-schema';

export type { ApplyRequest };

/** A request, resolved against a topology. */
export interface ApplyGoal {
  readonly currentSpec: Spec;
  readonly wantedSpec: Spec;
  /** Whether the request is about a field. Others stay as they are, even if the nodes disagree about them. */
  readonly coversField: (field: string) => boolean;
}

/**
 * Fields that stay as they are even if a file omits them. The default image changes with our releases, and the others may
 * have been decided at creation: by a password that was given, or by what the engine can reach.
 */
const FIELDS_DECIDED_AT_CREATION = ['image', 'auth', 'clients'];

/** Ports that were taken have been replaced by others, the name only selects, and a seed is loaded only once. */
export const UNCOMPARED_FIELDS = ['name', ...PORT_FIELDS, 'seeded'];

/** The spec that a request asks for. @throws Failure that says which fields are wrong and why */
export function specForApplyRequest(current: Spec, { fields, omitted }: ApplyRequest): Spec {
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields))
    throw new Failure(text('The changes must be an object, such as {0}.', '{ "replicas": 3 }'));
  const requested = normalizeTopologyFields(fields);
  const shape = SHAPE_NAMES.find((one) => one === requested.shape) ?? current.shape;
  const pickCurrentFields = (isKept: (field: string) => boolean): Record<string, unknown> =>
    Object.fromEntries(
      Object.entries(current).filter(([field]) => field in SHAPE_SCHEMAS[shape].shape && isKept(field)),
    );
  const keptFields = pickCurrentFields(
    (field) => FIELDS_DECIDED_AT_CREATION.includes(field) || (omitted === 'keep' && fields[field] !== null),
  );
  if (shape === 'cluster' && ('replicas' in requested || 'replicasPerMaster' in requested)) {
    delete keptFields.replicas;
    delete keptFields.replicasPerMaster;
  }
  if ((requested.auth ?? keptFields.auth) !== 'users') delete keptFields.appRights;
  if (omitted === 'keep' && shape === 'sentinel' && typeof requested.sentinels === 'number')
    keptFields.quorum = quorumFor(current, requested.sentinels);
  if (omitted === 'default' && shape === 'sentinel')
    Object.assign(keptFields, legacyFileDefaults(current, requested));
  const uncomparedFields = pickCurrentFields((field) => UNCOMPARED_FIELDS.includes(field));
  const { seed: _loaded, ...changes } = requested;
  // A misspelled field has to be refused even if its value is null.
  const unknownFields = Object.keys(fields).filter(
    (field) => fields[field] === null && !(field in topologySchema.shape),
  );
  for (const field of unknownFields) changes[field] = '';
  const wanted = specFromFields({ shape, ...keptFields, ...changes, ...uncomparedFields }, current.name);
  return { ...wanted, ...(current.seeded && { seeded: true }) };
}

/** Like {@link specForApplyRequest}, for a new topology, which can have the ports that are asked for. */
export function specOfClone(current: Spec, request: ApplyRequest): Spec {
  const wanted = specForApplyRequest(current, request);
  const ports = PORT_FIELDS.filter((field) => field in wanted && typeof request.fields[field] === 'number');
  return { ...wanted, ...Object.fromEntries(ports.map((field) => [field, request.fields[field]])) };
}

/** The fields of a file as options change them. Its quorum follows another number of sentinels. */
export function withChangedFields(
  { spec, fields }: ParsedTopologyFile,
  changes: TopologyFields,
): TopologyFields {
  const { sentinels } = changes;
  const quorum = 'quorum' in fields &&
    typeof sentinels === 'number' && { quorum: quorumFor(spec, sentinels) };
  return { ...fields, ...quorum, ...changes };
}

/** A quorum that was a majority stays one. Any other stays the same, up to the number of sentinels. */
function quorumFor(current: Spec, sentinels: number): number {
  const isCustom = current.shape === 'sentinel' && current.quorum !== majorityOf(current.sentinels);
  return Math.max(1, isCustom ? Math.min(current.quorum, sentinels) : majorityOf(sentinels));
}

const LAYOUT_FIELDS = [...TOPOLOGY_SIZE_FIELDS, ...UNCOMPARED_FIELDS];

/** A spec on the way to the wanted one: its own shape, sizes and ports, but the wanted settings. */
export function withSettingsOf(wanted: Spec, spec: Spec): Spec {
  const settings = Object.entries(wanted).filter(([field]) => field in SHAPE_SCHEMAS[spec.shape].shape);
  const layout = Object.entries(spec).filter(([field]) => LAYOUT_FIELDS.includes(field));
  return Object.fromEntries([...settings, ...layout]) as Spec;
}
