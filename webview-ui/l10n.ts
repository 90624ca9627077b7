import { formatDuration } from '../src/core/model/format';
import { joinTexts, nameList, render, type Text, type Translate, text } from '../src/core/model/text';

let translations: Readonly<Record<string, string>> = {};

export function setTranslations(bundle: Readonly<Record<string, string>>): void {
  translations = bundle;
}

const translate: Translate = (defaultTemplate, _action, editorKey) => {
  const template = editorKey ?? defaultTemplate;
  const translation = Object.hasOwn(translations, template) ? translations[template] : undefined;
  return typeof translation === 'string' ? translation : template;
};

/** Translates a template for the user. The first argument must be a literal, because a test collects them. */
export function t(template: string, ...args: (string | number)[]): string {
  return render(text(template, ...args), translate);
}

/** Renders a text from the domain in the user's language. */
export const localize = (message: Text): string => render(message, translate);

const language = document.documentElement.lang || 'en';
const numberFormat = new Intl.NumberFormat(language);
const timeFormat = new Intl.DateTimeFormat(language, { timeStyle: 'medium', hourCycle: 'h23' });

export const formatLocalNumber = (n: number): string => numberFormat.format(n);
export const localizeDuration = (ms: number): string => t('{0}', formatDuration(ms));
export const formatPercent = (share: number): string => `${(share * 100).toFixed(1)} %`;
/** The time of day, to the second. */
export const formatTimeOfDay = (ms: number): string => timeFormat.format(ms);

/** Names in a row, with the display language's separator. */
export const joinNames = (names: readonly (string | number)[]): string => localize(nameList(names));

/** Joins texts with the display language's form of an English separator. */
export const localizeAndJoin = (texts: readonly Text[], separator: string): string =>
  localize(joinTexts(texts, separator) ?? text(''));
