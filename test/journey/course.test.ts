import { expect } from 'vitest';
import { render } from '../../src/core/model/text';
import { localizedStringToText } from '../../src/core/stored/exercise-plan';
import { BUNDLED_EXERCISES } from '../../src/learn/exercises/course';
import { journey } from './journey';
import { Learner, settings } from './learner';

journey(
  'an experiment and a repair exercise can be completed, and each leads to the next exercise',
  'course',
  async (me) => {
    const { workbench, testbed, picture } = me;
    const { quickInput, page } = workbench;
    const course = async (filter: string): Promise<void> => {
      await workbench.runCommand('Redis Topologies: Start Exercise…');
      await quickInput.row('Give a master two replicas').waitFor();
      await quickInput.fill(filter);
    };

    const experiment = await Learner.after(me, async () => {
      await course('');
      await picture('1-course');
      await quickInput.fill('MOVED');
      await quickInput.choose('MOVED and ASK');
    });
    for (const [i, { title, question, actions, solution }] of (
      BUNDLED_EXERCISES.redirections?.steps ?? []
    ).entries()) {
      await experiment.reach(render(localizedStringToText(title)));
      if (question) await experiment.part('.choice').first().click();
      if (actions) await experiment.part('.step-buttons .primary').click();
      if (solution) await experiment.part('.state', 'Not done yet').waitFor();
      if (solution) await picture('2-planned');
      if (solution) await experiment.part('button', 'Do It for Me').click();
      await experiment.part('.done').nth(i).locator('.evidence').waitFor();
      await picture(`2-step-${i + 1}`);
    }
    await experiment.said('MOVED').getByText('Exercise').waitFor();

    const repair = await experiment.next();
    expect(repair.node(0).name).toBe(`${experiment.name}-6379`);
    await repair.part('.state', 'The master does not have both replicas yet.').waitFor();
    await picture('3-hidden');
    expect(await repair.dashboard.frame.locator('.sheet').innerText()).not.toMatch(
      /masterauth|Repair…|\d finding/,
    );
    await repair.part('button', 'Show Findings').click();
    await repair.part('.mistake', 'password').waitFor();
    await repair.part('button', 'Show Commands').click();
    await repair.part('.typed code', 'masterauth').click();
    await page.keyboard.press('Enter');
    await repair.said('type the password').getByRole('button', { name: 'Copy Password' }).click();
    await page.locator('.statusbar').getByText('Copied the password').waitFor();
    await picture('4-shown');

    await course('falls behind');
    await quickInput.choose('In progress: step 1 of 2');
    await quickInput.choose('Continue');
    await repair.part('button', 'Do It for Me').click();
    await repair.part('.choice', 'wrong password to its master').click();
    await repair.part('.prediction', 'You were right').waitFor();
    await picture('5-repaired');

    const next = await repair.next();
    await next.part('h2', 'Sentinels that only watch').waitFor();
    await next.part('.state', 'Not done yet').waitFor();
    await picture('6-next');
    expect(await next.dashboard.frame.locator('.sheet').innerText()).not.toMatch(/quorum/i);
    const again = await next.replaceBy(() => next.part('button', 'Begin Again').click());
    expect(await testbed.has(`${again.name}2`)).toBe(false);
    await course('MOVED');
    await quickInput.row('Done').waitFor();
    await page.keyboard.press('Escape');
  },
  { settings, viewport: { width: 1366, height: 768 }, timeout: 360_000 },
);
