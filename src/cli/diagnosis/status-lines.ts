import { startCaveat } from '../../compose/describe-start';
import type { TimelineEntry } from '../../core/activity/entry';
import { stamp } from '../../core/document';
import { discoveredCapabilities } from '../../core/model/capabilities';
import { hidesFindings } from '../../core/model/exercise-steps';
import { describeInRow, describeNode } from '../../core/model/health/describe';
import { splitOf } from '../../core/model/health/sides';
import { isToldIn } from '../../core/model/health/topology-health';
import { someNames } from '../../core/model/node-names';
import { CLIENT_PLACES, type ClientAccess, type ClientPlace } from '../../core/model/observed/client-access';
import type { NextStart } from '../../core/model/observed/next-start';
import type { FailoverCondition } from '../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly, sourceCan } from '../../core/model/sources';
import { type Text, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import {
  accessAnswer,
  alarmingPlace,
  CLIENT_IN,
  CURE_FOR,
  cureParts,
  failingPlace,
  SHUT_OUT,
} from '../../diagnosis/client-access/client-access';
import type { Diagnosis } from '../../diagnosis/findings/diagnose';
import { findingsToRepair } from '../../diagnosis/repair/plans/rounds';
import { nextStartLines, startWarningLines } from '../compose/next-start-lines';
import { nextCommand, topologyWords } from '../core/advice';
import { commandWords } from '../core/arguments/usage-error';
import { forExample } from '../core/options';
import { SIGNS, say, table } from '../core/output';
import { columns, sentenceLines, withSentences } from '../core/wrap-lines';
import { PASSWORD_SOURCES } from '../topologies/arguments/password';
import { failoverLines, headline, outlookLines } from '../topologies/failover-lines';
import { findingParagraphs } from './finding-lines';

export interface Status extends Pick<Diagnosis, 'topology' | 'health' | 'findings' | 'access'> {
  /** What the next command has to call it. */
  readonly name: string;
  readonly conditions: readonly FailoverCondition[];
  /** The losses that have not been dismissed, oldest first. */
  readonly losses?: readonly TimelineEntry[];
  /** Where the user's client is, if they have said so. */
  readonly client?: ClientPlace | undefined;
  readonly notChecked?: Text | undefined;
  readonly next?: NextStart | undefined;
  readonly hasLogin?: boolean;
  /** The arguments of this command. */
  readonly typed?: readonly string[];
}

/** The outcome with its cause, the nodes, whatever else is wrong, and the next command. */
export function statusLines(status: Status, isBrief: boolean): string[] {
  const {
    topology,
    name,
    health,
    findings,
    conditions,
    access,
    client,
    notChecked,
    next,
    losses = [],
  } = status;
  const failing = failingPlace(access, client);
  const shutOut = failing && SHUT_OUT[failing];
  const caveats = health.level === 'ok' ? [shutOut, startCaveat(next)] : [client && shutOut];
  const isShutOut = alarmingPlace(access, client) !== undefined;
  const line =
    headline(health, conditions, sourceCan(topology, 'members') ? `${topology.name}: ` : '') +
    caveats.map((caveat) => (caveat ? `; ${say(caveat)}` : '')).join('');
  // A check mark would promise that the user's program works, and has its data.
  const outcome = isShutOut || losses.length > 0 ? line.replace(SIGNS.ok, SIGNS.warning) : line;
  const paragraphs = findingParagraphs(
    findings,
    { ...topology, name },
    { isBrief, headline: outcome, endsWithRepair: canRepair(status) },
  );
  // Only the cause that the headline names has no heading, and so no empty line.
  const cause = paragraphs[0]?.[0]?.startsWith(' ') ? (paragraphs.shift() ?? []) : [];
  const ending = [
    ...(isBrief ? outlookLines(conditions) : failoverLines(conditions).slice(1)),
    ...(notChecked ? sentenceLines(say(notChecked), `${SIGNS.off} `) : []),
    ...startLines(status, isBrief).slice(1),
  ];
  return [
    ...sentenceLines(outcome.slice(2), outcome.slice(0, 2)),
    ...cause,
    ...(cause.length > 0 ? withGap(clientLines(status, isBrief)) : clientLines(status, isBrief)),
    '',
    // In a terminal, each footnote takes several lines to repeat what a finding says.
    ...nodeLines(topology, (node) => isBrief && process.stdout.isTTY && isToldIn(findings, node)),
    ...withGap(lossLines(losses, name, isBrief)),
    ...withGap(paragraphs.flat()),
    ...withGap(access ? cureLines(access, client, isBrief) : []),
    ...withGap(ending),
    ...nextStep(status),
  ];
}

const BRIEF_LOSSES = 3;

function lossLines(losses: readonly TimelineEntry[], name: string, isBrief: boolean): string[] {
  if (losses.length === 0) return [];
  const shown = isBrief ? losses.slice(-BRIEF_LOSSES) : losses;
  const earlier = losses.length - shown.length;
  const command = `redis-topology-lab lost-writes ${topologyWords(name)}`;
  return [
    ...shown.flatMap(({ what, at, details = [] }) => [
      ...sentenceLines(`${say(what)} (${stamp(at)})`, `${SIGNS.warning} `),
      ...(isBrief ? [] : details.flatMap((detail) => sentenceLines(say(detail), '  '))),
    ]),
    ...(earlier > 0 ? [`  Earlier losses: ${earlier}`] : []),
    `  To see what was lost: ${command}`,
    `  To dismiss: ${command} --dismiss`,
  ];
}

function clientLines({ topology, health, access, client }: Status, isBrief: boolean): string[] {
  // Beside a fault, a brief result does not add that it leaves this question open.
  const isOpen = !access || (access.host.answer === 'unknown' && !failingPlace(access));
  if (isOpen && isBrief && !client && health.level !== 'ok') return [];
  if (access) return accessLines(access);
  return topology.origin === 'kubernetes'
    ? sentenceLines('Clients: unknown (not tried): the ways to pods are not examined', '  ')
    : [];
}

/** Beside a fault of the running servers, a brief result leaves out what would go well at the next start. */
function startLines({ findings, next }: Status, isBrief: boolean): string[] {
  const hasFault = findings.some(({ severity }) => severity !== 'info');
  return isBrief && hasFault && !next?.neededOptions?.length
    ? startWarningLines(next, true)
    : nextStartLines(next, isBrief);
}

const withGap = (lines: readonly string[]): readonly string[] => (lines[0] ? ['', ...lines] : lines);

const canRepair = ({ topology, findings, next }: Status): boolean =>
  !isReadOnly(topology) &&
  (next?.patch !== undefined || findingsToRepair(findings).some(({ severity }) => severity !== 'info'));

function nextStep(status: Status): string[] {
  const { topology, name, health, findings, next, hasLogin, typed = ['status', name] } = status;
  const isLocked = topology.nodes.some((node) => discoveredCapabilities(node, topology).includes('locked'));
  if (isLocked && !hasLogin)
    return [
      '',
      `Give the password with ${PASSWORD_SOURCES}.`,
      forExample(commandWords([...typed, '--ask-password'])),
    ];
  if (splitOf(topology)) return nextCommand('To heal the partition', 'heal', name);
  if (canRepair(status))
    return nextCommand(next?.patch ? 'To see the repair and its patch' : 'To see the repair', 'repair', name);
  if (isReadOnly(topology) || health.level === 'ok' || hidesFindings(topology)) return [];
  if (findings.some(({ severity }) => severity !== 'info'))
    return nextCommand('Afterwards, check again', 'status', name);
  const isStopped = topology.nodes.some(({ container }) => container?.state === 'exited');
  return isStopped ? nextCommand('To start the stopped nodes', 'start', name) : [];
}

/** Whether a client can connect, in one line for each place. */
const accessLines = (access: ClientAccess): string[] =>
  withSentences(
    CLIENT_PLACES.map((place) => `  ${say(CLIENT_IN[place])}:`),
    CLIENT_PLACES.map((place) => say(accessAnswer(access, place))),
  );

/** The cure for the place that the user names, or else for the first that fails. --verbose also has that for a limit. */
function cureLines(access: ClientAccess, named: ClientPlace | undefined, isBrief: boolean): string[] {
  const place = named ?? failingPlace(access) ?? (isBrief ? undefined : 'host');
  const cure = place && access[place].cure;
  if (!cure) return [];
  const others = CLIENT_PLACES.filter((other) => other !== place).join(' or ');
  return [
    `${say(CURE_FOR[place])}${named ? '' : ` (if yours is elsewhere, add --client ${others})`}:`,
    ...cureParts(cure).flatMap(({ what, lines }) => [
      ...sentenceLines(say(what), '  '),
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
export function nodeLines(
  topology: TopologySnapshot,
  isExplained: (node: NodeSnapshot) => boolean = () => false,
): string[] {
  const { nodes } = topology;
  const hasPorts = sourceCan(topology, 'containers');
  const head = hasPorts ? ['Node', 'State', 'Port'] : ['Node', 'State'];
  const nameWidth = Math.max(0, ...nodes.map(({ name }) => name.length));
  const room = Math.max(MIN_STATE_WIDTH, columns() - nameWidth - '    65535'.length);
  const described = nodes.map((node) => ({ node, state: say(describeNode(node, topology)) }));
  const rows = described.map(({ node, state }) => [
    node.name,
    state.length <= room
      ? state
      : `${say(describeInRow(node) ?? text('sentinel'))}${isExplained(node) ? '' : ' …'}`,
    ...(hasPorts ? [`${node.container?.publishedPort ?? '–'}`] : []),
  ]);
  const shortened = groupBy(
    described.filter(({ node, state }) => state.length > room && !isExplained(node)),
    ({ state }) => state,
  );
  return [
    ...table(head, rows),
    ...shortened.flatMap((same) =>
      sentenceLines(`${someNames(same.map(({ node }) => node))}: ${same[0].state}`, '… '),
    ),
  ];
}
