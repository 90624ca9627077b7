import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { Disposable, RelativePattern, Uri, window, workspace } from 'vscode';
import type { Log } from '../../core/model/log';
import { fileUriKeysInTabs, isComposeDocument } from '../core/compose-documents';
import { settings } from '../core/settings';
import { CheckedComposeProject } from './checked-project';

/** The projects whose Compose file has been opened, for as long as any of their files is in a tab. */
export class OpenComposeProjects implements Disposable {
  /** By the Compose file that was opened. */
  readonly #projectsByFile = new Map<string, CheckedComposeProject>();
  readonly #outdatedProjects = new WeakSet<CheckedComposeProject>();
  readonly #watcher = new ProjectFileWatcher((uri) => this.#onFileChanged(uri));
  readonly #disposables: Disposable;

  /**
   * @param onChange is called when {@link getCurrentProjects} may give another result, with whether more changes are
   * likely to follow
   */
  constructor(
    private readonly log: Log,
    private readonly onChange: (isEdit: boolean) => void,
  ) {
    this.#disposables = Disposable.from(
      this.#watcher,
      window.tabGroups.onDidChangeTabs(({ opened, closed }) => {
        if (opened.length + closed.length > 0) onChange(false);
      }),
      // The tab of a restored window gets its document only when it is shown.
      workspace.onDidOpenTextDocument((document) => isComposeDocument(document) && onChange(false)),
      workspace.onDidSaveTextDocument((document) => isComposeDocument(document) && onChange(false)),
      workspace.onDidChangeTextDocument(({ document }) => this.#onFileChanged(document.uri)),
      // Its unsaved text may have been discarded.
      workspace.onDidCloseTextDocument(({ uri }) => this.#onFileChanged(uri)),
      settings.onLintChange(() => onChange(false)),
    );
  }

  /** Returns the projects, and first checks again those whose files have changed. */
  getCurrentProjects(): CheckedComposeProject[] {
    const openFileKeys = settings.isLintEnabled() ? fileUriKeysInTabs() : new Set<string>();
    for (const [file, project] of this.#projectsByFile)
      if (![...openFileKeys].some((key) => project.dependsOn(key))) this.#projectsByFile.delete(file);
    const newlyOpenedFiles = workspace.textDocuments
      .filter(({ uri }) => openFileKeys.has(uri.toString()) && !this.#projectsByFile.has(uri.fsPath))
      .filter(isComposeDocument)
      .map(({ uri }) => uri.fsPath);
    const outdatedProjects = [...this.#projectsByFile.values()].filter((one) =>
      this.#outdatedProjects.has(one),
    );
    for (const file of [...newlyOpenedFiles, ...outdatedProjects.map((one) => one.file)])
      this.#projectsByFile.set(file, new CheckedComposeProject(file, this.log));
    const projects = [...this.#projectsByFile.values()];
    this.#watcher.watch(projects.flatMap(({ inputFiles }) => inputFiles));
    return projects;
  }

  dispose(): void {
    this.#disposables.dispose();
  }

  #onFileChanged(uri: Uri): void {
    if (uri.scheme !== 'file') return;
    const key = uri.toString();
    const affectedProjects = [...this.#projectsByFile.values()].filter(
      (one) => one.dependsOn(key) || one.dependsOnFolder(key),
    );
    for (const project of affectedProjects) this.#outdatedProjects.add(project);
    if (affectedProjects.length > 0) this.onChange(true);
  }
}

/** Tells when files change, appear or vanish on disk, also outside the workspace. */
class ProjectFileWatcher implements Disposable {
  readonly #watchersByFolder = new Map<string, Disposable>();

  /** @param onChange is also called for the files' neighbors, and for folders above them */
  constructor(private readonly onChange: (uri: Uri) => void) {}

  /** Replaces the files that are watched. */
  watch(files: readonly string[]): void {
    const folders = new Set([...new Set(files.map((file) => dirname(file)))].map(nearestExistingFolder));
    for (const [folder, watcher] of this.#watchersByFolder) {
      if (folders.delete(folder)) continue;
      watcher.dispose();
      this.#watchersByFolder.delete(folder);
    }
    for (const folder of folders) {
      const watcher = workspace.createFileSystemWatcher(new RelativePattern(Uri.file(folder), '*'));
      const events = [watcher.onDidChange, watcher.onDidCreate, watcher.onDidDelete];
      this.#watchersByFolder.set(folder, Disposable.from(watcher, ...events.map((on) => on(this.onChange))));
    }
  }

  dispose(): void {
    this.watch([]);
  }
}

const nearestExistingFolder = (folder: string): string =>
  existsSync(folder) || dirname(folder) === folder ? folder : nearestExistingFolder(dirname(folder));
