import { Range, type TextDocument, WorkspaceEdit, window, workspace } from 'vscode';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { only } from '../../core/model/util/collections';
import { freeName } from '../../core/model/validate-spec';
import { programsDocument } from '../../drills/drill/drill-reports';
import { hasTrouble } from '../../drills/programs/program-impact';
import { programsOutcome } from '../../drills/programs/programs-outcome';
import { type ApplyProposal, proposeApply } from '../../topologies/apply/apply';
import {
  CannotChangeInPlace,
  type Difference,
  describeDifference,
  isPort,
} from '../../topologies/apply/apply-plan';
import { updatedFile } from '../../topologies/apply/edit-file';
import { changeRequest, fromOtherFile } from '../../topologies/apply/requested-changes';
import { type ApplyRequest, specOfClone } from '../../topologies/apply/wanted-spec';
import { proposeClone } from '../../topologies/backup/propose-clone';
import { specToRepeat } from '../../topologies/export/current-spec';
import { queryTopology } from '../../topologies/find-topologies';
import { fileMark } from '../../topologies/topology-file/file-mark';
import { readTopologyFile } from '../../topologies/topology-file/topology-file';
import { FILE_GLOB, isTopologyFile } from '../../topologies/topology-file/topology-file-name';
import type { Command, CommandContext } from '../core/command-context';
import { confirm, confirmAndRun, runWithProgress } from '../core/dialogs/confirm';
import { offerDashboard, offerPassword } from '../core/dialogs/inform';
import { isToldInActivity } from '../core/dialogs/notices';
import { pickTopology } from '../core/dialogs/pick';
import { localize, t } from '../core/localize';
import { askForChanges } from './wizard/changes';
import { type Draft, surroundingsOf } from './wizard/draft';
import { imageStep, nameStep } from './wizard/name-image';
import { askInTurn, type Step } from './wizard/prompt';

const WHICH = text('Select a topology to change');

/** Changes the size or settings of a running topology. A second argument may name the field to begin with. */
export const changeSettings: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, WHICH, 'replicable');
  const current = specToRepeat(await queryTopology(context, topology.id));
  const fields = await askForChanges(await surroundingsOf(context.monitor), current, args[1]);
  await reviewAndApply(context, topology.id, changeRequest(fields));
};

/** Moves a running topology to another image, one node at a time. */
export const changeVersion: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, WHICH, 'replicable');
  const running = [...new Set(topology.nodes.map(({ container }) => container?.image))].join(', ');
  const title = t('Change the version of {0} (now {1})', topology.name, running);
  const step = imageStep(await surroundingsOf(context.monitor));
  const { image } = await ask(title, step, specToRepeat(topology));
  await reviewAndApply(context, topology.id, changeRequest({ image }));
};

/**
 * Shows the plan for a change, and carries it out if the user agrees. Offers a copy for what cannot change in place.
 * @param mark identifies the topology file that asks for it
 * @throws Failure, Cancelled
 */
export async function reviewAndApply(
  context: CommandContext,
  id: string,
  request: ApplyRequest,
  mark?: string,
): Promise<void> {
  const { monitor } = context;
  const topology = await queryTopology(context, id);
  const { name, shape } = topology;
  let proposal: ApplyProposal;
  try {
    proposal = await runWithProgress(context, t('Planning the changes to {0}', name), (operation) =>
      proposeApply(context, topology, request, operation),
    );
  } catch (error) {
    if (error instanceof CannotChangeInPlace)
      return offerCopy(context, topology, request, error.differences, mark);
    throw error;
  }
  if (!proposal.changes && proposal.differences.some(isPort))
    return offerCopy(context, topology, request, proposal.differences, mark);
  const file = mark === undefined && proposal.changes ? await fileOf(topology) : undefined;
  const ofFile = file ? [] : fileRemarks(topology, mark);
  if (proposal.changes)
    await confirm(
      { ...proposal, remarks: [...ofFile, ...proposal.remarks], brief: [...ofFile, ...proposal.brief] },
      t('Apply'),
    );
  const at = monitor.now();
  const applied = await runWithProgress(context, t('Changing {0}', name), proposal.run);
  const { summary, programs, backup } = applied;
  const kept = backup === undefined ? [] : [text('The previous data is kept as "{0}".', backup)];
  const remarks = [...applied.remarks, ...kept];
  const fields = [
    ...new Set([...Object.keys(request.fields), ...applied.differences.map(({ field }) => field)]),
  ];
  const offers = file
    ? [{ title: t('Update File'), run: () => updateFile(file, proposal.wanted, fields) }]
    : [];
  if (file)
    remarks.push(text('The file {0} does not contain this change yet.', workspace.asRelativePath(file.uri)));
  const isPlain = remarks.length === 0 && !hasTrouble(programs);
  if (isPlain && isToldInActivity(context, id, summary)) return;
  const cause = text('Changing {0}', name);
  const showReport = {
    title: t('Show Report'),
    run: () => context.showReport(localize(cause), programsDocument(name, { at, cause, shape, programs })),
  };
  // Without a button, VS Code would show only the first line.
  const dashboard = offerDashboard(id);
  if (programs.length > 0) remarks.push(programsOutcome(programs));
  context.notify(summary, { offers: [...offers, programs.length > 0 ? showReport : dashboard] });
  for (const remark of remarks) context.notify(remark);
}

