import { onTestFinished } from 'vitest';
import type { ClosableApplication } from '../../../../src/core/application';
import { myselfEntryOf } from '../../../../src/core/model/cluster-facts';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { BUILT_IN_EXERCISE_STEPS } from '../../../../src/core/stored/built-in-steps';
import { createHeadlessApplication } from '../../../../src/features';
import { formatHostPortArgs } from '../../../../src/learn/console/addresses';
import type { ConsoleEntry } from '../../../../src/learn/console/entry';
import { transcriptOf } from '../../../../src/learn/console/transcript';
import { specForExercise, startExercise } from '../../../../src/learn/exercises/exercise';
import { SETUP_EXERCISE_BY_SHAPE } from '../../../../src/learn/exercises/plan-of';
import { reportNodeInfosOf } from '../../../../src/learn/goals/layout';
import { allRecordedNodeInfos } from '../../../../src/learn/report/exercise-result';
import { groupCommandsByStep, successfulCommandsOf } from '../../../../src/learn/report/exercise-steps';
import { withFreePortRanges } from '../../../../src/topologies/create/choose-ports';
import { runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { Fixture, pollTopology, work } from '../../../fixtures/fixture';
import { serverImage } from '../../../lab/chosen-image';
import { nextPorts } from '../../../lab/port-blocks';
import { uniqueName } from '../../../lab/run-record';
import { Typist } from '../console/typist';

/** Enough for a failover after a split vote, on a busy machine. */
const PATIENCE_MS = 120_000;

interface Window {
  readonly fixture: Fixture;
  readonly app: ClosableApplication;
}

function openWindow(): Window {
  const fixture = new Fixture();
  return { fixture, app: createHeadlessApplication(fixture.monitor, 'a window', '0') };
}

/**
 * Someone who does an exercise on the dashboard. A move fits any exercise of its shape: it begins with the position of
 * its node, `#1` is the address of node 1, and `@1` its id. `start` and `stop` are the actions on a node's card.
 */
export class Student {
  /** Each move, with its reply and its note. */
  readonly diary: string[] = [];
  /** The moves that a server has accepted. */
  readonly accepted: string[] = [];
  /** What `#1` and `@1` stand for. Kept, because a stopped node does not tell. */
  private readonly signs = new Map<string, string>();
  private typist: Typist;

  private constructor(
    private window: Window,
    private readonly id: string,
  ) {
    this.typist = this.sitDown();
    for (const [i, node] of this.now.nodes.entries()) this.signs.set(`#${i}`, formatHostPortArgs(node));
  }

  static async begin(shape: TopologyShape): Promise<Student> {
    const window = openWindow();
    const engine = await window.fixture.engine();
    const spec = {
      ...specForExercise(SETUP_EXERCISE_BY_SHAPE[shape], uniqueName('t-learn'), serverImage('redis:8.0')),
      ...nextPorts(),
    };
    const me = new Student(
      window,
      await startExercise(window.app, await withFreePortRanges(engine, spec), work()),
    );
    onTestFinished(async () => {
      await me.close();
      await removeTopologyResources(engine, me.id);
    });
    for (const i of shape === 'cluster' ? me.now.nodes.keys() : [])
      me.signs.set(
        `@${i}`,
        await me.see('an id', ({ nodes }) => myselfEntryOf(requireTopologyExists(nodes[i]))?.id),
      );
    return me;
  }

  get now(): TopologySnapshot {
    return this.window.fixture.get(this.id);
  }

  /** How many steps are ticked. */
  get done(): number {
    return requireTopologyExists(this.now.exercise).done;
  }

  async look(): Promise<TopologySnapshot> {
    return requireTopologyExists(await this.window.fixture.monitor.queryNodes(this.id));
  }

  see<T>(what: string, look: (now: TopologySnapshot) => T | undefined | false): Promise<T> {
    return this.window.fixture.see(this.id, what, PATIENCE_MS, look);
  }

  async reach(done: number): Promise<void> {
    await this.see(`tick ${done}`, () => this.done >= done);
  }

  async reload(): Promise<void> {
    await this.close();
    this.window = openWindow();
    await pollTopology(this.window.fixture.monitor, this.id);
    this.typist = this.sitDown();
    this.diary.push('(reload)');
  }

  /** Waits for the console's verdict. A node action has none. */
  async make(move: string): Promise<(ConsoleEntry & { readonly says: string }) | undefined> {
    const [index, line] = [Number(move[0]), move.slice(2)];
    const begun = `[${this.done}] ${move}`;
    let entry: Awaited<ReturnType<Typist['type']>> | undefined;
    if (line === 'start' || line === 'stop') {
      const chosen = { node: this.typist.node(index), topology: this.now };
      await runNodeAction(this.window.app, line, [chosen], work());
    } else
      entry = await this.typist.type(
        index,
        line.replace(/[#@]\d/g, (sign) => requireTopologyExists(this.signs.get(sign))),
      );
    if (entry?.state !== 'failed') this.accepted.push(move);
    this.diary.push([begun, ...(entry?.reply ?? []), entry?.says].filter(Boolean).join(' | '));
    return entry;
  }

  /** @param node its name; empty for a Docker command */
  moveOf(node: string, line: string): string {
    const [, verb, container] = /^docker (\w+) (\S+)$/.exec(line) ?? [];
    const index = this.now.nodes.findIndex((one) =>
      node ? one.name === node : one.container?.name === container,
    );
    let general = `${index} ${verb ?? line} `;
    for (const [sign, meaning] of this.signs) general = general.replace(` ${meaning} `, ` ${sign} `);
    return general.trimEnd();
  }

  /** What the report shows under each step as having worked. */
  async solution(): Promise<string[][]> {
    const entries = await transcriptOf(this.window.app.monitor, this.id).readExerciseEntries();
    return groupCommandsByStep(
      entries,
      BUILT_IN_EXERCISE_STEPS[this.now.shape],
      allRecordedNodeInfos(reportNodeInfosOf(this.now), entries),
    ).map((step, i) =>
      successfulCommandsOf(step, i < this.done).map(({ node, line }) => this.moveOf(node, line)),
    );
  }

  private sitDown(): Typist {
    const typist = new Typist(this.window.app, this.id);
    typist.agrees = true;
    this.window.fixture.monitor.setViewing('test', this.id);
    return typist;
  }

  private async close(): Promise<void> {
    this.typist.session.close();
    await this.window.app.close();
  }
}
