import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import {
  additionCapabilities,
  nodeCapabilities,
  topologyCapabilities,
} from '../../../../src/core/model/capabilities';
import type { Finding } from '../../../../src/core/model/rules/rule';
import type { PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { defaultSpec, type Spec } from '../../../../src/core/model/spec';
import { text } from '../../../../src/core/model/text';
import { type TreeRow, topologyRow } from '../../../../src/ui/core/tree/topology-rows';
import { master, observed, topology, view } from '../../../fixtures/offline/observed';
import { readJson, readText, sourceFiles } from '../../../fixtures/offline/project-files';
import { holds } from './when-clause';

interface Command {
  command: string;
  title?: string;
  category?: string;
  icon?: string;
}
interface MenuEntry {
  /** Undefined if the entry opens a submenu. */
  command?: string;
  submenu?: string;
  when?: string;
  group?: string;
}
interface Manifest {
  activationEvents: string[];
  icon: string;
  extensionKind: string[];
  capabilities: {
    untrustedWorkspaces: { supported: string; restrictedConfigurations: string[] };
    virtualWorkspaces: boolean;
  };
  contributes: {
    commands: Command[];
    menus: Record<string, MenuEntry[]>;
    submenus: { id: string; label: string }[];
    views: Record<string, { id: string; name: string; icon?: string }[]>;
    viewsContainers: { activitybar: { id: string; icon: string }[] };
    viewsWelcome: { view: string; contents: string; when?: string }[];
    configuration: {
      title: string;
      properties: Record<string, { scope?: string; markdownDescription?: string }>;
    }[];
  };
}

const manifest = readJson<Manifest>('package.json');
const english = readJson<Record<string, string>>('package.nls.json');
const chinese = readJson<Record<string, string>>('package.nls.zh-cn.json');
const { commands, menus, submenus, views, viewsContainers, viewsWelcome, configuration } =
  manifest.contributes;
const settings = Object.assign({}, ...configuration.map(({ properties }) => properties)) as Record<
  string,
  { scope?: string; markdownDescription?: string }
>;
const ids = commands.map(({ command }) => command);
const entries = Object.values(menus).flat();
const source = sourceFiles('src').map(readText).join('\n');

describe('commands', () => {
  it('are those that the code implements, and no others', () => {
    const implemented = readText('src/ui/commands.ts').match(/(?<=')redisTopologyLab\.\w+(?=':)/g);
    expect([...ids].sort()).toEqual(implemented?.sort());
  });

  it.each(commands)('$command has a localised title and a category', ({ title, category }) => {
    expect(title).toMatch(/^%command\.\w+%$/);
    expect(category).toBe('%category%');
  });

  it('have an icon wherever they are shown as one', () => {
    // Without an icon, a title bar shows the title: the one button of a preview has to be found at once.
    const inline = entries.filter(
      ({ group, command }) =>
        /^(inline|navigation)/.test(group ?? '') && command !== 'redisTopologyLab.applyPatch',
    );
    expect(inline.length).toBeGreaterThan(3);
    for (const { command } of inline) {
      expect(commands.find((one) => one.command === command)?.icon, command).toMatch(/^\$\([a-z-]+\)$/);
    }
  });

  it('end in an ellipsis exactly when they ask something before they act', () => {
    const asking = commands.filter(({ title }) => english[title?.slice(1, -1) ?? '']?.endsWith('…'));
    expect(asking.map(({ command }) => command.replace(/^.*\./, ''))).toEqual([
      'createTopology',
      'createTopologyHere',
      'removeBuiltInEngine',
      'chooseContext',
      'setRegistryPrefix',
      'showAnotherEngine',
      'fixFiles',
      'checkCompose',
      'fixCompose',
      'fix',
      'failover',
      'drill',
      'drillProgram',
      'reshard',
      'rebalance',
      'drain',
      'moveSlotOfKey',
      'addShard',
      'removeShard',
      'addReplica',
      'addSentinel',
      'addSentinels',
      'removeNode',
      'removeTopology',
      'enterPassword',
      'belongsTo',
      'copyConnectionCode',
      'chooseClientPlace',
      'exportTopology',
      'saveAsFile',
      'runWith',
      'exportCa',
      'saveData',
      'compareBackup',
      'restoreData',
      'importData',
      'exportBackup',
      'deleteSavedData',
      'showIgnored',
      'startExercise',
      'applyFile',
      'changeSettings',
      'changeVersion',
      'saveTopologyReport',
      'chooseTraffic',
      'nodeCommands',
      'slotCommands',
      'changeCommands',
      'connectCommands',
      'dataCommands',
      'exportCommands',
      'engineCommands',
      'addServers',
      'addFromKubernetes',
      'checkCluster',
    ]);
  });
});

/** Every word that a node's row may have. */
const wordsOfNodes = new Set(
  (['running', 'paused', 'restarting', 'exited'] as const).flatMap((state) =>
    (['master', 'replica', 'sentinel'] as const).flatMap((role) => {
      const node = observed(0, { kind: 'unreachable', reason: 'auth' } as PollResult, {
        container: { state },
      });
      const ours = topology('cluster', [node]);
      return [ours, { ...ours, origin: 'discovered' } as const].flatMap((t) =>
        nodeCapabilities(role, node, t),
      );
    }),
  ),
);

/** Everything that is offered on a cluster with a password and TLS, a stopped node and a finding that can be repaired. */
const busiest: TopologySnapshot = {
  ...topology('cluster', [
    observed(0, master(1, [], view('a', { a: [[0, 16383]] }))),
    observed(1, { kind: 'notRunning', since: 1 }, { container: { state: 'exited' } }),
  ]),
  spec: { ...defaultSpec('cluster', 't', 'redis:8.0'), auth: 'password', tls: true } as Spec,
};
const locked: TopologySnapshot = {
  ...busiest,
  origin: 'discovered',
  nodes: [
    ...busiest.nodes,
    observed(2, { kind: 'unreachable', reason: 'auth', cause: 'NOAUTH' } as PollResult),
  ],
};
const repairable = { nodes: [], remedy: { kind: 'action' }, what: text('x'), severity: 'error' };

const withChildren = (row: TreeRow): TreeRow[] => [row, ...row.children.flatMap(withChildren)];

/** The dashboard has a button of its own for additions (webview-ui/bar.ts). */
const additions: readonly string[] = additionCapabilities(busiest);
const IN_MORE_MENU = [...topologyCapabilities(busiest), 'repairable']
  .filter((word) => !additions.includes(word))
  .join(' ');

/** With its separators, a longer menu would not fit into a window that is 600 px high. */
const MAX_MENU_ENTRIES = 19;

/** Where menus open, with the context keys there. */
const MENUS: [what: string, menu: string, keys: Record<string, string>][] = [
  ...[busiest, { ...busiest, origin: 'discovered' } as const, locked].flatMap((one) =>
    withChildren(topologyRow(one, [repairable as unknown as Finding])).map(
      ({ appearance: { label, context } }): (typeof MENUS)[number] => [
        `the row of ${label}, ${one.origin}`,
        'view/item/context',
        { view: 'redisTopologyLab.topologies', viewItem: context },
      ],
    ),
  ),
  ...busiest.nodes.map((node): (typeof MENUS)[number] => [
    `the card of ${node.name}`,
    'webview/context',
    {
      webviewId: 'redisTopologyLab.dashboard',
      redisCan: nodeCapabilities('master', node, busiest).join(' '),
    },
  ]),
  [
    'the dashboard',
    'webview/context',
    {
      webviewId: 'redisTopologyLab.dashboard',
      redisTopology: 't',
      redisCan: IN_MORE_MENU,
    },
  ],
];

describe('menus', () => {
  it('name existing commands', () => {
    const named = entries.flatMap(({ command }) => command ?? []);
    expect(named.filter((command) => !ids.includes(command))).toEqual([]);
    const opened = new Set(entries.flatMap(({ submenu }) => submenu ?? []));
    expect([...opened].sort()).toEqual(submenus.map(({ id }) => id).sort());
    for (const id of opened) expect(menus[id]?.length, id).toBeGreaterThan(1);
  });

  it('show an entry of a row only when the row says that it can', () => {
    for (const { command, when } of menus['view/item/context'] ?? []) {
      for (const alternative of (when ?? '').split(' || '))
        expect(alternative, command).toMatch(/^view == redisTopologyLab\.topologies && viewItem =~ /);
    }
  });

  it('test only for context values that rows really have', () => {
    const words = entries.flatMap(({ when }) => [...(when ?? '').matchAll(/\\b(\w+)\\b/g)].map(([, w]) => w));
    expect(words.length).toBeGreaterThan(10);
    for (const word of words) expect(source).toContain(`'${word}'`);
  });

  it('offer the same on a node in the picture of a dashboard as on its row', () => {
    const offered = (where: string) =>
      (menus[where] ?? [])
        .filter(({ when }) => !when?.includes('&& redisTopology'))
        .map(({ command, when, group }) => ({ command, word: /\\b(\w+)\\b\/$/.exec(when ?? '')?.[1], group }))
        .filter(({ word, group }) => wordsOfNodes.has(word ?? '') && !group?.startsWith('inline'));
    expect(offered('webview/context').length).toBeGreaterThan(10);
    expect(offered('webview/context')).toEqual(offered('view/item/context'));
  });

  it('offer every command of a row on right-click too, not only as an icon', () => {
    const rows = menus['view/item/context'] ?? [];
    const inline = rows.filter(({ group }) => group?.startsWith('inline')).map(({ command }) => command);
    const inSubmenus = submenus.flatMap(({ id }) => menus[id] ?? []);
    const listed = [...rows, ...inSubmenus]
      .filter(({ group }) => !group?.startsWith('inline'))
      .map(({ command }) => command);
    expect(inline.filter((command) => !listed.includes(command))).toEqual([]);
  });

  it('list additions under the Add button of a dashboard, and other changes under its More button', () => {
    const offered = (menu: string, redisCan: string) => {
      const keys = new Map(
        Object.entries({ webviewId: 'redisTopologyLab.dashboard', redisTopology: 't', redisCan }),
      );
      return (menus[menu] ?? []).flatMap(({ command, when }) =>
        command && holds(when ?? '', keys) ? command.split('.')[1] : [],
      );
    };
    const all = 'canAddReplica canAddShard canAddSentinel canAddSentinels';
    expect(offered('webview/context', all)).toEqual([
      'addShard',
      'addReplica',
      'addSentinel',
      'addSentinels',
    ]);
    expect(offered('redisTopologyLab.add', all)).toEqual([]);
    expect(offered('redisTopologyLab.add', IN_MORE_MENU)).toEqual([
      'changeSettings',
      'changeVersion',
      'moveSlotOfKey',
      'drain',
      'removeShard',
    ]);
  });

  it.each([
    ['its row', 'view/item/context', false, ['failover', 'reshard', 'startAll', 'stopAll']],
    ['the icons of its row', 'view/item/context', true, ['startAll', 'stopAll']],
    ['its dashboard', 'webview/context', false, ['failover', 'reshard', 'startAll', 'stopAll']],
  ])('have the everyday actions on a cluster at the top level: %s', (_, menu, isInline, everyday) => {
    const keys = new Map([
      ['view', 'redisTopologyLab.topologies'],
      ['viewItem', topologyRow(busiest).appearance.context],
      ['webviewId', 'redisTopologyLab.dashboard'],
      ['redisCan', IN_MORE_MENU],
    ]);
    const offered = (menus[menu] ?? [])
      .filter(({ when = '', group = '' }) => group.startsWith('inline') === isInline && holds(when, keys))
      .map(({ command }) => command?.split('.')[1]);
    expect(offered).toEqual(expect.arrayContaining(everyday));
  });

  it.each(MENUS)(
    'fit into a small window, name nothing twice, and a node’s has the console: %s',
    (_, where, keys) => {
      const shown = (menu: string): MenuEntry[] =>
        (menus[menu] ?? []).filter(
          ({ when, group, submenu }) =>
            !group?.startsWith('inline') &&
            holds(when ?? '', new Map(Object.entries(keys))) &&
            // The editor leaves out submenus that would be empty.
            (submenu === undefined || shown(submenu).length > 0),
        );
      const commandsIn = (menu: string): string[] => {
        const all = shown(menu);
        expect(all.length, menu).toBeLessThanOrEqual(MAX_MENU_ENTRIES);
        return all.flatMap(({ command, submenu = '' }) => command ?? commandsIn(submenu));
      };
      const names = commandsIn(where);
      expect(names.length).toBeGreaterThan(0);
      expect(new Set(names).size, names.join()).toBe(names.length);
      if (/\breachable\b/.test(keys.viewItem ?? keys.redisCan ?? ''))
        expect(shown(where).map(({ command }) => command)).toContain('redisTopologyLab.openConsole');
    },
  );
});

describe('when-clauses', () => {
  const clauses = [...entries, ...viewsWelcome].flatMap(({ when }) => when ?? []);

  it('use context keys that the code sets', () => {
    const keys = new Set(
      clauses.flatMap((clause) => clause.match(/(?<!config\.)redisTopologyLab\.(engine|\w+)/g) ?? []),
    );
    for (const view of ['topologies', 'dashboard']) keys.delete(`redisTopologyLab.${view}`);
    expect([...keys].sort()).toEqual([
      'redisTopologyLab.builtInEngine',
      'redisTopologyLab.can',
      'redisTopologyLab.checkingCluster',
      'redisTopologyLab.empty',
      'redisTopologyLab.engine',
      'redisTopologyLab.file',
      'redisTopologyLab.hasTopologies',
      'redisTopologyLab.inTerminals',
      'redisTopologyLab.listed',
      'redisTopologyLab.previewsPatch',
    ]);
    const setters = readText('src/ui/core/context-keys.ts').replaceAll('redisTopologyLab.', '');
    for (const key of keys) expect(setters).toContain(`'${key.replace('redisTopologyLab.', '')}'`);
  });

  it.each([
    ['ready', ['empty']],
    ['connecting', ['connecting']],
    ['notRunning', ['notRunning', 'builtInEngine']],
    ['noPermission', ['noPermission', 'builtInEngine']],
    ['unreachable', ['unreachable']],
    ['notStarted', ['notStarted']],
    ['windowsContainers', ['windowsContainers']],
  ])(
    'welcome a user whose engine is %s, and offer the built-in one where Docker is of no use',
    (engine, texts) => {
      const keys = new Map<string, unknown>([
        ['redisTopologyLab.engine', engine],
        ['redisTopologyLab.empty', true],
        ['redisTopologyLab.builtInEngine', true],
      ]);
      const shown = viewsWelcome.filter(({ when }) => holds(when ?? '', keys));
      expect(shown.map(({ contents }) => contents.slice('%welcome.'.length, -1))).toEqual(texts);
    },
  );

  it('welcome with buttons that exist, in both languages', () => {
    for (const { view, contents } of viewsWelcome) {
      expect(view).toBe('redisTopologyLab.topologies');
      const key = contents.slice(1, -1);
      const links = (told: string | undefined) => (told?.match(/\(command:[^)]+\)/g) ?? []).sort();
      expect(links(chinese[key])).toEqual(links(english[key]));
      for (const link of links(english[key])) expect(ids).toContain(link.slice(9, -1));
    }
  });
});

