import { describeStartCaveat } from '../../compose/describe-start';
import { formatTimestamp } from '../../core/document';
import type { ActivityEntry } from '../../core/model/activity-entry';
import { discoveredCapabilities } from '../../core/model/capabilities';
import { describeNode, describeNodeInRow } from '../../core/model/health/describe';
import { observedPartitionOf } from '../../core/model/health/sides';
import { isMentionedInFindings } from '../../core/model/health/topology-health';
import { hidesFindings } from '../../core/model/manual-mode';
import { joinFirstNames } from '../../core/model/node-names';
import {
  CLIENT_ORIGINS,
  type ClientAccess,
  type ClientOrigin,
} from '../../core/model/observed/client-access';
import type { NextStart } from '../../core/model/observed/next-start';
import type { FailoverCondition } from '../../core/model/rules/examination';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly, sourceCan } from '../../core/model/sources';
import { type Text, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import {
  accessFixSections,
  CANNOT_CONNECT_MESSAGES,
  CLIENT_LOCATION_LABELS,
  describeAccessVerdict,
  FIX_HEADINGS,
  findFailingLocation,
  findLocationToWarnAbout,
} from '../../diagnosis/client-access/client-access';
import type { Diagnosis } from '../../diagnosis/findings/diagnose';
import { findingsToRepair } from '../../diagnosis/repair-plans/repair-rounds';
import { describeNextStart, startWarningLines } from '../compose/next-start-lines';
import { nextCommandLines, topologyArgs } from '../core/advice';
import { PASSWORD_SOURCES } from '../core/arguments/password';
import { formatCommandArgs } from '../core/arguments/usage-error';
import { exampleSentence } from '../core/options';
import { formatTable, renderForCli, STATUS_SYMBOLS } from '../core/output';
import { appendSentenceColumn, outputWidth, sentenceLines } from '../core/wrap-lines';
import { failoverConditionLines, healthHeadline, outlookLines } from '../topologies/failover-lines';
import { findingParagraphs } from './finding-lines';

export interface StatusReport extends Pick<Diagnosis, 'topology' | 'health' | 'findings' | 'access'> {
  /** The name by which the next command has to refer to the topology. */
  readonly name: string;
  readonly conditions: readonly FailoverCondition[];
  /** The losses that have not been dismissed, oldest first. */
  readonly losses?: readonly ActivityEntry[];
  /** Where the user's client is, if they have said so. */
  readonly client?: ClientOrigin | undefined;
  readonly notChecked?: Text | undefined;
  readonly nextStart?: NextStart | undefined;
  readonly hasLogin?: boolean;
  /** The arguments of this command. */
  readonly typedArgs?: readonly string[];
}

/** The outcome with its cause, the nodes, whatever else is wrong, and the next command. */
export function statusLines(status: StatusReport, isBrief: boolean): string[] {
  const {
    topology,
    name,
    health,
    findings,
    conditions,
    access,
    client,
    notChecked,
    nextStart,
    losses = [],
  } = status;
  const failingClientPlace = findFailingLocation(access, client);
  const shutOutCaveat = failingClientPlace && CANNOT_CONNECT_MESSAGES[failingClientPlace];
  const caveats =
    health.level === 'ok' ? [shutOutCaveat, describeStartCaveat(nextStart)] : [client && shutOutCaveat];
  const isShutOut = findLocationToWarnAbout(access, client) !== undefined;
  const line =
    healthHeadline(health, conditions, sourceCan(topology, 'members') ? `${topology.name}: ` : '') +
    caveats.map((caveat) => (caveat ? `; ${renderForCli(caveat)}` : '')).join('');
  // A check mark would promise that the user's program works, and has its data.
  const outcome =
    isShutOut || losses.length > 0 ? line.replace(STATUS_SYMBOLS.ok, STATUS_SYMBOLS.warning) : line;
  const paragraphs = findingParagraphs(
    findings,
    { ...topology, name },
    { isBrief, headline: outcome, endsWithRepair: canRepair(status) },
  );
  // Only the cause that the headline names has no heading, and so no empty line.
  const causeLines = paragraphs[0]?.[0]?.startsWith(' ') ? (paragraphs.shift() ?? []) : [];
  const closingLines = [
    ...(isBrief ? outlookLines(conditions) : failoverConditionLines(conditions).slice(1)),
    ...(notChecked ? sentenceLines(renderForCli(notChecked), `${STATUS_SYMBOLS.off} `) : []),
    ...nextStartSection(status, isBrief).slice(1),
  ];
  return [
    ...sentenceLines(outcome.slice(2), outcome.slice(0, 2)),
    ...causeLines,
    ...(causeLines.length > 0
      ? withBlankLineBefore(clientLines(status, isBrief))
      : clientLines(status, isBrief)),
    '',
    // In a terminal, each footnote takes several lines to repeat what a finding says.
    ...nodeTableLines(
      topology,
      (node) => isBrief && process.stdout.isTTY && isMentionedInFindings(findings, node),
    ),
    ...withBlankLineBefore(lossLines(losses, name, isBrief)),
    ...withBlankLineBefore(paragraphs.flat()),
    ...withBlankLineBefore(access ? cureLines(access, client, isBrief) : []),
    ...withBlankLineBefore(closingLines),
    ...nextStepLines(status),
  ];
}

const MAX_BRIEF_LOSSES = 3;

function lossLines(losses: readonly ActivityEntry[], name: string, isBrief: boolean): string[] {
  if (losses.length === 0) return [];
  const listedLosses = isBrief ? losses.slice(-MAX_BRIEF_LOSSES) : losses;
  const earlierCount = losses.length - listedLosses.length;
  const command = `redis-topology-lab lost-writes ${topologyArgs(name)}`;
  return [
    ...listedLosses.flatMap(({ what, at, details = [] }) => [
      ...sentenceLines(`${renderForCli(what)} (${formatTimestamp(at)})`, `${STATUS_SYMBOLS.warning} `),
      ...(isBrief ? [] : details.flatMap((detail) => sentenceLines(renderForCli(detail), '  '))),
    ]),
    ...(earlierCount > 0 ? [`  Earlier losses: ${earlierCount}`] : []),
    `  To see what was lost: ${command}`,
    `  To dismiss: ${command} --dismiss`,
  ];
}

function clientLines({ topology, health, access, client }: StatusReport, isBrief: boolean): string[] {
  // Beside a fault, a brief result does not add that client access is unknown.
  const isAccessUnknown = !access || (access.host.answer === 'unknown' && !findFailingLocation(access));
  if (isAccessUnknown && isBrief && !client && health.level !== 'ok') return [];
  if (access) return accessLines(access);
  return topology.origin === 'kubernetes'
    ? sentenceLines('Clients: unknown (not tried): the ways to pods are not examined', '  ')
    : [];
}

/** Beside a fault of the running servers, a brief result leaves out what would go well at the next start. */
function nextStartSection({ findings, nextStart }: StatusReport, isBrief: boolean): string[] {
  const hasFault = findings.some(({ severity }) => severity !== 'info');
  return isBrief && hasFault && !nextStart?.neededOptions?.length
    ? startWarningLines(nextStart, true)
    : describeNextStart(nextStart, isBrief);
}

const withBlankLineBefore = (lines: readonly string[]): readonly string[] =>
  lines[0] ? ['', ...lines] : lines;

const canRepair = ({ topology, findings, nextStart }: StatusReport): boolean =>
  !isReadOnly(topology) &&
  (nextStart?.patch !== undefined || findingsToRepair(findings).some(({ severity }) => severity !== 'info'));

function nextStepLines(status: StatusReport): string[] {
  const { topology, name, health, findings, nextStart, hasLogin, typedArgs = ['status', name] } = status;
  const isLocked = topology.nodes.some((node) => discoveredCapabilities(node, topology).includes('locked'));
  if (isLocked && !hasLogin)
    return [
      '',
      `Give the password with ${PASSWORD_SOURCES}.`,
      exampleSentence(formatCommandArgs([...typedArgs, '--ask-password'])),
    ];
  if (observedPartitionOf(topology)) return nextCommandLines('To heal the partition', 'heal', name);
  if (canRepair(status))
    return nextCommandLines(
      nextStart?.patch ? 'To see the repair and its patch' : 'To see the repair',
      'repair',
      name,
    );
  if (isReadOnly(topology) || health.level === 'ok' || hidesFindings(topology)) return [];
  if (findings.some(({ severity }) => severity !== 'info'))
    return nextCommandLines('Afterwards, check again', 'status', name);
  const isStopped = topology.nodes.some(({ container }) => container?.state === 'exited');
  return isStopped ? nextCommandLines('To start the stopped nodes', 'start', name) : [];
}

/** Whether a client can connect, in one line for each place. */
const accessLines = (access: ClientAccess): string[] =>
  appendSentenceColumn(
    CLIENT_ORIGINS.map((place) => `  ${renderForCli(CLIENT_LOCATION_LABELS[place])}:`),
    CLIENT_ORIGINS.map((place) => renderForCli(describeAccessVerdict(access, place))),
  );

/** The cure for the place that the user names, or else for the first that fails. --verbose also has that for a limit. */
function cureLines(access: ClientAccess, chosenPlace: ClientOrigin | undefined, isBrief: boolean): string[] {
  const place = chosenPlace ?? findFailingLocation(access) ?? (isBrief ? undefined : 'host');
  const cure = place && access[place].cure;
  if (!cure) return [];
  const otherPlaces = CLIENT_ORIGINS.filter((other) => other !== place).join(' or ');
  return [
    `${renderForCli(FIX_HEADINGS[place])}${chosenPlace ? '' : ` (if yours is elsewhere, add --client ${otherPlaces})`}:`,
    ...accessFixSections(cure).flatMap(({ what, lines }) => [
      ...sentenceLines(renderForCli(what), '  '),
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
  const hasPorts = sourceCan(topology, 'containers');
  const head = hasPorts ? ['Node', 'State', 'Port'] : ['Node', 'State'];
  const nameWidth = Math.max(0, ...nodes.map(({ name }) => name.length));
  const maxStateWidth = Math.max(MIN_STATE_WIDTH, outputWidth() - nameWidth - '    65535'.length);
  const described = nodes.map((node) => ({ node, state: renderForCli(describeNode(node, topology)) }));
  const rows = described.map(({ node, state }) => [
    node.name,
    state.length <= maxStateWidth
      ? state
      : `${renderForCli(describeNodeInRow(node) ?? text('sentinel'))}${isExplained(node) ? '' : ' …'}`,
    ...(hasPorts ? [`${node.container?.publishedPort ?? '–'}`] : []),
  ]);
  const shortened = groupBy(
    described.filter(({ node, state }) => state.length > maxStateWidth && !isExplained(node)),
    ({ state }) => state,
  );
  return [
    ...formatTable(head, rows),
    ...shortened.flatMap((sameState) =>
      sentenceLines(`${joinFirstNames(sameState.map(({ node }) => node))}: ${sameState[0].state}`, '… '),
    ),
  ];
}
