import { hasAllKeysOf } from '../../core/model/copies/compare-replies';
import { Failure } from '../../core/model/failure';
import { parseInfo, replicationFacts, serverFacts } from '../../core/model/parse/info';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import { FOLLOW_NOBODY, PROMOTE } from '../../topologies/failover/failover-plan';
import type { CommandStep } from './plans/repair-plan';

/**
 * Ends the writes on a master that a step is about to make a replica because it has no data of its own, and checks that
 * this is still true. As a replica of nobody, it rejects writes for as long as it takes; a pause could expire between the
 * check and the step. A master whose data the user has given up is left to the step.
 * @param checked the topology in which the step was found to be safe
 * @throws Failure if a client has written to it, after making it a master again; NoRoute, NoReply
 */
export async function stepDown(
  connection: NodeConnection,
  step: CommandStep,
  checked: TopologySnapshot,
  timeoutMs: number,
): Promise<void> {
  const [node, master] = [step.node.id, step.follows].map((id) => checked.nodes.find((n) => n.id === id));
  if (!master || node?.answer.kind !== 'data' || observedRole(node) !== 'master') return;
  if (!hasAllKeysOf(master, node)) return;
  const [refusal, reply] = await connection.batch([FOLLOW_NOBODY, ['INFO']], timeoutMs);
  if (refusal instanceof ServerError)
    throw new Failure(text('{0} rejects {1}', node.name, 'REPLICAOF'), {
      why: refusal.message,
      remedies: ['retry', 'showLog'],
    });
  const info = parseInfo(String(reply));
  const replication = replicationFacts(info);
  // It has been a replica for only this one command, so no client has written to it as one.
  const answer = replication && {
    ...node.answer,
    server: serverFacts(info),
    replication: { ...replication, readOnly: true },
  };
  if (answer && hasAllKeysOf(master, { ...node, answer })) return;
  await connection.run(PROMOTE, timeoutMs);
  throw new Failure(
    text('{0} is itself a master and has keys that {1} may not have', node.name, master.name),
    {
      next: text(
        'A client has just written to it, so it stays a master. Use {0} again to see the current plan.',
        userAction('repair'),
      ),
    },
  );
}
