import type { ServerSettings } from '../../core/model/config/server-settings';
import { monitoredMasterName } from '../../core/model/health/node-health';
import type { NodeRef } from '../../core/model/node-ref';
import type { DrillSettings } from '../../core/model/observed/drill-report';
import { DRILL_SETTINGS } from '../../core/model/observed/drill-report';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole, topologyStructure } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { rethrowAsFailure } from '../../topologies/nodes/server-errors';
import { readServerSettings } from '../../topologies/nodes/server-settings';
import { shardOfNode } from '../../topologies/nodes/shard-roles';

type NamedNode = Pick<NodeRef, 'id' | 'name'>;

/** Explains why a node could not be asked while a drill is being prepared. @throws Failure */
export const unresponsiveBeforeFaultHandler = (nodeName: string): ((error: unknown) => never) =>
  rethrowAsFailure(text('{0} does not respond, even before the drill has caused a fault', nodeName));

/** The settings and users that a data node has now. @throws Failure */
export async function readNodeSettings(
  monitor: RedisServerAccess,
  { id, name }: NamedNode,
): Promise<ServerSettings> {
  return readServerSettings(await monitor.connectionTo(id)).catch(unresponsiveBeforeFaultHandler(name));
}

const COMPARED_SENTINEL_SETTINGS = [
  'down-after-milliseconds',
  'failover-timeout',
  'parallel-syncs',
  'quorum',
];

/**
 * Reads the values by which two drills are compared: the version and settings of the master that clients write to,
 * those of the sentinels, and the topology's size. Where sentinels disagree, all their values are listed.
 * @throws Failure
 */
export async function readSettingsForDrillComparison(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
  master: NamedNode,
): Promise<DrillSettings> {
  const shard = shardOfNode(topology, master.id);
  const pollResult = shard?.master?.pollResult;
  const sentinels = topology.nodes.filter((node) => observedRole(node) === 'sentinel');
  const views = await Promise.all(
    sentinels.map(async ({ id, name }) => {
      const connection = await monitor.connectionTo(id);
      const [reply] = await connection
        .runAllSettled([['SENTINEL', 'MASTER', monitoredMasterName(topology)]])
        .catch(unresponsiveBeforeFaultHandler(name));
      return flatReplyToMap(reply);
    }),
  );
  const valuesOf = (name: string): string =>
    [...new Set(views.flatMap((view) => view?.get(name) ?? []))].sort().join(', ');
  return {
    ...(pollResult?.kind === 'data' && {
      version: `${pollResult.server.product} ${pollResult.server.version}`,
    }),
    masters: String(topologyStructure(topology).shards.length),
    replicas: String(shard?.replicas.filter(observedRole).length ?? 0),
    sentinels: String(sentinels.length),
    ...Object.fromEntries(
      views.length === 0 ? [] : COMPARED_SENTINEL_SETTINGS.map((name) => [name, valuesOf(name)]),
    ),
    ...pickSettings((await readNodeSettings(monitor, master)).config),
  };
}

/** Picks settings from all that a server reported. */
const pickSettings = (config: ReadonlyMap<string, string> | undefined): DrillSettings =>
  Object.fromEntries([...(config ?? [])].filter(([name]) => DRILL_SETTINGS.includes(name)));
