import { expect } from 'vitest';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import type { Dashboard } from './dashboard';
import { eventually } from './eventually';
import type { JourneyContext } from './journey';
import { rowOf, seeRow } from './tree';

/** A failover from a master to one of its replicas, from the first question on. */
export class Handover {
  readonly #me: JourneyContext;
  readonly #topology: TopologySnapshot;
  readonly #from: NodeSnapshot;
  readonly #to: NodeSnapshot;

  constructor(me: JourneyContext, topology: TopologySnapshot, from: NodeSnapshot, to: NodeSnapshot) {
    this.#me = me;
    this.#topology = topology;
    this.#from = from;
    this.#to = to;
  }

  /** Picks the replica from the list offered. */
  async chooseReplica(): Promise<void> {
    const { quickInput } = this.#me.workbench;
    // The list of masters, which may still be open, names the replica too.
    await quickInput.widget.getByPlaceholder(`Select the replica of ${this.#from.name} to promote`).waitFor();
    await quickInput.choose(this.#to.name);
  }

  /** Checks the text of the confirmation, takes a screenshot of it and confirms. */
  async agree(picture: string, ...says: readonly string[]): Promise<void> {
    const { workbench } = this.#me;
    const question = `Fail over from ${this.#from.name} to ${this.#to.name}?`;
    const dialog = workbench.dialog(question);
    await dialog.waitFor();
    expect(await dialog.textContent()).toContain('No acknowledged write is lost');
    await this.#me.picture(picture);
    const details = says.length > 0 ? await workbench.dialogDetails(question) : '';
    for (const words of says) expect(details).toContain(words);
    await workbench.answerDialog(question, 'Fail Over');
  }

  /** Expects the result in the tree, the picture and the activity, and checks it with the servers. */
  async seen(dashboard: Dashboard, picture: string): Promise<void> {
    const { workbench, testbed } = this.#me;
    const [from, to] = [this.#from.name, this.#to.name];
    const result = new RegExp(
      `${to} is now master; nothing was lost\\. Writes paused for \\d+(\\.\\d+)? m?s\\.`,
    );
    await workbench.dismissResult(result);
    await dashboard.happened(result).first().waitFor();
    await seeRow(workbench, to, /healthy, master/);
    await rowOf(workbench, from, `replica of ${to}`).waitFor();
    await dashboard.drawn(to, 'master').waitFor();
    await dashboard.drawn(from, `replica of ${to}`).waitFor();
    const entry = dashboard.happened(result).locator('.unfold').first();
    if ((await entry.getAttribute('aria-expanded')) !== 'true') await entry.click();
    const steps = dashboard.frame.locator('.steps');
    await steps
      .getByText(new RegExp(`${to} is master`))
      .first()
      .waitFor();
    const follows = steps.getByText(
      this.#topology.shape === 'cluster'
        ? `Every node of the cluster knows ${to} as master`
        : new RegExp(`${from} follows (${to}|the new master)`),
    );
    await expect.poll(() => follows.count()).toBe(1);
    await entry.scrollIntoViewIfNeeded();
    await this.#me.picture(picture);
    await eventually('the servers say the same', 10_000, async () => {
      const role = (await testbed.run(this.#to, 'ROLE')) as unknown[];
      return role[0] === 'master' || `${to} says it is ${String(role[0])}`;
    });
    await entry.click();
    await seeRow(workbench, this.#topology.name, 'healthy');
  }
}

/** The master of the first shard, followed by its replicas. */
export function firstShard({ nodes }: TopologySnapshot): [NodeSnapshot, NodeSnapshot, ...NodeSnapshot[]] {
  const [master, replica, ...more] = nodes.filter((node) => node.shard === 0);
  if (!master || !replica) throw new Error('no master with a replica');
  return [master, replica, ...more];
}
