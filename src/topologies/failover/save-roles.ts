import { type UnsavedConfigChange, unsavedConfigRemarks } from '../../core/model/config/saving';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { type Text, text } from '../../core/model/text';
import { CONFIG_REWRITE_COMMAND } from '../nodes/commands';
import type { FailoverNode } from '../nodes/node-handle';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { rethrowAsFailure } from '../nodes/server-errors';
import { readStartConfigs, saveSettingsToConfigFile } from '../nodes/start-config';

/** Makes roles survive a restart. @returns remarks about the nodes where that was not possible */
export type RoleSaver = (master: FailoverNode, replicas: readonly FailoverNode[]) => Promise<Text[]>;

/** Reads everything that is needed to save the roles, before any role changes. @throws Failure */
export async function createRoleSaver({ monitor, topology }: TopologyOperationScope): Promise<RoleSaver> {
  if (topology.origin !== 'discovered' || topology.shape === 'cluster')
    return (master, replicas) => rewriteNodeConfigs([master, ...replicas], monitor.log);
  const startConfigs = await readStartConfigs(monitor, topology).catch(
    rethrowAsFailure(text('{0} could not be checked', topology.name)),
  );
  return async (master, replicas) => {
    const unsavedChanges: UnsavedConfigChange[] = [];
    for (const node of [master, ...replicas]) {
      const startConfig = startConfigs.get(node.ref.id);
      const value = node === master ? '' : `${master.ref.ip} ${master.ref.port}`;
      const obstacle = startConfig
        ? await saveSettingsToConfigFile(monitor, startConfig, [{ name: 'replicaof', value }])
        : 'noFile';
      if (obstacle) unsavedChanges.push({ node: node.name, obstacle });
    }
    const possiblyUnsaved = unsavedChanges.filter(({ obstacle }) => obstacle === 'uncertain');
    const certainlyUnsaved = unsavedChanges.filter((one) => !possiblyUnsaved.includes(one));
    return [
      ...unsavedRolesRemarks(certainlyUnsaved.map(({ node }) => node)),
      ...unsavedConfigRemarks(possiblyUnsaved),
    ];
  };
}

/**
 * Saves the replication settings so that they survive a restart. Servers without a writable configuration file reject
 * this.
 * @returns a remark that names those servers, if there are any
 */
export async function rewriteNodeConfigs(nodes: readonly FailoverNode[], log: Log): Promise<Text[]> {
  const unsavedNodeNames = await Promise.all(
    nodes.map(async (node) => {
      const [reply] = await node.connection
        .runAllSettled([CONFIG_REWRITE_COMMAND], 5000)
        .catch((error: unknown) => [error]);
      if (reply === 'OK') return [];
      log.warn(`${node.name}: its configuration was not saved: ${errorMessage(reply)}`);
      return [node.name];
    }),
  );
  return unsavedRolesRemarks(unsavedNodeNames.flat());
}

function unsavedRolesRemarks(names: readonly string[]): Text[] {
  return names.length === 0
    ? []
    : [
        text(
          'The new roles could not be saved on {0}, so they start in their old roles after a restart.',
          names.join(', '),
        ),
      ];
}
