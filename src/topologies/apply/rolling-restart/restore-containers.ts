import {
  isPendingReplacementFor,
  originalNameOfReplacedContainer,
} from '../../../core/docker/containers/container-row';
import { inspectContainer, renameContainer } from '../../../core/docker/containers/containers';
import { listTopologyContainers } from '../../../core/docker/containers/list-containers';
import type { Engine } from '../../../core/docker/engine';
import { readContainerFile, writeContainerFiles } from '../../../core/docker/files/files';
import {
  removeSetAsideContainers,
  removeUnstartedReplacements,
} from '../../../core/docker/servers/replace-container';
import { DATA_DIR } from '../../../core/model/config/node-paths';
import type { OperationContext } from '../../../core/model/operation-context';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { requireContainer } from '../../../core/model/topology';
import type { TopologyReader } from '../../../core/monitor/monitor-interfaces';
import type { TopologyOperationScope } from '../../nodes/operation-scope';
import { nodeConfigTarFiles, readNodeConfig } from '../../servers/node-config';

/** Both containers share the configuration file. The old one keeps these copies of it, outside the volume. */
export const CONF_BEFORE_FILE = '.topology-conf-before';

export const CONF_AFTER_FILE = '.topology-conf-after';

/**
 * Leaves each node of an interrupted restart with one container: the new one if that was started, and otherwise the old
 * one, with its name and configuration.
 * @throws Failure
 */
export async function resolveInterruptedReplacements(
  engine: Engine,
  { topology, operation }: TopologyOperationScope<TopologyReader>,
): Promise<void> {
  const containers = (await listTopologyContainers(engine)).map(({ facts }) => facts);
  for (const node of topology.nodes) {
    const { id, name } = requireContainer(node);
    if (
      originalNameOfReplacedContainer(name, id) !== undefined ||
      containers.some((one) => isPendingReplacementFor(one, id))
    )
      await restoreOldContainer(engine, id, node, operation);
    else if (containers.some((one) => originalNameOfReplacedContainer(one.name, one.id) === name)) {
      await operation.assertLockHeld?.();
      await removeSetAsideContainers(engine, name);
    }
  }
}

/**
 * Gives a container whose replacement was never started its name again, and removes that replacement.
 * @param createdNode its node, if we created it: then it gets its configuration back too
 * @throws Failure
 */
export async function restoreOldContainer(
  engine: Engine,
  id: string,
  createdNode: NodeSnapshot | undefined,
  { assertLockHeld }: OperationContext,
): Promise<void> {
  const currentName = (await inspectContainer(engine, id)).Name.replace(/^\//, '');
  const originalName = originalNameOfReplacedContainer(currentName, id) ?? currentName;
  const [confBefore, confAfter] = createdNode
    ? [
        await readContainerFile(engine, id, `/${CONF_BEFORE_FILE}`),
        await readContainerFile(engine, id, `/${CONF_AFTER_FILE}`),
      ]
    : [];
  const hasNewConfig =
    createdNode &&
    confAfter &&
    confAfter.toString('latin1') === (await readNodeConfig(engine, createdNode)).conf;
  await assertLockHeld?.();
  if (confBefore && hasNewConfig)
    await writeContainerFiles(
      engine,
      id,
      DATA_DIR,
      nodeConfigTarFiles(createdNode, { conf: confBefore.toString('latin1'), nodesConf: undefined }),
    );
  await removeUnstartedReplacements(engine, id, originalName);
  if (originalName !== currentName) await renameContainer(engine, id, originalName);
}
