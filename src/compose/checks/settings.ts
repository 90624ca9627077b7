/** Settings that are right only in the memory of the running servers, or that a repair would change there. */

import { isBoundToLoopbackOnly } from '../../core/model/addresses/addresses';
import { parseConfigNumber } from '../../core/model/config/directives';
import type { MonitoredMasterEvidence } from '../../core/model/observed/evidence/sentinel';
import type { SettingName } from '../../core/model/observed/evidence/settings';
import { isAboutDeliberateSetting } from '../../core/model/rules/owners-choice';
import type { RepairKind } from '../../core/model/rules/remedy';
import type { Finding } from '../../core/model/rules/rule';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { planRepair } from '../../diagnosis/repair-plans/plan-repair';
import { plannedSettings } from '../../diagnosis/repair-plans/planned-settings';
import { repairPlansIn } from '../../diagnosis/repair-plans/repair-plan';
import { createSettingChange } from '../change';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { effectiveSetting } from '../read/service-start';
import { effectiveSettingText, monitoredMasterNames, type ServerMember, serviceNameOf } from '../setup';
import { announcesMachineAddress } from './announcements';
import { checkEachMember, type StartCheckContext } from './check-context';

interface ComparedSetting {
  readonly name: string;
  /** The server's value if nothing sets it; undefined if that depends on its image. */
  readonly defaultValue: string | undefined;
  /** Reads the running value; undefined if the node does not report it. */
  readonly runningValueOf: (node: NodeSnapshot) => string | number | undefined;
}

const reportedSetting = (name: SettingName, defaultValue: string | undefined): ComparedSetting => ({
  name,
  defaultValue,
  runningValueOf: ({ evidence }) => (evidence?.config ? evidence.settings?.[name] : undefined),
});

/**
 * Ignores a running value for which `isHarmful` holds: a value that shuts out the other nodes must not be copied into
 * the files.
 */
const ignoringValues = (
  comparedSetting: ComparedSetting,
  isHarmful: (value: string) => boolean,
): ComparedSetting => ({
  ...comparedSetting,
  runningValueOf: (node) => {
    const value = comparedSetting.runningValueOf(node);
    return isHarmful(String(value)) ? undefined : value;
  },
});

const replicaFacts = ({ pollResult }: NodeSnapshot) =>
  pollResult.kind === 'data' && pollResult.replication.role === 'replica'
    ? pollResult.replication
    : undefined;

/** The settings of data nodes that repairs change, or that decide whether nodes find each other. */
const DATA_NODE_SETTINGS: readonly ComparedSetting[] = [
  ignoringValues(reportedSetting('bind', undefined), (value) => isBoundToLoopbackOnly(value.split(' '))),
  ignoringValues(reportedSetting('protected-mode', undefined), (value) => value === 'yes'),
  reportedSetting('min-replicas-to-write', '0'),
  reportedSetting('replica-announce-ip', ''),
  reportedSetting('replica-announce-port', '0'),
  reportedSetting('cluster-announce-ip', ''),
  reportedSetting('cluster-announce-port', '0'),
  reportedSetting('cluster-announce-tls-port', '0'),
  reportedSetting('cluster-announce-bus-port', '0'),
  reportedSetting('cluster-announce-hostname', ''),
  reportedSetting('cluster-preferred-endpoint-type', 'ip'),
  reportedSetting('cluster-node-timeout', '15000'),
  reportedSetting('cluster-replica-no-failover', 'no'),
  reportedSetting('cluster-require-full-coverage', 'yes'),
  { name: 'replica-priority', defaultValue: '100', runningValueOf: (node) => replicaFacts(node)?.priority },
  {
    name: 'replica-read-only',
    defaultValue: 'yes',
    runningValueOf: (node) => (replicaFacts(node)?.readOnly ? 'yes' : undefined),
  },
  {
    name: 'repl-backlog-size',
    defaultValue: undefined,
    runningValueOf: ({ pollResult }) =>
      pollResult.kind === 'data' &&
      pollResult.replication.role === 'master' &&
      pollResult.replication.backlogSize > DEFAULT_BACKLOG_BYTES
        ? pollResult.replication.backlogSize
        : undefined,
  },
  {
    name: 'client-output-buffer-limit replica',
    defaultValue: '268435456 67108864 60',
    runningValueOf: ({ evidence }) => evidence?.config?.replicaBufferLimit || undefined,
  },
  // We never write `appendonly no`.
  // And `appendonly yes` is safe only once the running server has an append-only file: without one, it would start empty.
  {
    name: 'appendonly',
    defaultValue: 'no',
    runningValueOf: ({ pollResult }) =>
      pollResult.kind === 'data' && pollResult.server.isAofEnabled ? 'yes' : undefined,
  },
];

