import type { Command } from 'commander';

interface Schema {
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
}

export interface Manifest {
  readonly contributes: {
    readonly commands: readonly { readonly command: string }[];
    readonly configuration: Schema | readonly Schema[];
    readonly taskDefinitions: readonly Schema[];
    readonly languageModelTools: readonly {
      readonly name: string;
      readonly toolReferenceName: string;
      readonly inputSchema: Schema;
    }[];
  };
}

const fields = (prefix: string, { properties = {}, required = [] }: Schema): string[] =>
  Object.entries(properties).flatMap(([name, schema]) => [
    `${prefix} ${name}: ${schema.type}`,
    ...(schema.enum ?? []).map((value) => `${prefix} ${name} = ${value}`),
    ...(required.includes(name) ? [`requires ${prefix} ${name}`] : []),
  ]);

function usage(command: Command): string[] {
  const prefix = `cli ${command.name()}`;
  const parts = [
    ...command.registeredArguments.map(({ variadic, required, argChoices }, i) => ({
      name: `argument ${i + 1}${variadic ? '...' : ''}`,
      required,
      argChoices,
    })),
    ...command.options.map(({ flags, mandatory, argChoices }) => ({
      name: flags.replace(/<.*>/, '<>'),
      required: mandatory,
      argChoices,
    })),
  ];
  return [
    prefix,
    ...parts.flatMap(({ name, required, argChoices = [] }) => [
      `${prefix} ${name}`,
      ...argChoices.map((choice) => `${prefix} ${name} = ${choice}`),
      ...(required ? [`requires ${prefix} ${name}`] : []),
    ]),
  ];
}

/** One line for each name that other programs may use, and for each input that they have to give. */
export function surfaceOf(
  { contributes }: Manifest,
  program: Command,
  rules: readonly { readonly id: string }[],
  lintRules: readonly string[],
): string[] {
  return [
    ...contributes.commands.map(({ command }) => `command ${command}`),
    ...[contributes.configuration].flat().flatMap((section) => fields('setting', section)),
    ...contributes.taskDefinitions.flatMap((task) => [
      `task ${task.type}`,
      ...fields(`task ${task.type}`, task),
    ]),
    ...contributes.languageModelTools.flatMap(({ name, toolReferenceName, inputSchema }) => [
      `tool ${name}`,
      `tool ${name} #${toolReferenceName}`,
      ...fields(`tool ${name}`, inputSchema),
    ]),
    ...[program, ...program.commands].flatMap(usage),
    ...rules.map(({ id }) => `finding ${id}`),
    ...lintRules.map((id) => `lint ${id}`),
  ];
}
