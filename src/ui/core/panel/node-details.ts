import { cellText, partText, type SectionPart } from '../../../core/document';
import { Failure } from '../../../core/model/failure';
import { text } from '../../../core/model/text';
import { nodeDocument, readNode } from '../../../diagnosis/reports/node-report';
import type { NodeDetails } from '../../../protocol';
import type { CommandContext } from '../command-context';
import { localize } from '../localize';

/** Reads what the dashboard shows of a node on request. @throws Failure */
export async function nodeDetails(
  context: CommandContext,
  topologyId: string,
  nodeId: string,
): Promise<NodeDetails> {
  const { monitor } = context.sessions.byAddress(topologyId) ?? context;
  const found = monitor.store.findNode(nodeId);
  if (found?.topology.id !== topologyId) throw new Failure(text('This node no longer exists.'));
  const { lead, sections } = nodeDocument(found.node, found.topology, await readNode(monitor, found.node));
  return {
    notes: lead.map(localize),
    sections: sections.map(({ title, parts }) => ({ title: localize(title), parts: parts.map(shown) })),
  };
}

function shown(part: SectionPart): NodeDetails['sections'][number]['parts'][number] {
  if (part.kind === 'note') return { note: cellText(part.note, localize) };
  if (part.kind === 'rows')
    return { rows: part.rows.map(({ name, value }) => [localize(name), cellText(value, localize)]) };
  return { lines: partText(part, localize).replace(/^ {4}/gm, '') };
}
