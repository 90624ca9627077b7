import { nameWithin } from '../../src/core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import { hasContainer, observedRole } from '../../src/core/model/topology';
import { t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import { textButton } from '../widgets/controls';
import { focusConsole, setValue } from './fields';

/** The buttons disappear with what they act on, so the focus returns to the input. */
export const pasteButton = (
  key: string,
  label: string,
  click: () => void,
  isPrimary = false,
  disabled = false,
): VNode =>
  textButton(
    label,
    () => {
      click();
      focusConsole();
    },
    { key, kind: isPrimary ? 'primary' : 'second', disabled },
  );

function withRole(name: string, node: NodeSnapshot): string {
  const role = observedRole(node);
  if (role === 'master') return `${name} · ${t('master')}`;
  return role === 'replica' ? `${name} · ${t('replica')}` : name;
}

export function nodeSelect(
  label: string,
  chosen: NodeSnapshot | undefined,
  topology: TopologySnapshot,
  choose: (node: NodeSnapshot) => void,
): VNode {
  const { nodes } = topology;
  const change = (event: Event): void => {
    const node = nodes.find(({ name }) => name === (event.target as HTMLSelectElement).value);
    if (node) choose(node);
  };
  // Until some are connected, all nodes are masters.
  const hasRoles = nodes.some((node) => observedRole(node) === 'replica');
  return el(
    'select',
    {
      key: 'node',
      'aria-label': t('Node for {0}', label),
      on: { change },
      after: (select) => setValue(select, chosen?.name ?? ''),
    },
    !chosen && el('option', { key: '', value: '' }, t('Choose…')),
    ...nodes.filter(hasContainer).map((node) => {
      const name = nameWithin(node, topology);
      return el('option', { key: node.name, value: node.name }, hasRoles ? withRole(name, node) : name);
    }),
  );
}
