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
import { terminalText } from '../../core/model/quoting';
import { FILE_GLOB } from '../../topologies/topology-file/topology-file-name';
import type { CommandContext } from '../core/command-context';
import { errorSentence, localize, t } from '../core/localize';
import type { TaskDefinition } from './topology-file-commands';

const TYPE = 'redisTopology';

/** Registers tasks that start the topology of a file before a debug session and stop or remove it afterward. */
export function registerTasks(context: CommandContext): Disposable {
  const make = (definition: TaskDefinition, scope: WorkspaceFolder | TaskScope): Task => {
    // It gets the definition from tasks.json with its variables resolved.
    const execution = new CustomExecution(async (resolved) =>
      taskTerminal(async (operation) => {
        const { performTask } = await import('../deferred');
        await performTask(context, resolved as unknown as TaskDefinition, folderOf(scope), operation);
      }),
    );
    return new Task(definition, scope, `${definition.action} ${definition.file}`, TYPE, execution);
  };
  return tasks.registerTaskProvider(TYPE, {
    async provideTasks() {
      const files = await workspace.findFiles(FILE_GLOB, '**/node_modules/**', 100);
      return files.flatMap((uri) =>
        TASK_ACTIONS.map((action) =>
          make(
            { type: TYPE, action, file: workspace.asRelativePath(uri, false) },
            workspace.getWorkspaceFolder(uri) ?? TaskScope.Workspace,
          ),
        ),
      );
    },
    resolveTask({ definition, scope = TaskScope.Workspace }) {
      const { action, file } = definition as unknown as TaskDefinition;
      return TASK_ACTIONS.includes(action) && typeof file === 'string'
        ? make(definition as unknown as TaskDefinition, scope)
        : undefined;
    },
  });
}

/** The folder for relative paths: the task's own workspace folder, or the first one. */
const folderOf = (scope: WorkspaceFolder | TaskScope) =>
  (typeof scope === 'object' ? scope : workspace.workspaceFolders?.[0])?.uri;

const TASK_ACTIONS: readonly TaskDefinition['action'][] = ['up', 'down', 'wait-ready'];

/** Shows a task's steps and outcome. Closing the terminal cancels the task. */
function taskTerminal(act: (operation: OperationContext) => Promise<void>): Pseudoterminal {
  const abort = new AbortController();
  const written = new EventEmitter<string>();
  const closed = new EventEmitter<number>();
  const say = (line: string) => written.fire(`${terminalText(line)}\r\n`);
  const run = async (): Promise<void> => {
    let code = 0;
    try {
      await act({ signal: abort.signal, step: (what) => say(localize(what)) });
      say(t('Done.'));
    } catch (error) {
      code = 1;
      say(error instanceof Cancelled ? t('Canceled.') : errorSentence(error));
    }
    closed.fire(code);
    // Not disposed of in close(), because a canceled task still reports its outcome.
    written.dispose();
    closed.dispose();
  };
  return {
    onDidWrite: written.event,
    onDidClose: closed.event,
    open: () => void run(),
    close: () => abort.abort(),
  };
}
