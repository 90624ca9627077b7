import {
  formatTimestamp,
  noteReportPart,
  type ReportCell,
  type ReportDocument,
  type ReportPart,
  type ReportSection,
} from '../../core/document';
import { joinTexts, nameList, render, type Text, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import { type ExerciseStep, localizedStringToText } from '../../core/stored/exercise-plan';
import {
  type EXERCISE_HELP_KINDS,
  type ExerciseProgress,
  exerciseNotesOfKind,
  type RecordedReply,
} from '../../core/stored/exercise-progress';
import type { ConsoleEntry } from '../console/entry';
import type { ExerciseAttemptWithTranscript } from '../exercises/exercise-attempt';
import { exercisePlanOf, planTextWithNodeNames, recordedRepliesOfStep } from '../exercises/plan-of';
import { builtInStepsOf } from '../goals/exercise-steps';
import {
  allRecordedNodeInfos,
  containerTable,
  finalNodeInfosOf,
  resultDiagramParts,
} from './exercise-result';
import {
  commandAndReplyLines,
  consoleEntryReportLines,
  groupCommandsByStep,
  isSameConsoleCommand,
  type ReferToAppendix,
  setupStepReportParts,
} from './exercise-steps';
import { THEORY_BY_SHAPE } from './exercise-theory';
import { verificationParts } from './exercise-verification';
import { type ExerciseGradingData, REPORT_FORMAT_VERSION, type ReportGradingData } from './report-data';

export interface ExerciseReport extends ReportDocument {
  readonly data: ReportGradingData;
}

/** One chapter for each exercise. @param at ms since 1970 */
export function buildExerciseReport(
  attempts: readonly ExerciseAttemptWithTranscript[],
  at: number,
  studentName = '',
): ExerciseReport {
  const appendix = new Appendix();
  const chapters = attempts.map((attempt, i): ReportSection => {
    const buildChapterParts = isWiringExercise(attempt) ? wiringExerciseParts : fileDefinedExerciseParts;
    return {
      title: text('Exercise {0}: {1}', i + 1, titleOf(attempt)),
      parts: buildChapterParts(attempt, i + 1, (entry) => appendix.referTo(entry, attempt.entries)),
    };
  });
  return {
    heading: text('Redis exercise report'),
    introduction: [
      text('Name: {0}    Student number: ______________', studentName || '______________'),
      ...attempts.map(describeExercise),
      text(
        'Saved at {0}. The steps show the student’s commands as they were recorded. Topology Lab wrote the explanations, and collected the verification from the servers at the times given. Status replies, files and logs are excerpts.',
        formatTimestamp(at),
      ),
    ],
    sections: [...chapters, ...appendix.sections()],
    data: { format: REPORT_FORMAT_VERSION, name: studentName, exercises: attempts.map(gradingDataOf) },
  };
}

const isWiringExercise = ({ progress }: ExerciseAttemptWithTranscript): boolean =>
  builtInStepsOf(progress).length > 0;

const titleOf = ({ progress }: ExerciseAttemptWithTranscript): Text =>
  planTextWithNodeNames(progress, exercisePlanOf(progress).title);

/** Returns the data that is graded. The page's text is made from it too, so that the two agree. */
function gradingDataOf({
  origin,
  progress,
  entries,
  attempts,
}: ExerciseAttemptWithTranscript): ExerciseGradingData {
  const { title, steps } = exercisePlanOf(progress);
  const { done } = progress;
  return {
    exercise: render(localizedStringToText(title)),
    origin,
    done,
    steps: steps.length,
    attempts: attempts.length,
    answers: exerciseNotesOfKind(progress, 'answer').map(({ step, choice }) => {
      const rightChoice = step < done ? steps[step]?.question?.answer : undefined;
      return {
        step: step + 1,
        choice,
        ...(rightChoice !== undefined && { isRight: choice === rightChoice }),
      };
    }),
    help: steps.flatMap((_, i) => {
      const usedHelpKinds = new Set(exerciseNotesOfKind(progress, 'help', i).map(({ help }) => help));
      // An exercise without notes has only its transcript.
      if (entries.some(({ by, step = 0 }) => by === 'lab' && Math.min(step, steps.length - 1) === i))
        usedHelpKinds.add('doItForMe');
      return [...usedHelpKinds].map((help) => ({ step: i + 1, help }));
    }),
  };
}

const HELP_BUTTON_LABELS: Readonly<Record<(typeof EXERCISE_HELP_KINDS)[number], Text>> = {
  hint: text('Hint'),
  findings: text('Show Findings'),
  solution: text('Show Commands'),
  doItForMe: text('Do It for Me'),
};

function helpSentence(helpUses: ExerciseGradingData['help']): Text | undefined {
  const names = joinTexts([...new Set(helpUses.map(({ help }) => HELP_BUTTON_LABELS[help]))], ', ');
  return names && text('Help used: {0}.', names);
}

/** @param stepNumber from 1 */
function helpParts({ help }: ExerciseGradingData, stepNumber: number): ReportPart[] {
  const sentence = helpSentence(help.filter(({ step }) => step === stepNumber));
  return sentence ? [noteReportPart(sentence)] : [];
}

/** How far an exercise has got, with whose help, and whether its result works. */
function describeExercise(attempt: ExerciseAttemptWithTranscript): Text {
  const { done, steps, answers, help, attempts } = gradingDataOf(attempt);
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
    exercisePlanOf(attempt.progress).kind === 'repair' &&
      !help.some((one) => one.help === 'findings') &&
      text('The findings were not asked for.'),
    attempts > 1 && text('Attempts: {0}. Answers and help are those of the one shown.', attempts),
    isWiringExercise(attempt) && findingsSentence(attempt),
  ].flatMap((sentence) => sentence || []);
  const title = titleOf(attempt);
  const body = joinTexts(sentences, ' ') ?? '';
  return isWiringExercise(attempt) ? text('{0} exercise. {1}', title, body) : text('{0}: {1}', title, body);
}

