/** An exercise as its file describes it. Plans are stored as they are, so a field can be added, but never changed. */

import type { TopologyShape } from '../model/spec';
import type { Text } from '../model/text';

/** A text in one language, or in each that the editor speaks. `<master>` and the like stand for the names of nodes. */
export type LocalizedString = string | { readonly en: string; readonly 'zh-cn'?: string };

export interface ExercisePlan {
  readonly title: LocalizedString;
  readonly summary?: LocalizedString;
  /** In `wiring`, the nodes begin unconnected. In `repair`, findings are hidden. Default: `experiment`. */
  readonly kind?: 'wiring' | 'experiment' | 'repair';
  /** False removes hints and solutions. */
  readonly help?: boolean;
  /** The fields of a topology file. */
  readonly topology: { readonly shape: TopologyShape; readonly [field: string]: unknown };
  readonly prepare?: readonly ExerciseAction[];
  readonly steps: readonly ExerciseStep[];
}

/** A step is done once its question is answered, its actions have run, and all its checks pass. */
export interface ExerciseStep {
  readonly title: LocalizedString;
  readonly text: LocalizedString;
  readonly question?: {
    readonly text: LocalizedString;
    readonly choices: readonly LocalizedString[];
    /** The number of the right choice, from 1. */
    readonly answer?: number;
  };
  readonly actions?: readonly ExerciseAction[];
  readonly check?: readonly (ExerciseCheck | BuiltInCheck)[];
  /** Shown once the step is done. */
  readonly explanation?: LocalizedString;
  readonly hint?: LocalizedString;
  readonly solution?: readonly ExerciseAction[];
}

/**
 * Nodes by the role that they were created for, such as `master`, `replica2` or `sentinel1`, or one of {@link
 * NODE_GROUPS}.
 */
export type NodeSelector = string | readonly string[];

/** `current-master` is where a client would send the command. */
export const NODE_GROUPS = ['data-nodes', 'sentinels', 'current-master', 'current-replicas'] as const;

/** The conditions on a reply. All that are set must hold. */
export interface ReplyExpectation {
  /** Compares only this field of a reply such as that of CLUSTER INFO or SENTINEL MASTER. */
  readonly field?: string;
  readonly is?: string | number;
  readonly contains?: string;
  readonly atLeast?: number;
}

export const EXERCISE_NODE_ACTIONS = [
  'stop',
  'start',
  'restart',
  'kill',
  'pause',
  'unpause',
  'partition',
] as const;

export type ExerciseAction =
  /** Several commands share a connection, and the expectation is about the last reply. */
  | ({ readonly on: NodeSelector; readonly run: string | readonly string[] } & ReplyExpectation)
  | { readonly on: NodeSelector; readonly do: (typeof EXERCISE_NODE_ACTIONS)[number] }
  | { readonly do: 'heal' }
  /** Sends `traffic` SETs, of the keys `PREFIX1`, `PREFIX2` and so on. */
  | {
      readonly on: NodeSelector;
      readonly traffic: number;
      readonly prefix?: string;
      readonly valueBytes?: number;
      /** What every reply must contain. */
      readonly contains?: string;
    }
  | { readonly wait: ExerciseCheck };

export type ExerciseCheck = (
  | ({ readonly on: NodeSelector; readonly reply: string } & ReplyExpectation)
  | ({ readonly on: NodeSelector; readonly info: string } & Omit<ReplyExpectation, 'field'>)
  | { readonly on: NodeSelector; readonly role: 'master' | 'replica' }
  /** The id of a rule, or `any` for every warning and error. */
  | { readonly finding: string; readonly present: boolean }
) & {
  /** The message that the learner sees while the check does not pass. */
  readonly missing?: LocalizedString;
};

/**
 * Code that checks and solves a step. A plan has either none, or only the `BUILT_IN_EXERCISE_STEPS` of its shape, in their
 * order.
 */
export interface BuiltInCheck {
  readonly builtIn: string;
}

export const hasBuiltInSteps = ({ steps }: ExercisePlan): boolean =>
  steps.some(({ check = [] }) => check.some((one) => 'builtIn' in one));

/** The names that the nodes of a plan have in its topology, such as `learn-6380` for `replica1`. */
export type ExerciseNodeNames = Readonly<Record<string, string>>;

/** @param nodes in the order of their creation */
export function mapRolesToNodeNames(
  shape: TopologyShape,
  nodes: readonly { readonly name: string; readonly role: string }[],
): ExerciseNodeNames {
  const counts = new Map<string, number>();
  return Object.fromEntries(
    nodes.map(({ name, role }) => {
      counts.set(role, (counts.get(role) ?? 0) + 1);
      return [role === 'master' && shape !== 'cluster' ? role : `${role}${counts.get(role)}`, name];
    }),
  );
}

/** `<password>`, or a node, alone for its name or with `.host`, `.port` or `.id`. Only commands may have more than names. */
export const EXERCISE_PLACEHOLDER = /<(password|current-master|(?:master|replica|sentinel)\d*)(?:\.(\w+))?>/g;

export function localizedStringToText(localized: LocalizedString, names: ExerciseNodeNames = {}): Text {
  const fillInNames = (template: string): string =>
    template.replace(EXERCISE_PLACEHOLDER, (match, node: string, part?: string) =>
      part ? match : (names[node] ?? match),
    );
  const { en, 'zh-cn': chinese } = typeof localized === 'string' ? { en: localized } : localized;
  return { key: '{0}', args: [fillInNames(en)], ...(chinese && { chinese: fillInNames(chinese) }) };
}
