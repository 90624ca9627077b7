import type { Login } from '../../../../../src/core/model/secrets';
import type { NodeSnapshot } from '../../../../../src/core/model/snapshot';
import type { EngineMonitor } from '../../../../../src/core/monitor/engine-monitor';
import { NodeConnection } from '../../../../../src/core/redis/connection';
import type { RedisReply } from '../../../../../src/core/redis/reply';

/** A node's reply to a command of this user; errors are returned as text. @param login undefined: not logged in */
export async function saysTo(
  monitor: EngineMonitor,
  node: NodeSnapshot,
  login: Login | undefined,
  ...command: string[]
): Promise<RedisReply> {
  const target = monitor.targetTo(node.id);
  if (!target) throw new Error(`no way to ${node.name}`);
  const connection = new NodeConnection({ ...target, readLogin: async () => login });
  try {
    return await connection.run(command);
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  } finally {
    connection.close();
  }
}

/** Those of the commands that a node refuses this user for lack of permission. */
export async function refused(
  monitor: EngineMonitor,
  node: NodeSnapshot,
  login: Login | undefined,
  commands: readonly string[],
): Promise<string[]> {
  const answers = await Promise.all(
    commands.map(async (c) => String(await saysTo(monitor, node, login, ...c.split(' ')))),
  );
  return commands.filter((_, i) => answers[i]?.startsWith('NOPERM'));
}
