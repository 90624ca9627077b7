import type { Cell, SectionPart } from '../../core/document';
import { parseLog } from '../../core/logs/parse-log';
import { type Text, text } from '../../core/model/text';
import type { ConsoleEntry } from '../console/entry';
import { isLayout } from '../exercises/goals/layout';
import { quoted } from './exercise-steps';

/** By how its message begins. `nodes` are those that the message names, in its order. */
const MILESTONES: Readonly<Record<string, (...nodes: string[]) => Text>> = {
  '+sdown master': (node) => text('{0} is subjectively down', node),
  '+odown': (node) => text('A quorum agrees: {0} is objectively down', node),
  '+elected-leader': () => text('A leader is elected'),
  '+selected-slave': (node) => text('The leader chooses {0}', node),
  '+promoted-slave': (node) => text('{0} has been promoted', node),
  '+switch-master': (from, to) => text('The master has changed from {0} to {1}', from, to),
};

const promotedAt = ({ reply }: ConsoleEntry): number =>
  parseLog(reply.join('\n')).findLast(({ message }) => message.startsWith('+promoted-slave'))?.at ?? 0;

/** The log of the sentinel that led the last failover, the ends of the others', and a timeline from the leader's. */
export function failoverParts(logs: readonly ConsoleEntry[]): SectionPart[] {
  const [leader, ...others] = [...logs].sort((a, b) => promotedAt(b) - promotedAt(a));
  if (!leader) return [];
  const layout = logs.map((log) => log.layout).find(isLayout) ?? [];
  const log = parseLog(leader.reply.join('\n'));
  const last = log.slice(
    log.slice(0, -1).findLastIndex(({ message }) => message.startsWith('+switch-master')) + 1,
  );
  const events = Object.entries(MILESTONES).flatMap(([start, say]) => {
    const { at, message = '' } = last.findLast((one) => one.message.startsWith(start)) ?? {};
    const nodes = [...message.matchAll(/ (\S+) (\d+)(?= |$)/g)]
      .map(([, host, port]) => `${host}:${port}`)
      .map((named) => layout.find(({ address }) => address === named)?.name ?? named);
    return at ? [{ at, start, what: say(...nodes) }] : [];
  });
  const ends = (one: ConsoleEntry): Cell[] =>
    quoted({ ...one, reply: one.reply.filter((line) => /\+(monitor|switch-master)/.test(line)) });
  return [
    { kind: 'lines', lines: quoted(leader) },
    { kind: 'lines', lines: others.flatMap(ends) },
    {
      kind: 'grid',
      head: [text('Time in the log'), text('Seconds elapsed'), text('Event'), text('What it means')],
      rows: events.map(({ at, start, what }) => [
        new Date(at).toISOString().slice(11, 23),
        ((at - (events[0]?.at ?? at)) / 1000).toFixed(2),
        start,
        what,
      ]),
    },
  ];
}
