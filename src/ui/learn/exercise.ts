import { type QuickPickItem, QuickPickItemKind, Uri, window } from 'vscode';
import { Failure, requireTopologyExists, warnOnError } from '../../core/model/failure';
import { serverImagesAmong } from '../../core/model/images/official-images';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { nameList, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import { type ExercisePlan, localizedStringToText } from '../../core/stored/exercise-plan';
import { BUNDLED_EXERCISES } from '../../learn/exercises/course';
import {
  assertEngineSupportsExercise,
  endExercise,
  specForExercise,
  startExercise,
} from '../../learn/exercises/exercise';
import { parseExerciseFile } from '../../learn/exercises/file/exercise-file';
import { isExerciseFile } from '../../learn/exercises/file/exercise-file-name';
import { exercisePlanOf } from '../../learn/exercises/plan-of';
import {
  type ExerciseResultSummary,
  isSameExercise,
  listExerciseResults,
  storeExerciseResult,
} from '../../learn/exercises/results';
import { solveStepForLearner } from '../../learn/exercises/runner/runner';
import { currentBuiltInStep, currentStepIndex } from '../../learn/goals/exercise-steps';
import { tearDownTopology } from '../../topologies/create/create';
import { hashFileUri } from '../../topologies/topology-file/file-uri-hash';
import { fileNameOf } from '../../topologies/topology-file/topology-file-name';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { askInDialog, assertWorkspaceTrusted, runWithProgressAndLossPrompt } from '../core/dialogs/confirm';
import { chooseEngine, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { quickPick } from '../core/dialogs/quick-pick';
import { localize, t } from '../core/localize';
import { ResumableFailure } from '../core/run-command';
import { saveExerciseReportCommand } from '../diagnosis/report';
import { confirmCreationFromFile, openDocumentOrFail } from '../topologies/topology-file-commands';
import { configuredDefaultImage, createWizardContext } from '../topologies/wizard/draft';

const DEFAULT_TOPOLOGY_NAME = 'learn';

/** Shows the course with what is done, and begins or continues one of its exercises. */
export const startExerciseCommand: CommandHandler = async (baseContext) =>
  chooseExercise(await chooseEngine(baseContext, []));

async function chooseExercise(context: CommandContext): Promise<void> {
  const results = await listExerciseResults(context);
  const topologiesInProgress = context.monitor.store.topologies.filter(
    (one) => currentStepIndex(one) !== undefined,
  );
  const findInProgress = (plan: ExercisePlan): TopologySnapshot | undefined =>
    topologiesInProgress.find(({ exercise }) => exercise && isSameExercise(exercisePlanOf(exercise), plan));
  const separator = (label: string): QuickPickItem => ({ label, kind: QuickPickItemKind.Separator });
  const kindLabels = { wiring: t('Wiring'), experiment: t('Experiments'), repair: t('Repairs') };
  const items: (QuickPickItem & { readonly plan?: ExercisePlan })[] = [
    ...[...Map.groupBy(Object.values(BUNDLED_EXERCISES), ({ kind = 'experiment' }) => kind)].flatMap(
      ([kind, plans]) => [
        separator(kindLabels[kind]),
        ...plans.map((plan) => ({
          label: localize(localizedStringToText(plan.title)),
          description: describeProgress(
            plan,
            results.find((one) => isSameExercise(one.plan, plan)),
            findInProgress(plan),
          ),
          detail: localize(localizedStringToText(plan.summary ?? '')),
          plan,
        })),
      ],
    ),
    ...(results.length > 0 ? [separator(''), { label: t('Save Report…') }] : []),
  ];
  const { plan } = await quickPick(items, { placeHolder: t('Select an exercise') });
  if (!plan) return saveExerciseReportCommand(context, []);
  const inProgressTopology = findInProgress(plan);
  const choices = [{ label: t('Continue') }, { label: t('Begin Again') }];
  if (
    inProgressTopology &&
    (await quickPick(choices, { placeHolder: t('This exercise is in progress') })) === choices[0]
  )
    return context.openDashboard(inProgressTopology.id);
  await replaceAndStartExercise(context, plan);
}

function describeProgress(
  plan: ExercisePlan,
  result?: ExerciseResultSummary,
  inProgressTopology?: TopologySnapshot,
): string {
  const isDone = result !== undefined && result.doneStepCount >= result.totalSteps;
  const states = [
    isDone && `$(pass-filled) ${t('Done')}`,
    inProgressTopology &&
      `$(debug-start) ${t('In progress: step {0} of {1}', (currentStepIndex(inProgressTopology) ?? 0) + 1, plan.steps.length)}`,
  ].filter(Boolean);
  if (states.length > 0) return states.join(' · ');
  return result?.doneStepCount
    ? t('Steps done: {0} of {1}', result.doneStepCount, result.totalSteps)
    : t('{0} steps', plan.steps.length);
}

/**
 * Replaces the learner's present exercise, and opens the dashboard.
 * @param image counts only if the plan names none
 * @throws Failure, Cancelled
 */
export async function replaceAndStartExercise(
  context: CommandContext,
  plan: ExercisePlan,
  image?: string,
): Promise<void> {
  const { monitor, log } = context;
  const { defaultImage, listTakenNames, withFreePorts, listLocalImages } = await createWizardContext(monitor);
  // Whatever is sure to be refused is refused while the present exercise still exists.
  specForExercise(plan, DEFAULT_TOPOLOGY_NAME, image ?? defaultImage);
  await assertEngineSupportsExercise(await monitor.connect(), plan);
  await confirmAndRemoveExercises(context, plan);
  const usedNames = await listTakenNames();
  let name = DEFAULT_TOPOLOGY_NAME;
  for (let n = 2; usedNames.includes(name); n++) name = `${DEFAULT_TOPOLOGY_NAME}${n}`;
  const spec = specForExercise(plan, name, image ?? defaultImage);
  const id = await withNotificationProgress(log, t('Creating {0}', name), true, async (operation) =>
    startExercise(context, await withFreePorts(spec), operation, plan),
  ).catch(async (error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    const mayChooseImage = error.remedies.includes('chooseImage') && plan.topology.image === undefined;
    const availableImages = mayChooseImage ? serverImagesAmong(await listLocalImages()) : [];
    const chooseImage: CommandHandler = async () => {
      const items = availableImages.map((label) => ({ label }));
      const { label } = await quickPick(items, { placeHolder: t('Select an image that this engine has') });
      await replaceAndStartExercise(context, plan, label);
    };
    throw new ResumableFailure(error, {
      retry: () => replaceAndStartExercise(context, plan, image),
      ...(availableImages.length > 0 && { chooseImage }),
    });
  });
  context.revealInTree(id).catch(warnOnError(log, 'after creation'));
  context.openDashboard(id);
}

/** An exercise that was ended is an ordinary topology, and stays. The dashboard of `learn` passes to its successor. */
async function confirmAndRemoveExercises(context: CommandContext, nextPlan: ExercisePlan): Promise<void> {
  const { monitor, log } = context;
  // Another window may have ended one.
  await monitor.relistTopologies();
  const exerciseTopologies = monitor.store.topologies.filter(({ exercise }) => exercise);
  if (exerciseTopologies.length === 0) return;
  const names = localize(nameList(exerciseTopologies.map(({ name }) => name)));
  await askInDialog(
    t('Begin “{0}”?', localize(localizedStringToText(nextPlan.title))),
    t('This removes {0}, and deletes the keys there. Your work is kept for the report.', names),
    t('Remove and Begin'),
  );
  await withNotificationProgress(log, t('Removing {0}', names), false, async (operation) => {
    for (const { id } of exerciseTopologies) await storeExerciseResult(context, id);
    for (const topology of exerciseTopologies) await tearDownTopology(context, topology, operation);
  });
}

/** Like Next Exercise, it keeps the image, which the user may already have had to replace. */
export const restartExerciseCommand: CommandHandler = async (baseContext, args) => {
  const { context, topology } = await pickTopology(baseContext, args, text('Select an exercise'), 'exercise');
  const plan = exercisePlanOf(requireTopologyExists(topology.exercise));
  if (!Object.values(BUNDLED_EXERCISES).some((coursePlan) => deepEqual(coursePlan, plan)))
    assertWorkspaceTrusted(text('Exercise files are not used in Restricted Mode'));
  await replaceAndStartExercise(context, plan, topology.spec?.image);
};

/** After the last exercise of the course, or somebody else's, it shows the course. */
export const nextExerciseCommand: CommandHandler = async (baseContext, args) => {
  const { context, topology } = await pickTopology(
    baseContext,
    args,
    text('Select an exercise'),
    'exerciseDone',
  );
  const plans = Object.values(BUNDLED_EXERCISES);
  const index = plans.findIndex((plan) =>
    isSameExercise(plan, exercisePlanOf(requireTopologyExists(topology.exercise))),
  );
  const nextPlan = index < 0 ? undefined : plans[index + 1];
  await (nextPlan
    ? replaceAndStartExercise(context, nextPlan, topology.spec?.image)
    : chooseExercise(context));
};

export const doExerciseStepCommand: CommandHandler = async (baseContext, args) => {
  const { context, topology } = await pickTopology(
    baseContext,
    args,
    text('Select an exercise'),
    'exerciseStep',
  );
  await runWithProgressAndLossPrompt(context, t('Do It for Me'), (operation) =>
    solveStepForLearner(context, topology, operation),
  );
};

export const endExerciseCommand: CommandHandler = async (baseContext, args) => {
  const { context, topology } = await pickTopology(baseContext, args, text('Select an exercise'), 'exercise');
  if (currentStepIndex(topology) !== undefined) {
    const detail = currentBuiltInStep(topology)
      ? t(
          'You cannot resume the exercise. Its nodes stay as they are, and any that you have not connected yet are reported as a problem.',
        )
      : t('You cannot resume the exercise. Its nodes stay as they are.');
    await askInDialog(t('End this exercise?'), detail, t('End Exercise'));
  }
  await endExercise(context, topology);
};

/** Starts the exercise of the given file, or of the one in the active editor. */
export const startExerciseFileCommand: CommandHandler = async (baseContext, [fileArgument]) => {
  assertWorkspaceTrusted(text('Exercise files are not used in Restricted Mode'));
  const uri = fileArgument instanceof Uri ? fileArgument : window.activeTextEditor?.document.uri;
  if (!uri || !isExerciseFile(uri.path))
    throw new Failure(text('Open a file whose name ends with {0} first.', '.redis-exercise.json'));
  const document = await openDocumentOrFail(uri);
  const plan = parseExerciseFile(document.getText(), uri.path);
  const context = await chooseEngine(baseContext, []);
  await confirmCreationFromFile(
    context,
    {
      spec: specForExercise(plan, 'learn', configuredDefaultImage()),
      fileUriHash: hashFileUri(document.uri),
      seed: undefined,
    },
    text('Create the topology of the exercise in {0}?', fileNameOf(uri.path)),
  );
  await replaceAndStartExercise(context, plan);
};
