// @module-tag release
// @module-tag linux
import { appendFileSync, cpSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { BareDebian, type DebianVersion, type User } from '../lab/bare-debian';
import { resultsDir } from '../lab/paths';
import { commandsOf } from './readme';

const [[start = '', runTests = ''] = []] = commandsOf('Start and test');
const check = `${start} -- --check`;

/** What its commands print, and their screenshots and logs, are kept in test-results/bare. */
async function newMachine(version: DebianVersion, user: User, name: string) {
  const machine = new BareDebian(version, user);
  const kept = join(resultsDir, 'bare', `${version} ${user} ${name}`.replaceAll(' ', '-'));
  rmSync(kept, { recursive: true, force: true });
  mkdirSync(kept, { recursive: true });
  onTestFinished(async () => {
    const results = join(machine.clone, 'test-results');
    if (existsSync(results)) cpSync(results, kept, { recursive: true });
    await machine.dispose();
  });
  await machine.install();
  const run = async (line: string, as?: User) => {
    const began = Date.now();
    const { code, stdout, stderr } = await machine.run(`exec 2>&1; ${line}`, as);
    const output = stdout + stderr;
    const seconds = Math.round((Date.now() - began) / 1000);
    appendFileSync(
      join(kept, 'terminal.log'),
      `$ ${line}\n${output}exit status ${code} after ${seconds} s\n`,
    );
    return { code, output };
  };
  const found = await run('node -v; for p in docker python3 cc make micromamba ps; do command -v $p; done');
  expect(found.output).toMatch(/^v26\.\d+\.\d+\n$/);
  return { run, clone: machine.clone, addMicromamba: () => machine.addMicromamba() };
}

const LONG = { timeout: 40 * 60_000 };

test('on a bare Debian 13, the whole of npm test passes as root', LONG, async () => {
  const { run, addMicromamba } = await newMachine(13, 'root', 'test');
  // Without a registry, these cannot have their images yet, which is no failure.
  const first = await run(`${runTests} -- page/security engine/topologies/connection-code`);
  expect(first.code, first.output).toBe(0);
  addMicromamba();
  const { code, output } = await run(runTests);
  expect(code, output).toBe(0);
  expect(output).toContain('engine on docker');
  expect(output).not.toContain('not run:');
});

// On another version and without Docker, only the installation differs, and the engine that stands in.
test('in a bare Debian 12 container, npm test installs what a browser and servers need', LONG, async () => {
  const { run, addMicromamba } = await newMachine(12, 'root in a container', 'test');
  addMicromamba();
  const { code, output } = await run(
    `${runTests} -- page/security engine/core/docker/exec engine/topologies/connection-code`,
  );
  expect(code, output).toBe(0);
  expect(output).toContain('the built-in engine is running');
  expect(output).not.toContain('engine on docker');
  expect(output.match(/^not run: (?!.*needs Docker).*/gm)).toBeNull();
});

describe.each([13, 12] as const)('on a bare Debian %i', LONG, (version) => {
  // Each command gets a machine of its own, so that it cannot depend on what the other has installed.
  describe.each([
    ['root', /Docker \d\S* is running/],
    ['root in a container', /the built-in engine is running/],
  ] as const)('as %s,', (user, engine) => {
    test('npm start shows a healthy sample', async () => {
      const { code, output } = await (await newMachine(version, user, 'start')).run(check);
      expect(code, output).toBe(0);
      expect(output).toMatch(engine);
      expect(output).toContain('the dashboard has opened and shows sample traffic');
    });
  });

  test('without root, both commands first name all that is missing, and that is enough to start', async () => {
    const { run, clone } = await newMachine(version, 'an ordinary user', 'both');
    expect(await run(check)).toEqual({
      code: 1,
      output: expect.stringMatching(/docker-cli.*proot.*chromium/s),
    });
    expect(await run(runTests)).toEqual({
      code: 1,
      output: expect.stringMatching(/docker-cli.*proot.*chromium.*redis-tools.*python3-redis/s),
    });
    expect(existsSync(join(clone, 'node_modules'))).toBe(false);

    const packages = `${version === 12 ? 'docker.io' : 'docker-cli'} proot chromium`;
    await run(
      `apt-get update -qq && apt-get install -qq --no-install-recommends ${packages} >/dev/null`,
      'root',
    );
    const { code, output } = await run(check);
    expect(code, output).toBe(0);
  });
});
