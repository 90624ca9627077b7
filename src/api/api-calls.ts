import type { Application } from '../core/application';
import { assertFindingsShown } from '../core/model/conditions';
import { Failure } from '../core/model/failure';
import { NEVER_ABORTED, type OperationContext } from '../core/model/operation-context';
import type { TopologySnapshot } from '../core/model/snapshot';
import { render } from '../core/model/text';
import { findAndQueryTopology, requireEngineSession } from '../core/sessions/lookup';
import { diagnoseTopology } from '../diagnosis/findings/diagnose';
import { repairTopology } from '../diagnosis/repair/repair';
import { proposeApply } from '../topologies/apply/apply';
import { applyRequestForFields, toApplyResultJson } from '../topologies/apply/requested-changes';
import { seedDataFromFields } from '../topologies/backup/seed';
import { proposeFailover } from '../topologies/failover/failover';
import {
  listTopologies,
  readTopology,
  undoInterruptedChangesAndReadTopology,
} from '../topologies/find-topologies';
import { waitForLoadedTopology } from '../topologies/loaded-topology';
import { proposeReshard } from '../topologies/slots/migration';
import { specFromFields } from '../topologies/topology-file/topology-fields';
import { proposeTopologyCreation, proposeTopologyRemoval } from '../topologies/up/propose-creation';
import {
  toPublicFailoverResult,
  toPublicFinding,
  toPublicRepairResult,
  toPublicReshardResult,
  toPublicTopology,
} from './core/public-topology';
import type * as Api from './types';

const operationContextOf = ({
  signal = NEVER_ABORTED,
  onStep,
  acceptLoss,
}: Api.ChangeOptions = {}): OperationContext => ({
  signal,
  acceptLoss,
  reportStep: (message) => onStep?.(render(message)),
});

/** The calls of the API. They only read input and present results. */
export function apiCalls(app: Application): Omit<Api.TopologyLabApi, 'version' | 'onDidChange'> {
  const { engineSessions: sessions } = app;
  // A caller without types may pass no id, which must not select the only topology.
  const readById = (id: string): Promise<TopologySnapshot> => readTopology(app, String(id));
  const openForChange = async (id: string, options: Api.ChangeOptions | undefined) => {
    const operation = operationContextOf(options);
    const topology = await undoInterruptedChangesAndReadTopology(app, String(id), operation);
    return { engineApp: app.contextForEngineOf(topology.id), topology, operation };
  };
  return {
    list: async () =>
      (await listTopologies(app)).map(({ session, topology }) => toPublicTopology(topology, session.name)),
    async snapshot(idOrName) {
      const match = await findAndQueryTopology(sessions, idOrName);
      return match && toPublicTopology(match.topology, match.session.name);
    },
    async findings(idOrName) {
      const { id } = await readById(idOrName);
      const { topology, findings } = await diagnoseTopology(app.contextForEngineOf(id), id);
      assertFindingsShown(topology);
      return findings.map((finding) => toPublicFinding(finding, topology.nodes));
    },
    async create(fields, options = {}) {
      const { password, engine } = options;
      // Version 1 promises that a password is the default user's, whatever `auth` says.
      const spec = specFromFields(
        password === undefined ? fields : { ...fields, auth: 'password' },
        String(fields.name),
      );
      const session = engine === undefined ? sessions.main : requireEngineSession(sessions, engine);
      const { run } = await proposeTopologyCreation(
        app.contextForEngineOf(session.id),
        spec,
        password,
        seedDataFromFields(fields),
      );
      const id = await run(operationContextOf(options));
      return toPublicTopology(await readById(id), session.name);
    },
    async apply(id, changes, options) {
      const { engineApp, topology, operation } = await openForChange(id, options);
      const proposal = await proposeApply(engineApp, topology, applyRequestForFields(changes), operation);
      return toApplyResultJson(await proposal.run(operation));
    },
    async failOver(id, node, options) {
      const { engineApp, topology, operation } = await openForChange(id, options);
      const loadedTopology = await waitForLoadedTopology(engineApp, topology, 'failOver', operation);
      return toPublicFailoverResult(
        await proposeFailover(engineApp, loadedTopology, { node }).run(operation),
      );
    },
    async reshard(id, request, options) {
      const { engineApp, topology, operation } = await openForChange(id, options);
      const loadedTopology = await waitForLoadedTopology(engineApp, topology, 'moveSlots', operation);
      return toPublicReshardResult(await proposeReshard(engineApp, loadedTopology, request).run(operation));
    },
    async repair(id, finding, options = {}) {
      const { engineApp, topology, operation } = await openForChange(id, options);
      const request = { findingNameOrId: String(finding), strategy: options.strategy ?? options.way };
      const { repaired, summary } = await repairTopology(engineApp, topology.id, request, operation);
      if (repaired.length === 0) throw new Failure(summary);
    },
    async repairAll(id, options = {}) {
      const { engineApp, topology, operation } = await openForChange(id, options);
      return toPublicRepairResult(
        await repairTopology(engineApp, topology.id, { strategy: options.strategy }, operation),
      );
    },
    async remove(id, options) {
      const topology = await readById(id);
      await proposeTopologyRemoval(app.contextForEngineOf(topology.id), topology).run(
        operationContextOf(options),
      );
    },
  };
}
