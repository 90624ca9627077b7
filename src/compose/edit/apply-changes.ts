/**
 * Makes changes in copies of the user's files. Each edit is tried, and kept only if the files, read again, have the
 * change and no other. That one check covers anchors, variables and files that several services share.
 */
import { type Text, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { ServiceChange } from '../change';
import { undefinedOnFailure } from '../read/limits';
import { directivesNamed } from '../read/service-start';
import { applyTextEdits, type TextEdit } from '../read/text-edit';
import {
  type ComposeMember,
  type ComposeSetup,
  type ComposeSources,
  findMemberOfService,
  isSameService,
  readComposeSetup,
} from '../setup';
import { type EditCandidate, EditCandidateFinder } from './edit-candidates';
import { describeEditSideEffect, isChangeApplied, serviceKeyOfChange } from './edit-effects';

/** The files with some edits. */
export interface PatchDraft {
  readonly setup: ComposeSetup;
  /** By path, the new content of the files that have changed. */
  readonly changedFiles: ReadonlyMap<string, string>;
}

export class PatchDraftEditor {
  /** The files that an edit would have needed, but that may not be written. */
  readonly unwritableFiles = new Set<string>();
  /** Why the latest changes were not made. It completes “because …”. */
  lastObstacle: Text | undefined;

  constructor(readonly sources: ComposeSources) {}

  /**
   * Makes all of the changes, or none.
   * @param plannedChanges all changes that the patch is to make; an edit of something shared may make several of them
   */
  apply(
    original: PatchDraft,
    changes: readonly ServiceChange[],
    plannedChanges: readonly ServiceChange[],
  ): PatchDraft | undefined {
    const stepsOf = (someChanges: readonly ServiceChange[]) =>
      someChanges.flatMap((change) => expandChangeForImage(change, original.setup));
    const allowedChanges = stepsOf(plannedChanges);
    const steps = stepsOf(changes);
    let draft = this.#applyAtOnce(original, steps, allowedChanges) ?? original;
    for (const step of steps) {
      this.lastObstacle = undefined;
      const nextDraft = this.#applyStep(draft, step, allowedChanges);
      if (!nextDraft) return undefined;
      draft = nextDraft;
    }
    return draft;
  }

  /** Reading a large file again is what takes time, so edits of separate places are first tried at once. */
  #applyAtOnce(
    draft: PatchDraft,
    steps: readonly ServiceChange[],
    allowedChanges: readonly ServiceChange[],
  ): PatchDraft | undefined {
    const editsTouch = (a: TextEdit, b: TextEdit): boolean =>
      a.file === b.file && a.start <= b.end && b.start <= a.end;
    const { fileSystem: machine } = this.sources;
    const edits: TextEdit[] = [];
    const includedSteps: ServiceChange[] = [];
    for (const step of steps.filter((one) => !isChangeApplied(one, draft.setup))) {
      const [firstCandidate] = candidatesFor(step, draft.setup);
      if (
        !firstCandidate ||
        step.replacesStartCommand ||
        firstCandidate.some(({ file }) => !machine.mayWrite(file))
      )
        return undefined;
      const newEdits = firstCandidate.filter(
        (one) => !edits.some((other) => other.start === one.start && deepEqual(one, other)),
      );
      if (newEdits.some((one) => edits.some((other) => editsTouch(one, other)))) continue;
      edits.push(...newEdits);
      includedSteps.push(step);
    }
    const [first, second] = includedSteps;
    const nextDraft = second && this.#applyEdits(draft, edits);
    if (!first || !nextDraft || !includedSteps.every((step) => isChangeApplied(step, nextDraft.setup)))
      return undefined;
    return describeEditSideEffect(edits, first, draft.setup, nextDraft.setup, allowedChanges)
      ? undefined
      : nextDraft;
  }

  #applyStep(
    draft: PatchDraft,
    step: ServiceChange,
    allowedChanges: readonly ServiceChange[],
  ): PatchDraft | undefined {
    if (isChangeApplied(step, draft.setup)) return draft;
    const directlyEditedDraft = this.#applyFirstSafeCandidate(draft, step, allowedChanges);
    if (directlyEditedDraft || step.kind === 'rewrite') return directlyEditedDraft;
    const key = serviceKeyOfChange(step);
    const detachedDraft = this.#detachKey(draft, key, ({ service }) => isSameService(service, step.service));
    const editedAfterDetach =
      detachedDraft &&
      detachedDraft !== draft &&
      this.#applyFirstSafeCandidate(detachedDraft, step, allowedChanges);
    if (editedAfterDetach) return editedAfterDetach;
    // The service may itself be the anchor that others merge.
    const { anchor } = findMemberOfService(draft.setup, step.service)?.service.definitions[0] ?? {};
    const mergesAnchor = ({ service }: ComposeMember) =>
      service.definitions.some(({ items }) =>
        items.some((one) => one.key === '<<' && one.value.anchor === anchor),
      );
    const othersDetachedDraft = anchor && this.#detachKey(detachedDraft ?? draft, key, mergesAnchor);
    return othersDetachedDraft
      ? this.#applyFirstSafeCandidate(othersDetachedDraft, step, allowedChanges)
      : undefined;
  }

  #detachKey(
    draft: PatchDraft,
    key: string,
    shouldDetach: (member: ComposeMember) => boolean,
  ): PatchDraft | undefined {
    const candidate = draft.setup.members
      .filter(shouldDetach)
      .flatMap((member) => new EditCandidateFinder(draft.setup, member).editsToDefineKeyInService(key));
    return candidate.length > 0 ? this.#applyEdits(draft, candidate) : draft;
  }

  #applyFirstSafeCandidate(
    draft: PatchDraft,
    step: ServiceChange,
    allowedChanges: readonly ServiceChange[],
  ): PatchDraft | undefined {
    for (const candidate of candidatesFor(step, draft.setup)) {
      const nextDraft = this.#applyEdits(draft, candidate);
      if (!nextDraft || (step.kind !== 'rewrite' && !isChangeApplied(step, nextDraft.setup))) continue;
      const sideEffect = describeEditSideEffect(
        candidate,
        step,
        draft.setup,
        nextDraft.setup,
        allowedChanges,
      );
      if (!sideEffect) return nextDraft;
      this.lastObstacle ??= sideEffect;
    }
    return undefined;
  }

  /** Undefined if a file may not be written, or could no longer be read. */
  #applyEdits(draft: PatchDraft, candidate: EditCandidate): PatchDraft | undefined {
    const { fileSystem: machine } = this.sources;
    const forbiddenEdits = candidate.filter(({ file }) => !machine.mayWrite(file));
    for (const { file } of forbiddenEdits) this.unwritableFiles.add(file);
    if (forbiddenEdits.length > 0) {
      this.lastObstacle ??= text('the file is outside the project, or cannot be written');
      return undefined;
    }
    const files = new Map(draft.changedFiles);
    for (const edits of groupBy(candidate, ({ file }) => file))
      files.set(edits[0].file, applyTextEdits(draft.setup.contentOf(edits[0].file), edits));
    const read = (file: string) => files.get(file) ?? machine.read(file);
    return undefinedOnFailure(() => ({
      changedFiles: files,
      setup: readComposeSetup({ ...this.sources, fileSystem: { ...machine, read } }),
    }));
  }
}

