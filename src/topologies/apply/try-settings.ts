import { linesOf, valueIn } from '../../core/model/config/directives';
import { onUntestedVersion } from '../../core/model/images/untested-version';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import { withBusSetting } from '../create/cluster-bus';
import { dataAuthLines } from '../create/server-config';
import { explained } from '../nodes/node-handle';
import { fetchImage, serverStartOf, serverVersionOf } from '../servers/inspect-image';
import { asBytes, reportedValues } from '../servers/node-config';
import { runningImage } from '../servers/running-image';
import { OVERRIDDEN, TrialExited, UNTESTED, withTrialServer } from '../servers/trial-server';
import { isDataNode } from './rolling-restart/restart-plan';
import { settingLines, type WantedSetting } from './settings';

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
