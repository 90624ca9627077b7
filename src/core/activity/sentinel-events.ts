import type { ActivitySeverity } from '../model/activity-entry';
import { monitoredMasterName } from '../model/health/node-health';
import { maskSecrets } from '../model/mask';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { type Text, text } from '../model/text';
import { findNodeAt, sentinelViewsOf, topologyStructure } from '../model/topology';
import { activityEventText } from '../stored/event-texts';
import type { ActivityEvent, FailoverEventRole } from './activity-event';
import {
  createReplicaChoiceExplainer,
  createVoteCountExplainer,
  describeNextFailoverAttempt,
} from './sentinel-elections';

/**
 * Messages left out because other sources say it better: roles and links come from the nodes, epochs from the switch, and known
 * peers from the snapshot.
 */
const IGNORED_CHANNELS = new Set([
  '+new-epoch',
  '+config-update-from',
  '+role-change',
  '-role-change',
  '-odown',
  '+set',
  '+slave-reconf-inprog',
]);

/** Turns a sentinel's message into an activity event; undefined if another source covers it better. */
export function sentinelActivityEvent(
  snapshot: TopologySnapshot,
  sentinel: NodeSnapshot,
  channel: string,
  payload: string,
  at: number,
): ActivityEvent | undefined {
  if (IGNORED_CHANNELS.has(channel) || channel === '__sentinel__:hello') return undefined;
  const context = { message: parseSentinelMessage(channel, payload), snapshot, sentinel, at };
  const { masterName, instance } = context.message;
  const isKnownNode =
    instance !== undefined && findNodeAt(snapshot, instance.ip, instance.port) !== undefined;
  const monitoredName = sentinelViewsOf(sentinel)[0]?.masterName ?? monitoredMasterName(snapshot);
  // A sentinel may also monitor masters of other topologies. A name that is just being added or removed is in no view.
  const isOurMonitorChange = isKnownNode && /^[+-]monitor$/.test(channel);
  if (masterName !== undefined && masterName !== monitoredName && !isOurMonitorChange)
    return verbatimEvent(context);
  // Sentinels rediscover all known nodes after each switch. Only an unknown one is worth an event.
  if (isKnownNode && (channel === '+slave' || channel === '+sentinel')) return undefined;
  const serverEvent = instance && (failoverEvent(context, instance) ?? instanceEvent(context, instance));
  return serverEvent ?? specialFormatEvent(context) ?? verbatimEvent(context);
}

function instanceEvent(
  context: SentinelMessageContext,
  instance: SentinelInstance,
): ActivityEvent | undefined {
  const { message, snapshot, sentinel } = context;
  const { node, name, nodes } = resolveInstance(snapshot, instance);
  const eventBySentinel = (
    subject: string,
    state: string,
    what: Text,
    overrides?: Partial<ActivityEvent>,
  ): ActivityEvent =>
    sentinelEvent(context, subject, state, what, { reportedBy: sentinel.name, nodes, ...overrides });
  const isDataNode = instance.kind !== 'sentinel' && node;
  const subjectiveDownEvent = (
    state: string,
    severity: ActivitySeverity,
    role: 'suspicion' | 'recovery',
    what: Text,
  ) => {
    const detectionMs = sentinelViewsOf(sentinel)[0]?.downAfterMs;
    const failoverRole = isDataNode && { role, shard: SENTINEL_SHARD, node: node.id, detectionMs };
    return eventBySentinel(`seen ${name}`, state, what, { severity, ...(failoverRole && { failoverRole }) });
  };
  switch (message.event) {
    case '+sdown':
      return subjectiveDownEvent('down', 'warning', 'suspicion', describeDown(context, name));
    case '-sdown':
      return subjectiveDownEvent('up', 'good', 'recovery', activityEventText('responds', name));
    case '+convert-to-slave':
      return sentinelEvent(context, `made replica ${name}`, 'told', activityEventText('converted', name), {
        nodes,
      });
    case '+fix-slave-config':
      return eventBySentinel(`made replica ${name}`, 'fixed', activityEventText('repointed', name));
    case '+reboot':
      return eventBySentinel(`rebooted ${name}`, 'restarted', activityEventText('rebooted', name), {
        severity: 'warning',
      });
    case '+reset-master':
      return eventBySentinel('watch', 'reset', activityEventText('reset', name));
    case '+monitor':
      return eventBySentinel('watch', 'begun', activityEventText('monitored', name));
    case '-monitor':
      return eventBySentinel('watch', 'ended', activityEventText('unmonitored', name));
    case '+slave':
    case '+sentinel':
      return eventBySentinel(`found ${name}`, message.event, activityEventText('found', name));
    default:
      return undefined;
  }
}

function describeDown({ sentinel }: SentinelMessageContext, name: string) {
  const [view] = sentinelViewsOf(sentinel);
  return view
    ? activityEventText('downAfter', name, view.downAfterMs / 1000)
    : activityEventText('down', name);
}

