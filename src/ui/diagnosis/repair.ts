import { env, type MessageItem, type QuickPickItem, window } from 'vscode';
import { nextStartOf } from '../../compose/projects/next-start';
import { assertFindingsShown } from '../../core/model/conditions';
import { Cancelled, Failure } from '../../core/model/failure';
import { isOwnersChoice } from '../../core/model/rules/owners-choice';
import { repairText } from '../../core/model/rules/repair-text';
import {
  causesIn,
  currentFinding,
  type Finding,
  type RepairableFinding,
  repairableFindings,
} from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly } from '../../core/model/sources';
import { joinTexts, type Text, text } from '../../core/model/text';
import { type Diagnosis, diagnoseTopology } from '../../diagnosis/findings/diagnose';
import { verifyAndDiagnose } from '../../diagnosis/findings/verify';
import { adviceOf } from '../../diagnosis/repair/plans/by-hand';
import type { Conflict, ConflictChoice, Planned, RepairPlan } from '../../diagnosis/repair/plans/repair-plan';
import { prepareRepair } from '../../diagnosis/repair/prepare-repair';
import { planRepairs, previewOf, type RepairRequest } from '../../diagnosis/repair/preview-repairs';
import { proposeRepair } from '../../diagnosis/repair/propose-repair';
import type { RepairResult } from '../../diagnosis/repair/repair';
import { reportOf } from '../../diagnosis/reports/diagnostics-report';
import { verifyDocument } from '../../diagnosis/reports/verify-report';
import { fixFilesCommand, offerPatch, warnOfNextStart } from '../compose/fix-files';
import type { Command, CommandContext } from '../core/command-context';
import { confirmAndRun } from '../core/dialogs/confirm';
import { inform, offerDashboard } from '../core/dialogs/inform';
import { isToldInActivity } from '../core/dialogs/notices';
import { pickShownTopology, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { quickPick } from '../core/dialogs/quick-pick';
import { localize, t, translate } from '../core/localize';

/**
 * Shows both values of a key that two nodes hold, and asks which to keep. If the user does not choose, both are kept.
 */
export async function decideConflict({ key, slot, owner, other }: Conflict): Promise<ConflictChoice> {
  const ways: (MessageItem & { readonly verdict: ConflictChoice })[] = [owner, other].map(({ node }, i) => ({
    title: t('Keep the Value on {0}', node),
    verdict: i === 0 ? 'owner' : 'other',
  }));
  const detail = [
    t('{0}, which owns slot {1}: {2}', owner.node, slot, owner.value),
    t('{0}: {1}', other.node, other.value),
    '',
    t('The value that you do not keep is deleted. If you cancel, both are kept.'),
  ].join('\n');
  const question = t('Key {0} has different values on two nodes. Which one do you want to keep?', key);
  const picked = await window.showWarningMessage(question, { modal: true, detail }, ...ways);
  return picked?.verdict ?? 'leave';
}

/** Checks that a topology works, and shows each check with its evidence. */
export const verifyCommand: Command = async (from, args) => {
  const which = text('Select a topology to verify');
  const { context, topology } = await pickTopology(from, args, which, 'verifiable');
  const { monitor, log, showReport } = context;
  const writes = topology.origin === 'created' || (await mayWrite(topology));
  const { checks, conditions } = await withNotificationProgress(
    log,
    t('Verifying {0}', topology.name),
    true,
    (operation) => verifyAndDiagnose(context, topology, writes, operation),
  );
  await showReport(
    t('{0} verified', topology.name),
    verifyDocument(topology.name, checks, monitor.now(), writes, conditions),
  );
};

/** Asks before writing test keys to a topology that was not created by this extension. */
export async function mayWrite({ name, shape }: TopologySnapshot): Promise<boolean> {
  const write = t('Write and Verify');
  const ask = t('Read Only');
  const detail = [
    t('A test key that expires after a minute is written on each master, read on its replicas, and deleted.'),
    ...(shape === 'sentinel' ? [t('Sentinels are asked to save their configuration.')] : []),
    t('With Read Only, nothing is written.'),
  ].join(' ');
  const message = t('{0} was not created by this extension. May the check write to it?', name);
  const answer = await window.showInformationMessage(message, { modal: true, detail }, write, ask);
  if (!answer) throw new Cancelled();
  return answer === write;
}

const diagnoseNow = (context: CommandContext, id: string): Promise<Diagnosis> =>
  withViewProgress(context.log, async () => {
    const source = context.sessions.byAddress(id) ?? context;
    await source.monitor.askAll(id);
    return diagnoseTopology(source, id);
  });

/** Copies everything known about a topology and its findings as Markdown, without secrets. */
export const copyDiagnosis: Command = async (from, args) => {
  const which = text('Select a topology to copy its diagnostics');
  const chosen = await pickShownTopology(from, args, which);
  const context = from.at(chosen.id);
  const diagnosis = await diagnoseNow(context, chosen.id);
  await env.clipboard.writeText(reportOf(context, diagnosis, translate));
  window.setStatusBarMessage(t('Copied the diagnostics of {0}', chosen.name), 3000);
};

/**
 * Repairs a finding: the one whose id is the second argument, one that the user picks, or all. The user sees which
 * commands go to which nodes first. Afterward they learn what remains.
 */
export const fixCommand: Command = async (from, args) => {
  const which = text('Select what to repair');
  const chosen = await pickShownTopology(from, args, which);
  const context = from.at(chosen.id);
  const wanted = args[1];
  assertFindingsShown(chosen);
  // The dashboard shows their repairs as commands to copy.
  if (isReadOnly(chosen)) return context.openDashboard(chosen.id);
  const { topology, findings: found } = await diagnoseNow(context, chosen.id);
  const finding = await chooseFinding(topology, found, wanted);
  if (!finding) {
    // What is left may be in the files.
    const next = await nextStartOf(context, { topology, findings: found });
    if (next?.patch) return fixFilesCommand(context, [topology.id]);
    const offers = found.length > 0 ? [offerDashboard(topology.id)] : [];
    return inform(context.log, nothingToRepair(topology, found, wanted), ...offers);
  }
  const preview =
    finding === 'all'
      ? await planRepairs(context, topology.id, {})
      : await previewOf(
          context,
          topology,
          finding,
          await choosePlan(await prepareRepair(context, topology.id, finding.remedy.repair)),
        );
  // Only a repair that is asked for by name asks the user to accept a loss, or changes what the owner chose.
  const isChosen =
    typeof wanted === 'string' ||
    repairableFindings(found).length > 1 ||
    preview.plans[0]?.plan.losses ||
    preview.plans.some((one) => isOwnersChoice(one.finding));
  const request: RepairRequest = finding !== 'all' && isChosen ? { finding: finding.id } : {};
  const proposal = proposeRepair(context, preview, request, decideConflict);
  const result = await confirmAndRun(context, proposal, t('Repair'), t('Repairing {0}', topology.name));
  await showResult(context, result);
};

async function showResult(context: CommandContext, result: RepairResult): Promise<void> {
  const dashboard = offerDashboard(result.examined.id);
  if (!result.resolved || !isToldInActivity(context, result.examined.id, result.summary))
    context.notify(resultMessage(result), { offers: result.resolved ? [] : [dashboard] });
  for (const remark of result.remarks) context.notify(remark, { offers: [dashboard] });
  context.nextStarts.set(result.examined.id, result.nextStart, result.remaining);
  if (result.edits.length > 0) showEdits(context, result);
  const next = result.nextStart;
  if (next?.patch) await offerPatch(context, result.examined.id, next, next.patch);
  else warnOfNextStart(context, result.examined.id, next);
}

/** For servers whose files we cannot read. The activity keeps the advice. */
function showEdits({ notify, timeline }: CommandContext, { examined, edits }: RepairResult): void {
  for (const edit of edits)
    timeline.note(examined.id, {
      severity: 'warning',
      what: text('For the repair to last, change this yourself: {0}', edit),
      nodes: [],
    });
  const content = edits.map(localize).join('\n');
  const show = {
    title: t('Show What to Change'),
    async run() {
      const options = { modal: true, detail: content };
      if (await window.showInformationMessage(t('Change this in your own files'), options, t('Copy')))
        await env.clipboard.writeText(content);
    },
  };
  notify(
    text('To make this repair permanent, also change the command or files that you start the servers with.'),
    { offers: [show] },
  );
}

function resultMessage({ resolved, summary, remaining, unchecked }: RepairResult): Text {
  if (resolved) return text('{0}. The problem is resolved.', summary);
  const left = [...causesIn(remaining).map(({ what }) => what), ...unchecked];
  return text('{0}: {1}', summary, joinTexts(left, '; ') ?? '');
}

/**
 * The message if no finding can be repaired here. It is not an error that all is well, or that only the user can help.
 */
function nothingToRepair({ name }: TopologySnapshot, found: readonly Finding[], wanted: unknown): string {
  const still = typeof wanted === 'string' ? currentFinding(found, wanted) : found[0];
  if (typeof wanted === 'string' && !still) return t('This problem no longer exists.');
  if (still?.remedy.kind !== 'advice') return t('There is nothing to repair in {0}.', name);
  return t('{0} needs your action: {1}. {2}', name, still.what, still.remedy.text);
}

/** The finding to repair; undefined if none can be repaired by the extension. @throws Cancelled */
async function chooseFinding(
  { nodes }: TopologySnapshot,
  found: readonly Finding[],
  wanted: unknown,
): Promise<RepairableFinding | 'all' | undefined> {
  const repairable = repairableFindings(found);
  if (typeof wanted === 'string') return currentFinding(repairable, wanted);
  if (repairable.length < 2) return repairable[0];
  const items = repairable.map((finding) => ({
    label: localize(finding.what),
    detail: localize(repairText(finding.remedy.repair, nodes)),
    finding,
  }));
  const all = { label: t('Repair All'), finding: 'all' as const };
  const picked = await quickPick<QuickPickItem & { finding: RepairableFinding | 'all' }>([all, ...items], {
    placeHolder: t('Select what to repair'),
  });
  return picked.finding;
}

/** Shows a refusal with the commands that the user can run instead. @throws Cancelled, always */
async function offerCommands(why: Text, advice: Text | undefined, commands: string): Promise<never> {
  const options = { modal: true, detail: `${advice ? localize(advice) : ''}\n\n${commands}` };
  if (await window.showWarningMessage(t('This cannot be repaired now: {0}', why), options, t('Copy')))
    await env.clipboard.writeText(commands);
  throw new Cancelled();
}

/** @throws Failure if nothing can safely be done now; Cancelled */
async function choosePlan(planned: Planned): Promise<RepairPlan> {
  if (planned.kind === 'repair') return planned;
  if (planned.kind === 'cannot') {
    const { why, commands = [] } = planned;
    if (commands.length > 0) return offerCommands(why, adviceOf(planned, commands), commands.join('\n'));
    throw new Failure(text('This cannot be repaired now: {0}', planned.why), {
      next: planned.next,
      remedies: ['retry'],
    });
  }
  const items = planned.ways.map(({ label, plan }) => ({ label: localize(label), plan }));
  const picked = await quickPick(items, { placeHolder: localize(planned.question) });
  return picked.plan;
}
