import { noteReportPart, type ReportPart, type ReportSection } from '../../core/document';
import { explainDirective, settingNameOf } from '../../core/model/config/explain-directive';
import { maskCommand } from '../../core/model/mask';
import { splitConfigLine } from '../../core/model/quoting';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findRuntimeConfigChanges, maskedConfigLines } from './config-section';
import type { NodeReportDetails } from './node-report';

export interface NodeWithDetails extends NodeReportDetails {
  readonly node: NodeSnapshot;
}

/** Every node's configuration file, with an explanation per line. What all nodes of a kind share is shown once. */
export function explainedConfigSection(
  { origin }: TopologySnapshot,
  nodes: readonly NodeWithDetails[],
): ReportSection {
  const dataNodes = nodes.filter(({ node }) => node.intendedRole !== 'sentinel');
  const sentinels = nodes.filter(({ node }) => node.intendedRole === 'sentinel');
  return {
    title: text('Configuration'),
    parts: [
      noteReportPart(
        text(
          'Read from the nodes’ own files, with passwords hidden. Servers add lines when they rewrite their files.',
        ),
      ),
      ...nodeGroupParts(text('Shared by the data nodes'), dataNodes, origin === 'created'),
      ...nodeGroupParts(text('Shared by the sentinels'), sentinels, origin === 'created'),
    ],
  };
}

function nodeGroupParts(
  title: Text,
  nodes: readonly NodeWithDetails[],
  isCreatedByUs: boolean,
): ReportPart[] {
  const sharedConfigLines = findSharedLines(
    nodes.flatMap(({ configFile: file }) =>
      file?.content === undefined ? [] : [maskedConfigLines(file.content)],
    ),
  );
  return [
    ...(sharedConfigLines.length > 0
      ? [{ kind: 'heading', title } as const, explanationGrid(sharedConfigLines)]
      : []),
    ...nodes.flatMap((inspectedNode): ReportPart[] => [
      { kind: 'heading', title: text('{0}', inspectedNode.node.name) },
      ...(isCreatedByUs ? [] : commandLineParts(inspectedNode)),
      ...fileParts(inspectedNode, sharedConfigLines),
      ...unsavedSettingParts(inspectedNode),
    ]),
  ];
}

/** A later line can override an earlier one, so a directive is shared only if all its lines are. */
function findSharedLines([first = [], ...others]: readonly (readonly string[])[]): string[] {
  if (others.length === 0) return [];
  const firstByDirective = valuesByDirective(first);
  const othersByDirective = others.map(valuesByDirective);
  return first.filter((line) => {
    const directive = settingNameOf(line);
    return othersByDirective.every((other) => other.get(directive) === firstByDirective.get(directive));
  });
}

function valuesByDirective(lines: readonly string[]): Map<string, string> {
  const values = new Map<string, string>();
  for (const line of lines) {
    const directive = settingNameOf(line);
    // Lines are compared word by word, because a server that rewrites its file adds quotes.
    values.set(directive, `${values.get(directive) ?? ''}${JSON.stringify(splitConfigLine(line))}`);
  }
  return values;
}

/** Servers that others started often have their settings in their arguments. */
function commandLineParts({ container }: NodeWithDetails): ReportPart[] {
  if (container.kind === 'unknown') return [noteReportPart(container.why)];
  const { Path = '', Args = [] } = container.value;
  return [noteReportPart(text('Started with:')), { kind: 'lines', lines: [maskCommand([Path, ...Args])] }];
}

function fileParts(
  { configFile: file }: NodeWithDetails,
  sharedConfigLines: readonly string[],
): ReportPart[] {
  if (!file) return [noteReportPart(text('The server was started without a configuration file.'))];
  if (file.content === undefined) return [noteReportPart(text('{0} could not be read.', file.path))];
  const sharedDirectives = new Set(sharedConfigLines.map(settingNameOf));
  const unsharedLines = maskedConfigLines(file.content).filter(
    (line) => !sharedDirectives.has(settingNameOf(line)),
  );
  if (unsharedLines.length === 0) return [noteReportPart(text('{0} sets nothing else.', file.path))];
  return [noteReportPart(text('Set by {0}:', file.path)), explanationGrid(unsharedLines)];
}

function unsavedSettingParts({ configFile: file, server }: NodeWithDetails): ReportPart[] {
  const runningConfig =
    server.kind === 'known' && server.value.kind === 'data' ? server.value.config : undefined;
  const content = file ? file.content : '';
  if (!runningConfig || content === undefined) return [];
  const lines = findRuntimeConfigChanges(content, runningConfig).map(
    (change) => `${change.directive} ${change.runningValue}`,
  );
  // A cluster node keeps its master in nodes.conf.
  const masterAddress =
    runningConfig.get('cluster-enabled') === 'no' &&
    (runningConfig.get('replicaof') ?? runningConfig.get('slaveof'));
  if (masterAddress && !valuesByDirective(maskedConfigLines(content)).has('replicaof'))
    lines.push(`replicaof ${masterAddress}`);
  return lines.length === 0
    ? []
    : [noteReportPart(text('In effect, but not saved in the file:')), explanationGrid(lines)];
}

const explanationGrid = (lines: readonly string[]): ReportPart => ({
  kind: 'grid',
  head: [text('Directive'), text('What it does')],
  rows: lines.map((line) => [line, explainDirective(line) ?? text('See the server’s documentation.')]),
});