/** For the messages that have a format of their own. */
function specialFormatEvent(context: SentinelMessageContext): ActivityEvent | undefined {
  const sentinelName = context.sentinel.name;
  const { event } = context.message;
  if (event === '+switch-master') return switchMasterEvent(context);
  if (event === '+vote-for-leader') return voteEvent(context);
  if (event === '+tilt')
    return sentinelEvent(context, `tilt ${sentinelName}`, 'on', activityEventText('tilt'), {
      reportedBy: sentinelName,
      severity: 'warning',
    });
  if (event === '-tilt')
    return sentinelEvent(context, `tilt ${sentinelName}`, 'off', activityEventText('tiltEnded'), {
      reportedBy: sentinelName,
      severity: 'good',
    });
  return undefined;
}

/** A message that we have no text for, quoted. */
function verbatimEvent(context: SentinelMessageContext): ActivityEvent {
  const { event } = context.message;
  const payload = maskSecrets(context.message.payload);
  return sentinelEvent(context, `said ${event}`, payload, text('{0} {1}', event, payload), {
    reportedBy: context.sentinel.name,
  });
}

/** The shard that sentinels monitor: a Sentinel topology has only one. */
const SENTINEL_SHARD = 0;

const STEP_ROLE: FailoverEventRole = { role: 'step', shard: SENTINEL_SHARD };

const END_ROLE: FailoverEventRole = { role: 'end', shard: SENTINEL_SHARD };

/** Turns a message about a step of a failover into an activity event; undefined for all others. */
function failoverEvent(
  context: SentinelMessageContext,
  instance: SentinelInstance,
): ActivityEvent | undefined {
  const { message, snapshot, sentinel } = context;
  const { event, trailingText: rest } = message;
  const sentinelName = sentinel.name;
  const { node, name, nodes } = resolveInstance(snapshot, instance);
  const id = node?.id ?? name;
  const beginRole: FailoverEventRole = { role: 'begin', shard: SENTINEL_SHARD, oldMaster: node?.id };
  const stateEvent = (what: Text, overrides?: Partial<ActivityEvent>) =>
    sentinelEvent(context, 'state', event, what, { ...overrides, failoverRole: STEP_ROLE });
  switch (event) {
    case '+odown': {
      const [, agreeing, needed] = /#quorum (\d+)\/(\d+)/.exec(rest) ?? [];
      const what = activityEventText('sentinelsAgree', name, Number(agreeing), Number(needed));
      const failoverRole = node && ({ role: 'suspicion', shard: SENTINEL_SHARD, node: node.id } as const);
      return sentinelEvent(context, `agreed ${name}`, 'down', what, {
        nodes,
        severity: 'error',
        ...(failoverRole && { failoverRole }),
      });
    }
    case '+try-failover':
      return sentinelEvent(context, 'try', sentinelName, activityEventText('failoverRequested', name), {
        reportedBy: sentinelName,
        nodes,
        failoverRole: beginRole,
      });
    case '+elected-leader':
      return sentinelEvent(context, 'leader', sentinelName, activityEventText('leads'), {
        reportedBy: sentinelName,
        failoverRole: beginRole,
        explain: createVoteCountExplainer(sentinel),
      });
    case '+failover-state-wait-start':
      return stateEvent(activityEventText('failoverStarts'));
    case '+failover-state-select-slave':
      return stateEvent(activityEventText('choosing'));
    case '+selected-slave':
      return sentinelEvent(context, 'chosen', name, activityEventText('chosen', name), {
        nodes,
        failoverRole: STEP_ROLE,
        ...(node && { explain: createReplicaChoiceExplainer(snapshot, sentinel.id, node) }),
      });
    case '+failover-state-send-slaveof-noone':
      return stateEvent(activityEventText('promoting', name), { nodes });
    case '+failover-state-wait-promotion':
      return stateEvent(activityEventText('awaitingPromotion', name), { nodes });
    case '+promoted-slave': {
      const failoverRole: FailoverEventRole = {
        role: 'promotion',
        shard: SENTINEL_SHARD,
        node: id,
        oldMaster: undefined,
      };
      const what = activityEventText('isMaster', name);
      return sentinelEvent(context, `role ${id}`, 'master', what, { nodes, severity: 'good', failoverRole });
    }
    case '+failover-state-reconf-slaves':
      return stateEvent(activityEventText('replicasTold'));
    case '+slave-reconf-sent':
      return sentinelEvent(context, `reconf ${name}`, 'sent', activityEventText('replicaTold', name), {
        nodes,
        failoverRole: STEP_ROLE,
      });
    case '+slave-reconf-done': {
      const failoverRole: FailoverEventRole = { role: 'follows', shard: SENTINEL_SHARD, node: id };
      const what = activityEventText('replicaFollows', name);
      return sentinelEvent(context, `follows ${id}`, 'new', what, { nodes, severity: 'good', failoverRole });
    }
    case '+failover-state-update-config':
      return stateEvent(activityEventText('masterSaved'));
    case '+failover-end':
      return sentinelEvent(context, 'end', event, activityEventText('failoverComplete'), {
        failoverRole: END_ROLE,
      });
    case '+failover-end-for-timeout':
      return sentinelEvent(context, 'end', event, activityEventText('failoverTimedOut'), {
        failoverRole: END_ROLE,
      });
    default:
      return event.startsWith('-failover-abort') ? abortEvent(context, name) : undefined;
  }
}

