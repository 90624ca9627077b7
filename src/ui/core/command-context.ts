import type { EnvironmentVariableCollection, Memento, Uri } from 'vscode';
import type { Application } from '../../core/application';
import type { ReportDocument } from '../../core/document';
import type { Text } from '../../core/model/text';
import type { EngineSession, EngineSessions } from '../../core/sessions/engine-sessions';
import type { RequestedDashboardView } from '../../protocol';
import type { ComposeNextStartCache } from './next-start-cache';
import type { Notice } from './notice';

/** Everything commands need on one engine. */
export interface CommandContext extends Application {
  contextForEngineOf(id: unknown): CommandContext;
  openDashboard(topologyId: string, view?: RequestedDashboardView, preserveFocus?: boolean): void;
  /** Adds to the one notification that a command shows when it ends. */
  notify(message: Text, options?: Omit<Notice, 'message'>): void;
  followLogs(nodeId: string): void;
  /** Opens a report, which is never updated, under a title. */
  showReport(title: string, report: ReportDocument): Promise<void>;
  /** Selects the row of a topology or node in the tree. */
  revealInTree(id: string): Promise<void>;
  /** Environment variables for terminals opened from now on. */
  readonly terminalEnvironment: EnvironmentVariableCollection;
  /** Storage that VS Code keeps for this workspace. */
  readonly workspaceState: Memento;
  /** Storage that VS Code keeps for all workspaces. */
  readonly globalState: Memento;
  /** The extension's own storage folder; it may not exist yet. */
  readonly storageFolder: string;
  /** The folder in which the extension is installed. */
  readonly extensionUri: Uri;
  showExtensionLog(): void;
  readonly nextStartCache: ComposeNextStartCache;
}

/**
 * A command's implementation. `args` are the ones that VS Code's tree passes: the row on which the command was invoked
 * (the id of a topology or node), if any, then all selected rows. Other parts of the extension may pass the same.
 */
export type CommandHandler = (context: CommandContext, args: readonly unknown[]) => Promise<void>;

/** The part of the context that is the same on all engines. */
type EngineIndependentContext = Omit<
  CommandContext,
  'monitor' | 'activity' | 'diagnostics' | 'contextForEngineOf'
>;

/** Creates the context for one engine. Its `contextForEngineOf` returns the contexts of the other engines. */
export function createCommandContext(
  session: EngineSession,
  shared: EngineIndependentContext,
): CommandContext {
  const { monitor, activity, diagnostics } = session;
  const sessions: EngineSessions = shared.engineSessions;
  const context: CommandContext = {
    ...shared,
    monitor,
    activity,
    diagnostics,
    contextForEngineOf(id) {
      const targetSession = sessions.sessionOf(id);
      return targetSession === undefined || targetSession === session
        ? context
        : createCommandContext(targetSession, shared);
    },
  };
  return context;
}
