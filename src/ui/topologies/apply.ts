import { Range, type TextDocument, WorkspaceEdit, window, workspace } from 'vscode';
import { Cancelled, errorMessage, Failure, withAdvice } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { onlyItem } from '../../core/model/util/collections';
import { findFreeTopologyName } from '../../core/model/validate-spec';
import { programImpactDocument } from '../../drills/drill/drill-reports';
import { summarizePrograms } from '../../drills/programs/programs-outcome';
import { type ApplyProposal, proposeApply } from '../../topologies/apply/apply';
import {
  CannotChangeInPlaceFailure,
  describeDifference,
  isPortDifference,
  type SpecDifference,
} from '../../topologies/apply/apply-plan';
import { updateTopologyFileText } from '../../topologies/apply/edit-file';
import { applyRequestForFields, createdFromOtherFileWarning } from '../../topologies/apply/requested-changes';
import { type ApplyRequest, specOfClone } from '../../topologies/apply/wanted-spec';
import { proposeClone } from '../../topologies/clone/propose-clone';
import { currentSpecOf } from '../../topologies/export/current-spec';
import { queryTopology } from '../../topologies/find-topologies';
import { hashFileUri } from '../../topologies/topology-file/file-uri-hash';
import { parseSpecFromFile } from '../../topologies/topology-file/topology-file';
import { isTopologyFile, TOPOLOGY_FILE_GLOB } from '../../topologies/topology-file/topology-file-name';
import type { CommandContext, CommandHandler } from '../core/command-context';
import {
  confirmAndRunProposal,
  confirmInDialog,
  runWithProgressAndLossPrompt,
} from '../core/dialogs/confirm';
import { copyPasswordButton, openDashboardButton } from '../core/dialogs/inform';
import { pickTopology } from '../core/dialogs/pick';
import { type PromptStep, runPromptSteps } from '../core/dialogs/prompt';
import { localize, t } from '../core/localize';
import { ResumableFailure } from '../core/run-command';
import { askForSettingChanges, type SettingChanges } from './wizard/changes';
import { createWizardContext, type WizardDraft } from './wizard/draft';
import { imageStep, topologyNameStep } from './wizard/name-image';

const TOPOLOGY_PROMPT = text('Select a topology to change');

/** Changes the size or settings of a running topology. A second argument may name the field to begin with. */
export const changeSettingsCommand: CommandHandler = async (baseContext, args) => {
  const { context, topology } = await pickTopology(baseContext, args, TOPOLOGY_PROMPT, 'changeable');
  await askAndChangeSettings(context, topology.id, args[1]);
};

/** After a failure, Try Again returns to the list of settings, with all that was entered. */
async function askAndChangeSettings(
  context: CommandContext,
  id: string,
  firstField: unknown,
  earlierChanges?: SettingChanges,
): Promise<void> {
  const currentSpec = currentSpecOf(await queryTopology(context, id));
  const wizardContext = await createWizardContext(context.monitor);
  const changes = await askForSettingChanges(wizardContext, currentSpec, firstField, earlierChanges);
  try {
    await confirmAndApplyChange(context, id, applyRequestForFields(changes.fields));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const remedies = [...new Set(['retry', ...error.remedies] as const)];
    throw new ResumableFailure(withAdvice(error, error.next, remedies), {
      retry: (retryContext) =>
        askAndChangeSettings(retryContext.contextForEngineOf(id), id, undefined, changes),
    });
  }
}

/** Moves a running topology to another image, one node at a time. */
export const changeVersionCommand: CommandHandler = async (baseContext, args) => {
  const { context, topology } = await pickTopology(baseContext, args, TOPOLOGY_PROMPT, 'changeable');
  const currentImages = [...new Set(topology.nodes.map(({ container }) => container?.image))].join(', ');
  const title = t('Change the version of {0} (now {1})', topology.name, currentImages);
  const step = imageStep(await createWizardContext(context.monitor));
  const { image } = await askOneStep(title, step, currentSpecOf(topology));
  await confirmAndApplyChange(context, topology.id, applyRequestForFields({ image }));
};

/**
 * Shows the plan for a change, and carries it out if the user agrees. Offers a copy for what cannot change in place.
 * @param fileUriHash identifies the topology file that requests the change
 * @throws Failure, Cancelled
 */
export async function confirmAndApplyChange(
  context: CommandContext,
  id: string,
  request: ApplyRequest,
  fileUriHash?: string,
): Promise<void> {
  const { monitor } = context;
  const topology = await queryTopology(context, id);
  const { name, shape } = topology;
  let proposal: ApplyProposal;
  try {
    proposal = await runWithProgressAndLossPrompt(
      context,
      t('Planning the changes to {0}', name),
      (operation) => proposeApply(context, topology, request, operation),
    );
  } catch (error) {
    if (error instanceof CannotChangeInPlaceFailure)
      return offerToCreateCopy(context, topology, request, error.differences, fileUriHash);
    throw error;
  }
  if (!proposal.hasChanges && proposal.differences.some(isPortDifference))
    return offerToCreateCopy(context, topology, request, proposal.differences, fileUriHash);
  const file =
    fileUriHash === undefined && proposal.hasChanges ? await findTopologyFile(topology) : undefined;
  const remarksOnFile = file ? [] : fileRemarks(topology, fileUriHash);
  if (proposal.hasChanges)
    await confirmInDialog(
      {
        ...proposal,
        remarks: [...remarksOnFile, ...proposal.remarks],
        disruptionSummary: [...remarksOnFile, ...proposal.disruptionSummary],
      },
      t('Apply'),
    );
  const startedAt = monitor.now();
  const applyResult = await runWithProgressAndLossPrompt(context, t('Changing {0}', name), proposal.run);
  const { summary, programImpacts: programs, backupName: backup } = applyResult;
  const backupRemarks = backup === undefined ? [] : [text('The previous data is kept as "{0}".', backup)];
  const remarks = [...applyResult.remarks, ...backupRemarks];
  const changedFields = [
    ...new Set([...Object.keys(request.fields), ...applyResult.differences.map(({ field }) => field)]),
  ];
  const buttons = file
    ? [{ title: t('Update File'), run: () => updateTopologyFile(file, proposal.wantedSpec, changedFields) }]
    : [];
  if (file)
    remarks.push(text('The file {0} does not contain this change yet.', workspace.asRelativePath(file.uri)));
  const cause = text('Changing {0}', name);
  const showReportButton = {
    title: t('Show Report'),
    run: () =>
      context.showReport(
        localize(cause),
        programImpactDocument(name, { at: startedAt, cause, shape, programs }),
      ),
  };
  // Without a button, VS Code would show only the first line.
  const dashboardButton = openDashboardButton(id);
  if (programs.length > 0) remarks.push(summarizePrograms(programs));
  context.notify(summary, {
    buttons: [...buttons, programs.length > 0 ? showReportButton : dashboardButton],
  });
  for (const remark of remarks) context.notify(remark);
}

