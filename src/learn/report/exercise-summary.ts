import { note, type SectionPart } from '../../core/document';
import { wordsText } from '../../core/model/exercise-plan';
import { type HELP, notesOf } from '../../core/model/exercise-progress';
import { joinTexts, render, type Text, text } from '../../core/model/text';
import type { ExerciseWork } from '../exercises/exercise-work';
import { planOf } from '../exercises/plan-of';
import type { ExerciseData } from './report-data';

/** What is graded. The page's words are made of it too, so that the two agree. */
export function summarize({ origin, progress, entries, attempts }: ExerciseWork): ExerciseData {
  const { title, steps } = planOf(progress);
  const { done } = progress;
  return {
    exercise: render(wordsText(title)),
    origin,
    done,
    steps: steps.length,
    attempts: attempts.length,
    answers: notesOf(progress, 'answer').map(({ step, choice }) => {
      const right = step < done ? steps[step]?.question?.answer : undefined;
      return { step: step + 1, choice, ...(right !== undefined && { isRight: choice === right }) };
    }),
    help: steps.flatMap((_, i) => {
      const used = new Set(notesOf(progress, 'help', i).map(({ help }) => help));
      // An exercise without notes has only its transcript.
      if (entries.some(({ by, step = 0 }) => by === 'lab' && Math.min(step, steps.length - 1) === i))
        used.add('doItForMe');
      return [...used].map((help) => ({ step: i + 1, help }));
    }),
  };
}

const BUTTONS: Readonly<Record<(typeof HELP)[number], Text>> = {
  hint: text('Hint'),
  findings: text('Show Findings'),
  solution: text('Show Commands'),
  doItForMe: text('Do It for Me'),
};

export function helpSentence(used: ExerciseData['help']): Text | undefined {
  const names = joinTexts([...new Set(used.map(({ help }) => BUTTONS[help]))], ', ');
  return names && text('Help used: {0}.', names);
}

/** @param number of the step, from 1 */
export function helpParts({ help }: ExerciseData, number: number): SectionPart[] {
  const sentence = helpSentence(help.filter(({ step }) => step === number));
  return sentence ? [note(sentence)] : [];
}
