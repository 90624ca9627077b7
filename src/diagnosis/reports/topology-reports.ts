import {
  formatTimeOffset,
  formatTimestamp,
  noteReportPart,
  type ReportDocument,
  type ReportPart,
  type ReportSection,
} from '../../core/document';
import type { ActivityEntry } from '../../core/model/activity-entry';
import { findPublishedAddress } from '../../core/model/addresses/addresses';
import type { QuotedReply, ReadinessCheck } from '../../core/model/checks';
import { findActionWarningText } from '../../core/model/conditions';
import { shortId } from '../../core/model/format';
import { describeNode, describeShapeCompactly } from '../../core/model/health/describe';
import type { FailoverCondition } from '../../core/model/rules/examination';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { nameList, type Text, text } from '../../core/model/text';
import { nodeAddressOf } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { withMissingNodes } from '../../topologies/export/current-spec';
import type { ManualSetupGuide } from '../../topologies/export/wiring';
import { explainedConfigSection, type NodeWithDetails } from './explained-config';
import {
  checkEvidenceReportPart,
  describeChecksVerdict,
  failoverConditionSections,
  readinessCheckTitle,
} from './verify-report';

/** How a topology is set up at one time. */
export interface TopologySetup {
  /** ms since 1970. */
  readonly readAt: number;
  readonly topology: TopologySnapshot;
  readonly nodes: readonly NodeWithDetails[];
  /** Undefined for a topology that was created elsewhere. */
  readonly manualSetupGuide: ManualSetupGuide | undefined;
}

/** The observations that show whether a topology works. */
export interface VerificationObservations {
  readonly checks: readonly ReadinessCheck[];
  readonly failoverConditions?: readonly FailoverCondition[];
  readonly wereWritesAllowed: boolean;
  readonly activity: readonly ActivityEntry[];
  readonly sentinelLogs: readonly SentinelLogEvents[];
}

export type SentinelLogEvents = { readonly node: string } & (
  | { readonly events: readonly string[] }
  | { readonly whyUnreadable: Text }
);

/** How This Was Built: the nodes, the commands that connect them, and their configuration. */
export function topologySetupDocument({
  readAt: at,
  topology,
  nodes,
  manualSetupGuide: wiring,
}: TopologySetup): ReportDocument {
  const completeTopology = withMissingNodes(topology);
  const images = new Set(
    completeTopology.nodes.flatMap(({ container }) => container?.image || topology.spec?.image || []),
  );
  const stateWarning = findActionWarningText(topology, 'explain');
  return {
    heading: topology.name,
    introduction: [
      text(
        '{0} · {1}',
        describeShapeCompactly(completeTopology),
        [...images, formatTimestamp(at)].join(' · '),
      ),
      ...(stateWarning ? [stateWarning] : []),
    ],
    sections: [
      nodesSection(topology),
      ...(wiring ? [connectionStepsSection(wiring)] : []),
      explainedConfigSection(topology, nodes),
    ],
  };
}

/** The document of `topologySetupDocument`, followed by the verification and the failovers. */
export function topologyReportDocument(
  setup: TopologySetup,
  {
    checks,
    failoverConditions: conditions,
    wereWritesAllowed: allowsWrites,
    activity,
    sentinelLogs,
  }: VerificationObservations,
): ReportDocument {
  const { heading, introduction, sections } = topologySetupDocument(setup);
  const losses = activity.filter(({ loss }) => loss === 'new');
  return {
    heading,
    introduction: [
      ...introduction,
      ...describeChecksVerdict(checks, allowsWrites),
      ...losses.map(({ what }) => text('{0}.', what)),
    ],
    sections: [
      ...sections,
      { title: text('Verification'), parts: checks.flatMap(checkParts) },
      ...failoverConditionSections(conditions),
      ...(losses.length > 0 ? [{ title: text('Lost writes'), parts: losses.flatMap(lossParts) }] : []),
      failoverSection(activity),
      ...(sentinelLogs.length > 0
        ? [
            {
              title: text('Latest events in the sentinels’ logs'),
              parts: sentinelLogs.flatMap(sentinelLogParts),
            },
          ]
        : []),
    ],
  };
}

