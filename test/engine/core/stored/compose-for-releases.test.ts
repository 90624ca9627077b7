// @module-tag docker
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ComposeProject } from '../../../fixtures/compose-project';
import { forRelease, testRows } from '../../../fixtures/variants';
import for200 from './compose-for-2.0.0.json';
import { expectAsRecorded, type Line } from './recorded-line';

const COMPOSE = `services:
  master:
    image: redis:8.0
    command: redis-server --repl-diskless-sync-delay 0
  replica:
    image: redis:8.0
    command: redis-server --replicaof localhost 6379
`;

// The answers were recorded from the release. Never record them again.
testRows<[string, string, readonly Line[], boolean]>([
  forRelease(['2.0.0', 'step by step', for200.stepByStep, true]),
  ['2.0.0', 'at once', for200.atOnce, true],
  forRelease(['2.0.0', 'without its file', for200.withoutFile, false]),
])(
  'a script for %s that repairs a Compose project %s gets the same exit codes, ids and JSON fields',
  async (_release, _how, script, hasFile) => {
    const project = await ComposeProject.start({ 'compose.yaml': COMPOSE });
    await project.says('master', 'ROLE', /master/);
    await project.says('replica', 'ROLE', /slave/);
    if (!hasFile) await rm(join(project.root, 'compose.yaml'));
    for (const recorded of script) {
      const [command = '', ...options] = recorded.line.split(' ');
      const ended = await project.lab(command, 'replica', '--json', ...options);
      const stdout = ended.stdout.replaceAll(project.root, 'FOLDER').replaceAll(project.prefix, 'NAME');
      expectAsRecorded({ ...ended, stdout }, recorded);
    }
  },
  180_000,
);
