import { type Unsaved, unsavedRemarks } from '../../core/model/config/saving';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { type Text, text } from '../../core/model/text';
import { type FailoverNode, failWith, type Task } from '../nodes/node-handle';
import { readStartConfigs, saveSettings } from '../nodes/start-config';
import { REWRITE } from './failover-plan';

/** Makes roles survive a restart. @returns remarks about the nodes where that was not possible */
export type SaveRoles = (master: FailoverNode, replicas: readonly FailoverNode[]) => Promise<Text[]>;

/** Reads what saving takes before any role changes. @throws Failure */
export async function prepareSavingRoles({ monitor, topology }: Task): Promise<SaveRoles> {
  if (topology.origin !== 'discovered' || topology.shape === 'cluster')
    return (master, replicas) => saveConfigurations([master, ...replicas], monitor.log);
  const starts = await readStartConfigs(monitor, topology).catch(
    failWith(text('{0} could not be checked', topology.name)),
  );
  return async (master, replicas) => {
    const unsaved: Unsaved[] = [];
    for (const node of [master, ...replicas]) {
      const start = starts.get(node.place.id);
      const value = node === master ? '' : `${master.place.ip} ${master.place.port}`;
      const obstacle = start ? await saveSettings(monitor, start, [{ name: 'replicaof', value }]) : 'noFile';
      if (obstacle) unsaved.push({ node: node.name, obstacle });
    }
    const uncertain = unsaved.filter(({ obstacle }) => obstacle === 'uncertain');
    const lost = unsaved.filter((one) => !uncertain.includes(one));
    return [...notSaved(lost.map(({ node }) => node)), ...unsavedRemarks(uncertain)];
  };
}

/**
 * Saves the replication settings so that they survive a restart. Servers without a writable configuration file reject
 * this.
 * @returns a remark that names those servers, if there are any
 */
export async function saveConfigurations(actors: readonly FailoverNode[], log: Log): Promise<Text[]> {
  const unsaved = await Promise.all(
    actors.map(async (a) => {
      const [reply] = await a.connection.batch([REWRITE], 5000).catch((error: unknown) => [error]);
      if (reply === 'OK') return [];
      log.warn(`${a.name}: its configuration was not saved: ${errorMessage(reply)}`);
      return [a.name];
    }),
  );
  return notSaved(unsaved.flat());
}

function notSaved(names: readonly string[]): Text[] {
  return names.length === 0
    ? []
    : [
        text(
          'The new roles could not be saved on {0}, so they start in their old roles after a restart.',
          names.join(', '),
        ),
      ];
}
