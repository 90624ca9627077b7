import { monitoredName } from '../model/health/node-health';
import { maskSecrets } from '../model/mask';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { type Text, text } from '../model/text';
import { nodeAt, topologyStructure, viewsOf } from '../model/topology';
import { eventWords } from '../stored/event-texts';
import type { Severity } from './entry';
import { explainChoice, explainVotes, nextAttempt } from './sentinel-elections';
import type { FailoverPart, TimelineEvent } from './timeline-event';

/**
 * Messages left out because other sources say it better: roles and links come from the nodes, epochs from the switch, and known
 * peers from the snapshot.
 */
const NOT_TOLD = new Set([
  '+new-epoch',
  '+config-update-from',
  '+role-change',
  '-role-change',
  '-odown',
  '+set',
  '+slave-reconf-inprog',
]);

/** Turns a sentinel's message into a timeline event; undefined if another source covers it better. */
export function sentinelTimelineEvent(
  snapshot: TopologySnapshot,
  sentinel: NodeSnapshot,
  channel: string,
  payload: string,
  at: number,
): TimelineEvent | undefined {
  if (NOT_TOLD.has(channel) || channel === '__sentinel__:hello') return undefined;
  const heard = { message: parseSentinelMessage(channel, payload), snapshot, sentinel, at };
  const { masterName, instance } = heard.message;
  const isKnownNode = instance !== undefined && nodeAt(snapshot, instance.ip, instance.port) !== undefined;
  const watchedName = viewsOf(sentinel)[0]?.masterName ?? monitoredName(snapshot);
  // A sentinel may also monitor masters of other topologies. A name that is just being added or removed is in no view.
  const isNamingOurs = isKnownNode && /^[+-]monitor$/.test(channel);
  if (masterName !== undefined && masterName !== watchedName && !isNamingOurs) return verbatim(heard);
  // Sentinels rediscover all known nodes after each switch. Only an unknown one is worth an event.
  if (isKnownNode && (channel === '+slave' || channel === '+sentinel')) return undefined;
  const aboutServer = instance && (failoverEvent(heard, instance) ?? instanceEvent(heard, instance));
  return aboutServer ?? otherEvent(heard) ?? verbatim(heard);
}

function instanceEvent(heard: MessageContext, instance: Instance): TimelineEvent | undefined {
  const { message, snapshot, sentinel } = heard;
  const { node, name, nodes } = nodeNameAt(snapshot, instance);
  const tells = (about: string, state: string, what: Text, more?: Partial<TimelineEvent>): TimelineEvent =>
    says(heard, about, state, what, { by: sentinel.name, nodes, ...more });
  const watched = instance.kind !== 'sentinel' && node;
  const sees = (state: string, severity: Severity, role: 'suspicion' | 'recovery', what: Text) => {
    const part = watched && { role, shard: SENTINEL_SHARD, node: node.id };
    return tells(`seen ${name}`, state, what, { severity, ...(part && { part }) });
  };
  switch (message.event) {
    case '+sdown':
      return sees('down', 'warning', 'suspicion', isDown(heard, name));
    case '-sdown':
      return sees('up', 'good', 'recovery', eventWords('responds', name));
    case '+convert-to-slave':
      return says(heard, `made replica ${name}`, 'told', eventWords('converted', name), { nodes });
    case '+fix-slave-config':
      return tells(`made replica ${name}`, 'fixed', eventWords('repointed', name));
    case '+reboot':
      return tells(`rebooted ${name}`, 'restarted', eventWords('rebooted', name), { severity: 'warning' });
    case '+reset-master':
      return tells('watch', 'reset', eventWords('reset', name));
    case '+monitor':
      return tells('watch', 'begun', eventWords('monitored', name));
    case '-monitor':
      return tells('watch', 'ended', eventWords('unmonitored', name));
    case '+slave':
    case '+sentinel':
      return tells(`found ${name}`, message.event, eventWords('found', name));
    default:
      return undefined;
  }
}

function isDown({ sentinel }: MessageContext, name: string) {
  const [view] = viewsOf(sentinel);
  return view ? eventWords('downAfter', name, view.downAfterMs / 1000) : eventWords('down', name);
}

