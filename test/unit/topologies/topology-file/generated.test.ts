import { expect, test } from 'vitest';
import * as z from 'zod/mini';
import { DEFAULT_IMAGE, OFFICIAL_IMAGES } from '../../../../src/core/model/images/official-images';
import { DEFAULT_APP_RIGHTS, defaultSpec, type TopologyShape } from '../../../../src/core/model/spec';
import {
  SHAPE_NAMES,
  SHAPE_SCHEMAS,
  topologySchema,
} from '../../../../src/topologies/topology-file/topology-schema';
import { readText } from '../../../fixtures/offline/project-files';

type Property = z.core.JSONSchema.JSONSchema;

const generated = z.toJSONSchema(topologySchema, {
  target: 'draft-07',
  override: ({ jsonSchema }) => {
    if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum;
  },
});
const fields = Object.entries(generated.properties ?? {}) as [string, Property][];
const shapesWith = (field: string) => SHAPE_NAMES.filter((shape) => field in SHAPE_SCHEMAS[shape].shape);

function defaultOf(field: string, shape: TopologyShape): unknown {
  // Its description has the rule.
  if (field === 'quorum' || field === 'clients') return undefined;
  const { name: _, shape: __, ...stated } = defaultSpec(shape, '', DEFAULT_IMAGE);
  return Reflect.get({ ...stated, appRights: DEFAULT_APP_RIGHTS, tls: false }, field);
}

const defaultsOf = (field: string): string[] => [
  ...new Set(shapesWith(field).flatMap((shape) => JSON.stringify(defaultOf(field, shape)) ?? [])),
];

const FOR_EDITOR: Record<string, object> = {
  name: { pattern: '^[a-z0-9][a-z0-9-]*$' },
  image: { examples: OFFICIAL_IMAGES },
  extraConfig: { type: ['array', 'string'], examples: [['maxmemory-policy allkeys-lru']] },
  seed: { type: ['array', 'string'], examples: ['dump.rdb'] },
};

function editorSchema() {
  const properties = fields.map(([name, property]): [string, object] => {
    const [usual, other] = defaultsOf(name);
    return [
      name,
      { ...property, ...(usual && !other && { default: JSON.parse(usual) }), ...FOR_EDITOR[name] },
    ];
  });
  // A field is suggested wherever it is defined, so those of some shapes are defined only for these.
  const isCommon = (name: string): boolean => shapesWith(name).length === SHAPE_NAMES.length;
  const image = `\${1:${DEFAULT_IMAGE}}`;
  return {
    $schema: generated.$schema,
    title: 'Redis or Valkey topology',
    description: 'A topology that Topology Lab for Redis & Valkey can create, start, stop and remove.',
    allowComments: true,
    allowTrailingCommas: true,
    type: 'object',
    required: generated.required,
    properties: {
      $schema: { type: 'string' },
      ...Object.fromEntries(properties.filter(([name]) => isCommon(name))),
    },
    allOf: SHAPE_NAMES.map((shape) => ({
      if: { properties: { shape: { const: shape } } },
      // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
      then: {
        properties: Object.fromEntries([
          ['$schema', {}],
          ...properties
            .filter(([name]) => shapesWith(name).includes(shape))
            .map(([name, property]) => [name, isCommon(name) ? {} : property]),
        ]),
        additionalProperties: false,
      },
    })),
    defaultSnippets: [
      { label: 'Cluster 3+3', body: { shape: 'cluster', image, masters: 3, replicasPerMaster: 1 } },
      { label: 'Sentinel 1+2+3', body: { shape: 'sentinel', image, replicas: 2, sentinels: 3, quorum: 2 } },
      { label: 'Replication 1+2', body: { shape: 'replication', image, replicas: 2 } },
    ],
  };
}

function valuesOf({ enum: options, type, minimum, maximum }: Property): string {
  if (options) return options.map((option) => `\`${option}\``).join(', ');
  if (type === 'integer') return maximum ? `${minimum} to ${maximum}` : `${minimum} or more`;
  return type === 'array' ? 'strings' : String(type);
}

function fieldTable(): string {
  const rows = fields.map(([name, property]) => {
    const shapes = shapesWith(name).length === SHAPE_NAMES.length ? 'all' : shapesWith(name).join(', ');
    const usual = defaultsOf(name)
      .map((value) => `\`${value}\``)
      .join('; cluster: ');
    return `| \`${name}\` | ${shapes} | ${valuesOf(property)} | ${usual} | ${property.description} |\n`;
  });
  return `| Field | Shapes | Values | Default | Meaning |\n|---|---|---|---|---|\n${rows.join('')}`;
}

test("the editor's JSON schema matches the topology schema; option -u updates it", async () => {
  await expect(`${JSON.stringify(editorSchema(), null, 2)}\n`).toMatchFileSnapshot(
    '../../../../media/redis-topology.schema.json',
  );
});

test('the table of fields matches the topology schema; option -u updates it', async () => {
  const page = readText('docs/topology-file.md').replace(/^\| Field \|.*\n(\|.*\n)*/m, fieldTable);
  expect(page).toContain(fieldTable());
  await expect(page).toMatchFileSnapshot('../../../../docs/topology-file.md');
});
