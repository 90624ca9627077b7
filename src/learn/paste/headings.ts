/** A line that is nothing but a server's name says where to work. A sentence never does: it only raises a question. */

import { DEFAULT_REDIS_PORT, type PastedServerAlias, serverAliasForAddress } from './aliases';

export type TutorialRole = 'master' | 'replica';

const HEADING_PATTERN =
  /^(?:(\d+[.)、](?!\d)|#+|--|\/\/) ?)?(on (?:the )?|在 ?)?((?:[\w.]+[-_])?(?:(?:master|primary|slave|replica)(?:[-_ ]?0?\d)?|sentinel[-_ ]?\d)|[主从](?:库|节点|机|服务器|(?=[\d:])) ?0?\d?|哨兵 ?\d|\d+(?:\.\d+){3}(?::\d+)?) ?(?:\(.*\))?上?(:)?$/i;

/** A line in bold is a heading. */
const withoutMarkup = (line: string): string =>
  line
    .replace(/^\*\*(?=[^*]+\*\*$)/, '# ')
    .replace(/[`*]|^_|_$/g, '')
    .replace(/ +/g, ' ')
    .trim();

/** The server or the {@link TutorialRole} in a heading such as “2. redis-master”, “On 10.1.1.2:” or “从库：”. */
export function serverAliasInHeading(line: string): PastedServerAlias | undefined {
  const [, marker, onPrefix, name, colon] = HEADING_PATTERN.exec(withoutMarkup(line).normalize('NFKC')) ?? [];
  if (!name || !(marker || onPrefix || colon)) return undefined;
  const [, host, port = DEFAULT_REDIS_PORT] = /^([\d.]+)(?::(\d+))?$/.exec(name) ?? [];
  if (host) return serverAliasForAddress(host, port);
  return name
    .toLowerCase()
    .replace(/^主[^1-9]*|^primary$/, 'master')
    .replace(/^从[^1-9]*|^slave$|^replica /, 'replica')
    .replace(/^哨兵 ?/, 'sentinel')
    .replace(' ', '-');
}

/** Whether a line may be about another server than the lines above it. */
export const mentionsServer = (line: string): boolean =>
  /[主从另]|节点|服务器|机器|实例|容器|终端|窗口|其[他它]|master|primary|secondary|slave|replica(?!t)|\b(?:node|server|instance|machine|container|terminal|window|(?:an)?other\b)|\d{3}|\d\.\d+\.\d|^##+ /i.test(
    line,
  );
