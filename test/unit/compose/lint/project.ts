// A Compose project in /p that exists only as text.
import { posix } from 'node:path';
import { ComposeLinter } from '../../../../src/compose/lint/linter';
import type { LintRule } from '../../../../src/compose/rules';
import { render } from '../../../../src/core/model/text';

export type Files = Record<string, string>;

interface Options {
  ignore?: LintRule[];
  variables?: Record<string, string>;
}

export function linterOf(
  files: Files | string,
  { ignore = [], variables = {} }: Options = {},
): ComposeLinter {
  const all: Files = typeof files === 'string' ? { 'compose.yaml': files } : files;
  const paths = Object.keys(all).map((name) => posix.resolve('/p', name));
  const machine = {
    shellVariables: variables,
    resolve: (folder: string, path: string) => posix.resolve(folder, path),
    relative: (folder: string, path: string) => posix.relative(folder, path),
    read: (file: string): string | undefined => all[posix.relative('/p', file)],
    pathKindOf: (path: string) =>
      paths.includes(path) ? 'file' : paths.some((one) => one.startsWith(`${path}/`)) ? 'folder' : 'absent',
    listFolder: (folder: string) =>
      paths.filter((one) => posix.dirname(one) === folder).map((one) => posix.basename(one)),
    isWritableByImageUser: () => false,
    isExecutable: (file: string) => !file.includes('plain'),
    filesNamed: (name: string) => paths.filter((path) => posix.basename(path) === name),
    mayWrite: (file: string) => file.startsWith('/p/'),
    modifiedAt: () => 0,
    displayNameOf: (file: string) => posix.relative('/p', file),
  } as const;
  const labels = {
    name: 'p',
    folder: '/p',
    files: paths
      .filter((path) => /^\/p\/compose\./.test(path))
      .sort()
      .reverse(),
    envFiles: [],
  };
  const hostInterfaces = [{ address: '192.168.1.5', subnet: '192.168.1.5/24' }];
  return new ComposeLinter(labels, machine, { ignore, hostInterfaces });
}

/** Each problem as `severity rule services`. */
export const found = (files: Files | string, options?: Options): string[] =>
  linterOf(files, options).result.problems.map(
    ({ severity, rule, services }) => `${severity} ${rule} ${services}`,
  );

export const gaps = (files: Files | string): string[] =>
  linterOf(files).result.notChecked.map((one) => render(one));

/** All files after every fix. */
export function fixed(files: Files | string, options?: Options): Files {
  const changed = linterOf(files, options).planFix('all').fix?.patchedFiles ?? [];
  return {
    ...(typeof files === 'string' ? { 'compose.yaml': files } : files),
    ...Object.fromEntries(changed.map(({ name, after }) => [name, after])),
  };
}

/** A Compose file from the lines of each service. One without an image gets redis:7.4. */
export function compose(services: Record<string, string | string[]>, ...top: string[]): string {
  const lines = Object.entries(services).flatMap(([name, given]) => {
    const own = [given].flat().filter(Boolean);
    const hasImage = own.some((line) => /^(image|build):/.test(line));
    return [`  ${name}:`, ...(hasImage ? own : ['image: redis:7.4', ...own]).map((line) => `    ${line}`)];
  });
  return ['services:', ...lines, ...top, ''].join('\n');
}

export const server = (args: string): string => `command: redis-server ${args}`;

/** A sentinel that runs on a copy of ./s.conf. */
export const SENTINEL = [
  'volumes: [./s.conf:/s.conf:ro]',
  'command: sh -c "cp /s.conf /tmp/s.conf && exec redis-sentinel /tmp/s.conf"',
];

export const MASTER_AT = 'networks: {default: {ipv4_address: 10.5.0.10}}';

export const SUBNET = 'networks: {default: {ipam: {config: [{subnet: 10.5.0.0/24}]}}}';
