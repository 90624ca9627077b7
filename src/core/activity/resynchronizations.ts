import { formatBytes } from '../model/format';
import type { LogEntry } from '../model/observed/evidence';
import type { NodeSnapshot, SyncCounters } from '../model/snapshot';
import { type Text, text } from '../model/text';
import { masterOf, nodeAt } from '../model/topology';
import { eventWords } from '../stored/event-texts';
import { DRIFT_MS } from './log-times';
import type { NodeChange, NodeState, Sighting, SyncWatch } from './node-state';
import type { TimelineEvent, Witness } from './timeline-event';

/** A master's counter may show a resynchronization a round or two later than its replica does. */
const SAMPLES = 4;

const countersOf = (answer: NodeState['answer']): SyncCounters | undefined =>
  answer?.kind === 'data' ? answer.server.syncs : undefined;

export const hasRestarted = ({ answer: before }: NodeState, { answer }: NodeSnapshot): boolean =>
  before?.kind === 'data' && answer.kind === 'data' && before.server.runId !== answer.server.runId;

export function syncWatchOf(
  { node, snapshot, before }: Sighting,
  now: Pick<NodeState, 'at' | 'role' | 'linkUp' | 'following'>,
): SyncWatch {
  const counters = countersOf(masterOf(node, snapshot)?.answer);
  const served = counters ? counters.full + counters.partial : before.syncs.served;
  const isSame = before.linkUp && before.following === now.following && served === before.syncs.served;
  const bytes = countersOf(node.answer)?.receivedBytes;
  const earlier = hasRestarted(before, node) ? [[before.at, 0] as const] : before.syncs.received;
  const isSteady = bytes !== undefined && (now.linkUp || now.role === 'master');
  return {
    served,
    checkedAt: before.at === 0 || (now.linkUp && !isSame) ? now.at : before.syncs.checkedAt,
    received: isSteady ? [...earlier.slice(1 - SAMPLES), [now.at, bytes]] : earlier,
  };
}

const ASKS = /^Replica \[?(\S+?)\]?:([^:\s]+) asks for synchronization$/;

/** Tells from a node's counters that it has served replicas. If its log has them, their own events say more. */
export function servedEvents({ node, before, at, afterPause }: NodeChange): TimelineEvent[] {
  const was = countersOf(before.answer);
  const is = countersOf(node.answer);
  if (!was || !is || afterPause || hasRestarted(before, node)) return [];
  const full = Math.max(0, is.full - was.full);
  const partial = Math.max(0, is.partial - was.partial);
  if (full + partial === 0) return [];
  const isLogged = (log: readonly LogEntry[]): boolean =>
    log.some(({ at: time = 0, message }) => time >= before.at - DRIFT_MS && ASKS.test(message));
  return [
    {
      at,
      kind: 'role',
      severity: 'info',
      what: eventWords('served', node.name, full, partial),
      nodes: [node.id],
      about: `served ${node.id}`,
      state: `${is.full} ${is.partial}`,
      part: { role: 'step', shard: node.shard ?? 0 },
      explain: async (event, { logOf }) => (isLogged((await logOf(node.id, isLogged)) ?? []) ? [] : [event]),
    },
  ];
}

/** What a master logs right after a replica has asked (replication.c, masterTryPartialResynchronization). */
const ACCEPTED = /^Partial resynchronization request from \S+ accepted\. Sending (\d+) bytes/;
const REFUSED = /^(Partial resynchronization not accepted|Unable to partial resync|Full resync requested)/;

/** A replica's request, with the lines that its master logged until the next one. */
interface Request {
  readonly at: number;
  readonly lines: string[];
}

const lineIn = ({ lines }: Request, pattern: RegExp): RegExpExecArray | undefined =>
  lines.map((line) => pattern.exec(line)).find((found) => found !== null);

