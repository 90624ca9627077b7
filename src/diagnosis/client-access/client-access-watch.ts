import { warnOf } from '../../core/model/failure';
import type { ClientAccess } from '../../core/model/observed/client-access';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { TopologySource } from '../../core/monitor/roles';

/** A firewall or a VPN changes the answer without a change to any server. ms */
const AGAIN_MS = 30_000;

/** Changes with everything that decides where clients are sent. */
const routesIn = ({ nodes, exercise }: TopologySnapshot): string =>
  JSON.stringify([
    exercise?.done,
    exercise?.notes?.length,
    nodes.map(({ answer, container, evidence }) => [
      container?.publishedPort,
      evidence?.settings,
      'server' in answer ? answer.server.runId : answer.kind,
      answer.kind === 'data' && [
        answer.replication.role,
        answer.cluster?.state,
        answer.cluster?.peers.filter(({ flags }) => flags.includes('myself')),
      ],
      answer.kind === 'sentinel' &&
        answer.views.map((view) => [
          view.masterIp,
          view.masterPort,
          view.flags,
          view.replicas.map(({ ip, port, flags }) => [ip, port, flags]),
        ]),
    ]),
  ]);

/** Whether clients can connect to a topology that is being viewed. Has no timer: it follows the polls. */
export class ClientAccessWatch {
  current: ClientAccess | undefined;
  #routes = '';
  #walkedAt = Number.NEGATIVE_INFINITY;
  #isWalking = false;

  constructor(
    private readonly source: TopologySource,
    private onChange: (() => void) | undefined,
  ) {}

  /** @param examined the topology with its evidence */
  update(examined: TopologySnapshot): void {
    // What an operation changes on purpose says nothing about the addresses.
    if (
      this.#isWalking ||
      examined.activities ||
      examined.nodes.some(({ answer }) => answer.kind === 'pending')
    )
      return;
    const routes = routesIn(examined);
    if (routes === this.#routes && this.source.now() - this.#walkedAt < AGAIN_MS) return;
    this.#routes = routes;
    this.#isWalking = true;
    this.#walk(examined)
      .catch(warnOf(this.source.log, `clients of ${examined.name}`))
      .finally(() => {
        this.#isWalking = false;
        this.#walkedAt = this.source.now();
      });
  }

  /** An answer that is still on its way is no longer reported. */
  dispose(): void {
    this.onChange = undefined;
  }

  async #walk(examined: TopologySnapshot): Promise<void> {
    const { accessAfter, walkAsClient } = await import('../evidence/diagnosis-rules');
    this.current = accessAfter(await walkAsClient(this.source, examined), examined);
    this.onChange?.();
  }
}
