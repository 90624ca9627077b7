import { randomUUID } from 'node:crypto';
import type { CommandExchange, ReadinessCheck } from '../../core/model/checks';
import { errorMessage, throwIfCancelled } from '../../core/model/failure';
import { slotOwnershipSignature } from '../../core/model/parse/cluster-nodes';
import { parseInfo } from '../../core/model/parse/info';
import { flatRepliesToMaps, flatReplyToMap } from '../../core/model/parse/sentinel';
import { isPeerFailing } from '../../core/model/poll-results/peer-reports';
import { countSlots, type SlotRange } from '../../core/model/slot-ranges';
import { findKeyInSlots } from '../../core/model/slots/key-slot';
import type { ClusterView } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { type RedisReply, ServerError } from '../../core/redis/reply';
import { type PollOptions, poll } from '../../core/wait';
import {
  addressForPeers,
  handleHasAddress,
  type NodeHandle,
  parseClusterViewReplies,
} from '../nodes/node-handle';

/** The result of a check: its evidence, and whether it passed. */
interface CheckResult {
  readonly passed: boolean;
  readonly evidence: readonly string[];
}

/** How long a check that fails is repeated. */
export type CheckRetryOptions = Required<Pick<PollOptions, 'timeoutMs' | 'signal'>>;

/**
 * Repeats a check until it passes or time runs out, and returns the last result. An error counts as a failed check.
 * @throws Cancelled
 */
export async function checkUntilPassed(
  what: Text,
  { timeoutMs, signal }: CheckRetryOptions,
  runCheck: (transcript: CheckTranscript) => Promise<CheckResult>,
): Promise<ReadinessCheck> {
  const attempt = async () => {
    throwIfCancelled(signal);
    const transcript = new CheckTranscript();
    const result = await runCheck(transcript).catch(
      (error: unknown): CheckResult => ({ passed: false, evidence: [errorMessage(error)] }),
    );
    return { ...result, exchanges: transcript.exchanges };
  };
  const pollOptions = { timeoutMs, intervalMs: 25 };
  const { passed, evidence, exchanges } = await poll(attempt, (result) => result.passed, pollOptions);
  return { what, outcome: passed ? 'passed' : 'failed', evidence, exchanges };
}

type NodeTest<Node = NodeHandle> = (
  node: Node,
  transcript: CheckTranscript,
) => Promise<{ ok: boolean; evidenceLine: string }>;

/** {@link checkUntilPassed} for a test that all nodes have to pass, with a line of evidence for each. */
export function checkEachNode<Node extends NodeHandle>(
  what: Text,
  nodes: readonly Node[],
  retry: CheckRetryOptions,
  test: NodeTest<Node>,
): Promise<ReadinessCheck> {
  return checkUntilPassed(what, retry, async (transcript) => {
    const results = await Promise.all(
      nodes.map(async (node) => ({ node, ...(await test(node, transcript)) })),
    );
    return {
      passed: results.every((f) => f.ok),
      evidence: results.map((f) => `${f.node.name}: ${f.evidenceLine}`),
    };
  });
}

