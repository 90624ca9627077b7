import { window } from 'vscode';
import { doExerciseStep, endExercise, exerciseSpec, startExercise } from '../../../app/exercise/exercise';
import { EXERCISES } from '../../../domain/exercise/lessons';
import { currentStep, EXERCISE_ORDER, nextExercise, STEPS } from '../../../domain/exercise/progress';
import { Cancelled, errorMessage } from '../../../domain/failure';
import { text } from '../../../domain/text';
import type { Command } from '../../command-context';
import { localize, t } from '../../localize';
import { surroundingsOf } from '../../wizard/draft';
import { askingAboutLoss } from '../dialogs/accept-loss';
import { chooseEngine, pickTopology } from '../dialogs/pick';
import { withNotificationProgress } from '../dialogs/progress';
import { quickPick } from '../dialogs/quick-pick';

/** Asks only which exercise, unless it is run on the one before. Creates its nodes, and opens the dashboard with its steps. */
export const startExerciseCommand: Command = async (from, [on]) => {
  const previous = typeof on === 'string' ? from.monitor.store.get(on)?.exercise : undefined;
  const next = previous && nextExercise(previous.shape);
  const context = next ? from : await chooseEngine(from, []);
  const { monitor, log } = context;
  const { defaultImage, takenNames, withFreePorts } = await surroundingsOf(monitor);
  const items = EXERCISE_ORDER.map((shape) => ({
    label: localize(EXERCISES[shape].title),
    description: t('{0} steps', STEPS[shape].length),
    detail: localize(EXERCISES[shape].summary),
    shape,
  }));
  const shape = next ?? (await quickPick(items, { placeHolder: t('Select an exercise') })).shape;
  const taken = await takenNames();
  let name = 'learn';
  for (let n = 2; taken.includes(name); n++) name = `learn${n}`;
  const id = await withNotificationProgress(log, t('Creating {0}', name), true, async (operation) =>
    startExercise(context, await withFreePorts(exerciseSpec(shape, name, defaultImage)), operation),
  );
  context.reveal(id).catch((error: unknown) => log.warn(`after creation: ${errorMessage(error)}`));
  context.openDashboard(id);
};

export const nextExerciseCommand: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select an exercise'), 'exerciseDone');
  await startExerciseCommand(context, [topology.id]);
};

export const doExerciseStepCommand: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select an exercise'), 'exerciseStep');
  await askingAboutLoss((acceptLoss) =>
    withNotificationProgress(context.log, t('Do It for Me'), true, (operation) =>
      doExerciseStep(context, topology, { ...operation, acceptLoss }),
    ),
  );
};

export const endExerciseCommand: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select an exercise'), 'exercise');
  if (currentStep(topology)) {
    const end = t('End Exercise');
    const detail = t(
      'You cannot resume the exercise. Its nodes stay as they are, and any that you have not connected yet are reported as a problem.',
    );
    if ((await window.showWarningMessage(t('End this exercise?'), { modal: true, detail }, end)) !== end)
      throw new Cancelled();
  }
  await endExercise(context, topology);
};
