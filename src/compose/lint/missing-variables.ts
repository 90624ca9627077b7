/** Names the variables and env files that a checkout lacks, once for the whole project. */

import { type Text, text } from '../../core/model/text';
import type { ComposeTopologyGroup } from '../checks/check-context';
import { settingOrCommandWordsOf } from '../checks/host-alias';
import type { ComposeProblem } from '../problem';
import type { ComposeFileSystem, UnsetVariable } from '../read/model';
import { type ComposeMember, type ComposeSetup, isServerMember } from '../setup';

const SAMPLE_ENV_FILES = [
  '.env.example',
  '.env.sample',
  '.env.template',
  '.env.dist',
  'example.env',
  'sample.env',
  'env.example',
];

/** A variable of the container matters if a setting has it, or if a script that is not read may use it. */
function relevantUnsetVariables({ service, start }: ComposeMember): UnsetVariable[] {
  const words = settingOrCommandWordsOf(start);
  return service.unsetVariables.filter(
    ({ name, isInEnvironment }) =>
      !isInEnvironment ||
      !words ||
      words.some(({ chars }) => chars.some(({ unsetVariableName: unsetNames }) => unsetNames === name)),
  );
}

export function missingVariableProblems(
  groups: readonly ComposeTopologyGroup[],
  setup: ComposeSetup,
  isIgnored: (problem: ComposeProblem) => boolean,
): ComposeProblem[] {
  const members = new Set(
    groups.flatMap(({ shape, members, setupHelpers }) =>
      [...members, ...setupHelpers].filter((one) => shape !== 'none' || !isServerMember(one)),
    ),
  );
  const commonDetails = { rule: 'missing-value', isUncertain: true, changes: [] } as const;
  const { fileSystem: machine, projects } = setup;
  const folder = projects[0]?.folder ?? '';
  const envFileProblems = [...members].flatMap((member): ComposeProblem | [] => {
    const { missingEnvFile: file } = member.service;
    if (!file) return [];
    const name = machine.relative?.(folder, file.path) ?? file.path;
    const sampleSuffix = ['.example', '.sample', '.template', '.dist'].find(
      (one) => machine.read(file.path + one) !== undefined,
    );
    return {
      ...commonDetails,
      setting: 'env_file',
      member,
      span: file.span,
      describeForServices: (names) => text('{0} would not start without the env file {1}', names, name),
      advice: sampleSuffix ? text('Create it from {0}.', name + sampleSuffix) : undefined,
    };
  });
  const problemOf = (member: ComposeMember, unsetNames: readonly string[]): ComposeProblem => ({
    ...commonDetails,
    setting: 'variables',
    member,
    span: relevantUnsetVariables(member)[0]?.span,
    describeForServices: () =>
      unsetNames.length === 1
        ? text('The variable {0} is not set, so nothing that depends on it was checked', unsetNames.join())
        : text(
            'The variables {0} are not set, so nothing that depends on them was checked',
            unsetNames.join(', '),
          ),
    advice: adviceForUnsetVariables(unsetNames, folder, machine),
  });
  const affectedMembers = [...members].filter((one) => relevantUnsetVariables(one).length > 0);
  const reportedMembers = affectedMembers.filter((one) => !isIgnored(problemOf(one, [])));
  const allUnsetNames = [...new Set(reportedMembers.flatMap(relevantUnsetVariables).map(({ name }) => name))];
  return [...envFileProblems, ...affectedMembers.map((one) => problemOf(one, allUnsetNames))];
}

function adviceForUnsetVariables(
  unsetNames: readonly string[],
  folder: string,
  machine: ComposeFileSystem,
): Text {
  const sample = SAMPLE_ENV_FILES.find((file) => {
    const lines = (machine.read(machine.resolve(folder, file)) ?? '').matchAll(
      /^\uFEFF?[ \t]*(?:export )?(\w+)[ \t]*=/gm,
    );
    return [...lines].some(([, name = '']) => unsetNames.includes(name));
  });
  return sample
    ? text(
        'Only {0} has values, and Compose does not read it. Copy it to .env, or pass it with “--env-file”.',
        sample,
      )
    : text('Compose takes a missing value for empty. Set it in the shell or in .env, or write a default.');
}
