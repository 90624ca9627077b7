/** Loads a project's files, with those that they include and extend, and merges them into one. */
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { type Span, type Traced, textOf, untraced } from '../../core/startup/traced';
import { readEnvFile } from './env-file';
import { misindentedService, SECTIONS, serviceAtTop } from './file-layout';
import { hasGap, type Lookup } from './interpolate';
import { Budget, FILE_SIZE, MAX_DEPTH, tooDeep, tooLarge } from './limits';
import { inLongForm, merge, withoutReset } from './merge';
import type { Machine, ProjectLabels } from './model';
import {
  fieldAt,
  fieldsOf,
  itemsOf,
  kindOf,
  rootValue,
  type Scope,
  stringAt,
  stringOf,
  stringsOf,
  type Value,
  withFields,
} from './values';
import { readYaml, valueAt, type YamlMap } from './yaml-tree';

/** Nothing is wrong with the project, but it cannot be read without the user's variables. */
export class UnknownPath extends Failure {}

export class Loader {
  /** The top-level maps of the project's own and the included files, in the order in which they override each other. */
  readonly roots: YamlMap[] = [];
  readonly composeFiles = new Set<string>();
  readonly variableFiles = new Set<string>();
  readonly budget: Budget;
  /** By service: why a part of it was left out. */
  readonly failures = new Map<string, Failure>();
  /** The variables and folder of the project's own files, as opposed to included ones. */
  readonly scope: Scope;
  /** `COMPOSE_PROJECT_NAME` before Compose sets it to the project's name; empty if it is not set. */
  readonly nameInVariable: string;
  /** Caches the merged definition of each service that `extends` has named, with its size. */
  readonly #extended = new Map<Value, Map<string, { service: Value; size: number }>>();

  /** @throws Failure */
  constructor(
    readonly labels: ProjectLabels,
    readonly machine: Machine,
  ) {
    const { name: project, folder, envFiles, shellFolder = folder } = labels;
    this.budget = new Budget(machine.read);
    const shell: Lookup = (name) => {
      // Our own `PWD` is wherever this program was started, not where Compose was run.
      if (name === 'PWD') return untraced(shellFolder);
      const value = Object.hasOwn(machine.variables, name) ? machine.variables[name] : undefined;
      return value === undefined ? undefined : untraced(value).map((char) => ({ ...char, unset: name }));
    };
    const scope = this.#scope(folder, envFiles, shell);
    this.nameInVariable = textOf(scope.variables('COMPOSE_PROJECT_NAME') ?? []);
    this.scope = {
      ...scope,
      variables: (name) => (name === 'COMPOSE_PROJECT_NAME' ? untraced(project) : scope.variables(name)),
    };
  }

  /** The value of a variable in the project's own files. */
  readonly variable = (name: string): string | undefined => {
    const chars = this.scope.variables(name);
    return chars && textOf(chars);
  };

