import { errorMessage, Failure } from '../../core/model/failure';
import type { Info } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeByName, observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { shardFor } from '../failover/plan-failover';
import { isServerTrouble, type Task } from '../nodes/node-handle';
import { readInfo } from '../nodes/node-state';
import { NotYet, waitUntil } from '../nodes/wait';
import { LOADED_MS } from '../servers/temporary-server';
import { hasReached, judgeRestart, positionIn, type Verdict } from './master-data';

/** A master just before it stopped. */
export interface LastState {
  readonly info: Info;
  /** Whether it is certain that it accepted no write after that. */
  readonly wasPaused: boolean;
  /** The replicas that had all its writes. */
  readonly complete: readonly NodeSnapshot[];
  /** Ids of the nodes that were masters beside it. */
  readonly rivals: readonly string[];
}

/** A master is back, but it or its successor lacks data. */
export class DataNotLoaded extends Failure {}

/**
 * Checks that a master that has been started again, or the replica that has replaced it, has what it had.
 * @returns a remark if it was replaced, or if that could not be checked
 * @throws DataNotLoaded, Failure, Cancelled
 */
export async function confirmData(
  task: Task,
  node: NodeSnapshot,
  last: LastState,
): Promise<Text | undefined> {
  const { monitor } = task;
  const unchecked = (why: string): Text =>
    text('{0} has restarted, but whether it has all of its data was not checked: {1}', node.name, why);
  try {
    const own = await loadedInfo(task, node);
    const topology = await monitor.query(task.topology.id);
    const family = shardFor(topology, node.id);
    const before = last.complete.map(({ id }) => id);
    const successor =
      topology.nodes.find((one) => before.includes(one.id) && observedRole(one) === 'master') ??
      (family?.master?.id === node.id ? undefined : family?.master);
    // It was a second master, and its start has compared it with the one that it now follows.
    if (
      successor &&
      last.rivals.includes(successor.id) &&
      observedRole(findNodeByName(topology, node.id)) === 'replica'
    )
      return undefined;
    const verdict = successor
      ? judgeSuccessor(await readInfo(monitor, successor), last, before.includes(successor.id))
      : judgeRestart(last.info, own, last.wasPaused);
    if (verdict.kind === 'missing') throw notLoaded(node, successor, verdict.why);
    if (verdict.kind === 'unchecked') return unchecked('its counters do not show what it has loaded');
    return (
      successor &&
      text('{0} became master while {1} was down, and has all of its writes', successor.name, node.name)
    );
  } catch (error) {
    if (!isServerTrouble(error)) throw error;
    return unchecked(errorMessage(error));
  }
}

function loadedInfo({ monitor, operation: { signal, step } }: Task, node: NodeSnapshot): Promise<Info> {
  const look = async (): Promise<Info | NotYet> => {
    const info = await readInfo(monitor, node, 'all');
    return info.get('loading') === '1' ? new NotYet('loading:1') : info;
  };
  const options = { signal, step, timeoutMs: LOADED_MS, everyMs: 200 };
  return waitUntil(text('{0} is loading its data', node.name), look, options);
}

/** @param wasComplete a replica that was compared key by key has all data, although its offset is lower */
function judgeSuccessor(info: Info, last: LastState, wasComplete: boolean): Verdict {
  const position = positionIn(last.info);
  if (wasComplete || hasReached(info, position)) return { kind: 'found' };
  return { kind: 'missing', why: `it has not received offset ${position.offset} of the replication history` };
}

const notLoaded = (node: NodeSnapshot, successor: NodeSnapshot | undefined, why: string): DataNotLoaded =>
  new DataNotLoaded(
    successor
      ? text('{0} became master while {1} was down, but lacks some of its writes', successor.name, node.name)
      : text('{0} has restarted, but did not load all of its data', node.name),
    {
      why,
      next: text(
        'Look at the node’s log. If you have a backup with the missing data, use {0}.',
        userAction('restore'),
      ),
      remedies: ['showLog'],
    },
  );
