import { beforeEach, expect, test, vi } from 'vitest';
import { Cancelled, Failure } from '../../../../../src/core/model/failure';
import type { SwarmMachineInfo } from '../../../../../src/core/model/machines';
import type { UnreachableMachine } from '../../../../../src/core/model/snapshot';
import type { Spec } from '../../../../../src/core/model/spec';
import { text } from '../../../../../src/core/model/text';
import { runPromptSteps } from '../../../../../src/ui/core/dialogs/prompt';
import { authenticationStep } from '../../../../../src/ui/topologies/wizard/access';
import { initialWizardDraft } from '../../../../../src/ui/topologies/wizard/draft';
import type { WizardCorrection } from '../../../../../src/ui/topologies/wizard/wizard';
import { SUMMARY_STEP_INDEX, wizardSteps } from '../../../../../src/ui/topologies/wizard/wizard';
import { beginShowing, input, inputsShown } from '../../../../fixtures/offline/fake-vscode';

const moved = (spec: Spec): Spec =>
  spec.shape === 'sentinel' ? { ...spec, firstSentinelPort: 26400 } : { ...spec, firstPort: 7010 };

interface Around {
  needsHostClients?: boolean;
  taken?: string[];
  images?: string[];
  machines?: string[];
  absentMachines?: readonly UnreachableMachine[];
  machineFacts?: readonly SwarmMachineInfo[];
  ports?: (spec: Spec) => Promise<Spec>;
  correction?: WizardCorrection;
}

async function run({ correction, ...around }: Around = {}) {
  const taken = around.taken ?? [];
  const surroundings = {
    defaultImage: 'redis:8',
    respondingMachineNames: around.machines ?? [],
    unreachableMachines: around.absentMachines ?? [],
    machineFacts: around.machineFacts ?? [],
    reachesOnlyPublishedPorts: around.needsHostClients ?? false,
    listTakenNames: async () => taken,
    listLocalImages: async () => around.images ?? ['redis:8.0', 'redis:7.0', 'ubuntu:24.04'],
    withFreePorts: around.ports ?? (async (spec: Spec) => spec),
    describePortRangeOwner: async () => undefined,
  };
  const sequence = { title: 'Create Topology', firstStep: correction && SUMMARY_STEP_INDEX };
  const steps = wizardSteps(surroundings, correction);
  const draft = await runPromptSteps(sequence, steps, correction?.draft ?? initialWizardDraft(taken));
  if (!draft) throw new Error('went back from the first step');
  return draft;
}

let seen = 0;

/** Waits for the next input that the wizard shows. */
const next = () => input(++seen);

beforeEach(() => {
  beginShowing();
  seen = 0;
});

test('pressing Enter twice gives a replication topology with one master, two replicas and the default image', async () => {
  const done = run();
  for (let n = 1; n <= 2; n++) {
    const asked = await input(n);
    expect([asked.title, asked.step, asked.totalSteps]).toEqual(['Create Topology', n, 2]);
    expect(asked.buttons).toHaveLength(n === 1 ? 0 : 1);
    asked.enter();
  }
  const { spec, password } = await done;
  expect(spec).toMatchObject({ shape: 'replication', name: 'demo', replicas: 2, image: 'redis:8' });
  expect(spec).toMatchObject({ firstPort: 6379, auth: 'none', persistence: 'aof' });
  expect(password).toBeUndefined();
});

test('a taken name and taken ports are found, and free ones are filled in', async () => {
  const done = run({ taken: ['demo', 'orders'], ports: async (spec) => moved(spec) });
  (await next()).choose('Cluster');
  (await next()).choose('Name');
  const name = await next();
  expect(name.value).toBe('demo-2');
  name.type('orders');
  name.enter();
  await vi.waitFor(() => expect(name.validationMessage?.message).toContain('orders-2 is available'));
  expect(inputsShown()).toBe(3);
  name.type('shop');
  name.enter();
  const last = await next();
  expect(last.items[0]?.detail).toContain('ports 7010–7015');
  last.enter();
  expect((await done).spec).toMatchObject({
    name: 'shop',
    masters: 3,
    replicasPerMaster: 1,
    firstPort: 7010,
  });
});

