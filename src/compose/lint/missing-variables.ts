/** Names the variables and env files that a checkout lacks, once for the whole project. */

import { type Text, text } from '../../core/model/text';
import type { Group, Problem } from '../checks/check-context';
import { wordsOfStart } from '../checks/host-alias';
import type { Machine, UnsetVariable } from '../read/model';
import { isServer, type Member, type Setup } from '../setup';

const SAMPLES = [
  '.env.example',
  '.env.sample',
  '.env.template',
  '.env.dist',
  'example.env',
  'sample.env',
  'env.example',
];

/** A variable of the container matters if a setting has it, or if a script that is not read may use it. */
function unsetIn({ service, start }: Member): UnsetVariable[] {
  const words = wordsOfStart(start);
  return service.unsetVariables.filter(
    ({ name, isInEnvironment }) =>
      !isInEnvironment || !words || words.some(({ chars }) => chars.some(({ unset }) => unset === name)),
  );
}

export function missingVariables(
  groups: readonly Group[],
  setup: Setup,
  isAccepted: (problem: Problem) => boolean,
): Problem[] {
  const members = new Set(
    groups.flatMap(({ shape, members, helpers }) =>
      [...members, ...helpers].filter((one) => shape !== 'none' || !isServer(one)),
    ),
  );
  const common = { rule: 'missing-value', isUncertain: true, changes: [] } as const;
  const { machine, projects } = setup;
  const folder = projects[0]?.folder ?? '';
  const ofFiles = [...members].flatMap((member): Problem | [] => {
    const { missingEnvFile: file } = member.service;
    if (!file) return [];
    const name = machine.relative?.(folder, file.path) ?? file.path;
    const ending = ['.example', '.sample', '.template', '.dist'].find(
      (one) => machine.read(file.path + one) !== undefined,
    );
    return {
      ...common,
      setting: 'env_file',
      member,
      span: file.span,
      what: (names) => text('{0} would not start without the env file {1}', names, name),
      advice: ending ? text('Create it from {0}.', name + ending) : undefined,
    };
  });
  const problemOf = (member: Member, unset: readonly string[]): Problem => ({
    ...common,
    setting: 'variables',
    member,
    span: unsetIn(member)[0]?.span,
    what: () =>
      unset.length === 1
        ? text('The variable {0} is not set, so nothing that depends on it was checked', unset.join())
        : text(
            'The variables {0} are not set, so nothing that depends on them was checked',
            unset.join(', '),
          ),
    advice: adviceFor(unset, folder, machine),
  });
  const users = [...members].filter((one) => unsetIn(one).length > 0);
  const reported = users.filter((one) => !isAccepted(problemOf(one, [])));
  const unset = [...new Set(reported.flatMap(unsetIn).map(({ name }) => name))];
  return [...ofFiles, ...users.map((one) => problemOf(one, unset))];
}

function adviceFor(unset: readonly string[], folder: string, machine: Machine): Text {
  const sample = SAMPLES.find((file) => {
    const lines = (machine.read(machine.resolve(folder, file)) ?? '').matchAll(
      /^\uFEFF?[ \t]*(?:export )?(\w+)[ \t]*=/gm,
    );
    return [...lines].some(([, name = '']) => unset.includes(name));
  });
  return sample
    ? text(
        'Only {0} has values, and Compose does not read it. Copy it to .env, or pass it with “--env-file”.',
        sample,
      )
    : text('Compose takes a missing value for empty. Set it in the shell or in .env, or write a default.');
}
