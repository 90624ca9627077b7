/** Loads a project's files, with those that they include and extend, and merges them into one. */
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import {
  type SourceSpan,
  type TracedText,
  toUntracedText,
  tracedTextToString,
} from '../../core/startup/traced';
import { readEnvFile } from './env-file';
import { COMPOSE_RESOURCE_SECTIONS, findMisindentedService, findTopLevelService } from './file-layout';
import { hasUnknownPart, type VariableLookup } from './interpolate';
import {
  describeFileTooLarge,
  describeNestingTooDeep,
  FILE_OVERHEAD_CHARS,
  MAX_NESTING_DEPTH,
  ProjectReadBudget,
} from './limits';
import { mergeComposeValues, serviceInLongForm, withoutResetFields } from './merge';
import type { ComposeFileSystem, ComposeProjectLabels } from './model';
import {
  type ComposeFileScope,
  type ComposeValue,
  composeFieldAt,
  interpolatedStringOf,
  interpolatedStringsOf,
  listItemsOf,
  mapFieldsOf,
  rootComposeValue,
  stringFieldAt,
  valueKindOf,
  withMapFields,
} from './values';
import { readYaml, type YamlMap, yamlNodeAt } from './yaml-tree';

/** Nothing is wrong with the project, but it cannot be read without the user's variables. */
export class UnknownPathFailure extends Failure {}

export class ProjectLoader {
  /** The top-level maps of the project's own and the included files, in the order in which they override each other. */
  readonly yamlRoots: YamlMap[] = [];
  readonly composeFiles = new Set<string>();
  readonly variableFiles = new Set<string>();
  readonly readBudget: ProjectReadBudget;
  /** By service: why a part of it was left out. */
  readonly failuresByService = new Map<string, Failure>();
  /** The variables and folder of the project's own files, as opposed to included ones. */
  readonly scope: ComposeFileScope;
  /** `COMPOSE_PROJECT_NAME` before Compose sets it to the project's name; empty if it is not set. */
  readonly projectNameFromVariable: string;
  /** Caches the merged definition of each service that `extends` has named, with its size. */
  readonly #extendedServiceCache = new Map<
    ComposeValue,
    Map<string, { service: ComposeValue; size: number }>
  >();

  /** @throws Failure */
  constructor(
    readonly labels: ComposeProjectLabels,
    readonly machine: ComposeFileSystem,
  ) {
    const { name: project, folder, envFiles, shellFolder = folder } = labels;
    this.readBudget = new ProjectReadBudget(machine.read);
    const lookUpInShell: VariableLookup = (name) => {
      // Our own `PWD` is wherever this program was started, not where Compose was run.
      if (name === 'PWD') return toUntracedText(shellFolder);
      const value = Object.hasOwn(machine.shellVariables, name) ? machine.shellVariables[name] : undefined;
      return value === undefined
        ? undefined
        : toUntracedText(value).map((char) => ({ ...char, unsetVariableName: name }));
    };
    const scope = this.#createScope(folder, envFiles, lookUpInShell);
    this.projectNameFromVariable = tracedTextToString(scope.lookUpVariable('COMPOSE_PROJECT_NAME') ?? []);
    this.scope = {
      ...scope,
      lookUpVariable: (name) =>
        name === 'COMPOSE_PROJECT_NAME' ? toUntracedText(project) : scope.lookUpVariable(name),
    };
  }

  /** The value of a variable in the project's own files. */
  readonly getVariable = (name: string): string | undefined => {
    const chars = this.scope.lookUpVariable(name);
    return chars && tracedTextToString(chars);
  };

