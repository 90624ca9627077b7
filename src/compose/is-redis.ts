import { findKnownImageByName } from '../core/startup/images';
import { tracedTextToString } from '../core/startup/traced';
import type { ComposeMember } from './setup';

const TOOL_NAME_PATTERN =
  /commander|insight|exporter|admin|browser|gui|[-_]ui|proxy|predixy|web|app|api|stat|monitor|test|bench/i;

/** Whether a service seems to run a server or a client of Redis, whether or not its start is known. */
export function seemsToRunRedis(member: ComposeMember): boolean {
  const { start, baseImage, service } = member;
  if (start.kind !== 'script' || findKnownImageByName(baseImage)) return true;
  const command = [...(service.entrypoint ?? []), ...(service.command ?? [])].map(({ value }) => value);
  // A service `redis-cluster-demo` that is built on `node` is an application, so there only the image's name counts.
  const names = `${service.build && baseImage && !/^(?:alpine|debian|ubuntu|centos)/.test(baseImage) ? '' : service.name} ${baseImage.split('/').at(-1)}`;
  return (
    command.some((word) =>
      /(?:redis|valkey|keydb)-(?:server|sentinel|trib)|--(?:cluster|replicaof|slaveof|sentinel$)/.test(word),
    ) ||
    isClientTestImage(member) ||
    (/redis|valkey|keydb|sentinel/i.test(names) && !TOOL_NAME_PATTERN.test(names))
  );
}

/** Client libraries test on images of their own, such as `redislabs/client-libs-test`, which variables turn into any shape. */
const isClientTestImage = (member: ComposeMember): boolean =>
  /redis|valkey|\?/i.test(member.baseImage) &&
  !TOOL_NAME_PATTERN.test(member.service.name.replace(/test/gi, '')) &&
  (/cluster|sentinel|replica|slave/i.test(member.service.name) || hasRedisRoleVariable(member));

export const hasRedisRoleVariable = ({ service }: ComposeMember): boolean =>
  [...service.environment].some(
    ([name, value]) =>
      /^(?:REDIS|VALKEY)_(?:CLUSTER|NODES|REPLICATION_MODE)$/.test(name) &&
      !/^(?:no|false|0|)$/.test(tracedTextToString(value)),
  );
