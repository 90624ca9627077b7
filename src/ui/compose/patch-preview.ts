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
import type { FilePosition } from '../../core/model/file-location';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { groupBy, onlyItem } from '../../core/model/util/collections';
import { setContextKey } from '../core/context-keys';
import { joinNames, localize, t } from '../core/localize';
import { escapeMarkdown } from '../core/tree/topology-rows';
import { changedLineNear, stripBomAndCrlf } from './text-changes';

const PATCHED_FILE_SCHEME = 'redis-topology-patch';

/** A problem that a patch fixes. */
export interface PatchReason {
  readonly rule: string;
  readonly message: Text;
  readonly position: FilePosition | undefined;
  /** A description of each edit that fixes the problem. */
  readonly fixInstructions: readonly Text[];
}

export interface PatchPreview {
  readonly files: readonly PatchedFile[];
  readonly reasons: readonly PatchReason[];
  readonly warnings: readonly Text[];
  /** @throws Failure, Cancelled */
  readonly apply: () => Promise<void>;
}

let openPreview: { readonly preview: PatchPreview; readonly disposables: Disposable } | undefined;

/** The editor's API does not tell the files of a diff of several. */
const isPreviewTab = ({ label }: Tab): boolean => label.startsWith(t('Patch for {0}', ''));

const previewTabs = (): Tab[] => window.tabGroups.all.flatMap(({ tabs }) => tabs).filter(isPreviewTab);

export async function showPatchPreview(preview: PatchPreview): Promise<void> {
  await closePreviewTabs();
  // The diff would take the tab of a file that was opened with a single click.
  await commands.executeCommand('workbench.action.keepEditor');
  const { files } = preview;
  const uniqueQuery = String(Date.now());
  const patchedUriOf = ({ path }: PatchedFile): Uri =>
    Uri.file(path).with({ scheme: PATCHED_FILE_SCHEME, query: uniqueQuery });
  let isOpen = false;
  const onTabsChanged = (): void => {
    const { activeTab } = window.tabGroups.activeTabGroup;
    setContextKey('previewsPatch', activeTab !== undefined && isPreviewTab(activeTab));
    const wasOpen = isOpen;
    isOpen = previewTabs().length > 0;
    if (isOpen || !wasOpen) return;
    disposePreview();
    void restoreProblemsView();
  };
  const disposables = Disposable.from(
    workspace.registerTextDocumentContentProvider(PATCHED_FILE_SCHEME, {
      provideTextDocumentContent: ({ path }) =>
        stripBomAndCrlf(files.find((one) => patchedUriOf(one).path === path)?.after ?? ''),
    }),
    showReasonComments(preview, patchedUriOf),
    window.tabGroups.onDidChangeTabs(onTabsChanged),
    window.tabGroups.onDidChangeTabGroups(onTabsChanged),
  );
  openPreview = { preview, disposables };
  const title = t('Patch for {0}', joinNames(files.map(({ name }) => name)));
  const singleFile = onlyItem(files);
  const diffEntries = files.map((one) => [Uri.file(one.path), Uri.file(one.path), patchedUriOf(one)]);
  if (singleFile)
    await commands.executeCommand('vscode.diff', Uri.file(singleFile.path), patchedUriOf(singleFile), title);
  else await commands.executeCommand('vscode.changes', title, diffEntries);
}

/** Shows each reason below the edit that is nearest to its problem, and the cautions below the first edit. */
function showReasonComments(
  { files, reasons, warnings: cautions }: PatchPreview,
  patchedUriOf: (file: PatchedFile) => Uri,
): Disposable {
  const controller = comments.createCommentController('redisTopologyLab.patch', t('Redis Topologies'));
  const commentPositionOf = (
    location: FilePosition | undefined,
  ): { readonly uri: Uri; readonly line: number } | undefined => {
    const problemFile = files.find(({ path }) => path === location?.file);
    const file = problemFile ?? files[0];
    return (
      file && {
        uri: patchedUriOf(file),
        line: changedLineNear(file, problemFile && location ? location.line - 1 : 0),
      }
    );
  };
  const addThread = (
    location: FilePosition | undefined,
    label: string,
    authorName: string,
    paragraphs: readonly string[],
  ): void => {
    const position = commentPositionOf(location);
    if (!position || paragraphs.length === 0) return;
    // A second comment would be listed as a reply.
    const comment = {
      author: { name: authorName },
      body: new MarkdownString(paragraphs.join('\n\n')),
      mode: CommentMode.Preview,
    };
    const thread = controller.createCommentThread(
      position.uri,
      new Range(position.line, 0, position.line, 0),
      [comment],
    );
    thread.label = label;
    thread.canReply = false;
    thread.collapsibleState = CommentThreadCollapsibleState.Expanded;
  };
  addThread(undefined, t('Caution'), t('Before you apply it'), cautions.map(markdownOf));
  for (const reasonGroup of groupBy(reasons, ({ position: place }) =>
    JSON.stringify(commentPositionOf(place)),
  ))
    addThread(
      reasonGroup[0].position,
      t('Why'),
      [...new Set(reasonGroup.map(({ rule }) => rule))].join(', '),
      reasonGroup.map(({ message: what, fixInstructions: cure }) =>
        [what, ...cure].map(markdownOf).join('\n- '),
      ),
    );
  return controller;
}

const markdownOf = (line: Text): string => escapeMarkdown(localize(line));

/** @throws Failure, Cancelled */
export async function applyPreviewedPatch(): Promise<void> {
  if (!openPreview)
    throw new Failure(text('This preview is no longer available'), { next: text('Choose the fix again.') });
  await openPreview.preview.apply();
}

export async function closePatchPreview(): Promise<void> {
  const wasOpen = openPreview !== undefined;
  await closePreviewTabs();
  if (wasOpen) await restoreProblemsView();
}

async function closePreviewTabs(): Promise<void> {
  disposePreview();
  await window.tabGroups.close(previewTabs());
}

/** VS Code has listed the reasons in its Comments view, which is empty now and hides Problems. */
async function restoreProblemsView(): Promise<void> {
  await commands.executeCommand('workbench.action.problems.focus');
  await commands.executeCommand('workbench.action.focusActiveEditorGroup');
}

function disposePreview(): void {
  openPreview?.disposables.dispose();
  openPreview = undefined;
  setContextKey('previewsPatch', false);
}
