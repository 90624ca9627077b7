import { findPublishedAddress } from '../../core/model/addresses/addresses';
import { Failure } from '../../core/model/failure';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import { render, type Translate, text } from '../../core/model/text';
import { type UserAction, userActionTitle } from '../../core/model/user-actions';
import { summarizePrograms } from '../../drills/programs/programs-outcome';
import { proposeApply } from '../../topologies/apply/apply';
import { CannotChangeInPlaceFailure } from '../../topologies/apply/apply-plan';
import { applyRequestForFields } from '../../topologies/apply/requested-changes';
import { specForApplyRequest } from '../../topologies/apply/wanted-spec';
import { seedDataFromFields } from '../../topologies/backup/seed';
import { proposeClone } from '../../topologies/clone/propose-clone';
import { currentSpecOf } from '../../topologies/export/current-spec';
import { queryTopology, readTopology } from '../../topologies/find-topologies';
import { specFromFields } from '../../topologies/topology-file/topology-fields';
import { proposeTopologyCreation, proposeTopologyRemoval } from '../../topologies/up/propose-creation';
import { type AssistantTool, defineToolWithConfirmation } from '../core/tool';

/** Passwords are generated here and never returned to the assistant; the user copies them. */
export const createTool: AssistantTool = defineToolWithConfirmation(
  'create',
  ({ name }) => text('Creating {0}', name),
  async (app, { engine: _, ...fields }) => {
    const spec = specFromFields(fields, fields.name);
    const proposal = await proposeTopologyCreation(app, spec, undefined, seedDataFromFields(fields));
    return {
      confirmation: proposal,
      async run({ operation, translate }) {
        const { engineId: engine, nodes } = await queryTopology(app, await proposal.run(operation));
        const addresses = nodes.map(
          ({ name, container }) =>
            `${name} on ${findPublishedAddress(engine, container)?.address ?? 'no port'}`,
        );
        return [
          [`${spec.name} is ready: ${addresses.join(', ')}.`, ...connectionHints(spec, translate)].join(' '),
        ];
      },
    };
  },
);

function connectionHints({ auth, tls }: Spec, translate: Translate | undefined): string[] {
  const actionName = (action: UserAction): string => render(userActionTitle(action), translate);
  const passwordHint = `The password is not returned here; the user can get it with ${actionName('getPassword')}.`;
  return [
    'For its variables and connection code, call redisTopology_read with a library.',
    ...(auth === 'users' ? [`Applications log in as the user app. ${passwordHint}`] : []),
    ...(auth === 'password' ? [`It requires a password. ${passwordHint}`] : []),
    ...(tls
      ? [
          `It accepts TLS connections only; ${actionName('getCaCertificate')} gives the certificate that clients need.`,
        ]
      : []),
  ];
}

export const removeTool: AssistantTool = defineToolWithConfirmation(
  'remove',
  ({ topology }) => text('Removing {0}', topology),
  async (app, input) => {
    const topology = await readTopology(app, input.topology);
    const proposal = proposeTopologyRemoval(app, topology);
    return {
      confirmation: proposal,
      async run({ operation }) {
        await proposal.run(operation);
        return [`${topology.name} was removed, with its containers, volumes and network.`];
      },
    };
  },
);

export const applyTool: AssistantTool = defineToolWithConfirmation(
  'apply',
  ({ topology }) => text('Changing {0}', topology),
  async (app, { topology: name, copyTo, acceptLoss, ...fields }, openToolTopology) => {
    const topology = await openToolTopology(name);
    // Null cannot remove the limit here, because some models send it for what they omit.
    const request = applyRequestForFields({
      ...fields,
      ...(fields.maxmemoryMb === 0 && { maxmemoryMb: null }),
    });
    if (copyTo !== undefined) {
      const newSpec = specForApplyRequest(currentSpecOf(topology), request);
      const cloneProposal = await proposeClone(app, topology, { wantedSpec: newSpec, name: copyTo });
      return {
        confirmation: cloneProposal,
        async run({ operation }) {
          const { summary, remarks } = await cloneProposal.run(operation);
          return [summary, ...remarks];
        },
      };
    }
    const planningOperation = { signal: NEVER_ABORTED, reportStep() {}, acceptLoss };
    const proposal = await proposeApply(app, topology, request, planningOperation).catch((error: unknown) => {
      if (!(error instanceof CannotChangeInPlaceFailure)) throw error;
      throw new Failure(error.what, {
        next: text('Nothing was changed. For a new topology with a copy of the data, set copyTo.'),
      });
    });
    return {
      confirmation: proposal.hasChanges ? proposal : undefined,
      async run({ operation }) {
        const { summary, remarks, programImpacts: programs } = await proposal.run(operation);
        return [summary, ...remarks, ...(programs.length > 0 ? [summarizePrograms(programs)] : [])];
      },
    };
  },
);
