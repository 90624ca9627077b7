import { expect, test } from 'vitest';
import * as z from 'zod/mini';
import { ALL_RULES } from '../../../../src/diagnosis/findings/evaluate-rules';
import { exerciseSchema } from '../../../../src/learn/exercises/file/exercise-schema';
import { SHAPE_NAMES, topologySchema } from '../../../../src/topologies/topology-file/topology-schema';

type Json = z.core.JSONSchema.JSONSchema;

const propertyOf = (schema: Json, name: string) => schema.properties?.[name] as Json | undefined;

/** The editor must not underline what the reader accepts. */
function relax({ jsonSchema: schema }: { jsonSchema: Json }): void {
  if (schema.maximum === Number.MAX_SAFE_INTEGER) delete schema.maximum;
  if (schema.minimum === Number.MIN_SAFE_INTEGER) delete schema.minimum;
  if (propertyOf(schema, 'zh-cn'))
    schema.patternProperties = { '^[zZ][hH][-_][cC][nN]$': { type: 'string' } };
  const items = schema.items as Json | undefined;
  if (schema.type === 'array' && schema.minItems === 1 && items && items.type !== 'string') {
    const { type, minItems, maxItems } = schema;
    for (const name of ['type', 'items', 'minItems', 'maxItems']) delete schema[name];
    schema.anyOf = [{ type, items, minItems, maxItems }, items];
  }
}

/** Without references, the schema of a check would be repeated a dozen times. */
function withDefinitions(schema: Json): object {
  const names: Record<string, string> = { en: 'text', title: 'step' };
  const definitions: Record<string, unknown> = {};
  const shared = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(shared);
    if (typeof value !== 'object' || value === null) return value;
    const copy: Json = Object.fromEntries(Object.entries(value).map(([name, part]) => [name, shared(part)]));
    const [first] = copy.type === 'object' && value !== schema ? Object.keys(copy.properties ?? {}) : [];
    if (!first || copy.description) return copy;
    const name = names[first] ?? first;
    definitions[name] = copy;
    return { $ref: `#/definitions/${name}` };
  };
  return { ...(shared(schema) as Json), definitions };
}

function editorSchema(): object {
  const options = { target: 'draft-07' } as const;
  const schema = z.toJSONSchema(exerciseSchema, {
    ...options,
    override(context) {
      relax(context);
      const finding = propertyOf(context.jsonSchema, 'finding');
      if (finding) finding.examples = ['any', ...new Set(ALL_RULES.map(({ id }) => id).sort())];
    },
  });
  const { $schema: _, ...topology } = z.toJSONSchema(z.omit(topologySchema, { name: true, seed: true }), {
    ...options,
    override: ({ jsonSchema }) => {
      if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum;
    },
  });
  Object.assign(propertyOf(topology, 'extraConfig') ?? {}, { type: ['array', 'string'] });
  const step = { title: '$3', text: '$4', actions: [{ on: 'data-nodes', run: 'PING' }] };
  return withDefinitions({
    ...schema,
    title: 'Redis or Valkey exercise',
    allowComments: true,
    allowTrailingCommas: true,
    properties: {
      $schema: { type: 'string' },
      ...schema.properties,
      topology: { ...topology, description: propertyOf(schema, 'topology')?.description },
    },
    defaultSnippets: [
      {
        label: 'Exercise',
        body: { title: '$1', topology: { shape: `\${2|${SHAPE_NAMES}|}` }, steps: [step] },
      },
    ],
  });
}

test("the editor's JSON schema matches the exercise schema; option -u updates it", async () => {
  await expect(`${JSON.stringify(editorSchema(), null, 2)}\n`).toMatchFileSnapshot(
    '../../../../media/redis-exercise.schema.json',
  );
});
