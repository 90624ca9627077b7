/** Settings that are right only in the memory of the running servers, or that a repair would change there. */

import { isBoundLocally } from '../../core/model/addresses/addresses';
import { numberIn } from '../../core/model/config/directives';
import type { MonitoredEvidence, SettingName } from '../../core/model/observed/evidence';
import { isOwnersChoice } from '../../core/model/rules/owners-choice';
import type { RepairKind } from '../../core/model/rules/remedy';
import type { Finding } from '../../core/model/rules/rule';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { planRepair } from '../../diagnosis/repair/plans/plan-repair';
import { plannedSettings } from '../../diagnosis/repair/plans/planned-settings';
import { plansIn } from '../../diagnosis/repair/plans/repair-plan';
import { changeSetting } from '../change';
import { settingOf } from '../read/service-start';
import { masterNames, nameOf, type ServerMember, settingText } from '../setup';
import { announcesHost } from './announcements';
import { type CheckContext, checkEach, type Flaw, type Problem } from './check-context';

interface ComparedSetting {
  readonly name: string;
  /** What a server has if nothing sets it; undefined if that depends on its image. */
  readonly fallback: string | undefined;
  /** Undefined if the node does not tell. */
  readonly running: (node: NodeSnapshot) => string | number | undefined;
}

const reported = (name: SettingName, fallback: string | undefined): ComparedSetting => ({
  name,
  fallback,
  running: ({ evidence }) => (evidence?.config ? evidence.settings?.[name] : undefined),
});

/**
 * Ignores a running value for which `isFault` holds: one that shuts out the other nodes must not be copied into the
 * files.
 */
const unless = (watched: ComparedSetting, isFault: (value: string) => boolean): ComparedSetting => ({
  ...watched,
  running: (node) => {
    const value = watched.running(node);
    return isFault(String(value)) ? undefined : value;
  },
});

const replicaFacts = ({ answer }: NodeSnapshot) =>
  answer.kind === 'data' && answer.replication.role === 'replica' ? answer.replication : undefined;

/** The settings of data nodes that repairs change, or that decide whether nodes find each other. */
const DATA: readonly ComparedSetting[] = [
  unless(reported('bind', undefined), (value) => isBoundLocally(value.split(' '))),
  unless(reported('protected-mode', undefined), (value) => value === 'yes'),
  reported('min-replicas-to-write', '0'),
  reported('replica-announce-ip', ''),
  reported('replica-announce-port', '0'),
  reported('cluster-announce-ip', ''),
  reported('cluster-announce-port', '0'),
  reported('cluster-announce-tls-port', '0'),
  reported('cluster-announce-bus-port', '0'),
  reported('cluster-announce-hostname', ''),
  reported('cluster-preferred-endpoint-type', 'ip'),
  reported('cluster-node-timeout', '15000'),
  reported('cluster-replica-no-failover', 'no'),
  reported('cluster-require-full-coverage', 'yes'),
  { name: 'replica-priority', fallback: '100', running: (node) => replicaFacts(node)?.priority },
  {
    name: 'replica-read-only',
    fallback: 'yes',
    running: (node) => (replicaFacts(node)?.readOnly ? 'yes' : undefined),
  },
  {
    name: 'repl-backlog-size',
    fallback: undefined,
    running: ({ answer }) =>
      answer.kind === 'data' &&
      answer.replication.role === 'master' &&
      answer.replication.backlogSize > USUAL_BACKLOG
        ? answer.replication.backlogSize
        : undefined,
  },
  {
    name: 'client-output-buffer-limit replica',
    fallback: '268435456 67108864 60',
    running: ({ evidence }) => evidence?.config?.replicaBufferLimit || undefined,
  },
  // We never write `appendonly no`.
  // And `appendonly yes` is safe only once the running server has an append-only file: without one, it would start empty.
  {
    name: 'appendonly',
    fallback: 'no',
    running: ({ answer }) => (answer.kind === 'data' && answer.server.appendOnlyFile ? 'yes' : undefined),
  },
];

/** The default is 1 MB in Redis, and 10 MB in Valkey. */
const USUAL_BACKLOG = 1024 * 1024;

function sentinelSettings(masterName: string): ComparedSetting[] {
  const monitored = (
    setting: string,
    fallback: string | undefined,
    field: keyof MonitoredEvidence,
  ): ComparedSetting => ({
    name: `sentinel ${setting} ${masterName}`,
    fallback,
    running: ({ evidence }) => evidence?.monitored?.find(({ name }) => name === masterName)?.[field],
  });
  return [
    monitored('down-after-milliseconds', '30000', 'downAfterMs'),
    monitored('failover-timeout', '180000', 'failoverTimeoutMs'),
    monitored('quorum', undefined, 'quorum'),
  ];
}

const SETTING_REPAIRS: readonly RepairKind[] = [
  'setConfig',
  'correctAnnouncement',
  'stopAnnouncingMaster',
  'announcePublishedPorts',
  'allowPromotion',
  'makeReadOnly',
  'setQuorum',
  'setSentinelTimes',
];

