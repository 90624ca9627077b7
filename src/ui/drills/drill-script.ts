import { basename, dirname } from 'node:path';
import { type Memento, window } from 'vscode';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { proposeDrill } from '../../drills/drill/drill';
import { DEFAULT_SCRIPT_TIMEOUT_MS, resolveScriptCommand } from '../../drills/drill/runbook';
import { prepareProgramConnectionSettings } from '../../topologies/connection-code/program-access';
import type { CommandContext } from '../core/command-context';
import { defaultDialogFolder } from '../core/dialogs/chosen-files';
import { confirmInDialog, runWithProgressAndLossPrompt } from '../core/dialogs/confirm';
import type { PromptStep } from '../core/dialogs/prompt';
import { t } from '../core/localize';
import { assertMayStartPrograms } from './choose-program';
import type { DrillChoice } from './drill-choice';
import { ProgramTerminal } from './program-terminal';

/** The key in the workspace's storage. A report has only the file's name, because everyone who uses the engine can write one. */
const SCRIPT_KEY = 'drill.script';

/** The path of the script that was run last. */
export function lastDrillScriptPath(workspaceState: Memento): string | undefined {
  const path = workspaceState.get<unknown>(SCRIPT_KEY);
  return typeof path === 'string' ? path : undefined;
}

/** Offers the last script, another file, or none. A script takes the place of the program, and at first of the fault. */
export const chooseScriptStep =
  (workspaceState: Memento): PromptStep<DrillChoice> =>
  async (prompt, choice) => {
    const lastPath = choice.scriptPath ?? lastDrillScriptPath(workspaceState);
    const chosen = await prompt.pick<{ readonly path: string } | 'other' | 'none'>({
      placeholder: t('Select the script to run while the test clients write'),
      items: [
        ...(lastPath
          ? [{ value: { path: lastPath }, label: basename(lastPath), description: dirname(lastPath) }]
          : []),
        { value: 'other', label: t('Select a File…') },
        { value: 'none', label: t('No script') },
      ],
    });
    if (chosen === undefined) return undefined;
    if (chosen === 'none') return { ...choice, scriptPath: undefined };
    const scriptPath = chosen === 'other' ? await askForFile() : chosen.path;
    if (scriptPath === undefined) return undefined;
    return {
      ...choice,
      scriptPath,
      program: undefined,
      fault: choice.scriptPath ? choice.fault : 'none',
    };
  };

async function askForFile(): Promise<string | undefined> {
  const [file] = (await window.showOpenDialog({ defaultUri: defaultDialogFolder() })) ?? [];
  return file?.fsPath;
}

/**
 * Runs a drill with a script of the user's, which is started in its own folder.
 * @returns when the drill's measurement began
 * @throws Failure, Cancelled
 */
export async function runDrillWithScript(
  context: CommandContext,
  topology: TopologySnapshot,
  { scriptPath: script, fault, victimId: victim }: DrillChoice & { readonly scriptPath: string },
  mustConfirm: boolean,
): Promise<number> {
  assertMayStartPrograms();
  const commandArgs = await resolveScriptCommand(script);
  const { variables } = await prepareProgramConnectionSettings(
    context.monitor,
    topology.id,
    context.storageFolder,
  );
  const name = basename(script);
  const terminal = new ProgramTerminal(name);
  const startScript = () => terminal.start({ line: script, folder: dirname(script), commandArgs }, variables);
  const request = { node: victim, fault: fault === 'none' ? undefined : fault };
  const runbook = { name, timeoutMs: DEFAULT_SCRIPT_TIMEOUT_MS, start: startScript };
  const proposal = await proposeDrill(context, topology, request, undefined, runbook);
  const remarks = [text('The drill runs {0}.', script), ...proposal.remarks];
  if (mustConfirm) await confirmInDialog({ ...proposal, remarks }, t('Start'));
  await context.workspaceState.update(SCRIPT_KEY, script);
  context.openDashboard(topology.id);
  const report = await runWithProgressAndLossPrompt(
    context,
    t('Failure drill on {0}', topology.name),
    (operation, reportProgress) =>
      proposal.run(
        { ...operation, signal: AbortSignal.any([operation.signal, terminal.closedSignal]) },
        reportProgress,
      ),
  );
  if (report.script?.exitCode === 0) terminal.hide();
  return report.at;
}
