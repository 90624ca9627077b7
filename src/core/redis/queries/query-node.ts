import { errorMessage, Failure } from '../../model/failure';
import { parseClusterView } from '../../model/parse/cluster-nodes';
import { parseInfo, parseReplicationFacts, parseServerFacts } from '../../model/parse/info';
import { flatRepliesToMaps, flatReplyToMap, parseSentinelView } from '../../model/parse/sentinel';
import type { PollResult, UnreachableReason } from '../../model/snapshot';
import type { NodeConnection } from '../connection';
import { NoRouteError } from '../dial';
import { ConnectionLostError, isReplyTimeout, NoReplyError, type RedisReply, ServerError } from '../reply';
import { isTlsTrustError } from '../tls';
import { ClientUsageMeter, type SendCommands } from '../usage-meter';

/** The kind of server, which determines the commands to send. */
export type ServerKind =
  | { readonly kind: 'data'; readonly cluster: boolean }
  | { readonly kind: 'sentinel'; readonly masterNames: readonly string[] }
  /** Not known yet, so the server is asked first. */
  | { readonly kind: 'unknown' };

type DetectedServerKind = Exclude<ServerKind, { kind: 'unknown' }>;

const meters = new WeakMap<NodeConnection, ClientUsageMeter>();

/** The usage meter of a connection. A restarted server gets a new one, because its counters start again. */
function meterOf(connection: NodeConnection, runId: string): ClientUsageMeter {
  const existing = meters.get(connection);
  const meter = existing?.runId === runId ? existing : new ClientUsageMeter(runId);
  meters.set(connection, meter);
  return meter;
}

/**
 * Asks a node for everything a snapshot contains about it, in one pipeline. Never throws: a node that does not respond
 * yields a poll result that says so.
 * @param now returns the current time, ms
 * @param timeoutMs how long to wait, ms
 */
export async function queryNode(
  connection: NodeConnection,
  serverKind: ServerKind,
  now: () => number,
  timeoutMs: number,
): Promise<PollResult> {
  const startedAt = now();
  const unreachable = (reason: UnreachableReason, cause: string) =>
    ({ kind: 'unreachable', since: startedAt, reason, cause }) as const;
  // A closed connection does not mean that the server is down: sentinels close the connections of a replica they
  // reconfigure. So try once more over a new connection, which a stopped server refuses.
  const send: SendCommands = (commands) =>
    connection.runAllSettled(commands, timeoutMs).catch((error: unknown) => {
      if (!(error instanceof ConnectionLostError) || isTlsTrustError(error)) throw error;
      return connection.runAllSettled(commands, timeoutMs);
    });
  try {
    const kind =
      serverKind.kind === 'unknown'
        ? await connection.sentinelStallDetector.runUnlessStalled(() =>
            detectServerKind(connection, send, timeoutMs),
          )
        : serverKind;
    const replies = await send(pollCommandsFor(kind));
    const info = replies[0];
    if (info instanceof ServerError) throw info;
    const times = { at: now(), tookMs: now() - startedAt };
    const fields = parseInfo(String(info));
    const server = parseServerFacts(fields);
    const meter = meterOf(connection, server.runId);
    const poll = { at: times.at, info: fields, server };
    if (kind.kind === 'sentinel') {
      connection.sentinelStallDetector.observe(fields.get('sentinel_tilt') === '1');
      return {
        kind: 'sentinel',
        ...times,
        server: await meter.measure(poll, send),
        ...parseSentinelReplies(fields, replies, kind.masterNames),
      };
    }
    if (server.isLoading) return unreachable('loading', loadingCause(fields));
    const replication = parseReplicationFacts(fields);
    if (!replication) return unreachable('protocol', 'its reply to INFO names no role');
    connection.dnsStallDetector.observe(replication);
    const [, stats, nodes, clusterInfo] = replies;
    const cluster =
      typeof nodes === 'string' && typeof clusterInfo === 'string'
        ? parseClusterView(nodes, clusterInfo)
        : undefined;
    const diskError = server.failedSaveInfoField === undefined ? {} : await queryDiskError(send);
    return {
      kind: 'data',
      ...times,
      server: {
        ...(await meter.measure({ ...poll, commandStatsReply: stats, cluster }, send)),
        ...diskError,
      },
      replication,
      cluster,
      ...(kind.cluster && !cluster && { refusedCommand: 'CLUSTER' }),
    };
  } catch (error) {
    return {
      ...unreachable(unreachableReasonOf(error), errorMessage(error)),
      ...(isUnanswered(error) && { unanswered: { forMs: now() - startedAt } }),
      ...(error instanceof Failure && { failure: { what: error.what, why: error.why, next: error.next } }),
    };
  }
}

