/** The edits that may bring about a change, the smallest first. Whether one does is found by reading the files again. */
import { quoteConfigArg, quoteShellArg } from '../../core/model/quoting';
import { type SourceSpan, spanOf, spansOf, textOf, type Word } from '../../core/startup/traced';
import { revealValue, type ServiceChange, type SettingValue } from '../change';
import { serviceMountAt } from '../read/container-files';
import type { ComposeService, ServicePort } from '../read/model';
import {
  type ComposeServerStart,
  directivesNamed,
  effectiveSetting,
  type TracedDirective,
} from '../read/service-start';
import {
  addLines,
  emptySpanAfter,
  indentAt,
  lineBreakOf,
  lineStart,
  type ReadFile,
  removeLines,
  replaceText,
  spanOfWords,
  standsAlone,
  type TextEdit,
} from '../read/text-edit';
import { toPlainYaml, type YamlList, type YamlMap, type YamlNode, yamlNodeAt } from '../read/yaml-tree';
import { type ComposeMember, type ComposeSetup, isServer, projectOfService } from '../setup';
import { imageVariablesFor } from './image-variables';
import { addYamlEntries, addYamlItems, removeYamlItems, setYamlValue } from './yaml-edit';

export type EditCandidate = readonly TextEdit[];

/** Where a sentinel keeps the copy of its file. It outlasts a restart, but not `down`, like the roles of the servers. */
export const sentinelCopyPath = (service: ComposeService): string =>
  `${serviceMountAt(service, '/tmp/sentinel.conf') ? '/var/tmp' : '/tmp'}/sentinel.conf`;

export class EditCandidateFinder {
  readonly #read: ReadFile;
  readonly #service: ComposeService;

  constructor(
    readonly setup: ComposeSetup,
    readonly member: ComposeMember,
  ) {
    this.#read = setup.contentOf;
    this.#service = member.service;
  }

