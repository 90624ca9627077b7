import { killContainer, startContainer } from '../../src/core/docker/containers/containers';
import { listBackups } from '../../src/core/docker/volumes/volumes';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../src/core/model/spec';
import { requireContainer } from '../../src/core/model/topology';
import { deleteBackup } from '../../src/topologies/backup/create-backup';
import { removeTopologyResources } from '../../src/topologies/removal/remove-topology';
import { Fixture } from '../fixtures/fixture';
import { removeResults } from '../fixtures/kept-results';
import { nextPorts } from '../lab/port-blocks';
import { uniqueName } from '../lab/run-record';
import { eventually } from './eventually';

/** The engine beneath a journey: shows what is on it, and removes what the journey created. */
export class Testbed {
  readonly #fixture = new Fixture();
  /** Unique topology names. Backups of topologies with these names belong to the journey. */
  readonly #names = new Set<string>();
  /** Names that the journey gives to topologies in the editor, with the ids of topologies that already had them. */
  readonly #claims = new Map<string, ReadonlySet<string>>();

  /** A unique name. */
  name(word: string): string {
    const name = uniqueName(`j-${word}`);
    this.#names.add(name);
    return name;
  }

  /** Announces that the journey will create a topology of this name in the editor, so that it is removed at the end. */
  async claim(name: string): Promise<string> {
    this.#claims.set(name, new Set(await this.#idsOf(name)));
    return name;
  }

  /** Creates a topology with the extension's own code, for journeys that are not about creating one. */
  async make(
    shape: TopologyShape,
    changes: Partial<Spec> = {},
    options: { image?: string; password?: string } = {},
  ): Promise<TopologySnapshot> {
    const auth = options.password === undefined ? 'none' : 'password';
    const spec = await this.#fixture.spec(shape, options.image ?? 'redis:8.0', {
      name: this.name(shape.slice(0, 4)),
      auth,
      ...this.ports(),
      ...changes,
    } as Partial<Spec>);
    return this.#fixture.create(spec, { password: options.password });
  }

  /** Ports that no other test has, on any engine. */
  ports(): { firstPort: number; firstSentinelPort: number } {
    return nextPorts();
  }

  /** Sends a command to a node, as an application would. */
  async run(node: NodeSnapshot, ...args: string[]): Promise<unknown> {
    return this.#fixture.run(node, ...args);
  }

  /** Kills or starts a node's container, as Docker's own command would. */
  async order(node: NodeSnapshot, what: 'kill' | 'start'): Promise<void> {
    const engine = await this.#fixture.engine();
    const { id } = requireContainer(node);
    await (what === 'kill' ? killContainer(engine, id, 'KILL') : startContainer(engine, id));
  }

  /** The current state of a topology according to the engine and its nodes. */
  async look(name: string): Promise<TopologySnapshot> {
    const { monitor } = this.#fixture;
    await monitor.refresh();
    const found = monitor.store.topologies.find((one) => one.name === name);
    if (!found) throw new Error(`the engine has no topology ${name}`);
    return found;
  }

  /** Waits until nothing on the engine is labeled with this name. */
  async gone(name: string, withinMs = 20_000): Promise<void> {
    await eventually(`nothing is left of ${name}`, withinMs, async () => {
      const left = await this.#fixture.leftovers(name);
      return left.length === 0 ? true : `left: ${left.join(', ')}`;
    });
  }

  /** Whether a topology of this name exists, whoever created it. */
  async has(name: string): Promise<boolean> {
    return (await this.#idsOf(name)).length > 0;
  }

  /** The names of a topology's backups, unfinished ones included. */
  async savedOf(topology: string): Promise<string[]> {
    const { completed: backups, unfinished } = await listBackups(await this.#fixture.engine());
    const names = backups.filter((backup) => backup.topology.name === topology).map((backup) => backup.name);
    return [...names, ...unfinished.filter((one) => one.topology === topology).map((one) => one.name)];
  }

  async dispose(): Promise<void> {
    const engine = await this.#fixture.engine();
    for (const [name, before] of this.#claims) {
      // Includes unfinished topologies: they are found by label, whatever exists of them.
      for (const id of await this.#idsOf(name))
        if (!before.has(id)) await removeTopologyResources(engine, id);
      await removeResults(engine, `${name}-`);
    }
    const { completed: backups } = await listBackups(engine);
    for (const { id, topology } of backups)
      if (this.#names.has(topology.name)) await deleteBackup(engine, id);
    await this.#fixture.dispose();
  }

  async #idsOf(name: string): Promise<string[]> {
    const { monitor } = this.#fixture;
    await monitor.refresh();
    return monitor.store.topologies.filter((one) => one.name === name).map((one) => one.id);
  }
}
