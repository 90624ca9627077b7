import { readContainerFile } from '../../core/docker/files/files';
import { directiveLines, directiveValue } from '../../core/model/config/directives';
import { DATA_CONF_PATH } from '../../core/model/config/node-paths';
import { monitoredMasterName } from '../../core/model/health/node-health';
import { withUntestedVersionAdvice } from '../../core/model/images/untested-version';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import { explainMisspelledLine } from '../create/rejected-line';
import { isDataNodeHandle, type NodeHandle, respondingNodeHandles } from '../nodes/node-handle';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { readServerMemory } from '../nodes/read-memory';
import { rethrowAsFailure, wrapServerError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import { withBusProtectedModeAdapted } from '../server-config/cluster-bus';
import { dataNodeAuthLines } from '../server-config/server-config';
import { ensureImage, readImageStartOptions, readServerVersion } from '../servers/inspect-image';
import { isDataNode, type SettingValues } from '../servers/node-change';
import { readConfigValues, utf8AsLatin1 } from '../servers/node-config';
import { readContainerImageName } from '../servers/running-image';
import {
  TRIAL_OVERRIDDEN_DIRECTIVES,
  TrialServerExitFailure,
  UNTESTED_CHANGE_MESSAGE,
  withTrialServer,
} from '../servers/trial-server';
import type { RunningSettings } from './plan-apply';
import { withoutNodesPendingRemoval } from './plan-size';
import { configLinesForDirectives, type WantedSetting } from './settings';

/** @throws NoRouteError, NoReplyError, ServerError */
export const readSentinelMasterOptions = async (
  connection: NodeConnection,
  masterName: string,
): Promise<SettingValues> =>
  flatReplyToMap(await connection.run(['SENTINEL', 'MASTER', masterName])) ?? new Map();

/** Reads what the responding nodes have for these settings. @throws Failure */
export async function readRunningSettings(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  settings: readonly WantedSetting[],
): Promise<RunningSettings> {
  const engine = await monitor.connect();
  const nodes = await respondingNodeHandles(monitor, withoutNodesPendingRemoval(topology));
  const names = settings.map(({ name }) => name);
  const settingsMissingFromConfigGet = settings.filter(({ configGetValue: value }) => value === undefined);
  const readDataNode = async ({ connection, containerId }: NodeHandle): Promise<SettingValues> => {
    const values = new Map(await readConfigValues(connection, names));
    const file =
      settingsMissingFromConfigGet.length > 0
        ? await readContainerFile(engine, containerId, DATA_CONF_PATH)
        : undefined;
    for (const setting of settingsMissingFromConfigGet)
      values.set(setting.name, directiveValue(setting.name, String(file ?? '')));
    return values;
  };
  const readSentinel = ({ connection }: NodeHandle): Promise<SettingValues> =>
    readSentinelMasterOptions(connection, monitoredMasterName(topology));
  const readEach = <T>(
    targets: readonly NodeHandle[],
    read: (node: NodeHandle) => Promise<T>,
  ): Promise<T[]> =>
    awaitAllThenThrow(
      targets.map((node) =>
        read(node).catch(rethrowAsFailure(text('The settings of {0} could not be read', node.name))),
      ),
    );
  const masters = nodes.filter(({ role }) => role === 'master');
  const sentinels = nodes.filter((node) => !isDataNodeHandle(node));
  return {
    topology,
    data: await readEach(nodes.filter(isDataNodeHandle), readDataNode),
    sentinelSettings: await readEach(sentinels, readSentinel),
    memoryByMaster: new Map(
      await readEach(
        masters,
        async ({ name, connection }) => [name, await readServerMemory(connection)] as const,
      ),
    ),
  };
}

/**
 * Starts a temporary server with a spec's lines for some directives. The server knows what no table of ours could for
 * every version: which values are valid, how they are reported, what the defaults are, and what can change at run time.
 * @throws Failure with the server's message if it rejects a line; Cancelled
 */
export async function testSettingsOnTrialServer(
  { monitor, topology, operation }: TopologyOperationScope,
  spec: Spec,
  directives: readonly string[],
): Promise<WantedSetting[]> {
  const node = topology.nodes.find(isDataNode);
  if (!node || directives.length === 0) return [];
  const { signal } = operation;
  const engine = await monitor.connect();
  const keepsImage = spec.image === topology.spec?.image && topology.unfinishedChange?.image === undefined;
  const image = keepsImage
    ? await readContainerImageName(engine, requireContainer(node).id, signal)
    : spec.image;
  await ensureImage(engine, image, operation);
  operation.reportStep(text('Trying the settings on a temporary server'));
  const version = await readServerVersion(engine, image, signal);
  const lines = configLinesForDirectives(spec, version, directives);
  const conf = [
    (await readImageStartOptions(engine, image, signal)).moduleConf,
    ...dataNodeAuthLines(spec, await monitor.credentials.secretsOf(topology.id), version),
    // A cluster node overrides some values, such as that of `databases`.
    ...(spec.shape === 'cluster' ? ['cluster-enabled yes'] : []),
    ...lines,
  ].join('\n');
  const trial = {
    topology,
    node,
    image,
    config: { conf: utf8AsLatin1(withBusProtectedModeAdapted(conf, version)) },
  };
  return withTrialServer(monitor, trial, signal, async ({ connection }) => {
    const settings: WantedSetting[] = [];
    for (const name of directives)
      settings.push(await probeSetting(connection, name, directiveLines(name, lines)));
    return settings.map((setting) =>
      isObsolete(setting) ? { ...setting, isIgnoredByServer: true } : setting,
    );
  }).catch((error: unknown) => {
    if (!(error instanceof TrialServerExitFailure)) throw wrapServerError(UNTESTED_CHANGE_MESSAGE, error);
    throw (
      explainMisspelledLine(error, spec.extraConfig) ??
      (keepsImage ? error : withUntestedVersionAdvice(error, image, version))
    );
  });
}

/** Servers accept some old directives without effect. They do not report them, and CONFIG REWRITE comments them out. */
const isObsolete = ({ name, configLines: lines, configGetValue: value }: WantedSetting): boolean =>
  value === undefined &&
  lines.length > 0 &&
  name !== 'rename-command' &&
  !TRIAL_OVERRIDDEN_DIRECTIVES.includes(name);

async function probeSetting(
  connection: NodeConnection,
  name: string,
  lines: readonly string[],
): Promise<WantedSetting> {
  // A temporary server has its own value of these, of which only the log level is harmless to change.
  if (name === 'loglevel')
    await connection.run(['CONFIG', 'SET', name, directiveValue(name, lines.slice(-1)) || 'notice']);
  else if (TRIAL_OVERRIDDEN_DIRECTIVES.includes(name))
    return { name, configLines: lines, configGetValue: undefined, canChangeAtRuntime: false };
  const value = (await readConfigValues(connection, [name])).get(name);
  const [reply] = value === undefined ? [] : await connection.runAllSettled([['CONFIG', 'SET', name, value]]);
  return {
    name,
    configLines: lines,
    configGetValue: value,
    canChangeAtRuntime: value !== undefined && !(reply instanceof ServerError),
  };
}
