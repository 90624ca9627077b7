import { inEditor, type Text, text } from '../../core/model/text';

/** As in the wizard, and with the unit that a field's name ends in. */
const TITLES: ReadonlyMap<string, Text> = new Map([
  ['appRights', text('Rights of programs')],
  ['auth', text('Password or users')],
  ['clients', text('Clients')],
  ['downAfterMs', text('Down after, in ms')],
  ['extraConfig', text('Configuration lines')],
  ['failoverTimeoutMs', text('Failover timeout in ms')],
  ['firstPort', text('First port')],
  ['firstSentinelPort', text('First sentinel port')],
  ['image', text('Image')],
  ['masterName', text('Master name')],
  ['masters', text('Shards')],
  ['maxmemoryMb', text('Memory limit in MB')],
  ['nodeTimeoutMs', text('Node timeout in ms')],
  ['parallelSyncs', text('Parallel syncs')],
  ['persistence', text('Persistence')],
  ['quorum', text('Quorum')],
  ['replicas', text('Replicas')],
  ['replicasPerMaster', text('Replicas per master')],
  ['sentinels', text('Sentinels')],
  ['shape', text('Shape')],
  ['tls', text('TLS')],
]);

/** A field of a topology: in the editor by its title, and elsewhere by its name in a topology file. */
export function fieldTitle(field: string): Text | string {
  const title = TITLES.get(field);
  return title ? inEditor(text('{0}', field), title) : field;
}
