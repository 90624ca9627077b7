import { env, type MessageItem, type QuickPickItem, window } from 'vscode';
import { predictNextStart } from '../../compose/projects/next-start';
import { assertFindingsShown } from '../../core/model/conditions';
import { Cancelled, Failure } from '../../core/model/failure';
import { isAboutDeliberateSetting } from '../../core/model/rules/owners-choice';
import { describeRepair } from '../../core/model/rules/repair-text';
import {
  type Finding,
  findCurrentFinding,
  type RepairableFinding,
  repairableFindings,
  rootCausesIn,
} from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly } from '../../core/model/sources';
import { joinTexts, type Text, text } from '../../core/model/text';
import { type Diagnosis, diagnoseTopology } from '../../diagnosis/findings/diagnose';
import { verifyAndDiagnose } from '../../diagnosis/findings/verify';
import { prepareRepair } from '../../diagnosis/repair/prepare-repair';
import { planRepairs, previewChosenPlan, type RepairRequest } from '../../diagnosis/repair/preview-repairs';
import { proposeRepair } from '../../diagnosis/repair/propose-repair';
import type { RepairOutcome } from '../../diagnosis/repair/repair';
import { manualStepsAdviceOf } from '../../diagnosis/repair-plans/manual-steps';
import type {
  KeyConflictChoice,
  RepairKeyConflict,
  RepairPlan,
  RepairPlanResult,
} from '../../diagnosis/repair-plans/repair-plan';
import { buildDiagnosisReport } from '../../diagnosis/reports/diagnostics-report';
import { verificationDocument } from '../../diagnosis/reports/verify-report';
import { fixFilesCommand, offerPatch, warnOfNextStartProblems } from '../compose/fix-files';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { confirmAndRunProposal } from '../core/dialogs/confirm';
import { openDashboardButton, showInfoNotification } from '../core/dialogs/inform';
import { awaitAnswer } from '../core/dialogs/open-questions';
import { pickTopology, pickTopologyToRead } from '../core/dialogs/pick';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { quickPick } from '../core/dialogs/quick-pick';
import { localize, t, translate } from '../core/localize';

/**
 * Shows both values of a key that two nodes hold, and asks which to keep. If the user does not choose, both are kept.
 */
export async function askToResolveKeyConflict({
  key,
  slot,
  ownerValue: owner,
  otherValue: other,
}: RepairKeyConflict): Promise<KeyConflictChoice> {
  const buttons: (MessageItem & { readonly verdict: KeyConflictChoice })[] = [owner, other].map(
    ({ node }, i) => ({
      title: t('Keep the Value on {0}', node),
      verdict: i === 0 ? 'owner' : 'other',
    }),
  );
  const detail = [
    t('{0}, which owns slot {1}: {2}', owner.node, slot, owner.summary),
    t('{0}: {1}', other.node, other.summary),
    '',
    t('The value that you do not keep is deleted. If you cancel, both are kept.'),
  ].join('\n');
  const question = t('Key {0} has different values on two nodes. Which one do you want to keep?', key);
  const picked = await window.showWarningMessage(question, { modal: true, detail }, ...buttons);
  return picked?.verdict ?? 'leave';
}

/** Checks that a topology works, and shows each check with its evidence. */
export const verifyTopologyCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to verify');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'running');
  const { monitor, log, showReport } = context;
  const mayWriteKeys = topology.origin === 'created' || (await askToWriteTestKeys(topology));
  const { checks, failoverConditions: conditions } = await withNotificationProgress(
    log,
    t('Verifying {0}', topology.name),
    true,
    (operation) => verifyAndDiagnose(context, topology, mayWriteKeys, operation),
  );
  await showReport(
    t('{0} verified', topology.name),
    verificationDocument(topology.name, checks, monitor.now(), mayWriteKeys, conditions),
  );
};

