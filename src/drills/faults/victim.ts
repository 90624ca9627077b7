import { setTimeout as sleep } from 'node:timers/promises';
import {
  killContainer,
  pauseContainer,
  setProcessLimit,
  unpauseContainer,
} from '../../core/docker/containers/containers';
import { disconnectNetworks, reconnectNetworks } from '../../core/docker/networks/networks';
import { startServerContainer } from '../../core/docker/servers/start-server';
import { Failure, requireTopologyExists } from '../../core/model/failure';
import type { DrillRecord } from '../../core/model/observed/interrupted-drill';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import {
  lastSaveSucceeded,
  readDumpFileLocation,
  removeDumpUnlessSavePoints,
  retryFailedSave,
  tryStartBgsave,
  waitUntilNotSaving,
} from '../../topologies/data-files/consistent-save';
import type { OperationScope } from '../../topologies/nodes/operation-scope';
import { awaitAllThenThrow } from '../../topologies/nodes/wait';
import { cutOffNodes, removePartition } from '../../topologies/partition/cut-off-nodes';
import { planPartition } from '../../topologies/partition/plan-partition';
import { startNodesSafely } from '../../topologies/start-stop/bring-back';
import { restartNodes } from '../../topologies/start-stop/lifecycle';
import { confirmNodesStarted } from '../../topologies/verify/node-states';
import type { VictimControl } from './fault-kind';
import { killBlockingScript, runBlockingScript, startBlockingScript } from './scripts';

/**
 * Controls the node of a drill's record. The methods throw Failure, NoRouteError, NoReplyError and ServerError.
 * @param remarks receives what the user should know, such as that a replica had to become master
 */
export function createVictimControl(
  scope: OperationScope<NodeProvisioner>,
  record: DrillRecord,
  remarks: Text[] = [],
): VictimControl {
  const { monitor, operation } = scope;
  const { node: id, container, neighbors = [], pausesInstead } = record;
  const { node: listedNode, topology } = monitor.store.findNode(id) ?? {};
  const name = listedNode?.name ?? id;
  const affectedContainers = () =>
    [id, ...neighbors].flatMap((one) => monitor.store.findNode(one)?.node.container ?? []);
  const endpoints = new Map(record.networks.map(({ name, ...endpoint }) => [name, endpoint]));
  const connectToServer = async () => ({ name, connection: await monitor.connectionTo(id) });
  const limitProcesses = async (processes: number): Promise<void> =>
    setProcessLimit(await monitor.connect(), container, processes);
  const unpause = async (): Promise<void> => {
    const engine = await monitor.connect();
    await monitor.relistTopologies();
    // The user may have unpaused some by hand.
    const pausedContainers = affectedContainers().filter(({ state }) => state === 'paused');
    await awaitAllThenThrow(pausedContainers.map((one) => unpauseContainer(engine, one.id)));
  };
  return {
    hasStopped: listedNode?.container?.state === 'exited',
    kill: async () => killContainer(await monitor.connect(), container, 'SIGKILL'),
    async restart() {
      const restartRemarks = await restartNodes({ monitor, operation }, [id], { isDrillFault: true });
      remarks.push(...restartRemarks.map(({ what }) => what));
    },
    async start() {
      const engine = await monitor.connect();
      // Not cancelable: the node must be restored even if the drill was canceled.
      const uncancelableOperation = { ...operation, signal: NEVER_ABORTED };
      await monitor.relistTopologies();
      const start = async (): Promise<void> => {
        await startServerContainer(engine, container);
        await monitor.relistTopologies();
      };
      const unsavedNodeIds = record.persistence === 'none' ? [id] : [];
      const options = { isPartOfRestart: true, isDrillFault: true, unsavedNodeIds };
      const startRemarks = await startNodesSafely(
        { monitor, operation: uncancelableOperation },
        [id],
        start,
        options,
      );
      const confirmationRemarks = await confirmNodesStarted({ monitor, operation: uncancelableOperation }, [
        id,
      ]);
      remarks.push(...[...startRemarks, ...confirmationRemarks].map(({ what }) => what));
    },
    async pause() {
      const engine = await monitor.connect();
      await awaitAllThenThrow(affectedContainers().map((one) => pauseContainer(engine, one.id)));
    },
    unpause,
    async disconnect() {
      const engine = await monitor.connect();
      await (pausesInstead
        ? pauseContainer(engine, container)
        : disconnectNetworks(engine, container, endpoints));
    },
    reconnect: async () =>
      pausesInstead ? unpause() : reconnectNetworks(await monitor.connect(), container, endpoints),
    async partition() {
      await cutOffNodes(
        scope,
        planPartition(await monitor.queryNodesOrThrow(requireTopologyExists(topology).id), [id]),
      );
    },
    healPartition: () => removePartition(monitor, requireTopologyExists(topology).id, operation),
    async configure(settings) {
      const connection = await monitor.connectionTo(id);
      for (const setting of Object.entries(settings)) await connection.run(['CONFIG', 'SET', ...setting]);
    },
    startScript: (forMs, onKilled) => startBlockingScript(monitor, { id, name }, forMs, onKilled),
    runScript: (forMs) => runBlockingScript(monitor, { id, name }, forMs),
    endScript: () => killBlockingScript(monitor, id),
    limitProcesses,
    async failSnapshot(limitAfter) {
      const master = await connectToServer();
      await waitUntilNotSaving(master, operation.signal);
      await limitProcesses(1);
      try {
        await tryStartBgsave(master);
      } finally {
        // The limit is lifted at once, because no command can be run in the container until then.
        await limitProcesses(limitAfter);
      }
      if (await lastSaveSucceeded(master))
        throw new Failure(text('The drill could not make the snapshot of {0} fail', name), {
          why: 'the engine did not limit the number of processes in its container',
        });
    },
    async saveSnapshot() {
      const master = await connectToServer();
      // A server without save points has an append-only file, and no use for the snapshot.
      if (await retryFailedSave(master))
        await removeDumpUnlessSavePoints(
          await monitor.connect(),
          container,
          master,
          await readDumpFileLocation(master),
          monitor.log,
        );
    },
    assertLockHeld: async () => operation.assertLockHeld?.(),
    waitBriefly: () => sleep(100),
  };
}