test('on a Swarm, it says which machine gets what', async () => {
  const absentMachines = [
    { name: 'four', address: '10.0.0.4', state: 'down' },
    { name: 'five', address: '10.0.0.5', state: 'unreachable' },
  ] as const;
  const done = run({ machines: ['one', 'two', 'three'], absentMachines });
  (await next()).choose('Sentinel');
  const last = await next();
  expect(last.items[4]?.detail?.split(' · ')).toEqual([
    'one: 1 master, 1 sentinel',
    'two, three: 1 replica, 1 sentinel each',
    'four: no nodes, because this machine is not responding',
    'five: no nodes, because no working Docker context (such as ssh://10.0.0.5) points to this machine',
  ]);
  last.enter();
  await done;
});

test('on a Swarm, it warns of public addresses and of different versions of Docker', async () => {
  const machineFacts = [
    { name: 'one', address: '10.0.0.1', version: '20.10.24' },
    { name: 'two', address: '203.0.113.2', version: '27.3.1' },
    { name: 'silent', address: '203.0.113.3', version: '27.3.1' },
  ];
  const done = run({ machines: ['one', 'two'], machineFacts });
  (await next()).enter();
  const last = await next();
  expect(last.items.slice(5, -1).map(({ detail }) => detail)).toEqual([
    'Use TLS under More options. Machines with a public address: two',
    'Update Docker on these machines if nodes cannot reach each other: one (20.10.24), two (27.3.1)',
  ]);
  last.enter();
  await done;
});

test('Back returns to the step before with what was answered there', async () => {
  const done = run();
  (await next()).choose('Sentinel');
  (await next()).choose('Name');
  const name = await next();
  name.type('sessions');
  name.enter();
  (await next()).back();
  const before = await next();
  expect(before.activeItems[0]?.label).toContain('Sentinel');
  before.enter();
  const again = await next();
  expect([again.step, again.items[1]?.description]).toEqual([2, 'sessions']);
  again.back();
  const shape = await next();
  shape.escape();
  await expect(done).rejects.toBeInstanceOf(Cancelled);
});

test('a size of the user’s own is asked number by number, with its limits', async () => {
  const done = run();
  (await next()).choose('Cluster');
  (await next()).choose('Nodes');
  (await next()).choose('Other…');
  const masters = await next();
  masters.type('0');
  masters.enter();
  await vi.waitFor(() => expect(masters.validationMessage?.severity).toBe(3));
  expect(masters.validationMessage?.message).toContain('At least 1 master');
  masters.type('4');
  masters.enter();
  (await next()).back();
  (await next()).enter();
  const replicas = await next();
  replicas.type('2');
  replicas.enter();
  (await next()).enter();
  expect((await done).spec).toMatchObject({ masters: 4, replicasPerMaster: 2 });
});

test('users with rights take the place of a password; going back from the rights asks again', async () => {
  const done = run();
  (await next()).enter();
  (await next()).choose('More options');
  (await next()).choose('Password or users');
  (await next()).choose('Users with rights');
  (await next()).back();
  (await next()).choose('Users with rights');
  (await next()).choose('Read only');
  const menu = await next();
  expect(menu.items.find((i) => i.label === 'Password or users')?.description).toBe('users; app: read only');
  expect(menu.items[0]?.detail).toContain('users; app: read only');
  menu.choose('Create');
  const { spec, password } = await done;
  expect(spec).toMatchObject({ auth: 'users', appRights: 'readOnly' });
  expect(password).toBeUndefined();
});

