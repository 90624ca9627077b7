import { errorMessage, Failure } from '../../model/failure';
import { clusterView } from '../../model/parse/cluster-nodes';
import { parseInfo, replicationFacts, serverFacts } from '../../model/parse/info';
import { fieldsOf, records, sentinelView } from '../../model/parse/sentinel';
import type { Answer, UnreachableReason } from '../../model/snapshot';
import type { NodeConnection } from '../connection';
import { NoRoute } from '../dial';
import { ConnectionLost, isSilence, NoReply, type Reply, ServerError } from '../reply';
import { isUntrusted } from '../tls';
import { type Ask, UsageMeter } from '../usage-meter';

/** The kind of server, which determines the commands to send. */
export type ServerKind =
  | { readonly kind: 'data'; readonly cluster: boolean }
  | { readonly kind: 'sentinel'; readonly masters: readonly string[] }
  /** Not known yet, so the server is asked first. */
  | { readonly kind: 'unknown' };

type KnownKind = Exclude<ServerKind, { kind: 'unknown' }>;

const meters = new WeakMap<NodeConnection, UsageMeter>();

/** A restarted server gets a new one, because its counters start again. */
function meterOf(connection: NodeConnection, runId: string): UsageMeter {
  const known = meters.get(connection);
  const meter = known?.runId === runId ? known : new UsageMeter(runId);
  meters.set(connection, meter);
  return meter;
}

/**
 * Asks a node for everything a snapshot contains about it, in one pipeline. Never throws: a node that does not respond
 * yields an answer that says so.
 * @param now returns the current time, ms
 * @param timeoutMs how long to wait, ms
 */
export async function queryNode(
  connection: NodeConnection,
  asked: ServerKind,
  now: () => number,
  timeoutMs: number,
): Promise<Answer> {
  const began = now();
  const unreachable = (reason: UnreachableReason, cause: string) =>
    ({ kind: 'unreachable', since: began, reason, cause }) as const;
  // A closed connection does not mean that the server is down: sentinels close the connections of a replica they
  // reconfigure. So try once more over a new connection, which a stopped server refuses.
  const ask: Ask = (commands) =>
    connection.batch(commands, timeoutMs).catch((error: unknown) => {
      if (!(error instanceof ConnectionLost) || isUntrusted(error)) throw error;
      return connection.batch(commands, timeoutMs);
    });
  try {
    const kind =
      asked.kind === 'unknown'
        ? await connection.sentinelStalls.briefly(() => findKind(connection, ask, timeoutMs))
        : asked;
    const replies = await ask(commandsFor(kind));
    const info = replies[0];
    if (info instanceof ServerError) throw info;
    const times = { at: now(), tookMs: now() - began };
    const fields = parseInfo(String(info));
    const server = serverFacts(fields);
    const meter = meterOf(connection, server.runId);
    const poll = { at: times.at, info: fields, server };
    if (kind.kind === 'sentinel') {
      connection.sentinelStalls.observe(fields.get('sentinel_tilt') === '1');
      return {
        kind: 'sentinel',
        ...times,
        server: await meter.measure(poll, ask),
        ...sentinelFacts(fields, replies, kind.masters),
      };
    }
    if (server.loading) return unreachable('loading', loadingCause(fields));
    const replication = replicationFacts(fields);
    if (!replication) return unreachable('protocol', 'its reply to INFO names no role');
    connection.stalls.observe(replication);
    const [, stats, nodes, clusterInfo] = replies;
    const cluster =
      typeof nodes === 'string' && typeof clusterInfo === 'string'
        ? clusterView(nodes, clusterInfo)
        : undefined;
    const refusal = server.failedSave === undefined ? {} : await askDiskError(ask);
    return {
      kind: 'data',
      ...times,
      server: { ...(await meter.measure({ ...poll, stats, cluster }, ask)), ...refusal },
      replication,
      cluster,
      ...(kind.cluster && !cluster && { refused: 'CLUSTER' }),
    };
  } catch (error) {
    return {
      ...unreachable(reasonFor(error), errorMessage(error)),
      ...(isUnanswered(error) && { unanswered: { forMs: now() - began } }),
      ...(error instanceof Failure && { failure: { what: error.what, why: error.why, next: error.next } }),
    };
  }
}

