import { type QuickPickItem, QuickPickItemKind, Uri, window } from 'vscode';
import { type ExercisePlan, wordsText } from '../../core/model/exercise-plan';
import { currentStep, openStep } from '../../core/model/exercise-steps';
import { existing, Failure, warnOf } from '../../core/model/failure';
import { serverImagesAmong } from '../../core/model/images/official-images';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { nameList, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import { COURSE } from '../../learn/exercises/course';
import { assertEngineCanRun, endExercise, exerciseSpec, startExercise } from '../../learn/exercises/exercise';
import { parseExerciseFile } from '../../learn/exercises/file/exercise-file';
import { isExerciseFile } from '../../learn/exercises/file/exercise-file-name';
import { planOf } from '../../learn/exercises/plan-of';
import { type ExerciseResult, isSameExercise, keepResult, listResults } from '../../learn/exercises/results';
import { doExerciseStep } from '../../learn/exercises/runner/runner';
import { tearDownTopology } from '../../topologies/create/create';
import { fileMark } from '../../topologies/topology-file/file-mark';
import { baseName } from '../../topologies/topology-file/topology-file-name';
import type { Command, CommandContext } from '../core/command-context';
import { askInDialog, assertTrusted, runWithProgress } from '../core/dialogs/confirm';
import { chooseEngine, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { quickPick } from '../core/dialogs/quick-pick';
import { localize, t } from '../core/localize';
import { FailedAfterAnswers } from '../core/run-command';
import { saveExerciseReport } from '../diagnosis/report';
import { confirmWhatRuns, openFile } from '../topologies/topology-file-commands';
import { defaultImage, surroundingsOf } from '../topologies/wizard/draft';

const NAME = 'learn';

/** Shows the course with what is done, and begins or continues one of its exercises. */
export const startExerciseCommand: Command = async (from) => chooseExercise(await chooseEngine(from, []));

async function chooseExercise(context: CommandContext): Promise<void> {
  const results = await listResults(context);
  const present = context.monitor.store.topologies.filter((one) => openStep(one) !== undefined);
  const openOf = (plan: ExercisePlan): TopologySnapshot | undefined =>
    present.find(({ exercise }) => exercise && isSameExercise(planOf(exercise), plan));
  const separator = (label: string): QuickPickItem => ({ label, kind: QuickPickItemKind.Separator });
  const kinds = { wiring: t('Wiring'), experiment: t('Experiments'), repair: t('Repairs') };
  const items: (QuickPickItem & { readonly plan?: ExercisePlan })[] = [
    ...[...Map.groupBy(Object.values(COURSE), ({ kind = 'experiment' }) => kind)].flatMap(([kind, plans]) => [
      separator(kinds[kind]),
      ...plans.map((plan) => ({
        label: localize(wordsText(plan.title)),
        description: describeState(
          plan,
          results.find((one) => isSameExercise(one.plan, plan)),
          openOf(plan),
        ),
        detail: localize(wordsText(plan.summary ?? '')),
        plan,
      })),
    ]),
    ...(results.length > 0 ? [separator(''), { label: t('Save Report…') }] : []),
  ];
  const { plan } = await quickPick(items, { placeHolder: t('Select an exercise') });
  if (!plan) return saveExerciseReport(context, []);
  const open = openOf(plan);
  const ways = [{ label: t('Continue') }, { label: t('Begin Again') }];
  if (open && (await quickPick(ways, { placeHolder: t('This exercise is in progress') })) === ways[0])
    return context.openDashboard(open.id);
  await beginExercise(context, plan);
}

function describeState(plan: ExercisePlan, result?: ExerciseResult, open?: TopologySnapshot): string {
  const isDone = result !== undefined && result.done >= result.count;
  const states = [
    isDone && `$(pass-filled) ${t('Done')}`,
    open &&
      `$(debug-start) ${t('In progress: step {0} of {1}', (openStep(open) ?? 0) + 1, plan.steps.length)}`,
  ].filter(Boolean);
  if (states.length > 0) return states.join(' · ');
  return result?.done
    ? t('Steps done: {0} of {1}', result.done, result.count)
    : t('{0} steps', plan.steps.length);
}

/**
 * Replaces the learner's present exercise, and opens the dashboard.
 * @param image counts only if the plan names none
 * @throws Failure, Cancelled
 */
export async function beginExercise(
  context: CommandContext,
  plan: ExercisePlan,
  image?: string,
): Promise<void> {
  const { monitor, log } = context;
  const { defaultImage, takenNames, withFreePorts, localImages } = await surroundingsOf(monitor);
  // Whatever is sure to be refused is refused while the present exercise still exists.
  exerciseSpec(plan, NAME, image ?? defaultImage);
  await assertEngineCanRun(await monitor.connect(), plan);
  await removeExercises(context, plan);
  const taken = await takenNames();
  let name = NAME;
  for (let n = 2; taken.includes(name); n++) name = `${NAME}${n}`;
  const spec = exerciseSpec(plan, name, image ?? defaultImage);
  const id = await withNotificationProgress(log, t('Creating {0}', name), true, async (operation) =>
    startExercise(context, await withFreePorts(spec), operation, plan),
  ).catch(async (error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    const mayChoose = error.remedies.includes('chooseImage') && plan.topology.image === undefined;
    const present = mayChoose ? serverImagesAmong(await localImages()) : [];
    const chooseImage: Command = async () => {
      const items = present.map((label) => ({ label }));
      const { label } = await quickPick(items, { placeHolder: t('Select an image that this engine has') });
      await beginExercise(context, plan, label);
    };
    throw new FailedAfterAnswers(error, {
      retry: () => beginExercise(context, plan, image),
      ...(present.length > 0 && { chooseImage }),
    });
  });
  context.reveal(id).catch(warnOf(log, 'after creation'));
  context.openDashboard(id);
}

/** An exercise that was ended is an ordinary topology, and stays. The dashboard of `learn` passes to its successor. */
async function removeExercises(context: CommandContext, next: ExercisePlan): Promise<void> {
  const { monitor, log } = context;
  // Another window may have ended one.
  await monitor.relist();
  const present = monitor.store.topologies.filter(({ exercise }) => exercise);
  if (present.length === 0) return;
  const names = localize(nameList(present.map(({ name }) => name)));
  await askInDialog(
    t('Begin “{0}”?', localize(wordsText(next.title))),
    t('This removes {0}, and deletes the keys there. Your work is kept for the report.', names),
    t('Remove and Begin'),
  );
  await withNotificationProgress(log, t('Removing {0}', names), false, async (operation) => {
    for (const { id } of present) await keepResult(context, id);
    for (const topology of present) await tearDownTopology(context, topology, operation);
  });
}

/** Like Next Exercise, it keeps the image, which the user may already have had to replace. */
export const beginAgain: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select an exercise'), 'exercise');
  const plan = planOf(existing(topology.exercise));
  if (!Object.values(COURSE).some((ours) => deepEqual(ours, plan)))
    assertTrusted(text('Exercise files are not used in Restricted Mode'));
  await beginExercise(context, plan, topology.spec?.image);
};

/** After the last exercise of the course, or somebody else's, it shows the course. */
export const nextExerciseCommand: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select an exercise'), 'exerciseDone');
  const plans = Object.values(COURSE);
  const at = plans.findIndex((plan) => isSameExercise(plan, planOf(existing(topology.exercise))));
  const next = at < 0 ? undefined : plans[at + 1];
  await (next ? beginExercise(context, next, topology.spec?.image) : chooseExercise(context));
};

