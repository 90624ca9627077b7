/** Problems and their cures in words, for running projects and for files alike. */

import type { Patch } from '../core/model/observed/next-start';
import { render, type Text, text } from '../core/model/text';
import { groupBy } from '../core/model/util/collections';
import type { Span } from '../core/startup/traced';
import { afterEditOf } from './built-files';
import type { Change } from './change';
import type { Problem } from './checks/check-context';
import { describeChange } from './describe-change';
import { type Draft, stepsFor } from './edit/apply-changes';
import { shownDiff } from './edit/shown-diff';
import type { Machine } from './read/model';
import { memberOf, type Setup } from './setup';

/** Where the user can see a problem. */
export const shownSpan = ({ span, member }: Problem, machine: Machine): Span =>
  span && !span.file.startsWith('container:') && machine.read(span.file) ? span : member.service.span;

/** What the user has to do about alike problems. @param harm what their patch would have done */
export function byHand(alike: readonly [Problem, ...Problem[]], setup: Setup, harm?: Text): Text[] {
  const changes = alike.flatMap((one) => one.changes);
  const caveat =
    changes.find(({ isForUser }) => isForUser)?.isForUser ??
    (harm && text('This is not patched, because then {0}.', harm));
  return [describeAll(changes, setup), (changes.length > 0 ? caveat : alike[0].advice) ?? []].flat();
}

export function describeAll(changes: readonly Change[], setup: Setup): Text[] {
  const steps = changes.flatMap((change) => stepsFor(change, setup));
  const edits = steps.map((change) => {
    // The file that the description names is the one that the user will edit.
    const files = new Set<string>();
    const edit = describeChange(change, steps, setup, (file) => {
      files.add(file);
      return setup.machine.nameOf(file);
    });
    return { change, edit, files };
  });
  const sequels = edits.flatMap(({ change, files }) => {
    const member = memberOf(setup, change.service);
    return [...files]
      .filter((file) => file !== change.service.span.file)
      .flatMap((file) => (member ? afterEditOf(file, member, setup.machine) : []))
      .map((edit) => ({ change, edit }));
  });
  const described = [...edits, ...sequels];
  return groupBy(described, ({ edit }) => render(edit)).map((same) => {
    const names = same.map(({ change }) =>
      'isTop' in change ? change.service.project : change.service.name,
    );
    return text('{0}: {1}', [...new Set(names)].join(', '), same[0].edit);
  });
}

export function patchOf(original: Setup, draft: Draft): Omit<Patch, 'result' | 'dataKeeping'> | undefined {
  const { machine, contentOf } = original;
  const files = [...draft.files]
    .map(([path, after]) => ({ path, name: machine.nameOf(path), before: contentOf(path), after }))
    .filter(({ before, after }) => before !== after);
  if (files.length === 0) return undefined;
  return {
    folder: original.projects[0]?.folder ?? '',
    files,
    diff: files.flatMap((file) => shownDiff(file, [original, draft.setup])).join('\n'),
  };
}
