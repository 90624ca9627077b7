import { win32 } from 'node:path';
import { commands, type TextDocument, Uri, window, workspace } from 'vscode';
import { causeOptionsOf, Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { withMinimumNodeCounts } from '../../core/model/validate-spec';
import { findTopologyForFile } from '../../core/monitor/known-topologies';
import { readSpecDifferences } from '../../topologies/apply/apply';
import type { SpecDifference } from '../../topologies/apply/apply-plan';
import {
  applyRequestForFile,
  CREATION_ONLY_FIELDS,
  describeFileDifferences,
} from '../../topologies/apply/requested-changes';
import { type SeedData, seedDataFromFields, withImageForSeed } from '../../topologies/backup/seed';
import { waitForPublishedPorts } from '../../topologies/create/published-ports';
import { specWithRunningSettings } from '../../topologies/export/export';
import { queryTopology } from '../../topologies/find-topologies';
import { proposeActionOnNodes } from '../../topologies/node-actions/propose-node-action';
import { hashFileUri } from '../../topologies/topology-file/file-uri-hash';
import {
  formatTopologyFile,
  type ParsedTopologyFile,
  parseTopologyFile,
} from '../../topologies/topology-file/topology-file';
import {
  isTopologyFile,
  SPEC_URI_SCHEME,
  TOPOLOGY_FILE_GLOB,
  TOPOLOGY_FILE_SUFFIX,
} from '../../topologies/topology-file/topology-file-name';
import { waitUntilTopologyReady } from '../../topologies/up/bring-up';
import { proposeTopologyCreation, proposeTopologyRemoval } from '../../topologies/up/propose-creation';
import { proposeBringUp } from '../../topologies/up/propose-up';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { chooseFileToSave, displayPathOf } from '../core/dialogs/chosen-files';
import {
  assertWorkspaceTrusted,
  confirmInDialog,
  runWithLossPrompt,
  runWithProgressAndLossPrompt,
} from '../core/dialogs/confirm';
import {
  commandButton,
  copyPasswordButton,
  newPasswordNote,
  showInfoNotification,
} from '../core/dialogs/inform';
import { pickTopology } from '../core/dialogs/pick';
import { withViewProgress } from '../core/dialogs/progress';
import { pickUnlessSingle } from '../core/dialogs/quick-pick';
import { localize, t } from '../core/localize';
import { confirmAndApplyChange } from './apply';

/** A topology file: its spec, and the hash of its URI, which its topologies carry in their labels. */
interface TopologyFile extends ParsedTopologyFile {
  readonly uri: Uri;
  readonly fileUriHash: string;
  readonly seed: SeedData | undefined;
}

/**
 * The topology file that a command was invoked on, or the one in the active editor, or one of the workspace's that the
 * user picks.
 * @throws Failure if there is none, or its spec is invalid; Cancelled
 */
async function resolveTopologyFile(args: readonly unknown[]): Promise<TopologyFile> {
  return readTopologyFile(uriFromArgument(args[0]) ?? activeTopologyFile() ?? (await pickTopologyFile()));
}

/** @throws Failure if the file cannot be read, or its spec is invalid */
async function readTopologyFile(uri: Uri): Promise<TopologyFile> {
  const document = await openDocumentOrFail(uri);
  const parsed = parseTopologyFile(document.getText(), uri.path);
  return {
    ...parsed,
    uri,
    fileUriHash: hashFileUri(document.uri),
    seed: seedDataFromFields(parsed.fields, uri.fsPath),
  };
}

/** @throws Failure */
export async function openDocumentOrFail(uri: Uri): Promise<TextDocument> {
  try {
    return await workspace.openTextDocument(uri);
  } catch (error) {
    throw new Failure(text('{0} could not be read', displayPathOf(uri)), causeOptionsOf(error));
  }
}

function uriFromArgument(arg: unknown): Uri | undefined {
  if (arg instanceof Uri) return arg.scheme === SPEC_URI_SCHEME ? Uri.parse(arg.fragment) : arg;
  return typeof arg === 'string' && arg.includes('://') ? Uri.parse(arg) : undefined;
}

function activeTopologyFile(): Uri | undefined {
  const uri = uriFromArgument(window.activeTextEditor?.document.uri);
  return uri && isTopologyFile(uri.path) ? uri : undefined;
}

async function pickTopologyFile(): Promise<Uri> {
  const files = await workspace.findFiles(TOPOLOGY_FILE_GLOB, '**/node_modules/**', 100);
  if (files.length === 0)
    throw new Failure(text('There is no topology file in this workspace'), {
      next: text(
        'Save a topology as a file, or create a file whose name ends with {0}.',
        TOPOLOGY_FILE_SUFFIX,
      ),
    });
  const items = files.map((uri) => ({ label: workspace.asRelativePath(uri), uri }));
  const picked = await pickUnlessSingle(items, { placeHolder: t('Which topology file?') });
  return picked.uri;
}

const NOT_TRUSTED_MESSAGE = text('Topology files are not used in Restricted Mode');

/** Serializes the settings that decide which programs run, how, and which of the user's files they get. */
const consentFingerprint = ({ image, extraConfig }: Spec, seed?: SeedData): string =>
  JSON.stringify([image, extraConfig, ...(seed?.paths ?? [])]);

const consentKey = (fileUriHash: string): string => `topologyFile.${fileUriHash}`;

/** @throws Failure, Cancelled */
async function confirmCreation(context: CommandContext, file: TopologyFile): Promise<void> {
  const { spec, seed, uri } = file;
  if (seed && uri.scheme !== 'file')
    throw new Failure(text('{0} is not on the machine that runs this extension', uri.path), {
      next: text('Remove “seed” from the topology file, or copy the file and its seed data to that machine.'),
    });
  await confirmCreationFromFile(context, file, text('Create {0} from its topology file?', spec.name));
}

/**
 * Shows what a file requests before anything is created from it: the first time, and again if its image, seed or
 * configuration lines differ from those the user agreed to.
 * @throws Cancelled
 */
export async function confirmCreationFromFile(
  context: CommandContext,
  { spec, fileUriHash, seed }: Pick<TopologyFile, 'spec' | 'fileUriHash' | 'seed'>,
  title: Text,
): Promise<void> {
  const { workspaceState } = context;
  if (workspaceState.get(consentKey(fileUriHash)) === consentFingerprint(spec, seed)) return;
  const proposal = await proposeTopologyCreation(context, spec, undefined, seed);
  // These decide what runs, and a stranger may have written them.
  const riskyLines = [(await withImageForSeed(spec, seed)).image, ...spec.extraConfig].map((line) =>
    text('{0}', line),
  );
  await confirmInDialog(
    { ...proposal, title, disruptionSummary: [...proposal.remarks, ...riskyLines] },
    t('Create'),
  );
  await workspaceState.update(consentKey(fileUriHash), consentFingerprint(spec, seed));
}

/** The topology of a file, if it exists, and the context for its engine. */
async function findTopologyOfFile(baseContext: CommandContext, { spec, fileUriHash }: TopologyFile) {
  const { topology, monitor: engineMonitor } = await findTopologyForFile(
    baseContext.engineSessions,
    spec.name,
    fileUriHash,
  );
  return {
    context: baseContext.contextForEngineOf(
      baseContext.engineSessions.all.find(({ monitor }) => monitor === engineMonitor)?.id,
    ),
    topology,
  };
}

/**
 * Creates a file's topology once the user has agreed, finishes its creation, or starts it.
 * @param taskOperation shows the progress instead of a notification
 * @returns the topology's id
 * @throws Failure, Cancelled
 */
async function bringUpTopologyOfFile(
  baseContext: CommandContext,
  file: TopologyFile,
  taskOperation?: OperationContext,
): Promise<string> {
  const { spec } = file;
  const { context, topology } = await findTopologyOfFile(baseContext, file);
  if (!topology) await confirmCreation(context, file);
  const proposal = await proposeBringUp(context, file, context.notify);
  const run = async (operation: OperationContext): Promise<string> => {
    const topologyId = await proposal.run(operation);
    await waitForPublishedPorts({ monitor: context.monitor, operation }, topologyId);
    return topologyId;
  };
  const id = await (taskOperation
    ? run(taskOperation)
    : runWithProgressAndLossPrompt(context, t('Bringing up {0}', spec.name), run));
  const readyMessage = text('{0} is ready.', spec.name);
  if (topology || spec.auth === 'none') window.setStatusBarMessage(localize(readyMessage), 5000);
  else
    for (const message of [readyMessage, newPasswordNote()])
      context.notify(message, { buttons: [copyPasswordButton(id)] });
  if (topology) await notifyOfDifferences(context, id, file, taskOperation);
  return id;
}

export interface TopologyTaskDefinition {
  readonly type: string;
  readonly action: 'up' | 'down' | 'wait-ready';
  /** Path of a topology file: absolute, or relative to the workspace folder. */
  readonly file: string;
  /** `down` only: stop the containers instead of removing them. */
  readonly keepData?: boolean;
}

/**
 * Runs a task on the topology of its file.
 * @param folder the base of a relative path
 * @throws Failure if the file is invalid, if there is no topology to wait for, or from the operation; Cancelled
 */
export async function runTopologyFileTask(
  baseContext: CommandContext,
  { action, file: path, keepData = false }: TopologyTaskDefinition,
  folder: Uri | undefined,
  operation: OperationContext,
): Promise<void> {
  assertWorkspaceTrusted(NOT_TRUSTED_MESSAGE);
  const file = await readTopologyFile(resolveTaskFileUri(path, folder));
  if (action === 'up') {
    await bringUpTopologyOfFile(baseContext, file, operation);
    return;
  }
  const { context, topology } = await findTopologyOfFile(baseContext, file);
  if (action === 'down') {
    if (topology) await stopOrRemoveTopology(context, topology, file.fileUriHash, keepData, operation);
  } else {
    if (!topology) throw new Failure(text('There is no topology {0} yet', file.spec.name));
    await waitUntilTopologyReady(context, topology, operation);
    await notifyOfDifferences(context, topology.id, file, operation);
  }
}

/**
 * The URI of a task's file. An absolute path, such as one that starts with `${workspaceFolder}`, refers to the
 * workspace's file system, which may be on another machine.
 */
export function resolveTaskFileUri(path: string, folder: Uri | undefined): Uri {
  // Recognizes absolute paths of every platform, because the workspace may be on a different one than the extension.
  if (folder && !win32.isAbsolute(path)) return Uri.joinPath(folder, path);
  const file = Uri.file(path);
  return folder && folder.scheme !== 'file' ? folder.with({ path: file.path }) : file;
}

/**
 * Stops or removes a file's topology. If it was created from this file, confirmation is only needed before data is lost
 * that was to be kept; any other may just have the same name.
 */
async function stopOrRemoveTopology(
  context: CommandContext,
  topology: TopologySnapshot,
  fileUriHash: string,
  keepData: boolean,
  operation: OperationContext,
): Promise<void> {
  const { name, nodes, topologyFileId: file } = topology;
  const chosenNodes = nodes.map((node) => ({ node, topology }));
  const proposal = keepData
    ? await proposeActionOnNodes(context, 'stop', chosenNodes)
    : proposeTopologyRemoval(context, topology);
  if (file !== fileUriHash) {
    const title = keepData
      ? text('There is no record that {0} was created from this file. Stop it anyway?', name)
      : text('There is no record that {0} was created from this file. Remove it anyway?', name);
    await confirmInDialog({ ...proposal, title }, keepData ? t('Stop') : t('Remove'));
  } else if (keepData && proposal.remarks.length > 0) await confirmInDialog(proposal, t('Continue'));
  await runWithLossPrompt<unknown>((acceptLoss) => proposal.run({ ...operation, acceptLoss }));
}

/** Creates the topology of a file, or starts it if it exists, and waits until it is ready. */
export const upFromFileCommand: CommandHandler = async (context, args) => {
  assertWorkspaceTrusted(NOT_TRUSTED_MESSAGE);
  await context.revealInTree(await bringUpTopologyOfFile(context, await resolveTopologyFile(args)));
};

/** Starting a topology never changes it, but must not let an edit of its file go unnoticed. */
async function notifyOfDifferences(
  context: CommandContext,
  id: string,
  { fields, uri }: TopologyFile,
  taskOperation?: OperationContext,
): Promise<void> {
  const difference = await describeFileDifferences(context, id, fields);
  if (!difference) return;
  taskOperation?.reportStep(
    text('{0} To change the topology, open the file and click Apply above its first line.', difference),
  );
  const buttons = [
    commandButton(t('Apply…'), 'redisTopologyLab.applyFile', uri),
    commandButton(t('Show Differences'), 'redisTopologyLab.showFileDifferences', uri),
  ];
  context.notify(difference, { buttons });
}

/** The topology of a file, as its nodes report it now, and the context for its engine. @throws Failure if there is none */
async function queryTopologyOfFile(
  baseContext: CommandContext,
  file: TopologyFile,
): Promise<{ context: CommandContext; topology: TopologySnapshot }> {
  const { context, topology } = await findTopologyOfFile(baseContext, file);
  if (!topology) throw new Failure(text('There is no topology {0} yet', file.spec.name));
  return { context, topology: await queryTopology(context, topology.id) };
}

/** Changes a running topology to match its file. */
export const applyFileCommand: CommandHandler = async (baseContext, args) => {
  assertWorkspaceTrusted(NOT_TRUSTED_MESSAGE);
  const file = await resolveTopologyFile(args);
  const { context, topology } = await queryTopologyOfFile(baseContext, file);
  await confirmAndApplyChange(context, topology.id, applyRequestForFile(file.fields), file.fileUriHash);
};

/** Saves a topology's current state as a file that recreates it. */
export const saveAsFileCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to save as a file');
  const { context, topology: pickedTopology } = await pickTopology(baseContext, args, prompt, 'running');
  const { monitor, workspaceState } = context;
  const topology = await monitor.queryNodesOrThrow(pickedTopology.id);
  const uri = await chooseFileToSave(`${topology.name}${TOPOLOGY_FILE_SUFFIX}`, {
    // File dialogs do not treat an extension with a dot in it as present, and would append it a second time.
    filters: { [t('Topology file')]: ['json'] },
  });
  if (!isTopologyFile(uri.path))
    throw new Failure(text('{0} must end with {1}', displayPathOf(uri), TOPOLOGY_FILE_SUFFIX), {
      next: text('The editor recognizes topology files by this extension.'),
      remedies: ['retry'],
    });
  const exported = await withViewProgress(context.log, (operation) =>
    specWithRunningSettings({ monitor, topology, operation }),
  );
  for (const remark of exported.remarks) context.notify(remark, { severity: 'warning' });
  const spec = withMinimumNodeCounts(exported.spec);
  await workspace.fs.writeFile(uri, new TextEncoder().encode(formatTopologyFile(spec)));
  const { document } = await window.showTextDocument(uri);
  // The user has just seen the file, so creating its topology needs no confirmation.
  await workspaceState.update(consentKey(hashFileUri(document.uri)), consentFingerprint(spec));
};

