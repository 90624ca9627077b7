import { SAMPLE_KEY_PREFIX, type SampleTrafficOptions } from '../../core/model/sample-traffic';

/** The name may include a subcommand, after a space. */
export type KeyCommand = readonly [name: string, key: string, ...args: string[]];

/** Together with the sender's key, the products and customers make a round number of keys. */
const PRODUCT_COUNT = 500;
const CUSTOMER_COUNT = 499;

export const SAMPLE_KEY_COUNT = PRODUCT_COUNT + CUSTOMER_COUNT + 1;

const productKey = (id: number): string => `${SAMPLE_KEY_PREFIX}product:${id}`;
const customerKey = (id: number): string => `${SAMPLE_KEY_PREFIX}customer:${id}`;

export const HOT_KEY = productKey(1);

const setProductCommand = (id: number): KeyCommand => [
  'SET',
  productKey(id),
  JSON.stringify({ name: `Product ${id}`, price: 5 + ((id * 37) % 95) }),
];

const setCustomerCommand = (id: number): KeyCommand => [
  'HSET',
  customerKey(id),
  'name',
  `Customer ${id}`,
  'orders',
  String(id % 12),
];

/** The commands that create the sample data. The keys are always the same, so removing them needs no pattern. */
export const sampleDataCommands = (): KeyCommand[] => [
  ...Array.from({ length: PRODUCT_COUNT }, (_, i) => setProductCommand(i + 1)),
  ...Array.from({ length: CUSTOMER_COUNT }, (_, i) => setCustomerCommand(i + 1)),
];

/**
 * One command of the traffic. A write stores the same value again, and only if the key exists. It is replicated like any
 * other, but however late it arrives, it neither brings back a removed key nor changes a restored one.
 */
export function randomTrafficCommand({ hotKey }: SampleTrafficOptions, random: () => number): KeyCommand {
  const randomUpTo = (count: number): number => 1 + Math.floor(random() * count);
  const isHot = hotKey && random() < 0.5;
  if (!isHot && random() < 0.5) return ['HGETALL', customerKey(randomUpTo(CUSTOMER_COUNT))];
  const productId = isHot ? 1 : randomUpTo(PRODUCT_COUNT);
  return random() < 0.5 ? ['GET', productKey(productId)] : [...setProductCommand(productId), 'XX'];
}
