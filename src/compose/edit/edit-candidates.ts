/** The edits that may bring about a change, the smallest first. Whether one does is found by reading the files again. */
import { quoteConfigArg, quoteShellArg } from '../../core/model/quoting';
import {
  editableSpansOf,
  type SourceSpan,
  sourceSpanOf,
  type TracedWord,
  tracedTextToString,
} from '../../core/startup/traced';
import { type ComposeSettingValue, revealSettingValue, type ServiceChange } from '../change';
import { serviceMountAt } from '../read/container-files';
import type { ComposeService, ServicePort } from '../read/model';
import {
  type ComposeServerStartup,
  directivesNamed,
  effectiveSetting,
  type TracedDirective,
} from '../read/service-start';
import {
  editsToReplaceText,
  editToAddLinesAfter,
  editToRemoveLines,
  emptySpanAfter,
  indentAt,
  isSpanAloneOnLines,
  lineBreakOf,
  lineStartOffset,
  type ReadFile,
  spanOfWords,
  type TextEdit,
} from '../read/text-edit';
import { toPlainYaml, type YamlList, type YamlMap, type YamlNode, yamlNodeAt } from '../read/yaml-tree';
import { type ComposeMember, type ComposeSetup, isServerMember, projectOfService } from '../setup';
import { imageVariableOverridesFor } from './image-variables';
import { addYamlEntries, addYamlItems, removeYamlItems, setYamlValue } from './yaml-edit';

export type EditCandidate = readonly TextEdit[];

/** Where a sentinel keeps the copy of its file. It outlasts a restart, but not `down`, like the roles of the servers. */
export const sentinelConfigCopyPath = (service: ComposeService): string =>
  `${serviceMountAt(service, '/tmp/sentinel.conf') ? '/var/tmp' : '/tmp'}/sentinel.conf`;

export class EditCandidateFinder {
  readonly #readFile: ReadFile;
  readonly #service: ComposeService;

  constructor(
    readonly setup: ComposeSetup,
    readonly member: ComposeMember,
  ) {
    this.#readFile = setup.contentOf;
    this.#service = member.service;
  }

