// The program that the test library starts for each topology.
import { enableCompileCache } from './core/compile-cache';

enableCompileCache();
void import('./library/worker').then(({ runTopologyWorker }) => runTopologyWorker());
