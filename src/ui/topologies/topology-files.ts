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
import { topologyOfFile } from '../../core/monitor/known-topologies';
import type { EngineSessions } from '../../core/sessions/engine-sessions';
import { EXERCISE_FILE_GLOB, isExerciseFile } from '../../learn/exercises/file/exercise-file-name';
import { hashFileUri } from '../../topologies/topology-file/file-uri-hash';
import type { JsonFileFormat } from '../../topologies/topology-file/topology-file';
import {
  isTopologyFile,
  SPEC_URI_SCHEME,
  TOPOLOGY_FILE_GLOB,
} from '../../topologies/topology-file/topology-file-name';
import { type CommandId, MANAGE_TRUST_COMMAND } from '../command-ids';
import { failureSentence, localize, t } from '../core/localize';
import { citedManualSection, manualLink } from '../core/manual-links';

const FOCUS_PROBLEMS_COMMAND = 'workbench.action.problems.focus';

const codeLens = (
  title: string,
  command: CommandId | typeof MANAGE_TRUST_COMMAND | typeof FOCUS_PROBLEMS_COMMAND | '',
  ...args: unknown[]
): CodeLens => new CodeLens(new Range(0, 0, 0, 0), { title, command, arguments: args });

/** The lenses for a file's contents, or one that says why the file cannot be read. */
async function parseFileAndBuildLenses<Parsed extends object>(
  document: TextDocument,
  format: JsonFileFormat<Parsed>,
  buildLenses: (parsed: Parsed) => CodeLens[],
): Promise<CodeLens[]> {
  const { parseJsonFile, findProblemsInJsonFile } = await import('../deferred');
  try {
    return buildLenses(parseJsonFile(format, document.getText(), document.fileName));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return findProblemsInJsonFile(document.getText(), document.fileName, format).length > 0
      ? [codeLens(t('This file has errors: Show Problems'), FOCUS_PROBLEMS_COMMAND)]
      : [codeLens(failureSentence(error), '')];
  }
}

/** Shows the actions of a topology file or an exercise file above its first line, and its problems within. */
export class TopologyCodeLenses implements CodeLensProvider, Disposable {
  readonly #sessions: EngineSessions;
  readonly #changeEmitter = new EventEmitter<void>();
  readonly #disposables: Disposable;
  readonly onDidChangeCodeLenses = this.#changeEmitter.event;

  constructor(sessions: EngineSessions) {
    this.#sessions = sessions;
    const unsubscribe = sessions.subscribe((change) => {
      if (change?.kind !== 'topology') this.#changeEmitter.fire();
    });
    this.#disposables = Disposable.from(
      languages.registerCodeLensProvider(
        [{ pattern: TOPOLOGY_FILE_GLOB }, { pattern: EXERCISE_FILE_GLOB }],
        this,
      ),
      workspace.onDidGrantWorkspaceTrust(() => this.#changeEmitter.fire()),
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
      return [codeLens(title, MANAGE_TRUST_COMMAND)];
    }
    // The parser and the schema would slow down the activation.
    const { EXERCISE_FILE_FORMAT, TOPOLOGY_FILE_FORMAT } = await import('../deferred');
    if (isExercise)
      return parseFileAndBuildLenses(document, EXERCISE_FILE_FORMAT, () => [
        codeLens(t('Start'), 'redisTopologyLab.startExerciseFile', uri),
      ]);
    // The lenses depend on whether the topology exists, so it is worth connecting to the engines. Failures are ignored
    // here; they are reported when a lens is clicked.
    await Promise.allSettled(this.#sessions.all.map(({ monitor }) => monitor.connect()));
    return parseFileAndBuildLenses(document, TOPOLOGY_FILE_FORMAT, ({ spec }) =>
      this.#topologyLenses(spec.name, uri),
    );
  }

  #topologyLenses(name: string, uri: Uri): CodeLens[] {
    const topology = topologyOfFile(this.#sessions, name, hashFileUri(uri))?.topology;
    if (!topology) return [codeLens(t('Create'), 'redisTopologyLab.upFromFile', uri)];
    const capabilities = new Set(topologyCapabilities(topology));
    const { id, state, missingParts: missing } = topology;
    const lenses = [
      capabilities.has('finishable') && codeLens(t('Finish Creating'), 'redisTopologyLab.finishTopology', id),
      (state === 'complete' || missing !== undefined) &&
        capabilities.has('startableAll') &&
        codeLens(t('Start'), 'redisTopologyLab.upFromFile', uri),
      state === 'complete' &&
        capabilities.has('stoppableAll') &&
        codeLens(t('Apply'), 'redisTopologyLab.applyFile', uri),
      capabilities.has('stoppableAll') && codeLens(t('Stop'), 'redisTopologyLab.stopAll', id),
      codeLens(t('Open Dashboard'), 'redisTopologyLab.openDashboard', id),
      codeLens(t('Show Differences'), 'redisTopologyLab.showFileDifferences', uri),
      capabilities.has('removable') && codeLens(t('Remove'), 'redisTopologyLab.removeTopology', id),
    ];
    return lenses.filter((one) => one !== false);
  }

  dispose(): void {
    this.#disposables.dispose();
    this.#changeEmitter.dispose();
  }
}

export function registerSpecDiffContentProvider(): Disposable {
  return workspace.registerTextDocumentContentProvider(SPEC_URI_SCHEME, {
    provideTextDocumentContent: (uri: Uri) => uri.query,
  });
}

/** Underlines what is wrong in open topology files and exercise files, with the advice that a JSON schema cannot give. */
function reportFileProblems(): Disposable {
  const collection = languages.createDiagnosticCollection('redisTopologyLab');
  const updateDiagnostics = async (document: TextDocument): Promise<void> => {
    const { uri } = document;
    const isExercise = isExerciseFile(uri.path);
    if (!(isExercise || isTopologyFile(uri.path)) || uri.scheme === 'git') return;
    // The parser and the schema would slow down the activation.
    const { EXERCISE_FILE_FORMAT, findProblemsInJsonFile, TOPOLOGY_FILE_FORMAT } = await import(
      '../deferred'
    );
    if (document.isClosed) return;
    const format = isExercise ? EXERCISE_FILE_FORMAT : TOPOLOGY_FILE_FORMAT;
    const diagnostics = findProblemsInJsonFile(document.getText(), uri.path, format).map(
      ({ offset, length, message: what }) => {
        const range = new Range(document.positionAt(offset), document.positionAt(offset + length));
        const diagnostic = new Diagnostic(range, localize(what));
        const section = citedManualSection(diagnostic.message);
        if (section) diagnostic.code = { value: t('Open Manual'), target: manualLink(section) };
        return diagnostic;
      },
    );
    collection.set(uri, diagnostics);
  };
  for (const document of workspace.textDocuments) void updateDiagnostics(document);
  return Disposable.from(
    collection,
    workspace.onDidOpenTextDocument(updateDiagnostics),
    workspace.onDidChangeTextDocument(({ document }) => updateDiagnostics(document)),
    workspace.onDidCloseTextDocument(({ uri }) => collection.delete(uri)),
  );
}
