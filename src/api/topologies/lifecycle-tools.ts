import { publishedAt } from '../../core/model/addresses/addresses';
import { Failure } from '../../core/model/failure';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import { render, type Translate, text } from '../../core/model/text';
import { type UserAction, userAction } from '../../core/model/user-actions';
import { summarizePrograms } from '../../drills/programs/programs-outcome';
import { proposeApply } from '../../topologies/apply/apply';
import { CannotChangeInPlace } from '../../topologies/apply/apply-plan';
import { changeRequest } from '../../topologies/apply/requested-changes';
import { wantedSpec } from '../../topologies/apply/wanted-spec';
import { seedOf } from '../../topologies/backup/seed';
import { proposeClone } from '../../topologies/clone/propose-clone';
import { currentSpecOf } from '../../topologies/export/current-spec';
import { queryTopology, readTopology } from '../../topologies/find-topologies';
import { specFromFields } from '../../topologies/topology-file/topology-fields';
import { proposeCreation, proposeTopologyRemoval } from '../../topologies/up/propose-creation';
import { type AssistantTool, defineChangingTool } from '../core/tool';

/** Passwords are generated here and never returned to the assistant; the user copies them. */
export const createTool: AssistantTool = defineChangingTool(
  'create',
  ({ name }) => text('Creating {0}', name),
  async (app, { engine: _, ...fields }) => {
    const spec = specFromFields(fields, fields.name);
    const proposal = await proposeCreation(app, spec, undefined, seedOf(fields));
    return {
      question: proposal,
      async run({ operation, translate }) {
        const { engine, nodes } = await queryTopology(app, await proposal.run(operation));
        const addresses = nodes.map(
          ({ name, container }) => `${name} on ${publishedAt(engine, container)?.address ?? 'no port'}`,
        );
        return [
          [`${spec.name} is ready: ${addresses.join(', ')}.`, ...connectionHints(spec, translate)].join(' '),
        ];
      },
    };
  },
);

function connectionHints({ auth, tls }: Spec, translate: Translate | undefined): string[] {
  const actionName = (action: UserAction): string => render(userAction(action), translate);
  const password = `The password is not returned here; the user can get it with ${actionName('getPassword')}.`;
  return [
    'For its variables and connection code, call redisTopology_read with a library.',
    ...(auth === 'users' ? [`Applications log in as the user app. ${password}`] : []),
    ...(auth === 'password' ? [`It requires a password. ${password}`] : []),
    ...(tls
      ? [
          `It accepts TLS connections only; ${actionName('getCaCertificate')} gives the certificate that clients need.`,
        ]
      : []),
  ];
}

export const removeTool: AssistantTool = defineChangingTool(
  'remove',
  ({ topology }) => text('Removing {0}', topology),
  async (app, input) => {
    const topology = await readTopology(app, input.topology);
    const proposal = proposeTopologyRemoval(app, topology);
    return {
      question: proposal,
      async run({ operation }) {
        await proposal.run(operation);
        return [`${topology.name} was removed, with its containers, volumes and network.`];
      },
    };
  },
);

export const applyTool: AssistantTool = defineChangingTool(
  'apply',
  ({ topology }) => text('Changing {0}', topology),
  async (app, { topology: name, copyTo, acceptLoss, ...fields }, open) => {
    const topology = await open(name);
    // Null cannot remove the limit here, because some models send it for what they omit.
    const request = changeRequest({ ...fields, ...(fields.maxmemoryMb === 0 && { maxmemoryMb: null }) });
    if (copyTo !== undefined) {
      const newSpec = wantedSpec(currentSpecOf(topology), request);
      const cloneProposal = await proposeClone(app, topology, { wanted: newSpec, name: copyTo });
      return {
        question: cloneProposal,
        async run({ operation }) {
          const { summary, remarks } = await cloneProposal.run(operation);
          return [summary, ...remarks];
        },
      };
    }
    const planningOperation = { signal: NEVER_ABORTED, step() {}, acceptLoss };
    const proposal = await proposeApply(app, topology, request, planningOperation).catch((error: unknown) => {
      if (!(error instanceof CannotChangeInPlace)) throw error;
      throw new Failure(error.what, {
        next: text('Nothing was changed. For a new topology with a copy of the data, set copyTo.'),
      });
    });
    return {
      question: proposal.changes ? proposal : undefined,
      async run({ operation }) {
        const { summary, remarks, programs } = await proposal.run(operation);
        return [summary, ...remarks, ...(programs.length > 0 ? [summarizePrograms(programs)] : [])];
      },
    };
  },
);
