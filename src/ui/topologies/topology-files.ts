import {
  CodeLens,
  type CodeLensProvider,
  Diagnostic,
  Disposable,
  EventEmitter,
  languages,
  Range,
  type TextDocument,
  type Uri,
  workspace,
} from 'vscode';
import { topologyCapabilities } from '../../core/model/capabilities';
import { Failure } from '../../core/model/failure';
import type { EngineSessions } from '../../core/monitor/engine-sessions';
import { topologyOfFile } from '../../core/monitor/known-topologies';
import { EXERCISE_GLOB, isExerciseFile } from '../../learn/exercises/file/exercise-file-name';
import { fileMark } from '../../topologies/topology-file/file-mark';
import type { FileFormat } from '../../topologies/topology-file/topology-file';
import { FILE_GLOB, isTopologyFile, SPEC_SCHEME } from '../../topologies/topology-file/topology-file-name';
import { type CommandId, MANAGE_TRUST } from '../command-ids';
import { failureSentence, localize, t } from '../core/localize';

const SHOW_PROBLEMS = 'workbench.action.problems.focus';

const lens = (
  title: string,
  command: CommandId | typeof MANAGE_TRUST | typeof SHOW_PROBLEMS | '',
  ...args: unknown[]
): CodeLens => new CodeLens(new Range(0, 0, 0, 0), { title, command, arguments: args });

/** The lenses for what a file says, or one that tells why it cannot be read. */
async function lensesOf<Read extends object>(
  document: TextDocument,
  format: FileFormat<Read>,
  lensesFor: (read: Read) => CodeLens[],
): Promise<CodeLens[]> {
  const { parseFile, problemsInFile } = await import('../deferred');
  try {
    return lensesFor(parseFile(format, document.getText(), document.fileName));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return problemsInFile(document.getText(), document.fileName, format).length > 0
      ? [lens(t('This file has errors: Show Problems'), SHOW_PROBLEMS)]
      : [lens(failureSentence(error), '')];
  }
}

/** Shows the actions of a topology file or an exercise file above its first line, and its problems within. */
export class TopologyCodeLenses implements CodeLensProvider, Disposable {
  readonly #sessions: EngineSessions;
  readonly #changed = new EventEmitter<void>();
  readonly #parts: Disposable;
  readonly onDidChangeCodeLenses = this.#changed.event;

  constructor(sessions: EngineSessions) {
    this.#sessions = sessions;
    const unsubscribe = sessions.subscribe((change) => {
      if (change?.kind !== 'topology') this.#changed.fire();
    });
    this.#parts = Disposable.from(
      languages.registerCodeLensProvider([{ pattern: FILE_GLOB }, { pattern: EXERCISE_GLOB }], this),
      workspace.onDidGrantWorkspaceTrust(() => this.#changed.fire()),
      reportFileProblems(),
      { dispose: unsubscribe },
    );
  }

  async provideCodeLenses(document: TextDocument): Promise<CodeLens[]> {
    const { uri } = document;
    const isExercise = isExerciseFile(uri.path);
    // The file may come from a stranger and name a topology of the user's.
    if (!workspace.isTrusted) {
      const title = isExercise
        ? t('Trust this workspace to use exercise files')
        : t('Trust this workspace to use topology files');
      return [lens(title, MANAGE_TRUST)];
    }
    // The parser and the schema would slow down the activation.
    const { EXERCISE_FORMAT, TOPOLOGY_FORMAT } = await import('../deferred');
    if (isExercise)
      return lensesOf(document, EXERCISE_FORMAT, () => [
        lens(t('Start'), 'redisTopologyLab.startExerciseFile', uri),
      ]);
    // The lenses depend on whether the topology exists, so it is worth connecting to the engines. Failures are ignored
    // here; they are reported when a lens is clicked.
    await Promise.allSettled(this.#sessions.all.map(({ monitor }) => monitor.connect()));
    return lensesOf(document, TOPOLOGY_FORMAT, ({ spec }) => this.#topologyLenses(spec.name, uri));
  }

  #topologyLenses(name: string, uri: Uri): CodeLens[] {
    const topology = topologyOfFile(this.#sessions, name, fileMark(uri))?.topology;
    if (!topology) return [lens(t('Create'), 'redisTopologyLab.upFromFile', uri)];
    const can = new Set(topologyCapabilities(topology));
    const { id, state, missing } = topology;
    const lenses = [
      can.has('finishable') && lens(t('Finish Creating'), 'redisTopologyLab.finishTopology', id),
      (state === 'complete' || missing !== undefined) &&
        can.has('startableAll') &&
        lens(t('Start'), 'redisTopologyLab.upFromFile', uri),
      state === 'complete' && can.has('stoppableAll') && lens(t('Apply'), 'redisTopologyLab.applyFile', uri),
      can.has('stoppableAll') && lens(t('Stop'), 'redisTopologyLab.stopAll', id),
      lens(t('Open Dashboard'), 'redisTopologyLab.openDashboard', id),
      lens(t('Show Differences'), 'redisTopologyLab.showFileDifferences', uri),
      can.has('removable') && lens(t('Remove'), 'redisTopologyLab.removeTopology', id),
    ];
    return lenses.filter((one) => one !== false);
  }

  dispose(): void {
    this.#parts.dispose();
    this.#changed.dispose();
  }
}

export function registerSpecDocuments(): Disposable {
  return workspace.registerTextDocumentContentProvider(SPEC_SCHEME, {
    provideTextDocumentContent: (uri: Uri) => uri.query,
  });
}

/** Underlines what is wrong in open topology files and exercise files, with the advice that a JSON schema cannot give. */
function reportFileProblems(): Disposable {
  const collection = languages.createDiagnosticCollection('redisTopologyLab');
  const check = async (document: TextDocument): Promise<void> => {
    const { uri } = document;
    const isExercise = isExerciseFile(uri.path);
    if (!(isExercise || isTopologyFile(uri.path)) || uri.scheme === 'git') return;
    // The parser and the schema would slow down the activation.
    const { EXERCISE_FORMAT, problemsInFile, TOPOLOGY_FORMAT } = await import('../deferred');
    if (document.isClosed) return;
    const format = isExercise ? EXERCISE_FORMAT : TOPOLOGY_FORMAT;
    const marks = problemsInFile(document.getText(), uri.path, format).map(({ offset, length, what }) => {
      const range = new Range(document.positionAt(offset), document.positionAt(offset + length));
      return new Diagnostic(range, localize(what));
    });
    collection.set(uri, marks);
  };
  for (const document of workspace.textDocuments) void check(document);
  return Disposable.from(
    collection,
    workspace.onDidOpenTextDocument(check),
    workspace.onDidChangeTextDocument(({ document }) => check(document)),
    workspace.onDidCloseTextDocument(({ uri }) => collection.delete(uri)),
  );
}