/** The request that led to a replica's present link, if that is new. */
function lastRequest(
  log: readonly LogEntry[],
  { node, snapshot, before, at }: NodeChange,
): Request | undefined {
  const requests: Request[] = [];
  let current: Request | undefined;
  for (const { at: time = 0, message } of log) {
    const [, host, port] = ASKS.exec(message) ?? [];
    if (host === undefined) {
      current?.lines.push(message);
      continue;
    }
    const isIts = nodeAt(snapshot, host, Number(port))?.id === node.id;
    current = isIts && time > before.syncs.checkedAt && time <= at ? { at: time, lines: [] } : undefined;
    if (current) requests.push(current);
  }
  // Redis 8 asks again for the snapshot, on a second connection. Valkey's dual channel ends with a partial request.
  const decided = requests.filter(
    (one) =>
      (lineIn(one, ACCEPTED) ?? lineIn(one, REFUSED)) && !lineIn(one, /^Full resync .*\(rdb-channel\)/),
  );
  const previous = decided.at(-2);
  const last = decided.at(-1);
  return previous && last && lineIn(last, ACCEPTED) && lineIn(previous, /is capable of dual channel/)
    ? previous
    : last;
}

function whyFull(request: Request, { name, answer }: NodeSnapshot): Text {
  if (lineIn(request, /Replication ID mismatch/)) return eventWords('otherHistory', name);
  const [, asked, limit] = lineIn(request, /for second ID was (\d+), but I can reply up to (\d+)/) ?? [];
  if (asked) return eventWords('diverged', name, formatBytes(Number(asked) - Number(limit)));
  if (lineIn(request, /tried to PSYNC with an offset .*greater/)) return eventWords('aheadOfMaster', name);
  if (!lineIn(request, /for lack of backlog/)) return eventWords('noHistory');
  const facts = answer.kind === 'data' ? answer.replication : undefined;
  const why = eventWords('beyondBacklog', name);
  return facts?.role === 'master'
    ? text('{0} {1}', why, eventWords('backlogSize', formatBytes(facts.backlogSize)))
    : why;
}

/** What a replica logs once its link is up. */
export const LINKED = /^Successful partial resynchronization|sync: Finished with success/;

/** If a replica is polled later than this after a transfer, its counter has too much else in it. ms */
const MEASURED_MS = 5000;

/** Nobody logs the size of a diskless transfer, so it is what the replica received between the answers around it. */
function fullResync({ now, afterPause }: NodeChange, request: Request, lines: readonly LogEntry[]): Text {
  const size = lines.flatMap(({ message }) => /sync: receiving (\d+) bytes/.exec(message)?.[1] ?? []).at(-1);
  if (size) return eventWords('fullResyncOf', formatBytes(Number(size)));
  const [, from] = now.syncs.received.findLast(([at]) => at < request.at) ?? [];
  const [measuredAt = 0, to = 0] = now.syncs.received.find(([at]) => at >= request.at) ?? [];
  const isPrompt = lines.some(
    ({ at = 0, message }) => LINKED.test(message) && measuredAt - at <= MEASURED_MS,
  );
  return from !== undefined && to > from && isPrompt && !afterPause
    ? eventWords('fullResyncOfAbout', formatBytes(to - from))
    : eventWords('fullResync');
}

/**
 * Adds to the event of a replica's link how it caught up.
 * @param isSeen false if the link was up in both answers, and only the master's counters say that some replica has
 * resynchronized. The event is then dropped, unless the master's log names this one
 */
export const explainLink =
  (change: NodeChange, isSeen: boolean) =>
  async (event: TimelineEvent, { logOf }: Witness): Promise<TimelineEvent[]> => {
    const master = masterOf(change.node, change.snapshot);
    const log =
      master && (await logOf(master.id, (lines) => !isSeen || lastRequest(lines, change) !== undefined));
    const request = log && lastRequest(log, change);
    if (!master || !request) return isSeen ? [event] : [];
    const since = (lines: readonly LogEntry[] = []): LogEntry[] =>
      lines.filter(({ at = 0 }) => at >= request.at - DRIFT_MS);
    const linkedAt = (lines: readonly LogEntry[]): number | undefined =>
      since(lines).findLast(({ at = 0, message }) => at <= change.at + DRIFT_MS && LINKED.test(message))?.at;
    const own = since(await logOf(change.node.id, (lines) => linkedAt(lines) !== undefined));
    const at = linkedAt(own);
    const [, sent] = lineIn(request, ACCEPTED) ?? [];
    const how = sent
      ? eventWords('partialResync', formatBytes(Number(sent)))
      : fullResync(change, request, own);
    const why = sent ? eventWords('fromBacklog', master.name) : whyFull(request, master);
    return [
      { ...event, ...(at && { at, isExact: true }), what: text('{0}: {1}', event.what, how), details: [why] },
    ];
  };
