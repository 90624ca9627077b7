import type { ListedCommand } from '../console/command-list';
import type { Author } from './author-session';
import type { ConfigFile } from './config-file';
import type { LeftOutLine } from './paste';
import type { Transcript } from './transcript';

/** Undefined for a variable that has several values, or one that only a shell knows. */
type Variables = ReadonlyMap<string, string | undefined>;

const PLAIN =
  /^[^\S\n\r\u2028\u2029]*(?:\$ )?(?:export |ENV |- |\$env:)?([A-Z][A-Z\d_]+|[a-z]\w*(?==))(?: ?= ?|: | )["']?([\w.-]+)["']?[^\S\n\r\u2028\u2029]*$/gm;

const COMPUTED = /\b(?:for|read|let) "?(\w+)|\b(\w+)(?:\+[=+]|=["']?[\w.-]*[$`(])/g;

/** The variables to which the text gives exactly one plain value, in a shell, a Dockerfile or a Compose file. */
export function variablesIn(text: string): Variables {
  const values = new Map<string, string | undefined>();
  for (const [, name = '', value] of text.matchAll(PLAIN))
    values.set(name, values.has(name) && values.get(name) !== value ? undefined : value);
  for (const [, counted, assigned = ''] of text.matchAll(COMPUTED))
    values.set(counted ?? assigned, undefined);
  return values;
}

export const withVariables = (words: string, variables: Variables): string =>
  words.replace(
    /(?<!\$)\$+\{?(\w+)(?::?-([^}]*))?\}?/g,
    (all, name, usual) => variables.get(name) ?? usual ?? all,
  );

/** The value of a shell's word, if it is an address or a number whose variables the text sets. */
export function addressValue(word: string, variables: Variables): string | undefined {
  const value = word.replace(
    /\$(?:\{(\w+)\}|(\w+))/g,
    (all, braced, bare) => variables.get(braced ?? bare) ?? all,
  );
  return /^[\w.:-]+$/.test(value) ? value : undefined;
}

/** Why a line is left out; undefined if it is not. */
export type Why = LeftOutLine['why'] | undefined;

/** The input of a program, until the word that ends it. */
export interface HereDocument {
  readonly kind: 'hereDocument';
  readonly end: string | undefined;
  readonly isExpanded: boolean;
  readonly callsCli: boolean;
}

/** The state that the readers of all kinds of lines share. */
export interface Reading {
  readonly list: readonly ListedCommand[];
  readonly variables: Variables;
  readonly author: Author;
  readonly file: ConfigFile;
  readonly transcript: Transcript;
  /** Whether `#` before a program is a prompt, and no comment. */
  readonly hasRootPrompts: boolean;
  /** Undefined if the text has no code blocks. */
  isOutsideCode: boolean | undefined;
  /** The line above, if it is prose that goes on. */
  unfinished?: string | undefined;
  /** What the next line is a part of. */
  block?: { readonly kind: 'loop'; readonly depth: number } | HereDocument | undefined;
}
