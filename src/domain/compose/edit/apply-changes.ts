/**
 * Makes changes in copies of the user's files. Each edit is tried, and kept only if the files, read again, have the
 * change and no other. That one check covers anchors, variables and files that several services share.
 */
import { Failure } from '../../failure';
import { textOf } from '../../startup/traced';
import { groupBy } from '../../util/group-by';
import { type Change, plainValue } from '../change';
import { isRedis } from '../checks/groups';
import { copiesPassword } from '../passwords';
import { mayMount } from '../read/container-files';
import { imageInFiles } from '../read/dockerfile';
import type { Service } from '../read/model';
import { directivesNamed, settingName, settingOf } from '../read/service-start';
import { listOf, plainOf, valueAt } from '../read/yaml-tree';
import { isSame, isServer, type Member, memberOf, readSetup, type Setup, type SetupSources } from '../setup';
import { type Candidate, copyPath, EditCandidates } from './edit-candidates';
import { withEdits } from './text-edit';

/** The files with some edits. */
export interface Draft {
  readonly setup: Setup;
  /** By path, the new content of the files that have changed. */
  readonly files: ReadonlyMap<string, string>;
}

export class Editor {
  /** The files that an edit would have needed, but that may not be written. */
  readonly refused = new Set<string>();

  constructor(
    readonly sources: SetupSources,
    readonly mayWrite: (file: string) => boolean,
  ) {}

  /**
   * Makes all of the changes, or none.
   * @param planned all that the patch is to make, of which an edit of something shared may make several
   */
  apply(from: Draft, changes: readonly Change[], planned: readonly Change[]): Draft | undefined {
    const stepsOf = (all: readonly Change[]) => all.flatMap((change) => stepsFor(change, from.setup));
    const allowed = stepsOf(planned);
    let draft = from;
    for (const step of stepsOf(changes)) {
      const next = this.#make(draft, step, allowed);
      if (!next) return undefined;
      draft = next;
    }
    return draft;
  }

  #make(draft: Draft, step: Change, allowed: readonly Change[]): Draft | undefined {
    if (isMade(step, draft.setup)) return draft;
    const direct = this.#first(draft, step, allowed);
    if (direct || step.kind === 'rewrite') return direct;
    const key = keyOf(step);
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
    const member = memberOf(draft.setup, step.service);
    for (const candidate of member ? new EditCandidates(draft.setup, member).of(step) : []) {
      const next = candidate.length > 0 ? this.#edited(draft, candidate) : undefined;
      if (!next || (step.kind !== 'rewrite' && !isMade(step, next.setup))) continue;
      const isHarmless =
        changesNothingElse(draft.setup, next.setup, allowed, step) &&
        (step.replacesStart || !reachesUnknownServer(draft.setup, candidate)) &&
        keepsUnknownText(draft.setup, next.setup) &&
        !copiesPassword(draft.setup, next.setup);
      if (isHarmless) return next;
    }
    return undefined;
  }

  /** Undefined if a file may not be written, or could no longer be read. */
  #edited(draft: Draft, candidate: Candidate): Draft | undefined {
    const forbidden = candidate.filter(({ file }) => !this.mayWrite(file));
    for (const { file } of forbidden) this.refused.add(file);
    if (forbidden.length > 0) return undefined;
    const files = new Map(draft.files);
    for (const edits of groupBy(candidate, ({ file }) => file))
      files.set(edits[0].file, withEdits(draft.setup.machine.read(edits[0].file) ?? '', edits));
    const { machine } = this.sources;
    const read = (file: string) => files.get(file) ?? machine.read(file);
    try {
      return { files, setup: readSetup({ ...this.sources, machine: { ...machine, read } }) };
    } catch (error) {
      if (error instanceof Failure) return undefined;
      throw error;
    }
  }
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

function keyOf(change: Change): string {
  if (change.kind === 'variable') return 'environment';
  if (change.kind === 'localPort') return 'ports';
  if (change.kind === 'key') return change.path[0] ?? '';
  return change.kind === 'item' ? change.key : 'command';
}

/** The reader keeps every scalar as text. */
const asText = (_: string, value: unknown): unknown =>
  typeof value === 'boolean' || typeof value === 'number' ? String(value) : value;

function isMade(change: Change, setup: Setup): boolean {
  const member = memberOf(setup, change.service);
  if (!member) return false;
  const { service, start } = member;
  switch (change.kind) {
    case 'setting':
      return (
        start.kind === 'server' &&
        JSON.stringify(settingOf(start, change.name)?.values.map(({ value }) => value)) ===
          JSON.stringify(change.values?.map(plainValue))
      );
    case 'variable':
      return textOf(service.environment.get(change.name) ?? []) === plainValue(change.value ?? '');
    case 'key': {
      const roots = setup.projects.find(({ name }) => name === service.project)?.roots ?? [];
      const node = (change.isTop ? roots : service.definitions)
        .map((map) => valueAt(map, ...change.path))
        .findLast(Boolean);
      const isEmpty = (value: unknown) => /^(null|\{\})$/.test(JSON.stringify(value));
      const written = node && plainOf(node);
      return isEmpty(change.value)
        ? node !== undefined
        : JSON.stringify(written) === JSON.stringify(change.value, asText);
    }
    case 'item':
      return service.definitions.some((map) =>
        listOf(valueAt(map, change.key)).some((one) => plainOf(one) === change.value),
      );
    case 'localPort': {
      const { target, published } = change.port;
      const same = service.ports.filter((one) => one.target === target && one.published === published);
      return same.length > 0 && same.every(({ hostIp }) => hostIp === '127.0.0.1');
    }
    case 'argument':
      return start.kind === 'creator' && start.launch.words.some(({ value }) => value === change.value);
    case 'rewrite':
      return false;
    case 'copyFile':
      return start.kind === 'server' && start.file?.path === copyPath(change.service);
  }
}

