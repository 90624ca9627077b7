import type { Application } from '../app/application';
import { proposeApply } from '../app/apply/apply';
import { changeRequest, plainApplied } from '../app/apply/requested-changes';
import { seedOf } from '../app/backup/seed';
import { proposeFailover } from '../app/failover/failover';
import { diagnoseTopology } from '../app/findings/diagnose';
import { loadedTopology } from '../app/loaded-topology';
import { proposeReshard } from '../app/migration/migration';
import { plainFailover, plainFinding, plainRepair, plainReshard, plainTopology } from '../app/plain-topology';
import { proposeCreation, proposeRemoval } from '../app/proposals/topology';
import { repairTopology } from '../app/repair/repair';
import { listTopologies, openTopology, readTopology } from '../app/topologies';
import { Failure } from '../domain/model/failure';
import { NEVER, type OperationContext } from '../domain/model/operation-context';
import type { TopologySnapshot } from '../domain/model/snapshot';
import { render } from '../domain/model/text';
import { specFromFields } from '../domain/topologies/topology-file/topology-fields';
import { findSession, findTopology } from '../monitor/lookup';
import type * as Api from './types';

const contextOf = ({ signal = NEVER, onStep, acceptLoss }: Api.ChangeOptions = {}): OperationContext => ({
  signal,
  acceptLoss,
  step: (what) => onStep?.(render(what)),
});

/** The calls of the API. They only read input and present results. */
export function apiCalls(app: Application): Omit<Api.TopologyLabApi, 'version' | 'onDidChange'> {
  const { sessions } = app;
  // A caller without types may pass no id, which must not select the only topology.
  const read = (id: string): Promise<TopologySnapshot> => readTopology(app, String(id));
  const open = async (id: string, options: Api.ChangeOptions | undefined) => {
    const operation = contextOf(options);
    const topology = await openTopology(app, String(id), operation);
    return { here: app.at(topology.id), topology, operation };
  };
  return {
    list: async () =>
      (await listTopologies(app)).map(({ session, topology }) => plainTopology(topology, session.name)),
    async snapshot(idOrName) {
      const found = await findTopology(sessions, idOrName);
      return found && plainTopology(found.topology, found.session.name);
    },
    async findings(wanted) {
      const { id } = await read(wanted);
      const { topology, findings } = await diagnoseTopology(app.at(id), id);
      return findings.map((finding) => plainFinding(finding, topology.nodes));
    },
    async create(fields, options = {}) {
      const { password, engine } = options;
      // Version 1 promises that a password is the default user's, whatever `auth` says.
      const spec = specFromFields(
        password === undefined ? fields : { ...fields, auth: 'password' },
        String(fields.name),
      );
      const session = engine === undefined ? sessions.main : findSession(sessions, engine);
      const { run } = await proposeCreation(app.at(session.id), spec, password, seedOf(fields));
      const id = await run(contextOf(options));
      return plainTopology(await read(id), session.name);
    },
    async apply(id, changes, options) {
      const { here, topology, operation } = await open(id, options);
      const proposal = await proposeApply(here, topology, changeRequest(changes), operation);
      return plainApplied(await proposal.run(operation));
    },
    async failOver(id, node, options) {
      const { here, topology, operation } = await open(id, options);
      return plainFailover(
        await proposeFailover(here, await loadedTopology(here, topology, 'failOver', operation), {
          node,
        }).run(operation),
      );
    },
    async reshard(id, request, options) {
      const { here, topology, operation } = await open(id, options);
      return plainReshard(
        await proposeReshard(here, await loadedTopology(here, topology, 'moveSlots', operation), request).run(
          operation,
        ),
      );
    },
    async repair(id, finding, options = {}) {
      const { here, topology, operation } = await open(id, options);
      const request = { finding: String(finding), strategy: options.strategy ?? options.way };
      const { repaired, summary } = await repairTopology(here, topology.id, request, operation);
      if (repaired.length === 0) throw new Failure(summary);
    },
    async repairAll(id, options = {}) {
      const { here, topology, operation } = await open(id, options);
      return plainRepair(await repairTopology(here, topology.id, { strategy: options.strategy }, operation));
    },
    async remove(id, options) {
      const topology = await read(id);
      await proposeRemoval(app.at(topology.id), topology).run(contextOf(options));
    },
  };
}
