import { nameBefore } from '../../core/docker/containers/container-row';
import { listAllContainers, removeContainer } from '../../core/docker/containers/containers';
import { removeSetAside } from '../../core/docker/containers/replace-container';
import { stopServer } from '../../core/docker/containers/stop-server';
import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { NEVER } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { containerOf, findNodeByName } from '../../core/model/topology';
import type { Provisioner } from '../../core/monitor/roles';
import { putBack } from '../../topologies/apply/rolling-restart/put-back';
import { readInfo } from '../../topologies/nodes/node-state';
import type { Remark } from '../../topologies/nodes/remark';
import { NotYet, waitUntil } from '../../topologies/nodes/wait';
import { waitUntilLoaded } from '../../topologies/servers/wait-until-loaded';
import { startNodes } from '../../topologies/start-stop/lifecycle';
import { keysIn } from '../../topologies/start-stop/master-data';
import { takeDown } from '../../topologies/start-stop/take-down';
import type { SettleStep } from './plans/repair-plan';
import type { StepContext } from './repair-context';

/**
 * Leaves a node whose recreation was interrupted with one container.
 * @throws Failure, Cancelled, and connection errors
 */
export async function settleNode(context: StepContext, step: SettleStep): Promise<void> {
  const { monitor, topology, operation } = context;
  const engine = await monitor.connect();
  const node = findNodeByName(topology, step.node.id);
  const { id, name } = containerOf(node);
  if (step.keep === 'new') {
    await removeSetAside(engine, name);
    return;
  }
  const remarks: Remark[] = [];
  const rows = await listAllContainers(engine);
  const old = rows.find(({ facts }) => nameBefore(facts.name, facts.id) === name)?.facts;
  const start = async (): Promise<void> => {
    await putBack(engine, old?.id ?? id, topology.origin === 'created' ? node : undefined, operation);
    await listed(monitor, node, old?.id ?? id);
    remarks.push(
      ...(await startNodes(monitor, [node.id], { ...operation, signal: NEVER }, { comesBack: true })),
    );
    await waitUntilLoaded(monitor, node, old?.id ?? id);
  };
  const stop = async (beforeStop: () => Promise<void>): Promise<void> => {
    await beforeStop();
    // Its writes are paused by now.
    if (keysIn(await readInfo(monitor, node, 'keyspace')) > 0)
      throw new Failure(
        text('{0} has data of its own now, so its previous container cannot take its place.', node.name),
      );
    await stopServer(engine, id);
    await removeContainer(engine, id, undefined, true);
  };
  if (old)
    await takeDown(monitor, [{ node, topology }], { comesBack: true }, operation, { stop, start }, remarks);
  else await start();
  const said = remarks.map(({ what }) => what);
  if (node.intended !== 'sentinel') {
    const keys = formatCount(keysIn(await readInfo(monitor, node, 'keyspace')));
    said.push(text('{0} runs in its previous container again (keys: {1}).', node.name, keys));
  }
  context.remarks.push(...said);
}

/** A discovered container has to be discovered again. ms */
const LISTED_MS = 30_000;

async function listed(monitor: Provisioner, { id, name }: NodeSnapshot, containerId: string): Promise<void> {
  const look = async (): Promise<true | NotYet> => {
    await monitor.relist();
    return (
      monitor.store.findNode(id)?.node.container?.id === containerId || new NotYet(`${name} is not listed`)
    );
  };
  await waitUntil(text('Checking which nodes are stopped'), look, {
    signal: NEVER,
    timeoutMs: LISTED_MS,
    everyMs: 200,
  });
}
