import { type CodeAction, CodeActionKind, Disposable, languages, Uri, window, workspace } from 'vscode';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { groupBy } from '../../core/model/util/collections';
import type { CommandId } from '../command-ids';
import { t } from '../core/localize';
import { type CheckedProject, runningProjects } from './checked-project';
import { fileKey } from './documents';
import { diagnosticOf, marksOf } from './marks';
import { filesOfStart, type NextStarts } from './next-starts';
import { OpenProjects } from './open-projects';
import { codeActions, FIX_ALL, type Question } from './quick-fixes';
import { saveTogether } from './save-together';

/** The pause in typing after which the files are checked, ms. */
const PAUSE_MS = 200;

const COMMAND: CommandId = 'redisTopologyLab.checkCompose';

/** Keeps Problems up to date for the Compose projects that are open or known to run, and offers their fixes. */
export class ComposeProblems implements Disposable {
  readonly #collection = languages.createDiagnosticCollection('redisTopologyLab.compose');
  readonly #status = languages.createLanguageStatusItem('redisTopologyLab.lint', []);
  readonly #projects: OpenProjects;
  readonly #parts: Disposable;
  #timer: NodeJS.Timeout | undefined;
  /** By file: the marks that it has, so that they are not set again. That would close an open hover. */
  #shown = new Map<string, string>();

  /** @param manual the web address of the page that explains the rules, if it has one */
  constructor(
    private readonly starts: NextStarts,
    private readonly log: Log,
    private readonly manual: string | undefined,
  ) {
    this.#projects = new OpenProjects(log, (isEdit) => this.#showAfter(isEdit ? PAUSE_MS : 0));
    this.#parts = Disposable.from(
      this.#collection,
      this.#status,
      this.#projects,
      saveTogether(log, () => this.#showAfter(0)),
      new Disposable(() => clearTimeout(this.#timer)),
      new Disposable(starts.onChange(() => this.#show())),
      window.onDidChangeActiveTextEditor(() => this.#showAfter(0)),
      workspace.onDidChangeTextDocument(({ document }) => this.#edited(document.uri.toString())),
      languages.registerCodeActionsProvider(
        { scheme: 'file' },
        { provideCodeActions: ({ uri }, range, context) => this.#actions({ uri, range, context }) },
        { providedCodeActionKinds: [CodeActionKind.QuickFix, FIX_ALL] },
      ),
    );
    this.#show();
  }

  dispose(): void {
    this.#parts.dispose();
  }

  #edited(key: string): void {
    // The editor has moved the marks with the text, maybe away from where they belong.
    if (this.#shown.has(key)) this.#shown.set(key, '');
    const ofRunning = [...this.starts.all.values()].flatMap(({ next }) => filesOfStart(next));
    if (ofRunning.some((file) => fileKey(file) === key)) this.#showAfter(PAUSE_MS);
  }

  /** VS Code asks at each move of the cursor, in every file. */
  #actions(question: Question): CodeAction[] {
    const { uri, context } = question;
    if (!this.#shown.has(uri.toString()) && !context.only) return [];
    return codeActions(question, this.#projects.current(), runningProjects(this.starts));
  }

  #showAfter(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#show(), ms);
  }

  #show(): void {
    const before = this.#shown;
    this.#shown = new Map();
    try {
      const projects = this.#projects.current();
      const marks = marksOf(projects, runningProjects(this.starts));
      for (const same of groupBy(marks, ({ place }) => fileKey(place.file))) {
        const uri = Uri.file(same[0].place.file);
        const content = JSON.stringify(same);
        this.#shown.set(uri.toString(), content);
        if (before.get(uri.toString()) === content) continue;
        const diagnostics = same.map((mark) => diagnosticOf(mark, this.manual));
        this.#collection.set(uri, diagnostics);
      }
      this.#showStatus(projects);
    } catch (error) {
      this.log.error(`Compose files: ${error instanceof Error ? error.stack : errorMessage(error)}`);
    }
    for (const key of before.keys()) if (!this.#shown.has(key)) this.#collection.delete(Uri.parse(key));
  }

  /** Says in the language status of a project's files what was checked, and leads to what was not. */
  #showStatus(projects: readonly CheckedProject[]): void {
    const document = window.activeTextEditor?.document;
    const project = document && projects.find((one) => one.matters && one.reads(document.uri.toString()));
    const result = project?.lint?.result;
    this.#status.selector = document && result ? { scheme: 'file', language: document.languageId } : [];
    if (!project || !result) return;
    this.#status.name = t('Redis Topologies');
    this.#status.text = result.notChecked.length > 0 ? t('Redis: partly checked') : t('Redis: checked');
    this.#status.command = {
      title: t('Show Details'),
      command: COMMAND,
      arguments: [Uri.file(project.file)],
    };
  }
}