/** A server rejects PING exactly when a failed save makes it reject writes. */
async function queryDiskError(send: SendCommands): Promise<{ diskError?: string }> {
  const [reply] = await send([['PING']]);
  return reply instanceof ServerError && reply.code === 'MISCONF' ? { diskError: reply.message } : {};
}

/** Asks the server for its kind, and a sentinel for the masters it monitors. */
async function detectServerKind(
  connection: NodeConnection,
  send: SendCommands,
  timeoutMs: number,
): Promise<DetectedServerKind> {
  const [info] = await send([['INFO', 'server']]);
  if (info instanceof ServerError) throw info;
  const fields = parseInfo(String(info));
  // The name in Valkey since 8.0.
  const mode = fields.get('redis_mode') ?? fields.get('server_mode');
  if (mode !== 'sentinel') return { kind: 'data', cluster: mode === 'cluster' };
  const masters = await connection.run(['SENTINEL', 'MASTERS'], timeoutMs);
  return {
    kind: 'sentinel',
    masterNames: flatRepliesToMaps(masters).flatMap((master) => master.get('name') ?? []),
  };
}

/** The SENTINEL subcommands to send for each monitored master. */
const MASTER_SUBCOMMANDS = ['MASTER', 'REPLICAS', 'SENTINELS', 'CKQUORUM'] as const;

function pollCommandsFor(kind: DetectedServerKind): string[][] {
  if (kind.kind === 'data') {
    const info = [['INFO'], ['INFO', 'commandstats']];
    return kind.cluster ? [...info, ['CLUSTER', 'NODES'], ['CLUSTER', 'INFO']] : info;
  }
  const masterCommands = kind.masterNames.flatMap((name) =>
    MASTER_SUBCOMMANDS.map((subcommand) => ['SENTINEL', subcommand, name]),
  );
  return [['INFO'], ['SENTINEL', 'MYID'], ...masterCommands];
}

function parseSentinelReplies(
  fields: ReadonlyMap<string, string>,
  [, myId, ...masterReplies]: readonly (RedisReply | ServerError | undefined)[],
  masters: readonly string[],
) {
  const isRefusal = (reply: unknown): reply is ServerError =>
    reply instanceof ServerError && reply.code === 'NOPERM';
  // Without these lists, the sentinel would seem to know no other nodes.
  const refusal = masterReplies.find(
    (reply, i) => isRefusal(reply) && MASTER_SUBCOMMANDS[i % MASTER_SUBCOMMANDS.length] !== 'CKQUORUM',
  );
  if (refusal) throw refusal;
  const views = masters.flatMap((_, i) => {
    const from = i * MASTER_SUBCOMMANDS.length;
    const [master, replicas, sentinels, quorum] = masterReplies.slice(from, from + MASTER_SUBCOMMANDS.length);
    const masterFields = flatReplyToMap(master);
    const ckquorumReply = quorum instanceof ServerError ? quorum.message : String(quorum ?? '');
    return masterFields ? [parseSentinelView(masterFields, replicas, sentinels, ckquorumReply)] : [];
  });
  return {
    myId: typeof myId === 'string' ? myId : '',
    isInTilt: fields.get('sentinel_tilt') === '1',
    masterViews: views,
    ...(masterReplies.some(isRefusal) && { refusedCommand: 'SENTINEL CKQUORUM' as const }),
  };
}

function loadingCause(fields: ReadonlyMap<string, string>): string {
  const percent = fields.get('loading_loaded_perc');
  return percent === undefined ? 'LOADING' : `LOADING ${percent} %`;
}

const isUnanswered = (error: unknown): boolean =>
  error instanceof NoRouteError
    ? error.failureKind === 'unreachable' && !isTlsTrustError(error)
    : isReplyTimeout(error);

function unreachableReasonOf(error: unknown): UnreachableReason {
  if (isTlsTrustError(error)) return 'trust';
  if (error instanceof NoRouteError) return error.failureKind === 'refused' ? 'refused' : 'route';
  if (error instanceof NoReplyError) return 'timeout';
  if (error instanceof ServerError) {
    if (error.code === 'LOADING' || error.code === 'MASTERDOWN') return 'loading';
    return ['NOAUTH', 'WRONGPASS', 'NOPERM'].includes(error.code) || /password|AUTH/.test(error.message)
      ? 'auth'
      : 'protocol';
  }
  return 'protocol';
}
