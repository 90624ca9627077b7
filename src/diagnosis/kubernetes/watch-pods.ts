import type { Application } from '../../core/application';
import { existing, Failure, throwIfCancelled, unlessCancelled } from '../../core/model/failure';
import { maskSecrets } from '../../core/model/mask';
import { namesOf } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import type { Login } from '../../core/model/secrets';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { AddressMonitor } from '../addresses/address-monitor';
import { Diagnostics } from '../evidence/diagnostics';
import { diagnoseTopology } from '../findings/diagnose';
import type { Surveyed } from '../findings/survey';
import { type NamespaceEntry, resolvePlace } from './kubectl';
import type { PodSurvey } from './pod-survey';

/** A request that takes this long, and whose login plugin has said something, is waiting for the user. ms */
const LOGIN_NOTICE_MS = 2000;

/** Where to look for pods. What is left out is as kubectl has it. */
export type PodQuery = { readonly [Field in keyof NamespaceEntry]?: NamespaceEntry[Field] | undefined };

/**
 * Asks the servers in the pods of a namespace.
 * @returns their survey, to be shown by the monitor or disposed of
 * @throws Failure if the pods cannot be listed; Cancelled
 */
export async function findPods(
  monitor: AddressMonitor,
  query: PodQuery,
  { signal, step }: OperationContext,
): Promise<PodSurvey> {
  const place = await resolvePlace(query);
  const survey = await monitor.surveyPods({
    ...place,
    selector: query.selector,
    readsSecrets: query.readsSecrets === true,
  });
  step(text('Checking {0}', survey.name));
  const showLogin = setInterval(() => {
    const prompt = maskSecrets(survey.loginPrompt).replace(/\s+/g, ' ');
    if (prompt) step(text('Waiting for your login: {0}', prompt));
  }, LOGIN_NOTICE_MS);
  try {
    throwIfCancelled(signal);
    await unlessCancelled(survey.ask(), signal);
    if (survey.problem) throw survey.problem;
    return survey;
  } catch (error) {
    survey.dispose();
    throw error;
  } finally {
    clearInterval(showLogin);
  }
}

/** Why a survey has found nothing. Kubernetes lists a namespace that does not exist as an empty one. */
export function noServers({ entry: { namespace, context, selector }, podCount }: PodSurvey): Failure {
  const where = context === undefined ? namespace : `${namespace} (${context})`;
  return new Failure(
    podCount === 0
      ? text('The namespace {0} has no pods, or does not exist', where)
      : selector
        ? text('No Redis or Valkey pod in the namespace {0} has the labels {1}', where, selector)
        : text('No pod in the namespace {0} runs Redis or Valkey', where),
    { next: text('Check the namespace and the context.') },
  );
}

/** The topologies of a namespace, for one question. */
export class PodTopologies {
  readonly app: Application;

  private constructor(
    app: Application,
    private readonly monitor: AddressMonitor,
    private readonly survey: PodSurvey,
  ) {
    this.app = { ...app, diagnostics: new Diagnostics(monitor) };
    monitor.show(survey);
  }

  /** Contacts no Docker engine. @throws Failure, also if there are no servers; Cancelled */
  static async use<T>(
    app: Application,
    query: PodQuery,
    operation: OperationContext,
    work: (found: PodTopologies) => Promise<T>,
  ): Promise<T> {
    const monitor = new AddressMonitor({ log: app.log });
    const found = new PodTopologies(app, monitor, await findPods(monitor, query, operation));
    try {
      if (monitor.store.topologies.length === 0) throw noServers(found.survey);
      return await work(found);
    } finally {
      found.app.diagnostics.dispose();
      monitor.dispose();
    }
  }

  diagnoseAll(signal: AbortSignal): Promise<Surveyed[]> {
    return Promise.all(
      this.monitor.store.topologies.map(async ({ id }) => {
        const { topology, health, conditions = [] } = await diagnoseTopology(this.app, id, signal);
        return { engine: this.survey.entry.context ?? '', topology, health, conditions, notes: [] };
      }),
    );
  }

  /**
   * @param wanted the name or id of a topology, or one of its pods; undefined for the only one
   * @param login goes only to the pods of that topology
   * @throws Failure that lists the existing ones
   */
  async one(wanted: string | undefined, login?: Login): Promise<TopologySnapshot> {
    const all = this.monitor.store.topologies;
    const found =
      wanted === undefined
        ? all.length === 1 && all[0]
        : (all.find(({ id, name }) => id === wanted || name === wanted) ?? this.#around(wanted));
    const names = namesOf(all);
    if (!found)
      throw wanted === undefined
        ? new Failure(text('There are several topologies. Name one: {0}', names))
        : new Failure(text('There is no topology {0}', wanted), { why: `known: ${names}` });
    if (!login) return found;
    // Servers that let us in lead to further members.
    const offered = new Set<string>();
    for (let topology = found; ; topology = existing(this.#around([...offered][0] ?? ''))) {
      const fresh = topology.nodes.filter(({ name, pod }) => pod && !offered.has(name));
      if (fresh.length === 0) return topology;
      for (const { name } of fresh) {
        offered.add(name);
        this.survey.routeTo(name)?.offer(login);
      }
      await this.monitor.askAll(topology.id);
    }
  }

  #around(nodeName: string): TopologySnapshot | undefined {
    return this.monitor.store.topologies.find(({ nodes }) => nodes.some(({ name }) => name === nodeName));
  }
}
