import { window } from 'vscode';
import { parseRegistryPrefix, REGISTRY_PREFIX_ADVICE } from '../../core/docker/images/registry-prefix';
import { Cancelled } from '../../core/model/failure';
import type { CommandHandler } from './command-context';
import { localize, t } from './localize';
import { settings } from './settings';

/** @returns false if the user has canceled */
export async function askForRegistryPrefix(): Promise<boolean> {
  const input = await window.showInputBox({
    title: t('Registry prefix'),
    prompt: t(
      'The address of a Docker Hub mirror that you trust, such as that of your school, company or cloud provider. Leave it empty to use Docker Hub.',
    ),
    placeHolder: 'mirror.example.com',
    value: settings.registryPrefix(),
    ignoreFocusOut: true,
    validateInput: (value) =>
      value.trim() === '' || parseRegistryPrefix(value) ? undefined : localize(REGISTRY_PREFIX_ADVICE),
  });
  if (input !== undefined) await settings.setRegistryPrefix(parseRegistryPrefix(input) ?? '');
  return input !== undefined;
}

export const setRegistryPrefixCommand: CommandHandler = async () => {
  if (!(await askForRegistryPrefix())) throw new Cancelled();
};
