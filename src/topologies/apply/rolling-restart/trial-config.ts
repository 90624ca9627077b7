/**
 * A node's files, changed so that a temporary server with the same identity contacts no other node. Having no network
 * is not enough: on the built-in engine, all containers share this machine's.
 */
import { linesOf } from '../../../core/model/config/directives';
import { withChange } from '../../../core/model/config/edit';

export const TRIAL_DIR = '/trial';

/** Directives that say where a node is and whom it follows. */
const PLACE = ['port', 'tls-port', 'cluster-port', 'bind', 'bind-source-addr', 'dir', 'replicaof'];

/** @param port for plain connections; TLS gets the next one */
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
