import type { Engine } from '../../core/docker/engine';
import { exec } from '../../core/docker/exec/exec';
import { assertChecks } from '../../core/model/checks';
import { ownSlots } from '../../core/model/cluster-facts';
import { Failure, isFailure, warnOf } from '../../core/model/failure';
import { namesOf } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { parseInfo } from '../../core/model/parse/info';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { Login } from '../../core/model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { masterNameOf, type SentinelSpec, type Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { containerOf, observedRole } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { removeUnkeptSnapshots } from '../backup/snapshots/data-files';
import { replicateFrom, waitForServer } from '../create/configure-replication';
import { introduce, monitor } from '../create/configure-sentinels';
import { markComplete, PROOF_MS } from '../create/create-topology';
import { cliCommand } from '../nodes/cli-command';
import { isData, type NodeHandle, remainingNodes, singleMaster, type Task } from '../nodes/node-handle';
import { NotYet, settleAll, waitUntil } from '../nodes/wait';
import { checkTopology } from '../verify/verify-topology';
import { copyMonitorOptions, copySettings, missingIndexes, otherVersion } from './copy-settings';
import { COPY_DATA_MS, joinCluster, replicasNeeded } from './join-cluster';

/**
 * Joins running servers to a topology, checks all nodes together, and marks the new ones as complete. May be repeated
 * after an interruption.
 * @param spec the topology's spec after the addition
 * @param of the id of the master that a new replica follows. By default, that of the shard that it was created for
 * @param slotsFollow whether the caller checks the search indexes of a new shard itself
 * @returns remarks on how the new nodes still differ from their peers
 * @throws Failure, Cancelled
 */
export async function join(
  { monitor, topology, operation }: Task,
  added: readonly NodeHandle[],
  spec: Spec,
  { of, slotsFollow }: { readonly of?: string | undefined; readonly slotsFollow?: boolean } = {},
): Promise<Text[]> {
  const engine = await monitor.connect();
  const present = await remainingNodes(monitor, topology);
  const copied = await settleAll(
    added.map(async (node) => {
      await waitForServer(node, operation.signal);
      const peers = present.filter((peer) => isData(peer) === isData(node));
      const master = modelMaster(topology, of, node.shard);
      const model = peers.find(({ containerId }) => containerId === master?.container?.id) ?? peers[0];
      if (!model) return [];
      const remarks = [...(await copySettings(model, node, peers)), ...(await otherVersion(model, node))];
      return node.role === 'master' && !slotsFollow
        ? [...remarks, ...(await missingIndexes(model, node))]
        : remarks;
    }),
  );
  const remarks = copied.flat();
  if (spec.shape === 'cluster') {
    const container = topology.nodes.find(({ id }) => id === of)?.container?.id;
    const chosen = present.find(({ containerId }) => containerId === container);
    const masterOf = (r: NodeHandle) => chosen ?? masterFor(r, topology, [...present, ...added]);
    await joinCluster(present, added, masterOf, operation);
    for (const master of added.filter(({ role }) => role === 'master'))
      remarks.push(...(await tooFewReplicas(master)));
  } else {
    const master = singleMaster(present);
    const sentinels = present.filter((m) => m.role === 'sentinel');
    const data = added.filter((m) => m.role !== 'sentinel');
    const watchers = added.filter((m) => m.role === 'sentinel');
    await Promise.all(
      data.map(async (replica) => {
        operation.step(text('{0} synchronizes with {1}', replica.name, master.name));
        await replicateFrom(replica, master, operation.signal, COPY_DATA_MS);
      }),
    );
    if (data.length > 0 && sentinels.length > 0) {
      const ours = topology.origin === 'created' ? topology.nodes : [];
      const hurry = async ({ containerId }: NodeHandle): Promise<void> => {
        const node = ours.find(({ container }) => container?.id === containerId);
        if (node) await hurrySentinel(monitor, node);
      };
      await untilDetected(master, sentinels, masterNameOf(spec), hurry, operation);
    }
    if (watchers.length > 0 && spec.shape === 'sentinel') {
      const login = await monitor.credentials.loginOf(topology.id, 'sentinel');
      remarks.push(...(await joinSentinels(engine, master, sentinels, watchers, spec, login, operation)));
    }
  }
  operation.step(text('Checking that the topology is ready'));
  assertChecks(await checkTopology(spec, [...present, ...added], PROOF_MS, operation.signal));
  if (added.some(({ role }) => role === 'replica')) {
    const followed = modelMaster(topology, of, added[0]?.shard)?.container?.id;
    const master = added.some(({ role }) => role === 'master')
      ? []
      : present.filter(({ containerId }) => containerId === followed);
    await removeUnkeptSnapshots(monitor, [...master, ...added]);
  }
  for (const m of added) await markComplete(engine, [{ id: m.containerId }]);
  return remarks;
}