function fileRemarks(topology: TopologySnapshot, mark: string | undefined): Text[] {
  if (mark === undefined) return topology.file ? [text('The topology file will not be updated.')] : [];
  const doubt = fromOtherFile(topology, mark);
  return doubt ? [doubt] : [];
}

async function offerCopy(
  context: CommandContext,
  source: TopologySnapshot,
  request: ApplyRequest,
  differences: readonly Difference[],
  mark: string | undefined,
): Promise<void> {
  const wanted = specOfClone(specToRepeat(source), request);
  const offer = {
    title: text('{0} cannot be changed in place', source.name),
    remarks: [
      text('These changes need a new topology, which can start with a copy of the data.'),
      ...differences.map(describeDifference),
    ],
    lines: [],
  };
  await confirm(offer, t('Create a Copy…'));
  const surroundings = await surroundingsOf(context.monitor);
  const suggested = { ...wanted, name: freeName(source.name, await surroundings.takenNames()) };
  const { name } = await ask(t('Create a copy of {0}', source.name), nameStep(surroundings), suggested);
  const proposal = await proposeClone(context, source, { wanted, name, mark });
  const doing = t('Creating {0}', name);
  const { id, summary, remarks } = await confirmAndRun(context, proposal, t('Create'), doing);
  await context.reveal(id);
  const offers = [offerDashboard(id), ...(wanted.auth === 'none' ? [] : [offerPassword(id)])];
  for (const what of [summary, ...remarks]) context.notify(what, { offers });
}

/** Asks one of the wizard's questions. @throws Cancelled */
async function ask(title: string, step: Step<Draft>, spec: Spec): Promise<Spec> {
  const draft = await askInTurn({ title, within: true }, [step], { spec, password: undefined });
  if (!draft) throw new Cancelled();
  return draft.spec;
}

/** The file that a topology was created from, or else the only one that has its name; undefined if none is at hand. */
async function fileOf({ name, file }: TopologySnapshot): Promise<TextDocument | undefined> {
  const open = workspace.textDocuments.map(({ uri }) => uri).filter(({ path }) => isTopologyFile(path));
  const found = await workspace.findFiles(FILE_GLOB, '**/node_modules/**', 100);
  if (file !== undefined) {
    const uri = [...open, ...found].find((one) => fileMark(one) === file);
    return uri && workspace.openTextDocument(uri);
  }
  // A file that cannot be opened describes no topology.
  const documents = await Promise.allSettled(found.map(async (uri) => workspace.openTextDocument(uri)));
  return only(
    documents.flatMap((one) => (one.status === 'fulfilled' && nameIn(one.value) === name ? one.value : [])),
  );
}

function nameIn(document: TextDocument): string | undefined {
  try {
    return readTopologyFile(document.getText(), document.uri.path).name;
  } catch (error) {
    if (error instanceof Failure) return undefined;
    throw error;
  }
}

/** Writes changed fields to a topology file, and shows it. A file with unsaved edits is left for the user to save. */
async function updateFile(document: TextDocument, spec: Spec, fields: readonly string[]): Promise<void> {
  const place = workspace.asRelativePath(document.uri);
  try {
    const { document: current } = await window.showTextDocument(document.uri);
    const content = current.getText();
    const wasSaved = !current.isDirty;
    const edit = new WorkspaceEdit();
    edit.replace(
      current.uri,
      new Range(current.positionAt(0), current.positionAt(content.length)),
      updatedFile(content, current.uri.path, spec, fields),
    );
    const isDone =
      (await workspace.applyEdit(edit)) && (!wasSaved || !current.isDirty || (await current.save()));
    if (!isDone) throw new Error('the editor could not change or save it');
  } catch (error) {
    void window.showErrorMessage(t('{0} was not updated: {1}', place, errorMessage(error)));
  }
}
