import { basename, dirname } from 'node:path';
import { type Memento, window } from 'vscode';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { proposeDrill } from '../../drills/drill/drill';
import { DEFAULT_SCRIPT_TIMEOUT_MS, scriptCommand } from '../../drills/drill/runbook';
import { prepareProgramAccess } from '../../topologies/connection-code/program-access';
import type { CommandContext } from '../core/command-context';
import { defaultDialogFolder } from '../core/dialogs/chosen-files';
import { confirm, runWithProgress } from '../core/dialogs/confirm';
import type { PromptStep } from '../core/dialogs/prompt';
import { t } from '../core/localize';
import { assertMayStartPrograms } from './choose-program';
import type { DrillChoice } from './drill-choice';
import { ProgramTerminal } from './program-terminal';

/** The key in the workspace's storage. A report has only the file's name, because everyone who uses the engine can write one. */
const SCRIPT_KEY = 'drill.script';

/** The path of the script that was run last. */
export function lastScript(workspaceState: Memento): string | undefined {
  const path = workspaceState.get<unknown>(SCRIPT_KEY);
  return typeof path === 'string' ? path : undefined;
}

/** Offers the last script, another file, or none. A script takes the place of the program, and at first of the fault. */
export const scriptStep =
  (workspaceState: Memento): PromptStep<DrillChoice> =>
  async (ask, choice) => {
    const lastPath = choice.script ?? lastScript(workspaceState);
    const chosen = await ask.pick<{ readonly path: string } | 'other' | 'none'>({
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
    if (chosen === 'none') return { ...choice, script: undefined };
    const script = chosen === 'other' ? await askForFile() : chosen.path;
    if (script === undefined) return undefined;
    return { ...choice, script, program: undefined, fault: choice.script ? choice.fault : 'none' };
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
export async function drillScript(
  context: CommandContext,
  topology: TopologySnapshot,
  { script, fault, victim }: DrillChoice & { readonly script: string },
  mustConfirm: boolean,
): Promise<number> {
  assertMayStartPrograms();
  const commandArgs = await scriptCommand(script);
  const { variables } = await prepareProgramAccess(context.monitor, topology.id, context.storageFolder);
  const name = basename(script);
  const terminal = new ProgramTerminal(name);
  const start = () =>
    terminal.start({ line: script, folder: dirname(script), words: commandArgs }, variables);
  const request = { node: victim, fault: fault === 'none' ? undefined : fault };
  const runbook = { name, limitMs: DEFAULT_SCRIPT_TIMEOUT_MS, start };
  const proposal = await proposeDrill(context, topology, request, undefined, runbook);
  const remarks = [text('The drill runs {0}.', script), ...proposal.remarks];
  if (mustConfirm) await confirm({ ...proposal, remarks }, t('Start'));
  await context.workspaceState.update(SCRIPT_KEY, script);
  context.openDashboard(topology.id);
  const report = await runWithProgress(
    context,
    t('Failure drill on {0}', topology.name),
    (operation, reportProgress) =>
      proposal.run(
        { ...operation, signal: AbortSignal.any([operation.signal, terminal.closed]) },
        reportProgress,
      ),
  );
  if (report.script?.exitCode === 0) terminal.hide();
  return report.at;
}