async function tooFewReplicas(master: NodeHandle): Promise<Text[]> {
  const needed = await replicasNeeded(master);
  const present = await replicasOf(master);
  if (present >= needed) return [];
  return [
    text(
      '{0} rejects writes, because it has {1} replicas and min-replicas-to-write is {2}. Add replicas before you move slots to it.',
      master.name,
      present,
      needed,
    ),
  ];
}

/** The master whose settings a new data node gets: the one that it may have to replace, or else one that serves slots. */
export function modelMaster(
  { nodes }: TopologySnapshot,
  of: string | undefined,
  shard?: number,
): NodeSnapshot | undefined {
  const masters = nodes.filter((node) => observedRole(node) === 'master');
  return (
    masters.find(({ id }) => id === of) ??
    masters.find((node) => node.shard === shard) ??
    masters.find((node) => ownSlots(node).length > 0) ??
    masters[0]
  );
}

/** The master of the shard that a new replica was created for; for a new shard, it is new as well. @throws Failure */
function masterFor(
  replica: NodeHandle,
  topology: TopologySnapshot,
  nodes: readonly NodeHandle[],
): NodeHandle {
  const masters = nodes.filter((m) => m.role === 'master');
  // Nodes can move to other shards, but their labels do not change. So the node that reports being master comes first,
  // then the one that was created as master.
  const kin = topology.nodes.find((n) => n.shard === replica.shard && observedRole(n) === 'master');
  const found =
    masters.find((m) => m.containerId === kin?.container?.id) ??
    masters.find((m) => m.shard === replica.shard);
  if (!found) throw new Failure(text('The shard that {0} was created for has no master', replica.name));
  return found;
}

/** Sentinels ask a master for its replicas every 10 s. In ms. */
const SENTINELS_SEE_MS = 25_000;

/** After how many looks a sentinel is hurried again. */
const HURRIED_EVERY = 20;

/** Waits until the sentinels know all replicas of their master. @throws Failure, Cancelled */
async function untilDetected(
  master: NodeHandle,
  sentinels: readonly NodeHandle[],
  name: string,
  hurry: (sentinel: NodeHandle) => Promise<void>,
  operation: OperationContext,
): Promise<void> {
  operation.step(text('Waiting for the sentinels to detect the new replica'));
  let looks = 0;
  await waitUntil(
    text('waiting for every sentinel to detect the new replica'),
    async () => {
      const replicas = await replicasOf(master);
      const known = await Promise.all(sentinels.map((s) => replicasKnownTo(s, name)));
      const blind = sentinels.filter((_, i) => (known[i] ?? 0) < replicas);
      // On a busy machine, a sentinel may miss its moment.
      if (looks++ % HURRIED_EVERY === 0) await settleAll(blind.map(hurry));
      return blind.length === 0 ? true : new NotYet(`${namesOf(blind)} know fewer than ${replicas} replicas`);
    },
    { signal: operation.signal, timeoutMs: SENTINELS_SEE_MS, everyMs: 50 },
  );
}