/** For the messages that have a format of their own. */
function otherEvent(heard: MessageContext): TimelineEvent | undefined {
  const by = heard.sentinel.name;
  const { event } = heard.message;
  if (event === '+switch-master') return switched(heard);
  if (event === '+vote-for-leader') return voted(heard);
  if (event === '+tilt')
    return says(heard, `tilt ${by}`, 'on', eventWords('tilt'), { by, severity: 'warning' });
  if (event === '-tilt')
    return says(heard, `tilt ${by}`, 'off', eventWords('tiltEnded'), { by, severity: 'good' });
  return undefined;
}

/** A message that we have no text for, quoted. */
function verbatim(heard: MessageContext): TimelineEvent {
  const { event } = heard.message;
  const payload = maskSecrets(heard.message.payload);
  return says(heard, `said ${event}`, payload, text('{0} {1}', event, payload), { by: heard.sentinel.name });
}

/** The shard that sentinels monitor: a Sentinel topology has only one. */
const SENTINEL_SHARD = 0;

const step: FailoverPart = { role: 'step', shard: SENTINEL_SHARD };

const end: FailoverPart = { role: 'end', shard: SENTINEL_SHARD };

/** Turns a message about a step of a failover into a timeline event; undefined for all others. */
function failoverEvent(heard: MessageContext, instance: Instance): TimelineEvent | undefined {
  const { message, snapshot, sentinel } = heard;
  const { event, rest } = message;
  const by = sentinel.name;
  const { node, name, nodes } = nodeNameAt(snapshot, instance);
  const id = node?.id ?? name;
  const begin: FailoverPart = { role: 'begin', shard: SENTINEL_SHARD, old: node?.id };
  const enters = (what: Text, more?: Partial<TimelineEvent>) =>
    says(heard, 'state', event, what, { ...more, part: step });
  switch (event) {
    case '+odown': {
      const [, agree, needed] = /#quorum (\d+)\/(\d+)/.exec(rest) ?? [];
      const what = eventWords('sentinelsAgree', name, Number(agree), Number(needed));
      const part = node && ({ role: 'suspicion', shard: SENTINEL_SHARD, node: node.id } as const);
      return says(heard, `agreed ${name}`, 'down', what, { nodes, severity: 'error', ...(part && { part }) });
    }
    case '+try-failover':
      return says(heard, 'try', by, eventWords('failoverRequested', name), { by, nodes, part: begin });
    case '+elected-leader':
      return says(heard, 'leader', by, eventWords('leads'), {
        by,
        part: begin,
        explain: explainVotes(sentinel),
      });
    case '+failover-state-wait-start':
      return enters(eventWords('failoverStarts'));
    case '+failover-state-select-slave':
      return enters(eventWords('choosing'));
    case '+selected-slave':
      return says(heard, 'chosen', name, eventWords('chosen', name), {
        nodes,
        part: step,
        ...(node && { explain: explainChoice(snapshot, sentinel.id, node) }),
      });
    case '+failover-state-send-slaveof-noone':
      return enters(eventWords('promoting', name), { nodes });
    case '+failover-state-wait-promotion':
      return enters(eventWords('awaitingPromotion', name), { nodes });
    case '+promoted-slave': {
      const part: FailoverPart = { role: 'promotion', shard: SENTINEL_SHARD, node: id, old: undefined };
      const what = eventWords('isMaster', name);
      return says(heard, `role ${id}`, 'master', what, { nodes, severity: 'good', part });
    }
    case '+failover-state-reconf-slaves':
      return enters(eventWords('replicasTold'));
    case '+slave-reconf-sent':
      return says(heard, `reconf ${name}`, 'sent', eventWords('replicaTold', name), { nodes, part: step });
    case '+slave-reconf-done': {
      const part: FailoverPart = { role: 'follows', shard: SENTINEL_SHARD, node: id };
      const what = eventWords('replicaFollows', name);
      return says(heard, `follows ${id}`, 'new', what, { nodes, severity: 'good', part });
    }
    case '+failover-state-update-config':
      return enters(eventWords('masterSaved'));
    case '+failover-end':
      return says(heard, 'end', event, eventWords('failoverComplete'), { part: end });
    case '+failover-end-for-timeout':
      return says(heard, 'end', event, eventWords('failoverTimedOut'), { part: end });
    default:
      return event.startsWith('-failover-abort') ? aborted(heard, name) : undefined;
  }
}

