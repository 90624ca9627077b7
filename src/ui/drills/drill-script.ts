import { basename, dirname } from 'node:path';
import { type Memento, window } from 'vscode';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { proposeDrill } from '../../drills/drill/drill';
import { scriptCommand, USUAL_SCRIPT_MS } from '../../drills/drill/runbook';
import { accessForPrograms } from '../../topologies/connection-code/program-access';
import type { CommandContext } from '../core/command-context';
import { firstFolder } from '../core/dialogs/chosen-files';
import { confirm, runWithProgress } from '../core/dialogs/confirm';
import { t } from '../core/localize';
import type { Step } from '../topologies/wizard/prompt';
import { assertMayStart } from './choose-program';
import type { DrillChoice } from './drill-choice';
import { ProgramTerminal } from './program-terminal';

/** The key in the workspace's storage. A report has only the file's name, because everyone who uses the engine can write one. */
const SCRIPT = 'drill.script';

/** The path of the script that was run last. */
export function lastScript(state: Memento): string | undefined {
  const path = state.get<unknown>(SCRIPT);
  return typeof path === 'string' ? path : undefined;
}

/** Offers the last script, another file, or none. A script takes the place of the program, and at first of the fault. */
export const scriptStep =
  (state: Memento): Step<DrillChoice> =>
  async (ask, choice) => {
    const last = choice.script ?? lastScript(state);
    const chosen = await ask.pick<{ readonly path: string } | 'other' | 'none'>({
      placeholder: t('Select the script to run while the test clients write'),
      items: [
        ...(last ? [{ value: { path: last }, label: basename(last), description: dirname(last) }] : []),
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
  const [file] = (await window.showOpenDialog({ defaultUri: firstFolder() })) ?? [];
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
  assertMayStart();
  const words = await scriptCommand(script);
  const { variables } = await accessForPrograms(context.monitor, topology.id, context.storageFolder);
  const name = basename(script);
  const terminal = new ProgramTerminal(name);
  const start = () => terminal.start({ line: script, folder: dirname(script), words }, variables);
  const request = { node: victim, fault: fault === 'none' ? undefined : fault };
  const runbook = { name, limitMs: USUAL_SCRIPT_MS, start };
  const proposal = await proposeDrill(context, topology, request, undefined, runbook);
  const remarks = [text('The drill runs {0}.', script), ...proposal.remarks];
  if (mustConfirm) await confirm({ ...proposal, remarks }, t('Start'));
  await context.workspaceState.update(SCRIPT, script);
  context.openDashboard(topology.id);
  const report = await runWithProgress(context, t('Failure drill on {0}', topology.name), (operation, tell) =>
    proposal.run({ ...operation, signal: AbortSignal.any([operation.signal, terminal.closed]) }, tell),
  );
  if (report.script?.exitCode === 0) terminal.hide();
  return report.at;
}
