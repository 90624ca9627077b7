/** A node that is paused or cut off still has its memory, but is not asked like the others. */

import type { Engine } from '../../../core/docker/engine';
import { isExecRunning } from '../../../core/docker/exec/exec';
import { type Freeze, readAbsences } from '../../../core/docker/records/absence-records';
import { replicationFacts, serverFacts } from '../../../core/model/parse/info';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { isPaused } from '../../../core/model/topology';
import type { Info } from '../../nodes/node-state';
import type { Member } from './shard';

/** What we recorded when we paused a node. Undefined if somebody else paused it, or it has run since. @throws Failure */
export async function freezeOf(engine: Engine, node: NodeSnapshot): Promise<Freeze | undefined> {
  if (!isPaused(node)) return undefined;
  const record = (await readAbsences(engine))
    .filter((one) => one.kind === 'freeze')
    .find(({ container }) => container === node.container?.id);
  return record && (await isExecRunning(engine, record.exec)) ? record : undefined;
}

/**
 * To the others, an absent node is one that has crashed, and comes back with all that it had.
 * @param member what it would be if it had just sent that reply
 */
export function absentMember(member: Member, info: Info, hasConfigFile: boolean): Member {
  const leftAt = Number(info.get('server_time_usec')) / 1000;
  const { hints } = member.copy;
  const atMost = (time: number | undefined): number | undefined => time && Math.min(time, leftAt);
  return {
    ...member,
    state: 'stopped',
    exit: 'crash',
    isLinked: false,
    masterUntil: info.get('role') === 'master' ? leftAt : undefined,
    hasConfigFile,
    copy: {
      ...member.copy,
      hints: hints && {
        ...hints,
        changedAt: atMost(hints.changedAt),
        linkedUntil: atMost(hints.linkedUntil),
      },
    },
  };
}

/** A node with the reply that it has given us from inside its container. */
export function withReply(node: NodeSnapshot, info: Info): NodeSnapshot {
  const replication = replicationFacts(info);
  if (!replication) return node;
  const server = serverFacts(info);
  return {
    ...node,
    answer: { kind: 'data', at: Date.now(), tookMs: 0, server, replication, cluster: undefined },
  };
}
