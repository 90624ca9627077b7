/** Patterns for the lines of a tutorial. */

import { matchesCommandName } from '../console/typed-command';
import { isContainerId, type PastedServerAlias, serverAliasForAddress } from './aliases';
import type { TutorialRole } from './headings';
import { isPasteTooLarge, splitPastedLines } from './lines';

export const TOPOLOGY_SETUP_COMMAND_PATTERN =
  /(?:--cluster|redis-trib(?:\.rb)?|create-cluster) +(?:create|add-node)|cluster +(?:meet|addslots|replicate)\w* +[\w$%{]|(?:replicaof|slaveof) +(?!no one)[\w$%{.-]+\}? +[\d$%]|^(?:replicaof|slaveof) .{1,40} \d{4,5}$|sentinel +monitor +\w|_(?:MASTER|PRIMARY)_HOST/i;

/** The group is the machine's name. */
export const SHELL_PROMPT_PATTERN =
  /^(?:\(\w+\) )?(?:PS(?: [^>]*)?>|[A-Za-z]:\\[^>]*>(?! *\S*\.(?:txt|log))|(?:\[(?:[\d:]+ )?)?[\w.-]+@([\w.-]+)(?:(?:[: ][^#$%]*)?\]? ?[#$%]| [^\]\s]+\]$)|(?:ba)?sh-[\d.]+[#$]|[/~][\w/.-]* ?[#$]|➜ +\S+ |[$%❯] |\$(?=docker|sudo |(?:redis|valkey)-|\.\/))\s*/;

/** Whether the prompts of a text's shells name more than one machine. Those of containers do not count. */
export function hasSeveralMachines(lines: readonly string[]): boolean {
  const names = lines.flatMap((line) => SHELL_PROMPT_PATTERN.exec(line)?.[1] ?? []);
  return new Set(names.filter((name) => !isContainerId(name))).size > 1;
}

export const REDIS_PROMPT_PATTERN =
  /^(?:(?:(?:redis|valkey) )?([\w.-]+|\[?::1\]?)[:：](\d+)(?:\[(\d+)\])?(?:\([\w ]+\))? ?|(\w[\w.-]*|not connected)?(?:\[(\d+)\])?(?:\(TX\))?)[>＞](?!>)\s*/;

export const LIST_MARKER = /^(?:\d+[.、](?!\d)|[(（]\d+[)）]|[-*•]|=>)\s*/;

export const SHELL_PROGRAM_PATTERN =
  /^(?:sudo|winpty|docker(?:-compose)?|podman|kubectl|(?:& |start (?:cmd \/[kc] )?|ruby |nohup )?(?:["'][^"']*[/\\]|[^\s`]*[/\\])?(?:redis|valkey)-(?:cli|server|sentinel|benchmark|trib\.rb)(?:\.exe)?["']?|\S*create-cluster|echo(?= .*[|>])|watch(?= .*-cli )|ping(?= -| \d+\.\d)|printf|sed|tee|telnet|ssh|notepad|cd|ls|cat|vim?|nano|mkdir|cp|mv|rm|ps|kill|tail|bash|sh|systemctl|apt(?:-get)?|yum|brew|wget|curl|tar|export|sleep|for \w+ in)(?:\s|$)/;

export const SHELL_LOOP_START_PATTERN = /^(?:for \w+ in |for ?\(\(|while (?:\[|.*; *do$))/;

export const COMMENT_PATTERN = /^(?:[#＃]|\/\/|--(?:\s|$))/;

/** Fences and rules. They are not worth a mention. */
export const FENCE_OR_RULE_PATTERN = /^(?:(?:```|~~~)\w*|[-=_*]{3,}|)$/;

export const REPLY_PATTERN =
  /^(?:\d+\) |\((?:integer|error|nil|empty)|"|OK$|PONG$|QUEUED$|-> Redirected|\w+:\S*$|[\da-f]{40} )/;

/** How `redis-cli --cluster` reports a failure, anywhere in its output. */
export const CLUSTER_TOOL_ERROR_PATTERN =
  /^(?:\*\*\* (?:ERROR|Please fix)|\[ERR\]|Node \S+ replied with error)/;

/** Output that reads like prose or a comment: headings of INFO, warnings and help of redis-cli, and lines of a log. */
export const PROSE_LIKE_OUTPUT_PATTERN =
  /^(?:# (?:Replication|Server|Sentinel|Cluster|Keyspace)$|Warning: Using a password|(?:summary|since|group): |\d+:[MSCX] )/;

export const WRITE_COMMAND_PATTERN = /^(?:h?m?set\w*|(?:in|de)cr\w*|[lr]push|[sxz]add|append)$/i;

/** The role that a line of a command's reply shows. Only a master accepts a write. */
export function roleInReplyLine(line: string, [name = '']: readonly string[]): TutorialRole | undefined {
  if (line.startsWith('(error) READONLY')) return 'replica';
  if (WRITE_COMMAND_PATTERN.test(name)) return /^(?:OK$|\(integer\) )/.test(line) ? 'master' : undefined;
  const role = /^(?:info|role)$/i.test(name) && /^(?:role:|1\) ")(master|slave|replica)/.exec(line)?.[1];
  if (!role) return undefined;
  return role === 'master' ? role : 'replica';
}

/** The master that a sentinel's reply names, with or without the numbers and quotes of redis-cli. */
export function masterAliasInSentinelReply(
  reply: readonly string[],
  args: readonly string[],
): PastedServerAlias | undefined {
  if (!matchesCommandName(args, 'SENTINEL', 'INFO')) return undefined;
  const values = reply.map((line) => line.replace(/^(?:\d+\) +)+|"/g, '')).join(' ');
  const pattern = /^(?:get-|master|primar)/i.test(args[1] ?? '')
    ? /^(?:name \S+ ip )?(\S+) (?:port )?(\d+)$/
    : /,address=(\S+):(\d+),/;
  const [, host, port] = pattern.exec(values) ?? [];
  return port ? serverAliasForAddress(host, port) : undefined;
}

export const CONFIG_DIRECTIVE_PATTERN =
  /^(?:port|bind|dir|daemonize|logfile|pidfile|dbfilename|append\w+|requirepass|masterauth|maxmemory|save|[a-z]+(?:-[a-z]+)+)\s\S/;

/** The lines that a sentinel writes into its own file, and the directives that have no use as a command here. */
export const SENTINEL_FILE_ONLY_DIRECTIVE_PATTERN =
  /^sentinel (?:myid|\w+-epoch|known-\w+|(?:set \S+ )?[\w-]+-script|deny-[\w-]+|can-failover|rename-command|master-reboot[\w-]+|\w+-user|sentinel-pass) +[^\s#]/i;

/** The commands that sentinels take, and the settings of their file. The first subcommands need no argument. */
export const SENTINEL_COMMAND_PATTERN =
  /^sentinel (?:(?:debug|flushconfig|help|info-cache|masters|myid|pending-scripts|primaries)(?: |$)|(?:(?:get|is)-(?:master|primary)-[a-z-]+|(?:announce|auth|resolve)-\w+|down-after-milliseconds|failover-timeout|parallel-syncs|simulate-failure|ckquorum|config|failover|master|monitor|primary|remove|replicas|reset|sentinels|set|slaves) )/i;

/** The directives that are commands too. */
export const COMMAND_DIRECTIVE_PATTERN =
  /^(?:(?:replicaof|slaveof) (?!no one)|sentinel (?:monitor|down-after-milliseconds|failover-timeout|parallel-syncs|auth-pass|(?:announce|resolve)-\w+) )/i;

/** Many commands are English words. A heading or a sentence begins with a capital, has an article, or goes on in Chinese. */
export const PROSE_PATTERN =
  /^[A-Z][a-z]+(?: [a-z,-]+)*[.:]?$|^[A-Z][a-z]+ .*[a-z][.:]$|^\S+ (?:\S+ )*the \S+ |^\S+ \p{sc=Han}|^\P{sc=Han}*\p{sc=Han}.*[。：]\s*$/u;

/** Whether a line begins with a prompt or a program, so that no server would take it as it is. */
export const hasPromptOrShellProgram = (text: string): boolean =>
  !isPasteTooLarge(text) &&
  splitPastedLines(text).some(
    (line) =>
      typeof line !== 'string' ||
      [SHELL_PROMPT_PATTERN, REDIS_PROMPT_PATTERN, SHELL_PROGRAM_PATTERN].some((start) => start.test(line)),
  );

// How a text as a whole tells its code from the rest.

export const CODE_FENCE_PATTERN = /^(?:```|~~~)[^`~]*$/;

/** Whether the text has code blocks, and begins and ends outside them. */
export function hasCodeBlocks(lines: readonly string[]): boolean {
  const fences = lines.filter((line) => CODE_FENCE_PATTERN.test(line));
  return (
    fences.length > 0 && fences.length % 2 === 0 && fences.every((one, i) => i % 2 === 0 || one.length === 3)
  );
}

/** Whether `#` is root's prompt, because nearly all programs stand behind it. */
export function hasRootPrompts(lines: readonly string[]): boolean {
  const programs = lines.filter((line) => SHELL_PROGRAM_PATTERN.test(line.replace(/^[#$] ?/, '')));
  const hashPromptCount = programs.filter((line) => line.startsWith('#')).length;
  return hashPromptCount > 1 && hashPromptCount >= programs.length * 0.75;
}
