import { structuredPatch } from 'diff';
import { maskSecrets, SECRET_MASK } from '../../core/model/mask';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { editableSpansOf, tracedTextToString } from '../../core/startup/traced';
import { createPasswordMask, passwordsInSetup } from '../passwords';
import { strayCharsInEnvFile } from '../read/env-file';
import { hasInvisibleChar, visibleTextOf } from '../read/invisible';
import { applyTextEdits, lineEndOffset, lineStartOffset } from '../read/text-edit';
import type { ComposeSetup } from '../setup';

/**
 * A file's part of a unified diff, without passwords.
 * @param setups as read before and after the patch
 */
export function maskedDiff(
  { path, name, before, after }: PatchedFile,
  setups: readonly [ComposeSetup, ComposeSetup],
): string[] {
  const maskKnownPasswords = createPasswordMask(setups);
  const isEnvFile = setups[0].projects.some(({ variableFiles }) => variableFiles.includes(path));
  // Where only the name of a variable is corrected, its value is none of our business.
  const correctedNames = new Set(
    (isEnvFile ? strayCharsInEnvFile(before, path) : []).map(({ start }) =>
      variableNameIn(before.slice(lineStartOffset(before, start), lineEndOffset(before, start))),
    ),
  );
  const [maskedBefore = [], maskedAfter = []] = setups.map((setup, i) =>
    maskedLines(path, i === 0 ? before : after, setup, maskKnownPasswords).map((line) =>
      correctedNames.has(variableNameIn(line)) ? line.replace(/(?<=[=:]).+/, SECRET_MASK) : line,
    ),
  );
  const linesBefore = before.split('\n');
  const linesAfter = after.split('\n');
  // Every line of a file for variables may be a secret of another program.
  const contextLineCount = isEnvFile ? 0 : 1;
  const { hunks } = structuredPatch(name, name, before, after, undefined, undefined, {
    context: contextLineCount,
  });
  return [
    `--- a/${name}`,
    `+++ b/${name}`,
    ...hunks.flatMap(({ oldStart, oldLines, newStart, newLines, lines }) => {
      let oldIndex = oldStart - 1;
      let newIndex = newStart - 1;
      /** The removed lines that the next added ones may replace. */
      let removedLines: { readonly maskedLine: string; readonly line: string }[] = [];
      const formatRange = (start: number, count: number) => `${count === 0 ? start - 1 : start},${count}`;
      const firstChangedIndex = oldIndex + lines.findIndex((line) => !line.startsWith(' '));
      const service = serviceAtLine(
        setups[0],
        path,
        before,
        lines[firstChangedIndex - oldIndex]?.startsWith('+') ? firstChangedIndex - 1 : firstChangedIndex,
      );
      return [
        `@@ -${formatRange(oldStart, oldLines)} +${formatRange(newStart, newLines)} @@${service ? ` ${service}` : ''}`,
        ...lines.map((line) => {
          if (line.startsWith('\\')) return line;
          if (line.startsWith('+')) {
            const maskedLine = withoutLikelyPasswords(maskedAfter[newIndex] ?? '');
            const addedLine = linesAfter[newIndex++] ?? '';
            const replacedLine = removedLines.find((one) => one.maskedLine === maskedLine);
            removedLines = removedLines.filter((one) => one !== replacedLine);
            return `+${replacedLine ? withChangedPasswordsFlagged(maskedLine, replacedLine.line, addedLine) : maskedLine}`;
          }
          const maskedOldLine = withoutLikelyPasswords(maskedBefore[oldIndex] ?? '');
          removedLines = line.startsWith('-')
            ? [...removedLines, { maskedLine: maskedOldLine, line: linesBefore[oldIndex] ?? '' }]
            : [];
          oldIndex++;
          if (line.startsWith(' ')) newIndex++;
          return `${line[0]}${maskedOldLine}`;
        }),
      ];
    }),
  ];
}

