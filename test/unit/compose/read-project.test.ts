import { posix } from 'node:path';
import { describe, expect, test } from 'vitest';
import { splitComposeCommand } from '../../../src/compose/read/command-words';
import type { ComposeService } from '../../../src/compose/read/model';
import { readComposeProject } from '../../../src/compose/read/project';
import { toUntracedText, tracedTextToString } from '../../../src/core/startup/traced';

function projectOf(files: Record<string, string>, existing = ['a']) {
  const names = ['compose.yaml', 'compose.override.yaml'].filter((name) => name in files);
  return readComposeProject(
    {
      name: 'p',
      folder: '/p',
      files: names.map((name) => `/p/${name}`),
      envFiles: [],
      servicesWithContainers: existing,
    },
    { shellVariables: {}, resolve: posix.resolve, read: (file) => files[posix.relative('/p', file)] },
  );
}

const firstService = (files: Record<string, string>): ComposeService =>
  projectOf(files).services[0] as ComposeService;

describe('a command in one string', () => {
  test.each([
    [String.raw`a\nb "c\td\q" x; y`, ['a\nb', 'c\tdq', 'x']],
    ['a 2>b c', ['a']],
    ['a x2>b c', ['a', 'x2']],
    ['a $(b "c d" \\e) `f "g h"` "" x""', ['a', '$(b "c d" \\e)', '`f "g h"`', '', 'x']],
    [String.raw`'a\' "b;c"`, ['a\\', 'b;c']],
  ])('%s is split as Compose splits it', (command, words) => {
    expect(splitComposeCommand(toUntracedText(command)).map(({ value }) => value)).toEqual(words);
  });
});

describe('a service', () => {
  test('has the profiles, dependencies and scale of all its definitions', () => {
    const { profiles, dependsOn, scale } = firstService({
      'compose.yaml': 'services: {a: {profiles: [x], depends_on: [b, c], deploy: {replicas: 3}, links: [d]}}',
      'compose.override.yaml':
        'services: {a: {profiles: [y], depends_on: {b: {condition: service_healthy}}}}',
    });
    expect(profiles).toEqual(['x', 'y']);
    expect([...dependsOn].map(([name, { condition }]) => `${name} ${condition}`)).toEqual([
      'b service_healthy',
      'c service_started',
      'd service_started',
    ]);
    expect(scale).toBe(3);
  });

  test.each([
    ['"[::]:1:2"', '::'],
    ['"[::1]::2"', '::1'],
    ['"$IP:1:2"', '10.0.0.1'],
    ['"0.0.0.0:1:2"', ''],
    ['{host_ip: "::1", target: 2}', '::1'],
  ])('publishes %s on the address "%s"', (port, hostIp) => {
    const files = { 'compose.yaml': `services: {a: {ports: [${port}]}}`, '.env': 'IP=10.0.0.1' };
    expect(firstService(files).ports).toMatchObject([{ hostIp, target: 2 }]);
  });

  test('has the mounts of the services in volumes_from, unless it has its own there', () => {
    const { mounts } = firstService({
      'compose.yaml': `services: {a: {volumes_from: [b], volumes: [own:/x]}, b: {volumes: [data:/data, other:/x]}}`,
    });
    expect(mounts.map(({ source, target }) => `${source}:${target}`)).toEqual(['p_data:/data', 'p_own:/x']);
  });

  test('has a secret that comes from a variable as a file', () => {
    const [mount] = firstService({
      'compose.yaml': 'services: {a: {secrets: [pw]}}\nsecrets: {pw: {environment: PW}}',
      '.env': 'PW=word',
    }).mounts;
    expect(mount).toMatchObject({ target: '/run/secrets/pw', isSecret: true });
    expect(tracedTextToString(mount?.inlineContent ?? [])).toBe('word');
  });
});

describe('profiles', () => {
  const files = {
    'compose.yaml': `services:
      a: {profiles: [all, cache]}
      b: {profiles: [all], env_file: missing.env}
      c: {profiles: [tools]}
      d: {}`,
  };

  test('are those that explain the existing containers with the fewest other services', () => {
    const { profiles, services, inactiveServices } = projectOf(files);
    expect(profiles).toEqual(['cache']);
    expect([services, inactiveServices].map((all) => all.map(({ name }) => name))).toEqual([
      ['a', 'd'],
      ['b', 'c'],
    ]);
  });

  test('include those of COMPOSE_PROFILES', () => {
    expect(projectOf({ ...files, '.env': 'COMPOSE_PROFILES=tools' }).profiles).toEqual(['tools', 'cache']);
  });

  test('need their env files once they are active', () => {
    expect(() => projectOf(files, ['b'])).toThrow('/p/missing.env is missing');
  });
});
