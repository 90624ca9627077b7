import { Uri, window } from 'vscode';
import { explainTopology, reportTopology } from '../../app/report';
import { markdownText } from '../../app/reports/document';
import { plainName } from '../../domain/export/blueprint';
import { Cancelled } from '../../domain/failure';
import { text } from '../../domain/text';
import type { Command } from '../command-context';
import { localize, t } from '../localize';
import { showMarkdown } from '../report-documents';
import { firstFolder, placeOf, writeChosenFile } from './chosen-files';
import { pickTopology } from './pick';
import { withNotificationProgress } from './progress';
import { mayWrite } from './repair';

/** Shows the commands that would connect a topology's nodes by hand, and explains their configuration. */
export const howBuilt: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select a topology'), 'removable');
  const title = t('How {0} was built', topology.name);
  const document = await withNotificationProgress(context.log, title, true, (operation) =>
    explainTopology(context, topology.id, operation),
  );
  await context.showReport(title, document);
};

/** Verifies a topology, saves a report on it as Markdown, and opens that. */
export const saveReport: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select a topology'), 'verifiable');
  const writes = topology.origin === 'created' || (await mayWrite(topology));
  const title = t('Report on {0}', topology.name);
  const target = await window.showSaveDialog({
    title,
    filters: { Markdown: ['md'] },
    defaultUri: Uri.joinPath(firstFolder(), `${plainName(topology.name)}-report.md`),
  });
  if (!target) throw new Cancelled();
  const { document } = await withNotificationProgress(context.log, title, true, (operation) =>
    reportTopology(context, topology, writes, operation),
  );
  await writeChosenFile(target, markdownText(document, localize), 0o644);
  window.setStatusBarMessage(t('Saved {0}', placeOf(target)), 5000);
  await showMarkdown(target);
};
