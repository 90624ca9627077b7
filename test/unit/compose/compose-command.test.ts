// @module-tag posix
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { formatProjectCommand } from '../../../src/compose/projects/compose-command';
import { ComposeCli, composeErrorIn } from '../../../src/compose/projects/compose-config';
import type { ComposeProjectLabels } from '../../../src/compose/read/model';
import { readComposeProject } from '../../../src/compose/read/project';

type Files = Record<string, string>;

const PROFILES = 'services: {a: {profiles: [cache]}}';

test.each<[Files, Partial<ComposeProjectLabels>, string]>([
  [{}, {}, ''],
  [{}, { name: 'other' }, '-p other'],
  [{ 'compose.yaml': 'name: other' }, { name: 'other' }, ''],
  [{ 'compose.yaml': 'name: other' }, {}, '-p myshop'],
  [{ '.env': 'COMPOSE_PROJECT_NAME=other' }, { name: 'other' }, ''],
  [{ 'compose.override.yml': '' }, { files: ['compose.yaml', 'compose.override.yml'] }, ''],
  [{ 'compose.override.yml': '' }, {}, '-f compose.yaml'],
  [{ 'docker-compose.yml': '' }, { files: ['docker-compose.yml'] }, '-f docker-compose.yml'],
  [{ 'a.yml': '', '.env': 'COMPOSE_FILE=compose.yaml:a.yml' }, { files: ['compose.yaml', 'a.yml'] }, ''],
  [{ "it's/a.yml": '' }, { files: ["it's/a.yml"] }, String.raw`-f 'it'\''s/a.yml' --project-directory .`],
  [{}, { shellFolder: '/' }, '-f My.Shop/compose.yaml'],
  [{ '.env': '' }, { envFiles: ['.env'] }, ''],
  [{ '../a.env': '' }, { envFiles: ['../a.env'] }, '--env-file ../a.env'],
  [{ 'compose.yaml': PROFILES }, {}, '--profile cache'],
  [{ 'compose.yaml': PROFILES, '.env': 'COMPOSE_PROFILES=cache' }, {}, ''],
  [{ 'compose.yaml': PROFILES, '.env': 'COMPOSE_PROFILES=web' }, {}, '--profile web --profile cache'],
])('with %j and the labels %j, the options that select the project are "%s"', (files, labels, options) => {
  const folder = '/My.Shop';
  const all: Files = { 'compose.yaml': '', ...files };
  const machine = {
    shellVariables: {},
    resolve: posix.resolve,
    read: (file: string) => all[posix.relative(folder, file)],
  };
  const inFolder = (names: readonly string[]) => names.map((name) => posix.resolve(folder, name));
  const project = readComposeProject(
    {
      name: 'myshop',
      folder,
      servicesWithContainers: ['a'],
      ...labels,
      files: inFolder(labels.files ?? ['compose.yaml']),
      envFiles: inFolder(labels.envFiles ?? []),
    },
    machine,
  );
  const command = formatProjectCommand(
    { program: 'compose', args: ['up'] },
    ['docker', 'compose'],
    project,
    machine,
  );
  expect(command).toBe(['docker compose', options, 'up'].filter(Boolean).join(' '));
});

test.each([
  'invalid interpolation format for services.a.command.\nYou may need to escape any $ with another $.\ns3cret${',
  'failed to read .env: line 1: unterminated quoted value "s3cret',
  'failed to read .env: line 1: unexpected character "!" in variable name "s3cret!"',
  'time="12:00" level=warning msg="The \\"s3cret\\" variable is not set."\nfailed to read .env: Invalid template: "s3cret${"',
])('Compose’s complaint is passed on without the text that it quotes: %j', (stderr) => {
  expect(composeErrorIn(stderr)).toMatch(/^(invalid interpolation|failed to read \.env)/);
  expect(composeErrorIn(stderr)).not.toContain('s3cret');
});

test.each([
  ['Compose 1', 'echo "Usage: config [options]" >&2; exit 0'],
  ['podman-compose', 'echo "error: unrecognized arguments: --format=json" >&2; exit 2'],
])('%s has no JSON, and is asked for YAML', async (_, refusal) => {
  const folder = await mkdtemp(join(tmpdir(), 'old-compose-'));
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await rm(folder, { recursive: true });
  });
  const script = `#!/bin/sh\ncase "$*" in *--format*) ${refusal};; esac\necho "services: {a: {image: x}}"`;
  await writeFile(join(folder, 'docker-compose'), script, { mode: 0o755 });
  vi.stubEnv('PATH', folder);
  const request = { name: 'p', folder, files: [], envFiles: [], profiles: undefined };
  const project = await new ComposeCli((said) => said).resolveProject(request, posix);
  expect(project?.services).toMatchObject([{ name: 'a', image: 'x' }]);
});
