import { expect } from 'vitest';
import { chinese } from './chinese';
import { Dashboard } from './dashboard';
import { englishIn } from './english';
import { journey } from './journey';
import { rowOf, rowsOf, seeRow } from './tree';
import { Wizard } from './wizard';

function assertChinese(what: string, seen: string): void {
  expect(seen, what).toMatch(/\p{Script=Han}/u);
  // These are the engine's own words.
  expect(englishIn(seen.replaceAll('connection refused', '')), `English in ${what}: ${seen}`).toEqual([]);
}

journey(
  'the wizard and the views are shown in Chinese',
  'chinese',
  async (me) => {
    const { workbench, testbed, errors, picture } = me;
    const wizard = await Wizard.open(workbench, 'Redis 拓扑: 创建拓扑…');
    const seeStep = async (what: string) => {
      assertChinese(what, (await wizard.box.widget.allInnerTexts()).join().replace(/\n/g, ' | '));
      await picture(`wizard-${what}`);
    };
    await seeStep('1-shape');
    await wizard.enter('shape');
    for (const field of ['name', 'size', 'image'] as const) {
      await wizard.edit(field);
      await seeStep(`2-${field}`);
      await wizard.box.escape();
    }
    const name = await testbed.claim(testbed.name('zh'));
    await wizard.nameIt(name);
    await seeStep('5-create');
    await wizard.box.choose(chinese('More options…'));
    await wizard.box.row(chinese('Password or users')).first().waitFor();
    await seeStep('6-options');
    await wizard.box.choose(chinese('Create {0}', name));
    const ready = workbench.notification(chinese('{0} is ready.', name));
    await ready.waitFor();

    await seeRow(workbench, name, chinese('healthy'));
    assertChinese('the tree', (await rowsOf(workbench, name)).join(' | '));
    const ofTopology = await workbench.offeredOn(rowOf(workbench, name));
    assertChinese('the topology’s menu', ofTopology.join(' | '));
    const node = (await testbed.look(name)).nodes[1]?.name ?? '';
    assertChinese('the node’s menu', (await workbench.offeredOn(rowOf(workbench, node))).join(' | '));

    await ready.getByRole('button', { name: chinese('Open Dashboard') }).click();
    const dashboard = await Dashboard.shown(workbench, name);
    await dashboard.health().waitFor();
    assertChinese(
      'the dashboard',
      (await dashboard.frame.locator('main').allInnerTexts()).join().replace(/\n/g, ' | '),
    );
    expect(await dashboard.frame.locator('html').getAttribute('lang')).toBe('zh-cn');
    await picture('dashboard');

    await workbench.chooseFromMenu(rowOf(workbench, node), '查看节点详情');
    await dashboard.frame.getByText(chinese('More details')).click();
    const headings = dashboard.frame.locator('.more-details details > summary');
    await headings.first().waitFor();
    assertChinese('the details', (await headings.allInnerTexts()).join(' | '));
    await picture('inspect');

    // A list that closes gives the focus back. A webview takes it with a delay, and would close the next palette.
    await workbench.page.locator('.part.sidebar .monaco-list').first().focus();
    expect(await workbench.offersCommand('Redis 拓扑: 打开控制台')).toBe(true);

    errors.expect(/localhost:1/);
    await workbench.runCommand('Redis 拓扑: 创建拓扑…');
    await wizard.enter('shape');
    // The list can be too long to show its last row.
    await wizard.edit('image');
    await wizard.box.fill(chinese('Other image…'));
    await wizard.box.choose(chinese('Other image…'));
    await wizard.asked(chinese('Image reference. It is downloaded if the engine does not have it.'));
    await wizard.box.answer('localhost:1/team/valkey:9.1');
    await wizard.at('create');
    await wizard.box.accept();
    const failed = workbench
      .notification('localhost:1/team')
      .filter({ has: workbench.page.locator('.notification-list-item-icon.codicon-error') });
    await failed.waitFor();
    await picture('error');
    const buttons = (await failed.getByRole('button').allTextContents()).join(' | ');
    assertChinese(
      'the error',
      `${await failed.locator('.notification-list-item-message').textContent()} ${buttons}`,
    );
    await workbench.clearNotifications();

    await workbench.chooseFromMenu(rowOf(workbench, name), '移除拓扑…');
    const question = chinese('Remove {0}?', name);
    await workbench.dialog(question).waitFor();
    await picture('remove');
    assertChinese(
      'the question',
      (await workbench.dialog(question).locator('.dialog-message-container').textContent()) ?? '',
    );
    await workbench.answerDialog(question, chinese('Remove'));
    await testbed.gone(name);
  },
  { locale: 'zh-cn', container: 'Redis 拓扑' },
);
