import { createHash, type Hash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { type IncomingMessage, STATUS_CODES } from 'node:http';
import { Transform } from 'node:stream';
import { buffer, json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { getFollowingRedirects, isLocalHost } from './download';
import { HttpError, notFoundError } from './http-error';
import type { ImageConfig } from './image-config';

/** Reports the progress of a pull, in Docker's format. */
export type PullProgressListener = (line: {
  readonly status: string;
  readonly id?: string;
  readonly progressDetail?: { readonly current: number; readonly total: number };
}) => void;

interface OciDescriptor {
  readonly digest: string;
  readonly size: number;
  readonly platform?: { readonly os: string; readonly architecture: string };
}

/** The manifest of an image, or an index of manifests for several platforms. */
interface OciManifest {
  readonly config: OciDescriptor;
  readonly layers: readonly OciDescriptor[];
  readonly manifests?: readonly OciDescriptor[];
}

export const HOST_ARCHITECTURE = process.arch === 'x64' ? 'amd64' : process.arch;

const MANIFEST_MEDIA_TYPES = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
].join(', ');

/** An image in a registry (OCI distribution specification). */
export class RemoteImage {
  readonly #repositoryUrl: string;
  readonly #tag: string;
  /** If there is a digest, it identifies the image; a tag beside it is only informative. */
  readonly #digest: string | undefined;
  #authorization = '';

  /**
   * @param reference such as `redis:8`, `valkey/valkey:9` or `localhost:5000/mine@sha256:…`
   * @param login `name:password`, if the registry knows us
   */
  constructor(
    private readonly reference: string,
    private readonly login?: string,
  ) {
    const [, host = 'registry-1.docker.io', path = reference] =
      /^(?:docker\.io|([^/]*[.:][^/]*|localhost))\/(.*)$/.exec(reference) ?? [];
    const [, name = '', tag = 'latest', digest] = /^(.*?)(?::([^/:@]*))?(?:@(.*))?$/.exec(path) ?? [];
    const repository = host === 'registry-1.docker.io' && !name.includes('/') ? `library/${name}` : name;
    // Like Docker, use plain HTTP for a registry on this machine.
    const scheme = isLocalHost(host) ? 'http' : 'https';
    this.#repositoryUrl = `${scheme}://${host}/v2/${repository}`;
    this.#tag = tag;
    this.#digest = digest;
  }

  /**
   * @returns the manifest for this machine's platform, and the image's settings
   * @throws HttpError, also if a digest does not match
   */
  async fetchManifest(): Promise<{ manifest: OciManifest; config: Partial<ImageConfig> }> {
    const rootManifest = this.#digest
      ? await this.#readVerifiedJson<OciManifest>('manifests', this.#digest)
      : ((await json(await this.#get(`manifests/${this.#tag}`))) as OciManifest);
    const platformEntry = rootManifest.manifests?.find(
      ({ platform }) => platform?.os === 'linux' && platform.architecture === HOST_ARCHITECTURE,
    );
    if (rootManifest.manifests && !platformEntry)
      throw notFoundError(`no matching manifest for linux/${HOST_ARCHITECTURE} in the manifest list entries`);
    const manifest = platformEntry
      ? await this.#readVerifiedJson<OciManifest>('manifests', platformEntry.digest)
      : rootManifest;
    const { digest } = manifest.config;
    const { config } = await this.#readVerifiedJson<{ config?: Partial<ImageConfig> }>('blobs', digest);
    return { manifest, config: config ?? {} };
  }

  /** Downloads a layer to a file. @throws HttpError, also if its digest does not match */
  async downloadLayer(
    { digest, size }: OciDescriptor,
    file: string,
    onProgress: PullProgressListener,
  ): Promise<void> {
    const id = digest.replace('sha256:', '').slice(0, 12);
    const hash = createHash('sha256');
    let downloadedBytes = 0;
    const hashingStream = new Transform({
      transform: (chunk: Buffer, _, done) => {
        hash.update(chunk);
        downloadedBytes += chunk.length;
        onProgress({ status: 'Downloading', id, progressDetail: { current: downloadedBytes, total: size } });
        done(null, chunk);
      },
    });
    const body = await this.#get(`blobs/${digest}`);
    await pipeline(body, hashingStream, createWriteStream(file));
    verifyDigest(hash, digest);
    onProgress({ status: 'Download complete', id });
  }

  async #readVerifiedJson<T>(kind: 'manifests' | 'blobs', digest: string): Promise<T> {
    const response = await this.#get(`${kind}/${digest}`);
    const content = await buffer(response);
    verifyDigest(createHash('sha256').update(content), digest);
    return JSON.parse(String(content)) as T;
  }

  async #get(path: string): Promise<IncomingMessage> {
    const request = (): Promise<IncomingMessage> =>
      getFollowingRedirects(new URL(`${this.#repositoryUrl}/${path}`), {
        Accept: MANIFEST_MEDIA_TYPES,
        ...(this.#authorization && { Authorization: this.#authorization }),
      });
    let response = await request();
    // This can also happen with a token: it may last only a minute, which a large layer outlasts.
    if (response.statusCode === 401) {
      response.resume();
      this.#authorization = await fetchAuthorizationHeader(
        response.headers['www-authenticate'] ?? '',
        this.login,
      );
      response = await request();
    }
    if (response.statusCode === 200) return response;
    const error = await errorFromResponse(response, path);
    throw response.statusCode === 404
      ? notFoundError(`manifest for ${this.reference} not found: manifest unknown`)
      : error;
  }
}

/** Quotes the status, and the beginning of the body, which has the reason. */
async function errorFromResponse(response: IncomingMessage, requestLabel: string): Promise<HttpError> {
  let body = '';
  for await (const chunk of response) {
    body += chunk;
    if (body.length > 300) break;
  }
  const reason = body.slice(0, 300).replace(/\s+/g, ' ').trim();
  const status = `${response.statusCode} ${STATUS_CODES[response.statusCode ?? 0] ?? ''}`;
  return new HttpError(500, `the registry answers ${requestLabel} with ${status}${reason && `: ${reason}`}`);
}

/**
 * Checks that content is what its digest promises. Whatever passes is a real digest too, and so a safe name for a
 * folder.
 * @throws HttpError
 */
function verifyDigest(hash: Hash, digest: string): void {
  if (`sha256:${hash.digest('hex')}` !== digest)
    throw new HttpError(500, `${digest} is not what it should be`);
}

/**
 * Returns the value for `Authorization`: the login itself, or a token from the service that the registry's challenge
 * names, which also gives tokens for anonymous access.
 */
async function fetchAuthorizationHeader(challenge: string, login: string | undefined): Promise<string> {
  const basicAuthorization = login && `Basic ${Buffer.from(login).toString('base64')}`;
  if (basicAuthorization && /^Basic /i.test(challenge)) return basicAuthorization;
  const parameters = Object.fromEntries(
    [...challenge.matchAll(/(\w+)="([^"]*)"/g)].map(([, name, value]) => [name, value]),
  );
  if (!parameters.realm || !/^Bearer /i.test(challenge))
    throw new HttpError(500, 'the registry wants a login: pull access denied');
  const { realm, service = '', scope = '' } = parameters;
  const tokenUrl = `${realm}?${new URLSearchParams({ service, scope })}`;
  const response = await getFollowingRedirects(new URL(tokenUrl), {
    ...(basicAuthorization && { Authorization: basicAuthorization }),
  });
  if (response.statusCode !== 200) throw await errorFromResponse(response, 'the request for a token');
  const { token, access_token } = (await json(response)) as { token?: string; access_token?: string };
  return `Bearer ${token ?? access_token ?? ''}`;
}
