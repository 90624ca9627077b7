import { expect } from 'vitest';
import { journey } from './journey';
import { renderedDocument } from './text';

journey('Help opens the manual, whose links and pictures work', 'help', async ({ workbench, picture }) => {
  await workbench.chooseFromViewMenu('Help');
  const contents = await renderedDocument(workbench, 'opens this manual in VS Code');
  await picture('1-contents');
  await contents.getByRole('link', { name: 'Create, watch, repair and back up topologies' }).click();

  const guide = await renderedDocument(workbench, 'This guide covers Topology Lab');
  const image = guide.getByRole('img', { name: 'The dashboard of a cluster' });
  await image.scrollIntoViewIfNeeded();
  const width = () => image.evaluate((it: HTMLImageElement) => it.naturalWidth);
  await expect.poll(width, { timeout: 30_000 }).toBeGreaterThan(0);
  await picture('2-guide');
});
