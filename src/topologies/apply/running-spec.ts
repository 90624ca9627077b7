import { directivesIn, lastOf } from '../../core/model/config/directives';
import type { ServerSettings } from '../../core/model/config/server-settings';
import { Cancelled, errorMessage } from '../../core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { redisConf } from '../create/server-config';
import { type ExportedSpec, withRunningSettings } from '../export/running-settings';
import { readSettings } from '../nodes/server-settings';
import { settleAll } from '../nodes/wait';
import { serverStartOf, serverVersionOf } from '../servers/inspect-image';
import { asBytes } from '../servers/node-config';
import { runningImage } from '../servers/running-image';
import { withTrialServer } from '../servers/trial-server';

/**
 * A spec with the settings that CONFIG SET has changed on all data nodes that respond. If they cannot be read, it stays as
 * it is, with a remark.
 * @throws Cancelled
 */
export async function runningSpec(
  monitor: NodeControl,
  topology: TopologySnapshot,
  spec: Spec,
  signal: AbortSignal,
): Promise<ExportedSpec> {
  const unread = (why: Text | string): ExportedSpec => ({
    spec,
    remarks: [
      text('Settings that were changed on the servers of {0} are not included: {1}', topology.name, why),
    ],
  });
  const nodes = topology.nodes.filter(({ answer }) => answer.kind === 'data');
  const [first] = nodes;
  if (!topology.spec) return unread(text('it was created elsewhere'));
  // Its nodes may still have the settings for forming it.
  if (topology.state !== 'complete') return unread(text('it is not complete'));
  if (!first) return unread(text('no data node is responding'));
  // Operations change settings for a while.
  if (topology.activities?.some(({ endedAt }) => endedAt === undefined))
    return unread(text('an operation is running'));
  try {
    const running = await settleAll(
      nodes.map(async ({ id }) => readSettings(await monitor.connectionTo(id))),
    );
    if (running.some(({ config }) => !config)) return unread(text('a node refuses CONFIG GET'));
    return withRunningSettings(spec, await freshSettings(monitor, topology, first, spec, signal), running);
  } catch (error) {
    if (error instanceof Cancelled) throw error;
    return unread(errorMessage(error));
  }
}

/** Only a server knows the defaults of its version, and how it reports a value. */
async function freshSettings(
  monitor: NodeControl,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  spec: Spec,
  signal: AbortSignal,
): Promise<ServerSettings> {
  const engine = await monitor.connect();
  const image = await runningImage(engine, containerOf(node).id, signal);
  const server = await serverVersionOf(engine, image, signal);
  const secrets = (await monitor.credentials.secretsOf(topology.id)) ?? {};
  const timeoutMs = spec.shape === 'cluster' ? spec.nodeTimeoutMs : undefined;
  const { moduleConf } = await serverStartOf(engine, image, signal);
  const conf = redisConf(spec, node.port, secrets, server, timeoutMs) + moduleConf;
  const trial = { topology, node, image, config: { conf: asBytes(conf) } };
  return withTrialServer(monitor, trial, signal, async ({ connection }) => {
    // A temporary server starts with its own log level.
    const [level] = lastOf('loglevel', directivesIn(conf)) ?? [];
    if (level) await connection.run(['CONFIG', 'SET', 'loglevel', level]);
    return readSettings(connection);
  });
}
