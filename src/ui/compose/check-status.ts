import { type Disposable, languages, Uri, window } from 'vscode';
import type { CommandId } from '../command-ids';
import { t } from '../core/localize';
import type { CheckedProject } from './checked-project';

const COMMAND: CommandId = 'redisTopologyLab.checkCompose';

/** Says in the language status of a project's files what was checked, and leads to what was not. */
export class CheckStatus implements Disposable {
  readonly #item = languages.createLanguageStatusItem('redisTopologyLab.lint', []);

  show(projects: readonly CheckedProject[]): void {
    const document = window.activeTextEditor?.document;
    const project = document && projects.find((one) => one.matters && one.reads(document.uri.toString()));
    const result = project?.lint?.result;
    this.#item.selector = document && result ? { scheme: 'file', language: document.languageId } : [];
    if (!project || !result) return;
    this.#item.name = t('Redis Topologies');
    this.#item.text = result.notChecked.length > 0 ? t('Redis: partly checked') : t('Redis: checked');
    this.#item.command = { title: t('Show Details'), command: COMMAND, arguments: [Uri.file(project.file)] };
  }

  dispose(): void {
    this.#item.dispose();
  }
}
