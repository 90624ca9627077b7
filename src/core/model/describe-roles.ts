import type { IntendedRole } from './snapshot';
import { joinTexts, type Text, text } from './text';

export function describeReplicaCount(count: number): Text {
  return count === 1 ? text('1 replica') : text('{0} replicas', count);
}

/** Nodes by their roles: "2 masters, 1 replica". */
export function describeRoles(roles: readonly IntendedRole[]): Text {
  const count = (role: IntendedRole) => roles.filter((one) => one === role).length;
  const masters = count('master');
  const replicas = count('replica');
  const sentinels = count('sentinel');
  const parts = [
    ...(masters > 0 ? [masters === 1 ? text('1 master') : text('{0} masters', masters)] : []),
    ...(replicas > 0 ? [describeReplicaCount(replicas)] : []),
    ...(sentinels > 0 ? [sentinels === 1 ? text('1 sentinel') : text('{0} sentinels', sentinels)] : []),
  ];
  return joinTexts(parts, ', ') ?? text('none');
}
