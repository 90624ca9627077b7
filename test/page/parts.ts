import type { Locator } from 'playwright-core';
import type { MessageToExtension } from '../../src/protocol';
import type { Opened } from './open-page';

// The parts of the dashboard, by the names that people use for them.
export const bar = ({ page }: Opened): Locator => page.locator('.bar');
export const header = ({ page }: Opened): Locator => page.locator('.header');
export const throughputChart = ({ page }: Opened): Locator => page.locator('.throughput-chart');
export const shape = ({ page }: Opened): Locator => page.locator('.shape');
export const report = ({ page }: Opened): Locator => page.locator('.report');
export const sidePanel = ({ page }: Opened): Locator => page.locator('.side-panel');

/** A button in a part, by its text or accessible name. */
export const button = (part: Locator, name: string | RegExp): Locator =>
  part.getByRole('button', { name, exact: true });

/** A node in the picture. */
export const node = ({ page }: Opened, name: string): Locator =>
  page.locator(`.shape [data-node$="/${name}"]`);

/** A node's whole card. */
export const card = (o: Opened, name: string): Locator =>
  shape(o).locator(`.node:has([data-node$="/${name}"])`);

/** The header's sentence, and the labels and values of its cells. */
export async function headerWords(
  o: Opened,
): Promise<{ readonly says: string; readonly cells: Record<string, string> }> {
  const cells = header(o).locator('.cell');
  const pairs = await cells.evaluateAll((all) =>
    all.map((cell) => [
      cell.querySelector('dt')?.textContent ?? '',
      cell.querySelector('dd')?.textContent ?? '',
    ]),
  );
  return { says: (await header(o).locator('.says').textContent()) ?? '', cells: Object.fromEntries(pairs) };
}

/** The facts that the side panel shows about a node, by label. */
export async function facts(o: Opened): Promise<Record<string, string>> {
  const pairs = await sidePanel(o)
    .locator('.facts-list dt')
    .evaluateAll((all) => all.map((dt) => [dt.textContent ?? '', dt.nextElementSibling?.textContent ?? '']));
  return Object.fromEntries(pairs);
}

/** The calls that the page has sent to the extension, apart from its own polling and the console's. */
export const calls = async (o: Opened) =>
  (await o.sent()).flatMap((message) =>
    message.kind === 'call' && message.call.name !== 'slotStats' && message.call.name !== 'console'
      ? [{ id: message.id, ...message.call }]
      : [],
  );

/** The console's calls of one kind. */
export const consoleCalls = async (
  { sent }: Opened,
  action: string,
): Promise<Extract<MessageToExtension, { kind: 'call' }>[]> =>
  (await sent()).flatMap((one) =>
    one.kind === 'call' && one.call.name === 'console' && one.call.action === action ? one : [],
  );

/** Answers the last of them. */
export async function answerConsole(o: Opened, action: string, value: unknown): Promise<void> {
  await o.send({
    kind: 'reply',
    id: (await consoleCalls(o, action)).at(-1)?.id,
    result: { ok: true, value },
  });
}
