import type { ListedCommand } from '../console/command-list';
import type { AuthorTracker } from './author-session';
import type { ConfigFileTracker } from './config-file';
import type { LeftOutLine } from './paste';
import type { TutorialTranscript } from './transcript';
import type { Variables } from './variables';

/** Why a line is left out; undefined if it is not. */
export type LeftOutReason = LeftOutLine['why'] | undefined;

/** The input of a program, until the word that ends it. */
export interface HereDocument {
  readonly kind: 'hereDocument';
  readonly delimiter: string | undefined;
  readonly isExpanded: boolean;
  readonly callsCli: boolean;
}

/** The state that the readers of all kinds of lines share. */
export interface PasteReaderState {
  readonly commandList: readonly ListedCommand[];
  readonly variables: Variables;
  readonly author: AuthorTracker;
  readonly file: ConfigFileTracker;
  readonly transcript: TutorialTranscript;
  /** Whether `#` before a program is a prompt, and no comment. */
  readonly hasRootPrompts: boolean;
  /** Undefined if the text has no code blocks. */
  isOutsideCode: boolean | undefined;
  /** The line above, if it is prose that goes on. */
  unfinishedProse?: string | undefined;
  /** The loop or here-document that the next line is a part of. */
  block?: { readonly kind: 'loop'; readonly depth: number } | HereDocument | undefined;
}
