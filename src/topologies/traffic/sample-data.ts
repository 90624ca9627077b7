import { SAMPLE_PREFIX, type Traffic } from '../../core/model/sample-traffic';

/** The name may include a subcommand, after a space. */
export type KeyCommand = readonly [name: string, key: string, ...args: string[]];

/** With the sender's key, these make a round number. */
const PRODUCTS = 500;
const CUSTOMERS = 499;

export const SAMPLE_KEYS = PRODUCTS + CUSTOMERS + 1;

const productKey = (n: number): string => `${SAMPLE_PREFIX}product:${n}`;
const customerKey = (n: number): string => `${SAMPLE_PREFIX}customer:${n}`;

export const HOT_KEY = productKey(1);

const writeProduct = (n: number): KeyCommand => [
  'SET',
  productKey(n),
  JSON.stringify({ name: `Product ${n}`, price: 5 + ((n * 37) % 95) }),
];

const writeCustomer = (n: number): KeyCommand => [
  'HSET',
  customerKey(n),
  'name',
  `Customer ${n}`,
  'orders',
  String(n % 12),
];

/** The commands that create the sample data. The keys are always the same, so removing them needs no pattern. */
export const sampleData = (): KeyCommand[] => [
  ...Array.from({ length: PRODUCTS }, (_, i) => writeProduct(i + 1)),
  ...Array.from({ length: CUSTOMERS }, (_, i) => writeCustomer(i + 1)),
];

/**
 * One command of the traffic. A write stores the same value again, and only if the key exists. It is replicated like any
 * other, but however late it arrives, it neither brings back a removed key nor changes a restored one.
 */
export function nextCommand({ hotKey }: Traffic, random: () => number): KeyCommand {
  const upTo = (count: number): number => 1 + Math.floor(random() * count);
  const isHot = hotKey && random() < 0.5;
  if (!isHot && random() < 0.5) return ['HGETALL', customerKey(upTo(CUSTOMERS))];
  const product = isHot ? 1 : upTo(PRODUCTS);
  return random() < 0.5 ? ['GET', productKey(product)] : [...writeProduct(product), 'XX'];
}
