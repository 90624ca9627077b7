import { oncePer } from '../../core/model/util/collections';
import { isKnown } from '../../core/startup/unknown-text';
import { directivesNamed, type Setting, settingOf } from '../read/service-start';
import { masterNames, type ServerMember } from '../setup';
import type { CheckContext } from './check-context';
import { type Reach, reach } from './reach';

/** How a replica or a sentinel names its master. */
export interface WrittenLink {
  readonly member: ServerMember;
  /** `replicaof`, or `sentinel monitor` with the master's name. */
  readonly name: string;
  readonly written: Setting | undefined;
  /** Empty if there is no such setting. */
  readonly host: string;
  readonly address: string;
  /**
   * Where the address would lead after the next start; undefined if there is no such setting, or if a script decides
   * it.
   */
  readonly destination: Reach | undefined;
}

export const isIncomplete = ({ start }: ServerMember, written: Setting | undefined): boolean =>
  written !== undefined && written.values.length < (start.isSentinel ? 3 : 2) && written.isKnown;

export const linksIn = oncePer(readLinks);

function readLinks(context: CheckContext): WrittenLink[] {
  const linkOf = (member: ServerMember, name: string): WrittenLink => {
    const written = settingOf(member.start, name);
    const [host, port] = written?.values ?? [];
    const isClear = host && port && isKnown(host) && isKnown(port) && !isIncomplete(member, written);
    const destination = isClear ? reach(context, member, host.value, Number(port.value)) : undefined;
    const address = `${host?.value}:${port?.value}`;
    return { member, name, written, host: host?.value ?? '', address, destination };
  };
  const namesFor = ({ node, start }: ServerMember): readonly string[] => {
    const written = directivesNamed(start, 'sentinel monitor').flatMap(({ words }) => words[2]?.value ?? []);
    if (!node) return written.filter((name) => context.group.masterNames?.includes(name) ?? true);
    const running = masterNames(node);
    return running.length === 0 && written.length === 1 ? written : running;
  };
  return [
    ...context.data.map((member) => linkOf(member, 'replicaof')),
    ...context.sentinels.flatMap((member) =>
      namesFor(member).map((name) => linkOf(member, `sentinel monitor ${name}`)),
    ),
  ];
}
