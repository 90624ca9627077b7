import { randomUUID } from 'node:crypto';
import { isFailing } from '../../core/model/answers/peer-reports';
import type { Check, Exchange } from '../../core/model/checks';
import { errorMessage, throwIfCancelled } from '../../core/model/failure';
import { configSignature } from '../../core/model/parse/cluster-nodes';
import { parseInfo } from '../../core/model/parse/info';
import { fieldsOf, records } from '../../core/model/parse/sentinel';
import { countSlots, type SlotRange } from '../../core/model/slot-ranges';
import { keyInSlots } from '../../core/model/slots/key-slot';
import type { ClusterView } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { type Reply, ServerError } from '../../core/redis/reply';
import { type Pace, poll } from '../../core/wait';
import { addressForPeers, isAt, type NodeHandle, viewIn } from '../nodes/node-handle';

/** The result of a check: its evidence, and whether it passed. */
interface CheckResult {
  readonly passed: boolean;
  readonly evidence: readonly string[];
}

/** How long a check that fails is repeated. */
export type Patience = Required<Pick<Pace, 'timeoutMs' | 'signal'>>;

/**
 * Repeats a check until it passes or time runs out, and returns the last result. An error counts as a failed check.
 * @throws Cancelled
 */
export async function checkUntil(
  what: Text,
  { timeoutMs, signal }: Patience,
  find: (transcript: Transcript) => Promise<CheckResult>,
): Promise<Check> {
  const look = async () => {
    throwIfCancelled(signal);
    const transcript = new Transcript();
    const found = await find(transcript).catch(
      (error: unknown): CheckResult => ({ passed: false, evidence: [errorMessage(error)] }),
    );
    return { ...found, exchanges: transcript.exchanges };
  };
  const pace = { timeoutMs, everyMs: 25 };
  const { passed, evidence, exchanges } = await poll(look, (found) => found.passed, pace);
  return { what, outcome: passed ? 'passed' : 'failed', evidence, exchanges };
}

type NodeTest<Node = NodeHandle> = (
  node: Node,
  transcript: Transcript,
) => Promise<{ ok: boolean; line: string }>;

/** {@link checkUntil} for a test that all nodes have to pass, with a line of evidence for each. */
export function checkEach<Node extends NodeHandle>(
  what: Text,
  nodes: readonly Node[],
  patience: Patience,
  test: NodeTest<Node>,
): Promise<Check> {
  return checkUntil(what, patience, async (transcript) => {
    const found = await Promise.all(nodes.map(async (node) => ({ node, ...(await test(node, transcript)) })));
    return { passed: found.every((f) => f.ok), evidence: found.map((f) => `${f.node.name}: ${f.line}`) };
  });
}

/** Checks that all nodes report a working cluster, agree, and cover all slots, and that writes reach the replicas. */
export async function proveCluster(
  nodes: readonly NodeHandle[],
  patience: Patience,
  writes = true,
): Promise<Check[]> {
  // Equal config epochs are worth a wait before slots move again, but no fault: the masters settle that at their next ping.
  const tiesPassAt = performance.now() + patience.timeoutMs * 0.9;
  const whole = await Promise.all([
    checkEach(text('Every node reports cluster_state:ok'), nodes, patience, async (node, transcript) => {
      const { state } = await readView(node, transcript, CLUSTER_INFO);
      return { ok: state === 'ok', line: state };
    }),
    checkUntil(text('All nodes agree about slot ownership'), patience, async (transcript) => {
      const all = await readViews(nodes, transcript);
      const signatures = new Set(all.map((v) => configSignature(v.view)));
      return {
        passed: signatures.size === 1,
        evidence: [
          signatures.size === 1
            ? `${all.length} of ${all.length} nodes agree`
            : `${all.length} nodes, ${signatures.size} opinions`,
        ],
      };
    }),
    checkUntil(text('All 16384 slots are covered'), patience, async (transcript) => {
      const [first] = await readViews(nodes.slice(0, 1), transcript);
      const owners = (first?.view.peers ?? []).filter((p) => p.slots.length > 0);
      const failing = owners.filter(isFailing);
      const slots = owners.reduce((sum, p) => sum + countSlots(p.slots), 0);
      const epochs = owners.map((p) => p.configEpoch);
      const isSettled = new Set(epochs).size === epochs.length || performance.now() >= tiesPassAt;
      return {
        passed: slots === 16384 && failing.length === 0 && isSettled,
        evidence: [
          `${slots} slots, ${owners.length} masters, epochs ${epochs.sort((a, b) => a - b).join(', ')}`,
          ...failing.map((p) => `${p.ip}:${p.port} with ${countSlots(p.slots)} slots: ${p.flags.join(',')}`),
        ],
      };
    }),
  ]);
  let views: readonly Viewed[] = [];
  const once = { ...patience, timeoutMs: 0 };
  const asked = await checkUntil(text('All running nodes respond'), once, async (transcript) => {
    views = await readViews(nodes, transcript);
    return { passed: true, evidence: [] };
  });
  if (asked.outcome === 'failed') return [...whole, asked];
  return [...whole, ...(await proveShards(views, patience, writes))];
}

