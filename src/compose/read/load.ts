/** Loads a project's files, with those that they include and extend, and merges them into one. */
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { type SourceSpan, type TracedText, textOf, untraced } from '../../core/startup/traced';
import { readEnvFile } from './env-file';
import { findMisindentedService, findTopLevelService, NAMED_SECTIONS } from './file-layout';
import { hasUnknownPart, type VariableLookup } from './interpolate';
import { describeTooDeep, describeTooLarge, FILE_OVERHEAD, MAX_NESTING_DEPTH, ReadBudget } from './limits';
import { inLongForm, mergeValues, withoutReset } from './merge';
import type { ComposeMachine, ProjectLabels } from './model';
import {
  type ComposeValue,
  type FileScope,
  fieldAt,
  itemsOf,
  mapFieldsOf,
  rootValue,
  stringFieldAt,
  stringOf,
  stringsOf,
  valueKindOf,
  withFields,
} from './values';
import { readYaml, type YamlMap, yamlNodeAt } from './yaml-tree';

/** Nothing is wrong with the project, but it cannot be read without the user's variables. */
export class UnknownPathFailure extends Failure {}

export class ProjectLoader {
  /** The top-level maps of the project's own and the included files, in the order in which they override each other. */
  readonly roots: YamlMap[] = [];
  readonly composeFiles = new Set<string>();
  readonly variableFiles = new Set<string>();
  readonly budget: ReadBudget;
  /** By service: why a part of it was left out. */
  readonly failures = new Map<string, Failure>();
  /** The variables and folder of the project's own files, as opposed to included ones. */
  readonly scope: FileScope;
  /** `COMPOSE_PROJECT_NAME` before Compose sets it to the project's name; empty if it is not set. */
  readonly nameInVariable: string;
  /** Caches the merged definition of each service that `extends` has named, with its size. */
  readonly #extended = new Map<ComposeValue, Map<string, { service: ComposeValue; size: number }>>();

  /** @throws Failure */
  constructor(
    readonly labels: ProjectLabels,
    readonly machine: ComposeMachine,
  ) {
    const { name: project, folder, envFiles, shellFolder = folder } = labels;
    this.budget = new ReadBudget(machine.read);
    const lookUpInShell: VariableLookup = (name) => {
      // Our own `PWD` is wherever this program was started, not where Compose was run.
      if (name === 'PWD') return untraced(shellFolder);
      const value = Object.hasOwn(machine.variables, name) ? machine.variables[name] : undefined;
      return value === undefined ? undefined : untraced(value).map((char) => ({ ...char, unset: name }));
    };
    const scope = this.#createScope(folder, envFiles, lookUpInShell);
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
  load(files = this.labels.files, scope = this.scope, depth = 0): ComposeValue | undefined {
    let merged: ComposeValue | undefined;
    for (const root of files.flatMap((file) => this.#readDocuments(file))) {
      const topLevelService = findTopLevelService(root);
      if (topLevelService)
        this.budget.refuse(
          text('{0} is in the first Compose format, which Compose 2 and later reject', topLevelService.file),
          topLevelService,
          'put the services under “services:”',
        );
      const misindented = findMisindentedService(root);
      if (misindented)
        this.budget.refuse(
          text('The services in {0} are not nested as Compose requires', misindented.file),
          misindented,
          'indent each name under “services:”, without a dash, and its settings under the name',
        );
      const document = this.#withIncluded(rootValue(root, scope), depth);
      this.roots.push(root);
      const extendedDocument = withServices(document, (_, name) =>
        this.readServicePart(name, () => this.#withBase(name, document, 0)?.service),
      );
      merged = withServices(
        merged ? mergeValues(withoutReset(merged, root), extendedDocument, []) : extendedDocument,
        inLongForm,
      );
      // Each document copies all that came before it.
      if (this.roots.length > 1) this.budget.spend(countValues(merged), root.span);
    }
    return merged;
  }

  /** Reads a part of a service. In a checkout, a failure is only noted, and gives undefined. @throws Failure */
  readServicePart<T>(service: string, read: () => T): T | undefined {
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
    variables: Map<string, TracedText>,
    outerVariables: VariableLookup,
  ): void {
    this.variableFiles.add(path);
    const fileProblem = this.machine.troubleWith?.(path);
    if (fileProblem === 'utf16')
      throw new Failure(text('{0} is saved as UTF-16, but Compose needs UTF-8', path));
    if (isOptional && !fileProblem && this.machine.read(path) === undefined) return;
    const scope = { variables: outerVariables, budget: this.budget, isUnsetUnknown: this.labels.isCheckout };
    readEnvFile({ path, content: this.#readContent(path), isRaw }, variables, scope);
  }

  /** Like `readVariables`, for a service of an inactive profile, whose env files Compose does not open. */
  tryReadVariables(
    file: { path: string; isRaw: boolean },
    variables: Map<string, TracedText>,
    outerVariables: VariableLookup,
  ): void {
    try {
      this.readVariables(file, variables, outerVariables);
    } catch (error) {
      if (!(error instanceof Failure) || this.budget.isSpent) throw error;
    }
  }

  #createScope(folder: string, envFiles: readonly string[], outerVariables: VariableLookup): FileScope {
    const defined = new Map<string, TracedText>();
    if (envFiles.length === 0)
      this.readVariables(
        { path: this.machine.resolve(folder, '.env'), isOptional: true },
        defined,
        outerVariables,
      );
    for (const path of envFiles)
      this.readVariables({ path, isOptional: path === '/dev/null' }, defined, outerVariables);
    return {
      folder,
      budget: this.budget,
      isUnsetUnknown: this.labels.isCheckout,
      variables: (name) => outerVariables(name) ?? defined.get(name),
    };
  }

  #readContent(file: string): string {
    const content = this.machine.read(file);
    if (content !== undefined) return content;
    if (this.labels.isCheckout && hasUnknownPart(file))
      throw new UnknownPathFailure(text('The path of a file depends on a variable that is not set'));
    const isTooLarge = this.machine.troubleWith?.(file) === 'tooLarge';
    throw new Failure(isTooLarge ? describeTooLarge(file) : text('{0} is missing or cannot be read', file));
  }

  #readDocuments(file: string): readonly YamlMap[] {
    const content = this.#readContent(file);
    const roots = readYaml(file, content);
    const size = roots.reduce((sum, root) => sum + root.size, FILE_OVERHEAD);
    this.budget.spend(size, { file, start: 0, end: 0 });
    this.composeFiles.add(file);
    return roots;
  }

  #checkDepth(depth: number, span: SourceSpan): void {
    if (depth >= MAX_NESTING_DEPTH) this.budget.refuse(describeTooDeep(span.file), span);
  }

  /** A document with what it includes. Its own definitions override those. */
  #withIncluded(document: ComposeValue, depth: number): ComposeValue {
    const includes = itemsOf(fieldAt(document, 'include'));
    if (includes.length === 0) return document;
    const { folder, variables } = document.scope;
    const resolvePaths = (value: ComposeValue | undefined) =>
      stringsOf(value).map((path) => this.machine.resolve(folder, path));
    const sections = new Map(
      NAMED_SECTIONS.map((section) => [section, mapFieldsOf(fieldAt(document, section))]),
    );
    const fields = mapFieldsOf(document);
    for (const include of includes) {
      this.#checkDepth(depth, include.whole);
      const files = resolvePaths(fieldAt(include, 'path') ?? include);
      const [includeFolder = this.machine.resolve(files[0] ?? folder, '..')] = resolvePaths(
        fieldAt(include, 'project_directory'),
      );
      const scope = this.#createScope(includeFolder, resolvePaths(fieldAt(include, 'env_file')), variables);
      const included = this.load(files, scope, depth + 1);
      for (const [section, entries] of sections) {
        const includedSection = fieldAt(included, section);
        for (const [name, value] of mapFieldsOf(includedSection)) {
          const override = entries.get(name);
          const base = withoutReset(value, yamlNodeAt(document.node, section, name));
          entries.set(name, override ? mergeValues(base, override, [section, name]) : value);
        }
        if (includedSection) fields.set(section, withFields(includedSection, entries));
      }
    }
    fields.delete('include');
    return withFields(document, fields);
  }

