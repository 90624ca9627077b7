// @module-tag release
import { createServer } from 'node:net';
import { expect } from 'vitest';
import { journey } from './journey';
import { Wizard } from './wizard';

/** Listens on a port of this machine while something is done. */
async function occupying<T>(port: number, act: () => Promise<T>): Promise<T> {
  const server = createServer();
  await new Promise<void>((done, fail) => server.once('error', fail).listen(port, '127.0.0.1', done));
  try {
    return await act();
  } finally {
    await new Promise((closed) => server.close(closed));
  }
}

journey(
  'the wizard refuses what is taken; instead of an image that cannot be had it offers those that are there',
  'refusals',
  async (me) => {
    const { workbench, testbed, errors, picture } = me;
    const { name: taken } = await testbed.make('replication', { replicas: 1 });
    const wizard = await Wizard.open(workbench);
    await wizard.enter('shape');
    await wizard.edit('name');
    await wizard.box.fill('Not A Name');
    await wizard.refusal('lower-case letter');
    await wizard.box.answer(taken);
    expect(await wizard.refusal('There is already a topology named')).toContain(`${taken}-2 is available`);
    await picture('1-name-taken');
    const name = await testbed.claim(testbed.name('never'));
    await wizard.box.answer(name);

    // The list can be too long to show its last row.
    await wizard.edit('image');
    await wizard.box.fill('Other image…');
    await wizard.box.choose('Other image…');
    await wizard.asked('Image reference');
    await wizard.box.fill('Not An Image');
    await wizard.refusal('no spaces');
    await wizard.box.answer('localhost:1/nobody/valkey:9.1');
    await wizard.moreOptions();
    await wizard.box.choose(/^First port/);
    await wizard.asked('The other nodes use the next port numbers');
    const { firstPort } = testbed.ports();
    await occupying(firstPort + 1, async () => {
      await wizard.box.answer(String(firstPort));
      expect(await wizard.refusal('ports are in use')).toContain(
        `A free range starts at port ${firstPort + 2}`,
      );
      await picture('2-port-taken');
    });
    await wizard.box.answer(String(firstPort + 2));

    errors.expect(/localhost:1\/nobody\/valkey:9\.1/);
    await wizard.box.choose(`Create ${name}`);
    const error = workbench.notification(/Image localhost:1\/nobody\/valkey:9\.1 could not be pulled/);
    await error.waitFor();
    await picture('3-no-image');
    await error.getByRole('button', { name: 'Choose Another Image' }).waitFor();
    await testbed.gone(name);
    // Only the image is asked again, those that the engine has before the others.
    await workbench.answerNotification('could not be pulled', 'Choose Another Image');
    await wizard.box.row('on this engine').first().waitFor();
    expect(await wizard.focused().textContent()).toContain('on this engine');
    await picture('4-another-image');
    await wizard.box.accept();
    await wizard.at('create');
    expect(await wizard.focused().textContent()).toContain(`Create ${name}`);
    await wizard.box.accept();
    await workbench.notification(`${name} is ready.`).waitFor();
    expect((await testbed.look(name)).nodes.map(({ port }) => port)).toContain(firstPort + 2);
  },
);