  candidatesFor(change: ServiceChange): EditCandidate[] {
    const { start } = this.member;
    switch (change.kind) {
      case 'setting':
        if (start.kind !== 'server') return [];
        return [
          this.#editsToOverrideVariables(
            imageVariableOverridesFor(this.member, change, this.setup.fileSystem),
          ),
          ...this.#editsToToggleByVariable(start, change.name, change.values),
          ...this.#editsToChangeSetting(start, change.name, change.values),
        ];
      case 'variable':
        return this.#editsToChangeVariable(change.name, change.value);
      case 'key': {
        const [firstKey = ''] = change.path;
        const roots = projectOfService(this.setup, this.#service)?.yamlRoots ?? [];
        const map = change.isTopLevel
          ? (roots.findLast((root) => yamlNodeAt(root, ...change.path.slice(0, 2))) ??
            roots.find((root) => root.span.file === this.#service.span.file))
          : this.#definitionFor(firstKey);
        return map ? [setYamlValue(map, change.path, change.value, this.#readFile)] : [];
      }
      case 'item':
        return this.#editsToAddItem(change);
      case 'localPort':
        return this.#editsToPublishLocally(change.port);
      case 'argument': {
        const words = start.kind === 'creator' ? start.launch.words : [];
        const replacedWords = words.filter(({ value }) => value === change.replacedArgument);
        return replacedWords.length > 0
          ? this.#editsToReplaceValues(replacedWords, [change.value])
          : this.#editsToAppendArguments(words, [change.value]);
      }
      case 'image':
        return this.#editsToReplaceValues([change], [change.text]);
      case 'rewrite':
        return [editsToReplaceText(change.span, change.text, this.#readFile)];
      case 'copyFile':
        return start.kind === 'server' ? this.#editsToCopySentinelFile(start) : [];
    }
  }

  /** Gives the service its own copy of a key that it has from an anchor, or lacks. */
  editsToDefineKeyInService(key: string): EditCandidate {
    const map = this.#definitionFor(key);
    const entry = map?.resolvedEntries.get(key);
    if (!map || (entry && map.items.includes(entry) && !entry.isAlias)) return [];
    if (!entry) return key === 'networks' ? setYamlValue(map, [key], ['default'], this.#readFile) : [];
    const { kind, anchor } = entry.value;
    if (kind === 'map' && anchor && entry.isAlias && map.items.includes(entry) && !map.isFlow) {
      const { file, start } = entry.fullSpan;
      const line = `${indentAt(this.#readFile(file), start)}  <<: *${anchor}`;
      return [
        { ...entry.fullSpan, newText: `${key}:` },
        editToAddLinesAfter(entry.fullSpan, [line], this.#readFile),
      ];
    }
    return setYamlValue(map, [key], toPlainYaml(entry.value), this.#readFile);
  }

  /** The YAML map in which to change a key of the service: the last definition that has the key, or else the first. */
  #definitionFor(key: string): YamlMap | undefined {
    const { definitions } = this.#service;
    return definitions.findLast(({ resolvedEntries: entries }) => entries.has(key)) ?? definitions[0];
  }

  #editsToOverrideVariables(variables: readonly [string, ComposeSettingValue][]): EditCandidate {
    const map = this.#definitionFor('environment');
    if (!map || variables.length < 2 || map.resolvedEntries.has('environment'))
      return variables.flatMap(([name, value]) => this.#editsToChangeVariable(name, value)[0] ?? []);
    const environment = Object.fromEntries(
      variables.map(([name, value]) => [name, spellingsOf([value], false)[0]?.[0] ?? '']),
    );
    return [addYamlEntries(map, { environment }, this.#readFile)];
  }

  /**
   * Switches a setting on or off through a variable. A shared start script may, for example, add `--replicaof` only
   * for the services that define `MASTER_HOST`.
   */
  #editsToToggleByVariable(
    start: ComposeServerStartup,
    name: string,
    values: readonly ComposeSettingValue[] | undefined,
  ): EditCandidate[] {
    if (values && effectiveSetting(start, name)) return [];
    const variables = this.setup.members.filter(isServerMember).flatMap(({ start: otherStart, service }) => {
      const variable = effectiveSetting(otherStart, name)?.values[0]?.chars[0]?.variable;
      return variable !== undefined && service.environment.has(variable) ? variable : [];
    });
    return [...new Set(variables)].flatMap((variable) => this.#editsToChangeVariable(variable, values?.[0]));
  }

  #editsToChangeSetting(
    start: ComposeServerStartup,
    name: string,
    values: readonly ComposeSettingValue[] | undefined,
  ): EditCandidate[] {
    const oldSetting = effectiveSetting(start, name);
    const editsToAppendOption = (words: readonly ComposeSettingValue[]) =>
      this.#editsToAppendArguments(start.command ?? [], [...`--${name}`.split(' '), ...words]);
    if (!values) {
      const removals = directivesNamed(start, name).map((one) => this.#editsToRemoveDirective(one));
      const clearingValues =
        name === 'replicaof'
          ? ['no', 'one']
          : /^master(auth|user)$|announce-(ip|hostname)$/.test(name) && [''];
      return [
        ...[0, 1].map((i) => removals.flatMap((candidates) => candidates[i] ?? candidates[0] ?? [])),
        ...(clearingValues ? editsToAppendOption(clearingValues) : []),
      ];
    }
    if (!oldSetting)
      return [...this.#editsToAddConfigLine(start, name, values), ...editsToAppendOption(values)];
    const allValues = { chars: oldSetting.values.flatMap(({ chars }) => chars) };
    return [
      ...(oldSetting.values.length === values.length
        ? this.#editsToReplaceValues(oldSetting.values, values)
        : this.#editsToReplaceValues([allValues], [values.map(revealSettingValue).join(' ')])),
      ...editsToAppendOption(values).map((candidate) => [
        ...(this.#editsToRemoveDirective(oldSetting)[0] ?? []),
        ...candidate,
      ]),
      // An argument overrides a file that is shared, or cannot have a variable. But a sentinel exits if it is told twice what to monitor.
      ...(name.startsWith('sentinel monitor') ? [] : editsToAppendOption(values)),
    ];
  }

  /** Changes values where they are defined, such as in `.env` or in a default, and otherwise where they are used. */
  #editsToReplaceValues(
    words: readonly Pick<TracedWord, 'chars'>[],
    values: readonly ComposeSettingValue[],
  ): EditCandidate[] {
    const changedValues = words.flatMap(({ chars }, i) => {
      const value = values[i] ?? '';
      return tracedTextToString(chars) === revealSettingValue(value)
        ? []
        : { value, spans: editableSpansOf(chars) };
    });
    const depths = Array.from(
      { length: Math.max(0, ...changedValues.map(({ spans }) => spans.length)) },
      (_, i) => i,
    );
    return depths.reverse().flatMap((depth) =>
      spellingsOf(changedValues.map(({ value }) => value)).map((texts) =>
        changedValues.flatMap(({ spans }, i) => {
          const span = spans[depth] ?? spans.at(-1);
          return span ? editsToReplaceText(span, texts[i] ?? '', this.#readFile) : [];
        }),
      ),
    );
  }

  #editsToRemoveDirective({ words, origin }: TracedDirective): EditCandidate[] {
    const removeSpan = (span: SourceSpan | undefined): EditCandidate[] =>
      span ? [editsToReplaceText(span, '', this.#readFile)] : [];
    if (origin.kind === 'line') {
      const span = spanOfWords(words);
      if (span && isSpanAloneOnLines(span, this.#readFile))
        return [[editToRemoveLines(span, this.#readFile)]];
      const printCommandSpan = origin.chars.at(-1)?.printedBy?.span;
      const separator =
        printCommandSpan &&
        /^\s*(?:&&|;)\s*/.exec(this.#readFile(printCommandSpan.file).slice(printCommandSpan.end))?.[0];
      return [
        ...removeSpan(
          printCommandSpan && { ...printCommandSpan, end: printCommandSpan.end + (separator?.length ?? 0) },
        ),
        ...removeSpan(span),
      ];
    }
    if (origin.kind !== 'argument') return [];
    const { args, from, to } = origin;
    const [before, first, last, after] = [from - 1, from, to - 1, to].map((i) => args[i]?.spanWithQuotes);
    if (!first || !last) return [];
    const list = this.#listContaining(args[from]);
    if (list) {
      const removedItems = list.items.filter(
        ({ valueSpan: written }) => written.start >= first.start && written.end <= last.end,
      );
      return [removeYamlItems(list, removedItems, this.#readFile)];
    }
    if (before?.file === first.file && before.scalar?.start === first.scalar?.start)
      return removeSpan({ ...first, start: before.end, end: last.end });
    if (after) return removeSpan({ ...first, end: after.start });
    const argumentsSpan = { ...first, end: last.end };
    return [editsToReplaceText(argumentsSpan, args[from - 1]?.value ?? '', this.#readFile)];
  }

  /** The `command` or `entrypoint` of which a word is an item. */
  #listContaining(word: TracedWord | undefined): YamlList | undefined {
    const nodes = this.#service.definitions.flatMap((map) => [
      yamlNodeAt(map, 'command'),
      yamlNodeAt(map, 'entrypoint'),
    ]);
    return nodes.find(
      (node): node is YamlList =>
        node?.kind === 'list' &&
        word?.isYamlListItem === true &&
        node.items.some(({ valueSpan: written }) => written === word.spanWithQuotes),
    );
  }

  #editsToAppendArguments(
    command: readonly TracedWord[],
    values: readonly ComposeSettingValue[],
  ): EditCandidate[] {
    const last = command.at(-1);
    const list = this.#listContaining(last);
    if (list) return spellingsOf(values, false).map((texts) => [addYamlItems(list, texts, this.#readFile)]);
    const lines = spellingsOf(values).map((texts) => texts.map((text) => text || '""').join(' '));
    const lastSpan = last?.spanWithQuotes;
    if (lastSpan && !last.isYamlListItem)
      return lines.map((line) => editsToReplaceText(emptySpanAfter(lastSpan), ` ${line}`, this.#readFile));
    const map = this.#definitionFor('command');
    if (!last || !map || this.#service.command) return [];
    const currentCommand = command.map(({ value }) => quoteShellArg(value)).join(' ');
    return lines.map((line) => setYamlValue(map, ['command'], `${currentCommand} ${line}`, this.#readFile));
  }

  #editsToAddConfigLine(
    start: ComposeServerStartup,
    name: string,
    values: readonly ComposeSettingValue[],
  ): EditCandidate[] {
    const lines = start.directives.filter(({ origin }) => origin.kind === 'line');
    const isMonitor = ({ words }: TracedDirective) => words[1]?.value.toLowerCase() === 'monitor';
    // Old sentinels read their file in order: names are resolved at the monitor line, and its settings follow it.
    const precedingLine =
      (name.startsWith('sentinel') ? lines.findLast(isMonitor) : undefined) ?? lines.at(-1);
    const span = spanOfWords(precedingLine?.words ?? []);
    if (precedingLine?.origin.kind !== 'line' || !span) return [];
    const content = this.#readFile(span.file);
    const indent = indentAt(content, span.start);
    const lineBreak = lineBreakOf(content);
    const lastChar = precedingLine.origin.chars.at(-1);
    return spellingsOf(values, true, quoteConfigArg).flatMap((texts): EditCandidate[] => {
      const line = [name, ...texts].join(' ');
      const escapedLine = editsToReplaceText(emptySpanAfter(span), line, this.#readFile)[0]?.newText ?? line;
      if (isSpanAloneOnLines(span, this.#readFile)) {
        const offset = lineStartOffset(content, span.start);
        const insertAbove = {
          file: span.file,
          start: offset,
          end: offset,
          newText: indent + escapedLine + lineBreak,
        };
        return [
          [
            name === 'sentinel resolve-hostnames'
              ? insertAbove
              : editToAddLinesAfter(span, [indent + escapedLine], this.#readFile),
          ],
        ];
      }
      const printCommand = lastChar?.printedBy;
      const lastCharSpan = sourceSpanOf(lastChar ? [lastChar] : []);
      if (!printCommand)
        return lastCharSpan
          ? [
              [
                {
                  ...emptySpanAfter(lastCharSpan),
                  newText: escapedLine + content.slice(lastCharSpan.start, lastCharSpan.end),
                },
              ],
            ]
          : [];
      const { start: from, end: to } = printCommand.span;
      const repeatedCommand =
        content.slice(from, span.start) +
        escapedLine +
        content.slice(span.end, to).replace(/(?<!>)>(?!>)/, '>>');
      const isFirstOnLine = content.slice(lineStartOffset(content, from), from).trim() === '';
      const joiner = !printCommand.isCommand ? ' ' : isFirstOnLine ? ` &&${lineBreak}${indent}` : ' && ';
      return [[{ ...emptySpanAfter(printCommand.span), newText: joiner + repeatedCommand }]];
    });
  }

  #editsToChangeVariable(name: string, value: ComposeSettingValue | undefined): EditCandidate[] {
    const oldValue = this.#service.environment.get(name);
    const map = this.#definitionFor('environment');
    const entry = map?.items.find(({ key, isAlias }) => key === 'environment' && !isAlias);
    const environmentNode = entry?.value.kind === 'scalar' ? undefined : entry?.value;
    const definesVariable = (node: YamlNode) => String(toPlainYaml(node)).split('=', 1)[0] === name;
    const items =
      environmentNode?.kind === 'map'
        ? environmentNode.items.filter(({ key }) => key === name)
        : environmentNode?.items.filter((one) => definesVariable(one.value));
    const candidates = oldValue ? this.#editsToReplaceValues([{ chars: oldValue }], [value ?? '']) : [];
    if (value === undefined && map && entry && environmentNode && items?.length)
      candidates.unshift(
        items.length < environmentNode.items.length
          ? removeYamlItems(environmentNode, items, this.#readFile)
          : removeYamlItems(map, [entry], this.#readFile),
      );
    if (items?.length || !map || (!environmentNode && map.resolvedEntries.has('environment')))
      return candidates;
    const additions = spellingsOf([value ?? ''], false).map(([text = '']): EditCandidate => {
      if (environmentNode?.kind === 'list')
        return [addYamlItems(environmentNode, [`${name}=${text}`], this.#readFile)];
      return [
        environmentNode
          ? addYamlEntries(environmentNode, { [name]: text }, this.#readFile)
          : addYamlEntries(map, { environment: { [name]: text } }, this.#readFile),
      ];
    });
    return [...candidates, ...additions];
  }

  /** Variables may stand for any part of a port, so each position for the address is tried. */
  #editsToPublishLocally({ target, published }: ServicePort): EditCandidate[] {
    const { node } =
      this.#service.ports.find((one) => one.target === target && one.published === published) ?? {};
    if (node?.kind === 'map') return [setYamlValue(node, ['host_ip'], '127.0.0.1', this.#readFile)];
    const span = node?.kind === 'scalar' ? sourceSpanOf(node.chars) : undefined;
    if (!node || !span) return [];
    const portText = String(toPlainYaml(node)).replace(/^0\.0\.0\.0:/, '');
    return ['127.0.0.1:', '127.0.0.1::'].map((prefix) =>
      editsToReplaceText(span, prefix + portText, this.#readFile),
    );
  }

  #editsToAddItem({ key, value }: Extract<ServiceChange, { kind: 'item' }>): EditCandidate[] {
    const map = this.#definitionFor(key);
    const list = yamlNodeAt(map, key);
    if (list?.kind === 'list') return [[addYamlItems(list, [value], this.#readFile)]];
    return map ? [setYamlValue(map, [key], [value], this.#readFile)] : [];
  }

  #editsToCopySentinelFile({ command = [], configFile: file }: ComposeServerStartup): EditCandidate[] {
    const [program, path] = command;
    if (!program || !path || !file) return [];
    const copyPath = sentinelConfigCopyPath(this.#service);
    const copyCommand = `test -f ${copyPath} || cp ${quoteShellArg(file.path)} ${copyPath};`;
    const key = this.#service.command ? 'command' : this.#service.entrypoint ? 'entrypoint' : 'command';
    const map = this.#definitionFor(key);
    const commandWords = this.#service[key] ?? [];
    const isInScript =
      commandWords.length > 0 &&
      !commandWords.some(({ spanWithQuotes }) => spanWithQuotes === path.spanWithQuotes);
    if (isInScript) {
      if (!program.spanWithQuotes || !path.spanWithQuotes) return [];
      const call = { ...program.spanWithQuotes, end: path.spanWithQuotes.end };
      const runCopyEdits = editsToReplaceText(call, `${program.value} ${copyPath}`, this.#readFile);
      return [
        [...runCopyEdits, ...this.#editsToInsertBeforeProgram(program.spanWithQuotes, `${copyCommand} `)],
      ];
    }
    const quoteWord = (word: TracedWord) => quoteComposeWordForShell(word, this.#readFile);
    const script = [copyCommand, 'exec', program.value, copyPath, ...command.slice(2).map(quoteWord)].join(
      ' ',
    );
    const node = yamlNodeAt(map, key);
    const entry = map?.items.find((one) => one.key === key && !one.isAlias);
    const inlineReplacement = node && [{ ...node.span, newText: `["sh", "-c", ${JSON.stringify(script)}]` }];
    const isBlockList = node?.kind === 'list' && !node.isFlow;
    return [
      ...(inlineReplacement && !isBlockList ? [inlineReplacement] : []),
      ...(map && (!entry || isBlockList)
        ? [setYamlValue(map, [key], ['sh', '-c', script], this.#readFile)]
        : []),
    ];
  }

  /** Inserts a shell command before a program in a script, or before the `exec` that starts the program. */
  #editsToInsertBeforeProgram(program: SourceSpan, text: string): TextEdit[] {
    const exec = /\bexec\s+$/.exec(this.#readFile(program.file).slice(0, program.start))?.[0] ?? '';
    const offset = program.start - exec.length;
    return [{ file: program.file, start: offset, end: offset, newText: `{ ${text}} && ` }];
  }
}

/** A word of a Compose command, for a script in the same file. Its variables stay variables. */
export function quoteComposeWordForShell({ chars, value }: TracedWord, readFile: ReadFile): string {
  const span = sourceSpanOf(chars);
  return span && chars.some(({ variable }) => variable)
    ? `"${readFile(span.file).slice(span.start, span.end)}"`
    : quoteShellArg(value).replaceAll('$', '$$$$');
}

/**
 * The alternative spellings of a list of values. Only a password has several, such as `${PASSWORD}` and
 * `"${PASSWORD}"`.
 */
function spellingsOf(
  values: readonly ComposeSettingValue[],
  mayQuote = true,
  quoteLiteral = (value: string) => value,
): string[][] {
  const secret = values.find((value) => typeof value !== 'string');
  const forms = (secret?.spellings ?? ['']).flatMap((form) => {
    if (!mayQuote) return form;
    const quoted = [`"${form}"`, `'${form}'`, quoteLiteral(form)];
    return /^[\w.@${}:-]*$/.test(form) ? [form, ...quoted] : [...quoted, form];
  });
  return [...new Set(forms)]
    .slice(0, secret ? undefined : 1)
    .map((form) => values.map((value) => (typeof value === 'string' ? value : form)));
}
