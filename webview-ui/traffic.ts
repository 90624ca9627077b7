import { SAMPLE_PREFIX } from '../src/core/model/sample-traffic';
import type { TopologyAction } from '../src/protocol';
import { number, t } from './l10n';
import type { Child } from './rendering/elements';
import type { Scene } from './state/scene';
import { textButton } from './widgets/controls';

/** The buttons for sample traffic, as the servers report it: it may come from another window or the command line. */
export function trafficControls({ snapshot, outage, trouble, act }: Scene): Child[] {
  const servers = snapshot.nodes.flatMap(({ answer }) => (answer.kind === 'data' ? answer.server : []));
  if (trouble || snapshot.state !== 'complete' || servers.length === 0) return [];
  const run = (action: TopologyAction) => () => act.call({ name: 'topology', action });
  // Start and Stop share a key, so that the keyboard focus stays on the button.
  const toggle = { key: 'traffic', kind: 'small' } as const;
  const traffic = servers.find(({ sampleTraffic }) => sampleTraffic)?.sampleTraffic;
  if (traffic) {
    const rate = number(traffic.rate);
    return [
      textButton(
        traffic.hotKey ? t('Sample: {0}/s, hot key', rate) : t('Sample: {0}/s', rate),
        run('chooseTraffic'),
        { key: 'rate', kind: 'small', icon: 'chevron-down', title: t('Change the sample traffic') },
      ),
      textButton(t('Stop Traffic'), run('removeTraffic'), {
        ...toggle,
        icon: 'debug-stop',
        title: t('Stop the sample traffic and delete its keys'),
      }),
    ];
  }
  if (outage) return [];
  const isEmpty = servers.every(({ keys }) => keys === 0);
  const isLeftOver = !isEmpty && servers.some(({ hasSampleData }) => hasSampleData);
  return [
    isLeftOver && textButton(t('Remove Sample Data'), run('removeTraffic'), { kind: 'small' }),
    textButton(t('Start Sample Traffic'), run('startTraffic'), {
      ...toggle,
      ...(isEmpty && { kind: 'second' }),
      icon: 'debug-start',
      title: t('Create keys under {0} and keep reading and writing them', `${SAMPLE_PREFIX}*`),
    }),
  ];
}
