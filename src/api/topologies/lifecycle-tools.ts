import { publishedAt } from '../../core/model/addresses/addresses';
import { Failure } from '../../core/model/failure';
import { NEVER } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import { render, type Translate, text } from '../../core/model/text';
import { type UserAction, userAction } from '../../core/model/user-actions';
import { programsOutcome } from '../../drills/programs/programs-outcome';
import { proposeApply } from '../../topologies/apply/apply';
import { CannotChangeInPlace } from '../../topologies/apply/apply-plan';
import { changeRequest } from '../../topologies/apply/requested-changes';
import { wantedSpec } from '../../topologies/apply/wanted-spec';
import { proposeClone } from '../../topologies/backup/propose-clone';
import { seedOf } from '../../topologies/backup/seed';
import { proposeCreation, proposeRemoval } from '../../topologies/create/propose-creation';
import { specToRepeat } from '../../topologies/export/current-spec';
import { queryTopology, readTopology } from '../../topologies/find-topologies';
import { specFromFields } from '../../topologies/topology-file/topology-fields';
import { type AssistantTool, changingTool } from '../core/tool';

/** Passwords are generated here and never returned to the assistant; the user copies them. */
export const createTool: AssistantTool = changingTool(
  'create',
  ({ name }) => text('Creating {0}', name),
  async (app, { engine: _, ...fields }) => {
    const spec = specFromFields(fields, fields.name);
    const proposal = await proposeCreation(app, spec, undefined, seedOf(fields));
    return {
      question: proposal,
      async run({ operation, translate }) {
        const { engine, nodes } = await queryTopology(app, await proposal.run(operation));
        const places = nodes.map(
          ({ name, container }) => `${name} on ${publishedAt(engine, container)?.address ?? 'no port'}`,
        );
        return [[`${spec.name} is ready: ${places.join(', ')}.`, ...howToConnect(spec, translate)].join(' ')];
      },
    };
  },
);

function howToConnect({ auth, tls }: Spec, translate: Translate | undefined): string[] {
  const named = (action: UserAction): string => render(userAction(action), translate);
  const password = `The password is not returned here; the user can get it with ${named('getPassword')}.`;
  return [
    'For its variables and connection code, call redisTopology_read with a library.',
    ...(auth === 'users' ? [`Applications log in as the user app. ${password}`] : []),
    ...(auth === 'password' ? [`It requires a password. ${password}`] : []),
    ...(tls
      ? [
          `It accepts TLS connections only; ${named('getCaCertificate')} gives the certificate that clients need.`,
        ]
      : []),
  ];
}

export const removeTool: AssistantTool = changingTool(
  'remove',
  ({ topology }) => text('Removing {0}', topology),
  async (app, input) => {
    const topology = await readTopology(app, input.topology);
    const proposal = proposeRemoval(app, topology);
    return {
      question: proposal,
      async run({ operation }) {
        await proposal.run(operation);
        return [`${topology.name} was removed, with its containers, volumes and network.`];
      },
    };
  },
);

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