function fileRemarks(topology: TopologySnapshot, fileUriHash: string | undefined): Text[] {
  if (fileUriHash === undefined)
    return topology.topologyFileId ? [text('The topology file will not be updated.')] : [];
  const warning = createdFromOtherFileWarning(topology, fileUriHash);
  return warning ? [warning] : [];
}

async function offerToCreateCopy(
  context: CommandContext,
  source: TopologySnapshot,
  request: ApplyRequest,
  differences: readonly SpecDifference[],
  fileUriHash: string | undefined,
): Promise<void> {
  const targetSpec = specOfClone(currentSpecOf(source), request);
  const question = {
    title: text('{0} cannot be changed in place', source.name),
    remarks: [
      text('These changes need a new topology, which can start with a copy of the data.'),
      ...differences.map(describeDifference),
    ],
    stepLines: [],
  };
  await confirmInDialog(question, t('Create a Copy…'));
  const wizardContext = await createWizardContext(context.monitor);
  const suggestedSpec = {
    ...targetSpec,
    name: findFreeTopologyName(source.name, await wizardContext.listTakenNames()),
  };
  const { name } = await askOneStep(
    t('Create a copy of {0}', source.name),
    topologyNameStep(wizardContext),
    suggestedSpec,
  );
  const proposal = await proposeClone(context, source, {
    wantedSpec: targetSpec,
    name,
    topologyFileId: fileUriHash,
  });
  const progressTitle = t('Creating {0}', name);
  const { id, summary, remarks } = await confirmAndRunProposal(context, proposal, t('Create'), progressTitle);
  await context.revealInTree(id);
  const buttons = [openDashboardButton(id), ...(targetSpec.auth === 'none' ? [] : [copyPasswordButton(id)])];
  for (const message of [summary, ...remarks]) context.notify(message, { buttons });
}

/** Asks one of the wizard's questions. @throws Cancelled */
async function askOneStep(title: string, step: PromptStep<WizardDraft>, spec: Spec): Promise<Spec> {
  const draft = await runPromptSteps({ title, isNested: true }, [step], { spec, password: undefined });
  if (!draft) throw new Cancelled();
  return draft.spec;
}

/** The file that a topology was created from, or else the only one that has its name; undefined if none is at hand. */
async function findTopologyFile({
  name,
  topologyFileId: file,
}: TopologySnapshot): Promise<TextDocument | undefined> {
  const openFiles = workspace.textDocuments.map(({ uri }) => uri).filter(({ path }) => isTopologyFile(path));
  const workspaceFiles = await workspace.findFiles(TOPOLOGY_FILE_GLOB, '**/node_modules/**', 100);
  if (file !== undefined) {
    const uri = [...openFiles, ...workspaceFiles].find((one) => hashFileUri(one) === file);
    return uri && workspace.openTextDocument(uri);
  }
  // A file that cannot be opened describes no topology.
  const documents = await Promise.allSettled(
    workspaceFiles.map(async (uri) => workspace.openTextDocument(uri)),
  );
  return onlyItem(
    documents.flatMap((one) =>
      one.status === 'fulfilled' && topologyNameIn(one.value) === name ? one.value : [],
    ),
  );
}

function topologyNameIn(document: TextDocument): string | undefined {
  try {
    return parseSpecFromFile(document.getText(), document.uri.path).name;
  } catch (error) {
    if (error instanceof Failure) return undefined;
    throw error;
  }
}

/** Writes changed fields to a topology file, and shows it. A file with unsaved edits is left for the user to save. */
async function updateTopologyFile(
  document: TextDocument,
  spec: Spec,
  fields: readonly string[],
): Promise<void> {
  const relativePath = workspace.asRelativePath(document.uri);
  try {
    const { document: shownDocument } = await window.showTextDocument(document.uri);
    const content = shownDocument.getText();
    const wasSaved = !shownDocument.isDirty;
    const edit = new WorkspaceEdit();
    edit.replace(
      shownDocument.uri,
      new Range(shownDocument.positionAt(0), shownDocument.positionAt(content.length)),
      updateTopologyFileText(content, shownDocument.uri.path, spec, fields),
    );
    const wasUpdated =
      (await workspace.applyEdit(edit)) &&
      (!wasSaved || !shownDocument.isDirty || (await shownDocument.save()));
    if (!wasUpdated) throw new Error('the editor could not change or save it');
  } catch (error) {
    void window.showErrorMessage(t('{0} was not updated: {1}', relativePath, errorMessage(error)));
  }
}