/** The default is 1 MB in Redis, and 10 MB in Valkey. */
const DEFAULT_BACKLOG_BYTES = 1024 * 1024;

function comparedSentinelSettings(masterName: string): ComparedSetting[] {
  const monitoredSetting = (
    setting: string,
    defaultValue: string | undefined,
    field: keyof MonitoredMasterEvidence,
  ): ComparedSetting => ({
    name: `sentinel ${setting} ${masterName}`,
    defaultValue,
    runningValueOf: ({ evidence }) =>
      evidence?.monitoredMasters?.find(({ name }) => name === masterName)?.[field],
  });
  return [
    monitoredSetting('down-after-milliseconds', '30000', 'downAfterMs'),
    monitoredSetting('failover-timeout', '180000', 'failoverTimeoutMs'),
    monitoredSetting('quorum', undefined, 'quorum'),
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

/**
 * The values that the repairs of the present findings would set, by node id and setting. Advice and choices count only
 * if named.
 */
function plannedRepairValues({
  liveState: live,
}: StartCheckContext): Map<string, { value: string; finding: Finding }> {
  const relevantFindings = live.findings.filter(
    (candidate) =>
      (candidate.severity !== 'info' && !isAboutDeliberateSetting(candidate)) ||
      live.repairedFindings.some(({ id }) => id === candidate.id),
  );
  const entries = relevantFindings.flatMap((finding) => {
    const repair = finding.remedy.kind === 'action' ? finding.remedy.repair : finding.repairOnRequest;
    const result =
      repair && live.topology && SETTING_REPAIRS.includes(repair.kind)
        ? planRepair(repair, live.topology, new Map())
        : undefined;
    const settings = result?.kind === 'repair' ? repairPlansIn(result).flatMap(plannedSettings) : [];
    return settings
      .filter(({ isPassword }) => !isPassword)
      .map(
        ({ nodeId, name, values = [] }) =>
          [`${nodeId} ${name}`, { value: values.join(' '), finding }] as const,
      );
  });
  return new Map(entries);
}

const normalizeValue = (value: string): string =>
  value
    .toLowerCase()
    .split(' ')
    .map((word) => parseConfigNumber(word) ?? word)
    .join(' ');

export function runtimeSettingProblems(context: StartCheckContext): ComposeProblem[] {
  const plannedByKey = plannedRepairValues(context);
  return checkEachMember(context.serverMembers, (member) => {
    const { node, start } = member;
    // The settings that we have changed to block a promotion are not meant to last.
    if (!node || node.evidence?.promotionBlock) return [];
    const comparedSettings = start.isSentinel
      ? monitoredMasterNames(node).flatMap(comparedSentinelSettings)
      : DATA_NODE_SETTINGS;
    // Say a node announces an outdated IP of the host. A live repair just clears that setting,
    // but the files must not follow suit: clients outside Docker need the correct IP there.
    const isAnnouncementForClients = ({ name }: ComparedSetting) =>
      /announce-(ip|(bus-|tls-)?port)$/.test(name) && announcesMachineAddress(member, context);
    return comparedSettings
      .filter((one) => !isAnnouncementForClients(one))
      .flatMap((comparedSetting): ComposeProblemDetails | [] => {
        const plannedValue = plannedByKey.get(`${node.id} ${comparedSetting.name}`);
        const problem = runtimeChangeProblem(
          member,
          comparedSetting,
          plannedValue?.value ?? comparedSetting.runningValueOf(node),
        );
        if (!problem) return [];
        if (plannedValue)
          return {
            ...problem,
            causedFindingKinds: [plannedValue.finding.rule] as ComposeProblemDetails['causedFindingKinds'],
          };
        if (
          context.wasSettingChangedOnAdvice(member, comparedSetting.name) &&
          !context.wasSettingRepaired(member, comparedSetting.name)
        )
          return [];
        if (mayAdoptRunningValue(context, member, comparedSetting.name, problem))
          return { ...problem, isRuntimeDifference: true };
        context.runtimeDifferences.push(
          text(
            'why {0} runs with “{1}”, unlike its files',
            serviceNameOf(member),
            `${comparedSetting.name} ${comparedSetting.runningValueOf(node) || '""'}`,
          ),
        );
        return [];
      });
  });
}

/** Values that work either way, so that the one in the files is the owner's choice. */
const OWNER_CHOICE_SETTINGS =
  /^(?:sentinel (?:down-after-milliseconds|failover-timeout) |cluster-node-timeout$|replica-read-only$)/;

/**
 * Whether the files may be given a value that the running server has. Unless our own repair has set the value, somebody
 * else has, perhaps for a moment, or we have misread the files. In that case, no setting is removed, and no choice is
 * overwritten.
 */
function mayAdoptRunningValue(
  context: StartCheckContext,
  member: ServerMember,
  name: string,
  problem: ComposeProblemDetails,
): boolean {
  const isJustRepaired = context.liveState.repairedFindings.some(
    ({ remedy, nodes }) =>
      remedy.kind === 'action' &&
      SETTING_REPAIRS.includes(remedy.repair.kind) &&
      nodes.includes(member.node?.id ?? ''),
  );
  if (isJustRepaired || context.wasSettingRepaired(member, name)) return true;
  const removesSetting = problem.changes?.some((change) => change.kind === 'setting' && !change.values);
  return !removesSetting && !(OWNER_CHOICE_SETTINGS.test(name) && effectiveSetting(member.start, name));
}

/** The names of the settings that a data node runs with, and would not start with. */
export function settingsDifferingFromFiles(member: ServerMember): string[] {
  const { node } = member;
  return node
    ? DATA_NODE_SETTINGS.filter((one) => runtimeChangeProblem(member, one, one.runningValueOf(node))).map(
        ({ name }) => name,
      )
    : [];
}

function runtimeChangeProblem(
  member: ServerMember,
  { name, defaultValue }: ComparedSetting,
  value: string | number | undefined,
): ComposeProblemDetails | undefined {
  if (value === undefined) return undefined;
  const wantedValue = String(value);
  // There are several ways to say “all addresses”.
  if (name === 'bind' && /(?:^| )(?:0\.0\.0\.0|\*)(?: |$)/.test(effectiveSettingText(member, name) ?? ''))
    return undefined;
  // In a file, the quorum is the last word of the monitor line.
  const isQuorum = name.startsWith('sentinel quorum');
  const directive = isQuorum ? name.replace('quorum', 'monitor') : name;
  const setting =
    effectiveSetting(member.start, directive) ??
    (isQuorum ? undefined : effectiveSetting(member.start, name.replace(' replica', ' slave')));
  const valueAtStart =
    (isQuorum ? setting?.values[2]?.value : setting?.text) ?? defaultValue ?? productDefault(member, name);
  // Bitnami's scripts announce the address and port that a container has.
  const isSetByImage = !setting && member.start.command === undefined && /announce-(ip|port)$/.test(name);
  if (
    valueAtStart === undefined ||
    isSetByImage ||
    normalizeValue(valueAtStart) === normalizeValue(wantedValue) ||
    setting?.isKnown === false
  )
    return undefined;
  const leadingValues = isQuorum ? (setting?.values.slice(0, 2).map(({ value }) => value) ?? []) : [];
  const isUnset = wantedValue === defaultValue && /^0?$/.test(wantedValue);
  const startSetting = `${name} ${valueAtStart || '""'}`;
  const wantedText = wantedValue || '""';
  return {
    rule: 'runtime-change',
    setting: directive,
    describeForServices: (names) =>
      isUnset
        ? text('{0} would start with “{1}” again', names, startSetting)
        : text('{0} would start with “{1}” instead of {2}', names, startSetting, wantedText),
    span: setting?.span,
    changes: [
      createSettingChange(
        member,
        directive,
        isUnset ? undefined : [...leadingValues, ...wantedValue.split(' ')],
      ),
    ],
  };
}

function productDefault({ node }: ServerMember, name: string): string | undefined {
  if (name !== 'repl-backlog-size' || node?.pollResult.kind !== 'data') return undefined;
  return String(
    node.pollResult.server.product === 'valkey' ? 10 * DEFAULT_BACKLOG_BYTES : DEFAULT_BACKLOG_BYTES,
  );
}