test('more options: each shows its value, changes it, and is kept when going back', async () => {
  const done = run();
  (await next()).choose('Sentinel');
  (await next()).choose('More options');
  (await next()).choose('Password or users');
  (await next()).choose('Generate a password');
  const menu = await next();
  expect(menu.items.find((i) => i.label === 'Password or users')?.description).toBe('set');
  menu.choose('Down after');
  const downAfter = await next();
  downAfter.type('50');
  downAfter.enter();
  await vi.waitFor(() => expect(downAfter.validationMessage?.message).toContain('100 ms'));
  downAfter.type('1000');
  downAfter.enter();
  (await next()).choose('Configuration lines');
  (await next()).enter();
  const line = await next();
  line.type('requirepass secret');
  line.enter();
  await vi.waitFor(() => expect(line.validationMessage?.severity).toBe(3));
  line.type('hz 20');
  line.enter();
  (await next()).back();
  (await next()).back();
  const summary = await next();
  expect(summary.step).toBe(2);
  summary.back();
  (await next()).enter();
  (await next()).enter();
  const { spec, password } = await done;
  expect(spec).toMatchObject({ auth: 'password', downAfterMs: 1000, extraConfig: ['hz 20'] });
  expect(password).toMatch(/^[A-Za-z2-9]{32}$/);
});

test('a typed password is preselected and kept when its question is opened again', async () => {
  const done = run();
  (await next()).enter();
  (await next()).choose('More options');
  (await next()).choose('Password or users');
  (await next()).choose('Enter a password');
  const first = await next();
  first.type('my-own-secret');
  first.enter();
  (await next()).choose('Password or users');
  (await next()).enter();
  const again = await next();
  expect([again.kind, again.value]).toEqual(['text', 'my-own-secret']);
  again.enter();
  (await next()).choose('Create');
  expect((await done).password).toBe('my-own-secret');
});

test('a misspelled configuration line is named while it is typed, and can be corrected with all answers kept', async () => {
  const { spec } = initialWizardDraft([]);
  const draft = {
    spec: { ...spec, name: 'shop', extraConfig: ['maxmemory-polcy noeviction'] },
    password: undefined,
  };
  const done = run({ correction: { draft, invalidAnswer: 'lines' } });
  (await next()).choose('maxmemory-polcy');
  const line = await next();
  line.type('maxmemory-polcy allkeys-lru');
  await vi.waitFor(() =>
    expect(line.validationMessage?.message).toContain('Did you mean “maxmemory-policy”?'),
  );
  line.type('maxmemory-policy allkeys-lru');
  await vi.waitFor(() => expect(line.validationMessage).toBeUndefined());
  line.enter();
  (await next()).choose('Done');
  (await next()).enter();
  expect((await done).spec).toMatchObject({ name: 'shop', extraConfig: ['maxmemory-policy allkeys-lru'] });
});

test('Escape within a step goes one question back, and loses nothing', async () => {
  const done = run();
  (await next()).enter();
  (await next()).choose('Name');
  const name = await next();
  name.type('shop');
  name.enter();
  (await next()).choose('Nodes');
  (await next()).choose('Other…');
  (await next()).escape();
  (await next()).escape();
  (await next()).choose('More options');
  (await next()).choose('Password or users');
  (await next()).choose('Generate a password');
  (await next()).choose('Password or users');
  (await next()).choose('Enter a password');
  (await next()).escape();
  (await next()).escape();
  const menu = await next();
  expect(menu.items.find((i) => i.label === 'Password or users')?.description).toBe('set');
  menu.escape();
  const summary = await next();
  expect([summary.step, summary.items[0]?.label]).toEqual([2, '$(rocket) Create shop']);
  summary.escape();
  await expect(done).rejects.toBeInstanceOf(Cancelled);
});

test('a taken port is refused with the next free one named; an engine that fails ends the wizard', async () => {
  const ports = vi.fn(async (spec: Spec) => (spec.firstPort === 7000 ? { ...spec, firstPort: 7007 } : spec));
  const done = run({ ports });
  (await next()).enter();
  (await next()).choose('More options');
  (await next()).choose('First port');
  const port = await next();
  port.type('7000');
  port.enter();
  await vi.waitFor(() =>
    expect(port.validationMessage?.message).toContain('A free range starts at port 7007'),
  );
  port.type('7100');
  port.enter();
  ports.mockRejectedValue(new Failure(text('The engine is gone')));
  (await next()).back();
  await expect(done).rejects.toThrow('The engine is gone');
});

