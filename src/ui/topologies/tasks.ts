import {
  CustomExecution,
  type Disposable,
  EventEmitter,
  type Pseudoterminal,
  Task,
  TaskScope,
  tasks,
  type WorkspaceFolder,
  workspace,
} from 'vscode';
import { Cancelled } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { stripControlChars } from '../../core/model/quoting';
import { TOPOLOGY_FILE_GLOB } from '../../topologies/topology-file/topology-file-name';
import type { CommandContext } from '../core/command-context';
import { errorSentence, localize, t } from '../core/localize';
import type { TopologyTaskDefinition } from './topology-file-commands';

const TASK_TYPE = 'redisTopology';

/** Registers tasks that start the topology of a file before a debug session and stop or remove it afterward. */
export function registerTopologyTaskProvider(context: CommandContext): Disposable {
  const createTask = (definition: TopologyTaskDefinition, scope: WorkspaceFolder | TaskScope): Task => {
    // It gets the definition from tasks.json with its variables resolved.
    const execution = new CustomExecution(async (resolvedDefinition) =>
      createTaskTerminal(async (operation) => {
        const { runTopologyFileTask } = await import('../deferred');
        await runTopologyFileTask(
          context,
          resolvedDefinition as unknown as TopologyTaskDefinition,
          folderOf(scope),
          operation,
        );
      }),
    );
    return new Task(definition, scope, `${definition.action} ${definition.file}`, TASK_TYPE, execution);
  };
  return tasks.registerTaskProvider(TASK_TYPE, {
    async provideTasks() {
      const files = await workspace.findFiles(TOPOLOGY_FILE_GLOB, '**/node_modules/**', 100);
      return files.flatMap((uri) =>
        TASK_ACTIONS.map((action) =>
          createTask(
            { type: TASK_TYPE, action, file: workspace.asRelativePath(uri, false) },
            workspace.getWorkspaceFolder(uri) ?? TaskScope.Workspace,
          ),
        ),
      );
    },
    resolveTask({ definition, scope = TaskScope.Workspace }) {
      const { action, file } = definition as unknown as TopologyTaskDefinition;
      return TASK_ACTIONS.includes(action) && typeof file === 'string'
        ? createTask(definition as unknown as TopologyTaskDefinition, scope)
        : undefined;
    },
  });
}

/** The folder for relative paths: the task's own workspace folder, or the first one. */
const folderOf = (scope: WorkspaceFolder | TaskScope) =>
  (typeof scope === 'object' ? scope : workspace.workspaceFolders?.[0])?.uri;

const TASK_ACTIONS: readonly TopologyTaskDefinition['action'][] = ['up', 'down', 'wait-ready'];

/** Shows a task's steps and outcome. Closing the terminal cancels the task. */
function createTaskTerminal(callback: (operation: OperationContext) => Promise<void>): Pseudoterminal {
  const abortController = new AbortController();
  const writeEmitter = new EventEmitter<string>();
  const closeEmitter = new EventEmitter<number>();
  const writeLine = (line: string) => writeEmitter.fire(`${stripControlChars(line)}\r\n`);
  const run = async (): Promise<void> => {
    let exitCode = 0;
    try {
      await callback({
        signal: abortController.signal,
        reportStep: (message) => writeLine(localize(message)),
      });
      writeLine(t('Done.'));
    } catch (error) {
      exitCode = 1;
      writeLine(error instanceof Cancelled ? t('Canceled.') : errorSentence(error));
    }
    closeEmitter.fire(exitCode);
    // Not disposed of in close(), because a canceled task still reports its outcome.
    writeEmitter.dispose();
    closeEmitter.dispose();
  };
  return {
    onDidWrite: writeEmitter.event,
    onDidClose: closeEmitter.event,
    open: () => void run(),
    close: () => abortController.abort(),
  };
}
