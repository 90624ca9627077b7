import { Uri, window } from 'vscode';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { exerciseSpec } from '../../learn/exercises/exercise';
import { parseExerciseFile } from '../../learn/exercises/file/exercise-file';
import { isExerciseFile } from '../../learn/exercises/file/exercise-file-name';
import { fileMark } from '../../topologies/topology-file/file-mark';
import { baseName } from '../../topologies/topology-file/topology-file-name';
import type { Command } from '../core/command-context';
import { assertTrusted } from '../core/dialogs/confirm';
import { chooseEngine } from '../core/dialogs/pick';
import { confirmWhatRuns, openFile } from '../topologies/topology-file-commands';
import { defaultImage } from '../topologies/wizard/draft';
import { beginExercise } from './exercise';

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
