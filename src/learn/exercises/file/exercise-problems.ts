/** Finds what can be wrong with an exercise whose fields all have the right types. */

import { isDeepStrictEqual } from 'node:util';
import type { Spec } from '../../../core/model/spec';
import { nameList, type Text, text } from '../../../core/model/text';
import { closestWord } from '../../../core/model/util/closest-word';
import { BUILT_IN_EXERCISE_STEPS } from '../../../core/stored/built-in-steps';
import {
  EXERCISE_PLACEHOLDER,
  type ExerciseAction,
  type ExerciseCheck,
  type ExercisePlan,
  type ExerciseStep,
  hasBuiltInSteps,
  type LocalizedString,
  mapRolesToNodeNames,
  NODE_GROUPS,
  type NodeSelector,
  type ReplyExpectation,
} from '../../../core/stored/exercise-plan';
import { ALL_RULES } from '../../../diagnosis/findings/evaluate-rules';
import { nodeSpecsOf } from '../../../topologies/create/plan-topology';
import {
  type FieldProblem,
  MAX_FIELD_PROBLEMS,
  withDidYouMean,
} from '../../../topologies/topology-file/topology-fields';
import { splitCommandLine } from '../../console/command-line';
import { decodeUtf8 } from '../../console/typed-command';
import { SETUP_EXERCISE_BY_SHAPE } from '../plan-of';
import { whyCommandNotAllowed, whySettingNotAllowed } from '../runner/allowed-commands';
import { hasReplyCondition } from '../runner/commands';

type FieldPath = FieldProblem['path'];

const PLACEHOLDER_PARTS = ['host', 'port', 'id'];

/**
 * This also matches text that is only meant as a placeholder, such as `<replika1.host>`, which would otherwise be sent
 * as it is.
 */
const PLACEHOLDER_LIKE_PATTERN = new RegExp(
  String.raw`${EXERCISE_PLACEHOLDER.source}|<([\w-]+)\.(${PLACEHOLDER_PARTS.join('|')})>`,
  'g',
);

const currentMasterInClusterMessage = (): Text =>
  text(
    'In a cluster, “current-master” depends on the key, so it can only be the “on” of “run”, “reply” and “traffic”.',
  );

export class ExerciseValidator {
  readonly problems: FieldProblem[] = [];
  readonly #nodeNames: readonly string[];

  constructor(
    plan: ExercisePlan,
    private readonly spec: Spec,
  ) {
    this.#nodeNames = Object.keys(mapRolesToNodeNames(spec.shape, nodeSpecsOf(spec)));
    this.#checkTexts([], { title: plan.title, summary: plan.summary });
    for (const [index, line] of spec.extraConfig.entries()) {
      const [name] = /^[^\s#]+/.exec(line.trim()) ?? [];
      this.#addProblem(['topology', 'extraConfig', index], name && whySettingNotAllowed(name));
    }
    this.#checkActions(['prepare'], plan.prepare);
    if (hasBuiltInSteps(plan)) this.#checkBuiltInPlan(plan);
    for (const [index, step] of plan.steps.entries()) this.#checkStep(['steps', index], step);
  }

  #addProblem(path: FieldPath, message: Text | undefined | false | ''): void {
    if (message && this.problems.length < MAX_FIELD_PROBLEMS) this.problems.push({ path, message });
  }

