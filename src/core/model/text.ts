import { withSingularNouns } from './singular';

/**
 * Text for the user, independent of the display language. The English template is the key into the translation bundles.
 * Everything below the views passes `Text` around; only views render it. l10n.test.ts requires a Chinese translation of
 * every template.
 */
export interface Text {
  readonly key: string;
  readonly args: readonly TextArg[];
  /** The `UserAction` of which this is the title. */
  readonly action?: string;
  /** The template that the editor shows instead (`withEditorWording`). */
  readonly editorKey?: string;
  /** The whole text in Chinese, if a user's file provides it. */
  readonly chinese?: string;
}

export type TextArg = string | number | Text;

/** Returns the translation of an English template, or the template itself if there is none. */
export type Translate = (template: string, action?: string, editorKey?: string) => string;

/** Creates a text from an English template with placeholders `{0}`, `{1}` …. */
export function text(template: string, ...args: TextArg[]): Text {
  return { key: template, args };
}

/**
 * A text that the editor words differently, because the usual one names what is typed on the command line or in a file.
 * @param editorText only its template counts. It gets the arguments of `defaultText`, and need not use them all
 */
export const withEditorWording = (defaultText: Text, editorText: Text): Text => ({
  ...defaultText,
  editorKey: editorText.key,
});

/** Renders a text, in English unless `translate` is given. Placeholders without an argument are left as they are. */
export function render(message: Text, translate: Translate = (template) => template): string {
  if (typeof message.chinese === 'string' && isChinese(translate)) return message.chinese;
  const template = withSingularNouns(
    toChineseJoinTemplate(message, translate) ?? translate(message.key, message.action, message.editorKey),
    message.args,
  );
  return template.replace(
    /((?<=\p{sc=Han}) )?\{(\d+)\}( (?=([\p{sc=Han}{])))?/gu,
    (placeholder, spaceBefore: string = '', argIndex: string, spaceAfter: string = '', nextChar?: string) => {
      const arg = message.args[Number(argIndex)];
      if (arg === undefined) return placeholder;
      const part = typeof arg === 'string' ? withTranslatableUnit(arg) : arg;
      if (typeof part !== 'object') return `${spaceBefore}${part}${spaceAfter}`;
      const rendered = render(part, translate);
      // Chinese has a space after Latin letters and digits, but none between its own characters or sentences.
      const endingWithoutSpace = nextChar === '{' ? /[。？！：]$/u : /[\p{sc=Han}。？！：）]$/u;
      const prefix = /^\p{sc=Han}/u.test(rendered) ? '' : spaceBefore;
      return prefix + (spaceAfter && endingWithoutSpace.test(rendered) ? rendered : rendered + spaceAfter);
    },
  );
}

const isChinese = (translate: Translate): boolean => /\p{sc=Han}/u.test(translate('{0} s'));

/**
 * The Chinese form of a template that only joins its arguments; undefined for other templates and languages. The bundle
 * cannot list these, because `joinTexts` makes one for each number of arguments.
 */
function toChineseJoinTemplate({ key, args }: Text, translate: Translate): string | undefined {
  if (/[a-z/]/i.test(key) || !isChinese(translate)) return undefined;
  const isNumbered = typeof args[0] === 'number';
  const areNames = args.every((arg) => typeof arg !== 'object');
  return key
    .replaceAll(', ', areNames ? '、' : '，')
    .replaceAll('; ', '；')
    .replaceAll(': ', '：')
    .replace(/ \((.*?)\)/g, '（$1）')
    .replace(/\.( |$)/g, isNumbered ? '$&' : '。');
}

/** Makes the unit of a duration translatable. Durations are plain strings (`formatDuration`), in stored texts too. */
function withTranslatableUnit(arg: string): TextArg {
  const [, amount, unit] = /^(\d+(?:\.\d+)?) (ms|s|min|h)$/.exec(arg) ?? [];
  if (amount === undefined) return arg;
  if (unit === 'ms') return text('{0} ms', amount);
  if (unit === 's') return text('{0} s', amount);
  return unit === 'min' ? text('{0} min', amount) : text('{0} h', amount);
}

/** Joins texts with a separator; undefined if there are none. */
export function joinTexts(texts: readonly [TextArg, ...TextArg[]], separator: string): Text;
export function joinTexts(texts: readonly TextArg[], separator: string): Text | undefined;
export function joinTexts(texts: readonly TextArg[], separator: string): Text | undefined {
  if (texts.length === 0) return undefined;
  return { key: texts.map((_, i) => `{${i}}`).join(separator), args: texts };
}

/** Names in a row, separated as the display language does it. */
export function nameList(names: readonly (string | number)[]): Text {
  return joinTexts(names, ', ') ?? text('');
}

/** Limit on nesting in untrusted values. No text we write is nested this deep. */
const MAX_TEXT_DEPTH = 6;

/** Whether a value read from storage, a label or a message is a `Text`. */
export function isText(value: unknown, depth = 0): value is Text {
  if (typeof value !== 'object' || value === null || depth >= MAX_TEXT_DEPTH) return false;
  const { key, args } = value as Partial<Record<keyof Text, unknown>>;
  return (
    typeof key === 'string' &&
    Array.isArray(args) &&
    args.every((arg) => typeof arg === 'string' || typeof arg === 'number' || isText(arg, depth + 1))
  );
}
