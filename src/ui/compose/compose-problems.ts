import { type CodeAction, CodeActionKind, Disposable, languages, Uri, window, workspace } from 'vscode';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { groupBy } from '../../core/model/util/collections';
import type { CommandId } from '../command-ids';
import { fileUriKey } from '../core/compose-documents';
import { t } from '../core/localize';
import { type ComposeNextStartCache, nextStartInputFiles } from '../core/next-start-cache';
import type { CheckedComposeProject } from './checked-project';
import { OpenComposeProjects } from './open-projects';
import { collectProblemMarkers, markerToDiagnostic } from './problem-markers';
import { type CodeActionRequest, FIX_ALL_KIND, provideComposeCodeActions } from './quick-fixes';
import { listRunningProjects } from './running-project';
import { saveFixedFilesTogether } from './save-together';

/** The pause in typing after which the files are checked, ms. */
const TYPING_DELAY_MS = 200;

const CHECK_COMMAND: CommandId = 'redisTopologyLab.checkCompose';

/** Keeps Problems up to date for the Compose projects that are open or known to run, and offers their fixes. */
export class ComposeProblems implements Disposable {
  readonly #diagnostics = languages.createDiagnosticCollection('redisTopologyLab.compose');
  readonly #statusItem = languages.createLanguageStatusItem('redisTopologyLab.lint', []);
  readonly #projects: OpenComposeProjects;
  readonly #disposables: Disposable;
  #refreshTimer: NodeJS.Timeout | undefined;
  /** The serialized diagnostics of each file, so that equal ones are not set again. That would close an open hover. */
  #publishedByFile = new Map<string, string>();

  constructor(
    private readonly nextStarts: ComposeNextStartCache,
    private readonly log: Log,
  ) {
    this.#projects = new OpenComposeProjects(log, (isEdit) =>
      this.#scheduleRefresh(isEdit ? TYPING_DELAY_MS : 0),
    );
    this.#disposables = Disposable.from(
      this.#diagnostics,
      this.#statusItem,
      this.#projects,
      saveFixedFilesTogether(log, () => this.#scheduleRefresh(0)),
      new Disposable(() => clearTimeout(this.#refreshTimer)),
      new Disposable(nextStarts.onChange(() => this.#refresh())),
      window.onDidChangeActiveTextEditor(() => this.#scheduleRefresh(0)),
      workspace.onDidChangeTextDocument(({ document }) => this.#onDocumentEdited(document.uri.toString())),
      languages.registerCodeActionsProvider(
        { scheme: 'file' },
        {
          provideCodeActions: ({ uri }, range, context) => this.#provideCodeActions({ uri, range, context }),
        },
        { providedCodeActionKinds: [CodeActionKind.QuickFix, FIX_ALL_KIND] },
      ),
    );
    this.#refresh();
  }

  dispose(): void {
    this.#disposables.dispose();
  }

  #onDocumentEdited(key: string): void {
    // The editor has moved the diagnostics with the text, maybe away from where they belong.
    if (this.#publishedByFile.has(key)) this.#publishedByFile.set(key, '');
    const runningProjectFiles = [...this.nextStarts.byTopologyId.values()].flatMap(({ prediction: next }) =>
      nextStartInputFiles(next),
    );
    if (runningProjectFiles.some((file) => fileUriKey(file) === key)) this.#scheduleRefresh(TYPING_DELAY_MS);
  }

  /** VS Code asks at each move of the cursor, in every file. */
  #provideCodeActions(request: CodeActionRequest): CodeAction[] {
    const { uri, context } = request;
    if (!this.#publishedByFile.has(uri.toString()) && !context.only) return [];
    return provideComposeCodeActions(
      request,
      this.#projects.getCurrentProjects(),
      listRunningProjects(this.nextStarts),
    );
  }

  #scheduleRefresh(delayMs: number): void {
    clearTimeout(this.#refreshTimer);
    this.#refreshTimer = setTimeout(() => this.#refresh(), delayMs);
  }

  #refresh(): void {
    const previouslyPublished = this.#publishedByFile;
    this.#publishedByFile = new Map();
    try {
      const projects = this.#projects.getCurrentProjects();
      const problemMarkers = collectProblemMarkers(projects, listRunningProjects(this.nextStarts));
      for (const fileMarkers of groupBy(problemMarkers, ({ place }) => fileUriKey(place.file))) {
        const uri = Uri.file(fileMarkers[0].place.file);
        const serializedMarkers = JSON.stringify(fileMarkers);
        this.#publishedByFile.set(uri.toString(), serializedMarkers);
        if (previouslyPublished.get(uri.toString()) === serializedMarkers) continue;
        const diagnostics = fileMarkers.map(markerToDiagnostic);
        this.#diagnostics.set(uri, diagnostics);
      }
      this.#updateStatusItem(projects);
    } catch (error) {
      this.log.error(`Compose files: ${error instanceof Error ? error.stack : errorMessage(error)}`);
    }
    for (const key of previouslyPublished.keys())
      if (!this.#publishedByFile.has(key)) this.#diagnostics.delete(Uri.parse(key));
  }

  /** Shows in the language status of a project's files whether everything was checked, with a link to the details. */
  #updateStatusItem(projects: readonly CheckedComposeProject[]): void {
    const document = window.activeTextEditor?.document;
    const project =
      document && projects.find((one) => one.hasTopology && one.dependsOn(document.uri.toString()));
    const result = project?.lintResult?.result;
    this.#statusItem.selector = document && result ? { scheme: 'file', language: document.languageId } : [];
    if (!project || !result) return;
    this.#statusItem.name = t('Redis Topologies');
    this.#statusItem.text = result.notChecked.length > 0 ? t('Redis: partly checked') : t('Redis: checked');
    this.#statusItem.command = {
      title: t('Show Details'),
      command: CHECK_COMMAND,
      arguments: [Uri.file(project.file)],
    };
  }
}
