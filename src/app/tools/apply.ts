import { programsOutcome } from '../../domain/clients/programs/programs-outcome';
import { Failure } from '../../domain/model/failure';
import { NEVER } from '../../domain/model/operation-context';
import { text } from '../../domain/model/text';
import { CannotChangeInPlace } from '../../domain/topologies/apply/apply-plan';
import { wantedSpec } from '../../domain/topologies/apply/wanted-spec';
import { specToRepeat } from '../../domain/topologies/export/current-spec';
import { proposeApply } from '../apply/apply';
import { changeRequest } from '../apply/requested-changes';
import { proposeClone } from '../proposals/clone';
import { type AssistantTool, changingTool } from './tool';

export const applyTool: AssistantTool = changingTool(
  'apply',
  ({ topology }) => text('Changing {0}', topology),
  async (app, { topology: name, copyTo, acceptLoss, ...fields }, open) => {
    const topology = await open(name);
    // Null cannot remove the limit here, because some models send it for what they omit.
    const request = changeRequest({ ...fields, ...(fields.maxmemoryMb === 0 && { maxmemoryMb: null }) });
    if (copyTo !== undefined) {
      const wanted = wantedSpec(specToRepeat(topology), request);
      const copy = await proposeClone(app, topology, { wanted, name: copyTo });
      return {
        question: copy,
        async run({ operation }) {
          const { summary, remarks } = await copy.run(operation);
          return [summary, ...remarks];
        },
      };
    }
    const planning = { signal: NEVER, step() {}, acceptLoss };
    const proposal = await proposeApply(app, topology, request, planning).catch((error: unknown) => {
      if (!(error instanceof CannotChangeInPlace)) throw error;
      throw new Failure(error.what, {
        next: text('Nothing was changed. For a new topology with a copy of the data, set copyTo.'),
      });
    });
    return {
      question: proposal.changes ? proposal : undefined,
      async run({ operation }) {
        const { summary, remarks, programs } = await proposal.run(operation);
        return [summary, ...remarks, ...(programs.length > 0 ? [programsOutcome(programs)] : [])];
      },
    };
  },
);
