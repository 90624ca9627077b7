import { isLoopback } from '../../../core/model/addresses/addresses';
import type { ClientLocation } from '../../../core/model/connection-info';
import { passwordProblem } from '../../../core/model/secrets';
import { type AppRights, DEFAULT_APP_RIGHTS, masterNameOf } from '../../../core/model/spec';
import { masterNameProblem } from '../../../core/model/validate-spec';
import { generatePassword } from '../../../topologies/create/new-secrets';
import {
  type PromptChoice,
  type PromptStep,
  promptForText,
  runPromptSteps,
  validationError,
} from '../../core/dialogs/prompt';
import { t } from '../../core/localize';
import { settings } from '../../core/settings';
import type { WizardDraft } from './draft';

type AuthChoice = 'none' | 'generated' | 'own' | 'users';

/** Asks who may connect: anyone, anyone with the password, or users with permissions. Passwords are never shown. */
export const authenticationStep: PromptStep<WizardDraft> = async (prompt, draft) => {
  const { appRights: currentRights, ...spec } = draft.spec;
  const typedPassword = draft.isPasswordTyped ? draft.password : undefined;
  const currentPasswordChoice = typedPassword === undefined ? 'generated' : 'own';
  for (;;) {
    const authChoice = await prompt.pick<AuthChoice>({
      placeholder: t('How should clients authenticate?'),
      items: [
        { value: 'none', label: t('No password'), detail: describePortExposure() },
        {
          value: 'generated',
          label: t('Generate a password'),
          detail: t('32 letters and digits, stored only in the nodes’ own configuration files.'),
        },
        { value: 'own', label: t('Enter a password…') },
        {
          value: 'users',
          label: t('Users with rights (ACL)…'),
          detail: t('Everyone needs a user name; programs use “app”, with the rights you choose.'),
        },
      ],
      isActive: (value) =>
        value === (draft.spec.auth === 'password' ? currentPasswordChoice : draft.spec.auth),
    });
    if (authChoice === undefined) return undefined;
    if (authChoice === 'none') return { ...draft, spec: { ...spec, auth: 'none' }, password: undefined };
    if (authChoice === 'users') {
      const chosenRights = await askAppRights(prompt.title, currentRights);
      if (chosenRights)
        return { ...draft, spec: { ...spec, auth: 'users', appRights: chosenRights }, password: undefined };
      continue;
    }
    const password =
      authChoice === 'generated' ? generatePassword() : await askForPassword(prompt.title, typedPassword);
    if (password !== undefined)
      return {
        ...draft,
        spec: { ...spec, auth: 'password' },
        password,
        isPasswordTyped: authChoice === 'own',
      };
  }
};

function describePortExposure(): string {
  const { publishOn } = settings.containers();
  return isLoopback(publishOn)
    ? t('Ports are reachable from this machine only.')
    : t('Ports are open to everyone who can reach this machine on {0}.', publishOn);
}

function askForPassword(title: string, currentPassword = ''): Promise<string | undefined> {
  return promptForText(title, {
    prompt: t('Password of every data node (requirepass, masterauth)'),
    value: currentPassword,
    isPassword: true,
    validate: (input) => validationError(passwordProblem(input)),
  });
}

/** Asks what applications may do, which log in as the user `app`. */
function askAppRights(
  title: string,
  currentRights: AppRights = DEFAULT_APP_RIGHTS,
): Promise<AppRights | undefined> {
  const step: PromptStep<AppRights> = (prompt, selected) =>
    prompt.pick<AppRights>({
      placeholder: t('What may your programs do?'),
      items: rightsChoices(),
      isActive: (value) => value === selected,
    });
  return runPromptSteps({ title, isNested: true }, [step], currentRights);
}

const rightsChoices = (): PromptChoice<AppRights>[] => [
  {
    value: 'readWrite',
    label: t('Read and write'),
    detail: t('No administrative or dangerous commands such as KEYS or FLUSHALL.'),
  },
  {
    value: 'readOnly',
    label: t('Read only'),
    detail: t('Programs cannot write to any node, not even to a master.'),
  },
  { value: 'full', label: t('Everything'), detail: t('Includes administration: as risky as no password.') },
];

export const tlsStep: PromptStep<WizardDraft> = async (prompt, draft) => {
  const useTls = await prompt.pick<boolean>({
    placeholder: t('Use TLS?'),
    items: [
      { value: false, label: t('No TLS'), detail: t('Clients connect without encryption.') },
      {
        value: true,
        label: t('TLS only'),
        detail: t(
          'Uses a certificate authority created for this topology. Clients need the CA certificate, which you can export.',
        ),
      },
    ],
    isActive: (value) => value === (draft.spec.tls === true),
  });
  if (useTls === undefined) return undefined;
  const { tls: _, ...specWithoutTls } = draft.spec;
  return { ...draft, spec: useTls ? { ...draft.spec, tls: true } : specWithoutTls };
};

/** Asks where clients run, because cluster nodes and sentinels send them to other nodes' addresses. */
export const clientLocationStep: PromptStep<WizardDraft> = async (prompt, draft) => {
  const { spec } = draft;
  if (spec.shape === 'replication') return draft;
  const isCluster = spec.shape === 'cluster';
  const clientLocation = await prompt.pick<ClientLocation>({
    placeholder: t('Where do your clients run?'),
    items: [
      {
        value: 'containers',
        label: t('In containers'),
        detail: isCluster
          ? t('Nodes redirect clients to the addresses of their containers.')
          : t('Sentinels give clients the addresses of containers. Each node has its own address.'),
      },
      {
        value: 'host',
        label: t('On this machine'),
        detail: isCluster
          ? t('Nodes redirect clients to 127.0.0.1 and their published ports.')
          : t(
              'Sentinels give clients 127.0.0.1. All nodes share one network address, so you cannot disconnect a single node.',
            ),
      },
    ],
    isActive: (value) => value === (spec.clients ?? 'containers'),
  });
  return clientLocation && { ...draft, spec: { ...spec, clients: clientLocation } };
};

export const masterNameStep: PromptStep<WizardDraft> = async (prompt, draft) => {
  const { spec } = draft;
  if (spec.shape !== 'sentinel') return draft;
  const input = await prompt.inputText({
    prompt: t('The name by which clients ask the sentinels for the master, such as mymaster.'),
    value: masterNameOf(spec),
    validate: (name) => validationError(masterNameProblem(name.trim())),
  });
  if (input === undefined) return undefined;
  const { masterName: _, ...specWithoutName } = spec;
  const masterName = input.trim();
  return { ...draft, spec: masterName === spec.name ? specWithoutName : { ...spec, masterName } };
};
