import { setTimeout as sleep } from 'node:timers/promises';
import {
  killContainer,
  limitProcesses,
  pauseContainer,
  unpauseContainer,
} from '../../core/docker/containers/containers';
import { startServer } from '../../core/docker/containers/start-server';
import { disconnectNetworks, reconnectNetworks } from '../../core/docker/networks/networks';
import { existing, Failure } from '../../core/model/failure';
import type { DrillRecord } from '../../core/model/observed/interrupted-drill';
import { NEVER } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';
import type { Provisioner } from '../../core/monitor/roles';
import {
  dumpFileOf,
  hasSaved,
  idle,
  saveAgain,
  tidy,
  trySaving,
} from '../../topologies/backup/snapshots/consistent-save';
import type { Work } from '../../topologies/nodes/node-handle';
import { settleAll } from '../../topologies/nodes/wait';
import { cutOff, reconnect } from '../../topologies/partition/cut';
import { planPartition } from '../../topologies/partition/plan-partition';
import { bringBack } from '../../topologies/start-stop/bring-back';
import { restartNodes } from '../../topologies/start-stop/lifecycle';
import { confirmStarted } from '../../topologies/verify/node-states';
import type { Victim } from './fault-kind';
import { endScript, runScript, startScript } from './scripts';

/**
 * The node of a drill's record. Its methods throw Failure, NoRoute, NoReply and ServerError.
 * @param remarks receives what the user should know, such as that a replica had to become master
 */
export function victimOf(work: Work<Provisioner>, record: DrillRecord, remarks: Text[] = []): Victim {
  const { monitor, operation } = work;
  const { node: id, container, neighbors = [], pausesInstead } = record;
  const { node: known, topology } = monitor.store.findNode(id) ?? {};
  const name = known?.name ?? id;
  const containers = () =>
    [id, ...neighbors].flatMap((one) => monitor.store.findNode(one)?.node.container ?? []);
  const endpoints = new Map(record.networks.map(({ name, ...endpoint }) => [name, endpoint]));
  const server = async () => ({ name, connection: await monitor.connectionTo(id) });
  const limit = async (processes: number): Promise<void> =>
    limitProcesses(await monitor.connect(), container, processes);
  const unpause = async (): Promise<void> => {
    const engine = await monitor.connect();
    await monitor.relist();
    // The user may have unpaused some by hand.
    const paused = containers().filter(({ state }) => state === 'paused');
    await settleAll(paused.map((one) => unpauseContainer(engine, one.id)));
  };
  return {
    hasStopped: known?.container?.state === 'exited',
    kill: async () => killContainer(await monitor.connect(), container, 'SIGKILL'),
    async restart() {
      const said = await restartNodes(monitor, [id], operation, { isFault: true });
      remarks.push(...said.map(({ what }) => what));
    },
    async start() {
      const engine = await monitor.connect();
      // Not cancelable: the node must be restored even if the drill was canceled.
      const uncancelable = { ...operation, signal: NEVER };
      await monitor.relist();
      const start = async (): Promise<void> => {
        await startServer(engine, container);
        await monitor.relist();
      };
      const unsaved = record.persistence === 'none' ? [id] : [];
      const options = { comesBack: true, isFault: true, unsaved };
      const said = await bringBack(monitor, [id], uncancelable, start, options);
      const found = await confirmStarted(monitor, [id], uncancelable);
      remarks.push(...[...said, ...found].map(({ what }) => what));
    },
    async pause() {
      const engine = await monitor.connect();
      await settleAll(containers().map((one) => pauseContainer(engine, one.id)));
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
      await cutOff(work, planPartition(await monitor.query(existing(topology).id), [id]));
    },
    heal: () => reconnect(monitor, existing(topology).id, operation),
    async configure(settings) {
      const connection = await monitor.connectionTo(id);
      for (const setting of Object.entries(settings)) await connection.run(['CONFIG', 'SET', ...setting]);
    },
    startScript: (forMs, onKilled) => startScript(monitor, { id, name }, forMs, onKilled),
    runScript: (forMs) => runScript(monitor, { id, name }, forMs),
    endScript: () => endScript(monitor, id),
    limitProcesses: limit,
    async failSnapshot(limitAfter) {
      const master = await server();
      await idle(master, operation.signal);
      await limit(1);
      try {
        await trySaving(master);
      } finally {
        // At once: no command can be run in the container until then.
        await limit(limitAfter);
      }
      if (await hasSaved(master))
        throw new Failure(text('The drill could not make the snapshot of {0} fail', name), {
          why: 'the engine did not limit the number of processes in its container',
        });
    },
    async saveSnapshot() {
      const master = await server();
      // A server without save points has an append-only file, and no use for the snapshot.
      if (await saveAgain(master))
        await tidy(await monitor.connect(), container, master, await dumpFileOf(master), monitor.log);
    },
    proveLock: async () => operation.proveLock?.(),
    wait: () => sleep(100),
  };
}
