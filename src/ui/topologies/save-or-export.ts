import { topologyCapabilities } from '../../core/model/capabilities';
import { text } from '../../core/model/text';
import type { Command } from '../core/command-context';
import { pickShownTopology } from '../core/dialogs/pick';
import { pickUnlessSingle } from '../core/dialogs/quick-pick';
import { t } from '../core/localize';
import { copyDiagnosis } from '../diagnosis/repair';
import { saveReport } from '../diagnosis/report';
import { exportForms, exportTopology } from './export';
import { saveAsFile } from './topology-file-commands';

/** Explains the ways to save or export a topology that are possible now, and runs the chosen one. */
export const saveOrExport: Command = async (from, args) => {
  const topology = await pickShownTopology(from, args, text('Select a topology to export'));
  const { id } = topology;
  const context = from.at(id);
  const can = topologyCapabilities(topology);
  const report = {
    label: t('Report'),
    detail: t('A Markdown file to read or hand in: how it was built, its checks, and its exercise.'),
    run: () => saveReport(context, [id]),
  };
  const file = {
    label: t('Topology file'),
    detail: t('A short JSON file for your repository, from which Topology Lab creates it again.'),
    run: () => saveAsFile(context, [id]),
  };
  const exports = exportForms().map((item) => ({
    ...item,
    run: () => exportTopology(context, [id, item.form]),
  }));
  const diagnostics = {
    label: t('Diagnostics'),
    detail: t('Copies its state and findings to the clipboard, without secrets, to ask for help.'),
    run: () => copyDiagnosis(context, [id]),
  };
  const items = [
    ...(can.includes('verifiable') ? [report, file, ...exports] : can.includes('removable') ? [report] : []),
    diagnostics,
  ];
  const placeHolder = t('Select what to save of {0}. None of these includes its keys.', topology.name);
  await (await pickUnlessSingle(items, { placeHolder, matchOnDetail: true })).run();
};
