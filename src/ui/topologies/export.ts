import { commands, type QuickPickItem, Uri, window, workspace } from 'vscode';
import { topologyCapabilities } from '../../core/model/capabilities';
import { text } from '../../core/model/text';
import { COMPOSE_UP_COMMAND } from '../../topologies/export/compose';
import { createComposeExport, type ExportFormat, readExportBlueprint } from '../../topologies/export/export';
import { generateShellScript } from '../../topologies/export/shell-script';
import type { CommandHandler } from '../core/command-context';
import {
  chooseNewFolderLocation,
  displayPathOf,
  supportsFilePermissions,
  writeNewFolderToUri,
} from '../core/dialogs/chosen-files';
import { pickTopology, pickTopologyToRead } from '../core/dialogs/pick';
import { withViewProgress } from '../core/dialogs/progress';
import { pickUnlessSingle, quickPick } from '../core/dialogs/quick-pick';
import { localize, t } from '../core/localize';
import { copyDiagnosisCommand } from '../diagnosis/repair';
import { saveTopologyReportCommand } from '../diagnosis/report';
import { saveAsFileCommand } from './topology-file-commands';

/** Exports a topology as files that recreate it without this extension. The second argument may name their format. */
export const exportTopologyCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to export');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'running');
  const { monitor, log } = context;
  const format = args[1] === 'compose' || args[1] === 'script' ? args[1] : await chooseExportFormat();
  const blueprint = await withViewProgress(log, (operation) =>
    readExportBlueprint(monitor, topology.id, operation.signal, format),
  );
  for (const remark of blueprint.remarks) context.notify(remark, { severity: 'warning' });
  if (format === 'script') {
    const content = generateShellScript(blueprint, localize);
    await window.showTextDocument(await workspace.openTextDocument({ content, language: 'shellscript' }));
    return;
  }
  const folder = await chooseNewFolderLocation(blueprint.name);
  const canBePrivate = supportsFilePermissions(folder);
  const withSecrets = blueprint.requiresPassword && (await askToIncludeSecrets(canBePrivate));
  await writeNewFolderToUri(folder, await createComposeExport(monitor, topology, blueprint, withSecrets));
  const exposesSecrets = !canBePrivate && (withSecrets || blueprint.tls);
  void notifyExported(folder, blueprint.requiresPassword && !withSecrets, exposesSecrets);
};

const exportFormatItems = (): (QuickPickItem & { format: ExportFormat })[] => [
  {
    label: t('Compose file'),
    detail: t('A folder with compose.yaml and the configuration of every node, ready for docker compose up.'),
    format: 'compose',
  },
  {
    label: t('Shell script'),
    detail: t('The docker and redis-cli commands, step by step, with explanations.'),
    format: 'script',
  },
];

const chooseExportFormat = async (): Promise<ExportFormat> =>
  (await quickPick(exportFormatItems(), { placeHolder: t('Select an export format') })).format;

/** @param canBePrivate whether only the user will be able to read the files */
async function askToIncludeSecrets(canBePrivate: boolean): Promise<boolean> {
  const items = [
    {
      label: t('Without the password'),
      detail: t('You add the password to the files in secrets/ yourself.'),
      includesPassword: false,
    },
    {
      label: t('With the password'),
      detail: canBePrivate
        ? t('Stored in files in secrets/ that only you can read.')
        : t('Stored in files in secrets/, whose permissions cannot be set in this folder.'),
      includesPassword: true,
    },
  ];
  const picked = await quickPick(items, { placeHolder: t('Include the password?') });
  return picked.includesPassword;
}

/** @param exposesSecrets whether the folder holds secrets that everyone who can open it can read */
async function notifyExported(folder: Uri, passwordMissing: boolean, exposesSecrets: boolean): Promise<void> {
  const openLabel = t('Open compose.yaml');
  const folderPath = displayPathOf(folder);
  const message = passwordMissing
    ? t(
        'Exported to {0}. Replace @PASSWORD@ in the files in secrets/ with a password, then run “{1}” in that folder.',
        folderPath,
        COMPOSE_UP_COMMAND,
      )
    : t('Exported to {0}. Run “{1}” in that folder to start it.', folderPath, COMPOSE_UP_COMMAND);
  const warning = exposesSecrets
    ? ` ${t('Restrict access to the folder: the permissions of its secret files could not be set there.')}`
    : '';
  if ((await window.showInformationMessage(message + warning, openLabel)) !== openLabel) return;
  await commands.executeCommand('vscode.open', Uri.joinPath(folder, 'compose.yaml'));
}

/** Explains the ways to save or export a topology that are possible now, and runs the chosen one. */
export const saveOrExportCommand: CommandHandler = async (baseContext, args) => {
  const topology = await pickTopologyToRead(baseContext, args, text('Select a topology to export'));
  const { id } = topology;
  const context = baseContext.contextForEngineOf(id);
  const capabilities = topologyCapabilities(topology);
  const reportItem = {
    label: t('Report'),
    detail: t('A Markdown file to read or hand in: how it was built, its checks, and its exercise.'),
    run: () => saveTopologyReportCommand(context, [id]),
  };
  const fileItem = {
    label: t('Topology file'),
    detail: t('A short JSON file for your repository, from which Topology Lab creates it again.'),
    run: () => saveAsFileCommand(context, [id]),
  };
  const exportItems = exportFormatItems().map((item) => ({
    ...item,
    run: () => exportTopologyCommand(context, [id, item.format]),
  }));
  const diagnosticsItem = {
    label: t('Diagnostics'),
    detail: t('Copies its state and findings to the clipboard, without secrets, to ask for help.'),
    run: () => copyDiagnosisCommand(context, [id]),
  };
  const items = [
    ...(capabilities.includes('running')
      ? [reportItem, fileItem, ...(capabilities.includes('exportable') ? exportItems : [])]
      : capabilities.includes('removable')
        ? [reportItem]
        : []),
    diagnosticsItem,
  ];
  const placeHolder = t('Select what to save of {0}. None of these includes its keys.', topology.name);
  await (await pickUnlessSingle(items, { placeHolder, matchOnDetail: true })).run();
};
