import { killContainer } from '../../core/docker/containers/containers';
import { startServer } from '../../core/docker/containers/start-server';
import { assertChecks, type Check } from '../../core/model/checks';
import { causedBy, errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { monitoredName } from '../../core/model/health/node-health';
import { namesOf } from '../../core/model/node-names';
import type { NodeRef } from '../../core/model/node-ref';
import { LockLost, type OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { containerOf, masterOf, observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl } from '../../core/monitor/roles';
import {
  connectNodes,
  explained,
  type FailoverNode,
  failWith,
  roleOf,
  type Task,
} from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { WriteBlocks } from '../nodes/write-blocks';
import { recordConsent } from '../start-stop/newest-copy/record-stop';
import { releaseHolds } from '../start-stop/release-holds';
import { checkReadiness, readConsequences, replicaOfRefusal } from './check-readiness';
import { electReplica } from './cluster-failover';
import {
  type FailoverOutcome,
  nodeByRef,
  nodeRef,
  type PromoteMethod,
  type Promotion,
} from './failover-plan';
import { keepOverwritten } from './keep-overwritten';
import { failingOver, promotions, shardFor } from './plan-failover';
import { leftLoading, rejoinAsReplicas } from './rejoin-as-replica';
import { prepareSavingRoles } from './save-roles';
import {
  notEverySentinel,
  prepareSentinels,
  proveSentinelsReport,
  readDeployment,
} from './sentinel-failover';
import { type FailoverContext, makeMaster, proveRoles, redirect, StepLog } from './switch-roles';
import { untilElectable } from './until-electable';

interface PromoteOptions {
  /** The old master is started right afterwards. */
  readonly isForStart?: boolean | undefined;
  /** The caller has compared the replicas, and backed up what they would lose. */
  readonly isCompared?: boolean;
}

/**
 * Promotes a replica whose master is gone. Writes that the old master acknowledged but did not replicate are lost; how
 * many is unknown (`lostBytes` is undefined). A master that still responds is left alone, except when a cluster has
 * lost most of its masters and no election is possible.
 * @param method as planned (see topologies/failover/plan-failover.ts); refused if the plan would now be different
 * @throws Failure naming the node that did not respond as expected; Cancelled until the replica is promoted
 */
export async function promote(
  monitor: NodeControl,
  topologyId: string,
  nodeId: string,
  method: PromoteMethod,
  operation: OperationContext,
  { isForStart = false, isCompared }: PromoteOptions = {},
): Promise<FailoverOutcome> {
  await monitor.connect();
  let topology = await monitor.query(topologyId);
  // Before the plan is final, because the master may return or be replaced during the wait.
  if (
    method === 'force' &&
    (await untilElectable({ monitor, topology, operation }, planned(topology, nodeId, method), true))
  )
    topology = await monitor.query(topologyId);
  const task = { monitor, topology, operation };
  const promotion = {
    ...planned(topology, nodeId, method),
    ...(isCompared && { overwrites: [] }),
    // The caller makes it a replica before anybody can reach it.
    ...(isForStart && { fenced: undefined }),
  };
  try {
    const outcome = await carryOut(task, promotion, isForStart);
    // Whoever promotes a replica has been told what it lacks.
    const replaced = promotion.absent.map(({ id }) => id);
    // Without a file that names its successor, only this record makes a master that we have just killed start as a replica.
    const isKilledUntold = promotion.fenced !== undefined && outcome.untold !== undefined;
    if (isKilledUntold) await monitor.relist();
    const stopped = topology.nodes
      .map((node) => (isKilledUntold && monitor.store.findNode(node.id)?.node) || node)
      .filter(({ id, container }) => replaced.includes(id) && container?.state === 'exited');
    if (!isForStart) for (const node of stopped) await recordConsent(task, node);
    await releaseHolds({ monitor, operation }, topologyId, { replaced });
    return outcome;
  } finally {
    await monitor.askAll(topologyId);
  }
}

async function carryOut(task: Task, promotion: Promotion, isForStart: boolean): Promise<FailoverOutcome> {
  const { monitor, topology, operation } = task;
  const { method } = promotion;
  const actor = await connectNodes(task);
  const steps = new StepLog(operation, monitor.log);
  const to = actor(promotion.to);
  const others = promotion.others.map(actor);
  const readiness = await checkReadiness(task, { to, others, isForStart }).catch(
    failWith(text('{0} was not promoted', to.name)),
  );
  await using blocks = new WriteBlocks(task);
  steps.remarks.push(...(await keepOverwritten(task, promotion.overwrites, blocks)));
  // Comparing takes time, in which the master may have returned or been replaced.
  if (promotion.overwrites.length > 0) planned(await monitor.query(topology.id), promotion.to.id, method);
  const saveRoles = await prepareSavingRoles(task);
  throwIfCancelled(operation.signal);
  blocks.confirm();
  const engine = await monitor.connect();
  const fenced = topology.nodes.find((n) => n.id === promotion.fenced?.id);
  if (fenced) {
    await assertPermission(to);
    steps.note(
      text(
        'Killing {0}, which is not responding, so that it cannot come back as a second master',
        fenced.name,
      ),
    );
    await operation.proveLock?.();
    await killContainer(engine, containerOf(fenced).id, 'SIGKILL');
  }
  // Done before there is a new master: if this process dies now, none of the old ones comes back as a second master.
  const rejoining = method === 'promote' ? await rejoin(task, promotion, steps) : undefined;
  steps.note(text('Promoting {0}', to.name));
  const promoting = {
    to,
    others: others.filter((node) => !readiness.stranded.includes(node)),
    isWritable: readiness.isWritable,
    isEveryReplica: readiness.stranded.length === 0,
    steps,
    saveRoles,
  };
  let checks: readonly Check[];
  try {
    checks =
      method === 'promote'
        ? await promoteReplica(task, promoting, promotion.sentinels.map(actor))
        : await electReplica(promoting, answering(topology).map(actor), method);
  } catch (error) {
    if (error instanceof LockLost) throw error;
    const role = await roleOf(to, 1000).catch((again: unknown) => errorMessage(again));
    if (role === 'master') await rejoining?.bringBack();
    else if (role === 'slave') await rejoining?.undo();
    if (role !== 'master' && fenced)
      throw new Failure(text('{0} was not promoted', to.name), {
        ...causedBy(error),
        // Not started here: it may have lost data that its replicas still have, and they would copy that.
        next: text('{0} was killed and remains stopped. Start it.', fenced.name),
        remedies: ['showLog'],
      });
    const what =
      role === 'master'
        ? text('{0} is now master, but not all nodes could be checked', to.name)
        : text('{0} was not promoted', to.name);
    throw explained(what, error);
  }
  const untold = await rejoining?.bringBack();
  // They may have writes that the new master lacks, so they are left to a repair, which compares them first.
  steps.remarks.push(...leftLoading(topology, untold ?? []));
  const node = nodeByRef(topology, promotion.to);
  const old = node && masterOf(node, topology);
  if (old && !old.container)
    steps.remarks.push(
      text('If {0} is running or comes back, it is a second master: make it a replica.', old.name),
    );
  return {
    from: old?.name ?? namesOf(promotion.absent),
    to: to.name,
    heldMs: 0,
    lostBytes: undefined,
    untold: old?.container && untold?.find((ref) => ref.id === old.id)?.name,
    checks,
    ...(await readConsequences(to, readiness, steps.remarks)),
  };
}

/**
 * Checks that a replica would obey us, before its master is killed for it.
 * @throws Failure when our user lacks the permission, or the command was renamed; NoRoute, NoReply
 */
async function assertPermission(replica: FailoverNode): Promise<void> {
  const refusal = await replicaOfRefusal(replica);
  if (!refusal) return;
  throw new Failure(text('{0} was not promoted', replica.name), {
    why: refusal.message,
    next: text('Nothing was changed.'),
    remedies: ['showLog'],
    cause: refusal,
  });
}

/**
 * Reconfigures stopped old masters to follow the new one.
 * @returns functions that restart the killed master as a replica, or undo the reconfiguration
 */
async function rejoin({ monitor, topology }: Task, { absent, to, fenced }: Promotion, steps: StepLog) {
  await monitor.relist();
  const now = monitor.store.get(topology.id) ?? topology;
  const { untold, undo } = await rejoinAsReplicas(monitor, now, absent, to, steps);
  /** @returns the nodes that could not be reconfigured */
  const bringBack = async (): Promise<readonly NodeRef[]> => {
    for (const ref of untold)
      steps.note(text('{0} may come back as a second master. If it does, make it a replica', ref.name));
    const ended = untold.some((ref) => ref.id === fenced?.id) ? undefined : fenced && nodeByRef(now, fenced);
    if (ended) await startServer(await monitor.connect(), containerOf(ended).id);
    return untold;
  };
  return { undo, bringBack };
}

/** @throws Failure when the replica does not respond, its master does, or this method no longer applies */
function planned(topology: TopologySnapshot, nodeId: string, method: PromoteMethod): Promotion {
  const shard = shardFor(topology, nodeId);
  const node = topology.nodes.find((n) => n.id === nodeId);
  if (!shard || !node) throw new Failure(text('Node {0} no longer exists.', nodeId));
  if (observedRole(node) !== 'replica')
    throw new Failure(text('{0} cannot be promoted: it is not responding as a replica', node.name));
  const busy = failingOver(topology);
  if (busy !== undefined) throw new Failure(text('{0} is already failing over', busy));
  const [found] = promotions(topology, shard, node);
  if (found?.method !== method || (shard.master && method !== 'takeover'))
    throw new Failure(text('{0} cannot be promoted with the chosen method right now', node.name), {
      why: shard.master ? `${shard.master.name} is responding as its master` : undefined,
      next: text('Use {0} again, and choose one of the methods that it offers now.', userAction('failover')),
    });
  return found;
}

const answering = (topology: TopologySnapshot) =>
  topology.nodes.filter((n) => n.answer.kind === 'data').map(nodeRef);

interface Promoting extends Pick<FailoverContext, 'to' | 'others' | 'steps' | 'saveRoles' | 'isWritable'> {
  /** False if `others` leaves out replicas that cannot follow the new master. */
  readonly isEveryReplica: boolean;
}

/**
 * Promotes a replica whose master is gone, makes the others follow it, and informs the sentinels. The sentinels vote
 * first: those that have voted start no failover of their own in the meantime.
 * @throws Failure
 */
async function promoteReplica(
  task: Task,
  { to, others, steps, saveRoles, isWritable, isEveryReplica }: Promoting,
  sentinels: readonly FailoverNode[],
): Promise<Check[]> {
  // Without a majority the sentinels cannot be informed. That must not prevent the promotion, and is reported below.
  const warn = (error: unknown): undefined => void steps.log.warn(errorMessage(error));
  const update =
    sentinels.length === 0
      ? undefined
      : await readDeployment(task, sentinels)
          .then((deployment) => prepareSentinels(deployment, steps))
          .catch(warn);
  await makeMaster(to);
  steps.note(text('{0} is master', to.name));
  try {
    await settleAll(others.map((o) => redirect(o, to)));
  } finally {
    await update?.master(to).catch(warn);
    await update?.settings().catch(warn);
    steps.remarks.push(...(await saveRoles(to, others)));
  }
  if (sentinels.length > 0) {
    const name = monitoredName(task.topology);
    const { what, outcome, evidence } = await proveSentinelsReport(to, { sentinels, name });
    if (outcome === 'passed') steps.note(what);
    else steps.remarks.push(notEverySentinel(to, evidence.join('; ')));
  }
  const checks = await proveRoles(to, others, isWritable);
  assertChecks(checks);
  if (isEveryReplica) steps.note(text('Every replica follows {0}', to.name));
  return checks;
}
