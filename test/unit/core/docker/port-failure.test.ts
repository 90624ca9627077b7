import type Dockerode from 'dockerode';
import { expect, test } from 'vitest';
import {
  explainPortFailure,
  withAdviceForAutomaticPorts,
  withAdviceForFixedPorts,
} from '../../../../src/core/docker/containers/port-holders';
import { toEngineFailure } from '../../../../src/core/docker/engine-errors';
import { type Failure, formatFailure } from '../../../../src/core/model/failure';
import { text } from '../../../../src/core/model/text';
import { LABEL } from '../../../../src/core/stored/labels';

const publishing = (Id: string, State: string, Labels: Record<string, string>) => ({
  port: 7007,
  container: { Id, State, Labels, Names: [`/${Id}`] } as Dockerode.ContainerInfo,
});
const node = publishing('ef7e', 'created', { [LABEL.name]: 'demo', [LABEL.node]: 'demo-7007' });

const failureOf = (message: string, portsInUse = [node]): Failure =>
  explainPortFailure(
    toEngineFailure({ name: 'here' }, text('It failed'), new Error(message)),
    'ef7e',
    portsInUse,
  );

const IN_USE = 'listen tcp4 127.0.0.1:7007: bind: address already in use';
const ENDPOINT = 'driver failed programming external connectivity on endpoint demo-7007 (8157b7)';
const DESKTOP =
  'Ports are not available: exposing port TCP 127.0.0.1:7007 -> 0.0.0.0:0: listen tcp 127.0.0.1:7007';
const FIRST_SENTENCE = 'demo-7007 could not be started, because port 7007 is in use.';

test.each([
  `${ENDPOINT}: Error starting userland proxy: ${IN_USE}`,
  `${ENDPOINT}: Bind for 0.0.0.0:7007 failed: port is already allocated`,
  `${ENDPOINT}: failed to bind host port for 127.0.0.1:7007:172.17.0.2:6379/tcp: address already in use`,
  `${ENDPOINT}: failed to bind host port [::]:7007/tcp: address already in use`,
  `${DESKTOP}: bind: Only one usage of each socket address (protocol/network address/port) is normally permitted.`,
  `rootlessport ${IN_USE}`,
  'cannot listen on the TCP port: listen tcp4 :7007: bind: address already in use',
  "pasta failed with exit code 1:\nFailed to bind port 7007 (Address already in use) for option '-t 7007'",
  'pasta failed with exit code 1:\nListen failed for HOST TCP port 127.0.0.1/7007: Address already in use',
])('the node and the port are named in place of “%s”', (message) => {
  const failure = failureOf(message);
  expect(formatFailure(failure)).toBe(
    `${FIRST_SENTENCE} Choose other ports, or stop the program that uses it.`,
  );
  expect(failure.remedies).toEqual(['choosePorts', 'retry']);
  expect(failure.cause).toHaveProperty('why', message);
});

test('other ports are only suggested where the user can choose them', () => {
  expect(formatFailure(withAdviceForFixedPorts(failureOf(IN_USE)))).toBe(
    `${FIRST_SENTENCE} Stop the program that uses it, then try again.`,
  );
  const ofAddition = withAdviceForAutomaticPorts(failureOf(IN_USE));
  expect(formatFailure(ofAddition)).toBe(
    `${FIRST_SENTENCE} Try again to use other ports. If this port is chosen again, stop the program that uses it.`,
  );
  expect(ofAddition.remedies).toEqual(['retry']);
});

test('a container that has the port is named', () => {
  const failure = failureOf(IN_USE, [node, publishing('web', 'running', {})]);
  for (const one of [failure, withAdviceForFixedPorts(failure)])
    expect(formatFailure(one)).toBe(
      `${FIRST_SENTENCE} Port 7007 belongs to the container web. Stop it, then try again.`,
    );
});

test('a container that publishes the ports of all nodes is not taken for a node', () =>
  expect(failureOf(IN_USE, [publishing('ef7e', 'created', { [LABEL.name]: 'demo' })]).message).toBe(
    'Port 7007 is in use',
  ));

test('no program is blamed for a port that is unavailable for another reason', () => {
  const reserved = failureOf(
    `${DESKTOP}: bind: An attempt was made to access a socket in a way forbidden by its access permissions.`,
  );
  expect(formatFailure(withAdviceForFixedPorts(reserved))).toMatch(
    /^demo-7007 could not be started, because port 7007 is not available\. Windows has reserved this port\. "netsh/,
  );
  expect(formatFailure(failureOf('listen tcp4 127.0.0.1:7007: bind: permission denied'))).toBe(
    'demo-7007 could not be started, because port 7007 is not available: permission denied. Choose other ports.',
  );
});

test('the engine’s words stay if they name no port', () =>
  expect(failureOf('Address already in use').message).toBe('It failed: Address already in use'));
