// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are Compose's variables
// The real Compose checks patches that are written by hand, because the planner makes no bad ones on request.
import { mkdir, mkdtemp, readdir, readFile, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { findComposeObjection } from '../../../src/compose/projects/check-patch';
import { ComposeCli, explicitProfilesOf } from '../../../src/compose/projects/compose-config';
import { ProjectFiles } from '../../../src/compose/projects/project-files';
import type { ComposeProject } from '../../../src/compose/read/model';
import { readComposeProject } from '../../../src/compose/read/project';
import { render } from '../../../src/core/model/text';
import { composeCommand } from '../../lab/engines/compose';
import { testLog } from '../../lab/test-log';

type Files = Record<string, string>;

/** @param seen what our own reader takes the patched files for, if it misreads them */
async function objection(files: Files, patched: Files, seen = patched): Promise<string | undefined> {
  const [program] = await composeCommand();
  const top = await mkdtemp(join(tmpdir(), 'check-patch-'));
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await rm(top, { recursive: true });
  });
  const folder = join(top, 'my project');
  const temporary = join(top, 'temporary');
  const abandoned = join(temporary, 'topology-lab-patch-killed');
  await mkdir(abandoned, { recursive: true });
  await utimes(abandoned, 0, 0);
  vi.stubEnv('PATH', [dirname(program), process.env.PATH].join(delimiter));
  for (const name of ['TMPDIR', 'TEMP']) vi.stubEnv(name, temporary);
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), content);
  }
  const labels = {
    name: 'p',
    folder,
    files: [join(folder, 'compose.yaml')],
    envFiles: [],
    servicesWithContainers: ['a'],
  };
  const machine = new ProjectFiles([labels], testLog);
  const inFolder = (all: Files) =>
    new Map(Object.entries(all).map(([name, text]) => [join(folder, name), text]));
  const before = readComposeProject(labels, machine);
  const after = readComposeProject(labels, {
    ...machine,
    read: (file) => inFolder(seen).get(file) ?? machine.read(file),
  });
  const compose = new ComposeCli((said) => said.replaceAll('s3cret', '•••'));
  const resolved = await compose.resolveProject({ ...before, profiles: explicitProfilesOf(before) }, machine);
  const patch = [...inFolder(patched)].map(([path, text]) => ({ path, name: '', before: '', after: text }));
  const result = await findComposeObjection(
    patch,
    { before, after },
    resolved as ComposeProject,
    compose,
    machine,
  );
  expect(await readdir(temporary)).toEqual([]);
  for (const [path, content] of inFolder(files)) expect(await readFile(path, 'utf8')).toBe(content);
  return result && render(result);
}

const withA = (fields: string, rest = ''): Files => ({
  'compose.yaml': `services:\n  a: {image: x, ${fields}}\n${rest}`,
});

test('a patch of included, extended and env files is checked with all paths as they are in place', {
  tags: ['core'],
}, async () => {
  const files = {
    'compose.yaml':
      'include: [sub/more.yaml]\nservices:\n  a: {extends: {file: ../base.yaml, service: base}, env_file: "${PWD}/a.env", label_file: labels}\n',
    '../base.yaml': 'services: {base: {image: x, command: "run $HOST", volumes: [./data:/data]}}',
    'sub/more.yaml': 'services: {b: {build: ., command: "run $OWN", volumes: ["${PWD}/x:/x", ../..:/up]}}',
    'sub/.env': 'OWN=1\n',
    '.env': 'HOST=old\n',
    'a.env': 'A=1\n',
    labels: 'l=1\n',
  };
  const patched = {
    '.env': 'HOST=new\n',
    'sub/.env': 'OWN=2\n',
    'a.env': 'A=2\n',
    'sub/more.yaml': files['sub/more.yaml'].replace('run', 'walk'),
  };
  expect(await objection(files, patched)).toBeUndefined();
  expect(await objection(files, { '.env': 'HOST=new\n' }, patched)).toMatch(
    /services\.a\.environment, services\.b\.command|services\.b\.command, services\.a\.environment/,
  );
});

test('a patch with a new service, a subnet and another notation passes the check against Compose', async () => {
  const patched = withA(
    'command: [run, it], networks: {default: {ipv4_address: 10.9.0.5}}, restart: always',
    '  b: {image: x, depends_on: [a]}\nnetworks: {default: {ipam: {config: [{subnet: 10.9.0.0/24}]}}}\n',
  );
  expect(await objection(withA('command: run it'), patched)).toBeUndefined();
});

test('an invalid port is rejected, without the password that Compose quotes', async () => {
  const said = await objection(withA('ports: ["1:1"]'), withA('ports: ["127.0.0.1:s3cret:1:1"]'));
  expect(said).toMatch(/^Compose would reject the patched project \(.*•••/);
});

test('a patch that works only with the active profile is rejected', async () => {
  const patched = withA('profiles: [cache]', '  init: {image: x, depends_on: [a]}\n');
  expect(await objection(withA('profiles: [cache]'), patched)).toMatch(/would reject.*undefined service "a"/);
});

test('a patch is not rejected for profiles with which Compose rejects the present files', async () => {
  const rest = '  tool: {image: x, profiles: [tools], env_file: missing.env}\n';
  expect(await objection(withA('command: old', rest), withA('command: new', rest))).toBeUndefined();
});

test.each([
  ['a key that the checks do not use', '  b: {image: x, user: "N"}\n', 'services.b.user'],
  [
    'a service of another profile',
    '  b: {image: x, profiles: [tools], command: "N"}\n',
    'services.b.command',
  ],
  ['a volume', '  b: {image: x, volumes: [data:/d]}\nvolumes: {data: {driver: "N"}}\n', 'volumes.data'],
])('a patch is rejected if Compose and we disagree about a change in %s', async (_, rest, path) => {
  const project = (command: string, n: string) => withA(`command: ${command}`, rest.replace('N', n));
  const message = `Compose would not read the patched project as intended (${path})`;
  expect(await objection(project('old', '1'), project('new', '2'), project('new', '1'))).toBe(message);
  expect(await objection(project('old', '1'), project('new', '1'), project('new', '2'))).toBe(message);
});
