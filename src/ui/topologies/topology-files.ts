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
import { fileMark } from '../../topologies/topology-file/file-mark';
import { FILE_GLOB, isTopologyFile, SPEC_SCHEME } from '../../topologies/topology-file/topology-file-name';
import { type CommandId, MANAGE_TRUST } from '../command-ids';
import { failureSentence, localize, t } from '../core/localize';

const SHOW_PROBLEMS = 'workbench.action.problems.focus';

/** Shows actions for a file's topology above the first line of the file, and its problems within. */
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
      languages.registerCodeLensProvider({ pattern: FILE_GLOB }, this),
      workspace.onDidGrantWorkspaceTrust(() => this.#changed.fire()),
      reportFileProblems(),
      { dispose: unsubscribe },
    );
  }

  async provideCodeLenses(document: TextDocument): Promise<CodeLens[]> {
    const at = new Range(0, 0, 0, 0);
    const lens = (
      title: string,
      command: CommandId | typeof MANAGE_TRUST | typeof SHOW_PROBLEMS | '',
      ...args: unknown[]
    ) => new CodeLens(at, { title, command, arguments: args });
    // The file may come from a stranger and name a topology of the user's.
    if (!workspace.isTrusted) return [lens(t('Trust this workspace to use topology files'), MANAGE_TRUST)];
    // The lenses depend on whether the topology exists, so it is worth connecting to the engines. Failures are ignored
    // here; they are reported when a lens is clicked.
    await Promise.allSettled(this.#sessions.all.map(({ monitor }) => monitor.connect()));
    // The parser and the schema would slow down the activation.
    const { problemsInFile, readTopologyFile } = await import('../deferred');
    let name: string;
    try {
      name = readTopologyFile(document.getText(), document.fileName).name;
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return problemsInFile(document.getText(), document.fileName).length > 0
        ? [lens(t('This file has errors: Show Problems'), SHOW_PROBLEMS)]
        : [lens(failureSentence(error), '')];
    }
    const uri = document.uri;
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

/** Underlines what is wrong in open topology files, with the advice that a JSON schema cannot give. */
function reportFileProblems(): Disposable {
  const collection = languages.createDiagnosticCollection('redisTopologyLab');
  const check = async (document: TextDocument): Promise<void> => {
    const { uri } = document;
    if (!isTopologyFile(uri.path) || uri.scheme === 'git') return;
    // The parser and the schema would slow down the activation.
    const { problemsInFile } = await import('../deferred');
    if (document.isClosed) return;
    collection.set(
      uri,
      problemsInFile(document.getText(), uri.path).map(
        ({ offset, length, what }) =>
          new Diagnostic(
            new Range(document.positionAt(offset), document.positionAt(offset + length)),
            localize(what),
          ),
      ),
    );
  };
  for (const document of workspace.textDocuments) void check(document);
  return Disposable.from(
    collection,
    workspace.onDidOpenTextDocument(check),
    workspace.onDidChangeTextDocument(({ document }) => check(document)),
    workspace.onDidCloseTextDocument(({ uri }) => collection.delete(uri)),
  );
}
