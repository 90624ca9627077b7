import { expect, test } from 'vitest';
import { defineToolWithConfirmation } from '../../../src/api/core/tool';
import {
  parseToolInput,
  TOOL_INPUT_SCHEMAS,
  type ToolName,
  toolJsonSchemaOf,
} from '../../../src/api/core/tool-inputs';
import type { Application } from '../../../src/core/application';
import { NEVER_ABORTED } from '../../../src/core/model/operation-context';
import { render, text } from '../../../src/core/model/text';
import { readText } from '../../fixtures/offline/project-files';

test('the tools’ schemas in package.json are generated from what is validated; option -u updates them', async () => {
  const manifest = JSON.parse(readText('package.json'));
  const tools: { name: string; inputSchema: object }[] = manifest.contributes.languageModelTools;
  const names = tools.map(({ name }) => name.replace('redisTopology_', '') as ToolName);
  expect(names).toEqual(Object.keys(TOOL_INPUT_SCHEMAS));
  manifest.contributes.languageModelTools = names.map((name, i) => ({
    ...tools[i],
    inputSchema: toolJsonSchemaOf(name),
  }));
  await expect(`${JSON.stringify(manifest, null, 2)}\n`).toMatchFileSnapshot('../../../package.json');
});

test.each<[ToolName, object | undefined, string]>([
  ['read', undefined, '“topology” is missing'],
  ['remove', { topology: ['a'] }, '“topology” must be of type string'],
  ['reshard', { topology: 'a', slots: 0 }, '“how” is missing; “slots” must be at least 1'],
  ['drill', { topology: 'a', fault: 'flood' }, '“fault” is not one of kill, freeze'],
  ['failOver', { topology: 'a', acceptLoss: 'false' }, '“acceptLoss” must be of type boolean'],
  ['create', { name: 'a', shape: 'cluster', shards: 3 }, 'there is no field “shards”'],
])('%s refuses %j', (name, input, why) => {
  expect(() => parseToolInput(name, input)).toThrow(why);
});

test('null counts as omitted, and the fields of a topology are read as in a file', () => {
  expect(parseToolInput('drill', { topology: 'a', node: null })).toEqual({ topology: 'a' });
  expect(parseToolInput('create', { name: 'a', shape: 'Cluster', masters: '4' })).toEqual({
    name: 'a',
    shape: 'cluster',
    masters: 4,
  });
});

test('a loss is accepted only if the confirmation said so', async () => {
  const title = text('Do it?');
  const tool = defineToolWithConfirmation(
    'failOver',
    () => title,
    async () => ({
      confirmation: { title, remarks: [], stepLines: [] },
      run: async ({ operation }) => [`accepted: ${operation.acceptLoss}`],
    }),
  );
  const app = {} as Application;
  const act = (input: object): Promise<string> =>
    tool.invoke(app, input, {
      operation: { signal: NEVER_ABORTED, reportStep() {} },
      resolveKeyConflict: async () => 'leave',
    });
  const [careful, lossy] = [{ topology: 'a' }, { topology: 'a', acceptLoss: true }];
  await tool.confirm?.(app, careful);
  await expect(act(lossy)).rejects.toThrow('no longer available');
  expect(await act(careful)).toBe('accepted: false');
  expect((await tool.confirm?.(app, lossy))?.remarks).toEqual([
    text('This operation continues even if it loses data.'),
  ]);
  expect(await act(lossy)).toBe('accepted: true');
});

test.each<[ToolName, object, object]>([
  ['repair', { findingId: 'tilt/a' }, { finding: 'tilt/a' }],
  ['repair', { finding_ids: ['tilt/a'], strategyName: 'finish' }, { finding: 'tilt/a', strategy: 'finish' }],
  ['repair', { fidning: 'tilt/a' }, { finding: 'tilt/a' }],
  ['failOver', { targetNode: 'n1' }, { node: 'n1' }],
  ['drill', { Node: 'n1', faultType: 'slow' }, { node: 'n1', fault: 'slow' }],
  ['reshard', { how: 'move', fromNode: 'n1' }, { how: 'move', from: ['n1'] }],
])('%s maps the misnamed arguments in %j to the intended ones', (name, given, meant) => {
  expect(parseToolInput(name, { topology: 'a', ...given })).toEqual({ topology: 'a', ...meant });
});

test.each<[ToolName, object]>([
  ['repair', { explanation: 'as asked', findingCount: 2, findings: [], accept_loss: true }],
  ['drill', { note: 'as asked', mode: 'quick', nodes: 3 }],
  ['remove', { force: true, node: 'n1' }],
])('%s still accepts %j', (name, extra) => {
  expect(parseToolInput(name, { topology: 'a', ...extra })).toEqual({ topology: 'a' });
});

test('a correctly named argument wins over a misnamed one, and a list of findings is refused', () => {
  expect(parseToolInput('repair', { topology: 'a', finding: 'b', findingId: 'c' }).finding).toBe('b');
  expect(() => parseToolInput('repair', { topology: 'a', findings: ['b', 'c'] })).toThrow(
    'there is no field “findings”; use “finding”, which takes one value',
  );
});

test('the question and the result say what became of unknown arguments', async () => {
  const title = text('Do it?');
  const tool = defineToolWithConfirmation(
    'failOver',
    () => title,
    async () => ({ confirmation: { title, remarks: [], stepLines: [] }, run: async () => ['Done.'] }),
  );
  const app = {} as Application;
  const input = { topology: 'a', engine: 'default', nodeName: 'n1', dryRun: true };
  const notes = [
    'The unknown argument “nodeName” was read as “node”.',
    'These unknown arguments were ignored: “dryRun”. This tool takes only topology, node, acceptLoss.',
  ];
  expect((await tool.confirm?.(app, input))?.remarks.map((remark) => render(remark))).toEqual(notes);
  expect(
    await tool.invoke(app, input, {
      operation: { signal: NEVER_ABORTED, reportStep() {} },
      resolveKeyConflict: async () => 'leave',
    }),
  ).toBe(['Done.', ...notes].join('\n'));
});
