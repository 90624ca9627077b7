import { strict as assert } from 'node:assert';
import { chmodSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { CodeActionKind, ConfigurationTarget, commands, DiagnosticSeverity, window, workspace } from 'vscode';
import { BROKEN, ComposeFiles, closeEditors } from './compose-files';
import { eventually } from './eventually';
import { activated } from './extension';

const FIXED = BROKEN.replace('127.0.0.1', 'master');
const PROBLEM = 'compose.yaml:6 master-address';

const MOUNTING = BROKEN.replace(
  '--replicaof 127.0.0.1 6379',
  '/etc/r.conf\n    volumes: [./conf/r.conf:/etc/r.conf]',
);
const CONF = 'port 6379\nreplicaof 127.0.0.1 6379\n';
const IN_CONF = `${join('conf', 'r.conf')}:2 master-address`;

const UNCONFIRMED = `services:
  a: &node {image: "redis:8.0", command: redis-server --cluster-enabled yes}
  b: *node
  c: *node
  init: {image: "redis:8.0", depends_on: [a, b, c], command: "redis-cli --cluster create a:6379 b:6379 c:6379"}
`;

const withGbk = (content: string) => Buffer.from(`${content}# \xb4\xd3\xbf\xe2\n`, 'latin1');

async function openBroken(content: string | Buffer = BROKEN) {
  const files = new ComposeFiles({ 'compose.yaml': content });
  const document = await files.open();
  await files.shows(PROBLEM);
  return { files, document };
}

describe('the linter', () => {
  before(activated);
  afterEach(closeEditors);

  it('follows unsaved text, and its Quick Fix is a small edit that can be undone', async () => {
    const { files, document } = await openBroken();
    assert.equal(files.marks()[0]?.mark.severity, DiagnosticSeverity.Error);
    await files.type('compose.yaml', 'services', '# one\n# two\nservices');
    await files.shows('compose.yaml:8 master-address');
    const changes: unknown[] = [];
    const listening = workspace.onDidChangeTextDocument(({ contentChanges }) =>
      changes.push(...contentChanges.map(({ rangeLength, text }) => [rangeLength, text])),
    );
    await files.choose('Set “replicaof master 6379”');
    listening.dispose();
    assert.deepEqual(changes, [['127.0.0.1'.length, 'master']]);
    assert.equal(readFileSync(document.fileName, 'utf8'), BROKEN);
    await files.shows();
    await commands.executeCommand('undo');
    await files.shows('compose.yaml:8 master-address');
  });

  it('follows a mounted file, unsaved and on disk @long', async () => {
    const files = new ComposeFiles({ 'compose.yaml': MOUNTING, 'conf/r.conf': CONF });
    await files.open();
    await files.shows(IN_CONF);
    await files.type('conf/r.conf', '127.0.0.1', 'master');
    await files.shows();
    await closeEditors();
    await files.open();
    await files.shows(IN_CONF);
    rmSync(join(files.folder, 'conf'), { recursive: true });
    await files.shows('compose.yaml:7 missing-file');
    files.write('conf/r.conf', CONF);
    await files.shows(IN_CONF);
    files.write('conf/r.conf', CONF.replace('127.0.0.1', 'master'));
    await files.shows();
  });

  it('notices an override file that appears @long', async () => {
    const { files } = await openBroken();
    files.write('compose.override.yaml', 'services:\n  replica:\n    command: --replicaof master 6379\n');
    await files.shows();
  });

  it('fixes a file that is not open @long', async () => {
    const files = new ComposeFiles({ 'compose.yaml': MOUNTING, 'conf/r.conf': CONF });
    await files.open();
    await files.shows(IN_CONF);
    await commands.executeCommand('redisTopologyLab.fixCompose', files.uri('compose.yaml'));
    await commands.executeCommand('redisTopologyLab.applyPatch');
    await files.shows();
    const conf = await workspace.openTextDocument(files.uri('conf/r.conf'));
    assert.equal(conf.getText(), CONF.replace('127.0.0.1', 'master'));
  });

  it('prefers the safe fix, and lists all safe fixes before the full one @long', async () => {
    const files = new ComposeFiles({ 'compose.yaml': UNCONFIRMED });
    await files.open();
    await files.shows('compose.yaml:5 cluster-create-prompt');
    const own = (await files.actions()).filter(({ command }) => command?.command.startsWith('redis'));
    assert.deepEqual(
      own.map(({ title, isPreferred }) => (isPreferred ? `* ${title}` : title)),
      [
        '* Add “--cluster-yes”',
        'Apply all safe Redis fixes',
        'Fix all Redis problems',
        'Preview all Redis fixes',
        'Ignore cluster-create-prompt for init',
      ],
    );
  });

  it('names the cost of a fix that may delete keys, and neither prefers it nor offers it on save @long', async () => {
    const { files } = await openBroken(BROKEN.replace('6379', '6379 --replica-read-only no'));
    const [first] = await files.actions();
    assert.equal(first?.title, 'Set “replicaof master 6379” (may delete keys)');
    assert.ok(!first.isPreferred);
    assert.deepEqual(await files.actions(CodeActionKind.SourceFixAll), []);
  });

  describe('when the Compose file is saved after a fix in a hidden file @long', () => {
    const UNSAVED = `${join('conf', 'r.conf')}:1 unsaved`;
    async function fixHidden(typed?: string) {
      const files = new ComposeFiles({ 'compose.yaml': MOUNTING, 'conf/r.conf': CONF });
      const document = await files.open();
      await files.type('compose.yaml', 'services', '# typed\nservices');
      if (typed) await files.type('conf/r.conf', 'port', typed);
      await files.shows(IN_CONF);
      await files.choose('Set “replicaof');
      await files.shows();
      assert.equal(files.onDisk('conf/r.conf'), CONF);
      return { files, document };
    }

    it('saves that file too', async () => {
      const { files, document } = await fixHidden();
      await document.save();
      await eventually('the saved fix', () => files.onDisk('conf/r.conf').includes('replicaof master'));
    });

    it('marks that file instead if the user has edited it too, until it is saved', async () => {
      const { files, document } = await fixHidden('PORT');
      await document.save();
      await files.shows(UNSAVED);
      assert.equal(files.onDisk('conf/r.conf'), CONF);
      // Save All skips a changed file until VS Code has opened a tab for it.
      for (const one of workspace.textDocuments.filter(({ isDirty }) => isDirty)) await one.save();
      await files.shows();
    });

    it('marks that file if saving it fails', async () => {
      const { files, document } = await fixHidden();
      files.write('conf/r.conf', `${CONF}# from another program\n`);
      await document.save();
      await files.shows(UNSAVED);
      assert.match(files.onDisk('conf/r.conf'), /another program/);
    });
  });

  it('keeps a byte order mark and CRLF @long', async () => {
    const encode = (content: string) => Buffer.from(`\uFEFF${content.replaceAll('\n', '\r\n')}`);
    const { files, document } = await openBroken(encode(BROKEN));
    await files.choose('Set “replicaof');
    await document.save();
    assert.deepEqual(readFileSync(document.fileName), encode(FIXED));
  });

  it('keeps a comment in GBK in a mounted file @long', async () => {
    const files = new ComposeFiles({ 'compose.yaml': MOUNTING, 'conf/r.conf': withGbk(CONF) });
    await files.open();
    await files.shows(IN_CONF);
    await files.choose('Set “replicaof');
    await workspace.saveAll();
    const fixed = withGbk(CONF.replace('127.0.0.1', 'master'));
    assert.deepEqual(readFileSync(files.uri('conf/r.conf').fsPath), fixed);
  });

  it('marks a comment in GBK in the Compose file, which Compose rejects @long', async () => {
    const files = new ComposeFiles({ 'compose.yaml': withGbk(FIXED) });
    await files.open();
    await files.shows('compose.yaml:7 unreadable');
  });

  it('applies no fix to text that has changed since it was previewed @long', async () => {
    const { files, document } = await openBroken();
    await files.choose('Preview all');
    await files.type('compose.yaml', '127.0.0.1', 'localhost');
    await commands.executeCommand('redisTopologyLab.applyPatch');
    assert.equal(document.getText(), BROKEN.replace('127.0.0.1', 'localhost'));
  });

  it('accepts a problem with a comment above its service @long', async () => {
    const { files, document } = await openBroken();
    await files.choose('Ignore master-address for replica');
    assert.equal(
      document.getText(),
      BROKEN.replace('  replica:', '  # topology-lab-ignore master-address\n$&'),
    );
    await files.shows();
  });

  it('says only where a file cannot be read, and only if it has a topology @long', async () => {
    const other = new ComposeFiles({ 'compose.yaml': 'services:\n  cache:\n    image: "redis\n' });
    await other.open();
    const { files } = await openBroken();
    await files.type('compose.yaml', '  master:', '\tmaster:');
    await files.shows('compose.yaml:2 unreadable');
    assert.deepEqual(other.marks(), []);
  });

  it('reports what it has not checked @long', async () => {
    const scripted = `${BROKEN}  other:\n    image: redis:8.0\n    command: sh -c 'redis-server --replicaof $$(cat /master) 6379'\n`;
    const { files } = await openBroken(scripted);
    await commands.executeCommand('redisTopologyLab.checkCompose', files.uri('compose.yaml'));
    const report = await eventually('the report', () =>
      workspace.textDocuments.find(({ uri }) => uri.path.includes('Check of compose.yaml')),
    );
    assert.match(
      report.getText(),
      /compose\.yaml:6.*master-address[\s\S]*Not checked[\s\S]*other[\s\S]*docker compose up -d\s+redis-topology-lab status\s*$/,
    );
  });

  it('clears the problems once the last file of the project is closed @long', async () => {
    const files = new ComposeFiles({ 'compose.yaml': MOUNTING, 'conf/r.conf': CONF });
    await files.open();
    await files.shows(IN_CONF);
    await files.open('conf/r.conf');
    // Looked up only now, because the editor may replace its tab objects when another file opens.
    const first = window.tabGroups.activeTabGroup.tabs.find(({ label }) => label === 'compose.yaml');
    assert.ok(first && (await window.tabGroups.close(first)));
    await files.type('conf/r.conf', 'port', '\nport');
    await files.shows(IN_CONF.replace(':2', ':3'));
    await closeEditors();
    await files.shows();
  });

  it('is turned off and on by its setting @long', async () => {
    const { files } = await openBroken();
    const set = (value: boolean | undefined) =>
      workspace
        .getConfiguration('redisTopologyLab')
        .update('lint.enabled', value, ConfigurationTarget.Global);
    try {
      await set(false);
      await files.shows();
    } finally {
      await set(undefined);
    }
    await files.shows(PROBLEM);
  });

  // Windows starts no script in the place of a program.
  if (process.platform !== 'win32')
    describe('with a Compose that rejects the fixed files @long', () => {
      const path = process.env.PATH;
      let wasStarted: () => boolean;
      beforeEach(() => {
        const programs = new ComposeFiles({
          docker: `#!/bin/sh\ntouch "$0.ran"\ncase "$*" in *topology-lab-patch-*) echo no >&2; exit 1;; esac\necho '{"services":{}}'\n`,
        });
        chmodSync(programs.uri('docker').fsPath, 0o755);
        process.env.PATH = `${programs.folder}${delimiter}${path}`;
        wasStarted = () => existsSync(programs.uri('docker.ran').fsPath);
      });
      afterEach(() => {
        process.env.PATH = path;
      });

      it('refuses Fix All', async () => {
        const { files, document } = await openBroken();
        assert.equal(wasStarted(), false);
        await files.choose('Fix all');
        assert.deepEqual([wasStarted(), document.getText()], [true, BROKEN]);
      });

      it('starts no process in an untrusted workspace, and still fixes', async () => {
        // The editor of these tests trusts every workspace.
        const { context } = await activated();
        const { isWorkspaceTrusted: isTrusted } = context;
        context.isWorkspaceTrusted = () => false;
        try {
          const { files, document } = await openBroken();
          await files.choose('Fix all');
          assert.deepEqual([wasStarted(), document.getText()], [false, FIXED]);
        } finally {
          Object.assign(context, { isWorkspaceTrusted: isTrusted });
        }
      });
    });
});
