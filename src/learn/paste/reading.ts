import type { ListedCommand } from '../console/command-list';
import type { Author } from './author-session';
import type { ConfigFile } from './config-file';
import type { LeftOutLine } from './paste';
import type { Transcript } from './transcript';
import type { Variables } from './variables';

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
