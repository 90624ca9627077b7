import { formatDuration } from '../src/core/model/format';
import { joinTexts, nameList, render, type Text, type Translate, text } from '../src/core/model/text';

let translations: Readonly<Record<string, string>> = {};

export function useTranslations(given: Readonly<Record<string, string>>): void {
  translations = given;
}

const translate: Translate = (usual, _action, editorKey) => {
  const template = editorKey ?? usual;
  const found = Object.hasOwn(translations, template) ? translations[template] : undefined;
  return typeof found === 'string' ? found : template;
};

/** Translates a template for the user. The first argument must be a literal, because a test collects them. */
export function t(template: string, ...args: (string | number)[]): string {
  return render(text(template, ...args), translate);
}

/** Renders a text from the domain in the user's language. */
export const localize = (words: Text): string => render(words, translate);

const language = document.documentElement.lang || 'en';
const numbers = new Intl.NumberFormat(language);
const times = new Intl.DateTimeFormat(language, { timeStyle: 'medium', hourCycle: 'h23' });

export const number = (n: number): string => numbers.format(n);
export const duration = (ms: number): string => t('{0}', formatDuration(ms));
export const percent = (share: number): string => `${(share * 100).toFixed(1)} %`;
/** The time of day, to the second. */
export const clock = (ms: number): string => times.format(ms);

/** Names in a row, with the display language's separator. */
export const joinNames = (names: readonly (string | number)[]): string => localize(nameList(names));

/** Joins texts with the display language's form of an English separator. */
export const localizeAll = (texts: readonly Text[], separator: string): string =>
  localize(joinTexts(texts, separator) ?? text(''));
