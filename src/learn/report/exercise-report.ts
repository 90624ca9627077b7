import { type Document, note, type Section, type SectionPart, stamp } from '../../core/document';
import { wordsText } from '../../core/model/exercise-plan';
import type { ExerciseProgress } from '../../core/model/exercise-progress';
import { STEPS } from '../../core/model/exercise-steps';
import type { Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { nameList, type Text, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { ConsoleEntry } from '../console/entry';
import { WIRING_PLANS } from '../exercises/plan-of';
import { containerTable, finalLayout, layoutsOf, resultParts } from './exercise-result';
import { byStep, isSameCommand, quoted, stepParts, wasHelped } from './exercise-steps';
import { THEORY } from './exercise-theory';
import { verificationParts } from './exercise-verification';

/** What a learner has done in one exercise. */
export interface ExerciseWork {
  readonly topology: TopologySnapshot;
  readonly progress: ExerciseProgress;
  readonly entries: readonly ConsoleEntry[];
  /** The version of the container engine. */
  readonly engine: string | undefined;
  readonly subnet: string | undefined;
  readonly dockerRun: readonly string[];
  /** The errors and warnings that it has now; undefined if no node responds. */
  readonly findings: readonly Finding[] | undefined;
}

/** One chapter for each exercise. @param at ms since 1970 */
export function exerciseDocument(works: readonly ExerciseWork[], at: number): Document {
  const appendix = new Appendix();
  const chapters = works.map((work, i) => chapter(work, i + 1, appendix));
  return {
    heading: text('Redis exercise report'),
    lead: [
      text('Name: ______________    Student number: ______________'),
      ...works.map(summary),
      text(
        'Saved at {0}. The steps show the student’s commands as they were recorded. Topology Lab wrote the explanations, and collected the verification from the servers at the times given. Status replies, files and logs are excerpts.',
        stamp(at),
      ),
    ],
    sections: [...chapters, ...appendix.sections()],
  };
}

/** How far an exercise has got, with whose help, and whether its result works. */
function summary({ topology, progress: { shape, done }, entries, findings }: ExerciseWork): Text {
  const steps = byStep(entries, STEPS[shape], layoutsOf(topology, entries));
  const helped = steps.flatMap((step, i) => (wasHelped(step) ? [i + 1] : []));
  const progress =
    helped.length > 0
      ? text(
          'Steps done: {0} of {1}. The “Do It for Me” button was used in step {2}.',
          done,
          steps.length,
          nameList(helped),
        )
      : text('Steps done: {0} of {1}.', done, steps.length);
  return text(
    '{0} exercise. {1} {2}',
    wordsText(WIRING_PLANS[shape].title),
    progress,
    findingsSentence(findings),
  );
}

function findingsSentence(findings: ExerciseWork['findings']): Text {
  if (!findings) return text('The nodes are not running, so they were not checked again.');
  const [worst] = findings;
  return worst
    ? text('Open findings: {0}. The worst: {1}', findings.length, worst.what)
    : text('No finding is open.');
}

const heading = (title: Text): SectionPart => ({ kind: 'heading', title });

function chapter(work: ExerciseWork, number: number, appendix: Appendix): Section {
  const { topology, entries, findings = [] } = work;
  const { shape, done } = work.progress;
  const { aim, why, how, limits, outcome, question } = THEORY[shape];
  // A cluster's outcome says nothing about keys, which are its last step.
  const isBuilt = STEPS[shape].slice(done).every((step) => step === 'spread');
  const open = findings.map(({ what, why }) => note(text('{0}. {1}', what, why)));
  const refer = (entry: ConsoleEntry): Text => appendix.refer(entry, entries);
  return {
    title: text('Exercise {0}: {1}', number, wordsText(WIRING_PLANS[shape].title)),
    parts: [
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
      ...byStep(entries, STEPS[shape], layoutsOf(topology, entries)).flatMap((step, i) =>
        stepParts(step, i + 1, i < done, refer),
      ),
      heading(text('{0}.4 Verification', number)),
      ...verificationParts(shape, entries),
      heading(text('{0}.5 Result', number)),
      note(isBuilt ? outcome : text('Steps done: {0} of {1}.', done, STEPS[shape].length)),
      ...resultParts(finalLayout(topology, entries)),
      ...(open.length > 0 ? [{ kind: 'subheading', title: text('Open findings') } as const, ...open] : []),
      heading(text('{0}.6 Conclusions', number)),
      note(question),
      { kind: 'blank' },
    ],
  };
}

function environmentParts({ topology, entries, engine, subnet, dockerRun }: ExerciseWork): SectionPart[] {
  const container = topology.nodes[0]?.container;
  const layout = finalLayout(topology, entries);
  const version = layout.nodes.find((node) => node.version)?.version;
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
      rows: [[engine, container?.image, version, container?.networkName, subnet].map((fact) => fact ?? '–')],
    },
    containerTable(layout),
    note(
      text(
        'Topology Lab created the network and the containers, as these commands would. --network and --ip give a container its address, and -p publishes its port on the host.',
      ),
    ),
    { kind: 'commands', lines: dockerRun },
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