/** Number of replicas connected to a master. @throws NoRoute, NoReply, ServerError */
export async function replicasOf(master: NodeHandle): Promise<number> {
  const info = parseInfo(String(await master.connection.run(['INFO', 'replication'])));
  return Number(info.get('connected_slaves') ?? 0);
}

async function replicasKnownTo(sentinel: NodeHandle, name: string): Promise<number> {
  const fields = fieldsOf(await sentinel.connection.run(['SENTINEL', 'MASTER', name]));
  return Number(fields?.get('num-slaves') ?? 0);
}

/**
 * Makes new sentinels monitor the master with the settings of the existing ones, introduces all of them to each other,
 * and sets the same quorum on all. May be repeated.
 * @throws Failure naming the node that did not respond as expected; Cancelled
 */
async function joinSentinels(
  engine: Engine,
  master: NodeHandle,
  present: readonly NodeHandle[],
  added: readonly NodeHandle[],
  spec: SentinelSpec,
  login: Login | undefined,
  operation: OperationContext,
): Promise<Text[]> {
  operation.step(text('The new sentinels start monitoring {0}', master.name));
  const name = masterNameOf(spec);
  await Promise.all(added.map((s) => monitor(s, master, { ...spec, name }, login)));
  const [model] = present;
  const remarks = model ? await settleAll(added.map((s) => copyMonitorOptions(engine, model, s, name))) : [];
  await introduce([...present, ...added], master, await replicasOf(master), name, operation.signal);
  await setQuorum([...present, ...added], name, spec.quorum);
  return remarks.flat();
}

/** Sets the quorum of sentinels, which save it, and reads it back. @throws Failure, ServerError, NoRoute, NoReply */
export async function setQuorum(
  sentinels: readonly NodeHandle[],
  name: string,
  quorum: number,
): Promise<void> {
  await Promise.all(
    sentinels.map(async (s) => {
      await s.connection.run(['SENTINEL', 'SET', name, 'quorum', String(quorum)]);
      const found = Number(fieldsOf(await s.connection.run(['SENTINEL', 'MASTER', name]))?.get('quorum'));
      if (found !== quorum)
        throw new Failure(text('{0} reports quorum {1} instead of {2}', s.name, found, quorum));
    }),
  );
}

/** A sentinel trusts a reply for only two or three periods, so this must not be shorter than its timer's tick. ms */
const SHORT_MS = 100;

/** Runs in the sentinel's container, so it sets the period back even if this process dies or stands still. */
const HURRY_SCRIPT = `exec >/dev/null 2>&1
"$@" SENTINEL DEBUG INFO-PERIOD ${SHORT_MS}; sleep 0.2; "$@" SENTINEL DEBUG INFO-PERIOD "$0"`;

/**
 * Makes a sentinel that was created here ask its master for replicas now, instead of within 10 s. Only the period decides
 * when it asks (sentinel.c, sentinelSendPeriodicCommands): a new connection does not, and SENTINEL RESET makes it forget
 * the other sentinels. Before Redis 7 the period is fixed, and this does nothing.
 * @throws NoRoute, NoReply, ServerError
 */
async function hurrySentinel(monitor: NodeControl, sentinel: NodeSnapshot): Promise<void> {
  const connection = await monitor.connectionTo(sentinel.id);
  const [periods] = await connection.batch([['SENTINEL', 'DEBUG']]);
  const usual = fieldsOf(periods)?.get('INFO-PERIOD');
  // The script of a process that was just killed may not have ended yet.
  if (usual === undefined || Number(usual) <= SHORT_MS) return;
  const command = ['sh', '-c', HURRY_SCRIPT, usual, ...cliCommand(sentinel, false)];
  const late = warnOf(monitor.log, `${sentinel.name} looks for replicas at its usual time`, isFailure);
  await exec(await monitor.connect(), containerOf(sentinel).id, command).catch(late);
  // In case the script was cut short.
  await connection.run(['SENTINEL', 'DEBUG', 'INFO-PERIOD', usual]);
}
