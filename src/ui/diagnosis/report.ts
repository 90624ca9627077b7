import { env, type Uri, window } from 'vscode';
import { markdownText } from '../../core/document';
import { topologyCapabilities } from '../../core/model/capabilities';
import { wordsText } from '../../core/model/exercise-plan';
import { notesOf } from '../../core/model/exercise-progress';
import { builtInSteps, stepCount } from '../../core/model/exercise-steps';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { explainTopology, reportTopology } from '../../diagnosis/reports/report';
import type { Exercise } from '../../learn/exercises/exercise-work';
import { planOf, WIRING_PLANS, wordsIn } from '../../learn/exercises/plan-of';
import { exercisesOn, furthestOf, isSameExercise } from '../../learn/exercises/results';
import { htmlText } from '../../learn/report/exercise-html';
import type { ExerciseReport } from '../../learn/report/exercise-report';
import { reportExercises } from '../../learn/report/report-exercises';
import { plainName } from '../../topologies/export/blueprint';
import type { Command, CommandContext } from '../core/command-context';
import { chooseFileToSave, exists, placeOf, writeChosenFile } from '../core/dialogs/chosen-files';
import { chooseEngine, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { inputBox, quickPick } from '../core/dialogs/quick-pick';
import { localize, t } from '../core/localize';
import { showMarkdown } from '../core/report-documents';
import { offerToOpen } from '../learn/open-report';
import { mayWrite } from './repair';

const STUDENT = 'studentName';

/** Shows the commands that would connect a topology's nodes by hand, and explains their configuration. */
export const howBuilt: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select a topology'), 'removable');
  const title = t('How {0} was built', topology.name);
  const document = await withNotificationProgress(context.log, title, true, (operation) =>
    explainTopology(context, topology.id, operation),
  );
  await context.showReport(title, document);
};

/** Saves a report as Markdown and opens it: on exercises, or on how a topology was built and, if it runs, its checks. */
export const saveReport: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select a topology'), 'showable');
  const all = topology.origin === 'created' ? await exercisesOn(context) : [];
  const own = all.find((one) => one.topology.id === topology.id);
  if (own && (topology.exercise || (await wantsExerciseReport()))) return saveExercises(context, all, own);
  const isRunning = topologyCapabilities(topology).includes('verifiable');
  const writes =
    topology.origin === 'created' ||
    (isRunning && topology.origin === 'discovered' && (await mayWrite(topology)));
  const title = t('Report on {0}', topology.name);
  const target = await chooseFileToSave(`${plainName(topology.name)}-report.md`, {
    title,
    filters: { Markdown: ['md'] },
  });
  const document = await withNotificationProgress(context.log, title, true, async (operation) => {
    if (!isRunning) return explainTopology(context, topology.id, operation);
    return (await reportTopology(context, topology, writes, operation)).document;
  });
  await writeChosenFile(target, markdownText(document, localize), 0o644);
  window.setStatusBarMessage(t('Saved {0}', placeOf(target)), 5000);
  await showMarkdown(target);
};

/** Saves one report of the exercises on an engine, whether or not their topologies still exist. */
export const saveExerciseReport: Command = async (from, args) => {
  const context = await chooseEngine(from, args);
  const all = await exercisesOn(context);
  if (all.length === 0)
    throw new Failure(text('There is no exercise to report on'), { next: text('Start an exercise first.') });
  await saveExercises(context, all);
};

async function wantsExerciseReport(): Promise<boolean> {
  const kinds = [
    { label: t('Configuration and checks'), isExercise: false },
    { label: t('Exercise report'), isExercise: true },
  ];
  return (await quickPick(kinds, { placeHolder: t('Select a report') })).isExercise;
}

