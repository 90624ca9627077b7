import { isIdentitySetting, type ServerSettings } from '../../core/model/config/server-settings';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { ServerAccess } from '../../core/monitor/roles';
import { applySettings } from '../../topologies/nodes/server-settings';

/**
 * Gives a restarted server the settings and users that it had only in memory, such as a `masterauth` that an earlier
 * repair could not save.
 * @returns a remark on those that it refuses
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function keepSettings(
  monitor: ServerAccess,
  node: NodeSnapshot,
  settings: ServerSettings,
): Promise<Text[]> {
  // A new container may have another address, from which its start script has set these.
  const { refused } = await applySettings(await monitor.connectionTo(node.id), settings, isIdentitySetting);
  if (refused.length === 0) return [];
  const list = refused.map(({ name, why }) => `${name} (${why})`).join(', ');
  return [text('These settings of {0} could not be restored after its restart: {1}.', node.name, list)];
}
