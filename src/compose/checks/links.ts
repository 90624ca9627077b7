import { memoizeByObject } from '../../core/model/util/collections';
import { isFullyKnownWord } from '../../core/startup/unknown-text';
import { directivesNamed, type EffectiveSetting, effectiveSetting } from '../read/service-start';
import { monitoredMasterNames, type ServerMember } from '../setup';
import type { StartCheckContext } from './check-context';
import { type AddressDestination, resolveComposeAddress } from './resolve-address';

/** How a replica or a sentinel names its master. */
export interface ConfiguredMasterLink {
  readonly member: ServerMember;
  /** `replicaof`, or `sentinel monitor` with the master's name. */
  readonly name: string;
  readonly setting: EffectiveSetting | undefined;
  /** Empty if there is no such setting. */
  readonly host: string;
  readonly address: string;
  /**
   * Where the address would lead after the next start; undefined if there is no such setting, or if a script decides
   * it.
   */
  readonly destination: AddressDestination | undefined;
}

export const isLinkIncomplete = ({ start }: ServerMember, setting: EffectiveSetting | undefined): boolean =>
  setting !== undefined && setting.values.length < (start.isSentinel ? 3 : 2) && setting.isKnown;

export const configuredMasterLinksIn = memoizeByObject(readLinks);

function readLinks(context: StartCheckContext): ConfiguredMasterLink[] {
  const linkOf = (member: ServerMember, name: string): ConfiguredMasterLink => {
    const setting = effectiveSetting(member.start, name);
    const [host, port] = setting?.values ?? [];
    const isAddressKnown =
      host && port && isFullyKnownWord(host) && isFullyKnownWord(port) && !isLinkIncomplete(member, setting);
    const destination = isAddressKnown
      ? resolveComposeAddress(context, member, host.value, Number(port.value))
      : undefined;
    const address = `${host?.value}:${port?.value}`;
    return { member, name, setting, host: host?.value ?? '', address, destination };
  };
  const monitoredNamesOf = ({ node, start }: ServerMember): readonly string[] => {
    const namesInFiles = directivesNamed(start, 'sentinel monitor').flatMap(
      ({ words }) => words[2]?.value ?? [],
    );
    if (!node) return namesInFiles.filter((name) => context.group.masterNames?.includes(name) ?? true);
    const runningNames = monitoredMasterNames(node);
    return runningNames.length === 0 && namesInFiles.length === 1 ? namesInFiles : runningNames;
  };
  return [
    ...context.data.map((member) => linkOf(member, 'replicaof')),
    ...context.sentinels.flatMap((member) =>
      monitoredNamesOf(member).map((name) => linkOf(member, `sentinel monitor ${name}`)),
    ),
  ];
}
