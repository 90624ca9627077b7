import { posix } from 'node:path';
import { copyFile, putFiles } from '../../core/docker/files/files';
import { inspectImage } from '../../core/docker/images/images';
import { linesOf } from '../../core/model/config/directives';
import { withChange } from '../../core/model/config/edit';
import { DATA_DIR, TLS_FOLDER } from '../../core/model/config/node-paths';
import { Failure } from '../../core/model/failure';
import { NEVER } from '../../core/model/operation-context';
import { configWord, shellWord } from '../../core/model/quoting';
import { lastComplaint, loadFailure } from '../../core/model/rdb/load-failure';
import { text } from '../../core/model/text';
import { containerOf, usesTls } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { serverCommand } from '../create/server-config';
import type { Server } from '../nodes/node-handle';
import { SERVER_GID, SERVER_UID, serverStartOf, serverVersionOf } from './inspect-image';
import { configFiles, type NodeConfig } from './node-config';
import { startTemporaryServer, type TemporaryServer } from './temporary-server';

export interface Trial extends Server {
  readonly image: string;
  readonly config: NodeConfig;
  /** A snapshot to load; without one, only the configuration is tried. */
  readonly snapshot?: { readonly container: string; readonly path: string };
}

/** A temporary server exited instead of starting. */
export class TrialExited extends Failure {}

/** It also named a fault in its files. */
export class Rejected extends TrialExited {}

export const UNTESTED = text('The change could not be tested on a temporary server, so no node was changed');

export const trialPurpose = (topologyId: string): string => `trial-${topologyId}`;

/**
 * Starts a temporary server the way a node would be started, with copies of its files, while `act` runs.
 * @throws Rejected, Failure, Cancelled; nothing is left behind
 */
export async function withTrialServer<T>(
  monitor: NodeControl,
  trial: Trial,
  signal: AbortSignal,
  act: (server: TemporaryServer) => Promise<T>,
): Promise<T> {
  const { topology, node, image, snapshot } = trial;
  const engine = await monitor.connect();
  const { entrypoint } = await inspectImage(engine, image, signal);
  const { runsAs } = await serverStartOf(engine, image, signal);
  const version = await serverVersionOf(engine, image, NEVER);
  const command = [...entrypoint, ...serverCommand(version, node.intended === 'sentinel', TRIAL_DIR)];
  const fill = async (id: string, port: number): Promise<void> => {
    const folder = { path: posix.basename(TRIAL_DIR), mode: 0o700, uid: SERVER_UID, gid: SERVER_GID };
    const files = configFiles(node, isolated(trial, port)).map((file) => ({
      ...file,
      path: `${folder.path}/${file.path}`,
    }));
    await putFiles(engine, id, '/', files, { folders: [folder], signal });
    const tls = usesTls(topology) && { container: containerOf(node).id, path: `${DATA_DIR}/${TLS_FOLDER}` };
    for (const from of [tls, snapshot])
      if (from) await copyFile(engine, from, { container: id, folder: TRIAL_DIR }, signal);
  };
  const options = {
    name: node.name,
    image,
    user: runsAs.user ?? '',
    purpose: trialPurpose(topology.id),
    setup: `cd ${TRIAL_DIR}`,
    command: command.map(shellWord).join(' '),
    waitingFor: text('{0}: waiting for a temporary server to start with this node’s files', node.name),
    fill,
    login: async () => monitor.targetTo(node.id)?.login?.(),
    failure: (output: string) => rejection(trial, output),
  };
  const server = await startTemporaryServer(engine, options, signal);
  return act(server).finally(server.end);
}

function isolated({ config: { conf, nodesConf }, snapshot }: Trial, port: number): NodeConfig {
  const loading = snapshot
    ? [
        'appendonly no',
        'maxmemory-policy noeviction',
        `dbfilename ${configWord(posix.basename(snapshot.path))}`,
      ]
    : [];
  // The log has to say when the server is ready.
  const add = [...loading, 'loglevel notice'];
  return {
    conf: withChange(trialConf(conf, port), { remove: [], add }),
    nodesConf: nodesConf && trialNodesConf(nodesConf),
  };
}

/** Directives for which a temporary server does not report what the node would. */
export const OVERRIDDEN: readonly string[] = ['loglevel', 'unixsocket', 'cluster-port', 'bind-source-addr'];

function rejection({ node, image, snapshot }: Trial, output: string): Failure {
  const unloaded = loadFailure(node.name, image, output);
  const { why } = unloaded;
  // Without a complaint, it was killed, which says nothing about its files.
  if (lastComplaint(output) === undefined)
    return new TrialExited(UNTESTED, {
      why,
      next: text(
        'A temporary server exited. Check that the engine has enough memory for two more copies of a node.',
      ),
    });
  return snapshot
    ? new Rejected(unloaded.what, {
        why,
        next: text(
          'No node was changed. The new server needs the modules and databases that the data uses, and must support the format of the data. A newer version of the same product supports that format.',
        ),
      })
    : new Rejected(text('{0} would not start with this configuration and the image {1}', node.name, image), {
        why,
        next: text('No node was changed. Correct or remove the setting, or choose another image.'),
      });
}

export const TRIAL_DIR = '/trial';

/** Directives that say where a node is and whom it follows. */
const PLACE = ['port', 'tls-port', 'cluster-port', 'bind', 'bind-source-addr', 'dir', 'replicaof'];

/**
 * A node's file, changed so that a temporary server with the same identity contacts no other node. Having no network
 * is not enough: on the built-in engine, all containers share this machine's.
 * @param port for plain connections; TLS gets the next one
 */
export function trialConf(conf: string, port: number): string {
  const tls = linesOf('tls-port', conf).length > 0 ? [`tls-port ${port + 1}`] : [];
  const isolated = conf
    .replace(/^sentinel (known-|myid ).*\n?/gm, '')
    .replace(/^(sentinel monitor \S+) \S+ \d+/gm, `$1 127.0.0.1 ${port}`)
    .replace(/^((?:tls-\S+|unixsocket) "?)\/data\//gm, `$1${TRIAL_DIR}/`);
  return withChange(isolated, { remove: PLACE, add: [`port ${port}`, ...tls, `dir ${TRIAL_DIR}`] });
}

/** Marks all other nodes as having no address, the way a server does. */
export const trialNodesConf = (nodesConf: string): string =>
  nodesConf.replace(/^([0-9a-f]{40}) [^\s,]+(\S*) (?!myself)(\S+)/gm, '$1 :0@0$2 $3,noaddr');
