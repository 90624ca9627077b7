import { notePart, type ReportSection, type SectionPart } from '../../core/document';
import { explainDirective, settingNameOf } from '../../core/model/config/explain-directive';
import { maskCommand } from '../../core/model/mask';
import { splitConfigLine } from '../../core/model/quoting';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findRuntimeChanges, maskedConfigLines } from './config-section';
import type { NodeDetails } from './node-report';

export interface InspectedNode extends NodeDetails {
  readonly node: NodeSnapshot;
}

/** Every node's configuration file, with an explanation per line. What all nodes of a kind share is shown once. */
export function explainedConfigSection(
  { origin }: TopologySnapshot,
  nodes: readonly InspectedNode[],
): ReportSection {
  const dataNodes = nodes.filter(({ node }) => node.intended !== 'sentinel');
  const sentinels = nodes.filter(({ node }) => node.intended === 'sentinel');
  return {
    title: text('Configuration'),
    parts: [
      notePart(
        text(
          'Read from the nodes’ own files, with passwords hidden. Servers add lines when they rewrite their files.',
        ),
      ),
      ...groupParts(text('Shared by the data nodes'), dataNodes, origin === 'created'),
      ...groupParts(text('Shared by the sentinels'), sentinels, origin === 'created'),
    ],
  };
}

function groupParts(title: Text, nodes: readonly InspectedNode[], isCreatedByUs: boolean): SectionPart[] {
  const shared = sharedLines(
    nodes.flatMap(({ file }) => (file?.content === undefined ? [] : [maskedConfigLines(file.content)])),
  );
  return [
    ...(shared.length > 0 ? [{ kind: 'heading', title } as const, explanationGrid(shared)] : []),
    ...nodes.flatMap((inspectedNode): SectionPart[] => [
      { kind: 'heading', title: text('{0}', inspectedNode.node.name) },
      ...(isCreatedByUs ? [] : commandLineParts(inspectedNode)),
      ...fileParts(inspectedNode, shared),
      ...unsavedValueParts(inspectedNode),
    ]),
  ];
}

/** A later line can override an earlier one, so a directive is shared only if all its lines are. */
function sharedLines([first = [], ...others]: readonly (readonly string[])[]): string[] {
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
function commandLineParts({ container }: InspectedNode): SectionPart[] {
  if (container.kind === 'unknown') return [notePart(container.why)];
  const { Path = '', Args = [] } = container.value;
  return [notePart(text('Started with:')), { kind: 'lines', lines: [maskCommand([Path, ...Args])] }];
}

function fileParts({ file }: InspectedNode, shared: readonly string[]): SectionPart[] {
  if (!file) return [notePart(text('The server was started without a configuration file.'))];
  if (file.content === undefined) return [notePart(text('{0} could not be read.', file.path))];
  const sharedDirectives = new Set(shared.map(settingNameOf));
  const unsharedLines = maskedConfigLines(file.content).filter(
    (line) => !sharedDirectives.has(settingNameOf(line)),
  );
  if (unsharedLines.length === 0) return [notePart(text('{0} sets nothing else.', file.path))];
  return [notePart(text('Set by {0}:', file.path)), explanationGrid(unsharedLines)];
}

function unsavedValueParts({ file, server }: InspectedNode): SectionPart[] {
  const running = server.kind === 'known' && server.value.kind === 'data' ? server.value.config : undefined;
  const content = file ? file.content : '';
  if (!running || content === undefined) return [];
  const lines = findRuntimeChanges(content, running).map((change) => `${change.directive} ${change.running}`);
  // A cluster node keeps its master in nodes.conf.
  const master =
    running.get('cluster-enabled') === 'no' && (running.get('replicaof') ?? running.get('slaveof'));
  if (master && !valuesByDirective(maskedConfigLines(content)).has('replicaof'))
    lines.push(`replicaof ${master}`);
  return lines.length === 0
    ? []
    : [notePart(text('In effect, but not saved in the file:')), explanationGrid(lines)];
}

const explanationGrid = (lines: readonly string[]): SectionPart => ({
  kind: 'grid',
  head: [text('Directive'), text('What it does')],
  rows: lines.map((line) => [line, explainDirective(line) ?? text('See the server’s documentation.')]),
});
