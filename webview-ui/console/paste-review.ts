import { maskSecrets } from '../../src/core/model/mask';
import { sentinelNodes } from '../../src/core/model/topology';
import { maskLine } from '../../src/learn/console/hide-passwords';
import { aliasLabel, isContainerId, isNodeId, isUnparsedAlias } from '../../src/learn/paste/aliases';
import { PASTE_LIMITS } from '../../src/learn/paste/lines';
import type { TutorialServer } from '../../src/learn/paste/match-servers';
import { warnOfMissingReplicas } from '../../src/learn/paste/missing-replicas';
import type { LeftOutLine } from '../../src/learn/paste/paste';
import type { PlannedCommand } from '../../src/learn/paste/plan-paste';
import { joinNames, localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import { memo } from '../rendering/memo';
import type { PageScene } from '../state/scene';
import { followLatest } from './log';
import { nodeSelect, pasteButton } from './paste-controls';
import { multipleMastersWarning, pastePause, pauseDescription } from './paste-pause';
import { type PasteReview, serversToAskAbout } from './pasted-text';

/** A range of slots that an old server needs spelled out has thousands of words. */
const MAX_SHOWN_CHARACTERS = 2000;

const truncateLine = (line: string): string =>
  line.length > MAX_SHOWN_CHARACTERS ? `${line.slice(0, MAX_SHOWN_CHARACTERS)}…` : line;

export const reviewSummary = ({ commands, afterPause, leftOut }: PasteReview): string =>
  leftOut.length === 0
    ? t('Found {0} commands', commands.length + afterPause.length)
    : t('Found {0} commands; lines left out: {1}', commands.length + afterPause.length, leftOut.length);

/** What a paste would do, in place of the log. */
export function pasteReview(review: PasteReview, scene: PageScene): VNode {
  const { console: model } = scene;
  const { paste } = model;
  const { commands, ticked, mentionedServers, leftOut, pause, afterPause } = review;
  const run = (): void => {
    followLatest();
    void paste.confirm();
  };
  const questions = serversToAskAbout(review).sort(byLabel);
  const matches = mentionedServers
    .filter(({ aliases, node }) => node && !aliases.includes(node.name) && !aliases.some(isUnparsedAlias))
    .sort(byLabel);
  const runLabel = ticked.length === 0 && pause ? t('Continue') : t('Run {0} commands', ticked.length);
  return el(
    'div',
    { key: 'paste', class: 'paste', role: 'group', 'aria-label': t('Pasted text') },
    el(
      'div',
      { key: 'head', class: 'paste-head' },
      el('b', {}, reviewSummary(review)),
      pasteButton('edit', t('Edit Text'), () => model.editPaste()),
      pasteButton('discard', t('Discard'), () => paste.discard()),
      (commands.length > 0 || pause) && pasteButton('run', runLabel, run, true, !paste.canRun),
    ),
    el(
      'div',
      { key: 'body', class: 'paste-body', tabindex: '0' },
      review.isTooLarge && tooLargeWarning(),
      missingWiringWarning(leftOut),
      ticked.length > 0 && multipleMastersWarning(review),
      ...(paste.hasBegun
        ? []
        : warnOfMissingReplicas({ ...review, commands: [...commands, ...afterPause] }, scene.snapshot)
      ).map((warning, i) =>
        el('p', { key: `replica${i}`, class: 'paste-missing caution', role: 'alert' }, localize(warning)),
      ),
      questions.length > 0 &&
        el(
          'table',
          { key: 'questions', class: 'paste-questions' },
          el('caption', {}, t('Which node does the text mean?')),
          el(
            'tbody',
            {},
            ...questions.map((server) =>
              el(
                'tr',
                { key: server.aliases[0] ?? '', class: server.node ? undefined : 'open' },
                el('th', { scope: 'row' }, serverLabel(server)),
                el('td', {}, serverSelect(server, scene)),
              ),
            ),
          ),
        ),
      matches.length > 0 &&
        el(
          'ul',
          {
            key: 'servers',
            class: 'paste-servers',
            'aria-label': t('The tutorial’s servers, and your nodes'),
          },
          ...matches.map((server) => serverChoice(server, scene)),
        ),
      commands.length > 0 &&
        el(
          'ol',
          { key: 'commands', class: 'paste-commands' },
          ...commands.map((command) => commandRow(command, scene)),
        ),
      pause &&
        el(
          'p',
          { key: 'pause', class: 'paste-later' },
          ...pauseDescription(pause),
          el('br', {}),
          el(
            'span',
            { class: 'dim' },
            t('The run pauses for you. Commands to review afterwards: {0}', afterPause.length),
          ),
        ),
      leftOutList(leftOut, commands.length === 0 && !pause),
    ),
  );
}

const byLabel = (a: TutorialServer, b: TutorialServer): number =>
  serverLabel(a).localeCompare(serverLabel(b), 'en', { numeric: true });

const tooLargeWarning = (): VNode =>
  el(
    'p',
    { key: 'large', class: 'caution', role: 'alert' },
    t(
      'The text was not read, because it has more than {0} characters or {1} lines, or too many servers or long ranges. Paste it in parts, or use redis-cli in a terminal.',
      PASTE_LIMITS.characters,
      PASTE_LIMITS.lines,
    ),
  );

/** This warning comes first, so that nobody runs the rest in the belief that it builds the tutorial's topology. */
function missingWiringWarning(leftOut: readonly LeftOutLine[]): Child {
  const lines = leftOut.filter(({ matters }) => matters);
  return (
    lines.length > 0 &&
    el(
      'div',
      { key: 'missing', class: 'paste-missing', role: 'alert' },
      el(
        'p',
        { class: 'caution' },
        t(
          'These lines connect the servers, but cannot run here. Use Edit Text to write them out as commands.',
        ),
      ),
      ...lines.map(({ line }) => el('code', {}, maskSecrets(truncateLine(line)))),
    )
  );
}

/** One line below the log while pasted commands run, or after they have stopped. */
export function pasteProgress(review: PasteReview, scene: PageScene): VNode {
  const { paste } = scene.console;
  if (paste.reachedPause) return pastePause(paste.reachedPause, review, scene);
  const isRunning = paste.state === 'running';
  return el(
    'div',
    { key: 'progress', class: 'paste-head paste-progress', 'data-state': paste.state },
    el(
      'span',
      { role: isRunning ? undefined : 'status' },
      isRunning
        ? t('Running pasted commands: {0} left', paste.steps.length)
        : t('Pasted commands that have not run: {0}', review.ticked.length + review.afterPause.length),
    ),
    isRunning && pasteButton('stop', t('Stop'), () => paste.stop()),
    !isRunning && pasteButton('discard', t('Discard'), () => paste.discard()),
    !isRunning && pasteButton('review', t('Review'), () => paste.show('review')),
  );
}

/** A server's name if it has one, and its address or port. */
function serverLabel({ aliases }: TutorialServer): string {
  const name = aliases.find((alias) => !alias.includes(':') && !isNodeId(alias) && !isContainerId(alias));
  const address = aliases.find((alias) => alias.indexOf(':') > 0);
  const [first = ''] = aliases;
  const fallbackLabel = first.startsWith(':') ? t('port {0}', first.slice(1)) : aliasLabel(first);
  return name ? aliasLabel(name) : (address ?? fallbackLabel);
}

const serverSelect = (server: TutorialServer, { snapshot, pageActions, console: model }: PageScene): VNode =>
  nodeSelect(serverLabel(server), server.node, snapshot, ({ name }) => {
    model.paste.text.assignNode(server.aliases, name);
    pageActions.redraw();
  });

const serverChoice = (server: TutorialServer, scene: PageScene): VNode =>
  el(
    'li',
    { key: server.aliases[0] ?? '' },
    el('span', { title: joinNames(server.aliases.map(aliasLabel)) }, serverLabel(server)),
    el('span', { 'aria-hidden': 'true' }, '→'),
    serverSelect(server, scene),
  );

const NO_PASSWORDS: ReadonlySet<string> = new Set();

function commandRow(
  command: PlannedCommand,

  { snapshot, pageActions, console: model }: PageScene,
): VNode {
  const { id, isTicked, nodes, line, database, replaced, target, obstacle, caution, remark } = command;
  const onChange = (event: Event): void => {
    model.paste.text.setTicked(id, (event.target as HTMLInputElement).checked);
    pageActions.redraw();
  };
  const syncChecked = (checkbox: Element): void => {
    (checkbox as HTMLInputElement).checked = isTicked;
  };
  const isOnAllSentinels =
    nodes.length > 1 &&
    command.node?.intended === 'sentinel' &&
    nodes.length === sentinelNodes(snapshot).length;
  const prompt = isOnAllSentinels ? t('on all sentinels') : nodes.map(({ name }) => name).join(', ') || '?';
  const warning = isTicked ? (obstacle ?? caution) : (caution ?? obstacle);
  const remarks = [
    target?.name,
    replaced.length > 0 && t('instead of {0}', replaced.join(' ')),
    remark && localize(remark),
  ];
  return el(
    'li',
    { key: id, class: isTicked ? undefined : 'skipped' },
    el(
      'label',
      {},
      el('input', { type: 'checkbox', on: { change: onChange }, after: syncChecked }),
      el(
        'span',
        {},
        el(
          'span',
          { class: 'sent' },
          el('span', { class: 'dim' }, `${prompt}${database ? `[${database}]` : ''}> `),
          el('b', {}, maskLine(truncateLine(line), NO_PASSWORDS).line),
        ),
        ' ',
        warning
          ? el('small', { key: 'warning', class: 'caution' }, localize(warning))
          : el('small', { key: 'remarks', class: 'dim' }, remarks.filter(Boolean).join(' · ')),
      ),
    ),
  );
}

function leftOutReasonLabel(why: LeftOutLine['why']): string {
  switch (why) {
    case 'comment':
      return t('comment');
    case 'reply':
      return t('reply');
    case 'text':
      return t('not a command');
    case 'config':
      return t('for a configuration file');
    case 'shell':
      return t('for a shell');
    case 'session':
      return t('opens or closes a prompt');
    case 'mode':
      return t('needs redis-cli in a terminal');
    case 'variable':
      return t('has a variable, a placeholder or a pipe');
    case 'quote':
      return t('a quote is not closed');
  }
}

/**
 * Lines that were left out for these reasons would have done something, so they are shown at once. The others are
 * folded.
 */
const NOTABLE_REASONS: readonly LeftOutLine['why'][] = ['config', 'shell', 'mode', 'variable', 'quote'];

const leftOutList = memo((lines: readonly LeftOutLine[], showsAll: boolean): Child => {
  const list = (listedLines: readonly LeftOutLine[]): VNode =>
    el(
      'ul',
      {},
      ...listedLines.map(({ line, why }) =>
        el(
          'li',
          {},
          el('small', {}, leftOutReasonLabel(why)),
          el('code', {}, maskSecrets(truncateLine(line))),
        ),
      ),
    );
  const notableLines = lines.filter(({ why }) => showsAll || NOTABLE_REASONS.includes(why));
  const foldedLines = showsAll ? [] : lines.filter(({ why }) => !NOTABLE_REASONS.includes(why));
  return (
    lines.length > 0 &&
    el(
      'div',
      { key: 'left-out', class: 'paste-left-out dim' },
      notableLines.length > 0 && el('p', { key: 'title' }, t('Left out:')),
      notableLines.length > 0 && list(notableLines),
      foldedLines.length > 0 &&
        el(
          'details',
          { key: 'others' },
          el('summary', {}, t('Comments, replies and other text: {0}', foldedLines.length)),
          list(foldedLines),
        ),
    )
  );
});
