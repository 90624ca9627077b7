import { window } from 'vscode';
import { PREFIX_FORM, parseRegistryPrefix } from '../../core/docker/images/registry-prefix';
import { Cancelled } from '../../core/model/failure';
import type { Command } from './command-context';
import { localize, t } from './localize';
import { settings } from './settings';

/** @returns false if the user has canceled */
export async function askForRegistryPrefix(): Promise<boolean> {
  const given = await window.showInputBox({
    title: t('Registry prefix'),
    prompt: t(
      'The address of a Docker Hub mirror that you trust, such as that of your school, company or cloud provider. Leave it empty to use Docker Hub.',
    ),
    placeHolder: 'mirror.example.com',
    value: settings.registryPrefix(),
    ignoreFocusOut: true,
    validateInput: (value) =>
      value.trim() === '' || parseRegistryPrefix(value) ? undefined : localize(PREFIX_FORM),
  });
  if (given !== undefined) await settings.setRegistryPrefix(parseRegistryPrefix(given) ?? '');
  return given !== undefined;
}

export const setRegistryPrefix: Command = async () => {
  if (!(await askForRegistryPrefix())) throw new Cancelled();
};