  /** A service of a document, merged into the one that it extends. */
  #withBase(
    name: string,
    document: ComposeValue,
    depth: number,
  ): { service: ComposeValue; size: number } | undefined {
    const cache = this.#extended.get(document) ?? new Map();
    this.#extended.set(document, cache);
    if (cache.has(name)) return cache.get(name);
    const service = fieldAt(document, 'services', name);
    if (!service || valueKindOf(service) !== 'map') return undefined;
    const extendsField = fieldAt(service, 'extends');
    const baseName = stringFieldAt(extendsField, 'service') ?? stringOf(extendsField);
    if (!extendsField || baseName === undefined) return { service, size: service.node.size };
    this.#checkDepth(depth, extendsField.whole);
    const path = stringFieldAt(extendsField, 'file');
    const baseDocument = path
      ? this.#baseDocument(this.machine.resolve(service.scope.folder, path), service.scope)
      : document;
    const base = baseDocument && this.#withBase(baseName, baseDocument, depth + 1);
    if (!base)
      return this.budget.refuse(text('{0} extends a service that is not defined', name), extendsField.whole);
    this.budget.spend(base.size, extendsField.whole);
    const fields = mapFieldsOf(
      mergeValues(withoutReset(base.service, service.node), service, ['services', name]),
    );
    fields.delete('extends');
    const extended = { service: withFields(service, fields), size: base.size + service.node.size };
    cache.set(name, extended);
    return extended;
  }

  #baseDocument(file: string, scope: FileScope): ComposeValue | undefined {
    const ownScope = { ...scope, folder: this.machine.resolve(file, '..') };
    let merged: ComposeValue | undefined;
    for (const root of this.#readDocuments(file)) {
      const document = rootValue(root, ownScope);
      merged = merged ? mergeValues(withoutReset(merged, root), document, []) : document;
      this.budget.spend(countValues(merged), root.span);
    }
    return merged && withServices(merged, inLongForm);
  }
}

function withServices(
  document: ComposeValue,
  convert: (service: ComposeValue, name: string) => ComposeValue | undefined,
): ComposeValue {
  const section = fieldAt(document, 'services');
  if (!section || valueKindOf(section) !== 'map') return document;
  const services = mapFieldsOf(section);
  for (const [name, service] of services)
    if (valueKindOf(service) === 'map') services.set(name, convert(service, name) ?? service);
  return withFields(document, mapFieldsOf(document).set('services', withFields(section, services)));
}

/** How many values merging has made. */
function countValues({ fields, items }: ComposeValue): number {
  let count = 1 + (items?.length ?? 0);
  for (const field of fields?.values() ?? []) count += countValues(field);
  return count;
}
