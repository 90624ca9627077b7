/** What names and variables say about the role that a service is meant to have. No error rests on a name. */
import { isReplicaMode } from '../../core/startup/images';
import { textOf } from '../../core/startup/traced';
import { isServer, type Member } from '../setup';

export const namesReplica = ({ service }: Member): boolean =>
  /slave|replica|follower|secondary/i.test(service.name);

export const namesMaster = (member: Member): boolean =>
  /master|primary|leader|main/i.test(member.service.name) && !namesReplica(member);

/** The variable of Bitnami's images by which a service is told to be a replica, if its own image ignores that. */
export function replicaVariable(member: Member): string | undefined {
  if (!isServer(member) || !member.start.command) return undefined;
  return ['REDIS_REPLICATION_MODE', 'VALKEY_REPLICATION_MODE'].find((name) =>
    isReplicaMode(textOf(member.service.environment.get(name) ?? [])),
  );
}

/** The master's host in the variables of Bitnami's images. */
export function masterInVariables({ service }: Member): string | undefined {
  const chars =
    service.environment.get('REDIS_MASTER_HOST') ?? service.environment.get('VALKEY_PRIMARY_HOST');
  return chars && textOf(chars);
}