function nodesSection(topology: TopologySnapshot): ReportSection {
  const rows = withMissingNodes(topology).nodes.map((node) => {
    if (!topology.nodes.includes(node)) return [node.name, text('container removed'), '', '', '', ''];
    const { name = '', id, machine } = node.container ?? {};
    const containerCells =
      id === undefined ? ['', ''] : [machine ? `${name} (${machine})` : name, shortId(id)];
    const published =
      findPublishedAddress(topology.engineId, node.container)?.address ?? text('not published');
    return [node.name, describeNode(node, topology), nodeAddressOf(node) ?? '', published, ...containerCells];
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

function connectionStepsSection({ usesCurrentRoles, steps }: ManualSetupGuide): ReportSection {
  const title = text('Connecting the nodes by hand');
  if (steps.length === 0) return { title, parts: [noteReportPart(text('There are no nodes to connect.'))] };
  return {
    title,
    parts: [
      noteReportPart(
        text(
          'These commands connect new servers that do not know each other yet. Type each command into redis-cli on the node that is shown with it.',
        ),
      ),
      noteReportPart(
        usesCurrentRoles
          ? text('After these commands, the same nodes are masters as in this topology now.')
          : text(
              'The topology is not fully connected now, so these commands give the nodes the roles that they were created for.',
            ),
      ),
      ...steps.flatMap(({ title, why, commands, doneWhen }, i): ReportPart[] => [
        { kind: 'heading', title: text('{0}. {1}', i + 1, title) },
        ...why.map(noteReportPart),
        ...commands.flatMap(({ nodeNames: on, lines }): ReportPart[] => [
          noteReportPart(text('On {0}:', nameList(on))),
          { kind: 'commands', lines },
        ]),
        ...(doneWhen ? [noteReportPart(doneWhen)] : []),
      ]),
    ],
  };
}

const checkParts = (check: ReadinessCheck): ReportPart[] => [
  { kind: 'heading', title: readinessCheckTitle(check) },
  checkEvidenceReportPart(check),
  ...quotedReplyParts(check),
];

const lossParts = ({ at, what, details = [] }: ActivityEntry): ReportPart[] => [
  { kind: 'heading', title: text('{0}', formatTimestamp(at)) },
  noteReportPart(text('{0}.', what)),
  ...details.map(noteReportPart),
];

function failoverSection(activity: readonly ActivityEntry[]): ReportSection {
  // A drill lists the steps of the failover that it caused.
  const isInDrill = (at: number): boolean =>
    activity.some(({ drill }) => drill && at >= drill.at && at <= drill.at + drill.lastedMs);
  const parts = activity
    .filter(({ at, kind, drill }) => drill || (kind === 'failover' && !isInDrill(at)))
    .flatMap(({ at, what, steps = [], drill }): ReportPart[] => [
      { kind: 'heading', title: text('{0}', formatTimestamp(drill?.at ?? at)) },
      noteReportPart(what),
      {
        kind: 'grid',
        head: [text('After'), text('Event')],
        rows: drill
          ? drill.events.map((event) => [formatTimeOffset(event.afterMs), event.what])
          : steps.flatMap(({ offsetMs, what, details = [] }) => [
              [formatTimeOffset(offsetMs), what],
              ...details.map((detail) => ['', detail]),
            ]),
      },
    ]);
  const noFailoverText = text(
    'No failover was recorded in the last 24 hours. To add one to the report, use {0} or {1} first.',
    userActionTitle('failover'),
    userActionTitle('drill'),
  );
  return {
    title: text('Failovers and drills'),
    parts: parts.length > 0 ? parts : [noteReportPart(noFailoverText)],
  };
}

function sentinelLogParts(log: SentinelLogEvents): ReportPart[] {
  const heading: ReportPart = { kind: 'heading', title: text('{0}', log.node) };
  if ('whyUnreadable' in log) return [heading, noteReportPart(log.whyUnreadable)];
  return [
    heading,
    log.events.length > 0 ? { kind: 'lines', lines: log.events } : noteReportPart(text('none')),
  ];
}

/** In a cluster of 100 nodes, the replies to CLUSTER NODES alone would fill 10,000 lines. */
const MAX_QUOTED_REPLIES = 12;

/** The commands of a check with the servers' replies, as in a terminal. A failed check is quoted in full. */
export function quotedReplyParts({ outcome, exchanges = [] }: ReadinessCheck): ReportPart[] {
  const quotedExchanges = outcome === 'passed' ? exchanges.slice(0, MAX_QUOTED_REPLIES) : exchanges;
  if (quotedExchanges.length === 0) return [];
  const lines = quotedExchanges.flatMap(({ node, command, reply }) => [
    `${node}> ${command.join(' ')}`,
    ...replyLines(reply),
  ]);
  const lead =
    quotedExchanges.length === exchanges.length
      ? text('The servers replied:')
      : text('The first {0} of {1} replies:', quotedExchanges.length, exchanges.length);
  return [noteReportPart(lead), { kind: 'lines', lines }];
}

function replyLines(reply: QuotedReply): string[] {
  if (reply === null) return ['(nil)'];
  if (typeof reply === 'number') return [`(integer) ${reply}`];
  if (typeof reply === 'string') return reply.trimEnd().split(/\r?\n/);
  if ('error' in reply) return [`(error) ${reply.error}`];
  if (reply.length === 0) return ['(empty array)'];
  return reply.flatMap((item, i) => {
    const prefix = `${String(i + 1).padStart(String(reply.length).length)}) `;
    return replyLines(item).map((line, row) => (row === 0 ? prefix : ' '.repeat(prefix.length)) + line);
  });
}