/** Checks that all nodes report a working cluster, agree, and cover all slots, and that writes reach the replicas. */
export async function verifyCluster(
  nodes: readonly NodeHandle[],
  retry: CheckRetryOptions,
  allowWrites = true,
): Promise<ReadinessCheck[]> {
  // Equal config epochs are worth waiting out before slots move again, but are no error: the masters resolve them at
  // their next ping.
  const epochTieDeadline = performance.now() + retry.timeoutMs * 0.9;
  const clusterChecks = await Promise.all([
    checkEachNode(text('Every node reports cluster_state:ok'), nodes, retry, async (node, transcript) => {
      const { state } = await readView(node, transcript, CLUSTER_INFO);
      return { ok: state === 'ok', evidenceLine: state };
    }),
    checkUntilPassed(text('All nodes agree about slot ownership'), retry, async (transcript) => {
      const nodeViews = await readViews(nodes, transcript);
      const signatures = new Set(nodeViews.map((v) => slotOwnershipSignature(v.view)));
      return {
        passed: signatures.size === 1,
        evidence: [
          signatures.size === 1
            ? `${nodeViews.length} of ${nodeViews.length} nodes agree`
            : `${nodeViews.length} nodes, ${signatures.size} opinions`,
        ],
      };
    }),
    checkUntilPassed(text('All 16384 slots are covered'), retry, async (transcript) => {
      const [first] = await readViews(nodes.slice(0, 1), transcript);
      const slotOwners = (first?.view.peers ?? []).filter((p) => p.slots.length > 0);
      const failingOwners = slotOwners.filter(isPeerFailing);
      const coveredSlotCount = slotOwners.reduce((sum, p) => sum + countSlots(p.slots), 0);
      const epochs = slotOwners.map((p) => p.configEpoch);
      const areEpochsDistinctOrTimedOut =
        new Set(epochs).size === epochs.length || performance.now() >= epochTieDeadline;
      return {
        passed: coveredSlotCount === 16384 && failingOwners.length === 0 && areEpochsDistinctOrTimedOut,
        evidence: [
          `${coveredSlotCount} slots, ${slotOwners.length} masters, epochs ${epochs.sort((a, b) => a - b).join(', ')}`,
          ...failingOwners.map(
            (p) => `${p.ip}:${p.port} with ${countSlots(p.slots)} slots: ${p.flags.join(',')}`,
          ),
        ],
      };
    }),
  ]);
  let views: readonly NodeClusterView[] = [];
  const noRetry = { ...retry, timeoutMs: 0 };
  const respondCheck = await checkUntilPassed(
    text('All running nodes respond'),
    noRetry,
    async (transcript) => {
      views = await readViews(nodes, transcript);
      return { passed: true, evidence: [] };
    },
  );
  if (respondCheck.outcome === 'failed') return [...clusterChecks, respondCheck];
  return [...clusterChecks, ...(await verifyShards(views, retry, allowWrites))];
}

type NodeClusterView = { readonly node: NodeHandle; readonly view: ClusterView };

const CLUSTER_NODES = ['CLUSTER', 'NODES'];

const CLUSTER_INFO = ['CLUSTER', 'INFO'];

async function readView(
  node: NodeHandle,
  transcript: CheckTranscript,
  commandToRecord: string[],
): Promise<ClusterView> {
  return parseClusterViewReplies(
    node,
    await transcript.batch(node, [CLUSTER_NODES, CLUSTER_INFO], [commandToRecord]),
  );
}

const readViews = (nodes: readonly NodeHandle[], transcript: CheckTranscript): Promise<NodeClusterView[]> =>
  Promise.all(nodes.map(async (node) => ({ node, view: await readView(node, transcript, CLUSTER_NODES) })));

async function verifyShards(
  views: readonly NodeClusterView[],
  retry: CheckRetryOptions,
  allowWrites: boolean,
): Promise<ReadinessCheck[]> {
  const nodesByClusterId = new Map(views.map((v) => [v.view.myId, v.node]));
  const peers = views[0]?.view.peers ?? [];
  const shards = peers.flatMap((peer) => {
    const master = nodesByClusterId.get(peer.id);
    const [slots] = peer.slots;
    const replicas = peers.flatMap((r) => (r.masterId === peer.id ? (nodesByClusterId.get(r.id) ?? []) : []));
    return master && slots ? [{ master, slots, replicas }] : [];
  });
  const checks = await Promise.all(
    shards.map(async ({ master, slots, replicas }) => [
      ...(replicas.length > 0 ? [await verifyReplicationLinks(master, replicas, retry)] : []),
      ...(allowWrites ? [await verifyWriteReplicates(master, replicas, slots, retry)] : []),
    ]),
  );
  return checks.flat();
}

/** Expiry of the test key in seconds, in case it is not deleted. */
const PROBE_KEY_TTL_SECONDS = 60;

/** Checks that every replica follows this master and that its link is up. */
export function verifyReplicationLinks(
  master: NodeHandle,
  replicas: readonly NodeHandle[],
  retry: CheckRetryOptions,
): Promise<ReadinessCheck> {
  const what = text('Every replica is connected to {0}', master.name);
  return checkEachNode(what, replicas, retry, async (replica, transcript) => {
    const info = parseInfo(String(await transcript.run(replica, ['INFO', 'replication'])));
    const masterAddress = `${info.get('master_host')}:${info.get('master_port')}`;
    const link = info.get('master_link_status') ?? '-';
    return {
      ok: link === 'up' && handleHasAddress(master, masterAddress),
      evidenceLine: `${info.get('role')} of ${masterAddress}, link ${link}`,
    };
  });
}

