import { SAMPLE_KEY_PREFIX } from '../src/core/model/sample-traffic';
import type { TopologySnapshot } from '../src/core/model/snapshot';
import type { PageTopologyAction } from '../src/protocol';
import { formatLocalNumber, t } from './l10n';
import type { VNodeChild } from './rendering/elements';
import type { RenderContext } from './state/render-context';
import { textButton } from './widgets/controls';

const serversOf = ({ nodes }: TopologySnapshot) =>
  nodes.flatMap(({ pollResult }) => (pollResult.kind === 'data' ? pollResult.server : []));

/** The sample traffic as the servers report it: it may come from another window or the command line. */
export const runningSampleTraffic = (snapshot: TopologySnapshot) =>
  serversOf(snapshot).find(({ sampleTraffic }) => sampleTraffic)?.sampleTraffic;

/** The buttons that start, change and stop sample traffic. */
export function trafficControls({
  snapshot,
  currentOutage: outage,
  engineProblem,
  pageActions,
}: RenderContext): VNodeChild[] {
  const servers = serversOf(snapshot);
  if (engineProblem || snapshot.state !== 'complete' || servers.length === 0) return [];
  const actionHandler = (action: PageTopologyAction) => () =>
    pageActions.runCommand({ name: 'topology', action });
  // Start and Stop share a key, so that the keyboard focus stays on the button.
  const toggleOptions = { key: 'traffic', kind: 'small' } as const;
  const traffic = runningSampleTraffic(snapshot);
  if (traffic) {
    const rate = formatLocalNumber(traffic.rate);
    return [
      textButton(
        traffic.hotKey ? t('Sample: {0}/s, hot key', rate) : t('Sample: {0}/s', rate),
        actionHandler('chooseTraffic'),
        { key: 'rate', kind: 'small', icon: 'chevron-down', title: t('Change the sample traffic') },
      ),
      textButton(t('Stop Traffic'), actionHandler('removeTraffic'), {
        ...toggleOptions,
        icon: 'debug-stop',
        title: t('Stop the sample traffic and delete its keys'),
      }),
    ];
  }
  if (outage) return [];
  const isEmpty = servers.every(({ keyCount: keys }) => keys === 0);
  const hasLeftoverSampleData = !isEmpty && servers.some(({ hasSampleData }) => hasSampleData);
  return [
    hasLeftoverSampleData &&
      textButton(t('Remove Sample Data'), actionHandler('removeTraffic'), { kind: 'small' }),
    textButton(t('Start Sample Traffic'), actionHandler('startTraffic'), {
      ...toggleOptions,
      ...(isEmpty && { kind: 'second' }),
      icon: 'debug-start',
      title: t('Create keys under {0} and keep reading and writing them', `${SAMPLE_KEY_PREFIX}*`),
    }),
  ];
}
