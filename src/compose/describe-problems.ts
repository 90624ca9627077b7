/** Describes problems and their fixes, both for running projects and for files. */

import type { ComposePatch } from '../core/model/observed/next-start';
import { render, type Text, text } from '../core/model/text';
import { groupBy } from '../core/model/util/collections';
import type { SourceSpan } from '../core/startup/traced';
import { describeStepsAfterEdit } from './built-files';
import type { ServiceChange } from './change';
import { describeServiceChange } from './describe-change';
import { expandChangeForImage, type PatchDraft } from './edit/apply-changes';
import { maskedDiff } from './edit/masked-diff';
import type { ComposeProblem } from './problem';
import type { ComposeFileSystem } from './read/model';
import { type ComposeSetup, findMemberOfService } from './setup';

/** Where the user can see a problem. */
export const visibleProblemSpanOf = (
  { span, member }: ComposeProblem,
  machine: ComposeFileSystem,
): SourceSpan =>
  span && !span.file.startsWith('container:') && machine.read(span.file) ? span : member.service.span;

/** Describes what the user has to do about similar problems. @param harm what their patch would have done */
export function describeManualFix(
  similarProblems: readonly [ComposeProblem, ...ComposeProblem[]],
  setup: ComposeSetup,
  harm?: Text,
): Text[] {
  const changes = similarProblems.flatMap((one) => one.changes);
  const caveat =
    changes.find(({ manualInstruction: isForUser }) => isForUser)?.manualInstruction ??
    (harm && text('This is not patched, because then {0}.', harm));
  return [
    describeServiceChanges(changes, setup),
    (changes.length > 0 ? caveat : similarProblems[0].advice) ?? [],
  ].flat();
}

export function describeServiceChanges(changes: readonly ServiceChange[], setup: ComposeSetup): Text[] {
  const steps = changes.flatMap((change) => expandChangeForImage(change, setup));
  const edits = steps.map((change) => {
    // The file that the description names is the one that the user will edit.
    const files = new Set<string>();
    const edit = describeServiceChange(change, steps, setup, (file) => {
      files.add(file);
      return setup.fileSystem.displayNameOf(file);
    });
    return { change, edit, files };
  });
  const followUps = edits.flatMap(({ change, files }) => {
    const member = findMemberOfService(setup, change.service);
    return [...files]
      .filter((file) => file !== change.service.span.file)
      .flatMap((file) => (member ? describeStepsAfterEdit(file, member, setup.fileSystem) : []))
      .map((edit) => ({ change, edit }));
  });
  const describedEdits = [...edits, ...followUps];
  return groupBy(describedEdits, ({ edit }) => render(edit)).map((group) => {
    const names = group.map(({ change }) =>
      'isTopLevel' in change ? change.service.projectName : change.service.name,
    );
    return text('{0}: {1}', [...new Set(names)].join(', '), group[0].edit);
  });
}

export function buildComposePatch(
  original: ComposeSetup,
  draft: PatchDraft,
): Omit<ComposePatch, 'nextStartAfterPatch' | 'dataRetention'> | undefined {
  const { fileSystem: machine, contentOf } = original;
  const files = [...draft.changedFiles]
    .map(([path, after]) => ({ path, name: machine.displayNameOf(path), before: contentOf(path), after }))
    .filter(({ before, after }) => before !== after);
  if (files.length === 0) return undefined;
  return {
    folder: original.projects[0]?.folder ?? '',
    patchedFiles: files,
    diff: files.flatMap((file) => maskedDiff(file, [original, draft.setup])).join('\n'),
  };
}