/**
 * Checks that a write on the master can be read on every replica: writes a test key (in the given slots of a cluster),
 * reads it everywhere, and deletes it.
 */
export async function verifyWriteReplicates(
  master: NodeHandle,
  replicas: readonly NodeHandle[],
  slots: SlotRange | undefined,
  retry: CheckRetryOptions,
): Promise<ReadinessCheck> {
  const value = randomUUID();
  const keyPrefix = `redis-topology-lab:probe:${value}:`;
  const key = slots ? findKeyInSlots(keyPrefix, slots) : keyPrefix;
  let setExchange: CommandExchange | undefined;
  const check = await checkUntilPassed(
    describeWriteCheck(master, replicas.length),
    retry,
    async (transcript) => {
      if (!setExchange) {
        const command = ['SET', key, value, 'EX', String(PROBE_KEY_TTL_SECONDS)];
        setExchange = { node: master.name, command, reply: await master.connection.run(command) };
      }
      const reads = await Promise.all(
        replicas.map(async (replica) => ({
          name: replica.name,
          readValue: await readKeyOnReplica(transcript, replica, key, slots !== undefined),
        })),
      );
      const lines = reads.map(
        (f) => `GET on ${f.name}: ${f.readValue === value ? 'the value written' : f.readValue}`,
      );
      return {
        passed: reads.every((f) => f.readValue === value),
        evidence: [`SET on ${master.name}: OK`, ...lines],
      };
    },
  );
  if (!setExchange) return check;
  const exchanges = [setExchange, ...(check.exchanges ?? [])];
  return master.connection.run(['DEL', key]).then(
    () => ({ ...check, exchanges }),
    (error: unknown) => {
      const evidence = [...check.evidence, `DEL on ${master.name}: ${errorMessage(error)}`];
      return { ...check, outcome: 'failed', evidence, exchanges };
    },
  );
}

function describeWriteCheck({ name }: NodeHandle, replicaCount: number): Text {
  if (replicaCount === 0) return text('A key can be written on {0}', name);
  return replicaCount === 1
    ? text('A key written on {0} can be read on its replica', name)
    : text('A key written on {0} can be read on each of its {1} replicas', name, replicaCount);
}

async function readKeyOnReplica(
  transcript: CheckTranscript,
  replica: NodeHandle,
  key: string,
  isCluster: boolean,
): Promise<string> {
  const commands = isCluster ? [['READONLY'], ['GET', key], ['READWRITE']] : [['GET', key]];
  const reply = (await transcript.batch(replica, commands))[isCluster ? 1 : 0];
  return reply instanceof ServerError ? reply.message : String(reply ?? '(nil)');
}

interface ExpectedSentinelState {
  readonly name: string;
  /** Undefined when the master is unclear; the sentinels are then not asked for it. */
  readonly master: NodeHandle | undefined;
  readonly replicaCount: number;
  readonly sentinelCount: number;
  /** Whether the check fails if the sentinels still list nodes that were removed. */
  readonly rejectsRemovedNodes: boolean;
}

/**
 * Checks that the sentinels monitor the right master, know all nodes, can reach a quorum, and can save their
 * configuration.
 */
