// @module-tag docker
// @module-tag posix
// The advice of a repair is followed to the letter, and the containers are created again in the reverse order, after a
// stranger has taken the first address. Then the setup must be healthy.
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { Repair } from '../../../../../src/core/model/rules/remedy';
import { render } from '../../../../../src/core/model/text';
import { groupAsOneTopology } from '../../../../../src/diagnosis/discovery/explicit-groups';
import { prepareRepair } from '../../../../../src/diagnosis/repair/prepare-repair';
import {
  editsForUnreadableFiles,
  examineForRepair,
  type FindingRepairPlan,
  readPermanentEdits,
} from '../../../../../src/diagnosis/repair/preview-repairs';
import { executeRepairPlan } from '../../../../../src/diagnosis/repair/run-repair';
import { plannedSettings } from '../../../../../src/diagnosis/repair-plans/planned-settings';
import type { ByHand } from '../../../../fixtures/by-hand';
import { ComposeProject } from '../../../../fixtures/compose-project';
import { work } from '../../../../fixtures/fixture';
import { agreed } from '../../../../fixtures/repairer';
import { SERVER, UserProject } from '../../../../fixtures/user-project';
import { forRelease, testRows } from '../../../../fixtures/variants';
import { type Definition, edited, follow } from './follow-advice';
import { clientOf, hostOf, isSentinel, untilHealthy } from './health';
import { SETUPS, type Server, type Setup } from './setups';

const IMAGE = 'redis:8.0';
const FILE = '/conf/server.conf';
const DOCKERFILE = `FROM ${IMAGE}\nRUN mkdir -m 777 /conf\nCOPY --chown=999 server.conf ${FILE}\n`;
const TIMEOUT_MS = 180_000;

const contentOf = ({ file }: Server): string | undefined => file && `${file.join('\n')}\n`;

/** @param content of the file, if the command has to write it */
function commandOf(
  name: string,
  { file, from, port }: Server,
  { password }: Setup,
  options: string,
  content = '',
): string[] {
  const [program = '', ...usual] = isSentinel(name) ? ['redis-sentinel'] : SERVER.split(' ');
  const login = password && !isSentinel(name) ? ['--requirepass', password] : [];
  const words = [
    ...usual,
    ...login,
    ...(port ? ['--port', String(port)] : []),
    ...options.split(' ').filter(Boolean),
  ];
  if (!file || from) return [program, ...(file ? [FILE] : []), ...words];
  const lines = content.trim().replace(/.+/g, '"$&"').replaceAll('\n', ' ');
  return [
    'sh',
    '-c',
    `printf "%s\\n" ${lines} >/tmp/s.conf && exec ${[program, '/tmp/s.conf', ...words].join(' ')}`,
  ];
}

const despite =
  (advice: string) =>
  (cause: unknown): never => {
    throw new Error(`not healthy after this advice:\n${advice}`, { cause });
  };

async function afterFirstStart(hand: ByHand, setup: Setup): Promise<void> {
  const cli = clientOf(hand, setup);
  const names = Object.keys(setup.servers);
  for (const name of names)
    await hand.until(`${name} answers`, async () => (await cli(name, 'PING')) === 'PONG');
  if (!setup.isCluster || setup.isUnformed) return;
  const addresses = await Promise.all(
    names.map(async (name) => `${await hand.ip(name)}:${setup.servers[name]?.port ?? 6379}`),
  );
  // Nodes that announce a wrong address could not form a cluster.
  const announce = async (ip: (name: string) => string): Promise<void> => {
    for (const name of names) await cli(name, 'CONFIG', 'SET', 'cluster-announce-ip', ip(name));
  };
  await announce(() => '');
  await cli('a', '--cluster', 'create', ...addresses, '--cluster-yes');
  await untilHealthy(hand, { ...setup, repairs: [] });
  await announce((name) => /--cluster-announce-ip (\S+)/.exec(setup.servers[name]?.options ?? '')?.[1] ?? '');
}