/** Asks before writing test keys to a topology that was not created by this extension. */
export async function askToWriteTestKeys({ name, shape }: TopologySnapshot): Promise<boolean> {
  const writeLabel = t('Write and Verify');
  const readOnlyLabel = t('Read Only');
  const detail = [
    t('A test key that expires after a minute is written on each master, read on its replicas, and deleted.'),
    ...(shape === 'sentinel' ? [t('Sentinels are asked to save their configuration.')] : []),
    t('With Read Only, nothing is written.'),
  ].join(' ');
  const message = t('{0} was not created by this extension. May the check write to it?', name);
  const answer = await awaitAnswer(
    window.showInformationMessage(message, { modal: true, detail }, writeLabel, readOnlyLabel),
  );
  if (!answer) throw new Cancelled();
  return answer === writeLabel;
}

const diagnoseNow = (context: CommandContext, id: string): Promise<Diagnosis> =>
  withViewProgress(context.log, async () => {
    const source = context.engineSessions.watchedAddressSessionOf(id) ?? context;
    await source.monitor.queryNodes(id);
    return diagnoseTopology(source, id);
  });

/** Copies everything known about a topology and its findings as Markdown, without secrets. */
export const copyDiagnosisCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to copy its diagnostics');
  const pickedTopology = await pickTopologyToRead(baseContext, args, prompt);
  const context = baseContext.contextForEngineOf(pickedTopology.id);
  const diagnosis = await diagnoseNow(context, pickedTopology.id);
  await env.clipboard.writeText(buildDiagnosisReport(context, diagnosis, translate));
  window.setStatusBarMessage(t('Copied the diagnostics of {0}', pickedTopology.name), 3000);
};

/**
 * Repairs a finding: the one whose id is the second argument, one that the user picks, or all. The user sees which
 * commands go to which nodes first. Afterward they learn what remains.
 */
export const repairFindingCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select what to repair');
  const pickedTopology = await pickTopologyToRead(baseContext, args, prompt);
  const context = baseContext.contextForEngineOf(pickedTopology.id);
  const findingId = args[1];
  assertFindingsShown(pickedTopology);
  // The dashboard shows their repairs as commands to copy.
  if (isReadOnly(pickedTopology)) return context.openDashboard(pickedTopology.id);
  const { topology, findings } = await diagnoseNow(context, pickedTopology.id);
  const finding = await chooseFinding(topology, findings, findingId);
  if (!finding) {
    // What is left may be in the files.
    const nextStart = await predictNextStart(context, { topology, findings });
    if (nextStart?.patch) return fixFilesCommand(context, [topology.id]);
    const buttons = findings.length > 0 ? [openDashboardButton(topology.id)] : [];
    return showInfoNotification(
      context.log,
      nothingToRepairMessage(topology, findings, findingId),
      ...buttons,
    );
  }
  const preview =
    finding === 'all'
      ? await planRepairs(context, topology.id, {})
      : await previewChosenPlan(
          context,
          topology,
          finding,
          await choosePlan(await prepareRepair(context, topology.id, finding.remedy.repair)),
        );
  // Only a repair that is asked for by name asks the user to accept a loss, or changes what the owner chose.
  const isRequestedByName =
    typeof findingId === 'string' ||
    repairableFindings(findings).length > 1 ||
    preview.plans[0]?.plan.lossesNeedingConsent ||
    preview.plans.some((one) => isAboutDeliberateSetting(one.finding));
  const request: RepairRequest =
    finding !== 'all' && isRequestedByName ? { findingNameOrId: finding.id } : {};
  const proposal = proposeRepair(context, preview, request, askToResolveKeyConflict);
  const result = await confirmAndRunProposal(
    context,
    proposal,
    t('Repair'),
    t('Repairing {0}', topology.name),
  );
  await showRepairResult(context, result);
};

async function showRepairResult(context: CommandContext, result: RepairOutcome): Promise<void> {
  const dashboardButton = openDashboardButton(result.examinedTopology.id);
  context.notify(repairResultMessage(result), { buttons: result.isResolved ? [] : [dashboardButton] });
  for (const remark of result.remarks) context.notify(remark, { buttons: [dashboardButton] });
  context.nextStartCache.set(
    result.examinedTopology.id,
    result.nextStartPrediction,
    result.remainingProblems,
  );
  if (result.manualEdits.length > 0) showManualEdits(context, result);
  const nextStart = result.nextStartPrediction;
  if (nextStart?.patch) await offerPatch(context, result.examinedTopology.id, nextStart, nextStart.patch);
  else warnOfNextStartProblems(context, result.examinedTopology.id, nextStart);
}

