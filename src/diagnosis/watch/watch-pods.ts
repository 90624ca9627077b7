import type { Application } from '../../core/application';
import {
  Failure,
  raceWithCancellation,
  requireTopologyExists,
  throwIfCancelled,
} from '../../core/model/failure';
import { maskSecrets } from '../../core/model/mask';
import { joinNames } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import type { Login } from '../../core/model/secrets';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { OperationScope } from '../../topologies/nodes/operation-scope';
import { Diagnostics } from '../evidence/diagnostics';
import { diagnoseTopology } from '../findings/diagnose';
import type { TopologyHealthSummary } from '../findings/diagnose-all';
import { resolveKubeTarget, type WatchedNamespaceEntry } from '../kubernetes/kubectl';
import type { NamespacePodPoller } from '../kubernetes/pod-survey';
import { AddressMonitor } from './address-monitor';

/** A request that takes this long, and whose login plugin has printed something, is waiting for the user. */
const LOGIN_NOTICE_INTERVAL_MS = 2000;

/** Where to look for pods. Omitted fields have kubectl's defaults. */
export type PodQuery = {
  readonly [Field in keyof WatchedNamespaceEntry]?: WatchedNamespaceEntry[Field] | undefined;
};

/**
 * Queries the servers in the pods of a namespace.
 * @returns their survey, to be watched by the monitor or disposed of
 * @throws Failure if the pods cannot be listed; Cancelled
 */
export async function surveyPodServers(
  { monitor, operation: { signal, reportStep: step } }: OperationScope<AddressMonitor>,
  query: PodQuery,
): Promise<NamespacePodPoller> {
  const target = await resolveKubeTarget(query);
  const survey = await monitor.createPodPoller({
    ...target,
    selector: query.selector,
    readsSecrets: query.readsSecrets === true,
  });
  step(text('Checking {0}', survey.name));
  const loginNoticeTimer = setInterval(() => {
    const prompt = maskSecrets(survey.loginPrompt).replace(/\s+/g, ' ');
    if (prompt) step(text('Waiting for your login: {0}', prompt));
  }, LOGIN_NOTICE_INTERVAL_MS);
  try {
    throwIfCancelled(signal);
    await raceWithCancellation(survey.poll(), signal);
    if (survey.listError) throw survey.listError;
    return survey;
  } catch (error) {
    survey.dispose();
    throw error;
  } finally {
    clearInterval(loginNoticeTimer);
  }
}

/** Why a survey has found nothing. Kubernetes lists a namespace that does not exist as an empty one. */
export function noPodServersFailure({
  entry: { namespace, context, selector },
  podCount,
}: NamespacePodPoller): Failure {
  const namespaceLabel = context === undefined ? namespace : `${namespace} (${context})`;
  return new Failure(
    podCount === 0
      ? text('The namespace {0} has no pods, or does not exist', namespaceLabel)
      : selector
        ? text('No Redis or Valkey pod in the namespace {0} has the labels {1}', namespaceLabel, selector)
        : text('No pod in the namespace {0} runs Redis or Valkey', namespaceLabel),
    { next: text('Check the namespace and the context.') },
  );
}

/** The topologies of a namespace, for a single query. */
export class PodTopologies {
  readonly app: Application;

  private constructor(
    app: Application,
    private readonly monitor: AddressMonitor,
    private readonly survey: NamespacePodPoller,
  ) {
    this.app = { ...app, diagnostics: new Diagnostics(monitor) };
    monitor.watch(survey);
  }

  /** Contacts no Docker engine. @throws Failure, also if there are no servers; Cancelled */
  static async withPoller<T>(
    app: Application,
    query: PodQuery,
    operation: OperationContext,
    callback: (podTopologies: PodTopologies) => Promise<T>,
  ): Promise<T> {
    const monitor = new AddressMonitor({ log: app.log });
    const podTopologies = new PodTopologies(
      app,
      monitor,
      await surveyPodServers({ monitor, operation }, query),
    );
    try {
      if (monitor.store.topologies.length === 0) throw noPodServersFailure(podTopologies.survey);
      return await callback(podTopologies);
    } finally {
      podTopologies.app.diagnostics.dispose();
      monitor.dispose();
    }
  }

  diagnoseAll(signal: AbortSignal): Promise<TopologyHealthSummary[]> {
    return Promise.all(
      this.monitor.store.topologies.map(async ({ id }) => {
        const {
          topology,
          health,
          failoverConditions: conditions = [],
        } = await diagnoseTopology(this.app, id, signal);
        return {
          engine: this.survey.entry.context ?? '',
          topology,
          health,
          failoverConditions: conditions,
          interruptedDrillNotes: [],
        };
      }),
    );
  }

  /**
   * @param nameOrId the name or id of a topology, or the name of one of its pods; undefined for the only topology
   * @param login goes only to the pods of that topology
   * @throws Failure that lists the existing topologies
   */
  async selectTopology(nameOrId: string | undefined, login?: Login): Promise<TopologySnapshot> {
    const topologies = this.monitor.store.topologies;
    const selected =
      nameOrId === undefined
        ? topologies.length === 1 && topologies[0]
        : (topologies.find(({ id, name }) => id === nameOrId || name === nameOrId) ??
          this.#findByNodeName(nameOrId));
    const names = joinNames(topologies);
    if (!selected)
      throw nameOrId === undefined
        ? new Failure(text('There are several topologies. Name one: {0}', names))
        : new Failure(text('There is no topology {0}', nameOrId), { why: `known: ${names}` });
    if (!login) return selected;
    // Servers that accept the login may reveal further members.
    const triedNames = new Set<string>();
    for (
      let topology = selected;
      ;
      topology = requireTopologyExists(this.#findByNodeName([...triedNames][0] ?? ''))
    ) {
      const untriedNodes = topology.nodes.filter(({ name, pod }) => pod && !triedNames.has(name));
      if (untriedNodes.length === 0) return topology;
      for (const { name } of untriedNodes) {
        triedNames.add(name);
        this.survey.polledAddressOf(name)?.useLogin(login);
      }
      await this.monitor.queryNodes(topology.id);
    }
  }

  #findByNodeName(nodeName: string): TopologySnapshot | undefined {
    return this.monitor.store.topologies.find(({ nodes }) => nodes.some(({ name }) => name === nodeName));
  }
}