/** A server rejects PING exactly when a failed save makes it reject writes. */
async function askDiskError(ask: Ask): Promise<{ diskError?: string }> {
  const [reply] = await ask([['PING']]);
  return reply instanceof ServerError && reply.code === 'MISCONF' ? { diskError: reply.message } : {};
}

/** Asks the server for its kind, and a sentinel for the masters it monitors. */
async function findKind(connection: NodeConnection, ask: Ask, timeoutMs: number): Promise<KnownKind> {
  const [info] = await ask([['INFO', 'server']]);
  if (info instanceof ServerError) throw info;
  const fields = parseInfo(String(info));
  // The name in Valkey since 8.0.
  const mode = fields.get('redis_mode') ?? fields.get('server_mode');
  if (mode !== 'sentinel') return { kind: 'data', cluster: mode === 'cluster' };
  const masters = await connection.run(['SENTINEL', 'MASTERS'], timeoutMs);
  return { kind: 'sentinel', masters: records(masters).flatMap((master) => master.get('name') ?? []) };
}

/** The SENTINEL subcommands to send for each monitored master. */
const ABOUT_MASTER = ['MASTER', 'REPLICAS', 'SENTINELS', 'CKQUORUM'] as const;

function commandsFor(kind: KnownKind): string[][] {
  if (kind.kind === 'data') {
    const info = [['INFO'], ['INFO', 'commandstats']];
    return kind.cluster ? [...info, ['CLUSTER', 'NODES'], ['CLUSTER', 'INFO']] : info;
  }
  const about = kind.masters.flatMap((name) => ABOUT_MASTER.map((what) => ['SENTINEL', what, name]));
  return [['INFO'], ['SENTINEL', 'MYID'], ...about];
}

function sentinelFacts(
  fields: ReadonlyMap<string, string>,
  [, myId, ...about]: readonly (Reply | ServerError | undefined)[],
  masters: readonly string[],
) {
  const isRefusal = (reply: unknown): reply is ServerError =>
    reply instanceof ServerError && reply.code === 'NOPERM';
  // Without these lists, it would seem to know nobody.
  const refusal = about.find(
    (reply, i) => isRefusal(reply) && ABOUT_MASTER[i % ABOUT_MASTER.length] !== 'CKQUORUM',
  );
  if (refusal) throw refusal;
  const views = masters.flatMap((_, i) => {
    const from = i * ABOUT_MASTER.length;
    const [master, replicas, sentinels, quorum] = about.slice(from, from + ABOUT_MASTER.length);
    const found = fieldsOf(master);
    const verdict = quorum instanceof ServerError ? quorum.message : String(quorum ?? '');
    return found ? [sentinelView(found, replicas, sentinels, verdict)] : [];
  });
  return {
    myId: typeof myId === 'string' ? myId : '',
    tilt: fields.get('sentinel_tilt') === '1',
    views,
    ...(about.some(isRefusal) && { refused: 'SENTINEL CKQUORUM' as const }),
  };
}

function loadingCause(fields: ReadonlyMap<string, string>): string {
  const percent = fields.get('loading_loaded_perc');
  return percent === undefined ? 'LOADING' : `LOADING ${percent} %`;
}

const isUnanswered = (error: unknown): boolean =>
  error instanceof NoRoute ? error.how === 'unreachable' && !isUntrusted(error) : isSilence(error);

function reasonFor(error: unknown): UnreachableReason {
  if (isUntrusted(error)) return 'trust';
  if (error instanceof NoRoute) return error.how === 'refused' ? 'refused' : 'route';
  if (error instanceof NoReply) return 'timeout';
  if (error instanceof ServerError) {
    if (error.code === 'LOADING' || error.code === 'MASTERDOWN') return 'loading';
    return ['NOAUTH', 'WRONGPASS', 'NOPERM'].includes(error.code) || /password|AUTH/.test(error.message)
      ? 'auth'
      : 'protocol';
  }
  return 'protocol';
}
