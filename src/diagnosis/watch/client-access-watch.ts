import { warnOnError } from '../../core/model/failure';
import type { ClientAccess } from '../../core/model/observed/client-access';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { TopologySource } from '../../core/monitor/monitor-interfaces';

/** A firewall or a VPN can change the result without a change to any server. */
const RECHECK_INTERVAL_MS = 30_000;

/** A key that changes with everything that decides where clients are sent. */
const routingKeyOf = ({ nodes, manualMode: manual }: TopologySnapshot): string =>
  JSON.stringify([
    manual?.progressKey,
    nodes.map(({ pollResult, container, evidence }) => [
      container?.publishedPort,
      evidence?.settings,
      'server' in pollResult ? pollResult.server.runId : pollResult.kind,
      pollResult.kind === 'data' && [
        pollResult.replication.role,
        pollResult.cluster?.state,
        pollResult.cluster?.peers.filter(({ flags }) => flags.includes('myself')),
      ],
      pollResult.kind === 'sentinel' &&
        pollResult.masterViews.map((view) => [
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
  #routingKey = '';
  #checkedAt = Number.NEGATIVE_INFINITY;
  #isChecking = false;

  constructor(
    private readonly source: TopologySource,
    private onChange: (() => void) | undefined,
  ) {}

  update(topologyWithEvidence: TopologySnapshot): void {
    // The deliberate changes of a running operation say nothing about the addresses.
    if (
      this.#isChecking ||
      topologyWithEvidence.runningOperations ||
      topologyWithEvidence.nodes.some(({ pollResult }) => pollResult.kind === 'pending')
    )
      return;
    const routingKey = routingKeyOf(topologyWithEvidence);
    if (routingKey === this.#routingKey && this.source.now() - this.#checkedAt < RECHECK_INTERVAL_MS) return;
    this.#routingKey = routingKey;
    this.#isChecking = true;
    this.#checkAccess(topologyWithEvidence)
      .catch(warnOnError(this.source.log, `clients of ${topologyWithEvidence.name}`))
      .finally(() => {
        this.#isChecking = false;
        this.#checkedAt = this.source.now();
      });
  }

  /** Stops reporting, even the result of a check that is still running. */
  dispose(): void {
    this.onChange = undefined;
  }

  async #checkAccess(topologyWithEvidence: TopologySnapshot): Promise<void> {
    const { clientAccessFromProbe, probeEndpointsAsClient } = await import('../evidence/diagnosis-rules');
    this.current = clientAccessFromProbe(
      await probeEndpointsAsClient(this.source, topologyWithEvidence),
      topologyWithEvidence,
    );
    this.onChange?.();
  }
}
