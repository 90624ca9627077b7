import type { TopologyShape } from '../model/spec';
import type { Text } from '../model/text';
import type { ExerciseNodeNames, ExercisePlan } from './exercise-plan';

/** How far a learner has got with an exercise. */
export interface ExerciseProgress {
  readonly shape: TopologyShape;
  /** How many steps are done. */
  readonly done: number;
  /** By node id: in the replication exercise, and after the failover of the Sentinel exercise. */
  readonly copiedKeys?: Readonly<Record<string, ReplicatedKeyCount>> | undefined;
  /** Oldest first. Without a `start` note, the exercise is the wiring exercise of its shape. */
  readonly notes?: readonly ExerciseNote[] | undefined;
}

/** The keys that a node had as a replica, or when it was first seen promoted. */
export interface ReplicatedKeyCount {
  readonly count: number;
  /** The id of its former history at that time; empty if it had none. */
  readonly history: string;
}

/** What a server replied. Contains no passwords. */
export interface RecordedReply {
  /** Empty for a Docker command or a finding. */
  readonly node: string;
  readonly line: string;
  /** Lines as redis-cli prints them. */
  readonly reply: readonly string[];
  readonly isCut?: boolean | undefined;
  /** The message of a finding. */
  readonly what?: Text | undefined;
}

export const EXERCISE_HELP_KINDS = ['hint', 'findings', 'solution', 'doItForMe'] as const;

/** Something that happened in an exercise. Notes are only ever added, so windows need no lock. `at`: ms since 1970. */
export type ExerciseNote = { readonly at: number } & (
  | { readonly kind: 'start'; readonly plan: ExercisePlan; readonly names: ExerciseNodeNames }
  /** The plan's preparation has ended. */
  | { readonly kind: 'ready' }
  /** `choice` counts from 1. */
  | { readonly kind: 'answer'; readonly step: number; readonly choice: number }
  | { readonly kind: 'help'; readonly step: number; readonly help: (typeof EXERCISE_HELP_KINDS)[number] }
  /** The actions of a step have run, or its checks have passed. Built-in steps have neither note. */
  | { readonly kind: 'ran' | 'done'; readonly step: number; readonly seen: readonly RecordedReply[] }
);

type ExerciseNoteOfKind<Kind> = ExerciseNote & { readonly kind: Kind };

export const exerciseNotesOfKind = <Kind extends ExerciseNote['kind']>(
  { notes = [] }: Pick<ExerciseProgress, 'notes'>,
  kind: Kind,
  step?: number,
): ExerciseNoteOfKind<Kind>[] =>
  notes.filter(
    (note): note is ExerciseNoteOfKind<Kind> =>
      note.kind === kind && (step === undefined || ('step' in note && note.step === step)),
  );

/** Of the notes with one key, the first counts. So an answer cannot be changed, whereas actions can run again. */
export const exerciseNoteDedupKey = (note: ExerciseNote): string =>
  [note.kind, 'step' in note && `${note.step}`, 'help' in note && note.help, note.kind === 'ran' && note.at]
    .filter(Boolean)
    .join('-');

/** Merges two records of progress. @returns `current` itself if `incoming` adds nothing */
export function mergeExerciseProgress(
  current: ExerciseProgress,
  incoming: ExerciseProgress,
): ExerciseProgress {
  const allNotes = [...(current.notes ?? []), ...(incoming.notes ?? [])].sort((a, b) => a.at - b.at);
  const notes = [...Map.groupBy(allNotes, exerciseNoteDedupKey).values()].flatMap((duplicates) =>
    duplicates.slice(0, 1),
  );
  const furthest = incoming.done > current.done ? incoming : current;
  const doneStepCount = Math.max(
    furthest.done,
    ...exerciseNotesOfKind({ notes }, 'done').map(({ step }) => step + 1),
  );
  const isUnchanged = doneStepCount === current.done && notes.every((note) => current.notes?.includes(note));
  return isUnchanged ? current : { ...furthest, done: doneStepCount, ...(notes.length > 0 && { notes }) };
}
