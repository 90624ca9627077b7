import { env, type Uri, window } from 'vscode';
import { renderMarkdown } from '../../core/document';
import { topologyCapabilities } from '../../core/model/capabilities';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { localizedStringToText } from '../../core/stored/exercise-plan';
import { exerciseNotesOfKind } from '../../core/stored/exercise-progress';
import { explainTopology, verifyAndReportTopology } from '../../diagnosis/reports/report';
import type { ListedExerciseAttempt } from '../../learn/exercises/exercise-attempt';
import {
  exercisePlanOf,
  planTextWithNodeNames,
  SETUP_EXERCISE_BY_SHAPE,
} from '../../learn/exercises/plan-of';
import {
  furthestAttemptPerExercise,
  isSameExercise,
  listExerciseAttempts,
} from '../../learn/exercises/results';
import { builtInStepsOf, exerciseStepCount } from '../../learn/goals/exercise-steps';
import { renderReportHtml } from '../../learn/report/exercise-html';
import type { ExerciseReport } from '../../learn/report/exercise-report';
import { createExerciseReport } from '../../learn/report/report-exercises';
import { toDockerName } from '../../topologies/export/blueprint';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { chooseFileToSave, displayPathOf, uriExists, writeFileToUri } from '../core/dialogs/chosen-files';
import { chooseEngine, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { inputBox, quickPick } from '../core/dialogs/quick-pick';
import { localize, t } from '../core/localize';
import { offerToOpenReport } from '../core/open-report';
import { showMarkdown } from '../core/report-documents';
import { askToWriteTestKeys } from './repair';

const STUDENT_NAME_KEY = 'studentName';

/** Shows the commands that would connect a topology's nodes by hand, and explains their configuration. */
export const explainHowBuiltCommand: CommandHandler = async (baseContext, args) => {
  const { context, topology } = await pickTopology(baseContext, args, text('Select a topology'), 'removable');
  const title = t('How {0} was built', topology.name);
  const document = await withNotificationProgress(context.log, title, true, (operation) =>
    explainTopology(context, topology.id, operation),
  );
  await context.showReport(title, document);
};

/** Saves a report as Markdown and opens it: on exercises, or on how a topology was built and, if it runs, its checks. */
export const saveTopologyReportCommand: CommandHandler = async (baseContext, args) => {
  const { context, topology } = await pickTopology(baseContext, args, text('Select a topology'), 'showable');
  const allExercises = topology.origin === 'created' ? await listExerciseAttempts(context) : [];
  const currentExercise = allExercises.find((one) => one.topology.id === topology.id);
  if (currentExercise && (topology.exercise || (await askWhetherExerciseReport())))
    return chooseAndSaveExerciseReport(context, allExercises, currentExercise);
  const isRunning = topologyCapabilities(topology).includes('running');
  const mayWriteKeys =
    topology.origin === 'created' ||
    (isRunning && topology.origin === 'discovered' && (await askToWriteTestKeys(topology)));
  const title = t('Report on {0}', topology.name);
  const targetFile = await chooseFileToSave(`${toDockerName(topology.name)}-report.md`, {
    title,
    filters: { Markdown: ['md'] },
  });
  const document = await withNotificationProgress(context.log, title, true, async (operation) => {
    if (!isRunning) return explainTopology(context, topology.id, operation);
    return (await verifyAndReportTopology(context, topology, mayWriteKeys, operation)).document;
  });
  await writeFileToUri(targetFile, renderMarkdown(document, localize), 0o644);
  window.setStatusBarMessage(t('Saved {0}', displayPathOf(targetFile)), 5000);
  await showMarkdown(targetFile);
};

/** Saves one report of the exercises on an engine, whether or not their topologies still exist. */
export const saveExerciseReportCommand: CommandHandler = async (baseContext, args) => {
  const context = await chooseEngine(baseContext, args);
  const allExercises = await listExerciseAttempts(context);
  if (allExercises.length === 0)
    throw new Failure(text('There is no exercise to report on'), { next: text('Start an exercise first.') });
  await chooseAndSaveExerciseReport(context, allExercises);
};

async function askWhetherExerciseReport(): Promise<boolean> {
  const kinds = [
    { label: t('Configuration and checks'), isExercise: false },
    { label: t('Exercise report'), isExercise: true },
  ];
  return (await quickPick(kinds, { placeHolder: t('Select a report') })).isExercise;
}

/** @param currentExercise the exercise that the command was run on @throws Failure, Cancelled */
async function chooseAndSaveExerciseReport(
  context: CommandContext,
  allExercises: readonly ListedExerciseAttempt[],
  currentExercise?: ListedExerciseAttempt,
): Promise<void> {
  const savedName = context.globalState.get<string>(STUDENT_NAME_KEY);
  const { exercises, wantsToChangeName } = await chooseExercises(allExercises, currentExercise, savedName);
  const studentName =
    savedName === undefined || wantsToChangeName ? await askForStudentName(context) : savedName;
  const title = t('Exercise report');
  // Other titles are long, and may be anything.
  const shapeTitles = new Set(
    exercises.map(({ progress }) =>
      localize(localizedStringToText(SETUP_EXERCISE_BY_SHAPE[progress.shape].title)),
    ),
  );
  const areAllBuiltInExercises = exercises.every(({ progress }) => builtInStepsOf(progress).length > 0);
  const fileName = [t('Redis exercise report'), ...(areAllBuiltInExercises ? shapeTitles : [])]
    .join(' ')
    .replaceAll(' ', '-');
  const targetFile = await chooseFileToSave(`${fileName.toLowerCase()}.md`, {
    title,
    filters: { Markdown: ['md'] },
  });
  const report = await withNotificationProgress(context.log, title, true, (operation) =>
    createExerciseReport(context, exercises, operation, studentName),
  );
  await writeFileToUri(targetFile, renderMarkdown(report, localize), 0o644);
  window.setStatusBarMessage(t('Saved {0}', displayPathOf(targetFile)), 5000);
  await saveReportAsHtml(context, report, targetFile);
  await showMarkdown(targetFile);
}

/** A name that is typed into the page is not saved. @throws Cancelled */
async function askForStudentName({ globalState }: CommandContext): Promise<string> {
  const input = await inputBox({
    prompt: t('Your name, for this and later reports. You can leave it empty.'),
    value: globalState.get(STUDENT_NAME_KEY, ''),
  });
  await globalState.update(STUDENT_NAME_KEY, input.trim());
  return input.trim();
}

/** Writes the report as HTML beside its Markdown file. @throws Failure */
async function saveReportAsHtml(
  context: CommandContext,
  report: ExerciseReport,
  markdownFile: Uri,
): Promise<void> {
  const file = markdownFile.with({ path: `${markdownFile.path.replace(/\.md$/i, '')}.html` });
  // The save dialog has asked only about the Markdown file.
  if (await uriExists(file)) {
    const question = t('{0} already exists. Replace it?', displayPathOf(file));
    if (!(await window.showWarningMessage(question, { modal: true }, t('Replace')))) return;
  }
  const html = renderReportHtml(report, localize, env.language);
  await writeFileToUri(file, html, 0o644);
  offerToOpenReport(context.storageFolder, file, html).catch((error: unknown) =>
    window.showErrorMessage(
      t(
        'The report could not be opened: {0}. Open {1} in a browser yourself.',
        errorMessage(error),
        displayPathOf(file),
      ),
    ),
  );
}

/** @param studentName the remembered name, which the list offers to change @throws Cancelled */
async function chooseExercises(
  allExercises: readonly ListedExerciseAttempt[],
  currentExercise: ListedExerciseAttempt | undefined,
  studentName: string | undefined,
): Promise<{ readonly exercises: readonly ListedExerciseAttempt[]; readonly wantsToChangeName: boolean }> {
  if (currentExercise && allExercises.length === 1)
    return { exercises: allExercises, wantsToChangeName: false };
  const isOtherAttempt = (exercise: ListedExerciseAttempt): boolean =>
    currentExercise !== undefined &&
    !exercise.storedAttempt &&
    isSameExercise(exercisePlanOf(exercise.progress), exercisePlanOf(currentExercise.progress));
  const hasBegun = ({ progress }: ListedExerciseAttempt): boolean =>
    progress.done > 0 || exerciseNotesOfKind(progress, 'answer').length > 0;
  const preselected = furthestAttemptPerExercise(
    allExercises.filter((one) => one === currentExercise || (hasBegun(one) && !isOtherAttempt(one))),
  );
  const items = allExercises.map((exercise) => {
    const { topology, progress, storedAttempt } = exercise;
    return {
      // A file's `$(name)` must not become an icon.
      label: localize(planTextWithNodeNames(progress, exercisePlanOf(progress).title)).replaceAll(
        '$(',
        '\\$(',
      ),
      description: `${storedAttempt ? t('kept') : topology.name} · ${progress.done}/${exerciseStepCount(progress)}`,
      picked: preselected.includes(exercise),
      exercise,
    };
  });
  const renameItem = { label: t('Change my name'), description: studentName ?? '' };
  const picked = await window.showQuickPick([...items, ...(studentName === undefined ? [] : [renameItem])], {
    placeHolder: t('Select the exercises for the report'),
    canPickMany: true,
    ignoreFocusOut: true,
  });
  const exercises = items.filter((item) => picked?.includes(item)).map(({ exercise }) => exercise);
  if (!picked || exercises.length === 0) throw new Cancelled();
  return { exercises, wantsToChangeName: picked.includes(renameItem) };
}
