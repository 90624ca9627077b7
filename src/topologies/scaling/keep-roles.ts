import { warnOf } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { ServerAccess } from '../../core/monitor/roles';
import { settleAll } from '../nodes/wait';

const SETTING = 'cluster-allow-replica-migration';

type Member = Pick<NodeRef, 'id' | 'name'>;

/**
 * Drains shards that are about to be removed. Left to themselves, a master that loses its last slot and its replicas
 * become replicas of the receiver, and copy all its data.
 *
 * The setting that prevents this is not saved, and does not affect failovers. So if this process dies meanwhile, or a node
 * refuses the change, no data is at risk.
 * @throws what `drain` throws
 */
export async function keepingRoles<T>(
  monitor: ServerAccess,
  members: readonly Member[],
  drain: () => Promise<T>,
): Promise<T> {
  const changed: Member[] = [];
  const warn = (node: Member, value: string) =>
    warnOf(monitor.log, `${node.name}: ${SETTING} could not be set to ${value}`);
  const turnOff = async (node: Member): Promise<void> => {
    const connection = await monitor.connectionTo(node.id);
    if (fieldsOf(await connection.run(['CONFIG', 'GET', SETTING]))?.get(SETTING) !== 'yes') return;
    changed.push(node);
    await connection.run(['CONFIG', 'SET', SETTING, 'no']);
  };
  const turnOn = async (node: Member): Promise<void> => {
    await (await monitor.connectionTo(node.id)).run(['CONFIG', 'SET', SETTING, 'yes']);
  };
  await settleAll(members.map((node) => turnOff(node).catch(warn(node, 'no'))));
  try {
    return await drain();
  } finally {
    await settleAll(changed.map((node) => turnOn(node).catch(warn(node, 'yes'))));
  }
}
