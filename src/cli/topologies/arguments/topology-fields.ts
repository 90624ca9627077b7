import { randomBytes } from 'node:crypto';
import { SWARM } from '../../../core/docker/connection/endpoint';
import type { Spec } from '../../../core/model/spec';
import {
  normalizeFields,
  specFromFields,
  type TopologyFields,
} from '../../../topologies/topology-file/topology-fields';

/** The clients of a cluster run on this machine, or in containers if its nodes may be on several machines. */
export const usualClients = (shape: unknown, engine = ''): TopologyFields =>
  shape === 'cluster' && !engine.startsWith(SWARM) ? { clients: 'host' } : {};

/**
 * Reads fields into a spec, with {@link usualClients} unless they say otherwise.
 * @param engine as asked for
 * @throws Failure that says which field is wrong and why
 */
export function specOf(fields: TopologyFields, defaultName: string, engine = ''): Spec {
  const { shape = 'replication', ...others } = normalizeFields(fields);
  return specFromFields({ ...usualClients(shape, engine), ...others, shape }, defaultName);
}

/** A name for a topology that nobody has to know. */
export const randomName = (prefix: string): string => `${prefix}-${randomBytes(4).toString('hex')}`;

export const isRandomName = (name: string): boolean => /^(?:run|reuse|test)-[\da-f]{8}$/.test(name);
