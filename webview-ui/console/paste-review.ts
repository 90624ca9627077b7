import { maskSecrets } from '../../src/core/model/mask';
import { sentinelNodes } from '../../src/core/model/topology';
import { maskPasswordsInLine } from '../../src/learn/console/hide-passwords';
import {
  formatServerAlias,
  isClusterNodeId,
  isContainerId,
  isPlaceholderAlias,
} from '../../src/learn/paste/aliases';
import { PASTE_LIMITS } from '../../src/learn/paste/lines';
import type { TutorialServer } from '../../src/learn/paste/match-servers';
import { warnOfMissingReplicas } from '../../src/learn/paste/missing-replicas';
import type { SkippedPasteLine } from '../../src/learn/paste/paste';
import type { PlannedPasteCommand } from '../../src/learn/paste/plan-paste';
import { joinNames, localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { memoizeLast } from '../rendering/memo';
import type { RenderContext } from '../state/render-context';
import { followLatestConsoleEntry } from './log';
import { pasteActionButton, pasteNodeSelect } from './paste-controls';
import { multipleMastersWarning, pastePauseDescription, pastePausePanel } from './paste-pause';
import { type PasteReview, serversToAskAbout } from './pasted-text';

/** A range of slots that an old server needs spelled out has thousands of words. */
const MAX_SHOWN_CHARACTERS = 2000;

const truncateLine = (line: string): string =>
  line.length > MAX_SHOWN_CHARACTERS ? `${line.slice(0, MAX_SHOWN_CHARACTERS)}…` : line;

export const pasteReviewSummary = ({
  commands,
  commandsAfterPause,
  skippedLines: leftOut,
}: PasteReview): string =>
  leftOut.length === 0
    ? t('Found {0} commands', commands.length + commandsAfterPause.length)
    : t(
        'Found {0} commands; lines left out: {1}',
        commands.length + commandsAfterPause.length,
        leftOut.length,
      );

/** What a paste would do, in place of the log. */
export function pasteReviewPanel(review: PasteReview, context: RenderContext): VNode {
  const { consoleModel: model } = context;
  const { pasteController: paste } = model;
  const {
    commands,
    tickedCommands,
    mentionedServers,
    skippedLines: leftOut,
    nextPause: pause,
    commandsAfterPause,
  } = review;
  const run = (): void => {
    followLatestConsoleEntry();
    void paste.runTickedCommands();
  };
  const serversToChooseFor = serversToAskAbout(review).sort(byLabel);
  const matchedServers = mentionedServers
    .filter(({ aliases, node }) => node && !aliases.includes(node.name) && !aliases.some(isPlaceholderAlias))
    .sort(byLabel);
  const runLabel =
    tickedCommands.length === 0 && pause ? t('Continue') : t('Run {0} commands', tickedCommands.length);
  return el(
    'div',
    { key: 'paste', class: 'paste', role: 'group', 'aria-label': t('Pasted text') },
    el(
      'div',
      { key: 'head', class: 'paste-head' },
      el('b', {}, pasteReviewSummary(review)),
      pasteActionButton('edit', t('Edit Text'), () => model.editPaste()),
      pasteActionButton('discard', t('Discard'), () => paste.discard()),
      (commands.length > 0 || pause) && pasteActionButton('run', runLabel, run, true, !paste.canRun),
    ),
    el(
      'div',
      { key: 'body', class: 'paste-body', tabindex: '0' },
      review.isTooLarge && tooLargeWarning(),
      skippedSetupLinesWarning(leftOut),
      tickedCommands.length > 0 && multipleMastersWarning(review),
      ...(paste.hasStartedRunning
        ? []
        : warnOfMissingReplicas(
            { ...review, commands: [...commands, ...commandsAfterPause] },
            context.snapshot,
          )
      ).map((warning, i) =>
        el('p', { key: `replica${i}`, class: 'paste-missing caution', role: 'alert' }, localize(warning)),
      ),
      serversToChooseFor.length > 0 &&
        el(
          'table',
          { key: 'questions', class: 'paste-questions' },
          el('caption', {}, t('Which node does the text mean?')),
          el(
            'tbody',
            {},
            ...serversToChooseFor.map((server) =>
              el(
                'tr',
                { key: server.aliases[0] ?? '', class: server.node ? undefined : 'open' },
                el('th', { scope: 'row' }, serverLabel(server)),
                el('td', {}, serverSelect(server, context)),
              ),
            ),
          ),
        ),
      matchedServers.length > 0 &&
        el(
          'ul',
          {
            key: 'servers',
            class: 'paste-servers',
            'aria-label': t('The tutorial’s servers, and your nodes'),
          },
          ...matchedServers.map((server) => serverMappingItem(server, context)),
        ),
      commands.length > 0 &&
        el(
          'ol',
          { key: 'commands', class: 'paste-commands' },
          ...commands.map((command) => commandRow(command, context)),
        ),
      pause &&
        el(
          'p',
          { key: 'pause', class: 'paste-later' },
          ...pastePauseDescription(pause),
          el('br', {}),
          el(
            'span',
            { class: 'dim' },
            t('The run pauses for you. Commands to review afterwards: {0}', commandsAfterPause.length),
          ),
        ),
      leftOutLinesList(leftOut, commands.length === 0 && !pause),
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
function skippedSetupLinesWarning(leftOut: readonly SkippedPasteLine[]): VNodeChild {
  const lines = leftOut.filter(({ affectsTopology: matters }) => matters);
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
export function pasteProgressLine(review: PasteReview, context: RenderContext): VNode {
  const { pasteController: paste } = context.consoleModel;
  if (paste.reachedPause) return pastePausePanel(paste.reachedPause, review, context);
  const isRunning = paste.state === 'running';
  return el(
    'div',
    { key: 'progress', class: 'paste-head paste-progress', 'data-state': paste.state },
    el(
      'span',
      { role: isRunning ? undefined : 'status' },
      isRunning
        ? t('Running pasted commands: {0} left', paste.remainingLines.length)
        : t(
            'Pasted commands that have not run: {0}',
            review.tickedCommands.length + review.commandsAfterPause.length,
          ),
    ),
    isRunning && pasteActionButton('stop', t('Stop'), () => paste.stop()),
    !isRunning && pasteActionButton('discard', t('Discard'), () => paste.discard()),
    !isRunning && pasteActionButton('review', t('Review'), () => paste.show('review')),
  );
}

/** A server's name if it has one, and its address or port. */
function serverLabel({ aliases }: TutorialServer): string {
  const name = aliases.find(
    (alias) => !alias.includes(':') && !isClusterNodeId(alias) && !isContainerId(alias),
  );
  const address = aliases.find((alias) => alias.indexOf(':') > 0);
  const [first = ''] = aliases;
  const fallbackLabel = first.startsWith(':') ? t('port {0}', first.slice(1)) : formatServerAlias(first);
  return name ? formatServerAlias(name) : (address ?? fallbackLabel);
}

const serverSelect = (
  server: TutorialServer,
  { snapshot, pageActions, consoleModel: model }: RenderContext,
): VNode =>
  pasteNodeSelect(serverLabel(server), server.node, snapshot, ({ name }) => {
    model.pasteController.pastedText.assignNode(server.aliases, name);
    pageActions.redraw();
  });

const serverMappingItem = (server: TutorialServer, context: RenderContext): VNode =>
  el(
    'li',
    { key: server.aliases[0] ?? '' },
    el('span', { title: joinNames(server.aliases.map(formatServerAlias)) }, serverLabel(server)),
    el('span', { 'aria-hidden': 'true' }, '→'),
    serverSelect(server, context),
  );

const NO_PASSWORDS: ReadonlySet<string> = new Set();

function commandRow(
  command: PlannedPasteCommand,

  { snapshot, pageActions, consoleModel: model }: RenderContext,
): VNode {
  const {
    id,
    isChecked,
    nodes,
    line,
    database,
    replacedWords: replaced,
    argumentNode: target,
    whyCannotRun: obstacle,
    reasonToSkip: caution,
    remark,
  } = command;
  const onChange = (event: Event): void => {
    model.pasteController.pastedText.setTicked(id, (event.target as HTMLInputElement).checked);
    pageActions.redraw();
  };
  const syncChecked = (checkbox: Element): void => {
    (checkbox as HTMLInputElement).checked = isChecked;
  };
  const isOnAllSentinels =
    nodes.length > 1 &&
    command.node?.intendedRole === 'sentinel' &&
    nodes.length === sentinelNodes(snapshot).length;
  const prompt = isOnAllSentinels ? t('on all sentinels') : nodes.map(({ name }) => name).join(', ') || '?';
  const warning = isChecked ? (obstacle ?? caution) : (caution ?? obstacle);
  const remarks = [
    target?.name,
    replaced.length > 0 && t('instead of {0}', replaced.join(' ')),
    remark && localize(remark),
  ];
  return el(
    'li',
    { key: id, class: isChecked ? undefined : 'skipped' },
    el(
      'label',
      {},
      el('input', { type: 'checkbox', on: { change: onChange }, afterRender: syncChecked }),
      el(
        'span',
        {},
        el(
          'span',
          { class: 'sent' },
          el('span', { class: 'dim' }, `${prompt}${database ? `[${database}]` : ''}> `),
          el('b', {}, maskPasswordsInLine(truncateLine(line), NO_PASSWORDS).line),
        ),
        ' ',
        warning
          ? el('small', { key: 'warning', class: 'caution' }, localize(warning))
          : el('small', { key: 'remarks', class: 'dim' }, remarks.filter(Boolean).join(' · ')),
      ),
    ),
  );
}

function leftOutReasonLabel(why: SkippedPasteLine['why']): string {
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
const NOTABLE_REASONS: readonly SkippedPasteLine['why'][] = ['config', 'shell', 'mode', 'variable', 'quote'];

const leftOutLinesList = memoizeLast((lines: readonly SkippedPasteLine[], showsAll: boolean): VNodeChild => {
  const list = (listedLines: readonly SkippedPasteLine[]): VNode =>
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
