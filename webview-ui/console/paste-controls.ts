import { shortNodeName } from '../../src/core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import { hasContainer, observedRole } from '../../src/core/model/topology';
import { t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import { textButton } from '../widgets/controls';
import { focusConsole, setFieldValue } from './fields';

/** The buttons disappear with what they act on, so the focus returns to the input. */
export const pasteActionButton = (
  key: string,
  label: string,
  onClick: () => void,
  isPrimary = false,
  disabled = false,
): VNode =>
  textButton(
    label,
    () => {
      onClick();
      focusConsole();
    },
    { key, kind: isPrimary ? 'primary' : 'second', disabled },
  );

function nameWithRole(name: string, node: NodeSnapshot): string {
  const role = observedRole(node);
  if (role === 'master') return `${name} · ${t('master')}`;
  return role === 'replica' ? `${name} · ${t('replica')}` : name;
}

export function pasteNodeSelect(
  label: string,
  selectedNode: NodeSnapshot | undefined,
  topology: TopologySnapshot,
  onSelect: (node: NodeSnapshot) => void,
): VNode {
  const { nodes } = topology;
  const onChange = (event: Event): void => {
    const node = nodes.find(({ name }) => name === (event.target as HTMLSelectElement).value);
    if (node) onSelect(node);
  };
  // Until some are connected, all nodes are masters.
  const hasRoles = nodes.some((node) => observedRole(node) === 'replica');
  return el(
    'select',
    {
      key: 'node',
      'aria-label': t('Node for {0}', label),
      on: { change: onChange },
      afterRender: (select) => setFieldValue(select, selectedNode?.name ?? ''),
    },
    !selectedNode && el('option', { key: '', value: '' }, t('Choose…')),
    ...nodes.filter(hasContainer).map((node) => {
      const name = shortNodeName(node, topology);
      return el('option', { key: node.name, value: node.name }, hasRoles ? nameWithRole(name, node) : name);
    }),
  );
}