export function verifySentinels(
  { name, master, replicaCount: replicas, sentinelCount, rejectsRemovedNodes }: ExpectedSentinelState,
  sentinels: readonly NodeHandle[],
  retry: CheckRetryOptions,
  allowWrites = true,
): Promise<ReadinessCheck[]> {
  const checkEachSentinel = (what: Text, test: NodeTest): Promise<ReadinessCheck> =>
    sentinels.length > 0
      ? checkEachNode(what, sentinels, retry, test)
      : // Without any sentinels the check fails.
        checkUntilPassed(what, retry, async () => ({ passed: false, evidence: [] }));
  const otherSentinelCount = sentinelCount - 1;
  const checkMonitoredMaster = (expectedMaster: NodeHandle): Promise<ReadinessCheck> =>
    checkEachSentinel(
      text('Every sentinel monitors “{0}” at {1}', name, addressForPeers(expectedMaster)),
      async (sentinel, transcript) => {
        const addressReply = await transcript.run(sentinel, ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name]);
        const line = Array.isArray(addressReply) ? addressReply.join(':') : String(addressReply);
        // With a wrong password, a sentinel knows the master's address but considers it down.
        const flags =
          flatReplyToMap(await sentinel.connection.run(['SENTINEL', 'MASTER', name]))?.get('flags') ?? '';
        const isDown = /\b[so]_down\b/.test(flags);
        return {
          ok: handleHasAddress(expectedMaster, line) && !isDown,
          evidenceLine: isDown ? `${line} (${flags})` : line,
        };
      },
    );
  const testKnowsAllNodes: NodeTest = async (sentinel, transcript) => {
    const masterFields = flatReplyToMap(await transcript.run(sentinel, ['SENTINEL', 'MASTER', name]));
    const listedReplicas = Number(masterFields?.get('num-slaves'));
    const listedSentinels = Number(masterFields?.get('num-other-sentinels'));
    const listsExpectedCount = async (
      listedCount: number,
      expectedCount: number,
      subcommand: string,
    ): Promise<boolean> =>
      listedCount === expectedCount ||
      (!rejectsRemovedNodes &&
        listedCount > expectedCount &&
        countReachableEntries(await transcript.run(sentinel, ['SENTINEL', subcommand, name])) ===
          expectedCount);
    const ok =
      (await listsExpectedCount(listedReplicas, replicas, 'REPLICAS')) &&
      (await listsExpectedCount(listedSentinels, otherSentinelCount, 'SENTINELS'));
    return { ok, evidenceLine: `${listedReplicas}, ${listedSentinels}` };
  };
  const testSavesConfig = testRepliesOk(['SENTINEL', 'FLUSHCONFIG']);
  return Promise.all([
    ...(master ? [checkMonitoredMaster(master)] : []),
    checkEachSentinel(
      text('Every sentinel knows {0} replicas and {1} other sentinels', replicas, otherSentinelCount),
      testKnowsAllNodes,
    ),
    checkEachSentinel(
      text('Every sentinel can reach a quorum'),
      testRepliesOk(['SENTINEL', 'CKQUORUM', name]),
    ),
    ...(allowWrites
      ? [checkEachSentinel(text('Every sentinel can save its configuration'), testSavesConfig)]
      : []),
  ]);
}

/** Sentinels never forget a node by themselves: one that was removed stays in their lists as down. */
const countReachableEntries = (list: unknown): number =>
  flatRepliesToMaps(list).filter((entry) => !/\b(s_down|disconnected)\b/.test(entry.get('flags') ?? ''))
    .length;

/** The test of a command whose reply starts with OK on success. */
const testRepliesOk =
  (command: readonly string[]): NodeTest =>
  async (node, transcript) => {
    const [reply] = await transcript.batch(node, [command]);
    const line = reply instanceof ServerError ? reply.message : String(reply);
    return { ok: line.startsWith('OK'), evidenceLine: line };
  };

/** Sends the commands of a check and keeps the replies, so that a report can quote what the verdict rests on. */
export class CheckTranscript {
  readonly #batches: CommandExchange[][] = [];

  /** In the order in which the commands were sent. */
  get exchanges(): CommandExchange[] {
    return this.#batches.flat();
  }

  /** @throws NoRouteError, NoReplyError, ServerError */
  async run(node: NodeHandle, command: readonly string[]): Promise<RedisReply> {
    const [reply] = await this.batch(node, [command]);
    if (reply instanceof ServerError) throw reply;
    return reply ?? null;
  }

  /** @param commandsToRecord the commands whose replies matter to the check @throws NoRouteError, NoReplyError */
  async batch(
    { name, connection }: NodeHandle,
    commands: readonly (readonly string[])[],
    commandsToRecord = commands,
  ): Promise<(RedisReply | ServerError)[]> {
    const exchanges: CommandExchange[] = [];
    this.#batches.push(exchanges);
    const replies = await connection.runAllSettled(commands);
    for (const command of commandsToRecord) {
      const reply = replies[commands.indexOf(command)] ?? null;
      exchanges.push({
        node: name,
        command,
        reply: reply instanceof ServerError ? { error: reply.message } : reply,
      });
    }
    return replies;
  }
}
