import type { Sequence } from './sequence';

/** The kinds of findings, with their headings in a report. */
export const FINDINGS = {
  silentLoss: 'Lost silently',
  backedUpLoss: 'Lost, but in a backup',
  excusedLoss: 'Lost, excused',
  outdatedMaster: 'Outdated master',
  blockedWrites: 'Writes blocked',
  refusal: 'Refusal',
  needlessHold: 'Needless hold',
  leftoverHold: 'Hold left over',
  needlessBackup: 'Needless backup',
  notWhole: 'Not whole at the end',
  error: 'Crash or test error',
} as const;

export type FindingKind = keyof typeof FINDINGS;

export interface Finding {
  readonly kind: FindingKind;
  /** The index of the step. */
  readonly step: number;
  readonly what: string;
  /** How many were lost, in a busy sequence. */
  readonly writes?: number;
}

/** One line of a file of results. */
export interface SequenceResult {
  readonly build: string;
  readonly sequence: Sequence;
  /** The command that repeats it. */
  readonly again: string;
  /** How each step ended. */
  readonly outcomes: readonly ('done' | 'refused' | 'canceled' | 'skipped')[];
  readonly findings: readonly Finding[];
  readonly backups: number;
  /** How many writes were checked, in a busy sequence. */
  readonly writes?: number;
  readonly seconds: number;
}

/** These can be right, so only a comparison with another build judges them. */
const TOLERATED: readonly FindingKind[] = ['excusedLoss', 'refusal', 'notWhole'];

/** Without a log, or if Docker has ended a node, the manual promises a backup where nothing proves it needless. */
const mayLackProof = ({ setup, steps }: Sequence): boolean =>
  setup.logging !== undefined ||
  steps.some(
    (step) => step.by === 'docker' && (step.command === 'kill' || steps.some(({ by }) => by === 'election')),
  );

export const faultsOf = (findings: readonly Finding[], sequence: Sequence): Finding[] =>
  findings.filter(
    ({ kind }) => !TOLERATED.includes(kind) && !(kind === 'needlessBackup' && mayLackProof(sequence)),
  );

export const describeFinding = ({ kind, step, what }: Finding): string =>
  `${FINDINGS[kind]}, step ${step}: ${what}`;
