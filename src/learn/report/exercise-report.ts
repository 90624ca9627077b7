import {
  formatTimestamp,
  notePart,
  type ReportCell,
  type ReportDocument,
  type ReportSection,
  type SectionPart,
} from '../../core/document';
import { joinTexts, nameList, render, type Text, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import { type ExerciseStep, localizedStringToText } from '../../core/stored/exercise-plan';
import {
  type ExerciseProgress,
  type HELP_KINDS,
  notesOf,
  type RecordedReply,
} from '../../core/stored/exercise-progress';
import type { ConsoleEntry } from '../console/entry';
import type { ExerciseWork } from '../exercises/exercise-work';
import { exercisePlanOf, exerciseTextOf, stepRepliesOf } from '../exercises/plan-of';
import { builtInSteps } from '../goals/exercise-steps';
import { allLayoutsOf, containerTable, finalLayout, resultParts } from './exercise-result';
import {
  entryLines,
  groupCommandsByStep,
  isSameConsoleCommand,
  quoteEntry,
  type ReferToAppendix,
  stepParts,
} from './exercise-steps';
import { THEORY } from './exercise-theory';
import { verificationParts } from './exercise-verification';
import { type ExerciseData, REPORT_FORMAT_VERSION, type ReportData } from './report-data';

export interface ExerciseReport extends ReportDocument {
  readonly data: ReportData;
}

/** One chapter for each exercise. @param at ms since 1970 */
export function buildExerciseReport(
  works: readonly ExerciseWork[],
  at: number,
  studentName = '',
): ExerciseReport {
  const appendix = new Appendix();
  const chapters = works.map((work, i): ReportSection => {
    const buildParts = isWiring(work) ? wiringExerciseParts : fileExerciseParts;
    return {
      title: text('Exercise {0}: {1}', i + 1, titleOf(work)),
      parts: buildParts(work, i + 1, (entry) => appendix.referTo(entry, work.entries)),
    };
  });
  return {
    heading: text('Redis exercise report'),
    lead: [
      text('Name: {0}    Student number: ______________', studentName || '______________'),
      ...works.map(describeExercise),
      text(
        'Saved at {0}. The steps show the student’s commands as they were recorded. Topology Lab wrote the explanations, and collected the verification from the servers at the times given. Status replies, files and logs are excerpts.',
        formatTimestamp(at),
      ),
    ],
    sections: [...chapters, ...appendix.sections()],
    data: { format: REPORT_FORMAT_VERSION, name: studentName, exercises: works.map(gradingDataOf) },
  };
}

const isWiring = ({ progress }: ExerciseWork): boolean => builtInSteps(progress).length > 0;

const titleOf = ({ progress }: ExerciseWork): Text =>
  exerciseTextOf(progress, exercisePlanOf(progress).title);

/** Returns the data that is graded. The page's text is made from it too, so that the two agree. */
function gradingDataOf({ origin, progress, entries, attempts }: ExerciseWork): ExerciseData {
  const { title, steps } = exercisePlanOf(progress);
  const { done } = progress;
  return {
    exercise: render(localizedStringToText(title)),
    origin,
    done,
    steps: steps.length,
    attempts: attempts.length,
    answers: notesOf(progress, 'answer').map(({ step, choice }) => {
      const rightChoice = step < done ? steps[step]?.question?.answer : undefined;
      return {
        step: step + 1,
        choice,
        ...(rightChoice !== undefined && { isRight: choice === rightChoice }),
      };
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

const HELP_BUTTON_LABELS: Readonly<Record<(typeof HELP_KINDS)[number], Text>> = {
  hint: text('Hint'),
  findings: text('Show Findings'),
  solution: text('Show Commands'),
  doItForMe: text('Do It for Me'),
};

function helpSentence(used: ExerciseData['help']): Text | undefined {
  const names = joinTexts([...new Set(used.map(({ help }) => HELP_BUTTON_LABELS[help]))], ', ');
  return names && text('Help used: {0}.', names);
}

/** @param stepNumber from 1 */
function helpParts({ help }: ExerciseData, stepNumber: number): SectionPart[] {
  const sentence = helpSentence(help.filter(({ step }) => step === stepNumber));
  return sentence ? [notePart(sentence)] : [];
}

/** How far an exercise has got, with whose help, and whether its result works. */
function describeExercise(work: ExerciseWork): Text {
  const { done, steps, answers, help, attempts } = gradingDataOf(work);
  const helpedSteps = help.flatMap((one) => (one.help === 'doItForMe' ? [one.step] : []));
  const gradedAnswers = answers.filter(({ isRight }) => isRight !== undefined);
  const sentences = [
    helpedSteps.length > 0
      ? text(
          'Steps done: {0} of {1}. The “Do It for Me” button was used in step {2}.',
          done,
          steps,
          nameList(helpedSteps),
        )
      : text('Steps done: {0} of {1}.', done, steps),
    gradedAnswers.length > 0 &&
      text(
        'Right answers: {0} of {1}.',
        gradedAnswers.filter(({ isRight }) => isRight).length,
        gradedAnswers.length,
      ),
    help.length > helpedSteps.length && helpSentence(help),
    exercisePlanOf(work.progress).kind === 'repair' &&
      !help.some((one) => one.help === 'findings') &&
      text('The findings were not asked for.'),
    attempts > 1 && text('Attempts: {0}. Answers and help are those of the one shown.', attempts),
    isWiring(work) && findingsSentence(work),
  ].flatMap((sentence) => sentence || []);
  const title = titleOf(work);
  const body = joinTexts(sentences, ' ') ?? '';
  return isWiring(work) ? text('{0} exercise. {1}', title, body) : text('{0}: {1}', title, body);
}

function findingsSentence({ findings, layout }: ExerciseWork): Text {
  if (!findings)
    return layout.some(({ role }) => role)
      ? text('It was not checked for findings.')
      : text('The nodes are not running, so they were not checked again.');
  const [worst] = findings;
  return worst
    ? text('Open findings: {0}. The worst: {1}', findings.length, worst.what)
    : text('No finding is open.');
}

const heading = (title: Text): SectionPart => ({ kind: 'heading', title });

function fileExerciseParts(work: ExerciseWork, chapter: number, refer: ReferToAppendix): SectionPart[] {
  const { title, summary: aim = title } = exercisePlanOf(work.progress);
  return [
    heading(text('{0}.1 Aim', chapter)),
    notePart(exerciseTextOf(work.progress, aim)),
    heading(text('{0}.2 Environment', chapter)),
    ...environmentParts(work),
    heading(text('{0}.3 Steps', chapter)),
    ...fileStepParts(work, refer),
  ];
}

function wiringExerciseParts(work: ExerciseWork, chapter: number, refer: ReferToAppendix): SectionPart[] {
  const { progress, layout, entries, findings = [] } = work;
  const { shape, done } = progress;
  const ids = builtInSteps(progress);
  const data = gradingDataOf(work);
  const { aim, benefits, how, limits, outcome, question } = THEORY[shape];
  // A cluster's outcome says nothing about keys, which are its last step.
  const isBuilt = ids.slice(done).every((step) => step === 'spread');
  const openFindings = findings.map(({ what, why }) => notePart(text('{0}. {1}', what, why)));
  const stepTitle = (i: number): Text =>
    text('Step {0}. {1}', i + 1, exerciseTextOf(progress, exercisePlanOf(progress).steps[i]?.title ?? ''));
  return [
    heading(text('{0}.1 Aim', chapter)),
    notePart(aim),
    { kind: 'subheading', title: text('Why it is used') },
    { kind: 'list', items: benefits },
    { kind: 'subheading', title: text('How it works') },
    { kind: 'list', items: how },
    notePart(limits),
    heading(text('{0}.2 Environment', chapter)),
    ...environmentParts(work),
    heading(text('{0}.3 Steps', chapter)),
    ...groupCommandsByStep(entries, ids, allLayoutsOf(layout, entries)).flatMap((step, i) => [
      ...stepParts(step, stepTitle(i), i < done, refer),
      ...helpParts(data, i + 1),
    ]),
    heading(text('{0}.4 Verification', chapter)),
    ...verificationParts(shape, entries),
    heading(text('{0}.5 Result', chapter)),
    notePart(isBuilt ? outcome : text('Steps done: {0} of {1}.', done, ids.length)),
    ...resultParts(finalLayout(layout, entries)),
    ...(openFindings.length > 0
      ? [{ kind: 'subheading', title: text('Open findings') } as const, ...openFindings]
      : []),
    heading(text('{0}.6 Conclusions', chapter)),
    notePart(question),
    { kind: 'blank' },
  ];
}

function environmentParts(work: ExerciseWork): SectionPart[] {
  const { engine, image, network, subnet, dockerRun } = work;
  const layout = finalLayout(work.layout, work.entries);
  const version = layout.nodes.find((node) => node.version)?.version;
  const dockerRunIntro = text(
    'Topology Lab created the network and the containers, as these commands would. --network and --ip give a container its address, and -p publishes its port on the host.',
  );
  return [
    {
      kind: 'grid',
      head: [
        text('Container engine version'),
        text('Image'),
        text('Server version'),
        text('Network'),
        text('Subnet'),
      ],
      rows: [[engine, image, version, network, subnet].map((fact) => fact ?? '–')],
    },
    // Roles and slots can be the cause.
    ...(isOpenRepair(work.progress) ? [] : [containerTable(layout)]),
    ...(dockerRun.length > 0
      ? [notePart(dockerRunIntro), { kind: 'commands', lines: dockerRun } as const]
      : []),
  ];
}

/** The replies that are too long for their steps, and that the report has nowhere else. */
class Appendix {
  readonly #entries: ConsoleEntry[] = [];

  /**
   * Says where to find a long reply, and adds it if necessary.
   * @param transcript that of the entry's exercise
   */
  referTo(entry: ConsoleEntry, transcript: readonly ConsoleEntry[]): Text {
    if (transcript.some((one) => one.evidence && isSameConsoleCommand(one, entry)))
      return text('The long reply is left out. The verification below repeats this command.');
    const existingIndex = this.#entries.findIndex(
      (one) => isSameConsoleCommand(one, entry) && deepEqual(one.reply, entry.reply),
    );
    const number = existingIndex < 0 ? this.#entries.push(entry) : existingIndex + 1;
    return text('The reply is in the appendix of this report, under {0}', `A${number}`);
  }

  sections(): ReportSection[] {
    const parts = this.#entries.map((entry, i): SectionPart => {
      const [command = '', ...lines] = quoteEntry(entry);
      return {
        kind: 'folded',
        summary: text('{0}  {1}', `A${i + 1}`, command),
        parts: [{ kind: 'lines', lines }],
      };
    });
    return parts.length > 0 ? [{ title: text('Appendix: long replies'), parts }] : [];
  }
}

/** Whether the learner has yet to find or name the cause of a fault. */
function isOpenRepair(progress: ExerciseProgress): boolean {
  const { kind, steps } = exercisePlanOf(progress);
  return kind === 'repair' && progress.done < steps.length;
}

/** The steps of an exercise whose checks are in its file. Nothing is given away about the steps that lie ahead. */
function fileStepParts(work: ExerciseWork, refer: ReferToAppendix): SectionPart[] {
  const { progress, entries } = work;
  const data = gradingDataOf(work);
  const isSecret = isOpenRepair(progress);
  const notDone = notePart(text('This step is not done.'));
  return exercisePlanOf(progress).steps.flatMap((step, i): SectionPart[] => {
    const isDone = i < progress.done;
    const title = text('Step {0}. {1}', i + 1, exerciseTextOf(progress, step.title));
    if (i > progress.done) return isSecret ? [] : [{ kind: 'subheading', title }, notDone];
    const stepEntries = entries.filter(
      (entry) => entry.step === i && ['user', 'action', 'lab'].includes(entry.by),
    );
    return [
      { kind: 'subheading', title },
      notePart(exerciseTextOf(progress, step.text)),
      ...questionParts(progress, step, i),
      ...captioned(
        text('Commands in the console, and node actions:'),
        stepEntries.flatMap((entry) => entryLines(entry, refer)),
      ),
      ...captioned(text('What the servers replied:'), stepRepliesOf(progress, i).flatMap(replyLines)),
      ...(isDone && step.explanation && !isSecret
        ? [notePart(exerciseTextOf(progress, step.explanation))]
        : []),
      ...helpParts(data, i + 1),
      ...(isDone ? [] : [notDone]),
    ];
  });
}

const captioned = (caption: Text, lines: readonly ReportCell[]): SectionPart[] =>
  lines.length > 0 ? [notePart(caption), { kind: 'lines', lines }] : [];

const replyLines = (seen: RecordedReply): ReportCell[] =>
  seen.what ? [seen.what] : quoteEntry({ ...seen, id: '', revision: 0, at: 0, by: 'step', state: 'done' });

function questionParts(progress: ExerciseProgress, { question }: ExerciseStep, index: number): SectionPart[] {
  if (!question) return [];
  const [answer] = notesOf(progress, 'answer', index);
  const questionNote = notePart(exerciseTextOf(progress, question.text));
  if (!answer) return [questionNote];
  const choice = (number: number): Text =>
    text('{0}. {1}', number, exerciseTextOf(progress, question.choices[number - 1] ?? ''));
  const rightChoice = index < progress.done ? question.answer : undefined;
  const givenChoice = choice(answer.choice);
  return [
    questionNote,
    rightChoice === undefined
      ? { kind: 'grid', head: [text('The student’s answer')], rows: [[givenChoice]] }
      : {
          kind: 'grid',
          head: [text('The student’s answer'), text('The right answer')],
          rows: [
            [text('{0} {1}', rightChoice === answer.choice ? '✓' : '✗', givenChoice), choice(rightChoice)],
          ],
        },
  ];
}
