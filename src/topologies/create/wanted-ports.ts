/**
 * Decides how the ports that a user names are treated. The rules are the same for flags, `--set`, files and the
 * library.
 */

import { randomInt } from 'node:crypto';
import type { Application } from '../../core/application';
import { Failure } from '../../core/model/failure';
import { PORT_FIELDS, type PortField, portRangeOf, type Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { MAX_NODES } from '../../core/model/validate-spec';
import type { TopologyFields } from '../topology-file/topology-fields';
import { describePortRangeOwner, withFreePorts } from './create';
import { formatPortRange } from './spec-summary';

/** For a field that is absent, any free ports will do. */
export type PortRequirements = Partial<Readonly<Record<PortField, 'required' | 'preferred'>>>;

/**
 * A program may have a named port built in, and would talk to whatever has taken it. The ports of a file are only
 * preferred, because parallel jobs share the file.
 */
export const portRequirementsOf = (
  namedFields: TopologyFields,
  fileFields: TopologyFields = {},
): PortRequirements =>
  Object.fromEntries(
    PORT_FIELDS.filter((field) => (namedFields[field] ?? fileFields[field]) !== undefined).map((field) => [
      field,
      namedFields[field] === undefined ? 'preferred' : 'required',
    ]),
  );

export const isPortRequested = (spec: Spec, requirements: PortRequirements, port: number): boolean =>
  PORT_FIELDS.some((field) => {
    const { first, count } = portRangeOf(spec, field);
    return requirements[field] && port >= first && port < first + count;
  });

/** The named fields for which a topology has other ports. */
export const reassignedPortFields = (
  requestedSpec: Spec,
  requirements: PortRequirements,
  actualSpec: Spec,
): PortField[] =>
  PORT_FIELDS.filter(
    (field) =>
      requirements[field] && portRangeOf(requestedSpec, field).first !== portRangeOf(actualSpec, field).first,
  );

/** Tells which ports a topology has in place of the preferred ones. */
export const reassignedPortRemarks = (
  requestedSpec: Spec,
  requirements: PortRequirements,
  actualSpec: Spec,
): Text[] =>
  reassignedPortFields(requestedSpec, requirements, actualSpec).map((field) => {
    const requestedRange = portRangeOf(requestedSpec, field);
    return text(
      'The ports in the file ({0}) are not all free, so {1} has {2} instead. A program that has them built in would reach another server.',
      formatPortRange(requestedRange),
      actualSpec.name,
      formatPortRange({ ...requestedRange, first: portRangeOf(actualSpec, field).first }),
    );
  });

/** @throws Failure if one of the required ports is in use */
export async function assertRequiredPortsFree(
  app: Pick<Application, 'monitor'>,
  spec: Spec,
  requirements: PortRequirements,
): Promise<void> {
  if (Object.values(requirements).includes('required'))
    await assertRequiredPortsKept(app, spec, requirements, await withFreePorts(app, spec));
}

async function assertRequiredPortsKept(
  app: Pick<Application, 'monitor'>,
  spec: Spec,
  requirements: PortRequirements,
  specWithFreePorts: Spec,
): Promise<void> {
  const field = reassignedPortFields(spec, requirements, specWithFreePorts).find(
    (one) => requirements[one] === 'required',
  );
  if (!field) return;
  const { first, count } = portRangeOf(spec, field);
  const nextFreeHint = text(
    'The next free port range begins at {0}.',
    String(portRangeOf(specWithFreePorts, field).first),
  );
  const portOwner = await describePortRangeOwner(app, first, count);
  throw new Failure(text('The required ports, starting at port {0}, are not all free', String(first)), {
    next: portOwner ? text('{0} {1}', portOwner, nextFreeHint) : nextFreeHint,
    remedies: ['choosePorts'],
  });
}

/** The requirements that remain if preferred ports are given up. */
export const withoutPreferredPorts = (
  requirements: PortRequirements,
  fields: readonly string[] = PORT_FIELDS,
): PortRequirements =>
  Object.fromEntries(
    Object.entries(requirements).filter(([field, need]) => need === 'required' || !fields.includes(field)),
  );

/**
 * The spec of a run, with the named ports where they are free, and otherwise with random ones, so that parallel runs do
 * not get in each other's way.
 * @param excludedFirstPorts first ports that are not chosen at random
 * @throws Failure if one of the required ports is in use
 */
export async function withPortsForRun(
  app: Pick<Application, 'monitor'>,
  spec: Spec,
  requirements: PortRequirements,
  excludedFirstPorts: readonly number[],
): Promise<Spec> {
  const specWithFreePorts = await withFreePorts(app, withRandomPorts(spec, requirements, excludedFirstPorts));
  const remainingRequirements = withoutPreferredPorts(
    requirements,
    reassignedPortFields(spec, requirements, specWithFreePorts),
  );
  if (Object.keys(remainingRequirements).length < Object.keys(requirements).length)
    return withPortsForRun(app, spec, remainingRequirements, excludedFirstPorts);
  await assertRequiredPortsKept(app, spec, requirements, specWithFreePorts);
  return specWithFreePorts;
}

/** More than most topologies need, so that two that start at different multiples do not overlap. */
const PORT_STEP = 16;

/**
 * Data nodes, cluster buses (10,000 higher) and sentinels have ranges of their own, all below the ephemeral ports of
 * Linux, which begin at 32,768.
 */
export const randomDataPort = (): number => 10_000 + PORT_STEP * randomInt(600);

/** If the first port is named, the sentinels keep their usual ports, or get the next free ones. */
function withRandomPorts(
  spec: Spec,
  requirements: PortRequirements,
  excludedFirstPorts: readonly number[],
): Spec {
  if (requirements.firstPort) return spec;
  const firstPort = randomDataPort();
  if (excludedFirstPorts.includes(firstPort)) return withRandomPorts(spec, requirements, excludedFirstPorts);
  if (spec.shape !== 'sentinel') return { ...spec, firstPort };
  if (!requirements.firstSentinelPort)
    return { ...spec, firstPort, firstSentinelPort: 30_000 + PORT_STEP * randomInt(160) };
  const mayOverlap = Math.abs(firstPort - spec.firstSentinelPort) < MAX_NODES;
  return mayOverlap ? withRandomPorts(spec, requirements, excludedFirstPorts) : { ...spec, firstPort };
}
