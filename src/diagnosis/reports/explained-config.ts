import { note, type Section, type SectionPart } from '../../core/document';
import { explainDirective, settingOf } from '../../core/model/config/explain-directive';
import { maskCommand } from '../../core/model/mask';
import { configWords } from '../../core/model/quoting';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { changedSince, linesThatSay } from './config-section';
import type { NodeFindings } from './node-report';

export interface ReadNode extends NodeFindings {
  readonly node: NodeSnapshot;
}

/** Every node's configuration file, with an explanation per line. What all nodes of a kind share is shown once. */
export function explainedConfig({ origin }: TopologySnapshot, nodes: readonly ReadNode[]): Section {
  const data = nodes.filter(({ node }) => node.intended !== 'sentinel');
  const sentinels = nodes.filter(({ node }) => node.intended === 'sentinel');
  return {
    title: text('Configuration'),
    parts: [
      note(
        text(
          'Read from the nodes’ own files, with passwords hidden. Servers add lines when they rewrite their files.',
        ),
      ),
      ...groupParts(text('Shared by the data nodes'), data, origin === 'created'),
      ...groupParts(text('Shared by the sentinels'), sentinels, origin === 'created'),
    ],
  };
}

function groupParts(title: Text, nodes: readonly ReadNode[], isOurs: boolean): SectionPart[] {
  const shared = sharedLines(
    nodes.flatMap(({ file }) => (file?.content === undefined ? [] : [linesThatSay(file.content)])),
  );
  return [
    ...(shared.length > 0 ? [{ kind: 'heading', title } as const, explained(shared)] : []),
    ...nodes.flatMap((read): SectionPart[] => [
      { kind: 'heading', title: text('{0}', read.node.name) },
      ...(isOurs ? [] : commandLine(read)),
      ...fileParts(read, shared),
      ...runningValues(read),
    ]),
  ];
}

/** A later line can override an earlier one, so a directive is shared only if all its lines are. */
function sharedLines([first = [], ...others]: readonly (readonly string[])[]): string[] {
  if (others.length === 0) return [];
  const own = byDirective(first);
  const theirs = others.map(byDirective);
  return first.filter((line) => {
    const directive = settingOf(line);
    return theirs.every((other) => other.get(directive) === own.get(directive));
  });
}

function byDirective(lines: readonly string[]): Map<string, string> {
  const found = new Map<string, string>();
  for (const line of lines) {
    const directive = settingOf(line);
    // Compared by words, because a server that rewrites its file adds quotes.
    found.set(directive, `${found.get(directive) ?? ''}${JSON.stringify(configWords(line))}`);
  }
  return found;
}

/** Servers that others started often have their settings in their arguments. */
function commandLine({ container }: ReadNode): SectionPart[] {
  if (container.kind === 'unknown') return [note(container.why)];
  const { Path = '', Args = [] } = container.value;
  return [note(text('Started with:')), { kind: 'lines', lines: [maskCommand([Path, ...Args])] }];
}

function fileParts({ file }: ReadNode, shared: readonly string[]): SectionPart[] {
  if (!file) return [note(text('The server was started without a configuration file.'))];
  if (file.content === undefined) return [note(text('{0} could not be read.', file.path))];
  const shown = new Set(shared.map(settingOf));
  const own = linesThatSay(file.content).filter((line) => !shown.has(settingOf(line)));
  if (own.length === 0) return [note(text('{0} sets nothing else.', file.path))];
  return [note(text('Set by {0}:', file.path)), explained(own)];
}

function runningValues({ file, server }: ReadNode): SectionPart[] {
  const running = server.kind === 'known' && server.value.kind === 'data' ? server.value.config : undefined;
  const content = file ? file.content : '';
  if (!running || content === undefined) return [];
  const lines = changedSince(content, running).map((change) => `${change.directive} ${change.running}`);
  // A cluster node keeps its master in nodes.conf.
  const master =
    running.get('cluster-enabled') === 'no' && (running.get('replicaof') ?? running.get('slaveof'));
  if (master && !byDirective(linesThatSay(content)).has('replicaof')) lines.push(`replicaof ${master}`);
  return lines.length === 0 ? [] : [note(text('In effect, but not saved in the file:')), explained(lines)];
}

const explained = (lines: readonly string[]): SectionPart => ({
  kind: 'grid',
  head: [text('Directive'), text('What it does')],
  rows: lines.map((line) => [line, explainDirective(line) ?? text('See the server’s documentation.')]),
});