type Viewed = { readonly m: NodeHandle; readonly view: ClusterView };

const CLUSTER_NODES = ['CLUSTER', 'NODES'];

const CLUSTER_INFO = ['CLUSTER', 'INFO'];

async function readView(node: NodeHandle, transcript: Transcript, quoted: string[]): Promise<ClusterView> {
  return viewIn(node, await transcript.batch(node, [CLUSTER_NODES, CLUSTER_INFO], [quoted]));
}

const readViews = (nodes: readonly NodeHandle[], transcript: Transcript): Promise<Viewed[]> =>
  Promise.all(nodes.map(async (m) => ({ m, view: await readView(m, transcript, CLUSTER_NODES) })));

async function proveShards(views: readonly Viewed[], patience: Patience, writes: boolean): Promise<Check[]> {
  const byClusterId = new Map(views.map((v) => [v.view.myId, v.m]));
  const peers = views[0]?.view.peers ?? [];
  const shards = peers.flatMap((p) => {
    const master = byClusterId.get(p.id);
    const [slots] = p.slots;
    const replicas = peers.flatMap((r) => (r.masterId === p.id ? (byClusterId.get(r.id) ?? []) : []));
    return master && slots ? [{ master, slots, replicas }] : [];
  });
  const checks = await Promise.all(
    shards.map(async ({ master, slots, replicas }) => [
      ...(replicas.length > 0 ? [await proveLinks(master, replicas, patience)] : []),
      ...(writes ? [await proveWrite(master, replicas, slots, patience)] : []),
    ]),
  );
  return checks.flat();
}

/** Expiry of the test key in seconds, in case it is not deleted. */
const PROBE_LIVES_S = 60;

/** Checks that every replica follows this master and that its link is up. */
export function proveLinks(
  master: NodeHandle,
  replicas: readonly NodeHandle[],
  patience: Patience,
): Promise<Check> {
  const what = text('Every replica is connected to {0}', master.name);
  return checkEach(what, replicas, patience, async (replica, transcript) => {
    const info = parseInfo(String(await transcript.run(replica, ['INFO', 'replication'])));
    const of = `${info.get('master_host')}:${info.get('master_port')}`;
    const link = info.get('master_link_status') ?? '-';
    return { ok: link === 'up' && isAt(master, of), line: `${info.get('role')} of ${of}, link ${link}` };
  });
}

/**
 * Checks that a write on the master can be read on every replica: writes a test key (in the given slots of a cluster),
 * reads it everywhere, and deletes it.
 */
export async function proveWrite(
  master: NodeHandle,
  replicas: readonly NodeHandle[],
  slots: SlotRange | undefined,
  patience: Patience,
): Promise<Check> {
  const value = randomUUID();
  const name = `redis-topology-lab:probe:${value}:`;
  const key = slots ? keyInSlots(name, slots) : name;
  let written: Exchange | undefined;
  const check = await checkUntil(readWhere(master, replicas.length), patience, async (transcript) => {
    if (!written) {
      const command = ['SET', key, value, 'EX', String(PROBE_LIVES_S)];
      written = { node: master.name, command, reply: await master.connection.run(command) };
    }
    const found = await Promise.all(
      replicas.map(async (r) => ({
        name: r.name,
        got: await readOn(transcript, r, key, slots !== undefined),
      })),
    );
    const lines = found.map((f) => `GET on ${f.name}: ${f.got === value ? 'the value written' : f.got}`);
    return {
      passed: found.every((f) => f.got === value),
      evidence: [`SET on ${master.name}: OK`, ...lines],
    };
  });
  if (!written) return check;
  const exchanges = [written, ...(check.exchanges ?? [])];
  return master.connection.run(['DEL', key]).then(
    () => ({ ...check, exchanges }),
    (error: unknown) => {
      const evidence = [...check.evidence, `DEL on ${master.name}: ${errorMessage(error)}`];
      return { ...check, outcome: 'failed', evidence, exchanges };
    },
  );
}

function readWhere({ name }: NodeHandle, replicas: number): Text {
  if (replicas === 0) return text('A key can be written on {0}', name);
  return replicas === 1
    ? text('A key written on {0} can be read on its replica', name)
    : text('A key written on {0} can be read on each of its {1} replicas', name, replicas);
}

