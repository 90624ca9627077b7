import { SECRET_MASK } from '../../src/core/model/mask';
import { annotateReply } from '../../src/learn/console/annotate';
import { type ConsoleEntry, type ConsoleNote, consolePromptOf } from '../../src/learn/console/entry';
import { localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { memoizeLast, memoizeLastByKey } from '../rendering/memo';
import type { PageActions } from '../state/render-context';
import { icon } from '../widgets/icons';
import { focusConsole } from './fields';
import { describeKeyPath } from './key-path';
import type { ConsoleModel } from './model';

/** Whether the log follows the latest command. It does not while the user reads something else. */
let isFollowing = true;

export function followLatestConsoleEntry(): void {
  isFollowing = true;
}

/** The log is laid out from its end. A reply that is too long for it is shown from its start instead. */
function scrollToLatest(log: Element): void {
  if (!isFollowing) return;
  log.scrollTop = 0;
  const latest = log.querySelector('li:last-child:not(.stream)');
  if (latest)
    log.scrollTop = Math.min(0, latest.getBoundingClientRect().top - log.getBoundingClientRect().top);
}

const stopFollowing = (): void => {
  isFollowing = false;
};

/** Scrolling to the end resumes following. */
const onScroll = ({ target }: Event): void => {
  isFollowing ||= (target as Element).scrollTop === 0;
};

const parseNodeNames = memoizeLast((json: string): ReadonlyMap<string, string> => new Map(JSON.parse(json)));

/**
 * Commands and replies. The log is no live region: announce.ts reads out less.
 * @param nodeNamesJson the names of nodes by id and address, as JSON, so that a new snapshot with the same nodes
 * changes nothing
 */
export const consoleLog = memoizeLast(
  (
    entries: readonly ConsoleEntry[],
    nodeNamesJson: string,
    model: ConsoleModel,
    pageActions: PageActions,
  ): VNode =>
    el(
      'div',
      {
        key: 'log',
        class: 'console-log',
        role: 'log',
        'aria-live': 'off',
        'aria-label': t('Commands and replies'),
        tabindex: '0',
        on: { wheel: stopFollowing, pointerdown: stopFollowing, keydown: stopFollowing, scroll: onScroll },
        // A new log is not in the document yet.
        afterRender: (log) => queueMicrotask(() => scrollToLatest(log)),
      },
      entries.length === 0
        ? el(
            'p',
            { class: 'dim' },
            t('Click a node and type a command such as ROLE, or paste lines from a tutorial.'),
          )
        : el(
            'ol',
            {},
            ...entries.map((entry, i) =>
              entryItem(
                entry,
                i >= entries.length - RECENT_ENTRY_COUNT,
                parseNodeNames(nodeNamesJson),
                model,
                pageActions,
              ),
            ),
          ),
    ),
);

/** Only this many entries have buttons in the tab order. */
const RECENT_ENTRY_COUNT = 6;

/** Names and readings are attributes that the style sheet shows, so that copying yields the reply as it is. */
const replyParts = memoizeLastByKey(
  (reply: readonly string[], nodeNames: ReadonlyMap<string, string>): VNodeChild[] =>
    annotateReply(reply.join('\n'), nodeNames).flatMap(({ text, node, decodedText }) => [
      text,
      (node ?? decodedText) !== undefined &&
        el('span', { class: node ? 'of-node' : 'reading', 'data-note': node ?? decodedText }),
    ]),
);

function stopStreamControl({ id, line }: ConsoleEntry, model: ConsoleModel): VNode {
  const click = (): void => {
    model.stopStream(id);
    focusConsole();
  };
  return el(
    'p',
    { key: 'listening', class: 'remark way' },
    `${/^monitor/i.test(line) ? t('Listening. The extension’s own polling commands are not shown.') : t('Listening…')} `,
    el('button', { class: 'link', type: 'button', on: { click } }, t('Stop')),
  );
}

function entryItem(
  entry: ConsoleEntry,
  isRecent: boolean,
  nodeNames: ReadonlyMap<string, string>,
  model: ConsoleModel,
  pageActions: PageActions,
): VNode {
  const { id, by, line, state, reply, isCut: isTruncated, stream, note, path } = entry;
  const isStreaming = stream && state === 'running';
  return el(
    'li',
    { key: id, class: stream && 'stream', 'data-state': isStreaming ? 'streaming' : state },
    el(
      'p',
      { class: 'sent' },
      el('span', { class: 'dim' }, `${consolePromptOf(entry)} `),
      el('b', { 'data-verbatim': '' }, line),
      by === 'lab' && el('small', { class: 'dim' }, ` ${t('Do It for Me')}`),
      by === 'step' && el('small', { class: 'dim' }, ` ${t('Exercise')}`),
    ),
    stream &&
      stream.dropped > 0 &&
      el(
        'p',
        { key: 'dropped', class: 'remark dim' },
        t('Earlier messages that are not shown: {0}', stream.dropped),
      ),
    reply.length > 0 &&
      el(
        'pre',
        { key: 'reply', class: state === 'failed' && !stream ? 'failed' : undefined },
        ...replyParts(id, reply, nodeNames),
      ),
    isStreaming && stopStreamControl(entry, model),
    isTruncated &&
      el('p', { key: 'cut', class: 'remark' }, t('The reply was cut here. A terminal shows all of it.')),
    state === 'checking' && el('p', { key: 'checking', class: 'remark dim soon' }, t('Checking the effect…')),
    note && !note.isReading && noteItem(note, entry, isRecent, pageActions),
    path && el('p', { key: 'path', class: 'remark way' }, describeKeyPath(path)),
  );
}

function noteItem(
  { what, tone, instead, needsTerminal, needsPassword }: ConsoleNote,
  { node, line }: ConsoleEntry,
  isRecent: boolean,
  pageActions: PageActions,
): VNode {
  const link = (label: string, click: () => void): VNode =>
    el(
      'button',
      { class: 'link', type: 'button', tabindex: isRecent ? undefined : '-1', on: { click } },
      label,
    );
  return el(
    'p',
    { key: 'note', class: `remark ${tone === 'warning' ? 'advice' : 'dim'}` },
    tone === 'warning' && icon('lightbulb'),
    `${localize(what)} `,
    instead &&
      link(t('Type on {0}: {1}', instead.node, instead.line), () =>
        pageActions.prefillConsole(instead.node, instead.line),
      ),
    needsPassword &&
      link(t('Copy Password'), () => pageActions.runCommand({ name: 'topology', action: 'copyPassword' })),
    needsTerminal &&
      link(t('Send to Terminal'), () =>
        pageActions.openInTerminal(node, line.includes(SECRET_MASK) ? undefined : line),
      ),
  );
}
