/** What can be wrong with an exercise whose fields all have the right types. */

import { isDeepStrictEqual } from 'node:util';
import {
  type ExerciseAction,
  type ExerciseCheck,
  type ExercisePlan,
  type ExerciseStep,
  type Expected,
  GROUPS,
  hasBuiltInSteps,
  type Nodes,
  nameNodes,
  PLACEHOLDER,
  type Words,
} from '../../../core/model/exercise-plan';
import { STEPS } from '../../../core/model/exercise-steps';
import { decode } from '../../../core/model/parse/typed-command';
import type { Spec } from '../../../core/model/spec';
import { nameList, type Text, text } from '../../../core/model/text';
import { closestWord } from '../../../core/model/util/closest-word';
import { ALL_RULES } from '../../../diagnosis/findings/evaluate-rules';
import { nodeSpecs } from '../../../topologies/create/plan-topology';
import { type FieldProblem, MAX_PROBLEMS, suggest } from '../../../topologies/topology-file/topology-fields';
import { splitLine } from '../../console/command-line';
import { WIRING_PLANS } from '../plan-of';
import { whyNotAllowed, whyNotSettable } from '../runner/allowed-commands';
import { expectsSomething } from '../runner/commands';

type Path = FieldProblem['path'];

const PARTS = ['host', 'port', 'id'];

/** Also what is only meant as a placeholder, such as `<replika1.host>`, which would otherwise be sent as it is. */
const PLACEHOLDERS = new RegExp(String.raw`${PLACEHOLDER.source}|<([\w-]+)\.(${PARTS.join('|')})>`, 'g');

const onlyForCommands = (): Text =>
  text(
    'In a cluster, “current-master” depends on the key, so it can only be the “on” of “run”, “reply” and “traffic”.',
  );

export class ExerciseProblems {
  readonly found: FieldProblem[] = [];
  readonly #nodes: readonly string[];

  constructor(
    plan: ExercisePlan,
    private readonly spec: Spec,
  ) {
    this.#nodes = Object.keys(nameNodes(spec.shape, nodeSpecs(spec)));
    this.#texts([], { title: plan.title, summary: plan.summary });
    for (const [index, line] of spec.extraConfig.entries()) {
      const [name] = /^[^\s#]+/.exec(line.trim()) ?? [];
      this.#add(['topology', 'extraConfig', index], name && whyNotSettable(name));
    }
    this.#actions(['prepare'], plan.prepare);
    if (hasBuiltInSteps(plan)) this.#builtIn(plan);
    for (const [index, step] of plan.steps.entries()) this.#step(['steps', index], step);
  }

  #add(path: Path, what: Text | undefined | false | ''): void {
    if (what && this.found.length < MAX_PROBLEMS) this.found.push({ path, what });
  }