function candidatesFor(step: ServiceChange, setup: ComposeSetup): EditCandidate[] {
  const member = findMemberOfService(setup, step.service);
  return member
    ? new EditCandidateFinder(setup, member).candidatesFor(step).filter(({ length }) => length > 0)
    : [];
}

/** A setting of an image that is configured by variables is changed through those. */
export function expandChangeForImage(change: ServiceChange, setup: ComposeSetup): ServiceChange[] {
  const { start, service } = findMemberOfService(setup, change.service) ?? {};
  const variables = start?.kind === 'server' ? start.bitnamiVariables : undefined;
  if (change.kind !== 'setting' || !variables || start?.kind !== 'server' || !service) return [change];
  const { origin } = directivesNamed(start, change.name).at(-1) ?? {};
  if (origin && origin.kind !== 'variable') return [change];
  const assignments = variables.variableChangesFor(change.name, change.values);
  if (assignments) return assignments.map(([name, value]) => ({ kind: 'variable', service, name, value }));
  if (start.isSentinel || !change.values?.every((value) => typeof value === 'string')) return [change];
  const name = `${variables.image.product.toUpperCase()}_EXTRA_FLAGS`;
  const value = [variables.value('EXTRA_FLAGS'), `--${change.name}`, ...change.values].join(' ').trim();
  return [{ kind: 'variable', service, name, value }];
}