async function withDockerRun(setup: Setup): Promise<void> {
  const leftovers: string[][] = [];
  // These hooks run in the reverse order, so the containers are gone by then.
  onTestFinished(async () => {
    for (const args of leftovers) await hand.docker(...args);
  });
  const hand = await UserProject.create();
  const net = setup.isOnDefaultNetwork ? 'bridge' : hand.name('net');
  const servers = Object.entries(setup.servers);
  const definitions = new Map<string, Definition>();
  const folders = new Map<string, string>();
  const copies = new Map<string, string>();
  const volumes = new Set<string>();
  const host = await hostOf(hand);
  const writableFolder = async (file: string, content: string): Promise<string> => {
    const folder = dirname(await hand.file(file, content));
    await chmod(folder, 0o777);
    return folder;
  };
  const start = async (name: string, server: Server): Promise<void> => {
    const definition = definitions.get(name) as Definition;
    const { options, file, networks, address, volumeAt, needsBuild, published, copy } = definition;
    const [program, ...before] = definition.entryPoint ?? [];
    const own = hand.name(name);
    const folder = folders.get(name) ?? '';
    if (needsBuild) {
      const context = await hand.folder({ Dockerfile: DOCKERFILE, 'server.conf': file ?? '' });
      leftovers.unshift(['rmi', '-f', await hand.docker('build', '-q', '-t', own, context)]);
    }
    if (copy && !copies.has(name))
      copies.set(name, await writableFolder(basename(copy.of), await readFile(copy.of, 'utf8')));
    const { volume = own } = definition;
    if (volumeAt && !volumes.has(volume)) leftovers.push(['volume', 'rm', volume]);
    if (volumeAt) volumes.add(volume);
    await hand.run(
      name,
      ...['--network', networks[0] ?? ''],
      ...(address ? ['--ip', address] : []),
      ...(volumeAt ? ['-v', `${volume}:${volumeAt}`] : []),
      ...(server.from === 'folder' ? ['-v', `${folder}:/conf`] : []),
      ...(server.from === 'readOnlyFile' ? ['-v', `${folder}/server.conf:${FILE}:ro`] : []),
      ...(server.from === 'file' ? ['-v', `${folder}/server.conf:${FILE}`] : []),
      ...(copy ? ['-v', `${copies.get(name)}:${copy.folder}`] : []),
      ...published.flatMap((ports) => ['-p', ports]),
      ...(program ? ['--entrypoint', program] : []),
      server.from === 'image' ? own : IMAGE,
      ...before,
      ...commandOf(name, server, setup, options, file).map((word) =>
        copy && word === FILE ? copy.path : word,
      ),
    );
    for (const network of networks.slice(1)) await hand.docker('network', 'connect', network, own);
  };
  if (setup.losesMaster && !setup.servers.old)
    await hand.run('old', '--network', net, IMAGE, ...SERVER.split(' '));
  for (const [name, server] of servers) {
    const ip = name === 'a' ? '' : await hand.ip('a');
    const filled = (words: string): string =>
      words
        .replaceAll('{a.ip}', ip)
        .replaceAll('{host}', host)
        .replace(/\{(a|old)\}/g, (_, one) => hand.name(one));
    const file = filled(contentOf(server) ?? '');
    if (server.from && server.from !== 'image') folders.set(name, await writableFolder('server.conf', file));
    const definition: Definition = {
      options: filled(server.options ?? ''),
      file,
      networks: [server.isApart ? await hand.network('apart') : net],
      volumeAt: server.hasVolume && '/data',
      needsBuild: server.from === 'image',
      published: server.publishedAs ? [`${server.publishedAs}:6379`] : [],
    };
    definitions.set(name, definition);
    await start(name, server);
    definition.needsBuild = false;
  }
  await afterFirstStart(hand, setup);
  const cli = clientOf(hand, setup);
  const saveState = async (): Promise<void> => {
    if (setup.savesState && setup.servers.a?.file) expect(await cli('a', 'CONFIG', 'REWRITE')).toBe('OK');
  };
  await saveState();
  if (setup.repairs.some(({ kind }) => kind === 'reintroduceNodes')) {
    await hand.docker('stop', ...servers.map(([name]) => hand.name(name)));
    for (const name of ['b', 'c', 'a']) await hand.docker('start', hand.name(name));
  }

  if (setup.losesMaster) {
    await hand.until('old takes a key', async () => (await cli('old', 'SET', 'key', 'old')) === 'OK');
    for (const [name] of servers)
      await hand.until(`${name} has it`, async () => (await cli(name, 'GET', 'key')) === 'old');
    await hand.discover();
    await hand.docker(...(setup.servers.old ? ['stop'] : ['rm', '-fv']), hand.name('old'));
  }
  await hand.discover();
  // Servers without a working link are not known to belong together.
  await groupAsOneTopology(hand.app, servers.map(([name]) => hand.name(name)).join());

  const movesData = setup.repairs.some(({ kind }) => kind === 'recreateWithVolume');
  if (movesData) expect(await cli('a', 'SET', 'kept', 'yes')).toBe('OK');
  const plans: Pick<FindingRepairPlan, 'permanentEdits'>[] = [];
  const settings: string[][] = [];
  for (const written of setup.repairs) {
    await hand.discover();
    const { topology } = await examineForRepair(hand.app, hand.of('a').id);
    const repair: Repair = JSON.parse(JSON.stringify(written), (_, value) =>
      value === '{net}'
        ? net
        : value === '{host}'
          ? host
          : definitions.has(value)
            ? hand.node(value).id
            : value,
    );
    const plan = agreed(await prepareRepair(hand.app, topology.id, repair));
    plans.push({ permanentEdits: await readPermanentEdits(hand.app, topology, plan) });
    for (const { nodeId, name, values, isPassword } of plannedSettings(plan)) {
      const [server = ''] = servers.find(([one]) => hand.node(one).id === nodeId) ?? [];
      if (!isPassword && !/^(replicaof|sentinel)/.test(name))
        settings.push([server, name, ...(values ?? [])]);
    }
    await executeRepairPlan({ ...hand.app, resolveConflict: async () => 'leave' }, topology.id, plan, work());
  }
  const advice = editsForUnreadableFiles(plans, undefined).map((edit) => render(edit));
  const readSettings = (): Promise<string[]> =>
    Promise.all(
      settings.map(([server = '', name = '']) => cli(server, 'CONFIG', 'GET', name.split(' ')[0] ?? '')),
    );
  const repaired = await readSettings();

  const containers = servers.map(([name]) => hand.name(name));
  const removeAll = async (): Promise<void> => {
    await hand.docker('stop', '-t', '1', ...containers);
    await hand.docker('rm', '-v', ...containers);
  };
  await removeAll();
  const commands = new Set<string>();
  for (const line of advice) {
    const [, names = '', edit = ''] =
      /^(.*?): (.*)$/.exec(line.replace('<password>', setup.password ?? '')) ?? [];
    for (const name of names.split(', '))
      await follow(edit, definitions.get(name.replace(`${hand.prefix}-`, '')) as Definition, commands);
  }
  for (const command of commands) {
    const [, ...args] = command.split(' ');
    const network = args.at(-1) ?? '';
    if (network === net) await hand.docker('network', 'rm', net);
    else leftovers.push(['network', 'rm', network]);
    await hand.docker(...args);
  }
  hand.notServers.push(hand.name('stranger'));
  await hand.run('stranger', '--network', definitions.get('a')?.networks[0] ?? '', IMAGE, 'sleep', '1000');
  for (const [name, server] of servers.toReversed()) await start(name, server);
  if (movesData)
    await hand.until('a has kept its key', async () => (await cli('a', 'GET', 'kept')) === 'yes');
  if (definitions.get('a')?.needsRepair) {
    await hand.discover();
    await groupAsOneTopology(hand.app, containers.join());
    await hand.repair('a');
  }
  await untilHealthy(hand, setup).catch(despite(advice.join('\n')));
  expect(await readSettings()).toEqual(repaired);
  if (!setup.savesState) return;
  await saveState();
  await removeAll();
  for (const [name, server] of servers) await start(name, server);
  await untilHealthy(hand, setup).catch(despite(advice.join('\n')));
}