describe('localisation', () => {
  const used = new Set(
    readText('package.json')
      .match(/"%[^%"]+%"/g)
      ?.map((key) => key.slice(2, -2)),
  );

  it.each([
    ['English', english],
    ['Chinese', chinese],
  ])('has every text in %s, and none that nothing uses', (_, texts) => {
    expect(Object.keys(texts).sort()).toEqual([...used].sort());
    expect(Object.values(texts).filter((told) => told.trim() === '')).toEqual([]);
  });

  it('leaves no text in the manifest itself', () => {
    const shown = [
      ...commands.map(({ title }) => title),
      ...Object.values(views)
        .flat()
        .map(({ name }) => name),
      ...viewsWelcome.map(({ contents }) => contents),
      ...submenus.map(({ label }) => label),
      ...configuration.map(({ title }) => title),
      ...Object.values(settings).map((one) => one.markdownDescription),
    ];
    for (const one of shown) expect(one).toMatch(/^%[^%]+%$/);
  });
});

describe('the rest', () => {
  it('is activated by its view, its commands, its restored panels and its kinds of files, and by nothing else', () => {
    expect(manifest.activationEvents).toEqual([
      'onWebviewPanel:redisTopologyLab.dashboard',
      'workspaceContains:**/*[rR]edis-[tT]opology.[jJ][sS][oO][nN]',
      'workspaceContains:**/*[rR]edis-[eE]xercise.[jJ][sS][oO][nN]',
      'onTaskType:redisTopology',
      'onLanguage:dockercompose',
      'onLanguage:yaml',
    ]);
    expect(readText('src/ui/dashboard/panels.ts')).toContain("'redisTopologyLab.dashboard'");
  });

  it('keeps workspaces from naming an engine or an image', () => {
    const { untrustedWorkspaces, virtualWorkspaces } = manifest.capabilities;
    // A setting is of this kind by its name, so that one that comes later cannot be forgotten.
    const risky = Object.keys(settings).filter((key) => /\.docker\.|[iI]mage|[cC]onfig/.test(key));
    expect(risky).toContain('redisTopologyLab.docker.contexts');
    // A team may share its mirror, but only in a workspace that is trusted.
    const restrictedConfigurations = [...risky, 'redisTopologyLab.registryPrefix'];
    expect(untrustedWorkspaces).toMatchObject({ supported: 'limited', restrictedConfigurations });
    for (const key of risky) expect(settings[key]?.scope).toBe('machine');
    expect(virtualWorkspaces).toBe(true);
    expect(manifest.extensionKind).toEqual(['workspace', 'ui']);
  });

  it('has no setting that nothing reads', () => {
    for (const key of Object.keys(settings)) {
      expect(source).toContain(`'${key.slice('redisTopologyLab.'.length)}'`);
    }
  });

  it('has its icons, those in the activity bar in the colour of the theme', () => {
    const vectors = [...viewsContainers.activitybar, ...Object.values(views).flat()].flatMap(
      ({ icon }) => icon ?? [],
    );
    for (const path of [manifest.icon, ...vectors]) {
      expect(existsSync(new URL(`../../../../${path}`, import.meta.url)), path).toBe(true);
    }
    for (const path of vectors) {
      expect(readText(path)).toContain('currentColor');
      expect(readText(path)).not.toMatch(/#[0-9a-f]{3,6}/i);
    }
  });
});