test('an image of the user’s own is checked and used', async () => {
  const done = run({ images: [] });
  (await next()).enter();
  (await next()).choose('Image');
  const images = await next();
  expect(images.activeItems[0]).toMatchObject({
    label: '$(package) redis:8',
    description: 'will be downloaded',
  });
  images.choose('Other image');
  const own = await next();
  own.type('Team/Valkey');
  own.enter();
  await vi.waitFor(() => expect(own.validationMessage?.message).toContain('lowercase'));
  own.type('registry.local:5000/team/valkey:9.1');
  own.enter();
  (await next()).enter();
  expect((await done).spec.image).toBe('registry.local:5000/team/valkey:9.1');
});

test('after an image could not be had, only the image is asked again, and Enter takes one that is there', async () => {
  const draft = { ...initialWizardDraft([]), password: 'x' };
  const spec = { ...draft.spec, name: 'shop', image: 'redis:8' };
  const done = run({
    images: ['redis:7.2'],
    correction: { draft: { ...draft, spec }, invalidAnswer: 'image' },
  });
  const images = await next();
  expect([images.step, images.buttons.length]).toEqual([undefined, 1]);
  expect(images.items[0]).toMatchObject({ label: '$(package) redis:7.2', description: 'on this engine' });
  images.enter();
  (await next()).enter();
  expect(await done).toEqual({ spec: { ...spec, image: 'redis:7.2' }, password: 'x' });
});

test.each([
  [true, 'Sentinel', 'host'],
  [true, 'Cluster', 'host'],
  [true, 'Replication', undefined],
  [false, 'Sentinel', undefined],
  [false, 'Cluster', undefined],
])(
  'if only published ports can be reached (%s), %s is proposed for clients: %s',
  async (needsHostClients, shape, clients) => {
    const done = run({ needsHostClients });
    (await next()).choose(shape);
    (await next()).enter();
    const { spec } = await done;
    expect(Reflect.get(spec, 'clients')).toBe(clients);
  },
);

test('the master name and the clients of a Sentinel topology are among the options', async () => {
  const done = run({ needsHostClients: true });
  (await next()).choose('Sentinel');
  (await next()).choose('More options…');
  (await next()).choose('Master name');
  const name = await next();
  name.type('my master');
  await vi.waitFor(() => expect(name.validationMessage?.message).toContain('letters, digits'));
  name.type('mymaster');
  name.enter();
  (await next()).choose('Clients');
  (await next()).choose('In containers');
  (await next()).choose('Create');
  expect((await done).spec).toMatchObject({ masterName: 'mymaster', clients: 'containers' });
});

test.each(['No password', 'Generate a password'])(
  'the chosen machines are kept after “%s”',
  async (label) => {
    const done = runPromptSteps({ title: 'Options' }, [authenticationStep], {
      ...initialWizardDraft([]),
      machines: ['two'],
    });
    (await next()).choose(label);
    expect((await done)?.machines).toEqual(['two']);
  },
);

test('text that is typed in the summary filters none of its rows away', async () => {
  const done = run();
  (await next()).enter();
  const summary = await next();
  for (const item of summary.items) expect(item).toHaveProperty('alwaysShow', true);
  summary.enter();
  await done;
});

test('Enter after text that matches no row creates nothing, and clears the text', async () => {
  const done = run();
  (await next()).enter();
  const summary = await next();
  summary.type('orders');
  summary.enter();
  expect(summary.value).toBe('');
  summary.type('name');
  summary.choose('Name');
  const name = await next();
  name.type('orders');
  name.enter();
  const changedSummary = await next();
  changedSummary.type('create');
  changedSummary.enter();
  expect((await done).spec.name).toBe('orders');
});