  /** The code behind these checks knows only our own steps and nodes. */
  #checkBuiltInPlan({ kind, topology: { image: _, ...topology }, prepare, steps }: ExercisePlan): void {
    const builtInStepIds = BUILT_IN_EXERCISE_STEPS[this.spec.shape];
    const wiringTopology = SETUP_EXERCISE_BY_SHAPE[this.spec.shape].topology;
    const mustBeMessage = (field: string, value: unknown): Text =>
      text('With “builtIn” checks, “{0}” must be {1}.', field, JSON.stringify(value));
    const forbiddenMessage = (field: string): Text =>
      text('With “builtIn” checks, there can be no “{0}”.', field);
    this.#addProblem(['kind'], kind !== 'wiring' && mustBeMessage('kind', 'wiring'));
    if (!isDeepStrictEqual(topology, wiringTopology))
      this.#addProblem(
        ['topology'],
        text('{0} Only “image” may be added.', mustBeMessage('topology', wiringTopology)),
      );
    this.#addProblem(['prepare'], prepare && forbiddenMessage('prepare'));
    const wrongStepIndex = steps.findIndex(
      ({ check }, i) => !isDeepStrictEqual(check, [{ builtIn: builtInStepIds[i] }]),
    );
    if (wrongStepIndex >= 0 || steps.length !== builtInStepIds.length)
      this.#addProblem(
        wrongStepIndex < 0 ? ['steps'] : ['steps', wrongStepIndex, 'check'],
        text(
          'With “builtIn” checks, the steps must have exactly these, one each and in this order: {0}.',
          nameList(builtInStepIds),
        ),
      );
    for (const [index, step] of steps.entries())
      for (const field of ['question', 'actions', 'solution'] as const)
        this.#addProblem(['steps', index, field], step[field] && forbiddenMessage(field));
  }

  #checkStep(path: FieldPath, { question, actions, check, solution, ...texts }: ExerciseStep): void {
    this.#checkTexts(path, texts);
    if (solution && !check)
      this.#addProblem(path, text('A step with a “solution” needs a “check” that tells when it is solved.'));
    else if (!question && !actions && !check)
      this.#addProblem(path, text('A step needs a “question”, “actions” or a “check”.'));
    if (question) {
      const { choices, answer = 1 } = question;
      this.#checkTexts([...path, 'question'], { text: question.text });
      for (const [index, choice] of choices.entries())
        this.#checkText([...path, 'question', 'choices', index], choice);
      if (!choices[answer - 1])
        this.#addProblem(
          [...path, 'question', 'answer'],
          text('“answer” must be the number of a choice, from 1 to {0}.', choices.length),
        );
    }
    this.#checkActions([...path, 'actions'], actions);
    for (const [index, stepCheck] of check?.entries() ?? [])
      if (!('builtIn' in stepCheck)) this.#checkCondition([...path, 'check', index], stepCheck);
    this.#checkActions([...path, 'solution'], solution);
  }

  #checkActions(listPath: FieldPath, actions: readonly ExerciseAction[] = []): void {
    for (const [index, action] of actions.entries()) {
      const path = [...listPath, index];
      if ('wait' in action) this.#checkCondition([...path, 'wait'], action.wait);
      else if ('do' in action && action.do === 'heal')
        this.#addProblem(
          [...path, 'on'],
          'on' in action && text('“heal” reconnects all nodes, so it has no “on”.'),
        );
      else if ('on' in action) this.#checkNodes(path, action.on, !('do' in action));
      else this.#addProblem(path, text('“{0}” is missing.', 'on'));
      if (!('run' in action)) continue;
      for (const [i, line] of [action.run].flat().entries())
        this.#checkCommand([...path, 'run', i], line, false);
      this.#checkReplyExpectation(path, action);
    }
  }

  #checkCondition(path: FieldPath, check: ExerciseCheck): void {
    this.#checkTexts(path, { missing: check.missing });
    if ('finding' in check) {
      const ruleIds = ['any', ...ALL_RULES.map(({ id }) => id)];
      const message = text(
        '“finding” must be “any”, or the id of a finding that the manual lists (findings.md).',
      );
      if (!ruleIds.includes(check.finding))
        this.#addProblem([...path, 'finding'], withDidYouMean(message, closestWord(check.finding, ruleIds)));
      return;
    }
    this.#checkNodes(path, check.on, 'reply' in check);
    if ('role' in check) return;
    if ('reply' in check) this.#checkCommand([...path, 'reply'], check.reply, true);
    this.#addProblem(
      path,
      !hasReplyCondition(check) && text('The check compares nothing. Add “is”, “contains” or “atLeast”.'),
    );
    this.#checkReplyExpectation(path, check);
  }

  #checkNodes(path: FieldPath, selector: NodeSelector, actsOnKeys: boolean): void {
    const { shape } = this.spec;
    const groups = NODE_GROUPS.filter((group) => group !== 'sentinels' || shape === 'sentinel');
    for (const [index, name] of [selector].flat().entries()) {
      const isAmbiguous = name === 'current-master' && shape === 'cluster' && !actsOnKeys;
      this.#addProblem(
        [...path, 'on', index],
        isAmbiguous ? currentMasterInClusterMessage() : this.#explainUnknownNode(name, groups),
      );
    }
  }

  #explainUnknownNode(name: string, groups: readonly string[]): Text | undefined {
    const knownNames = [...this.#nodeNames, ...groups];
    if (knownNames.includes(name)) return undefined;
    const message = text(
      'This topology has no node “{0}”. It has {1}.',
      name.slice(0, 60),
      nameList(knownNames),
    );
    return withDidYouMean(message, closestWord(name, knownNames));
  }

  #checkCommand(path: FieldPath, line: string, isCheck: boolean): void {
    const args = splitCommandLine(line)?.map(decodeUtf8);
    if (/[\r\n]/.test(line))
      this.#addProblem(path, text('A command must be on one line. “run” also takes a list of commands.'));
    else if (!args)
      this.#addProblem(path, text('A quote in this command is not closed, or no space follows it.'));
    else
      this.#addProblem(
        path,
        this.#explainWrongPlaceholder(args.join(' '), false) ?? whyCommandNotAllowed(args, isCheck),
      );
  }

  #checkReplyExpectation(path: FieldPath, { is, contains }: ReplyExpectation): void {
    for (const [field, value] of Object.entries({ is, contains }))
      this.#addProblem([...path, field], this.#explainWrongPlaceholder(String(value), false));
  }

  #checkTexts(path: FieldPath, texts: Readonly<Record<string, LocalizedString | undefined>>): void {
    for (const [field, planText] of Object.entries(texts))
      if (planText) this.#checkText([...path, field], planText);
  }

  #checkText(path: FieldPath, planText: LocalizedString): void {
    if (typeof planText === 'string') this.#addProblem(path, this.#explainWrongPlaceholder(planText, true));
    else this.#checkTexts(path, planText);
  }

  #explainWrongPlaceholder(value: string, isDisplayText: boolean): Text | undefined {
    for (const match of value.matchAll(PLACEHOLDER_LIKE_PATTERN)) {
      const why = this.#whyPlaceholderIsUnknown(
        match[1] ?? match[3] ?? '',
        match[2] ?? match[4],
        isDisplayText,
      );
      if (why) return text('{0}: {1}', match[0].slice(0, 60), why);
    }
    return undefined;
  }

  #whyPlaceholderIsUnknown(name: string, part: string | undefined, isDisplayText: boolean): Text | undefined {
    const { shape, auth } = this.spec;
    if (isDisplayText && (part || name === 'password' || name === 'current-master'))
      return text('This works only in commands and expected values. A text can have the name of a node.');
    if (name === 'password' && !part)
      return auth === 'none' ? text('There is no password unless the topology has “auth”.') : undefined;
    if (name === 'current-master' && shape === 'cluster') return currentMasterInClusterMessage();
    if (part && !PLACEHOLDER_PARTS.includes(part))
      return withDidYouMean(
        text('A node has only {0}.', nameList(PLACEHOLDER_PARTS)),
        closestWord(part, PLACEHOLDER_PARTS),
      );
    if (part === 'id' && shape !== 'cluster') return text('Only the nodes of a cluster have an id.');
    return this.#explainUnknownNode(name, isDisplayText || shape === 'cluster' ? [] : ['current-master']);
  }
}
