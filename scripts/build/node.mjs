// What the extension and the command line have in common: how programs for Node are bundled.
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

/** @param {boolean} production */
export const common = (production) => ({
  bundle: true,
  minify: production,
  sourcemap: production ? false : 'linked',
  metafile: production,
  logLevel: 'warning',
});

/** dockerode's image builds, BuildKit sessions and own ssh need 690 KB that we never call: an empty module stands in. */
const unusedByUs = {
  name: 'unused-by-us',
  setup(b) {
    b.onResolve(
      {
        filter:
          /^(@grpc\/grpc-js|@grpc\/proto-loader|protobufjs|ssh2|cpu-features|tar-fs|@balena\/dockerignore)$/,
      },
      (a) => ({
        path: a.path,
        namespace: 'unused',
      }),
    );
    // We talk to each node of a cluster by itself, so every command would read ioredis's cluster client for nothing.
    b.onResolve({ filter: /^\.\/cluster$/ }, ({ path, importer }) =>
      /[\\/]ioredis[\\/]/.test(importer) ? { path, namespace: 'unused' } : undefined,
    );
    b.onLoad({ filter: /.*/, namespace: 'unused' }, () => ({ contents: 'module.exports = {};' }));
  },
};

/**
 * With DEBUG=*, which people set for their own programs, ioredis and others would log passwords through the package
 * `debug`. A logger that is never enabled stands in.
 */
const silentLibraries = {
  name: 'silent-libraries',
  setup(b) {
    b.onResolve({ filter: /^debug$/ }, ({ path }) => ({ path, namespace: 'silent' }));
    b.onLoad({ filter: /.*/, namespace: 'silent' }, () => ({
      contents:
        'module.exports = () => Object.assign(() => {}, { enabled: false }); module.exports.default = module.exports;',
    }));
  },
};

/** The MCP SDK brings 130 KB of Ajv, only to validate the answers to forms, which our server never asks for. */
const withoutForms = {
  name: 'without-forms',
  setup(b) {
    b.onResolve({ filter: /^@modelcontextprotocol\/server\/_shims$/ }, ({ path }) => ({
      path,
      namespace: 'no-forms',
    }));
    b.onLoad({ filter: /.*/, namespace: 'no-forms' }, () => ({
      contents: `export { default as process } from 'node:process';
        export class DefaultJsonSchemaValidator { getValidator() { throw new Error('Ajv is not bundled'); } }`,
    }));
  },
};

/** Of our manifest, the command line needs only the version and the tools. The rest is 45 KB that each command would read. */
const shortManifest = {
  name: 'short-manifest',
  setup(b) {
    b.onLoad({ filter: /package\.json$/ }, ({ path }) => {
      if (path !== fileURLToPath(new URL('../../package.json', import.meta.url))) return undefined;
      const { version, contributes } = JSON.parse(readFileSync(path, 'utf8'));
      const { languageModelTools } = contributes;
      return { contents: JSON.stringify({ version, contributes: { languageModelTools } }), loader: 'json' };
    });
  },
};

/**
 * Makes the command line one entry point. Each import() of a command would split the code that it shares with the
 * extension into more files, and vsce warns above 100. The VSIX has it only for the MCP server, which needs most of it.
 */
export const commandsAtOnce = {
  name: 'commands-at-once',
  setup(b) {
    b.onLoad({ filter: /[\\/]src[\\/]cli[\\/].*\.ts$/ }, ({ path }) => {
      const imports = [];
      const source = readFileSync(path, 'utf8').replace(/(?<!typeof )import\(('\.[^']+')\)/g, (_, from) => {
        const name = `loadedAtOnce${imports.length}`;
        imports.push(`import * as ${name} from ${from};`);
        return `Promise.resolve(${name})`;
      });
      return { contents: [source, ...imports].join('\n'), loader: 'ts' };
    });
  },
};

/** Files of their own beside the extension: an activation does not even read them. */
const LIBRARIES = ['dockerode', 'ioredis', 'ws'];
const librariesApart = {
  name: 'libraries-apart',
  setup(b) {
    b.onResolve({ filter: new RegExp(`^(${LIBRARIES.join('|')})$`) }, ({ path, kind }) =>
      kind === 'entry-point' ? undefined : { path: `./${path}.js`, external: true },
    );
  },
};

/** Splitting exists for ES modules alone, which an extension host does not load: the parts become CommonJS here. */
const asCommonJs = (modules, outdir, options) => ({
  name: 'as-common-js',
  setup(b) {
    b.onStart(() => rmSync(modules, { recursive: true, force: true }));
    b.onEnd(async ({ errors }) => {
      if (errors.length > 0) return;
      for (const old of readdirSync(outdir)) if (/^part-.*\.js(\.map)?$/.test(old)) rmSync(join(outdir, old));
      await build({
        ...options,
        bundle: false,
        metafile: false,
        entryPoints: [`${modules}/*.js`],
        // import() would not find the names that a minified CommonJS library exports: `require` does.
        supported: { 'dynamic-import': false },
      });
      rmSync(modules, { recursive: true });
    });
  },
});

/**
 * Bundles of programs, with parts and libraries of their own that are loaded when first needed, and the built-in engine.
 * @param {{ entryPoints: string[] | Record<string, string>, outdir: string, target: string, production: boolean, external?: string[], plugins?: import('esbuild').Plugin[] }} options
 */
export function nodeTargets({ entryPoints, outdir, target, production, external = [], plugins = [] }) {
  mkdirSync(outdir, { recursive: true });
  const forNode = { ...common(production), platform: 'node', format: 'cjs', target, outdir };
  const modules = join(outdir, 'modules');
  return [
    {
      ...forNode,
      entryPoints,
      external,
      format: 'esm',
      // Its main file is UMD, whose imports a bundler cannot follow.
      alias: { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' },
      splitting: true,
      chunkNames: 'part-[name]-[hash]',
      outdir: modules,
      // The second pass reads it there.
      sourcemap: production ? false : 'inline',
      plugins: [
        ...plugins,
        librariesApart,
        silentLibraries,
        withoutForms,
        shortManifest,
        asCommonJs(modules, outdir, forNode),
      ],
    },
    // A program of its own, which the others start.
    {
      ...forNode,
      entryPoints: { 'built-in-engine': 'src/built-in-engine/main.ts' },
      plugins: [silentLibraries],
    },
    {
      ...forNode,
      entryPoints: LIBRARIES,
      // Node's own streams are what it is a copy of.
      alias: { 'readable-stream': 'stream' },
      plugins: [unusedByUs, silentLibraries],
    },
  ];
}
