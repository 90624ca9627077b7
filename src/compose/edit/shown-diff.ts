import { structuredPatch } from 'diff';
import { MASK, maskSecrets } from '../../core/model/mask';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { spansOf, textOf } from '../../core/startup/traced';
import { passwordMask, passwordsIn } from '../passwords';
import { envSlips } from '../read/env-file';
import { asSeen, hasInvisible } from '../read/invisible';
import type { Setup } from '../setup';
import { lineEnd, lineStart, withEdits } from './text-edit';

/**
 * A file's part of a unified diff, without passwords.
 * @param setups as read before and after the patch
 */
export function shownDiff(
  { path, name, before, after }: PatchedFile,
  setups: readonly [Setup, Setup],
): string[] {
  const byValue = passwordMask(setups);
  const isOfVariables = setups[0].projects.some(({ variableFiles }) => variableFiles.includes(path));
  // Where only the name of a variable is corrected, its value is none of our business.
  const corrected = new Set(
    (isOfVariables ? envSlips(before, path) : []).map(({ start }) =>
      nameIn(before.slice(lineStart(before, start), lineEnd(before, start))),
    ),
  );
  const [old = [], current = []] = setups.map((setup, i) =>
    maskedLines(path, i === 0 ? before : after, setup, byValue).map((line) =>
      corrected.has(nameIn(line)) ? line.replace(/(?<=[=:]).+/, MASK) : line,
    ),
  );
  const oldText = before.split('\n');
  const newText = after.split('\n');
  // Every line of a file for variables may be a secret of another program.
  const context = isOfVariables ? 0 : 1;
  const { hunks } = structuredPatch(name, name, before, after, undefined, undefined, { context });
  return [
    `--- a/${name}`,
    `+++ b/${name}`,
    ...hunks.flatMap(({ oldStart, oldLines, newStart, newLines, lines }) => {
      let from = oldStart - 1;
      let to = newStart - 1;
      /** The removed lines that the next added ones may replace. */
      let removed: { readonly shown: string; readonly line: string }[] = [];
      const range = (start: number, count: number) => `${count === 0 ? start - 1 : start},${count}`;
      const changed = from + lines.findIndex((line) => !line.startsWith(' '));
      const service = serviceAt(
        setups[0],
        path,
        before,
        lines[changed - from]?.startsWith('+') ? changed - 1 : changed,
      );
      return [
        `@@ -${range(oldStart, oldLines)} +${range(newStart, newLines)} @@${service ? ` ${service}` : ''}`,
        ...lines.map((line) => {
          if (line.startsWith('\\')) return line;
          if (line.startsWith('+')) {
            const shown = withoutLikelyPasswords(current[to] ?? '');
            const added = newText[to++] ?? '';
            const twin = removed.find((one) => one.shown === shown);
            removed = removed.filter((one) => one !== twin);
            return `+${twin ? withChangesMarked(shown, twin.line, added) : shown}`;
          }
          const shown = withoutLikelyPasswords(old[from] ?? '');
          removed = line.startsWith('-') ? [...removed, { shown, line: oldText[from] ?? '' }] : [];
          from++;
          if (line.startsWith(' ')) to++;
          return `${line[0]}${shown}`;
        }),
      ];
    }),
  ];
}

const nameIn = (line: string): string =>
  asSeen(line)
    .replace(/[=:].*/s, '')
    .trim();

/** Two passwords look the same once they are masked. @param shown both lines, masked */
function withChangesMarked(shown: string, before: string, after: string): string {
  const [start = '', ...parts] = shown.split(MASK);
  const hiddenIn = (line: string): string[] => {
    let at = start.length;
    return parts.map((part, i) => {
      const end = i === parts.length - 1 ? line.length - part.length : line.indexOf(part, at);
      const hidden = line.slice(at, end);
      at = end + part.length;
      return hidden;
    });
  };
  const old = hiddenIn(before);
  const current = hiddenIn(after);
  return start + parts.map((part, i) => `${MASK}${old[i] === current[i] ? '' : '(changed)'}${part}`).join('');
}

/** The service whose definition has a line, counted from 0. */
function serviceAt({ members }: Setup, file: string, content: string, line: number): string | undefined {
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
  setup: Setup,
  byValue: (text: string) => string,
): string[] {
  const edits = passwordsIn(setup)
    .flatMap((chars) => {
      const span = spansOf(chars).at(-1);
      const written = span?.file === file ? content.slice(span.start, span.end) : '';
      const isReference =
        chars[0]?.variable !== undefined && written !== textOf(chars) && /^\$+\{?\w+\}?$/.test(written);
      return span && written !== '' && !isReference ? span : [];
    })
    .map((span) => ({ ...span, text: content.slice(span.start, span.end).replace(/[^\r\n]+/g, MASK) }));
  return withEdits(content, edits).split('\n').map(byValue);
}

/** A reference to a variable, or what is masked already. */
const HIDDEN = new RegExp(String.raw`\$+(?:\{\w+\}|[A-Z_][A-Z_\d]*\b)|${MASK}`, 'g');

/** Masks what looks like a password, unless that would only hide a reference to a variable or the punctuation around it. */
function withoutLikelyPasswords(line: string): string {
  if (!hasInvisible(line)) return withoutPlainPasswords(line);
  // An invisible character may hide the name that marks a password, or be a part of the password.
  const seen = asSeen(withoutPlainPasswords(line));
  const masked = withoutPlainPasswords(seen);
  if (masked === seen) return withoutPlainPasswords(line);
  const same = masked.indexOf(MASK);
  let end = 0;
  for (let length = 0; length < same && end < line.length; end++) length += asSeen(line.charAt(end)).length;
  return line.slice(0, end) + masked.slice(same);
}

function withoutPlainPasswords(line: string): string {
  const words = line.split(/(\s+)/);
  const masked = maskSecrets(line).split(/(\s+)/);
  if (masked.length !== words.length) return masked.join('');
  const visibleIn = (word: string): string => word.replace(HIDDEN, '').replace(/["'\\,\]}]/g, '');
  return masked.map((word, i) => (visibleIn(word) === visibleIn(words[i] ?? '') ? words[i] : word)).join('');
}