async function withCompose(setup: Setup): Promise<void> {
  const subnet = `10.215.${SETUPS.indexOf(setup) + 100}`;
  const filled = (words: string): string => words.replaceAll('{a.ip}', `${subnet}.2`).replaceAll('{a}', 'a');
  const servers = Object.entries(setup.servers);
  const files: Record<string, string> = {};
  const services = servers.map(([name, server]) => {
    const content = filled(contentOf(server) ?? '');
    if (server.from) files[`${name}/server.conf`] = content;
    if (server.from === 'image') files[`${name}/Dockerfile`] = DOCKERFILE;
    return [
      `  ${name}:`,
      server.from === 'image' ? `build: ${name}` : `image: ${IMAGE}`,
      `command: ${JSON.stringify(commandOf(name, server, setup, filled(server.options ?? ''), content))}`,
      ...(server.from === 'folder' ? [`volumes: [./${name}:/conf]`] : []),
      ...(server.hasVolume ? [`volumes: [${name}-data:/data]`] : []),
    ].join('\n    ');
  });
  files['compose.yaml'] = [
    'services:',
    ...services,
    `  stranger: {image: "${IMAGE}", command: sleep 1000, init: true}`,
    `volumes: {${servers.flatMap(([name, { hasVolume }]) => (hasVolume ? `${name}-data: {}` : [])).join(', ')}}`,
    `networks: {default: {ipam: {config: [{subnet: ${subnet}.0/24}]}}}\n`,
  ].join('\n');
  const project = await ComposeProject.start(files, undefined, ['up', '--detach', 'a']);
  await project.compose('up', '--detach');
  await afterFirstStart(project, setup);

  const { stdout } = await project.lab('repair', 'a', '--yes', '--write');
  for (const [, name = '', action = ''] of stdout.matchAll(/^ +\w+: in (\S+):\d+, (.*)$/gm)) {
    const content = edited(
      await project.read(name),
      action.replace('<password>', setup.password ?? ''),
      '\n',
    );
    await writeFile(join(project.root, name), content);
  }
  const build = stdout.includes('--build') ? ['--build'] : [];
  const status = async (): Promise<string> => (await project.lab('status', 'a')).stdout;
  if (build.length > 0)
    expect(await status()).toMatch(/The image of \w+ is older than \w+\/server.conf.*--build/);
  await project.compose('down', '--timeout', '1');
  for (const name of ['stranger', ...servers.map(([one]) => one).toReversed()])
    await project.compose('up', '--detach', '--no-deps', ...build, name);
  await untilHealthy(project, setup).catch(despite(stdout));
  if (build.length > 0) expect(await status()).not.toContain('--build');
}

const rowOf = (setup: Setup): [string, Setup] => [setup.title, setup];

testRows(SETUPS.map((setup) => (setup.isQuick ? rowOf(setup) : forRelease(rowOf(setup)))))(
  'docker run: after a repair’s advice is followed, recreated containers are healthy: %s',
  (_, setup) => withDockerRun(setup),
  TIMEOUT_MS,
);

testRows(SETUPS.filter(({ alsoCompose }) => alsoCompose).map((setup) => forRelease(rowOf(setup))))(
  'Compose: after a repair’s advice is followed, recreated containers are healthy: %s',
  (_, setup) => withCompose(setup),
  TIMEOUT_MS,
);
