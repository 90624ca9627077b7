/** The edits that may bring about a change, the smallest first. Whether one does is found by reading the files again. */
import { configWord, shellWord } from '../../core/model/quoting';
import { type Span, spanOf, spansOf, textOf, type Word } from '../../core/startup/traced';
import { type Change, plainValue, type Value } from '../change';
import { mountAt } from '../read/container-files';
import type { Service, ServicePort } from '../read/model';
import { type Directive, directivesNamed, type ServerStart, settingOf } from '../read/service-start';
import { plainOf, valueAt, type YamlList, type YamlMap, type YamlNode } from '../read/yaml-tree';
import { isServer, type Member, projectOf, type Setup } from '../setup';
import { imageVariablesFor } from './image-variables';
import {
  addLines,
  atEnd,
  indentAt,
  lineBreakOf,
  lineStart,
  type ReadFile,
  removeLines,
  replaceText,
  spanOfWords,
  standsAlone,
  type TextEdit,
} from './text-edit';
import { addEntries, addItems, removeItems, setValue } from './yaml-edit';

export type Candidate = readonly TextEdit[];

/** Where a sentinel keeps the copy of its file. It outlasts a restart, but not `down`, like the roles of the servers. */
export const writableFilePath = (service: Service): string =>
  `${mountAt(service, '/tmp/sentinel.conf') ? '/var/tmp' : '/tmp'}/sentinel.conf`;

export class EditCandidates {
  readonly #read: ReadFile;
  readonly #service: Service;

  constructor(
    readonly setup: Setup,
    readonly member: Member,
  ) {
    this.#read = setup.contentOf;
    this.#service = member.service;
  }