/** Shows the edits for servers whose files we cannot read, and keeps that advice in the activity. */
function showManualEdits(
  { notify, activity }: CommandContext,
  { examinedTopology, manualEdits: edits }: RepairOutcome,
): void {
  for (const edit of edits)
    activity.addEvent(examinedTopology.id, {
      severity: 'warning',
      what: text('For the repair to last, change this yourself: {0}', edit),
      nodes: [],
    });
  const content = edits.map(localize).join('\n');
  const showEditsButton = {
    title: t('Show What to Change'),
    async run() {
      const options = { modal: true, detail: content };
      if (await window.showInformationMessage(t('Change this in your own files'), options, t('Copy')))
        await env.clipboard.writeText(content);
    },
  };
  notify(
    text('To make this repair permanent, also change the command or files that you start the servers with.'),
    { buttons: [showEditsButton] },
  );
}

function repairResultMessage({
  isResolved: resolved,
  summary,
  remainingProblems: remaining,
  problemsWithoutFinding: unchecked,
}: RepairOutcome): Text {
  if (resolved) return text('{0}. The problem is resolved.', summary);
  const remainingProblems = [...rootCausesIn(remaining).map(({ what }) => what), ...unchecked];
  return text('{0}: {1}', summary, joinTexts(remainingProblems, '; ') ?? '');
}

/**
 * The message if no finding can be repaired here. It is not an error that all is well, or that only the user can help.
 */
function nothingToRepairMessage(
  { name }: TopologySnapshot,
  findings: readonly Finding[],
  findingId: unknown,
): string {
  const remainingFinding =
    typeof findingId === 'string' ? findCurrentFinding(findings, findingId) : findings[0];
  if (typeof findingId === 'string' && !remainingFinding) return t('This problem no longer exists.');
  if (remainingFinding?.remedy.kind !== 'advice') return t('There is nothing to repair in {0}.', name);
  return t('{0} needs your action: {1}. {2}', name, remainingFinding.what, remainingFinding.remedy.text);
}

/** The finding to repair; undefined if none can be repaired by the extension. @throws Cancelled */
async function chooseFinding(
  { nodes }: TopologySnapshot,
  findings: readonly Finding[],
  findingId: unknown,
): Promise<RepairableFinding | 'all' | undefined> {
  const repairable = repairableFindings(findings);
  if (typeof findingId === 'string') return findCurrentFinding(repairable, findingId);
  if (repairable.length < 2) return repairable[0];
  const items = repairable.map((finding) => ({
    label: localize(finding.what),
    detail: localize(describeRepair(finding.remedy.repair, nodes)),
    finding,
  }));
  const allItem = { label: t('Repair All'), finding: 'all' as const };
  const picked = await quickPick<QuickPickItem & { finding: RepairableFinding | 'all' }>(
    [allItem, ...items],
    {
      placeHolder: t('Select what to repair'),
    },
  );
  return picked.finding;
}

/** Shows a refusal with the commands that the user can run instead. @throws Cancelled, always */
async function offerToCopyManualCommands(
  why: Text,
  advice: Text | undefined,
  commands: string,
): Promise<never> {
  const options = { modal: true, detail: `${advice ? localize(advice) : ''}\n\n${commands}` };
  if (await window.showWarningMessage(t('This cannot be repaired now: {0}', why), options, t('Copy')))
    await env.clipboard.writeText(commands);
  throw new Cancelled();
}

/** @throws Failure if nothing can safely be done now; Cancelled */
async function choosePlan(planResult: RepairPlanResult): Promise<RepairPlan> {
  if (planResult.kind === 'repair') return planResult;
  if (planResult.kind === 'cannot') {
    const { why, commands = [] } = planResult;
    if (commands.length > 0)
      return offerToCopyManualCommands(why, manualStepsAdviceOf(planResult, commands), commands.join('\n'));
    throw new Failure(text('This cannot be repaired now: {0}', planResult.why), {
      next: planResult.next,
      remedies: ['retry'],
    });
  }
  const items = planResult.strategies.map(({ label, plan }) => ({ label: localize(label), plan }));
  const picked = await quickPick(items, { placeHolder: localize(planResult.question) });
  return picked.plan;
}
