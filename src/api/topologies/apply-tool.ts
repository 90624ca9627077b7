import { Failure } from '../../core/model/failure';
import { NEVER } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import { programsOutcome } from '../../drills/programs/programs-outcome';
import { proposeApply } from '../../topologies/apply/apply';
import { CannotChangeInPlace } from '../../topologies/apply/apply-plan';
import { changeRequest } from '../../topologies/apply/requested-changes';
import { wantedSpec } from '../../topologies/apply/wanted-spec';
import { proposeClone } from '../../topologies/backup/propose-clone';
import { specToRepeat } from '../../topologies/export/current-spec';
import { type AssistantTool, changingTool } from '../core/tool';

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
