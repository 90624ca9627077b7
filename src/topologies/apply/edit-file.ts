import { applyEdits, findNodeAtLocation, modify, type Node, parseTree, visit } from 'jsonc-parser';
import type { Spec } from '../../core/model/spec';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { TopologyFields } from '../topology-file/topology-fields';
import { normalizeJsonSpaces, parseSpecFromFile } from '../topology-file/topology-file';

/**
 * The text of a topology file after some of its fields have got their values from a spec. Comments and layout stay.
 * @throws Failure if the file is invalid, or would become so
 */
export function updateTopologyFileText(
  content: string,
  path: string,
  spec: Spec,
  fields: readonly string[],
): string {
  const fileFields: TopologyFields = { ...parseSpecFromFile(content, path) };
  const values: TopologyFields = { clients: 'containers', ...spec };
  const normalizedContent = normalizeJsonSpaces(content);
  const root = parseJsoncTree(normalizedContent);
  // The file of a cluster may use the shorter name.
  const nameInFile = (field: string): string =>
    field === 'replicasPerMaster' && root && findNodeAtLocation(root, ['replicas']) ? 'replicas' : field;
  const outdatedFields = fields.filter((field) => !deepEqual(fileFields[field], values[field]));
  const updated = outdatedFields.reduce(
    (edited, field) => withField(edited, nameInFile(field), values[field] ?? null),
    outdatedFields.length > 0 ? normalizedContent : content,
  );
  parseSpecFromFile(updated, path);
  return updated;
}

const parseJsoncTree = (content: string): Node | undefined =>
  parseTree(content, [], { allowTrailingComma: true });

/** @param value null removes the field, which gives it its default */
function withField(content: string, field: string, value: unknown): string {
  const root = parseJsoncTree(content);
  const valueNode = root && findNodeAtLocation(root, [field]);
  if (!root) return content;
  if (!valueNode)
    return value === null
      ? content
      : appendMember(content, root, `${JSON.stringify(field)}: ${JSON.stringify(value)}`);
  if (value === null) return removeMember(content, valueNode.parent ?? valueNode);
  if (valueNode.type !== 'array' || !Array.isArray(value))
    return applyEdits(content, modify(content, [field], value, {}));
  // Line by line, because each may have its comment.
  const items = valueNode.children ?? [];
  const existingValues = items.map((item) => item.value);
  // The order matters, so lines that are out of place are removed and written again.
  const isOrderUnchanged = deepEqual(existingValues, value.slice(0, existingValues.length));
  const staleItem =
    items.findLast((item) => !value.includes(item.value)) ?? (isOrderUnchanged ? undefined : items.at(-1));
  if (staleItem) return withField(removeMember(content, staleItem), field, value);
  return existingValues.length === value.length
    ? content
    : withField(appendMember(content, valueNode, JSON.stringify(value[existingValues.length])), field, value);
}

/** The offset of the comma that follows a member of an object or array; undefined if there is none. */
function commaAfter(content: string, member: Node): number | undefined {
  const end = member.offset + member.length;
  const limit = (member.parent?.offset ?? 0) + (member.parent?.length ?? 0);
  const commas: number[] = [];
  visit(
    content,
    { onSeparator: (character, offset) => void (character === ',' && commas.push(offset)) },
    { allowTrailingComma: true },
  );
  return commas.find((offset) => offset >= end && offset < limit);
}

const removeRange = (content: string, offset: number, length: number): string =>
  content.slice(0, offset) + content.slice(offset + length);

/** Unlike the parser's own removal, this leaves the comments around the member. */
function removeMember(content: string, member: Node): string {
  const siblings = member.parent?.children ?? [];
  const previous = siblings[siblings.indexOf(member) - 1];
  const trailingComma = commaAfter(content, member);
  const rest = removeRange(
    trailingComma === undefined ? content : removeRange(content, trailingComma, 1),
    member.offset,
    member.length,
  );
  const lineStart = rest.lastIndexOf('\n', member.offset - 1);
  const [blankLine = ''] = /^\n[ \t]*\r?(?=\n)/.exec(rest.slice(Math.max(0, lineStart))) ?? [];
  const withoutBlankLine = removeRange(rest, Math.max(0, lineStart), blankLine.length);
  const danglingComma = trailingComma === undefined && previous ? commaAfter(content, previous) : undefined;
  return danglingComma === undefined ? withoutBlankLine : removeRange(withoutBlankLine, danglingComma, 1);
}

/** Adds a member at the end, after a comment that belongs to the last one. */
function appendMember(content: string, parent: Node, member: string): string {
  const last = parent.children?.at(-1);
  const closingOffset = parent.offset + parent.length - 1;
  if (!last) return content.slice(0, parent.offset + 1) + member + content.slice(parent.offset + 1);
  const end = last.offset + last.length;
  const hasComma = commaAfter(content, last) !== undefined;
  const insertOffset = content.slice(0, closingOffset).trimEnd().length;
  const indent = /^[ \t]*/.exec(content.slice(content.lastIndexOf('\n', last.offset) + 1))?.[0];
  const separator = content.slice(insertOffset, closingOffset).includes('\n')
    ? `${content.includes('\r\n') ? '\r\n' : '\n'}${indent}`
    : ' ';
  return `${content.slice(0, end)}${hasComma ? '' : ','}${content.slice(end, insertOffset)}${separator}${member}${hasComma ? ',' : ''}${content.slice(insertOffset)}`;
}