export const doExerciseStepCommand: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select an exercise'), 'exerciseStep');
  await runWithProgress(context, t('Do It for Me'), (operation) =>
    doExerciseStep(context, topology, operation),
  );
};

export const endExerciseCommand: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select an exercise'), 'exercise');
  if (openStep(topology) !== undefined) {
    const detail = currentStep(topology)
      ? t(
          'You cannot resume the exercise. Its nodes stay as they are, and any that you have not connected yet are reported as a problem.',
        )
      : t('You cannot resume the exercise. Its nodes stay as they are.');
    await askInDialog(t('End this exercise?'), detail, t('End Exercise'));
  }
  await endExercise(context, topology);
};

/** Starts the exercise of the given file, or of the one in the active editor. */
export const startExerciseFileCommand: Command = async (from, [given]) => {
  assertTrusted(text('Exercise files are not used in Restricted Mode'));
  const uri = given instanceof Uri ? given : window.activeTextEditor?.document.uri;
  if (!uri || !isExerciseFile(uri.path))
    throw new Failure(text('Open a file whose name ends with {0} first.', '.redis-exercise.json'));
  const document = await openFile(uri);
  const plan = parseExerciseFile(document.getText(), uri.path);
  const context = await chooseEngine(from, []);
  await confirmWhatRuns(
    context,
    { spec: exerciseSpec(plan, 'learn', defaultImage()), mark: fileMark(document.uri), seed: undefined },
    text('Create the topology of the exercise in {0}?', baseName(uri.path)),
  );
  await beginExercise(context, plan);
};