/** @param own the one that the command was run on @throws Failure, Cancelled */
async function saveExercises(
  context: CommandContext,
  all: readonly Exercise[],
  own?: Exercise,
): Promise<void> {
  const known = context.globalState.get<string>(STUDENT);
  const { exercises, isRenamed } = await chooseExercises(all, own, known);
  const student = known === undefined || isRenamed ? await askForName(context) : known;
  const title = t('Exercise report');
  // Other titles are long, and may be anything.
  const shapes = new Set(
    exercises.map(({ progress }) => localize(wordsText(WIRING_PLANS[progress.shape].title))),
  );
  const isWiring = exercises.every(({ progress }) => builtInSteps(progress).length > 0);
  const name = [t('Redis exercise report'), ...(isWiring ? shapes : [])].join(' ').replaceAll(' ', '-');
  const target = await chooseFileToSave(`${name.toLowerCase()}.md`, { title, filters: { Markdown: ['md'] } });
  const report = await withNotificationProgress(context.log, title, true, (operation) =>
    reportExercises(context, exercises, operation, student),
  );
  await writeChosenFile(target, markdownText(report, localize), 0o644);
  window.setStatusBarMessage(t('Saved {0}', placeOf(target)), 5000);
  await saveForPrinting(context, report, target);
  await showMarkdown(target);
}

/** A name that is typed into the page is not saved. @throws Cancelled */
async function askForName({ globalState }: CommandContext): Promise<string> {
  const typed = await inputBox({
    prompt: t('Your name, for this and later reports. You can leave it empty.'),
    value: globalState.get(STUDENT, ''),
  });
  await globalState.update(STUDENT, typed.trim());
  return typed.trim();
}

/** Writes the report as HTML beside its Markdown file. @throws Failure */
async function saveForPrinting(
  context: CommandContext,
  report: ExerciseReport,
  markdown: Uri,
): Promise<void> {
  const file = markdown.with({ path: `${markdown.path.replace(/\.md$/i, '')}.html` });
  // The save dialog has asked only about the Markdown file.
  if (await exists(file)) {
    const question = t('{0} already exists. Replace it?', placeOf(file));
    if (!(await window.showWarningMessage(question, { modal: true }, t('Replace')))) return;
  }
  const html = htmlText(report, localize, env.language);
  await writeChosenFile(file, html, 0o644);
  offerToOpen(context.storageFolder, file, html).catch((error: unknown) =>
    window.showErrorMessage(
      t(
        'The report could not be opened: {0}. Open {1} in a browser yourself.',
        errorMessage(error),
        placeOf(file),
      ),
    ),
  );
}

/** @param student the remembered name, which the list offers to change @throws Cancelled */
async function chooseExercises(
  all: readonly Exercise[],
  own: Exercise | undefined,
  student: string | undefined,
): Promise<{ readonly exercises: readonly Exercise[]; readonly isRenamed: boolean }> {
  if (own && all.length === 1) return { exercises: all, isRenamed: false };
  const isRival = (one: Exercise): boolean =>
    own !== undefined && !one.kept && isSameExercise(planOf(one.progress), planOf(own.progress));
  const hasBegun = ({ progress }: Exercise): boolean =>
    progress.done > 0 || notesOf(progress, 'answer').length > 0;
  const proposed = furthestOf(all.filter((one) => one === own || (hasBegun(one) && !isRival(one))));
  const items = all.map((exercise) => {
    const { topology, progress, kept } = exercise;
    return {
      // A file's `$(name)` must not become an icon.
      label: localize(wordsIn(progress, planOf(progress).title)).replaceAll('$(', '\\$('),
      description: `${kept ? t('kept') : topology.name} · ${progress.done}/${stepCount(progress)}`,
      picked: proposed.includes(exercise),
      exercise,
    };
  });
  const rename = { label: t('Change my name'), description: student ?? '' };
  const picked = await window.showQuickPick([...items, ...(student === undefined ? [] : [rename])], {
    placeHolder: t('Select the exercises for the report'),
    canPickMany: true,
    ignoreFocusOut: true,
  });
  const exercises = items.filter((item) => picked?.includes(item)).map(({ exercise }) => exercise);
  if (!picked || exercises.length === 0) throw new Cancelled();
  return { exercises, isRenamed: picked.includes(rename) };
}
