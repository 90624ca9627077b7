import { originalNameOfReplacedContainer } from '../../core/docker/containers/container-row';
import { removeContainer } from '../../core/docker/containers/containers';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import { removeSetAsideContainers } from '../../core/docker/servers/replace-container';
import { stopServerContainer } from '../../core/docker/servers/stop-server';
import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { keyCountIn } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { findNodeByName, requireContainer } from '../../core/model/topology';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import { restoreOldContainer } from '../../topologies/apply/rolling-restart/restore-containers';
import { readNodeInfo } from '../../topologies/nodes/node-state';
import type { Remark } from '../../topologies/nodes/remark';
import { ConditionNotMet, waitUntil } from '../../topologies/nodes/wait';
import { waitUntilLoaded } from '../../topologies/servers/temporary-server';
import { startNodes } from '../../topologies/start-stop/lifecycle';
import { shutDownServers } from '../../topologies/start-stop/shut-down';
import type { ResolveRecreationStep } from '../repair-plans/repair-step';
import type { RepairStepContext } from './repair-context';

/**
 * Leaves a node whose recreation was interrupted with one container.
 * @throws Failure, Cancelled, and connection errors
 */
export async function resolveInterruptedRecreation(
  context: RepairStepContext,
  step: ResolveRecreationStep,
): Promise<void> {
  const { monitor, topology, operation } = context;
  const engine = await monitor.connect();
  const node = findNodeByName(topology, step.node.id);
  const { id, name } = requireContainer(node);
  if (step.containerToKeep === 'new') {
    await removeSetAsideContainers(engine, name);
    return;
  }
  const remarks: Remark[] = [];
  const rows = await listAllContainers(engine);
  const oldContainer = rows.find(
    ({ facts }) => originalNameOfReplacedContainer(facts.name, facts.id) === name,
  )?.facts;
  const start = async (): Promise<void> => {
    await restoreOldContainer(
      engine,
      oldContainer?.id ?? id,
      topology.origin === 'created' ? node : undefined,
      operation,
    );
    await waitUntilListed(monitor, node, oldContainer?.id ?? id);
    remarks.push(
      ...(await startNodes({ monitor, operation: { ...operation, signal: NEVER_ABORTED } }, [node.id], {
        isPartOfRestart: true,
      })),
    );
    await waitUntilLoaded(monitor, node, oldContainer?.id ?? id);
  };
  const stop = async (beforeStop: () => Promise<void>): Promise<void> => {
    await beforeStop();
    // Its writes are paused by now.
    if (keyCountIn(await readNodeInfo(monitor, node, 'keyspace')) > 0)
      throw new Failure(
        text('{0} has data of its own now, so its previous container cannot take its place.', node.name),
      );
    await stopServerContainer(engine, id);
    await removeContainer(engine, id, undefined, true);
  };
  if (oldContainer)
    await shutDownServers(context, [{ node, topology }], { isPartOfRestart: true }, { stop, start }, remarks);
  else await start();
  const messages = remarks.map(({ what }) => what);
  if (node.intendedRole !== 'sentinel') {
    const keyCount = formatCount(keyCountIn(await readNodeInfo(monitor, node, 'keyspace')));
    messages.push(text('{0} runs in its previous container again (keys: {1}).', node.name, keyCount));
  }
  context.remarks.push(...messages);
}

/** A discovered container has to be discovered again. */
const REDISCOVERY_TIMEOUT_MS = 30_000;

async function waitUntilListed(
  monitor: NodeProvisioner,
  { id, name }: NodeSnapshot,
  containerId: string,
): Promise<void> {
  const checkListed = async (): Promise<true | ConditionNotMet> => {
    await monitor.relistTopologies();
    return (
      monitor.store.findNode(id)?.node.container?.id === containerId ||
      new ConditionNotMet(`${name} is not listed`)
    );
  };
  await waitUntil(text('Checking which nodes are stopped'), checkListed, {
    signal: NEVER_ABORTED,
    timeoutMs: REDISCOVERY_TIMEOUT_MS,
    pollIntervalMs: 200,
  });
}