  candidatesFor(change: ServiceChange): EditCandidate[] {
    const { start } = this.member;
    switch (change.kind) {
      case 'setting':
        if (start.kind !== 'server') return [];
        return [
          this.#overrideVariables(imageVariablesFor(this.member, change, this.setup.machine)),
          ...this.#toggleByVariable(start, change.name, change.values),
          ...this.#changeSetting(start, change.name, change.values),
        ];
      case 'variable':
        return this.#changeVariable(change.name, change.value);
      case 'key': {
        const [firstKey = ''] = change.path;
        const roots = projectOfService(this.setup, this.#service)?.roots ?? [];
        const map = change.isTop
          ? (roots.findLast((root) => yamlNodeAt(root, ...change.path.slice(0, 2))) ??
            roots.find((root) => root.span.file === this.#service.span.file))
          : this.#definitionFor(firstKey);
        return map ? [setYamlValue(map, change.path, change.value, this.#read)] : [];
      }
      case 'item':
        return this.#addItem(change);
      case 'localPort':
        return this.#publishLocally(change.port);
      case 'argument': {
        const words = start.kind === 'creator' ? start.launch.words : [];
        const replacedWords = words.filter(({ value }) => value === change.replaces);
        return replacedWords.length > 0
          ? this.#replaceValues(replacedWords, [change.value])
          : this.#appendArguments(words, [change.value]);
      }
      case 'image':
        return this.#replaceValues([change], [change.text]);
      case 'rewrite':
        return [replaceText(change.span, change.text, this.#read)];
      case 'copyFile':
        return start.kind === 'server' ? this.#copyFile(start) : [];
    }
  }

  /** Gives the service its own copy of a key that it has from an anchor, or lacks. */
  detach(key: string): EditCandidate {
    const map = this.#definitionFor(key);
    const entry = map?.entries.get(key);
    if (!map || (entry && map.items.includes(entry) && !entry.isAlias)) return [];
    if (!entry) return key === 'networks' ? setYamlValue(map, [key], ['default'], this.#read) : [];
    const { kind, anchor } = entry.value;
    if (kind === 'map' && anchor && entry.isAlias && map.items.includes(entry) && !map.isFlow) {
      const { file, start } = entry.whole;
      const line = `${indentAt(this.#read(file), start)}  <<: *${anchor}`;
      return [{ ...entry.whole, text: `${key}:` }, addLines(entry.whole, [line], this.#read)];
    }
    return setYamlValue(map, [key], toPlainYaml(entry.value), this.#read);
  }

  /** The YAML map in which to change a key of the service: the last definition that has the key, or else the first. */
  #definitionFor(key: string): YamlMap | undefined {
    const { definitions } = this.#service;
    return definitions.findLast(({ entries }) => entries.has(key)) ?? definitions[0];
  }

  #overrideVariables(variables: readonly [string, SettingValue][]): EditCandidate {
    const map = this.#definitionFor('environment');
    if (!map || variables.length < 2 || map.entries.has('environment'))
      return variables.flatMap(([name, value]) => this.#changeVariable(name, value)[0] ?? []);
    const environment = Object.fromEntries(
      variables.map(([name, value]) => [name, spellingsOf([value], false)[0]?.[0] ?? '']),
    );
    return [addYamlEntries(map, { environment }, this.#read)];
  }

  /**
   * Switches a setting on or off through a variable. A shared start script may, for example, add `--replicaof` only
   * for the services that define `MASTER_HOST`.
   */
  #toggleByVariable(
    start: ComposeServerStart,
    name: string,
    values: readonly SettingValue[] | undefined,
  ): EditCandidate[] {
    if (values && effectiveSetting(start, name)) return [];
    const variables = this.setup.members.filter(isServer).flatMap(({ start: otherStart, service }) => {
      const variable = effectiveSetting(otherStart, name)?.values[0]?.chars[0]?.variable;
      return variable !== undefined && service.environment.has(variable) ? variable : [];
    });
    return [...new Set(variables)].flatMap((variable) => this.#changeVariable(variable, values?.[0]));
  }

  #changeSetting(
    start: ComposeServerStart,
    name: string,
    values: readonly SettingValue[] | undefined,
  ): EditCandidate[] {
    const oldSetting = effectiveSetting(start, name);
    const asOption = (words: readonly SettingValue[]) =>
      this.#appendArguments(start.command ?? [], [...`--${name}`.split(' '), ...words]);
    if (!values) {
      const removals = directivesNamed(start, name).map((one) => this.#removeDirective(one));
      const clearingValues =
        name === 'replicaof'
          ? ['no', 'one']
          : /^master(auth|user)$|announce-(ip|hostname)$/.test(name) && [''];
      return [
        ...[0, 1].map((i) => removals.flatMap((candidates) => candidates[i] ?? candidates[0] ?? [])),
        ...(clearingValues ? asOption(clearingValues) : []),
      ];
    }
    if (!oldSetting) return [...this.#addConfigLine(start, name, values), ...asOption(values)];
    const allValues = { chars: oldSetting.values.flatMap(({ chars }) => chars) };
    return [
      ...(oldSetting.values.length === values.length
        ? this.#replaceValues(oldSetting.values, values)
        : this.#replaceValues([allValues], [values.map(revealValue).join(' ')])),
      ...asOption(values).map((candidate) => [...(this.#removeDirective(oldSetting)[0] ?? []), ...candidate]),
      // An argument overrides a file that is shared, or cannot have a variable. But a sentinel exits if it is told twice what to monitor.
      ...(name.startsWith('sentinel monitor') ? [] : asOption(values)),
    ];
  }

  /** Changes values where they are defined, such as in `.env` or in a default, and otherwise where they are used. */
  #replaceValues(words: readonly Pick<Word, 'chars'>[], values: readonly SettingValue[]): EditCandidate[] {
    const changedValues = words.flatMap(({ chars }, i) => {
      const value = values[i] ?? '';
      return textOf(chars) === revealValue(value) ? [] : { value, spans: spansOf(chars) };
    });
    const depths = Array.from(
      { length: Math.max(0, ...changedValues.map(({ spans }) => spans.length)) },
      (_, i) => i,
    );
    return depths.reverse().flatMap((depth) =>
      spellingsOf(changedValues.map(({ value }) => value)).map((texts) =>
        changedValues.flatMap(({ spans }, i) => {
          const span = spans[depth] ?? spans.at(-1);
          return span ? replaceText(span, texts[i] ?? '', this.#read) : [];
        }),
      ),
    );
  }

  #removeDirective({ words, origin }: TracedDirective): EditCandidate[] {
    const removeSpan = (span: SourceSpan | undefined): EditCandidate[] =>
      span ? [replaceText(span, '', this.#read)] : [];
    if (origin.kind === 'line') {
      const span = spanOfWords(words);
      if (span && standsAlone(span, this.#read)) return [[removeLines(span, this.#read)]];
      const printCommandSpan = origin.chars.at(-1)?.printedBy?.span;
      const separator =
        printCommandSpan &&
        /^\s*(?:&&|;)\s*/.exec(this.#read(printCommandSpan.file).slice(printCommandSpan.end))?.[0];
      return [
        ...removeSpan(
          printCommandSpan && { ...printCommandSpan, end: printCommandSpan.end + (separator?.length ?? 0) },
        ),
        ...removeSpan(span),
      ];
    }
    if (origin.kind !== 'argument') return [];
    const { args, from, to } = origin;
    const [before, first, last, after] = [from - 1, from, to - 1, to].map((i) => args[i]?.outerSpan);
    if (!first || !last) return [];
    const list = this.#listContaining(args[from]);
    if (list) {
      const removedItems = list.items.filter(
        ({ written }) => written.start >= first.start && written.end <= last.end,
      );
      return [removeYamlItems(list, removedItems, this.#read)];
    }
    if (before?.file === first.file && before.scalar?.start === first.scalar?.start)
      return removeSpan({ ...first, start: before.end, end: last.end });
    if (after) return removeSpan({ ...first, end: after.start });
    const argumentsSpan = { ...first, end: last.end };
    return [replaceText(argumentsSpan, args[from - 1]?.value ?? '', this.#read)];
  }

  /** The `command` or `entrypoint` of which a word is an item. */
  #listContaining(word: Word | undefined): YamlList | undefined {
    const nodes = this.#service.definitions.flatMap((map) => [
      yamlNodeAt(map, 'command'),
      yamlNodeAt(map, 'entrypoint'),
    ]);
    return nodes.find(
      (node): node is YamlList =>
        node?.kind === 'list' &&
        word?.isItem === true &&
        node.items.some(({ written }) => written === word.outerSpan),
    );
  }

  #appendArguments(command: readonly Word[], values: readonly SettingValue[]): EditCandidate[] {
    const last = command.at(-1);
    const list = this.#listContaining(last);
    if (list) return spellingsOf(values, false).map((texts) => [addYamlItems(list, texts, this.#read)]);
    const lines = spellingsOf(values).map((texts) => texts.map((text) => text || '""').join(' '));
    const lastSpan = last?.outerSpan;
    if (lastSpan && !last.isItem)
      return lines.map((line) => replaceText(emptySpanAfter(lastSpan), ` ${line}`, this.#read));
    const map = this.#definitionFor('command');
    if (!last || !map || this.#service.command) return [];
    const currentCommand = command.map(({ value }) => quoteShellArg(value)).join(' ');
    return lines.map((line) => setYamlValue(map, ['command'], `${currentCommand} ${line}`, this.#read));
  }

  #addConfigLine(start: ComposeServerStart, name: string, values: readonly SettingValue[]): EditCandidate[] {
    const lines = start.directives.filter(({ origin }) => origin.kind === 'line');
    const isMonitor = ({ words }: TracedDirective) => words[1]?.value.toLowerCase() === 'monitor';
    // Old sentinels read their file in order: names are resolved at the monitor line, and its settings follow it.
    const precedingLine =
      (name.startsWith('sentinel') ? lines.findLast(isMonitor) : undefined) ?? lines.at(-1);
    const span = spanOfWords(precedingLine?.words ?? []);
    if (precedingLine?.origin.kind !== 'line' || !span) return [];
    const content = this.#read(span.file);
    const indent = indentAt(content, span.start);
    const lineBreak = lineBreakOf(content);
    const lastChar = precedingLine.origin.chars.at(-1);
    return spellingsOf(values, true, quoteConfigArg).flatMap((texts): EditCandidate[] => {
      const line = [name, ...texts].join(' ');
      const escaped = replaceText(emptySpanAfter(span), line, this.#read)[0]?.text ?? line;
      if (standsAlone(span, this.#read)) {
        const offset = lineStart(content, span.start);
        const insertAbove = {
          file: span.file,
          start: offset,
          end: offset,
          text: indent + escaped + lineBreak,
        };
        return [
          [
            name === 'sentinel resolve-hostnames'
              ? insertAbove
              : addLines(span, [indent + escaped], this.#read),
          ],
        ];
      }
      const printCommand = lastChar?.printedBy;
      const lastCharSpan = spanOf(lastChar ? [lastChar] : []);
      if (!printCommand)
        return lastCharSpan
          ? [
              [
                {
                  ...emptySpanAfter(lastCharSpan),
                  text: escaped + content.slice(lastCharSpan.start, lastCharSpan.end),
                },
              ],
            ]
          : [];
      const { start: from, end: to } = printCommand.span;
      const repeatedCommand =
        content.slice(from, span.start) + escaped + content.slice(span.end, to).replace(/(?<!>)>(?!>)/, '>>');
      const isFirstOnLine = content.slice(lineStart(content, from), from).trim() === '';
      const joiner = !printCommand.isCommand ? ' ' : isFirstOnLine ? ` &&${lineBreak}${indent}` : ' && ';
      return [[{ ...emptySpanAfter(printCommand.span), text: joiner + repeatedCommand }]];
    });
  }

  #changeVariable(name: string, value: SettingValue | undefined): EditCandidate[] {
    const oldValue = this.#service.environment.get(name);
    const map = this.#definitionFor('environment');
    const entry = map?.items.find(({ key, isAlias }) => key === 'environment' && !isAlias);
    const environmentNode = entry?.value.kind === 'scalar' ? undefined : entry?.value;
    const definesVariable = (node: YamlNode) => String(toPlainYaml(node)).split('=', 1)[0] === name;
    const items =
      environmentNode?.kind === 'map'
        ? environmentNode.items.filter(({ key }) => key === name)
        : environmentNode?.items.filter((one) => definesVariable(one.value));
    const candidates = oldValue ? this.#replaceValues([{ chars: oldValue }], [value ?? '']) : [];
    if (value === undefined && map && entry && environmentNode && items?.length)
      candidates.unshift(
        items.length < environmentNode.items.length
          ? removeYamlItems(environmentNode, items, this.#read)
          : removeYamlItems(map, [entry], this.#read),
      );
    if (items?.length || !map || (!environmentNode && map.entries.has('environment'))) return candidates;
    const additions = spellingsOf([value ?? ''], false).map(([text = '']): EditCandidate => {
      if (environmentNode?.kind === 'list')
        return [addYamlItems(environmentNode, [`${name}=${text}`], this.#read)];
      return [
        environmentNode
          ? addYamlEntries(environmentNode, { [name]: text }, this.#read)
          : addYamlEntries(map, { environment: { [name]: text } }, this.#read),
      ];
    });
    return [...candidates, ...additions];
  }

  /** Variables may stand for any part of a port, so each position for the address is tried. */
  #publishLocally({ target, published }: ServicePort): EditCandidate[] {
    const { node } =
      this.#service.ports.find((one) => one.target === target && one.published === published) ?? {};
    if (node?.kind === 'map') return [setYamlValue(node, ['host_ip'], '127.0.0.1', this.#read)];
    const span = node?.kind === 'scalar' ? spanOf(node.chars) : undefined;
    if (!node || !span) return [];
    const portText = String(toPlainYaml(node)).replace(/^0\.0\.0\.0:/, '');
    return ['127.0.0.1:', '127.0.0.1::'].map((prefix) => replaceText(span, prefix + portText, this.#read));
  }

  #addItem({ key, value }: Extract<ServiceChange, { kind: 'item' }>): EditCandidate[] {
    const map = this.#definitionFor(key);
    const list = yamlNodeAt(map, key);
    if (list?.kind === 'list') return [[addYamlItems(list, [value], this.#read)]];
    return map ? [setYamlValue(map, [key], [value], this.#read)] : [];
  }

  #copyFile({ command = [], file }: ComposeServerStart): EditCandidate[] {
    const [program, path] = command;
    if (!program || !path || !file) return [];
    const copyPath = sentinelCopyPath(this.#service);
    const copyCommand = `test -f ${copyPath} || cp ${quoteShellArg(file.path)} ${copyPath};`;
    const key = this.#service.command ? 'command' : this.#service.entrypoint ? 'entrypoint' : 'command';
    const map = this.#definitionFor(key);
    const commandWords = this.#service[key] ?? [];
    const isInScript =
      commandWords.length > 0 && !commandWords.some(({ outerSpan }) => outerSpan === path.outerSpan);
    if (isInScript) {
      if (!program.outerSpan || !path.outerSpan) return [];
      const call = { ...program.outerSpan, end: path.outerSpan.end };
      const runCopyEdits = replaceText(call, `${program.value} ${copyPath}`, this.#read);
      return [[...runCopyEdits, ...this.#insertBeforeProgram(program.outerSpan, `${copyCommand} `)]];
    }
    const quoteWord = (word: Word) => quoteForShell(word, this.#read);
    const script = [copyCommand, 'exec', program.value, copyPath, ...command.slice(2).map(quoteWord)].join(
      ' ',
    );
    const node = yamlNodeAt(map, key);
    const entry = map?.items.find((one) => one.key === key && !one.isAlias);
    const inPlace = node && [{ ...node.span, text: `["sh", "-c", ${JSON.stringify(script)}]` }];
    const isBlockList = node?.kind === 'list' && !node.isFlow;
    return [
      ...(inPlace && !isBlockList ? [inPlace] : []),
      ...(map && (!entry || isBlockList) ? [setYamlValue(map, [key], ['sh', '-c', script], this.#read)] : []),
    ];
  }

  /** Inserts a shell command before a program in a script, or before the `exec` that starts the program. */
  #insertBeforeProgram(program: SourceSpan, text: string): TextEdit[] {
    const exec = /\bexec\s+$/.exec(this.#read(program.file).slice(0, program.start))?.[0] ?? '';
    const offset = program.start - exec.length;
    return [{ file: program.file, start: offset, end: offset, text: `{ ${text}} && ` }];
  }
}

/** A word of a Compose command, for a script in the same file. Its variables stay variables. */
export function quoteForShell({ chars, value }: Word, read: ReadFile): string {
  const span = spanOf(chars);
  return span && chars.some(({ variable }) => variable)
    ? `"${read(span.file).slice(span.start, span.end)}"`
    : quoteShellArg(value).replaceAll('$', '$$$$');
}

/**
 * The alternative spellings of a list of values. Only a password has several, such as `${PASSWORD}` and
 * `"${PASSWORD}"`.
 */
function spellingsOf(
  values: readonly SettingValue[],
  mayQuote = true,
  quoteLiteral = (value: string) => value,
): string[][] {
  const secret = values.find((value) => typeof value !== 'string');
  const forms = (secret?.forms ?? ['']).flatMap((form) => {
    if (!mayQuote) return form;
    const quoted = [`"${form}"`, `'${form}'`, quoteLiteral(form)];
    return /^[\w.@${}:-]*$/.test(form) ? [form, ...quoted] : [...quoted, form];
  });
  return [...new Set(forms)]
    .slice(0, secret ? undefined : 1)
    .map((form) => values.map((value) => (typeof value === 'string' ? value : form)));
}