function findingsSentence({ findings, layout }: ExerciseAttemptWithTranscript): Text {
  if (!findings)
    return layout.some(({ role }) => role)
      ? text('It was not checked for findings.')
      : text('The nodes are not running, so they were not checked again.');
  const [worst] = findings;
  return worst
    ? text('Open findings: {0}. The worst: {1}', findings.length, worst.what)
    : text('No finding is open.');
}

const headingPart = (title: Text): ReportPart => ({ kind: 'heading', title });

function fileDefinedExerciseParts(
  attempt: ExerciseAttemptWithTranscript,
  chapter: number,
  referToAppendix: ReferToAppendix,
): ReportPart[] {
  const { title, summary: aim = title } = exercisePlanOf(attempt.progress);
  return [
    headingPart(text('{0}.1 Aim', chapter)),
    noteReportPart(planTextWithNodeNames(attempt.progress, aim)),
    headingPart(text('{0}.2 Environment', chapter)),
    ...environmentParts(attempt),
    headingPart(text('{0}.3 Steps', chapter)),
    ...fileDefinedStepParts(attempt, referToAppendix),
  ];
}

function wiringExerciseParts(
  attempt: ExerciseAttemptWithTranscript,
  chapter: number,
  referToAppendix: ReferToAppendix,
): ReportPart[] {
  const { progress, layout, entries, findings = [] } = attempt;
  const { shape, done } = progress;
  const stepIds = builtInStepsOf(progress);
  const data = gradingDataOf(attempt);
  const { aim, benefits, mechanism: how, limits, outcome, question } = THEORY_BY_SHAPE[shape];
  // A cluster's outcome says nothing about keys, which are its last step.
  const isTopologyBuilt = stepIds.slice(done).every((step) => step === 'spread');
  const openFindings = findings.map(({ what, why }) => noteReportPart(text('{0}. {1}', what, why)));
  const stepTitle = (i: number): Text =>
    text(
      'Step {0}. {1}',
      i + 1,
      planTextWithNodeNames(progress, exercisePlanOf(progress).steps[i]?.title ?? ''),
    );
  return [
    headingPart(text('{0}.1 Aim', chapter)),
    noteReportPart(aim),
    { kind: 'subheading', title: text('Why it is used') },
    { kind: 'list', items: benefits },
    { kind: 'subheading', title: text('How it works') },
    { kind: 'list', items: how },
    noteReportPart(limits),
    headingPart(text('{0}.2 Environment', chapter)),
    ...environmentParts(attempt),
    headingPart(text('{0}.3 Steps', chapter)),
    ...groupCommandsByStep(entries, stepIds, allRecordedNodeInfos(layout, entries)).flatMap((step, i) => [
      ...setupStepReportParts(step, stepTitle(i), i < done, referToAppendix),
      ...helpParts(data, i + 1),
    ]),
    headingPart(text('{0}.4 Verification', chapter)),
    ...verificationParts(shape, entries),
    headingPart(text('{0}.5 Result', chapter)),
    noteReportPart(isTopologyBuilt ? outcome : text('Steps done: {0} of {1}.', done, stepIds.length)),
    ...resultDiagramParts(finalNodeInfosOf(layout, entries)),
    ...(openFindings.length > 0
      ? [{ kind: 'subheading', title: text('Open findings') } as const, ...openFindings]
      : []),
    headingPart(text('{0}.6 Conclusions', chapter)),
    noteReportPart(question),
    { kind: 'blank' },
  ];
}

