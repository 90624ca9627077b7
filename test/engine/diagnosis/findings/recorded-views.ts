import { vi } from 'vitest';
import type { Application } from '../../../../src/core/application';
import { isWarningOrError } from '../../../../src/core/model/health/shown-state';
import { render } from '../../../../src/core/model/text';
import { showStatusBar } from '../../../../src/ui/core/status-bar';
import { buildTopLevelRows } from '../../../../src/ui/core/tree/top-rows';
import type { TreeRow } from '../../../../src/ui/core/tree/topology-rows';
import { DashboardMessageFeed } from '../../../../src/ui/dashboard/page-feed';
import type { VNodeChild } from '../../../../webview-ui/rendering/elements';
import { createRenderContext, type PageActions } from '../../../../webview-ui/state/render-context';
import { applyMessageToState, LOADING_STATE } from '../../../../webview-ui/state/state';
import { readViewState } from '../../../../webview-ui/state/view-state';
import { statusBarItems } from '../../../fixtures/offline/fake-vscode';

export interface Shown {
  readonly view: 'tree' | 'status bar' | 'header' | 'dashboard';
  readonly isAlarm: boolean;
  readonly words: string;
}

export interface Recording {
  /** Everything that was shown since the last call, each once. */
  take(): Shown[];
  now(): Shown[];
  stop(): void;
}

const wordsOf = (child: VNodeChild): string =>
  typeof child === 'object' ? child.children.map(wordsOf).join(' ') : child || '';

const rowsIn = ({ appearance: view, children }: TreeRow): Shown[] => [
  { view: 'tree', isAlarm: isWarningOrError(view.level ?? 'ok'), words: view.spoken },
  ...children.flatMap(rowsIn),
];

/** Runs the code of the three views after every change of a topology, which need not exist yet. */
export async function recordViews(app: Application, name: string): Promise<Recording> {
  // The page reads its language when it is loaded. It describes its elements as data, so it needs no more of a browser.
  vi.stubGlobal('document', { documentElement: { lang: 'en' } });
  const { stateHeader } = await import('../../../../webview-ui/header/header');
  const { slotRunsOf } = await import('../../../../webview-ui/slots/owners');
  const { ConsoleModel } = await import('../../../../webview-ui/console/model');
  vi.unstubAllGlobals();
  const { engineSessions: sessions, locks, monitor, diagnostics, activity, migrations } = app;
  const { store } = monitor;
  const own = () => store.topologies.filter((topology) => topology.name === name);
  // Other tests break their topologies on the same engine.
  const onlyOwn = vi.spyOn(sessions, 'topologiesOf').mockImplementation(own);
  const bar = showStatusBar(sessions, locks);
  const item = statusBarItems.at(-1);
  const feed = new DashboardMessageFeed(() => ({}), {
    history: sessions.main.history,
    activity,
    migrations,
    diagnoser: diagnostics,
  });
  const model = new ConsoleModel(vi.fn(), vi.fn(), vi.fn());
  let page = LOADING_STATE;
  // A creation is listed promptly only while something is being viewed.
  monitor.setViewing('views', name);

  function now(): Shown[] {
    const [topology] = own();
    if (!topology) return [];
    if (!monitor.isViewed(topology.id)) monitor.setViewing('views', topology.id);
    const notChecked = diagnostics.describeUnchecked(topology.id);
    for (const message of feed.nextMessages({
      topology,
      areContainersListed: true,
      engineStatus: store.engineStatus,
      now: Date.now(),
      uncheckedNote: notChecked,
    }))
      page = applyMessageToState(page, structuredClone(message)) ?? LOADING_STATE;
    if (page.kind !== 'shown') throw new Error('the page has lost its data');
    const scene = createRenderContext(
      page,
      readViewState(undefined, false),
      model,
      () => undefined,
      {} as PageActions,
    );
    const top = stateHeader(scene);
    const part = (isAlarm: boolean, words: string): Shown => ({ view: 'dashboard', isAlarm, words });
    return [
      ...buildTopLevelRows(sessions).flatMap(rowsIn),
      {
        view: 'status bar',
        isAlarm: /^\$\((error|warning)\)/.test(item?.text ?? ''),
        words: `${item?.text} ${item?.tooltip}`,
      },
      {
        view: 'header',
        isAlarm: /warning|error|outage/.test(`${top.attributes.class}`),
        words: wordsOf(top.children[0]),
      },
      ...scene.snapshot.nodes.map((node) => {
        const { level, sentence } = scene.healthOf(node);
        return part(isWarningOrError(level), `${node.name}: ${render(sentence)}`);
      }),
      ...scene.findings.map(({ severity, rule, what }) =>
        part(severity !== 'info', `${rule}: ${render(what)}`),
      ),
      ...(scene.uncheckedNote ? [part(true, render(scene.uncheckedNote))] : []),
      ...(topology.shape === 'cluster' && scene.health.level !== 'off'
        ? [
            ...scene.structure.shards.map((shard) =>
              part(scene.isShardBroken(shard), `shard of ${shard.replicas.length + (shard.master ? 1 : 0)}`),
            ),
            ...slotRunsOf(scene).map(({ state }) =>
              part(state === 'unserved' || state === 'disputed', `slots ${state}`),
            ),
          ]
        : []),
    ];
  }

  const seen = new Map<string, Shown>();
  const record = (): void => {
    for (const shown of now()) seen.set(JSON.stringify(shown), shown);
  };
  const ends = [
    store.subscribe(record),
    diagnostics.onChange(record),
    locks.onChange(record),
    migrations.onChange(record),
  ];
  return {
    now,
    take() {
      const all = [...seen.values()];
      seen.clear();
      return all;
    },
    stop() {
      for (const end of ends) end();
      bar.dispose();
      onlyOwn.mockRestore();
      monitor.setViewing('views', undefined);
    },
  };
}
