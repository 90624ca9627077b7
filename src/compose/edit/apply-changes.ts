/**
 * Makes changes in copies of the user's files. Each edit is tried, and kept only if the files, read again, have the
 * change and no other. That one check covers anchors, variables and files that several services share.
 */
import { type Text, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { Change } from '../change';
import { readable } from '../read/limits';
import { directivesNamed } from '../read/service-start';
import { isSame, type Member, memberOf, readSetup, type Setup, type SetupSources } from '../setup';
import { type Candidate, EditCandidates } from './edit-candidates';
import { isMade, serviceKeyOf, sideEffectOf } from './edit-effects';
import { type TextEdit, withEdits } from './text-edit';

/** The files with some edits. */
export interface Draft {
  readonly setup: Setup;
  /** By path, the new content of the files that have changed. */
  readonly files: ReadonlyMap<string, string>;
}

export class Editor {
  /** The files that an edit would have needed, but that may not be written. */
  readonly refused = new Set<string>();
  /** Why the latest changes were not made. It completes “because …”. */
  obstacle: Text | undefined;

  constructor(readonly sources: SetupSources) {}

  /**
   * Makes all of the changes, or none.
   * @param planned all that the patch is to make, of which an edit of something shared may make several
   */
  apply(from: Draft, changes: readonly Change[], planned: readonly Change[]): Draft | undefined {
    const stepsOf = (all: readonly Change[]) => all.flatMap((change) => stepsFor(change, from.setup));
    const allowed = stepsOf(planned);
    const steps = stepsOf(changes);
    let draft = this.#together(from, steps, allowed) ?? from;
    for (const step of steps) {
      this.obstacle = undefined;
      const next = this.#make(draft, step, allowed);
      if (!next) return undefined;
      draft = next;
    }
    return draft;
  }

  /** Reading a large file again is what takes time, so edits of separate places are first tried at once. */
  #together(draft: Draft, steps: readonly Change[], allowed: readonly Change[]): Draft | undefined {
    const touch = (a: TextEdit, b: TextEdit): boolean =>
      a.file === b.file && a.start <= b.end && b.start <= a.end;
    const { machine } = this.sources;
    const edits: TextEdit[] = [];
    const taken: Change[] = [];
    for (const step of steps.filter((one) => !isMade(one, draft.setup))) {
      const [own] = candidatesFor(step, draft.setup);
      if (!own || step.replacesStart || own.some(({ file }) => !machine.mayWrite(file))) return undefined;
      const added = own.filter(
        (one) => !edits.some((other) => other.start === one.start && deepEqual(one, other)),
      );
      if (added.some((one) => edits.some((other) => touch(one, other)))) continue;
      edits.push(...added);
      taken.push(step);
    }
    const [first, second] = taken;
    const next = second && this.#edited(draft, edits);
    if (!first || !next || !taken.every((step) => isMade(step, next.setup))) return undefined;
    return sideEffectOf(edits, first, draft.setup, next.setup, allowed) ? undefined : next;
  }

  #make(draft: Draft, step: Change, allowed: readonly Change[]): Draft | undefined {
    if (isMade(step, draft.setup)) return draft;
    const direct = this.#first(draft, step, allowed);
    if (direct || step.kind === 'rewrite') return direct;
    const key = serviceKeyOf(step);
    const own = this.#detached(draft, key, ({ service }) => isSame(service, step.service));
    const apart = own && own !== draft && this.#first(own, step, allowed);
    if (apart) return apart;
    // The service may itself be the anchor that others merge.
    const { anchor } = memberOf(draft.setup, step.service)?.service.definitions[0] ?? {};
    const merges = ({ service }: Member) =>
      service.definitions.some(({ items }) =>
        items.some((one) => one.key === '<<' && one.value.anchor === anchor),
      );
    const others = anchor && this.#detached(own ?? draft, key, merges);
    return others ? this.#first(others, step, allowed) : undefined;
  }

  #detached(draft: Draft, key: string, which: (member: Member) => boolean): Draft | undefined {
    const candidate = draft.setup.members
      .filter(which)
      .flatMap((member) => new EditCandidates(draft.setup, member).detach(key));
    return candidate.length > 0 ? this.#edited(draft, candidate) : draft;
  }

  #first(draft: Draft, step: Change, allowed: readonly Change[]): Draft | undefined {
    for (const candidate of candidatesFor(step, draft.setup)) {
      const next = this.#edited(draft, candidate);
      if (!next || (step.kind !== 'rewrite' && !isMade(step, next.setup))) continue;
      const effect = sideEffectOf(candidate, step, draft.setup, next.setup, allowed);
      if (!effect) return next;
      this.obstacle ??= effect;
    }
    return undefined;
  }

  /** Undefined if a file may not be written, or could no longer be read. */
  #edited(draft: Draft, candidate: Candidate): Draft | undefined {
    const { machine } = this.sources;
    const forbidden = candidate.filter(({ file }) => !machine.mayWrite(file));
    for (const { file } of forbidden) this.refused.add(file);
    if (forbidden.length > 0) {
      this.obstacle ??= text('the file is outside the project, or cannot be written');
      return undefined;
    }
    const files = new Map(draft.files);
    for (const edits of groupBy(candidate, ({ file }) => file))
      files.set(edits[0].file, withEdits(draft.setup.contentOf(edits[0].file), edits));
    const read = (file: string) => files.get(file) ?? machine.read(file);
    return readable(() => ({ files, setup: readSetup({ ...this.sources, machine: { ...machine, read } }) }));
  }
}

function candidatesFor(step: Change, setup: Setup): Candidate[] {
  const member = memberOf(setup, step.service);
  return member ? new EditCandidates(setup, member).of(step).filter(({ length }) => length > 0) : [];
}

/** A setting of an image that is configured by variables is changed through those. */
export function stepsFor(change: Change, setup: Setup): Change[] {
  const { start, service } = memberOf(setup, change.service) ?? {};
  const variables = start?.kind === 'server' ? start.variables : undefined;
  if (change.kind !== 'setting' || !variables || start?.kind !== 'server' || !service) return [change];
  const { origin } = directivesNamed(start, change.name).at(-1) ?? {};
  if (origin && origin.kind !== 'variable') return [change];
  const wanted = variables.toSet(change.name, change.values);
  if (wanted) return wanted.map(([name, value]) => ({ kind: 'variable', service, name, value }));
  if (start.isSentinel || !change.values?.every((value) => typeof value === 'string')) return [change];
  const name = `${variables.image.product.toUpperCase()}_EXTRA_FLAGS`;
  const value = [variables.value('EXTRA_FLAGS'), `--${change.name}`, ...change.values].join(' ').trim();
  return [{ kind: 'variable', service, name, value }];
}
