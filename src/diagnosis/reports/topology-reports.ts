import type { TimelineEntry } from '../../core/activity/entry';
import { after, type Document, note, type Section, type SectionPart, stamp } from '../../core/document';
import { publishedAt } from '../../core/model/addresses/addresses';
import type { Check, QuotedReply } from '../../core/model/checks';
import { warningFor } from '../../core/model/conditions';
import { shortId } from '../../core/model/format';
import { describeNode, describeShape } from '../../core/model/health/describe';
import type { FailoverCondition } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { nameList, type Text, text } from '../../core/model/text';
import { addressOf } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { withMissingNodes } from '../../topologies/export/current-spec';
import type { Wiring } from '../../topologies/export/wiring';
import { explainedConfig, type ReadNode } from './explained-config';
import { checksVerdict, checkTitle, conditionSections, evidenceOf } from './verify-report';

/** How a topology is set up at one time. */
export interface Setup {
  /** ms since 1970. */
  readonly at: number;
  readonly topology: TopologySnapshot;
  readonly nodes: readonly ReadNode[];
  /** Undefined for a topology that was created elsewhere. */
  readonly wiring: Wiring | undefined;
}

/** What shows that a topology works. */
export interface Observations {
  readonly checks: readonly Check[];
  readonly conditions?: readonly FailoverCondition[];
  /** Whether the checks were allowed to write. */
  readonly writes: boolean;
  readonly activity: readonly TimelineEntry[];
  readonly sentinelLogs: readonly SentinelLog[];
}

export type SentinelLog = { readonly node: string } & (
  | { readonly events: readonly string[] }
  | { readonly unread: Text }
);

/** How This Was Built: the nodes, the commands that connect them, and their configuration. */
export function setupDocument({ at, topology, nodes, wiring }: Setup): Document {
  const whole = withMissingNodes(topology);
  const images = new Set(
    whole.nodes.flatMap(({ container }) => container?.image || topology.spec?.image || []),
  );
  const state = warningFor(topology, 'explain');
  return {
    heading: topology.name,
    lead: [
      text('{0} · {1}', describeShape(whole), [...images, stamp(at)].join(' · ')),
      ...(state ? [state] : []),
    ],
    sections: [
      nodesSection(topology),
      ...(wiring ? [wiringSection(wiring)] : []),
      explainedConfig(topology, nodes),
    ],
  };
}

/** The same, followed by the verification and the failovers. */
export function reportDocument(
  setup: Setup,
  { checks, conditions, writes, activity, sentinelLogs }: Observations,
): Document {
  const { heading, lead, sections } = setupDocument(setup);
  const losses = activity.filter(({ loss }) => loss === 'new');
  return {
    heading,
    lead: [...lead, ...checksVerdict(checks, writes), ...losses.map(({ what }) => text('{0}.', what))],
    sections: [
      ...sections,
      { title: text('Verification'), parts: checks.flatMap(checkParts) },
      ...conditionSections(conditions),
      ...(losses.length > 0 ? [{ title: text('Lost writes'), parts: losses.flatMap(lossParts) }] : []),
      failoverSection(activity),
      ...(sentinelLogs.length > 0
        ? [{ title: text('Latest events in the sentinels’ logs'), parts: sentinelLogs.flatMap(logParts) }]
        : []),
    ],
  };
}

function nodesSection(topology: TopologySnapshot): Section {
  const rows = withMissingNodes(topology).nodes.map((node) => {
    if (!topology.nodes.includes(node)) return [node.name, text('container removed'), '', '', '', ''];
    const { name = '', id, machine } = node.container ?? {};
    const container = id === undefined ? ['', ''] : [machine ? `${name} (${machine})` : name, shortId(id)];
    const published = publishedAt(topology.engine, node.container)?.address ?? text('not published');
    return [node.name, describeNode(node, topology), addressOf(node) ?? '', published, ...container];
  });
  const head = [
    text('Node'),
    text('Role'),
    text('Address'),
    text('Published at'),
    text('Container'),
    text('Id'),
  ];
  return { title: text('Nodes'), parts: [{ kind: 'grid', head, rows }] };
}

