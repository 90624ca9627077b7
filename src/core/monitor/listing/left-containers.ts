import { type ContainerRow, isReplacementFor, nameBefore } from '../../docker/containers/container-row';
import { isBelow, type LeftContainer, type NodeEvidence } from '../../model/observed/evidence';
import type { NodeSnapshot } from '../../model/snapshot';

/** What an interrupted recreation of a node's container has left; undefined if nothing. */
export function leftContainerOf(
  { container, intended }: NodeSnapshot,
  evidence: NodeEvidence,
  rows: readonly ContainerRow[],
): LeftContainer | undefined {
  if (!container) return undefined;
  const { id, name, status, volumeName } = container;
  if (nameBefore(name, id) !== undefined || rows.some(({ facts }) => isReplacementFor(facts, id)))
    return { kind: 'unreplaced', name, status };
  const old = rows.find(({ facts }) => nameBefore(facts.name, facts.id) === name)?.facts;
  if (!old) return undefined;
  const folder = evidence.config?.dir || '/data';
  const mount = evidence.container?.mounts.find(({ destination }) => isBelow(folder, destination));
  const sharesData = mount?.type === 'bind' || (mount !== undefined && old.volumeName === volumeName);
  return {
    kind: 'replaced',
    name: old.name,
    status: old.status,
    hasOwnData: intended !== 'sentinel' && !sharesData,
  };
}
