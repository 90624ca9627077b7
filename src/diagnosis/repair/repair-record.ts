import type { Application } from '../../core/application';
import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { readRegularFile, writeContainerFiles } from '../../core/docker/files/files';
import { debugOnError, isFailure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { hasContainer, runIdOf } from '../../core/model/topology';
import { plannedSettings } from '../repair-plans/planned-settings';
import type { RepairPlan } from '../repair-plans/repair-plan';

/**
 * Lists the settings that repairs have changed, each after the run id of its server and the reason. It lies in the container's own layer,
 * so that it is removed with the container, and has no values.
 */
const REPAIRS_FILE = '.topology-lab-repairs';

export async function readRepairRecordLines(engine: Engine, containerId: string): Promise<string[]> {
  const file = await readRegularFile(engine, containerId, `/${REPAIRS_FILE}`);
  return file?.content.toString('utf8').split('\n').filter(Boolean) ?? [];
}

/**
 * Notes which settings a repair is about to change in the containers of a Compose project, for a later `repair --write`.
 * Where that fails, as in a read-only container, that command reports the difference instead of patching it.
 * @param reason `advice` if nothing was wrong, and the user has not asked for this repair by name
 */
export async function recordRepairedSettings(
  { monitor, log }: Application,
  { origin, nodes }: TopologySnapshot,
  plan: RepairPlan,
  reason: 'repair' | 'advice',
): Promise<void> {
  if (origin !== 'discovered') return;
  const engine = await monitor.connect();
  const settings = plannedSettings(plan);
  for (const node of nodes.filter(hasContainer)) {
    const runId = runIdOf(node);
    const newLines = settings
      .filter(({ nodeId }) => nodeId === node.id)
      .map(({ name }) => `${runId} ${reason} ${name}`);
    if (runId === undefined || newLines.length === 0) continue;
    const write = async (): Promise<void> => {
      const { Config } = await inspectContainer(engine, node.container.id);
      if (!Config.Labels?.['com.docker.compose.project.config_files']) return;
      const lines = new Set([...(await readRepairRecordLines(engine, node.container.id)), ...newLines]);
      const file = { path: REPAIRS_FILE, content: `${[...lines].join('\n')}\n`, mode: 0o644, uid: 0, gid: 0 };
      await writeContainerFiles(engine, node.container.id, '/', [file]);
    };
    await write().catch(debugOnError(log, `record of the repair of ${node.name}`, isFailure));
  }
}
