import { readFile } from '../../core/docker/files/files';
import { linesOf, valueIn } from '../../core/model/config/directives';
import { DATA_CONF } from '../../core/model/config/node-paths';
import { monitoredName } from '../../core/model/health/node-health';
import { onUntestedVersion } from '../../core/model/images/official-images';
import type { OperationContext } from '../../core/model/operation-context';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import { withBusSetting } from '../create/cluster-bus';
import { dataAuthLines } from '../create/server-config';
import { explained, failWith, isData, type NodeHandle, remainingNodes } from '../nodes/node-handle';
import { readMemory } from '../nodes/node-state';
import { settleAll } from '../nodes/wait';
import { fetchImage, serverStartOf, serverVersionOf } from '../servers/inspect-image';
import { asBytes, reportedValues } from '../servers/node-config';
import { runningImage } from '../servers/running-image';
import { OVERRIDDEN, TrialExited, UNTESTED, withTrialServer } from '../servers/trial-server';
import type { Running } from './plan-apply';
import { withoutReleased } from './plan-size';
import { isDataNode } from './rolling-restart/restart-plan';
import { settingLines, type Values, type WantedSetting } from './settings';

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
  const sentinels = nodes.filter((node) => !isData(node));
  return {
    topology,
    data: await ask(nodes.filter(isData), ofData),
    sentinels: await ask(sentinels, ofSentinel),
    memory: new Map(
      await ask(masters, async ({ name, connection }) => [name, await readMemory(connection)] as const),
    ),
  };
}

/**
 * Starts a temporary server with a spec's lines for some directives. It knows what no table of ours could for every
 * version: which values are valid, how they are reported, what the defaults are, and what can change at run time.
 * @throws Failure with the server's words if it rejects a line; Cancelled
 */
export async function trySettings(
  monitor: NodeControl,
  topology: TopologySnapshot,
  spec: Spec,
  directives: readonly string[],
  operation: OperationContext,
): Promise<WantedSetting[]> {
  const node = topology.nodes.find(isDataNode);
  if (!node || directives.length === 0) return [];
  const { signal } = operation;
  const engine = await monitor.connect();
  const staysTheSame = spec.image === topology.spec?.image && topology.unfinishedChange?.image === undefined;
  const image = staysTheSame ? await runningImage(engine, containerOf(node).id, signal) : spec.image;
  await fetchImage(engine, image, operation);
  operation.step(text('Trying the settings on a temporary server'));
  const server = await serverVersionOf(engine, image, signal);
  const lines = settingLines(spec, server, directives);
  const conf = [
    (await serverStartOf(engine, image, signal)).moduleConf,
    ...dataAuthLines(spec, await monitor.credentials.secretsOf(topology.id), server),
    // A cluster node overrides some values, such as that of `databases`.
    ...(spec.shape === 'cluster' ? ['cluster-enabled yes'] : []),
    ...lines,
  ].join('\n');
  const trial = { topology, node, image, config: { conf: asBytes(withBusSetting(conf, server)) } };
  return withTrialServer(monitor, trial, signal, async ({ connection }) => {
    const settings: WantedSetting[] = [];
    for (const name of directives) settings.push(await examine(connection, name, linesOf(name, lines)));
    return settings.map((setting) => (isObsolete(setting) ? { ...setting, isIgnored: true } : setting));
  }).catch((error: unknown) => {
    if (error instanceof TrialExited && !staysTheSame) throw onUntestedVersion(error, image, server);
    throw explained(UNTESTED, error);
  });
}

/** Servers accept some old directives without effect. They do not report them, and CONFIG REWRITE comments them out. */
const isObsolete = ({ name, lines, value }: WantedSetting): boolean =>
  value === undefined && lines.length > 0 && name !== 'rename-command' && !OVERRIDDEN.includes(name);

async function examine(
  connection: NodeConnection,
  name: string,
  lines: readonly string[],
): Promise<WantedSetting> {
  // A temporary server has its own value of these, of which only the log level is harmless to change.
  if (name === 'loglevel')
    await connection.run(['CONFIG', 'SET', name, valueIn(name, lines.slice(-1)) || 'notice']);
  else if (OVERRIDDEN.includes(name)) return { name, lines, value: undefined, isLive: false };
  const value = (await reportedValues(connection, [name])).get(name);
  const [reply] = value === undefined ? [] : await connection.batch([['CONFIG', 'SET', name, value]]);
  return { name, lines, value, isLive: value !== undefined && !(reply instanceof ServerError) };
}