function aborted(heard: MessageContext, name: string): TimelineEvent {
  const reasons: Readonly<Record<string, Text>> = {
    '-failover-abort-not-elected': eventWords('notElected'),
    '-failover-abort-no-good-slave': eventWords('noGoodReplica'),
    '-failover-abort-slave-timeout': eventWords('promotionTimedOut'),
    '-failover-abort-master-is-back': eventWords('masterBack'),
  };
  const { event } = heard.message;
  const what = eventWords('aborts', name, reasons[event] ?? event);
  const part: FailoverPart = { role: 'abort', shard: SENTINEL_SHARD };
  const { sentinel } = heard;
  return says(heard, 'end', event, what, {
    by: sentinel.name,
    severity: 'error',
    part,
    details: nextAttempt(sentinel),
    ...(event === '-failover-abort-not-elected' && { explain: explainVotes(sentinel, name) }),
  });
}

function voted(heard: MessageContext): TimelineEvent {
  const { payload } = heard.message;
  const [runId = '', epoch = ''] = payload.split(' ');
  const leader = heard.snapshot.nodes.find((n) => n.answer.kind === 'sentinel' && n.answer.myId === runId);
  const what = eventWords('voted', leader?.name ?? runId.slice(0, 8), epoch);
  return says(heard, 'vote', payload, what, { by: heard.sentinel.name, part: step });
}

function switched(heard: MessageContext): TimelineEvent | undefined {
  const change = parseSwitch(heard.message.payload);
  if (!change) return undefined;
  const { name, nodes } = nodeNameAt(heard.snapshot, change.now);
  const what = eventWords('clientsNotified', name);
  return says(heard, 'told', name, what, { by: heard.sentinel.name, nodes, part: step });
}

/** A message with everything needed to describe it. */
interface MessageContext {
  readonly message: SentinelMessage;
  readonly snapshot: TopologySnapshot;
  readonly sentinel: NodeSnapshot;
  /** ms since 1970. */
  readonly at: number;
}

function says(
  { snapshot, sentinel, at }: MessageContext,
  about: string,
  state: string,
  what: TimelineEvent['what'],
  more: Partial<TimelineEvent> = {},
): TimelineEvent {
  const nodes = more.nodes ?? [sentinel.id];
  const sentinelCount = topologyStructure(snapshot).sentinels.length;
  return { at, kind: 'sentinel', severity: 'info', what, about, state, sentinelCount, ...more, nodes };
}

/** The node at an address, and its name or, if there is no such node, the address. */
function nodeNameAt(snapshot: TopologySnapshot, { ip, port }: { ip: string; port: number }) {
  const node = nodeAt(snapshot, ip, port);
  return { node, name: node?.name ?? `${ip}:${port}`, nodes: node ? [node.id] : [] };
}

/** A server as named in a sentinel's message. */
interface Instance {
  readonly kind: 'master' | 'slave' | 'sentinel';
  /** For masters, the name under which they are monitored; for replicas, ip:port; for sentinels, the run id. */
  readonly name: string;
  readonly ip: string;
  readonly port: number;
}

/** A parsed sentinel message (sentinel.c, sentinelEvent). */
interface SentinelMessage {
  /** `+sdown`, `-odown`, `+switch-master` … */
  readonly event: string;
  readonly payload: string;
  /** The server it is about; undefined for messages in another format. */
  readonly instance: Instance | undefined;
  /** Name of the master it relates to; undefined if none is given. */
  readonly masterName: string | undefined;
  /** Text after the instance, such as "#quorum 2/2". */
  readonly rest: string;
}

const INSTANCE = /^(master|slave|sentinel) (\S+) (\S+) (\d+)(?: @ (\S+) \S+ \d+)?(?: (.*))?$/;

/** Parses a message. Never fails: an unknown format is kept as is in `payload`. */
export function parseSentinelMessage(event: string, payload: string): SentinelMessage {
  const [, kind, name = '', ip = '', port, master, rest = ''] = INSTANCE.exec(payload) ?? [];
  const instance = kind ? { kind: kind as Instance['kind'], name, ip, port: Number(port) } : undefined;
  return { event, payload, instance, masterName: master ?? (kind === 'master' ? name : undefined), rest };
}

/** Parses `+switch-master NAME oldip oldport newip newport`; undefined if the format differs. */
export function parseSwitch(payload: string) {
  const [, name, oldIp, oldPort, newIp, newPort] = /^(\S+) (\S+) (\d+) (\S+) (\d+)$/.exec(payload) ?? [];
  if (name === undefined || oldIp === undefined || newIp === undefined) return undefined;
  return { name, old: { ip: oldIp, port: Number(oldPort) }, now: { ip: newIp, port: Number(newPort) } };
}
