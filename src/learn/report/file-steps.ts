import { type Cell, note, type SectionPart } from '../../core/document';
import type { ExerciseStep } from '../../core/model/exercise-plan';
import { type ExerciseProgress, notesOf, type Seen } from '../../core/model/exercise-progress';
import { type Text, text } from '../../core/model/text';
import type { ExerciseWork } from '../exercises/exercise-work';
import { planOf, wordsIn } from '../exercises/plan-of';
import { evidenceOf } from '../exercises/runner/step-state';
import { entryLines, quoted, type Refer } from './exercise-steps';
import { helpParts, summarize } from './exercise-summary';

/** Whether the learner has yet to find or name the cause of a fault. */
export function isOpenRepair(progress: ExerciseProgress): boolean {
  const { kind, steps } = planOf(progress);
  return kind === 'repair' && progress.done < steps.length;
}

/** The steps of an exercise whose checks are in its file. Of those that lie ahead, nothing is given away. */
export function fileStepParts(work: ExerciseWork, refer: Refer): SectionPart[] {
  const { progress, entries } = work;
  const data = summarize(work);
  const isSecret = isOpenRepair(progress);
  const notDone = note(text('This step is not done.'));
  return planOf(progress).steps.flatMap((step, i): SectionPart[] => {
    const isDone = i < progress.done;
    const title = text('Step {0}. {1}', i + 1, wordsIn(progress, step.title));
    if (i > progress.done) return isSecret ? [] : [{ kind: 'subheading', title }, notDone];
    const own = entries.filter((entry) => entry.step === i && ['user', 'action', 'lab'].includes(entry.by));
    return [
      { kind: 'subheading', title },
      note(wordsIn(progress, step.text)),
      ...questionParts(progress, step, i),
      ...captioned(
        text('Commands in the console, and node actions:'),
        own.flatMap((entry) => entryLines(entry, refer)),
      ),
      ...captioned(text('What the servers replied:'), evidenceOf(progress, i).flatMap(seenLines)),
      ...(isDone && step.explanation && !isSecret ? [note(wordsIn(progress, step.explanation))] : []),
      ...helpParts(data, i + 1),
      ...(isDone ? [] : [notDone]),
    ];
  });
}

const captioned = (caption: Text, lines: readonly Cell[]): SectionPart[] =>
  lines.length > 0 ? [note(caption), { kind: 'lines', lines }] : [];

const seenLines = (seen: Seen): Cell[] =>
  seen.what ? [seen.what] : quoted({ ...seen, id: '', revision: 0, at: 0, by: 'step', state: 'done' });

function questionParts(progress: ExerciseProgress, { question }: ExerciseStep, index: number): SectionPart[] {
  if (!question) return [];
  const [answer] = notesOf(progress, 'answer', index);
  const asked = note(wordsIn(progress, question.text));
  if (!answer) return [asked];
  const choice = (number: number): Text =>
    text('{0}. {1}', number, wordsIn(progress, question.choices[number - 1] ?? ''));
  const right = index < progress.done ? question.answer : undefined;
  const given = choice(answer.choice);
  return [
    asked,
    right === undefined
      ? { kind: 'grid', head: [text('The student’s answer')], rows: [[given]] }
      : {
          kind: 'grid',
          head: [text('The student’s answer'), text('The right answer')],
          rows: [[text('{0} {1}', right === answer.choice ? '✓' : '✗', given), choice(right)]],
        },
  ];
}
