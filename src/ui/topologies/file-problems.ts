import { Diagnostic, Disposable, languages, Range, type TextDocument, workspace } from 'vscode';
import { isTopologyFile } from '../../topologies/topology-file/topology-file-name';
import { localize } from '../core/localize';

/** Underlines what is wrong in open topology files, with the advice that a JSON schema cannot give. */
export function reportFileProblems(): Disposable {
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