  /** The code behind these checks knows only our own steps and nodes. */
  #builtIn({ kind, topology: { image: _, ...topology }, prepare, steps }: ExercisePlan): void {
    const ids = STEPS[this.spec.shape];
    const ours = WIRING_PLANS[this.spec.shape].topology;
    const needs = (field: string, value: unknown): Text =>
      text('With “builtIn” checks, “{0}” must be {1}.', field, JSON.stringify(value));
    const lacks = (field: string): Text => text('With “builtIn” checks, there can be no “{0}”.', field);
    this.#add(['kind'], kind !== 'wiring' && needs('kind', 'wiring'));
    if (!isDeepStrictEqual(topology, ours))
      this.#add(['topology'], text('{0} Only “image” may be added.', needs('topology', ours)));
    this.#add(['prepare'], prepare && lacks('prepare'));
    const wrong = steps.findIndex(({ check }, i) => !isDeepStrictEqual(check, [{ builtIn: ids[i] }]));
    if (wrong >= 0 || steps.length !== ids.length)
      this.#add(
        wrong < 0 ? ['steps'] : ['steps', wrong, 'check'],
        text(
          'With “builtIn” checks, the steps must have exactly these, one each and in this order: {0}.',
          nameList(ids),
        ),
      );
    for (const [index, step] of steps.entries())
      for (const field of ['question', 'actions', 'solution'] as const)
        this.#add(['steps', index, field], step[field] && lacks(field));
  }

  #step(path: Path, { question, actions, check, solution, ...texts }: ExerciseStep): void {
    this.#texts(path, texts);
    if (solution && !check)
      this.#add(path, text('A step with a “solution” needs a “check” that tells when it is solved.'));
    else if (!question && !actions && !check)
      this.#add(path, text('A step needs a “question”, “actions” or a “check”.'));
    if (question) {
      const { choices, answer = 1 } = question;
      this.#texts([...path, 'question'], { text: question.text });
      for (const [index, choice] of choices.entries())
        this.#words([...path, 'question', 'choices', index], choice);
      if (!choices[answer - 1])
        this.#add(
          [...path, 'question', 'answer'],
          text('“answer” must be the number of a choice, from 1 to {0}.', choices.length),
        );
    }
    this.#actions([...path, 'actions'], actions);
    for (const [index, one] of check?.entries() ?? [])
      if (!('builtIn' in one)) this.#check([...path, 'check', index], one);
    this.#actions([...path, 'solution'], solution);
  }

  #actions(list: Path, actions: readonly ExerciseAction[] = []): void {
    for (const [index, action] of actions.entries()) {
      const path = [...list, index];
      if ('wait' in action) this.#check([...path, 'wait'], action.wait);
      else if ('do' in action && action.do === 'heal')
        this.#add([...path, 'on'], 'on' in action && text('“heal” reconnects all nodes, so it has no “on”.'));
      else if ('on' in action) this.#on(path, action.on, !('do' in action));
      else this.#add(path, text('“{0}” is missing.', 'on'));
      if (!('run' in action)) continue;
      for (const [i, line] of [action.run].flat().entries()) this.#command([...path, 'run', i], line, false);
      this.#expected(path, action);
    }
  }

  #check(path: Path, check: ExerciseCheck): void {
    this.#texts(path, { missing: check.missing });
    if ('finding' in check) {
      const ids = ['any', ...ALL_RULES.map(({ id }) => id)];
      const what = text('“finding” must be “any”, or the id of a finding that the manual lists.');
      if (!ids.includes(check.finding))
        this.#add([...path, 'finding'], suggest(what, closestWord(check.finding, ids)));
      return;
    }
    this.#on(path, check.on, 'reply' in check);
    if ('role' in check) return;
    if ('reply' in check) this.#command([...path, 'reply'], check.reply, true);
    this.#add(
      path,
      !expectsSomething(check) && text('The check compares nothing. Add “is”, “contains” or “atLeast”.'),
    );
    this.#expected(path, check);
  }

  #on(path: Path, on: Nodes, hasKeys: boolean): void {
    const { shape } = this.spec;
    const groups = GROUPS.filter((group) => group !== 'sentinels' || shape === 'sentinel');
    for (const [index, name] of [on].flat().entries()) {
      const isVague = name === 'current-master' && shape === 'cluster' && !hasKeys;
      this.#add([...path, 'on', index], isVague ? onlyForCommands() : this.#unknownNode(name, groups));
    }
  }

  #unknownNode(name: string, groups: readonly string[]): Text | undefined {
    const known = [...this.#nodes, ...groups];
    if (known.includes(name)) return undefined;
    const what = text('This topology has no node “{0}”. It has {1}.', name.slice(0, 60), nameList(known));
    return suggest(what, closestWord(name, known));
  }

  #command(path: Path, line: string, isCheck: boolean): void {
    const words = splitLine(line)?.map(decode);
    if (/[\r\n]/.test(line))
      this.#add(path, text('A command must be on one line. “run” also takes a list of commands.'));
    else if (!words) this.#add(path, text('A quote in this command is not closed, or no space follows it.'));
    else this.#add(path, this.#wrongPlaceholder(words.join(' '), false) ?? whyNotAllowed(words, isCheck));
  }

  #expected(path: Path, { is, contains }: Expected): void {
    for (const [field, value] of Object.entries({ is, contains }))
      this.#add([...path, field], this.#wrongPlaceholder(String(value), false));
  }

  #texts(path: Path, texts: Readonly<Record<string, Words | undefined>>): void {
    for (const [field, words] of Object.entries(texts)) if (words) this.#words([...path, field], words);
  }

  #words(path: Path, words: Words): void {
    if (typeof words === 'string') this.#add(path, this.#wrongPlaceholder(words, true));
    else this.#texts(path, words);
  }

  #wrongPlaceholder(words: string, isText: boolean): Text | undefined {
    for (const match of words.matchAll(PLACEHOLDERS)) {
      const why = this.#whyUnknown(match[1] ?? match[3] ?? '', match[2] ?? match[4], isText);
      if (why) return text('{0}: {1}', match[0].slice(0, 60), why);
    }
    return undefined;
  }

  #whyUnknown(name: string, part: string | undefined, isText: boolean): Text | undefined {
    const { shape, auth } = this.spec;
    if (isText && (part || name === 'password' || name === 'current-master'))
      return text('This works only in commands and expected values. A text can have the name of a node.');
    if (name === 'password' && !part)
      return auth === 'none' ? text('There is no password unless the topology has “auth”.') : undefined;
    if (name === 'current-master' && shape === 'cluster') return onlyForCommands();
    if (part && !PARTS.includes(part))
      return suggest(text('A node has only {0}.', nameList(PARTS)), closestWord(part, PARTS));
    if (part === 'id' && shape !== 'cluster') return text('Only the nodes of a cluster have an id.');
    return this.#unknownNode(name, isText || shape === 'cluster' ? [] : ['current-master']);
  }
}