  of(change: Change): Candidate[] {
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
        const [first = ''] = change.path;
        const roots = projectOf(this.setup, this.#service)?.roots ?? [];
        const map = change.isTop
          ? (roots.findLast((root) => valueAt(root, ...change.path.slice(0, 2))) ??
            roots.find((root) => root.span.file === this.#service.span.file))
          : this.#definition(first);
        return map ? [setValue(map, change.path, change.value, this.#read)] : [];
      }
      case 'item':
        return this.#addItem(change);
      case 'localPort':
        return this.#publishLocally(change.port);
      case 'argument': {
        const words = start.kind === 'creator' ? start.launch.words : [];
        const old = words.filter(({ value }) => value === change.replaces);
        return old.length > 0
          ? this.#replaceValues(old, [change.value])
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
  detach(key: string): Candidate {
    const map = this.#definition(key);
    const entry = map?.entries.get(key);
    if (!map || (entry && map.items.includes(entry) && !entry.isAlias)) return [];
    if (!entry) return key === 'networks' ? setValue(map, [key], ['default'], this.#read) : [];
    const { kind, anchor } = entry.value;
    if (kind === 'map' && anchor && entry.isAlias && map.items.includes(entry) && !map.isFlow) {
      const { file, start } = entry.whole;
      const line = `${indentAt(this.#read(file), start)}  <<: *${anchor}`;
      return [{ ...entry.whole, text: `${key}:` }, addLines(entry.whole, [line], this.#read)];
    }
    return setValue(map, [key], plainOf(entry.value), this.#read);
  }

  /** The YAML map in which to change a key of the service: the last definition that has the key, or else the first. */
  #definition(key: string): YamlMap | undefined {
    const { definitions } = this.#service;
    return definitions.findLast(({ entries }) => entries.has(key)) ?? definitions[0];
  }

  #overrideVariables(variables: readonly [string, Value][]): Candidate {
    const map = this.#definition('environment');
    if (!map || variables.length < 2 || map.entries.has('environment'))
      return variables.flatMap(([name, value]) => this.#changeVariable(name, value)[0] ?? []);
    const environment = Object.fromEntries(
      variables.map(([name, value]) => [name, spellings([value], false)[0]?.[0] ?? '']),
    );
    return [addEntries(map, { environment }, this.#read)];
  }

  /**
   * Switches a setting on or off through a variable. A shared start script may, for example, add `--replicaof` only
   * for the services that define `MASTER_HOST`.
   */
  #toggleByVariable(start: ServerStart, name: string, values: readonly Value[] | undefined): Candidate[] {
    if (values && settingOf(start, name)) return [];
    const variables = this.setup.members.filter(isServer).flatMap(({ start: other, service }) => {
      const variable = settingOf(other, name)?.values[0]?.chars[0]?.variable;
      return variable !== undefined && service.environment.has(variable) ? variable : [];
    });
    return [...new Set(variables)].flatMap((variable) => this.#changeVariable(variable, values?.[0]));
  }

  #changeSetting(start: ServerStart, name: string, values: readonly Value[] | undefined): Candidate[] {
    const old = settingOf(start, name);
    const option = (words: readonly Value[]) =>
      this.#appendArguments(start.command ?? [], [...`--${name}`.split(' '), ...words]);
    if (!values) {
      const removals = directivesNamed(start, name).map((one) => this.#removeDirective(one));
      const unset =
        name === 'replicaof'
          ? ['no', 'one']
          : /^master(auth|user)$|announce-(ip|hostname)$/.test(name) && [''];
      return [
        ...[0, 1].map((i) => removals.flatMap((candidates) => candidates[i] ?? candidates[0] ?? [])),
        ...(unset ? option(unset) : []),
      ];
    }
    if (!old) return [...this.#addConfigLine(start, name, values), ...option(values)];
    const whole = { chars: old.values.flatMap(({ chars }) => chars) };
    return [
      ...(old.values.length === values.length
        ? this.#replaceValues(old.values, values)
        : this.#replaceValues([whole], [values.map(plainValue).join(' ')])),
      ...option(values).map((candidate) => [...(this.#removeDirective(old)[0] ?? []), ...candidate]),
      // An argument overrides a file that is shared, or cannot have a variable. But a sentinel exits if it is told twice what to monitor.
      ...(name.startsWith('sentinel monitor') ? [] : option(values)),
    ];
  }

  /** Changes values where they are defined, such as in `.env` or in a default, and otherwise where they are used. */
  #replaceValues(words: readonly Pick<Word, 'chars'>[], values: readonly Value[]): Candidate[] {
    const changed = words.flatMap(({ chars }, i) => {
      const value = values[i] ?? '';
      return textOf(chars) === plainValue(value) ? [] : { value, spans: spansOf(chars) };
    });
    const depths = Array.from(
      { length: Math.max(0, ...changed.map(({ spans }) => spans.length)) },
      (_, i) => i,
    );
    return depths.reverse().flatMap((depth) =>
      spellings(changed.map(({ value }) => value)).map((texts) =>
        changed.flatMap(({ spans }, i) => {
          const span = spans[depth] ?? spans.at(-1);
          return span ? replaceText(span, texts[i] ?? '', this.#read) : [];
        }),
      ),
    );
  }

  #removeDirective({ words, origin }: Directive): Candidate[] {
    const cut = (span: Span | undefined): Candidate[] => (span ? [replaceText(span, '', this.#read)] : []);
    if (origin.kind === 'line') {
      const span = spanOfWords(words);
      if (span && standsAlone(span, this.#read)) return [[removeLines(span, this.#read)]];
      const printed = origin.chars.at(-1)?.printedBy?.span;
      const after = printed && /^\s*(?:&&|;)\s*/.exec(this.#read(printed.file).slice(printed.end))?.[0];
      return [...cut(printed && { ...printed, end: printed.end + (after?.length ?? 0) }), ...cut(span)];
    }
    if (origin.kind !== 'argument') return [];
    const { among, from, to } = origin;
    const [before, first, last, after] = [from - 1, from, to - 1, to].map((i) => among[i]?.outer);
    if (!first || !last) return [];
    const list = this.#listWith(among[from]);
    if (list) {
      const gone = list.items.filter(
        ({ written }) => written.start >= first.start && written.end <= last.end,
      );
      return [removeItems(list, gone, this.#read)];
    }
    if (before?.file === first.file && before.scalar?.start === first.scalar?.start)
      return cut({ ...first, start: before.end, end: last.end });
    if (after) return cut({ ...first, end: after.start });
    const whole = { ...first, end: last.end };
    return [replaceText(whole, among[from - 1]?.value ?? '', this.#read)];
  }

  /** The `command` or `entrypoint` of which a word is an item. */
  #listWith(word: Word | undefined): YamlList | undefined {
    const nodes = this.#service.definitions.flatMap((map) => [
      valueAt(map, 'command'),
      valueAt(map, 'entrypoint'),
    ]);
    return nodes.find(
      (node): node is YamlList =>
        node?.kind === 'list' &&
        word?.isItem === true &&
        node.items.some(({ written }) => written === word.outer),
    );
  }

  #appendArguments(command: readonly Word[], values: readonly Value[]): Candidate[] {
    const last = command.at(-1);
    const list = this.#listWith(last);
    if (list) return spellings(values, false).map((texts) => [addItems(list, texts, this.#read)]);
    const lines = spellings(values).map((texts) => texts.map((text) => text || '""').join(' '));
    const end = last?.outer;
    if (end && !last.isItem) return lines.map((line) => replaceText(atEnd(end), ` ${line}`, this.#read));
    const map = this.#definition('command');
    if (!last || !map || this.#service.command) return [];
    const own = command.map(({ value }) => shellWord(value)).join(' ');
    return lines.map((line) => setValue(map, ['command'], `${own} ${line}`, this.#read));
  }

  #addConfigLine(start: ServerStart, name: string, values: readonly Value[]): Candidate[] {
    const lines = start.directives.filter(({ origin }) => origin.kind === 'line');
    const isMonitor = ({ words }: Directive) => words[1]?.value.toLowerCase() === 'monitor';
    // Old sentinels read their file in order: names are resolved at the monitor line, and its settings follow it.
    const anchor = (name.startsWith('sentinel') ? lines.findLast(isMonitor) : undefined) ?? lines.at(-1);
    const span = spanOfWords(anchor?.words ?? []);
    if (anchor?.origin.kind !== 'line' || !span) return [];
    const content = this.#read(span.file);
    const indent = indentAt(content, span.start);
    const lineBreak = lineBreakOf(content);
    const ending = anchor.origin.chars.at(-1);
    return spellings(values, true, configWord).flatMap((texts): Candidate[] => {
      const line = [name, ...texts].join(' ');
      const escaped = replaceText(atEnd(span), line, this.#read)[0]?.text ?? line;
      if (standsAlone(span, this.#read)) {
        const at = lineStart(content, span.start);
        const above = { file: span.file, start: at, end: at, text: indent + escaped + lineBreak };
        return [
          [name === 'sentinel resolve-hostnames' ? above : addLines(span, [indent + escaped], this.#read)],
        ];
      }
      const printed = ending?.printedBy;
      const written = spanOf(ending ? [ending] : []);
      if (!printed)
        return written
          ? [[{ ...atEnd(written), text: escaped + content.slice(written.start, written.end) }]]
          : [];
      const { start: from, end: to } = printed.span;
      const again =
        content.slice(from, span.start) + escaped + content.slice(span.end, to).replace(/(?<!>)>(?!>)/, '>>');
      const isFirstOnLine = content.slice(lineStart(content, from), from).trim() === '';
      const joiner = !printed.isCommand ? ' ' : isFirstOnLine ? ` &&${lineBreak}${indent}` : ' && ';
      return [[{ ...atEnd(printed.span), text: joiner + again }]];
    });
  }

  #changeVariable(name: string, value: Value | undefined): Candidate[] {
    const old = this.#service.environment.get(name);
    const map = this.#definition('environment');
    const entry = map?.items.find(({ key, isAlias }) => key === 'environment' && !isAlias);
    const own = entry?.value.kind === 'scalar' ? undefined : entry?.value;
    const isAbout = (node: YamlNode) => String(plainOf(node)).split('=', 1)[0] === name;
    const items =
      own?.kind === 'map'
        ? own.items.filter(({ key }) => key === name)
        : own?.items.filter((one) => isAbout(one.value));
    const candidates = old ? this.#replaceValues([{ chars: old }], [value ?? '']) : [];
    if (value === undefined && map && entry && own && items?.length)
      candidates.unshift(
        items.length < own.items.length
          ? removeItems(own, items, this.#read)
          : removeItems(map, [entry], this.#read),
      );
    if (items?.length || !map || (!own && map.entries.has('environment'))) return candidates;
    const added = spellings([value ?? ''], false).map(([text = '']): Candidate => {
      if (own?.kind === 'list') return [addItems(own, [`${name}=${text}`], this.#read)];
      return [
        own
          ? addEntries(own, { [name]: text }, this.#read)
          : addEntries(map, { environment: { [name]: text } }, this.#read),
      ];
    });
    return [...candidates, ...added];
  }

  /** Variables may stand for any part of a port, so each place for the address is tried. */
  #publishLocally({ target, published }: ServicePort): Candidate[] {
    const { node } =
      this.#service.ports.find((one) => one.target === target && one.published === published) ?? {};
    if (node?.kind === 'map') return [setValue(node, ['host_ip'], '127.0.0.1', this.#read)];
    const span = node?.kind === 'scalar' ? spanOf(node.chars) : undefined;
    if (!node || !span) return [];
    const written = String(plainOf(node)).replace(/^0\.0\.0\.0:/, '');
    return ['127.0.0.1:', '127.0.0.1::'].map((prefix) => replaceText(span, prefix + written, this.#read));
  }

  #addItem({ key, value }: Extract<Change, { kind: 'item' }>): Candidate[] {
    const map = this.#definition(key);
    const list = valueAt(map, key);
    if (list?.kind === 'list') return [[addItems(list, [value], this.#read)]];
    return map ? [setValue(map, [key], [value], this.#read)] : [];
  }

  #copyFile({ command = [], file }: ServerStart): Candidate[] {
    const [program, path] = command;
    if (!program || !path || !file) return [];
    const copy = writableFilePath(this.#service);
    const copyCommand = `test -f ${copy} || cp ${shellWord(file.path)} ${copy};`;
    const key = this.#service.command ? 'command' : this.#service.entrypoint ? 'entrypoint' : 'command';
    const map = this.#definition(key);
    const given = this.#service[key] ?? [];
    const isInScript = given.length > 0 && !given.some(({ outer }) => outer === path.outer);
    if (isInScript) {
      if (!program.outer || !path.outer) return [];
      const call = { ...program.outer, end: path.outer.end };
      const onCopy = replaceText(call, `${program.value} ${copy}`, this.#read);
      return [[...onCopy, ...this.#insertBeforeProgram(program.outer, `${copyCommand} `)]];
    }
    const written = (word: Word) => forShell(word, this.#read);
    const script = [copyCommand, 'exec', program.value, copy, ...command.slice(2).map(written)].join(' ');
    const node = valueAt(map, key);
    const entry = map?.items.find((one) => one.key === key && !one.isAlias);
    const inPlace = node && [{ ...node.span, text: `["sh", "-c", ${JSON.stringify(script)}]` }];
    const isBlockList = node?.kind === 'list' && !node.isFlow;
    return [
      ...(inPlace && !isBlockList ? [inPlace] : []),
      ...(map && (!entry || isBlockList) ? [setValue(map, [key], ['sh', '-c', script], this.#read)] : []),
    ];
  }

  /** Inserts a shell command before a program in a script, or before the `exec` that starts the program. */
  #insertBeforeProgram(program: Span, text: string): TextEdit[] {
    const exec = /\bexec\s+$/.exec(this.#read(program.file).slice(0, program.start))?.[0] ?? '';
    const at = program.start - exec.length;
    return [{ file: program.file, start: at, end: at, text: `{ ${text}} && ` }];
  }
}

/** A word of a Compose command, for a script in the same file. Its variables stay variables. */
export function forShell({ chars, value }: Word, read: ReadFile): string {
  const span = spanOf(chars);
  return span && chars.some(({ variable }) => variable)
    ? `"${read(span.file).slice(span.start, span.end)}"`
    : shellWord(value).replaceAll('$', '$$$$');
}

/**
 * The alternative spellings of a list of values. Only a password has several, such as `${PASSWORD}` and
 * `"${PASSWORD}"`.
 */
function spellings(
  values: readonly Value[],
  mayQuote = true,
  literal = (value: string) => value,
): string[][] {
  const secret = values.find((value) => typeof value !== 'string');
  const forms = (secret?.forms ?? ['']).flatMap((form) => {
    if (!mayQuote) return form;
    const quoted = [`"${form}"`, `'${form}'`, literal(form)];
    return /^[\w.@${}:-]*$/.test(form) ? [form, ...quoted] : [...quoted, form];
  });
  return [...new Set(forms)]
    .slice(0, secret ? undefined : 1)
    .map((form) => values.map((value) => (typeof value === 'string' ? value : form)));
}