  /** The merged files; undefined if they are empty. @throws Failure */
  load(files = this.labels.files, scope = this.scope, depth = 0): ComposeValue | undefined {
    let merged: ComposeValue | undefined;
    for (const root of files.flatMap((file) => this.#readDocuments(file))) {
      const topLevelService = findTopLevelService(root);
      if (topLevelService)
        this.readBudget.throwUnreadable(
          text('{0} is in the first Compose format, which Compose 2 and later reject', topLevelService.file),
          topLevelService,
          'put the services under “services:”',
        );
      const misindentedSpan = findMisindentedService(root);
      if (misindentedSpan)
        this.readBudget.throwUnreadable(
          text('The services in {0} are not nested as Compose requires', misindentedSpan.file),
          misindentedSpan,
          'indent each name under “services:”, without a dash, and its settings under the name',
        );
      const document = this.#withIncludedFiles(rootComposeValue(root, scope), depth);
      this.yamlRoots.push(root);
      const extendedDocument = mapServices(document, (_, name) =>
        this.readServicePart(name, () => this.#mergeWithExtendedService(name, document, 0)?.service),
      );
      merged = mapServices(
        merged
          ? mergeComposeValues(withoutResetFields(merged, root), extendedDocument, [])
          : extendedDocument,
        serviceInLongForm,
      );
      // Each document copies all that came before it.
      if (this.yamlRoots.length > 1) this.readBudget.spend(countValues(merged), root.span);
    }
    return merged;
  }

  /** Reads a part of a service. In a checkout, a failure is only noted, and gives undefined. @throws Failure */
  readServicePart<T>(service: string, read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof Failure) || this.readBudget.isExhausted || !this.labels.isFreshCheckout)
        throw error;
      if (!this.failuresByService.has(service)) this.failuresByService.set(service, error);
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
    const fileProblem = this.machine.fileProblemOf?.(path);
    if (fileProblem === 'utf16')
      throw new Failure(text('{0} is saved as UTF-16, but Compose needs UTF-8', path));
    if (isOptional && !fileProblem && this.machine.read(path) === undefined) return;
    const scope = {
      lookUpVariable: outerVariables,
      readBudget: this.readBudget,
      isUnsetUnknown: this.labels.isFreshCheckout,
    };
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
      if (!(error instanceof Failure) || this.readBudget.isExhausted) throw error;
    }
  }

  #createScope(
    folder: string,
    envFiles: readonly string[],
    outerVariables: VariableLookup,
  ): ComposeFileScope {
    const definedVariables = new Map<string, TracedText>();
    if (envFiles.length === 0)
      this.readVariables(
        { path: this.machine.resolve(folder, '.env'), isOptional: true },
        definedVariables,
        outerVariables,
      );
    for (const path of envFiles)
      this.readVariables({ path, isOptional: path === '/dev/null' }, definedVariables, outerVariables);
    return {
      folder,
      readBudget: this.readBudget,
      isUnsetUnknown: this.labels.isFreshCheckout,
      lookUpVariable: (name) => outerVariables(name) ?? definedVariables.get(name),
    };
  }

  #readContent(file: string): string {
    const content = this.machine.read(file);
    if (content !== undefined) return content;
    if (this.labels.isFreshCheckout && hasUnknownPart(file))
      throw new UnknownPathFailure(text('The path of a file depends on a variable that is not set'));
    const isTooLarge = this.machine.fileProblemOf?.(file) === 'tooLarge';
    throw new Failure(
      isTooLarge ? describeFileTooLarge(file) : text('{0} is missing or cannot be read', file),
    );
  }

  #readDocuments(file: string): readonly YamlMap[] {
    const content = this.#readContent(file);
    const roots = readYaml(file, content);
    const size = roots.reduce((sum, root) => sum + root.expandedCharCount, FILE_OVERHEAD_CHARS);
    this.readBudget.spend(size, { file, start: 0, end: 0 });
    this.composeFiles.add(file);
    return roots;
  }

  #checkDepth(depth: number, span: SourceSpan): void {
    if (depth >= MAX_NESTING_DEPTH) this.readBudget.throwUnreadable(describeNestingTooDeep(span.file), span);
  }

  /** A document with what it includes. Its own definitions override those. */
  #withIncludedFiles(document: ComposeValue, depth: number): ComposeValue {
    const includes = listItemsOf(composeFieldAt(document, 'include'));
    if (includes.length === 0) return document;
    const { folder, lookUpVariable: variables } = document.scope;
    const resolvePaths = (value: ComposeValue | undefined) =>
      interpolatedStringsOf(value).map((path) => this.machine.resolve(folder, path));
    const sections = new Map(
      COMPOSE_RESOURCE_SECTIONS.map((section) => [section, mapFieldsOf(composeFieldAt(document, section))]),
    );
    const fields = mapFieldsOf(document);
    for (const include of includes) {
      this.#checkDepth(depth, include.fullSpan);
      const files = resolvePaths(composeFieldAt(include, 'path') ?? include);
      const [includeFolder = this.machine.resolve(files[0] ?? folder, '..')] = resolvePaths(
        composeFieldAt(include, 'project_directory'),
      );
      const scope = this.#createScope(
        includeFolder,
        resolvePaths(composeFieldAt(include, 'env_file')),
        variables,
      );
      const includedDocument = this.load(files, scope, depth + 1);
      for (const [section, entries] of sections) {
        const includedSection = composeFieldAt(includedDocument, section);
        for (const [name, value] of mapFieldsOf(includedSection)) {
          const override = entries.get(name);
          const base = withoutResetFields(value, yamlNodeAt(document.node, section, name));
          entries.set(name, override ? mergeComposeValues(base, override, [section, name]) : value);
        }
        if (includedSection) fields.set(section, withMapFields(includedSection, entries));
      }
    }
    fields.delete('include');
    return withMapFields(document, fields);
  }

  /** A service of a document, merged into the one that it extends. */
  #mergeWithExtendedService(
    name: string,
    document: ComposeValue,
    depth: number,
  ): { service: ComposeValue; size: number } | undefined {
    const cache = this.#extendedServiceCache.get(document) ?? new Map();
    this.#extendedServiceCache.set(document, cache);
    if (cache.has(name)) return cache.get(name);
    const service = composeFieldAt(document, 'services', name);
    if (!service || valueKindOf(service) !== 'map') return undefined;
    const extendsField = composeFieldAt(service, 'extends');
    const baseName = stringFieldAt(extendsField, 'service') ?? interpolatedStringOf(extendsField);
    if (!extendsField || baseName === undefined) return { service, size: service.node.expandedCharCount };
    this.#checkDepth(depth, extendsField.fullSpan);
    const path = stringFieldAt(extendsField, 'file');
    const baseDocument = path
      ? this.#loadExtendedFile(this.machine.resolve(service.scope.folder, path), service.scope)
      : document;
    const base = baseDocument && this.#mergeWithExtendedService(baseName, baseDocument, depth + 1);
    if (!base)
      return this.readBudget.throwUnreadable(
        text('{0} extends a service that is not defined', name),
        extendsField.fullSpan,
      );
    this.readBudget.spend(base.size, extendsField.fullSpan);
    const fields = mapFieldsOf(
      mergeComposeValues(withoutResetFields(base.service, service.node), service, ['services', name]),
    );
    fields.delete('extends');
    const extendedService = {
      service: withMapFields(service, fields),
      size: base.size + service.node.expandedCharCount,
    };
    cache.set(name, extendedService);
    return extendedService;
  }

  #loadExtendedFile(file: string, scope: ComposeFileScope): ComposeValue | undefined {
    const fileScope = { ...scope, folder: this.machine.resolve(file, '..') };
    let merged: ComposeValue | undefined;
    for (const root of this.#readDocuments(file)) {
      const document = rootComposeValue(root, fileScope);
      merged = merged ? mergeComposeValues(withoutResetFields(merged, root), document, []) : document;
      this.readBudget.spend(countValues(merged), root.span);
    }
    return merged && mapServices(merged, serviceInLongForm);
  }
}

function mapServices(
  document: ComposeValue,
  convert: (service: ComposeValue, name: string) => ComposeValue | undefined,
): ComposeValue {
  const section = composeFieldAt(document, 'services');
  if (!section || valueKindOf(section) !== 'map') return document;
  const services = mapFieldsOf(section);
  for (const [name, service] of services)
    if (valueKindOf(service) === 'map') services.set(name, convert(service, name) ?? service);
  return withMapFields(document, mapFieldsOf(document).set('services', withMapFields(section, services)));
}

/** How many values merging has made. */
function countValues({ fields, items }: ComposeValue): number {
  let count = 1 + (items?.length ?? 0);
  for (const field of fields?.values() ?? []) count += countValues(field);
  return count;
}
