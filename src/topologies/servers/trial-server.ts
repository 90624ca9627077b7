import { posix } from 'node:path';
import { copyBetweenContainers, writeContainerFiles } from '../../core/docker/files/files';
import { inspectImage } from '../../core/docker/images/images';
import { directiveLines } from '../../core/model/config/directives';
import { applyConfigChange } from '../../core/model/config/edit';
import { DATA_DIR, TLS_FOLDER } from '../../core/model/config/node-paths';
import { Failure } from '../../core/model/failure';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { quoteConfigArg, quoteShellArg } from '../../core/model/quoting';
import { text } from '../../core/model/text';
import { requireContainer, usesTls } from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { findStartupError, rdbLoadFailure } from '../nodes/load-failure';
import type { NodeInTopology } from '../nodes/node-handle';
import { serverStartCommand } from '../server-config/server-config';
import { readImageStartOptions, readServerVersion, SERVER_GID, SERVER_UID } from './inspect-image';
import { type NodeConfigFiles, nodeConfigTarFiles } from './node-config';
import { startTemporaryServer, type TemporaryServer } from './temporary-server';

export interface TrialServerOptions extends NodeInTopology {
  readonly image: string;
  readonly config: NodeConfigFiles;
  /** A snapshot to load; without one, only the configuration is tried. */
  readonly rdbFile?: { readonly container: string; readonly path: string };
}

/** A temporary server exited instead of starting. */
export class TrialServerExitFailure extends Failure {}

/** A temporary server exited, and named a problem in its files. */
export class TrialFilesRejectedFailure extends TrialServerExitFailure {}

export const UNTESTED_CHANGE_MESSAGE = text(
  'The change could not be tested on a temporary server, so no node was changed',
);

export const trialContainerPurpose = (topologyId: string): string => `trial-${topologyId}`;

/**
 * Starts a temporary server the way a node would be started, with copies of its files, while `use` runs.
 * @throws TrialFilesRejectedFailure, Failure, Cancelled; nothing is left behind
 */
export async function withTrialServer<T>(
  monitor: ServerAndContainerAccess,
  trial: TrialServerOptions,
  signal: AbortSignal,
  use: (server: TemporaryServer) => Promise<T>,
): Promise<T> {
  const { topology, node, image, rdbFile: snapshot } = trial;
  const engine = await monitor.connect();
  const { entrypoint } = await inspectImage(engine, image, signal);
  const { runsAs } = await readImageStartOptions(engine, image, signal);
  const version = await readServerVersion(engine, image, NEVER_ABORTED);
  const command = [
    ...entrypoint,
    ...serverStartCommand(version, node.intendedRole === 'sentinel', TRIAL_DIR),
  ];
  const copyFilesIn = async (id: string, port: number): Promise<void> => {
    const folder = { path: posix.basename(TRIAL_DIR), mode: 0o700, uid: SERVER_UID, gid: SERVER_GID };
    const files = nodeConfigTarFiles(node, isolatedConfig(trial, port)).map((file) => ({
      ...file,
      path: `${folder.path}/${file.path}`,
    }));
    await writeContainerFiles(engine, id, '/', files, { folders: [folder], signal });
    const tlsSource = usesTls(topology) && {
      container: requireContainer(node).id,
      path: `${DATA_DIR}/${TLS_FOLDER}`,
    };
    for (const source of [tlsSource, snapshot])
      if (source) await copyBetweenContainers(engine, source, { container: id, folder: TRIAL_DIR }, signal);
  };
  const options = {
    name: node.name,
    image,
    user: runsAs.user ?? '',
    purpose: trialContainerPurpose(topology.id),
    setupScript: `cd ${TRIAL_DIR}`,
    command: command.map(quoteShellArg).join(' '),
    waitMessage: text('{0}: waiting for a temporary server to start with this node’s files', node.name),
    copyFilesInto: copyFilesIn,
    readLogin: async () => monitor.targetTo(node.id)?.readLogin?.(),
    startFailureFrom: (output: string) => trialFailure(trial, output),
  };
  const server = await startTemporaryServer(engine, options, signal);
  return use(server).finally(server.stopAndRemove);
}

function isolatedConfig(
  { config: { conf, nodesConf }, rdbFile: snapshot }: TrialServerOptions,
  port: number,
): NodeConfigFiles {
  const snapshotLines = snapshot
    ? [
        'appendonly no',
        'maxmemory-policy noeviction',
        `dbfilename ${quoteConfigArg(posix.basename(snapshot.path))}`,
      ]
    : [];
  // The log has to say when the server is ready.
  const addedLines = [...snapshotLines, 'loglevel notice'];
  return {
    conf: applyConfigChange(isolateConfForTrial(conf, port), {
      directivesToRemove: [],
      linesToAdd: addedLines,
    }),
    nodesConf: nodesConf && isolateNodesConfForTrial(nodesConf),
  };
}

/** Directives for which a temporary server does not report what the node would. */
export const TRIAL_OVERRIDDEN_DIRECTIVES: readonly string[] = [
  'loglevel',
  'unixsocket',
  'cluster-port',
  'bind-source-addr',
];

function trialFailure({ node, image, rdbFile: snapshot }: TrialServerOptions, output: string): Failure {
  const loadError = rdbLoadFailure(node.name, image, output);
  const { why } = loadError;
  // Without an error message, the server was killed, which says nothing about its files.
  if (findStartupError(output) === undefined)
    return new TrialServerExitFailure(UNTESTED_CHANGE_MESSAGE, {
      why,
      next: text(
        'A temporary server exited. Check that the engine has enough memory for two more copies of a node.',
      ),
    });
  return snapshot
    ? new TrialFilesRejectedFailure(loadError.what, {
        why,
        next: text(
          'No node was changed. The new server needs the modules and databases that the data uses, and must support the format of the data. A newer version of the same product supports that format.',
        ),
      })
    : new TrialFilesRejectedFailure(
        text('{0} would not start with this configuration and the image {1}', node.name, image),
        {
          why,
          next: text('No node was changed. Correct or remove the setting, or choose another image.'),
        },
      );
}

export const TRIAL_DIR = '/trial';

/** Directives that say where a node is and whom it follows. */
const LOCATION_DIRECTIVES = [
  'port',
  'tls-port',
  'cluster-port',
  'bind',
  'bind-source-addr',
  'dir',
  'replicaof',
];

/**
 * A node's file, changed so that a temporary server with the same identity contacts no other node. Having no network
 * is not enough: on the built-in engine, all containers share this machine's.
 * @param port for plain connections; TLS gets the next one
 */
export function isolateConfForTrial(conf: string, port: number): string {
  const tlsLines = directiveLines('tls-port', conf).length > 0 ? [`tls-port ${port + 1}`] : [];
  const isolatedConf = conf
    .replace(/^sentinel (known-|myid ).*\n?/gm, '')
    .replace(/^(sentinel monitor \S+) \S+ \d+/gm, `$1 127.0.0.1 ${port}`)
    .replace(/^((?:tls-\S+|unixsocket) "?)\/data\//gm, `$1${TRIAL_DIR}/`);
  return applyConfigChange(isolatedConf, {
    directivesToRemove: LOCATION_DIRECTIVES,
    linesToAdd: [`port ${port}`, ...tlsLines, `dir ${TRIAL_DIR}`],
  });
}

/** Marks all other nodes as having no address, the way a server does. */
export const isolateNodesConfForTrial = (nodesConf: string): string =>
  nodesConf.replace(/^([0-9a-f]{40}) [^\s,]+(\S*) (?!myself)(\S+)/gm, '$1 :0@0$2 $3,noaddr');
