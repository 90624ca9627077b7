import {
  type ContainerSummary,
  isPendingReplacementFor,
  originalNameOfReplacedContainer,
} from '../../core/docker/containers/container-row';
import type { DataNodeEvidence } from '../../core/model/observed/evidence/data-node';
import type {
  EngineEvidence,
  InterruptedRecreationContainer,
} from '../../core/model/observed/evidence/engine';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { isWithinPath } from '../../core/model/util/is-within-path';

/** The container that an interrupted recreation of a node's container has left; undefined if there is none. */
export function findInterruptedRecreationContainer(
  { container, intendedRole: intended }: NodeSnapshot,
  evidence: DataNodeEvidence & EngineEvidence,
  rows: readonly ContainerSummary[],
): InterruptedRecreationContainer | undefined {
  if (!container) return undefined;
  const { id, name, status, volumeName } = container;
  if (
    originalNameOfReplacedContainer(name, id) !== undefined ||
    rows.some(({ facts }) => isPendingReplacementFor(facts, id))
  )
    return { kind: 'unreplaced', name, status };
  const oldContainer = rows.find(
    ({ facts }) => originalNameOfReplacedContainer(facts.name, facts.id) === name,
  )?.facts;
  if (!oldContainer) return undefined;
  const folder = evidence.config?.dir || '/data';
  const mount = evidence.container?.mounts.find(({ destination }) => isWithinPath(folder, destination));
  const sharesData =
    mount?.type === 'bind' || (mount !== undefined && oldContainer.volumeName === volumeName);
  return {
    kind: 'replaced',
    name: oldContainer.name,
    status: oldContainer.status,
    hasOwnData: intended !== 'sentinel' && !sharesData,
  };
}
