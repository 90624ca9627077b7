import { isReplacementFor, nameBefore } from '../../../core/docker/containers/container-row';
import { inspectContainer, renameContainer } from '../../../core/docker/containers/containers';
import { listTopologyContainers } from '../../../core/docker/containers/list-containers';
import { removeSetAside, removeUnborn } from '../../../core/docker/containers/replace-container';
import type { Engine } from '../../../core/docker/engine';
import { putFiles, readFile } from '../../../core/docker/files/files';
import { DATA_DIR } from '../../../core/model/config/node-paths';
import type { OperationContext } from '../../../core/model/operation-context';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { containerOf } from '../../../core/model/topology';
import type { Task } from '../../nodes/node-handle';
import { configFiles, readConfig } from '../../servers/node-config';

/** Both containers share the configuration file. The old one keeps these copies of it, outside the volume. */
export const BEFORE = '.topology-conf-before';

export const AFTER = '.topology-conf-after';

/**
 * Leaves each node of an interrupted restart with one container: the new one if that was started, and otherwise the old
 * one, with its name and configuration.
 * @throws Failure
 */
export async function settleContainers(engine: Engine, { topology, operation }: Task): Promise<void> {
  const all = (await listTopologyContainers(engine)).map(({ facts }) => facts);
  for (const node of topology.nodes) {
    const { id, name } = containerOf(node);
    if (nameBefore(name, id) !== undefined || all.some((one) => isReplacementFor(one, id)))
      await putBack(engine, id, node, operation);
    else if (all.some((one) => nameBefore(one.name, one.id) === name)) {
      await operation.proveLock?.();
      await removeSetAside(engine, name);
    }
  }
}

/**
 * Gives a container whose replacement was never started its name again, and removes that replacement.
 * @param own its node, if we created it: then it gets its configuration back too
 * @throws Failure
 */
export async function putBack(
  engine: Engine,
  id: string,
  own: NodeSnapshot | undefined,
  { proveLock }: OperationContext,
): Promise<void> {
  const present = (await inspectContainer(engine, id)).Name.replace(/^\//, '');
  const name = nameBefore(present, id) ?? present;
  const [before, after] = own
    ? [await readFile(engine, id, `/${BEFORE}`), await readFile(engine, id, `/${AFTER}`)]
    : [];
  const isChanged = own && after && after.toString('latin1') === (await readConfig(engine, own)).conf;
  await proveLock?.();
  if (before && isChanged)
    await putFiles(
      engine,
      id,
      DATA_DIR,
      configFiles(own, { conf: before.toString('latin1'), nodesConf: undefined }),
    );
  await removeUnborn(engine, id, name);
  if (name !== present) await renameContainer(engine, id, name);
}
