import type { ServerCommandInfo } from '../console/command-list';
import type { AuthorLocationTracker } from './author-tracker';
import type { ConfigFileTracker } from './config-file';
import type { SkippedPasteLine } from './paste';
import type { TutorialCommandCollector } from './transcript';
import type { PastedShellVariables } from './variables';

/** Why a line is left out; undefined if it is not. */
export type LineSkipReason = SkippedPasteLine['why'] | undefined;

/** The input of a program, until the word that ends it. */
export interface HereDocument {
  readonly kind: 'hereDocument';
  readonly delimiter: string | undefined;
  readonly expandsVariables: boolean;
  readonly callsCli: boolean;
}

/** The state that the readers of all kinds of lines share. */
export interface PasteReaderState {
  readonly commandList: readonly ServerCommandInfo[];
  readonly variables: PastedShellVariables;
  readonly authorLocation: AuthorLocationTracker;
  readonly configFileTracker: ConfigFileTracker;
  readonly commandCollector: TutorialCommandCollector;
  /** Whether `#` before a program is a prompt, and no comment. */
  readonly hasRootPrompts: boolean;
  /** Undefined if the text has no code blocks. */
  isOutsideCodeBlock: boolean | undefined;
  /** The line above, if it is prose that goes on. */
  unfinishedProse?: string | undefined;
  /** The loop or here-document that the next line is a part of. */
  openShellBlock?: { readonly kind: 'loop'; readonly depth: number } | HereDocument | undefined;
}
