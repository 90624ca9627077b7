import type { OperationContext } from '../../src/core/model/operation-context';
import { defaultSpec, type Spec, type TopologyShape } from '../../src/core/model/spec';
import type { TestApi } from '../../src/extension';
import { withFreePortRanges } from '../../src/topologies/create/choose-ports';
import { createTopology } from '../../src/topologies/create/create-topology';
import { removeTopology } from '../../src/topologies/removal/remove-topology';
import { uniqueName } from '../lab/run-record';

const work: OperationContext = { signal: new AbortController().signal, reportStep: () => {} };

/** Topologies of one suite: made with the extension's own code in the running host, removed at its end. */
export class Topologies {
  readonly #made: string[] = [];

  constructor(
    private readonly api: TestApi,
    /** From 25,000 on: the built-in engine's tests run at the same time, with the ports of `nextPorts`. */
    private readonly firstPort: number,
  ) {}

  /** A name that nobody else has. */
  name(word: string): string {
    return uniqueName(word);
  }

  async make(shape: TopologyShape, word: string, changes: Partial<Spec> = {}): Promise<string> {
    const { monitor } = this.api;
    const spec = {
      ...defaultSpec(shape, this.name(word), 'redis:8.8'),
      firstPort: this.firstPort,
      ...changes,
    };
    const { id } = await createTopology(
      { monitor, operation: work },
      await withFreePortRanges(await monitor.connect(), spec as Spec),
      {},
    );
    this.#made.push(id);
    return id;
  }

  /** To be removed too, although somebody else made it. */
  adopt(id: string): void {
    this.#made.push(id);
  }

  async removeAll(): Promise<void> {
    for (const id of this.#made) await removeTopology({ monitor: this.api.monitor, operation: work }, id);
  }
}
