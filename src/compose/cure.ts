/** Cures one problem after another in copies of the files, and checks them again after each. */
import { render, type Text, text } from '../core/model/text';
import { keyOf, type Problem } from './checks/check-context';
import type { StartCheck } from './checks/check-start';
import { type Draft, Editor } from './edit/apply-changes';
import type { LintRule } from './rules';
import { nameOf, type Setup, type SetupSources } from './setup';

export interface Cured {
  readonly draft: Draft;
  readonly check: StartCheck;
  /** The problems that were cured, including those that only an earlier change has brought to light. */
  readonly solved: readonly Problem[];
  /** By problem: the harm that its changes would have done, and for which they were not made. */
  readonly harms: ReadonlyMap<string, Text>;
  /** By problem: any other reason why its changes were not made. It completes “because …”. */
  readonly obstacles: ReadonlyMap<string, Text>;
  /** The files that an edit would have needed, but that may not be written. */
  readonly refused: ReadonlySet<string>;
}

/** One change may uncover the next, but not without end. */
const MAX_STEPS = 200;

const attemptOf = (problem: Problem): string =>
  `${keyOf(problem)} ${JSON.stringify(problem.changes.map(({ service, ...rest }) => ('port' in rest ? rest.kind : rest)))}`;

const countOf = (problem: Problem, { problems }: StartCheck): number =>
  problems.filter((one) => keyOf(one) === keyOf(problem)).length;

export const canBePatched = ({ changes }: Problem): boolean =>
  changes.length > 0 && !changes.some(({ isForUser }) => isForUser);

export interface Treatment {
  readonly checked: (setup: Setup) => StartCheck;
  /** False for the problems that are to be left alone. */
  readonly mayCure: (problem: Problem) => boolean;
  /** Why the files must not become a draft. */
  readonly objection?: (draft: Draft) => Text | undefined;
  /** Whether the problems of one rule are first tried at once, which spares a check for each. */
  readonly inBatches?: boolean;
  /** Set to learn only whether anything can be cured. */
  readonly stopsAtFirst?: boolean | undefined;
}

export function cure(
  sources: SetupSources,
  setup: Setup,
  before: StartCheck,
  { checked, mayCure, objection, inBatches, stopsAtFirst }: Treatment,
): Cured {
  const editor = new Editor(sources);
  let draft: Draft = { setup, files: new Map() };
  let check = before;
  const solved: Problem[] = [];
  const harms = new Map<string, Text>();
  const obstacles = new Map<string, Text>();
  const unbatched = new Set<LintRule>();
  const tried = new Set<string>();
  const keep = (cured: readonly Problem[], changed: Draft, after: StartCheck): void => {
    const left = new Set(after.problems.map(keyOf));
    solved.push(...check.problems.filter((one) => cured.includes(one) || !left.has(keyOf(one))));
    for (const one of cured) tried.add(attemptOf(one));
    draft = changed;
    check = after;
  };
  for (let step = 0; step < MAX_STEPS; step++) {
    const wanted = check.problems.filter((one) => canBePatched(one) && mayCure(one));
    const open = wanted.filter((one) => !tried.has(attemptOf(one)));
    const [next] = open;
    if (!next) break;
    const planned = wanted.flatMap(({ changes }) => changes);
    const batch = inBatches && !unbatched.has(next.rule) ? batchOf(next, open) : [];
    if (batch.length > 1) {
      const all = editor.apply(
        draft,
        batch.flatMap(({ changes }) => changes),
        planned,
      );
      const after = all && !objection?.(all) ? checked(all.setup) : undefined;
      if (all && after && batch.every((one) => countOf(one, after) === 0 && !harmOf(one, check, after))) {
        keep(batch, all, after);
        continue;
      }
      unbatched.add(next.rule);
    }
    tried.add(attemptOf(next));
    const changed = editor.apply(draft, next.changes, planned);
    const obstacle = changed ? objection?.(changed) : editor.obstacle;
    obstacles.set(keyOf(next), obstacle ?? text('no edit was found that cures it in this form'));
    if (!changed || obstacle) continue;
    const after = withoutOwnDifferences(checked(changed.setup), before);

    if (
      next.changes.some(({ replacesStart }) => replacesStart) &&
      countOf(next, after) >= countOf(next, check)
    )
      continue;
    const harm = harmOf(next, check, after);
    if (harm) {
      harms.set(keyOf(next), harm);
      continue;
    }
    keep([next], changed, after);
    if (stopsAtFirst) break;
  }
  return { draft, check, solved, harms, obstacles, refused: editor.refused };
}

/** The problems of one rule that come first for their services. The cure of an earlier one may make a later one needless. */
const batchOf = ({ rule }: Problem, open: readonly Problem[]): Problem[] =>
  open.filter(
    (one) =>
      one.rule === rule &&
      open.find(({ member }) => member === one.member)?.rule === rule &&
      !one.changes.some(({ replacesStart }) => replacesStart),
  );

/** Connecting a replica, for instance, must not make it lose data. And no mere warning is worth a new error. */
function harmOf({ changes, isUncertain }: Problem, before: StartCheck, after: StartCheck): Text | undefined {
  // A change with `replacesStart` only activates what the owner has written, so new problems are not its fault.
  if (changes.some(({ replacesStart }) => replacesStart)) return undefined;
  const known = new Set(before.harms.map(keyOf));
  const old = new Set(before.problems.map(({ rule, member }) => `${rule} ${nameOf(member)}`));
  const error = after.problems.find(
    (one) => !one.isUncertain && !canBePatched(one) && !old.has(`${one.rule} ${nameOf(one.member)}`),
  );
  const harm = after.harms.find((one) => !known.has(keyOf(one))) ?? (isUncertain ? error : undefined);
  return harm?.what(nameOf(harm.member));
}

/** Where the patch has made the files differ from the running servers, it has done so on purpose. */
function withoutOwnDifferences(check: StartCheck, before: StartCheck): StartCheck {
  const known = new Set(before.problems.map(keyOf));
  const isOwn = (one: Problem): boolean => one.isDifference === true && !one.causes && !known.has(keyOf(one));
  const asked = new Set(before.differences.map((one) => render(one)));
  return {
    ...check,
    problems: check.problems.filter((one) => !isOwn(one)),
    differences: check.differences.filter((one) => asked.has(render(one))),
  };
}