/** Compares a topology file with what the nodes of its topology report, and offers to apply it. */
export const showFileDifferencesCommand: CommandHandler = async (baseContext, args) => {
  const file = await resolveTopologyFile(args);
  const { context, topology } = await queryTopologyOfFile(baseContext, file);
  const { name, nodes } = topology;
  const differences = await readSpecDifferences(context, topology, applyRequestForFile(file.fields));
  const summary = [
    differences.length === 0
      ? t('No differences were found between {0} and its file.', name)
      : t('{0} differs from its file.', name),
    ...(nodes.every((node) => observedRole(node) !== undefined)
      ? []
      : [t('The settings of nodes that do not respond were not compared.')]),
  ].join(' ');
  if (differences.length === 0) return showInfoNotification(context.log, summary);
  const diffSideUri = (title: string, side: 'from' | 'to'): Uri =>
    Uri.from({
      scheme: SPEC_URI_SCHEME,
      path: `/${title}.txt`,
      query: formatDiffSide(file, differences, side),
      fragment: file.uri.toString(),
    });
  await commands.executeCommand(
    'vscode.diff',
    diffSideUri(t('current'), 'from'),
    diffSideUri(t('file'), 'to'),
    t('{0}: current state ↔ file', name),
  );
  showInfoNotification(
    context.log,
    summary,
    commandButton(t('Apply…'), 'redisTopologyLab.applyFile', file.uri),
  );
};

/** One side of a comparison: the file's fields, and others that differ. Not JSON, because the nodes may disagree. */
function formatDiffSide(
  { fields }: TopologyFile,
  differences: readonly SpecDifference[],
  side: 'from' | 'to',
): string {
  const names = new Set([...Object.keys(fields), ...differences.map(({ field }) => field)]);
  return [...names]
    .filter((name) => !CREATION_ONLY_FIELDS.includes(name) || differences.some(({ field }) => field === name))
    .flatMap((name) => {
      const differingValues = differences
        .filter(({ field }) => field === name)
        .map((one) =>
          side === 'from' && one.from === one.to ? t('partly applied') : one[side] || t('not set'),
        );
      return (differingValues.length > 0 ? differingValues : [fields[name]].flat()).map(
        (value) => `${name}: ${value}\n`,
      );
    })
    .join('');
}
