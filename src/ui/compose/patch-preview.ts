/** Shows a patch as a diff, with its reasons between the lines and Apply in the title bar. One at a time. */

import {
  CommentMode,
  CommentThreadCollapsibleState,
  commands,
  comments,
  Disposable,
  MarkdownString,
  Range,
  type Tab,
  Uri,
  window,
  workspace,
} from 'vscode';
import { Failure } from '../../core/model/failure';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { groupBy, only } from '../../core/model/util/collections';
import type { Place } from '../../core/startup/traced';
import { setContextKey } from '../core/context-keys';
import { joinNames, localize, t } from '../core/localize';
import { escapeMarkdown } from '../core/tree/topology-rows';
import { asEdited, changedLineNear } from './text-changes';

const SCHEME = 'redis-topology-patch';

/** A problem that a patch cures. */
export interface Reason {
  readonly rule: string;
  readonly what: Text;
  readonly place: Place | undefined;
  /** Each of its edits in words. */
  readonly cure: readonly Text[];
}

export interface Preview {
  readonly files: readonly PatchedFile[];
  readonly reasons: readonly Reason[];
  readonly cautions: readonly Text[];
  /** @throws Failure, Cancelled */
  readonly apply: () => Promise<void>;
}

let shown: { readonly preview: Preview; readonly parts: Disposable } | undefined;

/** The editor's API does not tell the files of a diff of several. */
const isPreview = ({ label }: Tab): boolean => label.startsWith(t('Patch for {0}', ''));

const previewTabs = (): Tab[] => window.tabGroups.all.flatMap(({ tabs }) => tabs).filter(isPreview);

export async function showPreview(preview: Preview): Promise<void> {
  await closeTabs();
  // The diff would take the tab of a file that was opened with a single click.
  await commands.executeCommand('workbench.action.keepEditor');
  const { files } = preview;
  const query = String(Date.now());
  const patched = ({ path }: PatchedFile): Uri => Uri.file(path).with({ scheme: SCHEME, query });
  let isOpen = false;
  const followTabs = (): void => {
    const { activeTab } = window.tabGroups.activeTabGroup;
    setContextKey('previewsPatch', activeTab !== undefined && isPreview(activeTab));
    const wasOpen = isOpen;
    isOpen = previewTabs().length > 0;
    if (isOpen || !wasOpen) return;
    forget();
    void backToProblems();
  };
  const parts = Disposable.from(
    workspace.registerTextDocumentContentProvider(SCHEME, {
      provideTextDocumentContent: ({ path }) =>
        asEdited(files.find((one) => patched(one).path === path)?.after ?? ''),
    }),
    showReasons(preview, patched),
    window.tabGroups.onDidChangeTabs(followTabs),
    window.tabGroups.onDidChangeTabGroups(followTabs),
  );
  shown = { preview, parts };
  const title = t('Patch for {0}', joinNames(files.map(({ name }) => name)));
  const file = only(files);
  const sides = files.map((one) => [Uri.file(one.path), Uri.file(one.path), patched(one)]);
  if (file) await commands.executeCommand('vscode.diff', Uri.file(file.path), patched(file), title);
  else await commands.executeCommand('vscode.changes', title, sides);
}

/** Each stands below the edit that is nearest to its problem, and the cautions below the first. */
function showReasons({ files, reasons, cautions }: Preview, patched: (file: PatchedFile) => Uri): Disposable {
  const controller = comments.createCommentController('redisTopologyLab.patch', t('Redis Topologies'));
  const spotOf = (place: Place | undefined): { readonly uri: Uri; readonly line: number } | undefined => {
    const own = files.find(({ path }) => path === place?.file);
    const file = own ?? files[0];
    return file && { uri: patched(file), line: changedLineNear(file, own && place ? place.line - 1 : 0) };
  };
  const add = (
    place: Place | undefined,
    label: string,
    name: string,
    paragraphs: readonly string[],
  ): void => {
    const spot = spotOf(place);
    if (!spot || paragraphs.length === 0) return;
    // A second comment would be listed as a reply.
    const comment = {
      author: { name },
      body: new MarkdownString(paragraphs.join('\n\n')),
      mode: CommentMode.Preview,
    };
    const thread = controller.createCommentThread(spot.uri, new Range(spot.line, 0, spot.line, 0), [comment]);
    thread.label = label;
    thread.canReply = false;
    thread.collapsibleState = CommentThreadCollapsibleState.Expanded;
  };
  add(undefined, t('Caution'), t('Before you apply it'), cautions.map(markdownOf));
  for (const same of groupBy(reasons, ({ place }) => JSON.stringify(spotOf(place))))
    add(
      same[0].place,
      t('Why'),
      [...new Set(same.map(({ rule }) => rule))].join(', '),
      same.map(({ what, cure }) => [what, ...cure].map(markdownOf).join('\n- ')),
    );
  return controller;
}

const markdownOf = (line: Text): string => escapeMarkdown(localize(line));

/** @throws Failure, Cancelled */
export async function applyPreview(): Promise<void> {
  if (!shown)
    throw new Failure(text('This preview is no longer available'), { next: text('Choose the fix again.') });
  await shown.preview.apply();
}

export async function closePreview(): Promise<void> {
  const wasShown = shown !== undefined;
  await closeTabs();
  if (wasShown) await backToProblems();
}

async function closeTabs(): Promise<void> {
  forget();
  await window.tabGroups.close(previewTabs());
}

/** VS Code has listed the reasons in its Comments view, which is empty now and hides Problems. */
async function backToProblems(): Promise<void> {
  await commands.executeCommand('workbench.action.problems.focus');
  await commands.executeCommand('workbench.action.focusActiveEditorGroup');
}

function forget(): void {
  shown?.parts.dispose();
  shown = undefined;
  setContextKey('previewsPatch', false);
}
