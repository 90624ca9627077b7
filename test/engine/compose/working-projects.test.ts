// @module-tag docker
// redis-cli shows that each project works. Then `repair --write` must find nothing to change in it.
import { expect, vi } from 'vitest';
import type { LintJson } from '../../../src/compose/lint/lint-json';
import { cli } from '../../fixtures/command-line';
import { ComposeProject } from '../../fixtures/compose-project';
import { forRelease, testRows } from '../../fixtures/variants';
import { PASSWORD, WORKING_PROJECTS, type WorkingProject } from './working-projects';

const LOGIN = `--no-auth-warning -a ${PASSWORD}`;

async function expectToWork(project: ComposeProject, { shape, files }: WorkingProject): Promise<void> {
  if (shape === 'cluster') {
    for (const name of ['a', 'b', 'c']) await project.says(name, `${LOGIN} CLUSTER INFO`, /state:ok/);
    return;
  }
  const port = files['compose.yaml']?.includes('--port 6380') ? 6380 : 6379;
  await project.says('a', 'PING', /NOAUTH/);
  await project.says('b', `${LOGIN} -p ${port} INFO replication`, /link_status:up/);
  if (shape === 'sentinel') await project.says('s', '-p 26379 INFO sentinel', /status=ok.*slaves=1/);
}

const rows = Object.entries(WORKING_PROJECTS).map(([title, one], i): [string, WorkingProject, number] =>
  i === 0 ? [title, one, i] : forRelease([title, one, i]),
);

testRows(rows)('a working project gets no patch: %s', async (_, working, index) => {
  const files = Object.entries(working.files).map(
    ([name, content]) => [name, content.replaceAll('NET.', `10.215.${index}.`)] as const,
  );
  const project = await ComposeProject.start(Object.fromEntries(files));
  await expectToWork(project, working);
  // A sentinel adds to its own file, so only the owner's timeouts are compared there.
  const contents = () =>
    Promise.all(
      files.map(async ([name]) => {
        const content = await project.read(name);
        return content.includes('sentinel myid')
          ? content.match(/(milliseconds|timeout) main \d+/g)
          : content;
      }),
    );
  const before = await contents();

  // Where a script decides the password, the user has to give it.
  vi.stubEnv('PROJECT_PASSWORD', PASSWORD);
  const options = ['--yes', '--write', '--json', '--password-env', 'PROJECT_PASSWORD'];
  const { code, stdout } = await project.lab('repair', 'b', ...options);
  const { nextStart, written } = JSON.parse(stdout);
  expect({ code, written, checked: nextStart.checked, problems: nextStart.problems }).toEqual({
    code: 0,
    written: [],
    checked: true,
    problems: [],
  });
  expect(await contents()).toEqual(before);
  expect(stdout).not.toContain(PASSWORD);
  await expectToWork(project, working);
});

testRows(rows)(
  'a working project has no safe fix, and works after lint --fix: %s',
  async (_, working, index) => {
    const files = Object.entries(working.files).map(([name, content]) => [
      name,
      content.replaceAll('NET.', `10.216.${index}.`),
    ]);
    const project = await ComposeProject.start(Object.fromEntries(files));
    await expectToWork(project, working);
    const fixesOf = async (flag: string) => {
      const { code, stdout } = await cli('lint', project.root, flag, '--json');
      expect(code).toBe(0);
      return (JSON.parse(stdout) as LintJson).projects.flatMap(({ fix }) => fix ?? []);
    };
    const variables = working.files['.env'];
    for (const line of variables?.match(/^\w+=.*\n/gm) ?? []) {
      await project.write('.env', variables?.replace(line, '') ?? '');
      expect(await fixesOf('--fix')).toEqual([]);
    }
    if (variables) await project.write('.env', variables);
    expect(await fixesOf('--fix-safe')).toEqual([]);
    if ((await fixesOf('--fix')).length > 0) await project.downAndUp();
    await expectToWork(project, working);
  },
);
