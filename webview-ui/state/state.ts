import type { ClientAccess } from '../../src/core/model/observed/client-access';
import type { ShownStart } from '../../src/core/model/observed/next-start';
import type { FailoverCondition, Finding } from '../../src/core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import type { Text } from '../../src/core/model/text';
import type { OutagePeriod } from '../../src/core/monitor/history/outage-log';
import type { RunningDrill } from '../../src/drills/drill/running-drills';
import type { ConnectedProgram } from '../../src/drills/programs/program-identity';
import type { MigrationStatus, PageUpdate, StepStatus, ToPage, UpdatedNode } from '../../src/protocol';
import { type Events, eventsFrom, withChange } from './events';
import { LagHistory } from './history';

/** The page's data. Together with the view state and the running actions, it determines everything shown. */
export type PageState =
  | {
      readonly kind: 'loading';
      /** Why no data arrives, if the engine is not responding. */
      readonly trouble: Text | undefined;
    }
  | {
      readonly kind: 'shown';
      readonly snapshot: TopologySnapshot;
      readonly engineName: string;
      readonly tls: boolean;
      /** Time of the data shown, on the extension's clock. */
      readonly asOf: number;
      readonly trouble: Text | undefined;
      readonly history: LagHistory;
      readonly outages: readonly OutagePeriod[];
      readonly events: Events;
      readonly migration: MigrationStatus;
      readonly findings: readonly Finding[];
      readonly notChecked?: Text | undefined;
      readonly conditions?: readonly FailoverCondition[];
      readonly access?: ClientAccess | undefined;
      readonly nextStart?: ShownStart | undefined;
      readonly stepStatus?: StepStatus | undefined;
      readonly connected: readonly ConnectedProgram[];
      readonly runningDrill?: RunningDrill | undefined;
    }
  | { readonly kind: 'gone'; readonly name: string };

export const LOADING: PageState = { kind: 'loading', trouble: undefined };

/**
 * The state after a message. Undefined if the message does not fit the current data; the page must then request all
 * data again.
 */
export function receive(state: PageState, message: ToPage): PageState | undefined {
  switch (message.kind) {
    case 'hydrate': {
      const { snapshot, engineName, tls = false, now, history, timeline } = message;
      return {
        kind: 'shown',
        snapshot: { ...snapshot, spec: undefined },
        engineName,
        tls,
        asOf: now,
        // After a request for all data, the extension reports trouble again; when it sends everything unasked, it does
        // not.
        trouble: state.kind === 'loading' ? state.trouble : undefined,
        history: LagHistory.from(history),
        events: eventsFrom(timeline),
        // Sent in separate messages after this one, if there are any.
        migration: {},
        findings: [],
        connected: [],
        outages: [],
      };
    }
    case 'update': {
      if (state.kind !== 'shown') return undefined;
      const snapshot = merge(state.snapshot, message.update);
      state.history.append(message.history);
      state.history.keepOnly(message.update.order);
      return snapshot && { ...state, snapshot, asOf: message.now };
    }
    case 'timeline':
      return state.kind === 'shown' ? { ...state, events: withChange(state.events, message) } : state;
    case 'migration': {
      const { progress, ended } = message;
      return state.kind === 'shown' ? { ...state, migration: { progress, ended } } : state;
    }
    case 'findings':
      return state.kind === 'shown' ? { ...state, findings: message.findings } : state;
    case 'conditions':
      return state.kind === 'shown' ? { ...state, conditions: message.conditions } : state;
    case 'access':
      return state.kind === 'shown' ? { ...state, access: message.access } : state;
    case 'nextStart':
      return state.kind === 'shown' ? { ...state, nextStart: message.next } : state;
    case 'step':
      return state.kind === 'shown' ? { ...state, stepStatus: message.status } : state;
    case 'notChecked':
      return state.kind === 'shown' ? { ...state, notChecked: message.what } : state;
    case 'programs':
      return state.kind === 'shown' ? { ...state, connected: message.programs } : state;
    case 'drill':
      return state.kind === 'shown' ? { ...state, runningDrill: message.drill } : state;
    case 'outages':
      return state.kind === 'shown' ? { ...state, outages: message.outages } : state;
    case 'gone':
      return { kind: 'gone', name: state.kind === 'shown' ? state.snapshot.name : '' };
    case 'engine':
      return state.kind === 'gone' ? state : { ...state, trouble: message.trouble };
    case 'console':
    case 'open':
    case 'selected':
    case 'working':
    case 'reply':
      return state;
  }
}

function merge(snapshot: TopologySnapshot, update: PageUpdate): TopologySnapshot | undefined {
  const nodes = new Map(snapshot.nodes.map((n) => [n.id, n]));
  for (const sent of update.nodes) {
    const node = completed(sent, nodes.get(sent.id));
    if (!node) return undefined;
    nodes.set(node.id, node);
  }
  const ordered = update.order.map((id) => nodes.get(id));
  const complete = ordered.filter((n) => n !== undefined);
  if (complete.length < ordered.length) return undefined;
  return {
    ...snapshot,
    name: update.name,
    shape: update.shape,
    state: update.state,
    revision: update.revision,
    nodes: complete,
    joining: update.joining ?? [],
    exercise: update.exercise,
    activities: update.activities,
    partition: update.partition,
  };
}

/** Fills in the view of the cluster that an update leaves out because it has not changed. */
function completed(sent: UpdatedNode, before: NodeSnapshot | undefined): NodeSnapshot | undefined {
  const { answer } = sent;
  if (answer.kind !== 'data') return { ...sent, answer };
  if (answer.cluster === 'same') {
    if (before?.answer.kind !== 'data' || !before.answer.cluster) return undefined;
    // Modifies the message, which nothing else uses: copying a hundred nodes every second would be a quarter of the
    // work.
    Object.assign(answer, { cluster: before.answer.cluster });
  }
  return sent as NodeSnapshot;
}
