import { win32 } from 'node:path';
import { commands, type TextDocument, Uri, window, workspace } from 'vscode';
import { causedBy, Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { withAllowedSizes } from '../../core/model/validate-spec';
import { findForFile } from '../../core/monitor/known-topologies';
import { readDifferences } from '../../topologies/apply/apply';
import type { Difference } from '../../topologies/apply/apply-plan';
import { CREATION_FIELDS, differsFromFile, fileRequest } from '../../topologies/apply/requested-changes';
import { type Seed, seedOf, withImageForSeed } from '../../topologies/backup/seed';
import { waitReady } from '../../topologies/create/bring-up';
import { proposeCreation, proposeRemoval } from '../../topologies/create/propose-creation';
import { proposeUp } from '../../topologies/create/propose-up';
import { waitForPorts } from '../../topologies/create/published-ports';
import { specForFile } from '../../topologies/export/export';
import { queryTopology } from '../../topologies/find-topologies';
import { proposeActionOn } from '../../topologies/start-stop/propose-node-action';
import { fileMark } from '../../topologies/topology-file/file-mark';
import {
  type ParsedFile,
  parseTopologyFile,
  topologyFile,
} from '../../topologies/topology-file/topology-file';
import {
  FILE_ENDING,
  FILE_GLOB,
  isTopologyFile,
  SPEC_SCHEME,
} from '../../topologies/topology-file/topology-file-name';
import type { Command, CommandContext } from '../core/command-context';
import { chooseFileToSave, placeOf } from '../core/dialogs/chosen-files';
import { askingAboutLoss, assertTrusted, confirm, runWithProgress } from '../core/dialogs/confirm';
import { inform, newPasswordNote, offerCommand, offerPassword } from '../core/dialogs/inform';
import { pickTopology } from '../core/dialogs/pick';
import { withViewProgress } from '../core/dialogs/progress';
import { pickUnlessSingle } from '../core/dialogs/quick-pick';
import { localize, t } from '../core/localize';
import { reviewAndApply } from './apply';

/** A topology file: its spec, and the mark that its topologies carry in their labels. */
interface TopologyFile extends ParsedFile {
  readonly uri: Uri;
  readonly mark: string;
  readonly seed: Seed | undefined;
}

/**
 * The topology file that a command was invoked on, or the one in the active editor, or one of the workspace's that the
 * user picks.
 * @throws Failure if there is none, or its spec is invalid; Cancelled
 */
async function fileAt(args: readonly unknown[]): Promise<TopologyFile> {
  return readFile(given(args[0]) ?? inFront() ?? (await pick()));
}

/** @throws Failure if the file cannot be read, or its spec is invalid */
async function readFile(uri: Uri): Promise<TopologyFile> {
  const document = await openFile(uri);
  const parsed = parseTopologyFile(document.getText(), uri.path);
  return { ...parsed, uri, mark: fileMark(document.uri), seed: seedOf(parsed.fields, uri.fsPath) };
}

/** @throws Failure */
export async function openFile(uri: Uri): Promise<TextDocument> {
  try {
    return await workspace.openTextDocument(uri);
  } catch (error) {
    throw new Failure(text('{0} could not be read', placeOf(uri)), causedBy(error));
  }
}

function given(arg: unknown): Uri | undefined {
  if (arg instanceof Uri) return arg.scheme === SPEC_SCHEME ? Uri.parse(arg.fragment) : arg;
  return typeof arg === 'string' && arg.includes('://') ? Uri.parse(arg) : undefined;
}

function inFront(): Uri | undefined {
  const uri = given(window.activeTextEditor?.document.uri);
  return uri && isTopologyFile(uri.path) ? uri : undefined;
}

async function pick(): Promise<Uri> {
  const files = await workspace.findFiles(FILE_GLOB, '**/node_modules/**', 100);
  if (files.length === 0)
    throw new Failure(text('There is no topology file in this workspace'), {
      next: text('Save a topology as a file, or create a file whose name ends with {0}.', FILE_ENDING),
    });
  const items = files.map((uri) => ({ label: workspace.asRelativePath(uri), uri }));
  const picked = await pickUnlessSingle(items, { placeHolder: t('Which topology file?') });
  return picked.uri;
}

const NOT_TRUSTED = text('Topology files are not used in Restricted Mode');

/** What decides which programs run, how, and which of the user's files they get. */
const whatRuns = ({ image, extraConfig }: Spec, seed?: Seed): string =>
  JSON.stringify([image, extraConfig, ...(seed?.paths ?? [])]);

const agreementKey = (mark: string): string => `topologyFile.${mark}`;

/** @throws Failure, Cancelled */
async function confirmCreation(context: CommandContext, file: TopologyFile): Promise<void> {
  const { spec, seed, uri } = file;
  if (seed && uri.scheme !== 'file')
    throw new Failure(text('{0} is not on the machine that runs this extension', uri.path), {
      next: text('Remove “seed” from the topology file, or copy the file and its seed data to that machine.'),
    });
  await confirmWhatRuns(context, file, text('Create {0} from its topology file?', spec.name));
}

/**
 * Shows what a file requests before anything is created from it: the first time, and again if its image, seed or
 * configuration lines differ from those the user agreed to.
 * @throws Cancelled
 */
export async function confirmWhatRuns(
  context: CommandContext,
  { spec, mark, seed }: Pick<TopologyFile, 'spec' | 'mark' | 'seed'>,
  title: Text,
): Promise<void> {
  const { workspaceState } = context;
  if (workspaceState.get(agreementKey(mark)) === whatRuns(spec, seed)) return;
  const proposal = await proposeCreation(context, spec, undefined, seed);
  // These decide what runs, and a stranger may have written them.
  const risky = [(await withImageForSeed(spec, seed)).image, ...spec.extraConfig].map((line) =>
    text('{0}', line),
  );
  await confirm({ ...proposal, title, brief: [...proposal.remarks, ...risky] }, t('Create'));
  await workspaceState.update(agreementKey(mark), whatRuns(spec, seed));
}

/** The topology of a file, if it exists, and the context for its engine. */
async function locate(from: CommandContext, { spec, mark }: TopologyFile) {
  const { topology, on } = await findForFile(from.sessions, spec.name, mark);
  return { context: from.at(from.sessions.all.find(({ monitor }) => monitor === on)?.id), topology };
}

/**
 * Creates a file's topology once the user has agreed, finishes its creation, or starts it.
 * @param task shows the progress instead of a notification
 * @returns the topology's id
 * @throws Failure, Cancelled
 */
async function bringUp(from: CommandContext, file: TopologyFile, task?: OperationContext): Promise<string> {
  const { spec } = file;
  const { context, topology } = await locate(from, file);
  if (!topology) await confirmCreation(context, file);
  const proposal = await proposeUp(context, file, context.notify);
  const run = async (operation: OperationContext): Promise<string> => {
    const brought = await proposal.run(operation);
    await waitForPorts(context.monitor, brought, operation);
    return brought;
  };
  const id = await (task ? run(task) : runWithProgress(context, t('Bringing up {0}', spec.name), run));
  const ready = text('{0} is ready.', spec.name);
  if (topology || spec.auth === 'none') window.setStatusBarMessage(localize(ready), 5000);
  else for (const what of [ready, newPasswordNote()]) context.notify(what, { offers: [offerPassword(id)] });
  if (topology) await tellDifferences(context, id, file, task);
  return id;
}

export interface TaskDefinition {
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
export async function performTask(
  from: CommandContext,
  { action, file: path, keepData = false }: TaskDefinition,
  folder: Uri | undefined,
  operation: OperationContext,
): Promise<void> {
  assertTrusted(NOT_TRUSTED);
  const file = await readFile(fileOfTask(path, folder));
  if (action === 'up') {
    await bringUp(from, file, operation);
    return;
  }
  const { context, topology } = await locate(from, file);
  if (action === 'down') {
    if (topology) await takeDown(context, topology, file.mark, keepData, operation);
  } else {
    if (!topology) throw new Failure(text('There is no topology {0} yet', file.spec.name));
    await waitReady(context, topology, operation);
    await tellDifferences(context, topology.id, file, operation);
  }
}

/**
 * The URI of a task's file. An absolute path, such as one that starts with `${workspaceFolder}`, refers to the
 * workspace's file system, which may be on another machine.
 */
export function fileOfTask(path: string, folder: Uri | undefined): Uri {
  // Recognizes absolute paths of every platform, because the workspace may be on a different one than the extension.
  if (folder && !win32.isAbsolute(path)) return Uri.joinPath(folder, path);
  const file = Uri.file(path);
  return folder && folder.scheme !== 'file' ? folder.with({ path: file.path }) : file;
}

/**
 * Stops or removes a file's topology. If it was created from this file, confirmation is only needed before data is lost
 * that was to be kept; any other may just have the same name.
 */
async function takeDown(
  context: CommandContext,
  topology: TopologySnapshot,
  mark: string,
  keepData: boolean,
  operation: OperationContext,
): Promise<void> {
  const { name, nodes, file } = topology;
  const chosen = nodes.map((node) => ({ node, topology }));
  const proposal = keepData
    ? await proposeActionOn(context, 'stop', chosen)
    : proposeRemoval(context, topology);
  if (file !== mark) {
    const title = keepData
      ? text('There is no record that {0} was created from this file. Stop it anyway?', name)
      : text('There is no record that {0} was created from this file. Remove it anyway?', name);
    await confirm({ ...proposal, title }, keepData ? t('Stop') : t('Remove'));
  } else if (keepData && proposal.remarks.length > 0) await confirm(proposal, t('Continue'));
  await askingAboutLoss<unknown>((acceptLoss) => proposal.run({ ...operation, acceptLoss }));
}

/** Creates the topology of a file, or starts it if it exists, and waits until it is ready. */
export const upFromFile: Command = async (context, args) => {
  assertTrusted(NOT_TRUSTED);
  await context.reveal(await bringUp(context, await fileAt(args)));
};

/** Starting a topology never changes it, but must not let an edit of its file go unnoticed. */
async function tellDifferences(
  context: CommandContext,
  id: string,
  { fields, uri }: TopologyFile,
  task?: OperationContext,
): Promise<void> {
  const difference = await differsFromFile(context, id, fields);
  if (!difference) return;
  task?.step(
    text('{0} To change the topology, open the file and click Apply above its first line.', difference),
  );
  const offers = [
    offerCommand(t('Apply…'), 'redisTopologyLab.applyFile', uri),
    offerCommand(t('Show Differences'), 'redisTopologyLab.showFileDifferences', uri),
  ];
  context.notify(difference, { offers });
}

/** The topology of a file, as its nodes report it now, and the context for its engine. @throws Failure if there is none */
async function topologyOf(
  from: CommandContext,
  file: TopologyFile,
): Promise<{ context: CommandContext; topology: TopologySnapshot }> {
  const { context, topology } = await locate(from, file);
  if (!topology) throw new Failure(text('There is no topology {0} yet', file.spec.name));
  return { context, topology: await queryTopology(context, topology.id) };
}

/** Changes a running topology to match its file. */
export const applyFile: Command = async (from, args) => {
  assertTrusted(NOT_TRUSTED);
  const file = await fileAt(args);
  const { context, topology } = await topologyOf(from, file);
  await reviewAndApply(context, topology.id, fileRequest(file.fields), file.mark);
};

/** Saves a topology's current state as a file that recreates it. */
export const saveAsFile: Command = async (from, args) => {
  const which = text('Select a topology to save as a file');
  const { context, topology: chosen } = await pickTopology(from, args, which, 'verifiable');
  const { monitor, workspaceState } = context;
  const topology = await monitor.query(chosen.id);
  const uri = await chooseFileToSave(`${topology.name}${FILE_ENDING}`, {
    // File dialogs do not treat an extension with a dot in it as present, and would append it a second time.
    filters: { [t('Topology file')]: ['json'] },
  });
  if (!isTopologyFile(uri.path))
    throw new Failure(text('{0} must end with {1}', placeOf(uri), FILE_ENDING), {
      next: text('The editor recognizes topology files by this extension.'),
      remedies: ['retry'],
    });
  const exported = await withViewProgress(context.log, (operation) =>
    specForFile(monitor, topology, operation),
  );
  for (const remark of exported.remarks) context.notify(remark, { severity: 'warning' });
  const spec = withAllowedSizes(exported.spec);
  await workspace.fs.writeFile(uri, new TextEncoder().encode(topologyFile(spec)));
  const { document } = await window.showTextDocument(uri);
  // The user has just seen the file, so creating its topology needs no confirmation.
  await workspaceState.update(agreementKey(fileMark(document.uri)), whatRuns(spec));
};

/** Compares a topology file with what the nodes of its topology report, and offers to apply it. */
export const showFileDifferences: Command = async (from, args) => {
  const file = await fileAt(args);
  const { context, topology } = await topologyOf(from, file);
  const { name, nodes } = topology;
  const differences = await readDifferences(context, topology, fileRequest(file.fields));
  const verdict = [
    differences.length === 0
      ? t('No differences were found between {0} and its file.', name)
      : t('{0} differs from its file.', name),
    ...(nodes.every((node) => observedRole(node) !== undefined)
      ? []
      : [t('The settings of nodes that do not respond were not compared.')]),
  ].join(' ');
  if (differences.length === 0) return inform(context.log, verdict);
  const document = (title: string, side: 'from' | 'to'): Uri =>
    Uri.from({
      scheme: SPEC_SCHEME,
      path: `/${title}.txt`,
      query: comparedFields(file, differences, side),
      fragment: file.uri.toString(),
    });
  await commands.executeCommand(
    'vscode.diff',
    document(t('current'), 'from'),
    document(t('file'), 'to'),
    t('{0}: current state ↔ file', name),
  );
  inform(context.log, verdict, offerCommand(t('Apply…'), 'redisTopologyLab.applyFile', file.uri));
};

/** One side of a comparison: the file's fields, and others that differ. Not JSON, because the nodes may disagree. */
function comparedFields(
  { fields }: TopologyFile,
  differences: readonly Difference[],
  side: 'from' | 'to',
): string {
  const names = new Set([...Object.keys(fields), ...differences.map(({ field }) => field)]);
  return [...names]
    .filter((name) => !CREATION_FIELDS.includes(name) || differences.some(({ field }) => field === name))
    .flatMap((name) => {
      const differing = differences
        .filter(({ field }) => field === name)
        .map((one) =>
          side === 'from' && one.from === one.to ? t('partly applied') : one[side] || t('not set'),
        );
      return (differing.length > 0 ? differing : [fields[name]].flat()).map((value) => `${name}: ${value}\n`);
    })
    .join('');
}