/** All that a service means, in parts that can change one by one. */
function aspectsOf({ service, start }: Member): Map<string, string> {
  const aspects = new Map(service.meaning);
  const isByVariables = start.kind !== 'server' || start.variables !== undefined;
  aspects.delete('environment');
  for (const [name, value] of isByVariables ? service.environment : [])
    if (textOf(value) !== '') aspects.set(`variable ${name}`, textOf(value));
  if (start.kind !== 'server') return aspects;
  // The effect of a server's command, and of the variables in it, is already covered by its settings.
  aspects.delete('command');
  aspects.delete('entrypoint');
  aspects.set('file', start.file?.path ?? '');
  const own = start.directives.filter(({ origin }) => !isByVariables || origin.kind === 'line');
  for (const same of groupBy(own, settingName))
    aspects.set(
      `setting ${settingName(same[0])}`,
      JSON.stringify(same.map(({ words }) => words.map(({ value }) => value))),
    );
  return aspects;
}

function concerns(change: Change, aspect: string): boolean {
  switch (change.kind) {
    case 'setting':
      return `${aspect} `.startsWith(`setting ${change.name} `) || aspect.endsWith('_EXTRA_FLAGS');
    case 'variable':
      return aspect === `variable ${change.name}`;
    case 'argument':
      return aspect === 'command' || aspect === 'entrypoint';
    case 'copyFile':
      return aspect === 'file';
    default:
      return aspect === keyOf(change);
  }
}

/** The services of inactive profiles, unless they are among the members. */
const unreadInactive = ({ projects }: Setup): Service[] =>
  projects.flatMap(({ inactive, isCheckout }) => (isCheckout ? [] : inactive));

/** Whether an edited file is mounted by a node whose settings are unknown, so that nobody can tell what it would change there. */
function reachesUnknownServer(setup: Setup, candidate: Candidate): boolean {
  const { members, projects } = setup;
  const own = projects.flatMap(({ roots, variableFiles }) => [
    ...roots.map(({ span }) => span.file),
    ...variableFiles,
  ]);
  const files = candidate.map(({ file }) => file).filter((file) => !own.includes(file));
  const unknown = members
    .filter((one) => !isServer(one) && (one.node || (isRedis(one) && one.start.kind !== 'creator')))
    .map(({ service }) => service);
  const inactive = unreadInactive(setup).filter((one) =>
    /redis|valkey/i.test(imageInFiles(one, setup.machine).base),
  );
  return [...unknown, ...inactive].some((service) => files.some((file) => mayMount(service, file)));
}

/** Nobody can tell what an edit does to a value that has an unknown part. */
const keepsUnknownText = (before: Setup, after: Setup): boolean =>
  before.members.every(({ service }) =>
    service.unsetVariables.every(({ name, within }) =>
      memberOf(after, service)?.service.unsetVariables.some(
        (one) => one.name === name && one.within === within,
      ),
    ),
  );

function changesNothingElse(before: Setup, after: Setup, allowed: readonly Change[], step: Change): boolean {
  // A service of an inactive profile may share an anchor or a variable with the others.
  const inactive = (setup: Setup): string =>
    JSON.stringify(unreadInactive(setup).map(({ meaning }) => [...meaning]));
  const isAsMeant = (old: string | undefined, current: string | undefined): boolean =>
    old === current ||
    allowed.some(
      (change) =>
        change.kind === 'setting' &&
        change.deadHost !== undefined &&
        old?.replaceAll(change.deadHost, plainValue(change.values?.[0] ?? '')) === current,
    );
  if (!isAsMeant(inactive(before), inactive(after))) return false;
  return before.members.every((member) => {
    const now = memberOf(after, member.service);
    const own = allowed.filter(({ service }) => isSame(service, member.service));
    if (step.replacesStart && own.some((change) => change.replacesStart && change.kind === step.kind))
      return true;
    if (now?.start.kind !== member.start.kind) return false;
    const old = aspectsOf(member);
    const current = aspectsOf(now);
    return [...new Set([...old.keys(), ...current.keys()])].every(
      (aspect) =>
        isAsMeant(old.get(aspect), current.get(aspect)) ||
        own.some((change) => concerns(change, aspect) && isMade(change, after)),
    );
  });
}