function wiringSection({ isCurrent, steps }: Wiring): Section {
  const title = text('Connecting the nodes by hand');
  if (steps.length === 0) return { title, parts: [note(text('There are no nodes to connect.'))] };
  return {
    title,
    parts: [
      note(
        text(
          'These commands connect new servers that do not know each other yet. Type each command into redis-cli on the node that is shown with it.',
        ),
      ),
      note(
        isCurrent
          ? text('After these commands, the same nodes are masters as in this topology now.')
          : text(
              'The topology is not fully connected now, so these commands give the nodes the roles that they were created for.',
            ),
      ),
      ...steps.flatMap(({ title, why, commands, until }, i): SectionPart[] => [
        { kind: 'heading', title: text('{0}. {1}', i + 1, title) },
        ...why.map(note),
        ...commands.flatMap(({ on, lines }): SectionPart[] => [
          note(text('On {0}:', nameList(on))),
          { kind: 'commands', lines },
        ]),
        ...(until ? [note(until)] : []),
      ]),
    ],
  };
}

const checkParts = (check: Check): SectionPart[] => [
  { kind: 'heading', title: checkTitle(check) },
  evidenceOf(check),
  ...quotedReplies(check),
];

const lossParts = ({ at, what, details = [] }: TimelineEntry): SectionPart[] => [
  { kind: 'heading', title: text('{0}', stamp(at)) },
  note(text('{0}.', what)),
  ...details.map(note),
];

function failoverSection(activity: readonly TimelineEntry[]): Section {
  // A drill lists the steps of the failover that it caused.
  const isInDrill = (at: number): boolean =>
    activity.some(({ drill }) => drill && at >= drill.at && at <= drill.at + drill.lastedMs);
  const parts = activity
    .filter(({ at, kind, drill }) => drill || (kind === 'failover' && !isInDrill(at)))
    .flatMap(({ at, what, steps = [], drill }): SectionPart[] => [
      { kind: 'heading', title: text('{0}', stamp(drill?.at ?? at)) },
      note(what),
      {
        kind: 'grid',
        head: [text('After'), text('Event')],
        rows: drill
          ? drill.events.map((event) => [after(event.afterMs), event.what])
          : steps.flatMap(({ offsetMs, what, details = [] }) => [
              [after(offsetMs), what],
              ...details.map((detail) => ['', detail]),
            ]),
      },
    ]);
  const none = text(
    'No failover was recorded in the last 24 hours. To add one to the report, use {0} or {1} first.',
    userAction('failover'),
    userAction('drill'),
  );
  return { title: text('Failovers and drills'), parts: parts.length > 0 ? parts : [note(none)] };
}

function logParts(log: SentinelLog): SectionPart[] {
  const heading: SectionPart = { kind: 'heading', title: text('{0}', log.node) };
  if ('unread' in log) return [heading, note(log.unread)];
  return [heading, log.events.length > 0 ? { kind: 'lines', lines: log.events } : note(text('none'))];
}

/** In a cluster of 100 nodes, the replies to CLUSTER NODES alone would fill 10,000 lines. */
const MAX_REPLIES = 12;

/** The commands of a check with the servers' replies, as in a terminal. A failed check is quoted in full. */
export function quotedReplies({ outcome, exchanges = [] }: Check): SectionPart[] {
  const shown = outcome === 'passed' ? exchanges.slice(0, MAX_REPLIES) : exchanges;
  if (shown.length === 0) return [];
  const lines = shown.flatMap(({ node, command, reply }) => [
    `${node}> ${command.join(' ')}`,
    ...replyLines(reply),
  ]);
  const lead =
    shown.length === exchanges.length
      ? text('The servers replied:')
      : text('The first {0} of {1} replies:', shown.length, exchanges.length);
  return [note(lead), { kind: 'lines', lines }];
}

function replyLines(reply: QuotedReply): string[] {
  if (reply === null) return ['(nil)'];
  if (typeof reply === 'number') return [`(integer) ${reply}`];
  if (typeof reply === 'string') return reply.trimEnd().split(/\r?\n/);
  if ('error' in reply) return [`(error) ${reply.error}`];
  if (reply.length === 0) return ['(empty array)'];
  return reply.flatMap((item, i) => {
    const number = `${String(i + 1).padStart(String(reply.length).length)}) `;
    return replyLines(item).map((line, row) => (row === 0 ? number : ' '.repeat(number.length)) + line);
  });
}