function environmentParts(attempt: ExerciseAttemptWithTranscript): ReportPart[] {
  const { engine, image, network, subnet, dockerRun } = attempt;
  const layout = finalNodeInfosOf(attempt.layout, attempt.entries);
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
    ...(isUnfinishedRepair(attempt.progress) ? [] : [containerTable(layout)]),
    ...(dockerRun.length > 0
      ? [noteReportPart(dockerRunIntro), { kind: 'commands', lines: dockerRun } as const]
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
    const parts = this.#entries.map((entry, i): ReportPart => {
      const [command = '', ...lines] = commandAndReplyLines(entry);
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
function isUnfinishedRepair(progress: ExerciseProgress): boolean {
  const { kind, steps } = exercisePlanOf(progress);
  return kind === 'repair' && progress.done < steps.length;
}

/** The steps of an exercise whose checks are in its file. Nothing is given away about the steps that lie ahead. */
function fileDefinedStepParts(
  attempt: ExerciseAttemptWithTranscript,
  referToAppendix: ReferToAppendix,
): ReportPart[] {
  const { progress, entries } = attempt;
  const data = gradingDataOf(attempt);
  const mustHideCause = isUnfinishedRepair(progress);
  const notDoneNote = noteReportPart(text('This step is not done.'));
  return exercisePlanOf(progress).steps.flatMap((step, i): ReportPart[] => {
    const isDone = i < progress.done;
    const title = text('Step {0}. {1}', i + 1, planTextWithNodeNames(progress, step.title));
    if (i > progress.done) return mustHideCause ? [] : [{ kind: 'subheading', title }, notDoneNote];
    const stepEntries = entries.filter(
      (entry) => entry.step === i && ['user', 'action', 'lab'].includes(entry.by),
    );
    return [
      { kind: 'subheading', title },
      noteReportPart(planTextWithNodeNames(progress, step.text)),
      ...questionParts(progress, step, i),
      ...captionedLinesParts(
        text('Commands in the console, and node actions:'),
        stepEntries.flatMap((entry) => consoleEntryReportLines(entry, referToAppendix)),
      ),
      ...captionedLinesParts(
        text('What the servers replied:'),
        recordedRepliesOfStep(progress, i).flatMap(replyLines),
      ),
      ...(isDone && step.explanation && !mustHideCause
        ? [noteReportPart(planTextWithNodeNames(progress, step.explanation))]
        : []),
      ...helpParts(data, i + 1),
      ...(isDone ? [] : [notDoneNote]),
    ];
  });
}

const captionedLinesParts = (caption: Text, lines: readonly ReportCell[]): ReportPart[] =>
  lines.length > 0 ? [noteReportPart(caption), { kind: 'lines', lines }] : [];

const replyLines = (recordedReply: RecordedReply): ReportCell[] =>
  recordedReply.what
    ? [recordedReply.what]
    : commandAndReplyLines({ ...recordedReply, id: '', revision: 0, at: 0, by: 'step', state: 'done' });

function questionParts(progress: ExerciseProgress, { question }: ExerciseStep, index: number): ReportPart[] {
  if (!question) return [];
  const [answer] = exerciseNotesOfKind(progress, 'answer', index);
  const questionNote = noteReportPart(planTextWithNodeNames(progress, question.text));
  if (!answer) return [questionNote];
  const describeChoice = (number: number): Text =>
    text('{0}. {1}', number, planTextWithNodeNames(progress, question.choices[number - 1] ?? ''));
  const rightChoice = index < progress.done ? question.answer : undefined;
  const givenChoice = describeChoice(answer.choice);
  return [
    questionNote,
    rightChoice === undefined
      ? { kind: 'grid', head: [text('The student’s answer')], rows: [[givenChoice]] }
      : {
          kind: 'grid',
          head: [text('The student’s answer'), text('The right answer')],
          rows: [
            [
              text('{0} {1}', rightChoice === answer.choice ? '✓' : '✗', givenChoice),
              describeChoice(rightChoice),
            ],
          ],
        },
  ];
}