/** What the repairs of the present findings would set, by node id and setting. Advice and choices count only if named. */
function plannedValues({ live }: CheckContext): Map<string, { value: string; finding: Finding }> {
  const wanted = live.findings.filter(
    (one) =>
      (one.severity !== 'info' && !isOwnersChoice(one)) || live.repaired.some(({ id }) => id === one.id),
  );
  const planned = wanted.flatMap((finding) => {
    const repair = finding.remedy.kind === 'action' ? finding.remedy.repair : finding.withheld;
    const result =
      repair && live.topology && SETTING_REPAIRS.includes(repair.kind)
        ? planRepair(repair, live.topology, new Map())
        : undefined;
    const settings = result?.kind === 'repair' ? plansIn(result).flatMap(plannedSettings) : [];
    return settings
      .filter(({ isPassword }) => !isPassword)
      .map(
        ({ nodeId, name, values = [] }) =>
          [`${nodeId} ${name}`, { value: values.join(' '), finding }] as const,
      );
  });
  return new Map(planned);
}

const normal = (value: string): string =>
  value
    .toLowerCase()
    .split(' ')
    .map((word) => numberIn(word) ?? word)
    .join(' ');

export function settingProblems(context: CheckContext): Problem[] {
  const planned = plannedValues(context);
  return checkEach(context.nodes, (member) => {
    const { node, start } = member;
    // What we have changed to hold off a failover is not meant to last.
    if (!node || node.evidence?.hold) return [];
    const watched = start.isSentinel ? masterNames(node).flatMap(sentinelSettings) : DATA;
    // Say a node announces an outdated IP of the host. A live repair just clears that setting,
    // but the files must not follow suit: clients outside Docker need the correct IP there.
    const isForClients = ({ name }: ComparedSetting) =>
      /announce-(ip|(bus-|tls-)?port)$/.test(name) && announcesHost(member, context);
    return watched
      .filter((one) => !isForClients(one))
      .flatMap((one): Flaw | [] => {
        const plan = planned.get(`${node.id} ${one.name}`);
        const problem = difference(member, one, plan?.value ?? one.running(node));
        if (!problem) return [];
        if (plan) return { ...problem, causes: [plan.finding.rule] as Flaw['causes'] };
        if (context.wasAdvised(member, one.name) && !context.wasRepaired(member, one.name)) return [];
        if (mayAdopt(context, member, one.name, problem)) return { ...problem, isDifference: true };
        context.differences.push(
          text(
            'why {0} runs with “{1}”, unlike its files',
            nameOf(member),
            `${one.name} ${one.running(node) || '""'}`,
          ),
        );
        return [];
      });
  });
}

/** Values that work either way, so that the one in the files is the owner's choice. */
const CHOICES =
  /^(?:sentinel (?:down-after-milliseconds|failover-timeout) |cluster-node-timeout$|replica-read-only$)/;

/**
 * Whether the files may be given a value that the running server has. Unless our own repair has set it, somebody else has,
 * perhaps for a moment, or we have misread the files. Nothing is removed for that, and no choice is overwritten.
 */
function mayAdopt(context: CheckContext, member: ServerMember, name: string, flaw: Flaw): boolean {
  const isJustRepaired = context.live.repaired.some(
    ({ remedy, nodes }) =>
      remedy.kind === 'action' &&
      SETTING_REPAIRS.includes(remedy.repair.kind) &&
      nodes.includes(member.node?.id ?? ''),
  );
  if (isJustRepaired || context.wasRepaired(member, name)) return true;
  const removes = flaw.changes?.some((change) => change.kind === 'setting' && !change.values);
  return !removes && !(CHOICES.test(name) && settingOf(member.start, name));
}

/** The names of the settings that a data node runs with, and would not start with. */
export function differingSettings(member: ServerMember): string[] {
  const { node } = member;
  return node ? DATA.filter((one) => difference(member, one, one.running(node))).map(({ name }) => name) : [];
}

function difference(
  member: ServerMember,
  { name, fallback }: ComparedSetting,
  value: string | number | undefined,
): Flaw | undefined {
  if (value === undefined) return undefined;
  const wanted = String(value);
  // There are several ways to say “all addresses”.
  if (name === 'bind' && /(?:^| )(?:0\.0\.0\.0|\*)(?: |$)/.test(settingText(member, name) ?? ''))
    return undefined;
  // In a file, the quorum is the last word of the monitor line.
  const isQuorum = name.startsWith('sentinel quorum');
  const directive = isQuorum ? name.replace('quorum', 'monitor') : name;
  const written =
    settingOf(member.start, directive) ??
    (isQuorum ? undefined : settingOf(member.start, name.replace(' replica', ' slave')));
  const atStart =
    (isQuorum ? written?.values[2]?.value : written?.text) ?? fallback ?? usualValue(member, name);
  // Bitnami's scripts announce the address and port that a container has.
  const isByImage = !written && member.start.command === undefined && /announce-(ip|port)$/.test(name);
  if (atStart === undefined || isByImage || normal(atStart) === normal(wanted) || written?.isKnown === false)
    return undefined;
  const before = isQuorum ? (written?.values.slice(0, 2).map(({ value }) => value) ?? []) : [];
  const isUnset = wanted === fallback && /^0?$/.test(wanted);
  const shown = `${name} ${atStart || '""'}`;
  const instead = wanted || '""';
  return {
    rule: 'runtime-change',
    setting: directive,
    what: (names) =>
      isUnset
        ? text('{0} would start with “{1}” again', names, shown)
        : text('{0} would start with “{1}” instead of {2}', names, shown, instead),
    span: written?.span,
    changes: [changeSetting(member, directive, isUnset ? undefined : [...before, ...wanted.split(' ')])],
  };
}

function usualValue({ node }: ServerMember, name: string): string | undefined {
  if (name !== 'repl-backlog-size' || node?.answer.kind !== 'data') return undefined;
  return String(node.answer.server.product === 'valkey' ? 10 * USUAL_BACKLOG : USUAL_BACKLOG);
}