  /** The merged files; undefined if they are empty. @throws Failure */
  load(files = this.labels.files, scope = this.scope, depth = 0): Value | undefined {
    let merged: Value | undefined;
    for (const root of files.flatMap((file) => this.#documents(file))) {
      const old = serviceAtTop(root);
      if (old)
        this.budget.refuse(
          text('{0} is in the first Compose format, which Compose 2 and later reject', old.file),
          old,
          'put the services under “services:”',
        );
      const misindented = misindentedService(root);
      if (misindented)
        this.budget.refuse(
          text('The services in {0} are not nested as Compose requires', misindented.file),
          misindented,
          'indent each name under “services:”, without a dash, and its settings under the name',
        );
      const own = this.#withIncluded(rootValue(root, scope), depth);
      this.roots.push(root);
      const later = withServices(own, (_, name) =>
        this.partOf(name, () => this.#withBase(name, own, 0)?.service),
      );
      merged = withServices(merged ? merge(withoutReset(merged, root), later, []) : later, inLongForm);
      // Each document copies all that came before it.
      if (this.roots.length > 1) this.budget.spend(countOf(merged), root.span);
    }
    return merged;
  }

  /** Reads a part of a service. In a checkout, a failure is only noted, and gives undefined. @throws Failure */
  partOf<T>(service: string, read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof Failure) || this.budget.isSpent || !this.labels.isCheckout) throw error;
      if (!this.failures.has(service)) this.failures.set(service, error);
      return undefined;
    }
  }

  /** Adds the variables of an env file. @throws Failure */
  readVariables(
    { path, isRaw = false, isOptional = false }: { path: string; isRaw?: boolean; isOptional?: boolean },
    variables: Map<string, Traced>,
    outer: Lookup,
  ): void {
    this.variableFiles.add(path);
    const trouble = this.machine.troubleWith?.(path);
    if (trouble === 'utf16') throw new Failure(text('{0} is saved as UTF-16, but Compose needs UTF-8', path));
    if (isOptional && !trouble && this.machine.read(path) === undefined) return;
    const scope = { variables: outer, budget: this.budget, isUnsetUnknown: this.labels.isCheckout };
    readEnvFile({ path, content: this.#content(path), isRaw }, variables, scope);
  }

  /** Like `readVariables`, for a service of an inactive profile, whose env files Compose does not open. */
  tryVariables(file: { path: string; isRaw: boolean }, variables: Map<string, Traced>, outer: Lookup): void {
    try {
      this.readVariables(file, variables, outer);
    } catch (error) {
      if (!(error instanceof Failure) || this.budget.isSpent) throw error;
    }
  }

  #scope(folder: string, envFiles: readonly string[], outer: Lookup): Scope {
    const defined = new Map<string, Traced>();
    if (envFiles.length === 0)
      this.readVariables({ path: this.machine.resolve(folder, '.env'), isOptional: true }, defined, outer);
    for (const path of envFiles)
      this.readVariables({ path, isOptional: path === '/dev/null' }, defined, outer);
    return {
      folder,
      budget: this.budget,
      isUnsetUnknown: this.labels.isCheckout,
      variables: (name) => outer(name) ?? defined.get(name),
    };
  }

  #content(file: string): string {
    const content = this.machine.read(file);
    if (content !== undefined) return content;
    if (this.labels.isCheckout && hasGap(file))
      throw new UnknownPath(text('The path of a file depends on a variable that is not set'));
    const isTooLarge = this.machine.troubleWith?.(file) === 'tooLarge';
    throw new Failure(isTooLarge ? tooLarge(file) : text('{0} is missing or cannot be read', file));
  }

  #documents(file: string): readonly YamlMap[] {
    const content = this.#content(file);
    const roots = readYaml(file, content);
    const size = roots.reduce((sum, root) => sum + root.size, FILE_SIZE);
    this.budget.spend(size, { file, start: 0, end: 0 });
    this.composeFiles.add(file);
    return roots;
  }

  #checkDepth(depth: number, at: Span): void {
    if (depth >= MAX_DEPTH) this.budget.refuse(tooDeep(at.file), at);
  }

  /** A document with what it includes. Its own definitions override those. */
  #withIncluded(document: Value, depth: number): Value {
    const includes = itemsOf(fieldAt(document, 'include'));
    if (includes.length === 0) return document;
    const { folder, variables } = document.scope;
    const paths = (value: Value | undefined) =>
      stringsOf(value).map((path) => this.machine.resolve(folder, path));
    const sections = new Map(SECTIONS.map((section) => [section, fieldsOf(fieldAt(document, section))]));
    const fields = fieldsOf(document);
    for (const include of includes) {
      this.#checkDepth(depth, include.whole);
      const files = paths(fieldAt(include, 'path') ?? include);
      const [ownFolder = this.machine.resolve(files[0] ?? folder, '..')] = paths(
        fieldAt(include, 'project_directory'),
      );
      const scope = this.#scope(ownFolder, paths(fieldAt(include, 'env_file')), variables);
      const included = this.load(files, scope, depth + 1);
      for (const [section, entries] of sections) {
        const from = fieldAt(included, section);
        for (const [name, value] of fieldsOf(from)) {
          const own = entries.get(name);
          const base = withoutReset(value, valueAt(document.node, section, name));
          entries.set(name, own ? merge(base, own, [section, name]) : value);
        }
        if (from) fields.set(section, withFields(from, entries));
      }
    }
    fields.delete('include');
    return withFields(document, fields);
  }

  /** A service of a document, merged into the one that it extends. */
  #withBase(name: string, document: Value, depth: number): { service: Value; size: number } | undefined {
    const known = this.#extended.get(document) ?? new Map();
    this.#extended.set(document, known);
    if (known.has(name)) return known.get(name);
    const service = fieldAt(document, 'services', name);
    if (!service || kindOf(service) !== 'map') return undefined;
    const link = fieldAt(service, 'extends');
    const baseName = stringAt(link, 'service') ?? stringOf(link);
    if (!link || baseName === undefined) return { service, size: service.node.size };
    this.#checkDepth(depth, link.whole);
    const path = stringAt(link, 'file');
    const other = path
      ? this.#baseDocument(this.machine.resolve(service.scope.folder, path), service.scope)
      : document;
    const base = other && this.#withBase(baseName, other, depth + 1);
    if (!base) return this.budget.refuse(text('{0} extends a service that is not defined', name), link.whole);
    this.budget.spend(base.size, link.whole);
    const fields = fieldsOf(merge(withoutReset(base.service, service.node), service, ['services', name]));
    fields.delete('extends');
    const extended = { service: withFields(service, fields), size: base.size + service.node.size };
    known.set(name, extended);
    return extended;
  }

  #baseDocument(file: string, scope: Scope): Value | undefined {
    const ownScope = { ...scope, folder: this.machine.resolve(file, '..') };
    let merged: Value | undefined;
    for (const root of this.#documents(file)) {
      const own = rootValue(root, ownScope);
      merged = merged ? merge(withoutReset(merged, root), own, []) : own;
      this.budget.spend(countOf(merged), root.span);
    }
    return merged && withServices(merged, inLongForm);
  }
}

function withServices(document: Value, convert: (service: Value, name: string) => Value | undefined): Value {
  const section = fieldAt(document, 'services');
  if (!section || kindOf(section) !== 'map') return document;
  const services = fieldsOf(section);
  for (const [name, service] of services)
    if (kindOf(service) === 'map') services.set(name, convert(service, name) ?? service);
  return withFields(document, fieldsOf(document).set('services', withFields(section, services)));
}

/** How many values merging has made. */
function countOf({ fields, items }: Value): number {
  let count = 1 + (items?.length ?? 0);
  for (const field of fields?.values() ?? []) count += countOf(field);
  return count;
}