function abortEvent(context: SentinelMessageContext, name: string): ActivityEvent {
  const reasons: Readonly<Record<string, Text>> = {
    '-failover-abort-not-elected': activityEventText('notElected'),
    '-failover-abort-no-good-slave': activityEventText('noGoodReplica'),
    '-failover-abort-slave-timeout': activityEventText('promotionTimedOut'),
    '-failover-abort-master-is-back': activityEventText('masterBack'),
  };
  const { event } = context.message;
  const what = activityEventText('aborts', name, reasons[event] ?? event);
  const failoverRole: FailoverEventRole = { role: 'abort', shard: SENTINEL_SHARD };
  const { sentinel } = context;
  return sentinelEvent(context, 'end', event, what, {
    reportedBy: sentinel.name,
    severity: 'error',
    failoverRole,
    details: describeNextFailoverAttempt(sentinel),
    ...(event === '-failover-abort-not-elected' && { explain: createVoteCountExplainer(sentinel, name) }),
  });
}

function voteEvent(context: SentinelMessageContext): ActivityEvent {
  const { payload } = context.message;
  const [runId = '', epoch = ''] = payload.split(' ');
  const leader = context.snapshot.nodes.find(
    (n) => n.pollResult.kind === 'sentinel' && n.pollResult.myId === runId,
  );
  const what = activityEventText('voted', leader?.name ?? runId.slice(0, 8), epoch);
  return sentinelEvent(context, 'vote', payload, what, {
    reportedBy: context.sentinel.name,
    failoverRole: STEP_ROLE,
  });
}

function switchMasterEvent(context: SentinelMessageContext): ActivityEvent | undefined {
  const change = parseSwitchMaster(context.message.payload);
  if (!change) return undefined;
  const { name, nodes } = resolveInstance(context.snapshot, change.now);
  const what = activityEventText('clientsNotified', name);
  return sentinelEvent(context, 'told', name, what, {
    reportedBy: context.sentinel.name,
    nodes,
    failoverRole: STEP_ROLE,
  });
}

/** A message with everything needed to describe it. */
interface SentinelMessageContext {
  readonly message: SentinelMessage;
  readonly snapshot: TopologySnapshot;
  readonly sentinel: NodeSnapshot;
  /** ms since 1970. */
  readonly at: number;
}

function sentinelEvent(
  { snapshot, sentinel, at }: SentinelMessageContext,
  subject: string,
  state: string,
  what: ActivityEvent['what'],
  overrides: Partial<ActivityEvent> = {},
): ActivityEvent {
  const nodes = overrides.nodes ?? [sentinel.id];
  const sentinelCount = topologyStructure(snapshot).sentinels.length;
  return { at, kind: 'sentinel', severity: 'info', what, subject, state, sentinelCount, ...overrides, nodes };
}

/** The node at an address, and its name or, if there is no such node, the address. */
function resolveInstance(snapshot: TopologySnapshot, { ip, port }: { ip: string; port: number }) {
  const node = findNodeAt(snapshot, ip, port);
  return { node, name: node?.name ?? `${ip}:${port}`, nodes: node ? [node.id] : [] };
}

/** A server as named in a sentinel's message. */
interface SentinelInstance {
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
  readonly instance: SentinelInstance | undefined;
  /** Name of the master it relates to; undefined if none is given. */
  readonly masterName: string | undefined;
  /** Text after the instance, such as "#quorum 2/2". */
  readonly trailingText: string;
}

const INSTANCE_PAYLOAD = /^(master|slave|sentinel) (\S+) (\S+) (\d+)(?: @ (\S+) \S+ \d+)?(?: (.*))?$/;

/** Parses a message. Never fails: an unknown format is kept as is in `payload`. */
export function parseSentinelMessage(event: string, payload: string): SentinelMessage {
  const [, kind, name = '', ip = '', port, master, rest = ''] = INSTANCE_PAYLOAD.exec(payload) ?? [];
  const instance = kind
    ? { kind: kind as SentinelInstance['kind'], name, ip, port: Number(port) }
    : undefined;
  return {
    event,
    payload,
    instance,
    masterName: master ?? (kind === 'master' ? name : undefined),
    trailingText: rest,
  };
}

/** Parses `+switch-master NAME oldip oldport newip newport`; undefined if the format differs. */
export function parseSwitchMaster(payload: string) {
  const [, name, oldIp, oldPort, newIp, newPort] = /^(\S+) (\S+) (\d+) (\S+) (\d+)$/.exec(payload) ?? [];
  if (name === undefined || oldIp === undefined || newIp === undefined) return undefined;
  return { name, old: { ip: oldIp, port: Number(oldPort) }, now: { ip: newIp, port: Number(newPort) } };
}
