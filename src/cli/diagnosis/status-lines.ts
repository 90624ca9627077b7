import { describeNextStartCaveat } from '../../compose/describe-start';
import { formatTimestamp } from '../../core/document';
import type { ActivityEntry } from '../../core/model/activity-entry';
import { discoveredCapabilities } from '../../core/model/capabilities';
import { describeNode, describeNodeInRow } from '../../core/model/health/describe';
import { observedPartitionOf } from '../../core/model/health/sides';
import { isMentionedInFindings } from '../../core/model/health/topology-health';
import { hidesFindings } from '../../core/model/manual-mode';
import { joinFirstThreeNames } from '../../core/model/node-names';
import {
  CLIENT_ORIGINS,
  type ClientAccess,
  type ClientOrigin,
} from '../../core/model/observed/client-access';
import type { NextStartPrediction } from '../../core/model/observed/next-start';
import type { FailoverCondition } from '../../core/model/rules/examination';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly, sourceHasAbility } from '../../core/model/sources';
import { type Text, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import {
  ACCESS_FIX_HEADINGS,
  accessFixSections,
  CANNOT_CONNECT_MESSAGES,
  CLIENT_LOCATION_LABELS,
  describeAccessVerdict,
  describeClientAccess,
  findFailingClientLocation,
  summarizeClientAccess,
} from '../../diagnosis/client-access/client-access';
import type { Diagnosis } from '../../diagnosis/findings/diagnose';
import { findingsRepairedByDefault } from '../../diagnosis/repair-plans/repair-rounds';
import { describeNextComposeStart, nextStartWarningLines } from '../compose/next-start-lines';
import { suggestedCommandLines, topologyArgsForSuggestion } from '../core/advice';
import { PASSWORD_OPTIONS_TEXT } from '../core/arguments/password';
import { formatCommandArgs } from '../core/arguments/usage-error';
import { exampleSentence } from '../core/options';
import { formatTable, renderForCli, STATUS_SYMBOLS } from '../core/output';
import { appendSentenceColumn, outputWidth, wrapIfTerminal } from '../core/wrap-lines';
import { failoverConditionLines, failoverOutlookLines, healthHeadline } from '../topologies/failover-lines';
import { findingParagraphs } from './finding-lines';

export interface StatusReport extends Pick<Diagnosis, 'topology' | 'health' | 'findings' | 'clientAccess'> {
  /** The name by which the next command has to refer to the topology. */
  readonly name: string;
  readonly failoverConditions: readonly FailoverCondition[];
  /** The losses that have not been dismissed, oldest first. */
  readonly losses?: readonly ActivityEntry[];
  /** Where the user's client is, if they have said so. */
  readonly clientOrigin?: ClientOrigin | undefined;
  readonly notChecked?: Text | undefined;
  readonly nextStart?: NextStartPrediction | undefined;
  readonly hasLogin?: boolean;
  /** The arguments of this command. */
  readonly enteredArgs?: readonly string[];
}

/** The outcome with its cause, the nodes, whatever else is wrong, and the next command. */
export function statusLines(status: StatusReport, isBrief: boolean): string[] {
  const {
    topology,
    name,
    health,
    findings,
    failoverConditions: conditions,
    clientAccess: access,
    clientOrigin: client,
    notChecked,
    nextStart,
    losses = [],
  } = status;
  const failingClientOrigin = findFailingClientLocation(access, client);
  const cannotConnectCaveat = failingClientOrigin && CANNOT_CONNECT_MESSAGES[failingClientOrigin];
  const caveats =
    health.level === 'ok'
      ? [cannotConnectCaveat, describeNextStartCaveat(nextStart)]
      : [client && cannotConnectCaveat];
  const isClientBlocked = access && summarizeClientAccess(access, client).isBlocked;
  const healthLine =
    healthHeadline(health, conditions, sourceHasAbility(topology, 'members') ? `${topology.name}: ` : '') +
    caveats.map((caveat) => (caveat ? `; ${renderForCli(caveat)}` : '')).join('');
  // A check mark would promise that the user's program works, and has its data.
  const headline =
    isClientBlocked || losses.length > 0
      ? healthLine.replace(STATUS_SYMBOLS.ok, STATUS_SYMBOLS.warning)
      : healthLine;
  const paragraphs = findingParagraphs(
    findings,
    { ...topology, name },
    { isBrief, headline, endsWithRepairCommand: canRepair(status) },
  );
  // Only the cause that the headline names has no heading, and so no empty line.
  const causeLines = paragraphs[0]?.[0]?.startsWith(' ') ? (paragraphs.shift() ?? []) : [];
  const closingLines = [
    ...(isBrief ? failoverOutlookLines(conditions) : failoverConditionLines(conditions).slice(1)),
    ...(notChecked ? wrapIfTerminal(renderForCli(notChecked), `${STATUS_SYMBOLS.off} `) : []),
    ...nextStartSection(status, isBrief).slice(1),
  ];
  return [
    ...wrapIfTerminal(headline.slice(2), headline.slice(0, 2)),
    ...causeLines,
    ...(causeLines.length > 0
      ? withBlankLineBefore(clientAccessLines(status, isBrief))
      : clientAccessLines(status, isBrief)),
    '',
    // In a terminal, each footnote takes several lines to repeat what a finding says.
    ...nodeTableLines(
      topology,
      (node) => isBrief && process.stdout.isTTY && isMentionedInFindings(findings, node),
    ),
    ...withBlankLineBefore(lossLines(losses, name, isBrief)),
    ...withBlankLineBefore(paragraphs.flat()),
    ...withBlankLineBefore(access ? clientAccessFixLines(access, client, isBrief) : []),
    ...withBlankLineBefore(closingLines),
    ...nextStepLines(status),
  ];
}

const MAX_BRIEF_LOSSES = 3;

function lossLines(losses: readonly ActivityEntry[], name: string, isBrief: boolean): string[] {
  if (losses.length === 0) return [];
  const listedLosses = isBrief ? losses.slice(-MAX_BRIEF_LOSSES) : losses;
  const earlierCount = losses.length - listedLosses.length;
  const command = `redis-topology-lab lost-writes ${topologyArgsForSuggestion(name)}`;
  return [
    ...listedLosses.flatMap(({ what, at, details = [] }) => [
      ...wrapIfTerminal(`${renderForCli(what)} (${formatTimestamp(at)})`, `${STATUS_SYMBOLS.warning} `),
      ...(isBrief ? [] : details.flatMap((detail) => wrapIfTerminal(renderForCli(detail), '  '))),
    ]),
    ...(earlierCount > 0 ? [`  Earlier losses: ${earlierCount}`] : []),
    `  To see what was lost: ${command}`,
    `  To dismiss: ${command} --dismiss`,
  ];
}

function clientAccessLines(
  { topology, health, clientAccess: access, clientOrigin: client }: StatusReport,
  isBrief: boolean,
): string[] {
  // Beside a fault, a brief result does not add that client access is unknown.
  const isAccessUnknown =
    !access || (access.host.canConnect === 'unknown' && !findFailingClientLocation(access));
  if (isAccessUnknown && isBrief && !client && health.level !== 'ok') return [];
  if (access) {
    const { line, isBlocked } = summarizeClientAccess(access, client);
    if (isBlocked || client || !isBrief) return accessLines(access);
    // A fix for this location follows, which needs its reason.
    const failingOrigin = findFailingClientLocation(access);
    return [line, ...(failingOrigin ? [describeClientAccess(access, failingOrigin)] : [])].flatMap((one) =>
      wrapIfTerminal(renderForCli(one), '  '),
    );
  }
  return topology.origin === 'kubernetes'
    ? wrapIfTerminal('Clients: unknown (not tried): the ways to pods are not examined', '  ')
    : [];
}

/** Beside a fault of the running servers, a brief result leaves out what would go well at the next start. */
function nextStartSection({ findings, nextStart }: StatusReport, isBrief: boolean): string[] {
  const hasFault = findings.some(({ severity }) => severity !== 'info');
  return isBrief && hasFault && !nextStart?.neededUpOptions?.length
    ? nextStartWarningLines(nextStart, true)
    : describeNextComposeStart(nextStart, isBrief);
}

const withBlankLineBefore = (lines: readonly string[]): readonly string[] =>
  lines[0] ? ['', ...lines] : lines;

const canRepair = ({ topology, findings, nextStart }: StatusReport): boolean =>
  !isReadOnly(topology) &&
  (nextStart?.patch !== undefined ||
    findingsRepairedByDefault(findings).some(({ severity }) => severity !== 'info'));

function nextStepLines(status: StatusReport): string[] {
  const { topology, name, health, findings, nextStart, hasLogin, enteredArgs = ['status', name] } = status;
  const needsPassword = topology.nodes.some((node) =>
    discoveredCapabilities(node, topology).includes('locked'),
  );
  if (needsPassword && !hasLogin)
    return [
      '',
      `Give the password with ${PASSWORD_OPTIONS_TEXT}.`,
      exampleSentence(formatCommandArgs([...enteredArgs, '--ask-password'])),
    ];
  if (observedPartitionOf(topology)) return suggestedCommandLines('To heal the partition', 'heal', name);
  if (canRepair(status))
    return suggestedCommandLines(
      nextStart?.patch ? 'To see the repair and its patch' : 'To see the repair',
      'repair',
      name,
    );
  if (isReadOnly(topology) || health.level === 'ok' || hidesFindings(topology)) return [];
  if (findings.some(({ severity }) => severity !== 'info'))
    return suggestedCommandLines('Afterwards, check again', 'status', name);
  const isStopped = topology.nodes.some(({ container }) => container?.state === 'exited');
  return isStopped ? suggestedCommandLines('To start the stopped nodes', 'start', name) : [];
}

/** Whether a client can connect, in one line for each place. */
const accessLines = (access: ClientAccess): string[] =>
  appendSentenceColumn(
    CLIENT_ORIGINS.map((clientOrigin) => `  ${renderForCli(CLIENT_LOCATION_LABELS[clientOrigin])}:`),
    CLIENT_ORIGINS.map((clientOrigin) => renderForCli(describeAccessVerdict(access, clientOrigin))),
  );

/**
 * The fix for the client origin that the user names, or else for the first that fails. --verbose also has the fix for a
 * limitation.
 */
function clientAccessFixLines(
  access: ClientAccess,
  chosenOrigin: ClientOrigin | undefined,
  isBrief: boolean,
): string[] {
  const clientOrigin = chosenOrigin ?? findFailingClientLocation(access) ?? (isBrief ? undefined : 'host');
  const accessFix = clientOrigin && access[clientOrigin].suggestedFix;
  if (!accessFix) return [];
  const otherOrigins = CLIENT_ORIGINS.filter((other) => other !== clientOrigin).join(' or ');
  return [
    `${renderForCli(ACCESS_FIX_HEADINGS[clientOrigin])}${chosenOrigin ? '' : ` (if yours is elsewhere, add --client ${otherOrigins})`}:`,
    ...accessFixSections(accessFix).flatMap(({ instruction: what, lines }) => [
      ...wrapIfTerminal(renderForCli(what), '  '),
      ...lines.map((line) => `    ${line}`),
    ]),
  ];
}

/** With very long names, the table gets wider instead. */
const MIN_STATE_WIDTH = 40;

/**
 * A table of the nodes. A state that would make it too wide is shortened there, and spelled out once below it.
 * @param isExplained whether a node's state needs no spelling out
 */
export function nodeTableLines(
  topology: TopologySnapshot,
  isExplained: (node: NodeSnapshot) => boolean = () => false,
): string[] {
  const { nodes } = topology;
  const hasPorts = sourceHasAbility(topology, 'containers');
  const head = hasPorts ? ['Node', 'State', 'Port'] : ['Node', 'State'];
  const nameWidth = Math.max(0, ...nodes.map(({ name }) => name.length));
  const maxStateWidth = Math.max(MIN_STATE_WIDTH, outputWidth() - nameWidth - '    65535'.length);
  const nodeStates = nodes.map((node) => ({ node, state: renderForCli(describeNode(node, topology)) }));
  const rows = nodeStates.map(({ node, state }) => [
    node.name,
    state.length <= maxStateWidth
      ? state
      : `${renderForCli(describeNodeInRow(node) ?? text('sentinel'))}${isExplained(node) ? '' : ' …'}`,
    ...(hasPorts ? [`${node.container?.publishedPort ?? '–'}`] : []),
  ]);
  const shortenedStateGroups = groupBy(
    nodeStates.filter(({ node, state }) => state.length > maxStateWidth && !isExplained(node)),
    ({ state }) => state,
  );
  return [
    ...formatTable(head, rows),
    ...shortenedStateGroups.flatMap((sameState) =>
      wrapIfTerminal(
        `${joinFirstThreeNames(sameState.map(({ node }) => node))}: ${sameState[0].state}`,
        '… ',
      ),
    ),
  ];
}
