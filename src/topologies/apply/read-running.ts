import { readFile } from '../../core/docker/files/files';
import { valueIn } from '../../core/model/config/directives';
import { DATA_CONF } from '../../core/model/config/node-paths';
import { monitoredName } from '../../core/model/health/node-health';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { failWith, isData, type NodeHandle, remainingNodes } from '../nodes/node-handle';
import { readMemory } from '../nodes/read-memory';
import { settleAll } from '../nodes/wait';
import { reportedValues } from '../servers/node-config';
import type { Running } from './plan-apply';
import { withoutReleased } from './plan-size';
import type { Values, WantedSetting } from './settings';

/** @throws NoRoute, NoReply, ServerError */
export const readMonitorOptions = async (connection: NodeConnection, masterName: string): Promise<Values> =>
  fieldsOf(await connection.run(['SENTINEL', 'MASTER', masterName])) ?? new Map();

/** Reads what the responding nodes have for these settings. @throws Failure */
export async function readRunning(
  monitor: NodeControl,
  topology: TopologySnapshot,
  settings: readonly WantedSetting[],
): Promise<Running> {
  const engine = await monitor.connect();
  const nodes = await remainingNodes(monitor, withoutReleased(topology));
  const names = settings.map(({ name }) => name);
  const unreported = settings.filter(({ value }) => value === undefined);
  const ofData = async ({ connection, containerId }: NodeHandle): Promise<Values> => {
    const values = new Map(await reportedValues(connection, names));
    const file = unreported.length > 0 ? await readFile(engine, containerId, DATA_CONF) : undefined;
    for (const setting of unreported) values.set(setting.name, valueIn(setting.name, String(file ?? '')));
    return values;
  };
  const ofSentinel = ({ connection }: NodeHandle): Promise<Values> =>
    readMonitorOptions(connection, monitoredName(topology));
  const ask = <T>(some: readonly NodeHandle[], read: (node: NodeHandle) => Promise<T>): Promise<T[]> =>
    settleAll(
      some.map((node) =>
        read(node).catch(failWith(text('The settings of {0} could not be read', node.name))),
      ),
    );
  const masters = nodes.filter(({ role }) => role === 'master');
  return {
    topology,
    data: await ask(nodes.filter(isData), ofData),
    sentinels: await ask(
      nodes.filter((node) => !isData(node)),
      ofSentinel,
    ),
    memory: new Map(
      await ask(masters, async ({ name, connection }) => [name, await readMemory(connection)] as const),
    ),
  };
}