async function readOn(
  transcript: Transcript,
  replica: NodeHandle,
  key: string,
  cluster: boolean,
): Promise<string> {
  const commands = cluster ? [['READONLY'], ['GET', key], ['READWRITE']] : [['GET', key]];
  const reply = (await transcript.batch(replica, commands))[cluster ? 1 : 0];
  return reply instanceof ServerError ? reply.message : String(reply ?? '(nil)');
}

/** What the sentinels should know. */
interface Watched {
  readonly name: string;
  /** Undefined when the master is unclear; the sentinels are then not asked for it. */
  readonly master: NodeHandle | undefined;
  /** Expected number. */
  readonly replicas: number;
  readonly sentinels: number;
  /** Whether it is a fault that they still list nodes which were removed. */
  readonly isExact: boolean;
}

/**
 * Checks that the sentinels monitor the right master, know all nodes, can reach a quorum, and can save their
 * configuration.
 */
export function proveSentinels(
  { name, master, replicas, sentinels: count, isExact }: Watched,
  sentinels: readonly NodeHandle[],
  patience: Patience,
  writes = true,
): Promise<Check[]> {
  const onEach = (what: Text, test: NodeTest): Promise<Check> =>
    sentinels.length > 0
      ? checkEach(what, sentinels, patience, test)
      : // Without any sentinels the check fails.
        checkUntil(what, patience, async () => ({ passed: false, evidence: [] }));
  const others = count - 1;
  const monitors = (expected: NodeHandle): Promise<Check> =>
    onEach(
      text('Every sentinel monitors “{0}” at {1}', name, addressForPeers(expected)),
      async (s, transcript) => {
        const at = await transcript.run(s, ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name]);
        const line = Array.isArray(at) ? at.join(':') : String(at);
        // With a wrong password, a sentinel knows the master's address but considers it down.
        const flags = fieldsOf(await s.connection.run(['SENTINEL', 'MASTER', name]))?.get('flags') ?? '';
        const isDown = /\b[so]_down\b/.test(flags);
        return { ok: isAt(expected, line) && !isDown, line: isDown ? `${line} (${flags})` : line };
      },
    );
  const knowsAll: NodeTest = async (s, transcript) => {
    const f = fieldsOf(await transcript.run(s, ['SENTINEL', 'MASTER', name]));
    const r = Number(f?.get('num-slaves'));
    const o = Number(f?.get('num-other-sentinels'));
    const knows = async (listed: number, expected: number, list: string): Promise<boolean> =>
      listed === expected ||
      (!isExact &&
        listed > expected &&
        countReachable(await transcript.run(s, ['SENTINEL', list, name])) === expected);
    const ok = (await knows(r, replicas, 'REPLICAS')) && (await knows(o, others, 'SENTINELS'));
    return { ok, line: `${r}, ${o}` };
  };
  const saves = repliesOk(['SENTINEL', 'FLUSHCONFIG']);
  return Promise.all([
    ...(master ? [monitors(master)] : []),
    onEach(text('Every sentinel knows {0} replicas and {1} other sentinels', replicas, others), knowsAll),
    onEach(text('Every sentinel can reach a quorum'), repliesOk(['SENTINEL', 'CKQUORUM', name])),
    ...(writes ? [onEach(text('Every sentinel can save its configuration'), saves)] : []),
  ]);
}

/** Sentinels never forget a node by themselves: one that was removed stays in their lists as down. */
const countReachable = (list: unknown): number =>
  records(list).filter((entry) => !/\b(s_down|disconnected)\b/.test(entry.get('flags') ?? '')).length;

/** The test of a command whose reply starts with OK on success. */
const repliesOk =
  (command: readonly string[]): NodeTest =>
  async (node, transcript) => {
    const [reply] = await transcript.batch(node, [command]);
    const line = reply instanceof ServerError ? reply.message : String(reply);
    return { ok: line.startsWith('OK'), line };
  };

/** Sends the commands of a check and keeps the replies, so that a report can quote what the verdict rests on. */
export class Transcript {
  readonly #batches: Exchange[][] = [];

  /** In the order in which the commands were sent. */
  get exchanges(): Exchange[] {
    return this.#batches.flat();
  }

  /** @throws NoRoute, NoReply, ServerError */
  async run(node: NodeHandle, command: readonly string[]): Promise<Reply> {
    const [reply] = await this.batch(node, [command]);
    if (reply instanceof ServerError) throw reply;
    return reply ?? null;
  }

  /** @param quoted those of the commands whose replies matter to the check @throws NoRoute, NoReply */
  async batch(
    { name, connection }: NodeHandle,
    commands: readonly (readonly string[])[],
    quoted = commands,
  ): Promise<(Reply | ServerError)[]> {
    const exchanges: Exchange[] = [];
    this.#batches.push(exchanges);
    const replies = await connection.batch(commands);
    for (const command of quoted) {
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
