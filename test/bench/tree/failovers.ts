import { setTimeout as sleep } from 'node:timers/promises';
import type { JSHandle, Page } from 'playwright-core';
import type { NodeSnapshot, TopologySnapshot } from '../../../src/core/model/snapshot';
import { topologyStructure } from '../../../src/core/model/topology';
import type { Testbed } from '../../journey/testbed';

export const EVENTS = ['kill', 'promotion', 'return'] as const;

/** How long after the status bar the tree showed each event, ms. */
export type EventDelays = Readonly<Record<(typeof EVENTS)[number], number>>;

/** What the window showed from a moment on. The page takes the time, so that our own requests do not count. */
interface Screen {
  readonly at: number;
  /** The CSS classes of the icon in the status bar. */
  readonly statusIcon: string;
  /** The accessible names of the tree's rows. */
  readonly rows: readonly string[];
}

type NodePair = readonly [NodeSnapshot, NodeSnapshot];

const WAIT_MS = 90_000;

/** Fails over the shards of a cluster in turn, because a shard has to wait between two elections. */
export class Failovers {
  #count = 0;

  private constructor(
    private readonly screens: JSHandle<Screen[]>,
    private readonly testbed: Testbed,
    private readonly name: string,
    private readonly shards: readonly NodePair[],
  ) {}

  static async record(page: Page, testbed: Testbed, { name }: TopologySnapshot): Promise<Failovers> {
    const shards = topologyStructure(await testbed.look(name)).shards.flatMap(
      ({ master, replicas: [replica] }): NodePair[] => (master && replica ? [[master, replica]] : []),
    );
    // tsx wraps named functions in this helper, which the page lacks.
    await page.evaluate('globalThis.__name = (f) => f');
    return new Failovers(await page.evaluateHandle(recordScreens), testbed, name, shards);
  }

  get currentShard(): NodePair {
    const shard = this.shards[this.#count % this.shards.length];
    if (!shard) throw new Error(`${this.name} has no shard with a replica`);
    return shard;
  }

  /** Kills a master, waits for its replica to take over, and starts it again. */
  async runOne(): Promise<EventDelays> {
    const { name, testbed } = this;
    await this.screens.evaluate((screens) => void screens.splice(0, screens.length - 1));
    const healthy = await this.#firstScreen('a healthy cluster', 0, (one) => says(one, name, ', healthy, '));
    const [first, second] = this.currentShard;
    const [master, replica] = says(healthy, first.name, ', master') ? [first, second] : [second, first];
    await testbed.order(master, 'kill');
    const kill = await this.#measure(
      'the kill',
      healthy.at,
      ({ statusIcon }) => statusIcon.includes('codicon-error'),
      (one) => says(one, master.name, ', stopped') && !says(one, name, ', healthy, '),
    );
    const promotion = await this.#measure(
      'the promotion',
      kill.statusBarAt,
      ({ statusIcon }) => !statusIcon.includes('codicon-error'),
      (one) => says(one, replica.name, ', master') && !says(one, name, ', has errors, '),
    );
    await testbed.order(master, 'start');
    const rejoin = await this.#measure(
      'the return',
      promotion.statusBarAt,
      ({ statusIcon }) => statusIcon.includes('codicon-database'),
      (one) => says(one, master.name, ', healthy, replica of') && says(one, name, ', healthy, '),
    );
    this.#count++;
    return { kill: kill.delay, promotion: promotion.delay, return: rejoin.delay };
  }

  async #measure(
    what: string,
    since: number,
    isInStatusBar: (screen: Screen) => boolean,
    isInTree: (screen: Screen) => boolean,
  ): Promise<{ statusBarAt: number; delay: number }> {
    const statusBar = await this.#firstScreen(`${what} in the status bar`, since, isInStatusBar);
    const tree = await this.#firstScreen(`${what} in the tree`, since, isInTree);
    return { statusBarAt: statusBar.at, delay: tree.at - statusBar.at };
  }

  async #firstScreen(what: string, since: number, isWanted: (screen: Screen) => boolean): Promise<Screen> {
    const end = Date.now() + WAIT_MS;
    for (;;) {
      const screens = await this.screens.jsonValue();
      const found = screens.find((screen) => screen.at >= since && isWanted(screen));
      if (found) return found;
      if (Date.now() > end) throw new Error(`${what} was not shown: ${JSON.stringify(screens.at(-1))}`);
      await sleep(500);
    }
  }
}

const says = ({ rows }: Screen, name: string, words: string): boolean =>
  rows.some((row) => row.startsWith(`${name}, `) && row.includes(words));

/** Runs in the page. */
function recordScreens(): Screen[] {
  const screens: Screen[] = [];
  const record = () => {
    const statusIcon = document.querySelector('[id*="redisTopologyLab.health"] .codicon')?.className ?? '';
    const rows = [...document.querySelectorAll('.part.sidebar [role=treeitem]')].map(
      (row) => row.getAttribute('aria-label') ?? '',
    );
    const last = screens.at(-1);
    if (last?.statusIcon !== statusIcon || last.rows.join() !== rows.join())
      screens.push({ at: performance.now(), statusIcon, rows });
  };
  record();
  new MutationObserver(record).observe(document.body, {
    subtree: true,
    childList: true,
    attributeFilter: ['aria-label'],
  });
  return screens;
}
