import { type Cell, type Document, note, type Section, type SectionPart, stamp } from '../../core/document';
import { type ExerciseStep, wordsText } from '../../core/model/exercise-plan';
import { type ExerciseProgress, type HELP, notesOf, type Seen } from '../../core/model/exercise-progress';
import { builtInSteps } from '../../core/model/exercise-steps';
import { joinTexts, nameList, render, type Text, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { ConsoleEntry } from '../console/entry';
import type { ExerciseWork } from '../exercises/exercise-work';
import { evidenceOf, planOf, wordsIn } from '../exercises/plan-of';
import { containerTable, finalLayout, layoutsOf, resultParts } from './exercise-result';
import { byStep, entryLines, isSameCommand, quoted, type Refer, stepParts } from './exercise-steps';
import { THEORY } from './exercise-theory';
import { verificationParts } from './exercise-verification';
import { type ExerciseData, FORMAT, type ReportData } from './report-data';

export interface ExerciseReport extends Document {
  readonly data: ReportData;
}

/** One chapter for each exercise. @param at ms since 1970 @param name the student's */
export function exerciseDocument(works: readonly ExerciseWork[], at: number, name = ''): ExerciseReport {
  const appendix = new Appendix();
  const chapters = works.map((work, i): Section => {
    const parts = isWiring(work) ? wiringParts : fileParts;
    return {
      title: text('Exercise {0}: {1}', i + 1, titleOf(work)),
      parts: parts(work, i + 1, (entry) => appendix.refer(entry, work.entries)),
    };
  });
  return {
    heading: text('Redis exercise report'),
    lead: [
      text('Name: {0}    Student number: ______________', name || '______________'),
      ...works.map(summary),
      text(
        'Saved at {0}. The steps show the student’s commands as they were recorded. Topology Lab wrote the explanations, and collected the verification from the servers at the times given. Status replies, files and logs are excerpts.',
        stamp(at),
      ),
    ],
    sections: [...chapters, ...appendix.sections()],
    data: { format: FORMAT, name, exercises: works.map(summarize) },
  };
}

const isWiring = ({ progress }: ExerciseWork): boolean => builtInSteps(progress).length > 0;

const titleOf = ({ progress }: ExerciseWork): Text => wordsIn(progress, planOf(progress).title);

/** What is graded. The page's words are made of it too, so that the two agree. */
function summarize({ origin, progress, entries, attempts }: ExerciseWork): ExerciseData {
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

function helpSentence(used: ExerciseData['help']): Text | undefined {
  const names = joinTexts([...new Set(used.map(({ help }) => BUTTONS[help]))], ', ');
  return names && text('Help used: {0}.', names);
}

/** @param number of the step, from 1 */
function helpParts({ help }: ExerciseData, number: number): SectionPart[] {
  const sentence = helpSentence(help.filter(({ step }) => step === number));
  return sentence ? [note(sentence)] : [];
}

/** How far an exercise has got, with whose help, and whether its result works. */
function summary(work: ExerciseWork): Text {
  const { done, steps, answers, help, attempts } = summarize(work);
  const helped = help.flatMap((one) => (one.help === 'doItForMe' ? [one.step] : []));
  const judged = answers.filter(({ isRight }) => isRight !== undefined);
  const sentences = [
    helped.length > 0
      ? text(
          'Steps done: {0} of {1}. The “Do It for Me” button was used in step {2}.',
          done,
          steps,
          nameList(helped),
        )
      : text('Steps done: {0} of {1}.', done, steps),
    judged.length > 0 &&
      text('Right answers: {0} of {1}.', judged.filter(({ isRight }) => isRight).length, judged.length),
    help.length > helped.length && helpSentence(help),
    planOf(work.progress).kind === 'repair' &&
      !help.some((one) => one.help === 'findings') &&
      text('The findings were not asked for.'),
    attempts > 1 && text('Attempts: {0}. Answers and help are those of the one shown.', attempts),
    isWiring(work) && findingsSentence(work),
  ].flatMap((sentence) => sentence || []);
  const title = titleOf(work);
  const all = joinTexts(sentences, ' ') ?? '';
  return isWiring(work) ? text('{0} exercise. {1}', title, all) : text('{0}: {1}', title, all);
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

function fileParts(work: ExerciseWork, number: number, refer: Refer): SectionPart[] {
  const { title, summary: aim = title } = planOf(work.progress);
  return [
    heading(text('{0}.1 Aim', number)),
    note(wordsIn(work.progress, aim)),
    heading(text('{0}.2 Environment', number)),
    ...environmentParts(work),
    heading(text('{0}.3 Steps', number)),
    ...fileStepParts(work, refer),
  ];
}

function wiringParts(work: ExerciseWork, number: number, refer: Refer): SectionPart[] {
  const { progress, layout, entries, findings = [] } = work;
  const { shape, done } = progress;
  const ids = builtInSteps(progress);
  const data = summarize(work);
  const { aim, why, how, limits, outcome, question } = THEORY[shape];
  // A cluster's outcome says nothing about keys, which are its last step.
  const isBuilt = ids.slice(done).every((step) => step === 'spread');
  const open = findings.map(({ what, why }) => note(text('{0}. {1}', what, why)));
  const stepTitle = (i: number): Text =>
    text('Step {0}. {1}', i + 1, wordsIn(progress, planOf(progress).steps[i]?.title ?? ''));
  return [
    heading(text('{0}.1 Aim', number)),
    note(aim),
    { kind: 'subheading', title: text('Why it is used') },
    { kind: 'list', items: why },
    { kind: 'subheading', title: text('How it works') },
    { kind: 'list', items: how },
    note(limits),
    heading(text('{0}.2 Environment', number)),
    ...environmentParts(work),
    heading(text('{0}.3 Steps', number)),
    ...byStep(entries, ids, layoutsOf(layout, entries)).flatMap((step, i) => [
      ...stepParts(step, stepTitle(i), i < done, refer),
      ...helpParts(data, i + 1),
    ]),
    heading(text('{0}.4 Verification', number)),
    ...verificationParts(shape, entries),
    heading(text('{0}.5 Result', number)),
    note(isBuilt ? outcome : text('Steps done: {0} of {1}.', done, ids.length)),
    ...resultParts(finalLayout(layout, entries)),
    ...(open.length > 0 ? [{ kind: 'subheading', title: text('Open findings') } as const, ...open] : []),
    heading(text('{0}.6 Conclusions', number)),
    note(question),
    { kind: 'blank' },
  ];
}

function environmentParts(work: ExerciseWork): SectionPart[] {
  const { engine, image, network, subnet, dockerRun } = work;
  const layout = finalLayout(work.layout, work.entries);
  const version = layout.nodes.find((node) => node.version)?.version;
  const created = text(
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
    ...(dockerRun.length > 0 ? [note(created), { kind: 'commands', lines: dockerRun } as const] : []),
  ];
}

/** The replies that are too long for their steps, and that the report has nowhere else. */
class Appendix {
  readonly #entries: ConsoleEntry[] = [];

  /**
   * Says where to find a long reply, and adds it if necessary.
   * @param transcript that of the entry's exercise
   */
  refer(entry: ConsoleEntry, transcript: readonly ConsoleEntry[]): Text {
    if (transcript.some((one) => one.evidence && isSameCommand(one, entry)))
      return text('The long reply is left out. The verification below repeats this command.');
    const known = this.#entries.findIndex(
      (one) => isSameCommand(one, entry) && deepEqual(one.reply, entry.reply),
    );
    const number = known < 0 ? this.#entries.push(entry) : known + 1;
    return text('The reply is in the appendix of this report, under {0}', `A${number}`);
  }

  sections(): Section[] {
    const parts = this.#entries.map((entry, i): SectionPart => {
      const [command = '', ...lines] = quoted(entry);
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
  const { kind, steps } = planOf(progress);
  return kind === 'repair' && progress.done < steps.length;
}

/** The steps of an exercise whose checks are in its file. Of those that lie ahead, nothing is given away. */
function fileStepParts(work: ExerciseWork, refer: Refer): SectionPart[] {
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
