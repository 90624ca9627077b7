import { type ExercisePlan, wordsText } from '../../core/model/exercise-plan';
import { currentStep, EXERCISE_ORDER, nextExercise, STEPS } from '../../core/model/exercise-steps';
import { errorMessage, Failure } from '../../core/model/failure';
import { serverImagesAmong } from '../../core/model/images/official-images';
import { text } from '../../core/model/text';
import { endExercise, exerciseSpec, startExercise } from '../../learn/exercises/exercise';
import { WIRING_PLANS } from '../../learn/exercises/plan-of';
import { doExerciseStep } from '../../learn/exercises/runner/runner';
import type { Command, CommandContext } from '../core/command-context';
import { askInDialog, runWithProgress } from '../core/dialogs/confirm';
import { chooseEngine, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { quickPick } from '../core/dialogs/quick-pick';
import { localize, t } from '../core/localize';
import { FailedAfterAnswers } from '../core/run-command';
import { surroundingsOf } from '../topologies/wizard/draft';

/** Asks only which exercise, unless it is run on the one before. Creates its nodes, and opens the dashboard with its steps. */
export const startExerciseCommand: Command = async (from, [on]) => {
  const previous = typeof on === 'string' ? from.monitor.store.get(on)?.exercise : undefined;
  const next = previous && nextExercise(previous.shape);
  const context = next ? from : await chooseEngine(from, []);
  await context.monitor.connect();
  const items = EXERCISE_ORDER.map((shape) => ({
    label: localize(wordsText(WIRING_PLANS[shape].title ?? '')),
    description: t('{0} steps', STEPS[shape].length),
    detail: localize(wordsText(WIRING_PLANS[shape].summary ?? '')),
    shape,
  }));
  const shape = next ?? (await quickPick(items, { placeHolder: t('Select an exercise') })).shape;
  // The next exercise must not fail on an image that the user has already had to replace.
  await beginExercise(context, WIRING_PLANS[shape], next && from.monitor.store.get(String(on))?.spec?.image);
};

export async function beginExercise(
  context: CommandContext,
  plan: ExercisePlan,
  image?: string,
): Promise<void> {
  const { monitor, log } = context;
  const { defaultImage, takenNames, withFreePorts, localImages } = await surroundingsOf(monitor);
  const taken = await takenNames();
  let name = 'learn';
  for (let n = 2; taken.includes(name); n++) name = `learn${n}`;
  const spec = exerciseSpec(plan, name, image ?? defaultImage);
  const id = await withNotificationProgress(log, t('Creating {0}', name), true, async (operation) =>
    startExercise(context, await withFreePorts(spec), operation, plan),
  ).catch(async (error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    const present = error.remedies.includes('chooseImage') ? serverImagesAmong(await localImages()) : [];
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
  context.reveal(id).catch((error: unknown) => log.warn(`after creation: ${errorMessage(error)}`));
  context.openDashboard(id);
}

export const nextExerciseCommand: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select an exercise'), 'exerciseDone');
  await startExerciseCommand(context, [topology.id]);
};

export const doExerciseStepCommand: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select an exercise'), 'exerciseStep');
  await runWithProgress(context, t('Do It for Me'), (operation) =>
    doExerciseStep(context, topology, operation),
  );
};

export const endExerciseCommand: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select an exercise'), 'exercise');
  if (currentStep(topology)) {
    const detail = t(
      'You cannot resume the exercise. Its nodes stay as they are, and any that you have not connected yet are reported as a problem.',
    );
    await askInDialog(t('End this exercise?'), detail, t('End Exercise'));
  }
  await endExercise(context, topology);
};