const variableNameIn = (line: string): string =>
  visibleTextOf(line)
    .replace(/[=:].*/s, '')
    .trim();

/**
 * Marks the passwords that have changed, because two passwords look the same once they are masked.
 * @param maskedLine both lines, masked
 */
function withChangedPasswordsFlagged(maskedLine: string, before: string, after: string): string {
  const [start = '', ...parts] = maskedLine.split(SECRET_MASK);
  const maskedPartsIn = (line: string): string[] => {
    let offset = start.length;
    return parts.map((part, i) => {
      const end = i === parts.length - 1 ? line.length - part.length : line.indexOf(part, offset);
      const maskedPart = line.slice(offset, end);
      offset = end + part.length;
      return maskedPart;
    });
  };
  const oldSecrets = maskedPartsIn(before);
  const newSecrets = maskedPartsIn(after);
  return (
    start +
    parts
      .map((part, i) => `${SECRET_MASK}${oldSecrets[i] === newSecrets[i] ? '' : '(changed)'}${part}`)
      .join('')
  );
}

/** The service whose definition has a line, counted from 0. */
function serviceAtLine(
  { members }: ComposeSetup,
  file: string,
  content: string,
  line: number,
): string | undefined {
  const start = content.split('\n', line).join('\n').length + 1;
  const end = content.split('\n', line + 1).join('\n').length;
  return members.find(({ service }) =>
    service.definitions.some(({ span }) => span.file === file && span.start <= end && start <= span.end),
  )?.service.name;
}

/**
 * Passwords are masked where they are known to be, wherever their values stand, and wherever a line looks like it has one.
 * References to variables stay.
 */
function maskedLines(
  file: string,
  content: string,
  setup: ComposeSetup,
  maskKnownPasswords: (text: string) => string,
): string[] {
  const edits = passwordsInSetup(setup)
    .flatMap((chars) => {
      const span = editableSpansOf(chars).at(-1);
      const source = span?.file === file ? content.slice(span.start, span.end) : '';
      const isReference =
        chars[0]?.variable !== undefined &&
        source !== tracedTextToString(chars) &&
        /^\$+\{?\w+\}?$/.test(source);
      return span && source !== '' && !isReference ? span : [];
    })
    .map((span) => ({
      ...span,
      newText: content.slice(span.start, span.end).replace(/[^\r\n]+/g, SECRET_MASK),
    }));
  return applyTextEdits(content, edits).split('\n').map(maskKnownPasswords);
}

/** Matches a reference to a variable, or text that is masked already. */
const REFERENCE_OR_MASK = new RegExp(String.raw`\$+(?:\{\w+\}|[A-Z_][A-Z_\d]*\b)|${SECRET_MASK}`, 'g');

/** Masks what looks like a password, unless that would only hide a reference to a variable or the punctuation around it. */
function withoutLikelyPasswords(line: string): string {
  if (!hasInvisibleChar(line)) return withoutVisiblePasswords(line);
  // An invisible character may hide the name that marks a password, or be a part of the password.
  const visibleText = visibleTextOf(withoutVisiblePasswords(line));
  const masked = withoutVisiblePasswords(visibleText);
  if (masked === visibleText) return withoutVisiblePasswords(line);
  const maskIndex = masked.indexOf(SECRET_MASK);
  let end = 0;
  for (let length = 0; length < maskIndex && end < line.length; end++)
    length += visibleTextOf(line.charAt(end)).length;
  return line.slice(0, end) + masked.slice(maskIndex);
}

function withoutVisiblePasswords(line: string): string {
  const words = line.split(/(\s+)/);
  const masked = maskSecrets(line).split(/(\s+)/);
  if (masked.length !== words.length) return masked.join('');
  const visibleIn = (word: string): string => word.replace(REFERENCE_OR_MASK, '').replace(/["'\\,\]}]/g, '');
  return masked.map((word, i) => (visibleIn(word) === visibleIn(words[i] ?? '') ? words[i] : word)).join('');
}
